"""
Robots of several releases in one swarm: which kinds of messages, commands and records are used.

Each release that brings new kinds raises the number of its *format* (docs/wire.md). Robots tell
each other the newest one that they know. Once all members know a newer one than the swarm uses, the
leader has that committed, as a key of the key-value store, which every release applies alike. Until
then nobody uses what is new, and each robot can go back to the release it came from.

What is new has frames of its own, which robots of an older release drop unread
(`transport.frame.FORMAT_MARK`).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from swarm_consensus.decision.replicated import FORMAT_KEY, ReplicatedState
from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.keyvalue import Expected, Put
from swarm_consensus.protocols.raft import Membership
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.config import SECOND, RuntimeConfig
from swarm_consensus.runtime.keyvalue_events import KeyValueRequest
from swarm_consensus.runtime.peer_tracker import PeerTracker

# 1 is that of the first release. A kind that comes with a newer one stands in wire.FORMATS.
NEWEST_FORMAT = 15
# Key of the request by which this robot proposes it; those of users are not negative.
PROPOSAL = -2

# A newcomer is told at once, but many that come together only once.
TELL_PERIOD_NS = SECOND // 2
# What was lost on the way is said again: often until all know it, then so that a robot that was
# brought back to an older release is noticed.
REPEAT_NS = 5 * SECOND
REMIND_NS = 30 * SECOND
# Who has not said for so long what it knows is of a release that does not say it.
SILENT_NS = 3 * REMIND_NS
PROPOSAL_TIMEOUT_NS = 2 * SECOND


@value
class KnownFormat:
    """The sender knows all formats up to this one."""

    newest: Annotated[int, Bounds(minimum=1, maximum=2**31 - 1)]


def known_format(config: RuntimeConfig) -> int:
    """Return the newest format that a robot may use."""
    return min(config.format_max or NEWEST_FORMAT, NEWEST_FORMAT)


class Formats:
    """
    The formats as one robot knows them.

    :param state: what the log determines.
    :ivar known: the newest one that this robot may use.
    :ivar due_ns: when it says so next.
    """

    def __init__(self, config: RuntimeConfig, state: ReplicatedState, now_ns: int) -> None:
        self._robot = config.robot
        self._robots = config.robots
        self._state = state
        self.known = known_format(config)
        self._told: dict[str, tuple[int, int]] = {}
        # Members that do not know the format in force, and since when.
        self._lagging: dict[str, tuple[int, int]] = {}
        self.due_ns = now_ns
        self._tell_from_ns = now_ns
        self._proposed_ns = -PROPOSAL_TIMEOUT_NS

    @property
    def in_force(self) -> int:
        """Return the newest format that all members know, as far as the log is applied here."""
        return self._state.format

    @property
    def outdated(self) -> str:
        """Return why this release cannot take part any more; '' where it can."""
        in_force = self.in_force
        if in_force <= NEWEST_FORMAT:
            return ''
        return (
            f'the swarm uses format {in_force}, and this release knows formats up to '
            f'{NEWEST_FORMAT}: bring this robot to the release of the others'
        )

    def allows(self, format_: int) -> bool:
        """Return whether what came with a format may be used."""
        return format_ <= self._state.format

    # -- what the others know -----------------------------------------------------------------

    def heard(self, now_ns: int) -> None:
        """Note that a robot was heard that was not there before: it is told soon."""
        self.due_ns = min(self.due_ns, max(now_ns, self._tell_from_ns))

    def told(self, robot: str, incarnation: int, message: KnownFormat) -> None:
        """Take in what a robot knows in this boot; the next one may be of another release."""
        self._told[robot] = (incarnation, message.newest)

    def implied(self, robot: str, incarnation: int, format_: int) -> None:
        """Note that the header of a frame shows that its sender knows a format."""
        self._told[robot] = (incarnation, max(format_, self._newest(robot, incarnation)))

    def message_due(self, now_ns: int) -> KnownFormat | None:
        """Return what to tell all others now, if it is time."""
        if now_ns < self.due_ns:
            return None
        self._tell_from_ns = now_ns + TELL_PERIOD_NS
        self.due_ns = now_ns + (REMIND_NS if self.in_force >= self.known else REPEAT_NS)
        return KnownFormat(self.known)

    def _newest(self, robot: str, incarnation: int) -> int:
        """Return the newest format that a boot of a robot is known to know."""
        if robot == self._robot:
            return self.known
        told, newest = self._told.get(robot, (0, 1))
        return newest if told == incarnation else 1

    def lagging(self, boots: Iterable[tuple[str, int]], now_ns: int) -> tuple[str, ...]:
        """
        Return the robots that are there and do not know the format in force.

        To be asked now and then: each has had its time to say what it knows.

        :param boots: robots that are there, and the boot of each.
        """
        in_force = self.in_force
        if in_force == 1:
            return ()
        since = {}
        for robot, incarnation in boots:
            if self._newest(robot, incarnation) < in_force:
                boot, at_ns = self._lagging.get(robot, (incarnation, now_ns))
                since[robot] = (incarnation, at_ns if boot == incarnation else now_ns)
        self._lagging = since
        return tuple(robot for robot, (_, at_ns) in since.items() if now_ns - at_ns > SILENT_NS)

    def proposal(
        self, membership: Membership, peers: PeerTracker, now_ns: int
    ) -> KeyValueRequest | None:
        """Return what the leader asks for when all members know a newer format."""
        if self.allows(self.known) or now_ns - self._proposed_ns < PROPOSAL_TIMEOUT_NS:
            return None
        members = {*membership.voters, *membership.learners, *self._robots}
        newest = min(self._newest(robot, peers.silence(robot, now_ns)[1]) for robot in members)
        if newest <= self.in_force:
            return None
        self._proposed_ns = now_ns
        item = self._state.keyvalue.get(FORMAT_KEY)
        expected = Expected(version=0 if item is None else item.version)
        put = Put(FORMAT_KEY, str(newest).encode(), expected=expected)
        return KeyValueRequest(PROPOSAL, put, '', PROPOSAL_TIMEOUT_NS)
