"""Timers of the shared state on a robot that has not used it yet, and its replica's settings."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import UnloadedFeature
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.manifest import Manifest, RuntimePart
from swarm_consensus.features.shared_state.protocol.config import BACKOFF_MAX, ReplicaConfig
from swarm_consensus.features.shared_state.settings import SharedStateSettings

# Key of the latest settlement record in the committed key-value store; its version is the level.
SETTLED_KEY = 'swarm_consensus/shared_state/settled'
# Digest intervals between checks. A departed robot is settled if nothing new arrived from it
# between two checks.
LOOK_DIGESTS = 20
# Timeout for the complete answer to a pull; at least one digest interval is used.
PULL_TIMEOUT_NS = SECOND // 2
# Bytes of a frame reserved for message overhead.
FRAME_OVERHEAD_BYTES = 2_000
# Maximum number of completed counter requests whose ids the swarm keeps.
REQUESTS_MAX = 2048


def replica_config(config: RuntimeConfig) -> ReplicaConfig:
    """Return the settings of the replica."""
    settings = config.of(SharedStateSettings)
    digest_ticks = max(1, settings.digest_ns // config.tick_ns)
    return ReplicaConfig(
        robot=config.robot,
        others=tuple(robot for robot in config.robots if robot != config.robot),
        digest_ticks=digest_ticks,
        pull_ticks=max(1, digest_ticks // 5),
        pull_timeout_ticks=max(digest_ticks, PULL_TIMEOUT_NS // config.tick_ns),
        flush_ticks=max(1, digest_ticks // 2),
        listen_ticks=2 * digest_ticks,
        value_bytes_max=config.value_bytes_max,
        bytes_max=settings.bytes_max,
        message_bytes_max=config.frame_bytes_max - FRAME_OVERHEAD_BYTES,
        ahead_ms_max=max(1, settings.ahead_ns // MILLISECOND),
        requests_max=max(1, REQUESTS_MAX // len(config.robots)),
    )


class SharedStandby(UnloadedFeature):
    """Counts the time since boot, so that the first write does not wait for the peers again."""

    dormant = False

    def __init__(
        self,
        core: Core,
        manifest: Manifest,
        part: RuntimePart,
        loaded: Callable[[UnloadedFeature, Feature], None],
    ) -> None:
        super().__init__(core, manifest, part, loaded)
        self._state = core.state
        # Invalid settings fail here, at boot, and not at the first write.
        self._ticks_until_due = BACKOFF_MAX * replica_config(core.config).digest_ticks
        self._look_period_ns = LOOK_DIGESTS * core.config.of(SharedStateSettings).digest_ns
        self._look_ns = core.boot.time_ns + self._look_period_ns
        self._ticks = 0

    def load(self) -> Any:
        """Create the feature and hand the timers over to it."""
        feature: Any = super().load()
        feature.resume(self._ticks, self._look_ns, self._look_period_ns)
        return feature

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Count the ticks that the replica would have counted."""
        self._ticks += min(ticks, ticks_max)

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Load the feature once a settlement is committed."""
        if self._state.keyvalue.get(SETTLED_KEY) is not None:
            self.load().on_tick(now_ns, outputs)
        elif now_ns >= self._look_ns:
            self._look_ns = now_ns + self._look_period_ns

    def ticks_until_due(self, now_ns: int) -> int:
        """Return how long an unused replica sleeps."""
        return self._ticks_until_due
