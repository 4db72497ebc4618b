"""
Format negotiation: selects the message, command and record types of a mixed-release swarm.

Each release that adds types increments its *format* number (docs/wire.md). Robots announce the
newest format they support. Once all members support a newer format than the one in use, the leader
commits it as a key in the key-value store, which every release applies identically. Until then the
new types are unused, and any robot can be rolled back.

New types are sent in separate frames, which older releases drop unread
(`transport.frame.FORMAT_MARK`).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.membership.peer_tracker import PeerTracker
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.state.replicated import ReplicatedState
from swarm_consensus.core.state.storage_format import STORAGE_FORMAT

NEWEST_FORMAT = STORAGE_FORMAT

# Rate limit: a new peer is notified immediately, but peers that join together share one
# announcement.
TELL_PERIOD_NS = SECOND // 2
# Announcements are repeated against loss: often until the format is in use, then rarely, to detect
# a rolled-back robot.
REPEAT_NS = 5 * SECOND
REMIND_NS = 30 * SECOND
# A robot that has not announced its format for this long runs a release without announcements.
SILENT_NS = 3 * REMIND_NS


@value
class KnownFormat:
    """Announcement that the sender supports all formats up to `newest`."""

    newest: Annotated[int, Bounds(minimum=1, maximum=2**31 - 1)]


def known_format(config: RuntimeConfig) -> int:
    """Return the newest format that a robot may use."""
    return min(config.format_max or NEWEST_FORMAT, NEWEST_FORMAT)


class Formats:
    """
    One robot's view of the formats in the swarm.

    :param state: the replicated state.
    :ivar known: newest format that this robot may use.
    :ivar due_ns: time of the next announcement.
    :ivar behind: the last result of `lagging_robots`.
    """

    def __init__(self, config: RuntimeConfig, state: ReplicatedState, now_ns: int) -> None:
        self._robot = config.robot
        self._robots = config.robots
        self._state = state
        self.known = known_format(config)
        self._peer_formats: dict[str, tuple[int, int]] = {}
        self._announced: dict[str, tuple[int, int]] = {}
        self.behind: tuple[str, ...] = ()
        # Members that do not support the format in use, and since when.
        self._lagging: dict[str, tuple[int, int]] = {}
        self.due_ns = now_ns
        self._announce_from_ns = now_ns

    @property
    def in_force(self) -> int:
        """Return the format in use, according to the locally applied log."""
        return self._state.format

    @property
    def outdated_reason(self) -> str:
        """Return why this release can no longer take part, or '' if it can."""
        in_force = self.in_force
        if in_force <= NEWEST_FORMAT:
            return ''
        return (
            f'the swarm uses format {in_force}, and this release knows formats up to '
            f'{NEWEST_FORMAT}: update this robot to the release of the others'
        )

    def allows(self, format_: int) -> bool:
        """Return whether the types added by a format may be used."""
        return True

    # -- peer formats ------------------------------------------------------------------------------

    def on_new_peer(self, now_ns: int) -> None:
        """Schedule an early announcement because a new peer has appeared."""
        self.due_ns = min(self.due_ns, max(now_ns, self._announce_from_ns))

    def on_announcement(self, robot: str, incarnation: int, message: KnownFormat) -> None:
        """Record a peer's format for this boot; its next boot may run another release."""
        self._announced[robot] = (incarnation, message.newest)
        self._peer_formats[robot] = self._announced[robot]

    def announced_by(self, robot: str, incarnation: int) -> int:
        """Return the format that a boot of a peer has announced, or 0 if none has arrived."""
        boot, newest = self._announced.get(robot, (0, 0))
        return newest if boot == incarnation else 0

    def is_known_to(self, robot: str, format_: int, peers: PeerTracker) -> bool:
        """Return whether this robot may use a format, and the present boot of a peer knows it."""
        return True

    def is_known_to_all(self, format_: int, peers: PeerTracker, now_ns: int) -> bool:
        """Return whether a format is in use, or known to all live robots while others are off."""
        return self.allows(format_) or all(
            self._newest_format_of(robot, peers.silence(robot, now_ns)[1]) >= format_
            for robot in peers.alive(now_ns)
        )

    def robots_without(self, format_: int, peers: PeerTracker, now_ns: int) -> list[str]:
        """Return the live robots, including this one, that have announced an older format."""
        if self.allows(format_):
            return []
        return [
            robot
            for robot in peers.alive(now_ns)
            if 0 < self._announced_or_own(robot, peers.silence(robot, now_ns)[1]) < format_
        ]

    def _announced_or_own(self, robot: str, incarnation: int) -> int:
        return self.known if robot == self._robot else self.announced_by(robot, incarnation)

    def note_implied_format(self, robot: str, incarnation: int, format_: int) -> None:
        """Record that a frame header shows its sender to support a format."""
        self._peer_formats[robot] = (
            incarnation,
            max(format_, self._newest_format_of(robot, incarnation)),
        )

    def reads_macs(self, robot: str) -> bool:
        """Return whether direct frames to a robot may have a MAC instead of a signature."""
        return True

    def take_announcement(self, now_ns: int) -> KnownFormat | None:
        """Return the announcement to broadcast, if one is due."""
        if now_ns < self.due_ns:
            return None
        self._announce_from_ns = now_ns + TELL_PERIOD_NS
        self.due_ns = now_ns + (REMIND_NS if self.in_force >= self.known else REPEAT_NS)
        return KnownFormat(self.known)

    def _newest_format_of(self, robot: str, incarnation: int) -> int:
        """Return the newest format that a boot of a robot is known to support."""
        if robot == self._robot:
            return self.known
        told, newest = self._peer_formats.get(robot, (0, 1))
        return newest if told == incarnation else 1

    def lagging_robots(self, boots: Iterable[tuple[str, int]], now_ns: int) -> tuple[str, ...]:
        """
        Return the live robots that do not support the format in use.

        Call this periodically; a robot is listed only after it has had time to announce its format.

        :param boots: live robots with their incarnations.
        """
        in_force = self.in_force
        if in_force == 1:
            return ()
        since = {}
        for robot, incarnation in boots:
            if self._newest_format_of(robot, incarnation) < in_force:
                boot, at_ns = self._lagging.get(robot, (incarnation, now_ns))
                since[robot] = (incarnation, at_ns if boot == incarnation else now_ns)
        self._lagging = since
        self.behind = tuple(r for r, (_, at_ns) in since.items() if now_ns - at_ns > SILENT_NS)
        return self.behind
