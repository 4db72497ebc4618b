"""Interface between a robot's main loop and its features."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.core.log.state.replicated import Applied, Event
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import FrameArrived, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.wire.frame import FrameHeader

# More ticks than any feature sleeps.
NEVER = 1 << 62


class Feature:
    """
    Base class of a feature; subclasses override only the hooks they need.

    Only the core's own features set `requests`, `requests_at_boot` and `messages`. The others
    declare them in a `RuntimePart`, which explains them.

    :cvar needs_disk: whether the feature receives no messages while the log is paused by a full
        disk.
    :cvar rounds_max: maximum number of repeated calls in one step when its proposals commit
        immediately.
    :ivar dormant: whether the feature is unused in this boot; the loop then skips `pass_time`,
        `on_tick`, `step`, `expire` and `ticks_until_due`. The feature clears the flag itself.
    """

    requests: ClassVar[tuple[type[Any], ...]] = ()
    requests_at_boot: ClassVar[tuple[type[Any], ...]] = ()
    messages: ClassVar[tuple[type[Any], ...]] = ()
    needs_disk: ClassVar[bool] = True
    rounds_max: ClassVar[int] = 1
    dormant = False

    def __init__(self, core: Core) -> None:
        """Initialize the feature, at boot or at its first use."""

    def on_boot(self) -> None:
        """Take over the restored replicated state; called only if the feature is loaded at boot."""

    def handle(self, request: Any, now_ns: int, outputs: list[Output]) -> None:
        """Accept a local request, or respond to it immediately."""
        raise NotImplementedError

    def receive(
        self, receipt: Receipt[object], message: Any, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a peer's message; `receipt` describes its frame."""
        raise NotImplementedError

    def on_station_frame(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a frame that names a station as its sender, whether accepted or not."""

    def on_frame_rejected(self, frame: FrameArrived, now_ns: int) -> None:
        """Inspect a frame whose sender is unknown or unproven; its content cannot be trusted."""

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance the timers by `ticks`.

        :param ticks_max: maximum number of ticks worth catching up on after a pause.
        """

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Propose timer-driven log entries; called before any feature's `step`."""

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """
        Run the due work after all committed entries have been applied.

        :param ticked: whether time has passed since the last step.
        """

    def put_reserved(self, key: str, value: bytes) -> None:
        """Propose a reserved key for the core, if this feature stores keys; it may be lost."""

    def robots_out_of_service(self) -> Iterable[str]:
        """Return the robots that a person may switch off soon, so that they should not vote."""
        return ()

    def needs_time(self) -> bool:
        """Return whether committed time must advance because replicated state can expire."""
        return False

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Handle an applied log entry; only `on_commits_applied` reports key-value changes."""

    def inspect_command(
        self, command: AnyCommand, applied: Applied, now_ns: int, outputs: list[Output]
    ) -> None:
        """Inspect each command, before any `on_applied`; this loads no feature."""

    def on_commits_applied(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Handle the key-value events once all known committed entries are applied."""

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Handle a confirmed read, which may be answered once `index` is applied."""

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Handle a log read that could not be confirmed."""

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Handle the replacement of the replicated state by a snapshot."""

    def on_peer_reconnected(self) -> None:
        """Handle a reconnected peer, whose state may be behind or ahead of ours."""

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Expire the requests whose deadline has passed."""

    def dropped(self) -> Mapping[str, int]:
        """Return the number of dropped inputs by reason."""
        return {}

    def status(self) -> dict[str, Any]:
        """Return this feature's fields of `RobotStatus`."""
        return {}

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Return the problems of this feature's work; called about every 2 s (findings.py)."""
        return ()

    def ticks_until_due(self, now_ns: int) -> int:
        """
        Return the number of ticks, at least 1, until a timer may be due.

        Without input and timers, `on_tick` and `step` run only on the beat (core/loop/beat.py).
        """
        return NEVER


def ticks_until(due_ns: int | None, now_ns: int, tick_ns: int) -> int:
    """Return the number of ticks, at least 1, until `due_ns`; NEVER if it is None."""
    return NEVER if due_ns is None else max(1, -(-(due_ns - now_ns) // tick_ns))
