"""Runtime configuration of one robot, built from node parameters or by the simulation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, TypeVar

import msgspec

from swarm_consensus.core.base.parameter import DERIVED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.policy import labels_max
from swarm_consensus.core.decide.values.types import WEIGHT_MAX
from swarm_consensus.core.loop.values.profile import Profile
from swarm_consensus.core.radio.pacing.budget import (
    RATE_MIN,
    least_burst,
    least_wire_bytes,
    wire_bytes,
)
from swarm_consensus.core.radio.wire.frame import SIGNATURE_BYTES
from swarm_consensus.core.settings.consensus import (
    ConsensusSettings,
    FeatureSettings,
    feature_groups,
)

# Not configurable through a parameter.
TIME_PERIOD_NS = SECOND // 2
# Approximate size of a heartbeat or its reply in a batch, excluding the sender's name.
HEARTBEAT_BYTES = 40


FeatureT = TypeVar('FeatureT', bound=FeatureSettings)


class RuntimeConfig(ConsensusSettings):
    """
    Settings of one robot's runtime: those of the core, and those of each feature.

    :param time_period_ns: interval at which the leader advances committed time while leases exist;
        a lease may outlive its ttl by up to two intervals.
    :param features: the settings of the features, by name; `of` returns them with their type.
    :param profile: what this robot compares with its peers, besides `policies`.
    :raises ValueError: if the settings are inconsistent; the message says what to change.
    """

    time_period_ns: Annotated[int, DERIVED] = TIME_PERIOD_NS
    features: Annotated[Mapping[str, FeatureSettings], DERIVED] = msgspec.field(
        default_factory=lambda: {name: group() for name, group in feature_groups().items()}
    )
    profile: Annotated[Profile, DERIVED] = msgspec.field(default_factory=Profile)

    def observers_by_subject(self) -> dict[str, set[str]]:
        """Return the robots of `observers` by subject."""
        robots: dict[str, set[str]] = {}
        for entry in self.observers:
            subject, _, robot = entry.rpartition('=')
            robots.setdefault(subject, set()).add(robot)
        return robots

    def __post_init__(self) -> None:
        if self.guest and not self.open_membership:
            raise ValueError(
                f"robot '{self.robot}' is not among the robots of swarm '{self.swarm}' "
                f'({", ".join(self.robots)}); add it to `robots`, or write `membership: open` for '
                'all robots, so that others may join'
            )
        if 2 * self.probe_timeout_ns >= self.probe_period_ns:
            raise ValueError(
                f'probe_timeout ({self.probe_timeout_ns * 1e-9:g} s) must be less than half of '
                f'probe_period ({self.probe_period_ns * 1e-9:g} s)'
            )
        if len(set(self.robots)) != len(self.robots):
            raise ValueError(f'`robots` has a duplicate robot: {", ".join(self.robots)}')
        if self.heartbeat_ticks >= self.election_ticks:
            raise ValueError(
                f'heartbeat_ticks ({self.heartbeat_ticks}) must be smaller than election_ticks '
                f'({self.election_ticks}); 5 to 10 times smaller is recommended'
            )
        if self.value_bytes_max + 10_000 > self.frame_bytes_max:
            raise ValueError(
                f'value_bytes_max ({self.value_bytes_max}) must leave 10000 bytes of '
                f'frame_bytes_max ({self.frame_bytes_max}) for headers and metadata'
            )
        if len(self.weights) not in (0, len(self.robots)):
            raise ValueError(
                f'weights has {len(self.weights)} numbers for {len(self.robots)} robots; give one '
                'for each, in the order of `robots`, or none'
            )
        if not all(0.0 < weight <= WEIGHT_MAX for weight in self.weights):
            raise ValueError(f'weights must be above 0 and at most {WEIGHT_MAX:g}: {self.weights}')
        self._check_labels()
        self._check_budget()
        for feature in self.features.values():
            feature.check(self)

    def of(self, group: type[FeatureT]) -> FeatureT:
        """Return the settings of a feature. This is a search, so keep the result."""
        (found,) = (feature for feature in self.features.values() if isinstance(feature, group))
        return found

    def having(self, settings: FeatureSettings) -> RuntimeConfig:
        """Return a copy with other settings for one feature."""
        (name,) = (
            name for name, feature in self.features.items() if type(feature) is type(settings)
        )
        return replace(self, features={**self.features, name: settings})

    def _check_labels(self) -> None:
        most = labels_max(self.frame_bytes_max)
        for policy in self.policies:
            if len(policy.labels) > most:
                raise ValueError(
                    f"subject '{policy.name}' has {len(policy.labels)} labels; evidence on at most "
                    f'{most} fits into a frame of frame_bytes_max {self.frame_bytes_max}'
                )

    @property
    def guest(self) -> bool:
        """Return whether this robot is not listed in swarm.yaml."""
        return self.robot not in self.robots

    @property
    def has_adaptive_failover(self) -> bool:
        """Return whether a leader may be replaced before the election timeout."""
        if self.clock_drift_percent >= 0:
            return False
        if self.failover != 'auto':
            return self.failover == 'adaptive'
        defaults = ConsensusSettings()
        timers = (self.tick_ns, self.heartbeat_ticks, self.election_ticks)
        return timers == (defaults.tick_ns, defaults.heartbeat_ticks, defaults.election_ticks)

    @property
    def objects(self) -> bool:
        """Return whether the robots share an object map."""
        return any(feature.shares_objects for feature in self.features.values())

    @property
    def budget_burst_bytes(self) -> int:
        """Return the burst size of the byte budget."""
        return self.burst_bytes or self._burst_bytes_min

    @property
    def name_bytes(self) -> int:
        """Return the length in bytes of the longest robot name."""
        return max(len(robot.encode()) for robot in (*self.robots, self.robot))

    @property
    def rate_per_peer(self) -> int:
        """Return the bytes per second allowed when sending to all peers; 0 if unlimited."""
        share = self.radio_bytes_per_second // max(1, len(self.robots) - 1)
        return min(filter(None, (self.bytes_per_second, share)), default=0)

    @property
    def _burst_bytes_min(self) -> int:
        name_bytes = self.name_bytes
        frame = least_wire_bytes(name_bytes, name_bytes, self.frame_bytes_max, SIGNATURE_BYTES)
        return least_burst(self.bytes_per_second, frame)

    @property
    def _rate_min(self) -> int:
        """Return the minimum byte budget that a leader needs."""
        period_ns = self.tick_ns * self.heartbeat_ticks
        heartbeat = least_wire_bytes(self.name_bytes, 0, HEARTBEAT_BYTES + self.name_bytes, 0)
        return max(RATE_MIN, 2 * heartbeat * SECOND // period_ns)

    def _check_budget(self) -> None:
        if min(self.linger_ns, self.compress_min_bytes) < 0:
            raise ValueError(
                f'linger ({self.linger_ns} ns) and compress_min_bytes '
                f'({self.compress_min_bytes}) must not be negative'
            )
        least = self._rate_min * max(1, len(self.robots) - 1)
        if self.radio_bytes_per_second and self.radio_bytes_per_second < least:
            raise ValueError(
                f'radio_bytes_per_second is {self.radio_bytes_per_second}, must be 0 for no budget '
                f'or at least {least}, to leave room beside the heartbeats of a leader of '
                f'{len(self.robots)} robots: raise it, or heartbeat_ticks and election_ticks'
            )
        if not self.bytes_per_second:
            if self.burst_bytes:
                raise ValueError('burst_bytes has no effect without bytes_per_second')
            return
        if self.bytes_per_second < self._rate_min:
            raise ValueError(
                f'bytes_per_second is {self.bytes_per_second}, must be 0 for no budget or at least '
                f'{self._rate_min}, twice what the heartbeats of a leader take: raise it, or '
                'heartbeat_ticks and election_ticks'
            )
        if self.burst_bytes and self.burst_bytes < self._burst_bytes_min:
            raise ValueError(
                f'burst_bytes is {self.burst_bytes}, must be 0 or at least {self._burst_bytes_min} '
                f'with frame_bytes_max {self.frame_bytes_max} and bytes_per_second '
                f'{self.bytes_per_second}, or the largest frame could never be sent'
            )


def heartbeat_rate(name_bytes: int, period_ns: int, robots: int) -> int:
    """Return the bytes per second that the heartbeats of a leader to so many robots take."""
    return robots * wire_bytes(name_bytes, 0, HEARTBEAT_BYTES + name_bytes, 0) * SECOND // period_ns
