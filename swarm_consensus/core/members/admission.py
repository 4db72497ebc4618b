"""
Detects membership mismatches between swarm.yaml and the log and suggests a fix.

The file lists the robots that may send, the log lists those that replicate it, and only the swarm
can change the log. A robot added to or removed from the file must therefore also be added to or
removed from the log. The change may be unintended, so the operator is shown the command to run.

Robots may also have different files. A robot ignores a peer that is missing from its file and
notifies it, because that peer still receives all frames and would appear healthy.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import RaftStatus, Role
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.log_members import LogMembers, members_command
from swarm_consensus.core.members.peer_tracker import PeerTracker

# Maximum number of unknown robots to track, since a sender can claim any name.
STRANGERS_MAX = 16
NAMED_MAX = 8
# A new swarm elects a leader in far less time, even on a poor radio link.
UNANSWERED_NS = 10 * SECOND
# Resend interval of the notification, which an ignored robot cannot acknowledge.
TELL_AGAIN_NS = 5 * SECOND


@value
class NotNamed:
    """Notification that the sender ignores `robot`, which is missing from its swarm.yaml."""

    robot: str


def describe_mismatch(config: RuntimeConfig, status: RaftStatus) -> str:
    """Return advice if swarm.yaml and the log list different robots, otherwise ''."""
    if status.outside:
        command = members_command(config, status.outside, add=(config.robot,))
        return (
            f'swarm.yaml lists {config.robot}, but it is not a member of the log: it receives no '
            f'committed decisions and cannot commit any until it is added: {command}'
        )
    membership = status.membership
    if not status.last_index or membership.joint:
        return ''
    # With `membership: open`, log members need not be listed in the file.
    expected = membership.robots if config.open_membership else config.robots
    gone = [robot for robot in membership.robots if robot not in expected]
    left = [robot for robot in membership.voters if robot in expected]
    if len(left) < majority(len(membership.voters)):
        voters = ', '.join(robot for robot in membership.voters if robot in gone)
        return (
            f'{voters} are voters but are not in swarm.yaml, and there is no quorum without them. '
            'Start them and all other robots with a swarm.yaml that lists them, then remove them: '
            f'{members_command(config, config.robot, remove=gone)}'
        )
    missing = [robot for robot in config.robots if robot not in membership.robots]
    if status.role is not Role.LEADER or not (gone or missing):
        # Only the leader needs to report this.
        return ''
    found = []
    if missing:
        found.append(f'{_names_with_verb(missing)} in swarm.yaml and not in the log')
    if gone:
        found.append(f'{_names_with_verb(gone)} in the log and not in swarm.yaml')
    command = members_command(config, config.robot, add=missing, remove=gone)
    return f'{"; ".join(found)}: to change the members of the log, run {command}'


def _names_with_verb(robots: Sequence[str]) -> str:
    more = len(robots) - NAMED_MAX
    names = ', '.join(robots[:NAMED_MAX]) + (f' and {more} more' if more > 0 else '')
    return f'{names} {"is" if len(robots) == 1 else "are"}'


class Admission:
    """
    Reports each membership mismatch to the operator once.

    :param raft: this robot's Raft instance.
    :param members: tracker of the reachable peers.
    :param log_members: the robots that take part in the log.
    """

    def __init__(
        self, config: RuntimeConfig, raft: Raft, members: PeerTracker, log_members: LogMembers
    ) -> None:
        self._config = config
        self._raft = raft
        self._members = members
        self._log_members = log_members
        self._reported = ''
        # Next time to notify each unknown robot that it is ignored.
        self._strangers: dict[str, int] = {}
        # Peers that ignore this robot, with the boot that reported it; the file is read once per
        # boot.
        self._ignored_by: dict[str, int] = {}
        self._unreported: list[str] = []
        # Time since which a majority has been reachable without a leader or a response; otherwise
        # -1.
        self._unanswered_ns = -1
        self._exclusion_reason = ''

    @property
    def exclusion_reason(self) -> str:
        """Return why this robot cannot serve requests that need the log, or '' if it can."""
        # The swarm may have admitted this robot since the last `check_membership`.
        return (
            self._exclusion_reason
            if self._exclusion_reason and (self._raft.excluded_by or self._is_cut_off())
            else ''
        )

    def on_unlisted_robot(self, robot: str) -> None:
        """Record a frame from a robot that is not listed in swarm.yaml."""
        full = len(self._strangers) >= STRANGERS_MAX
        if robot not in self._strangers and not full and not self._config.open_membership:
            self._strangers[robot] = 0
            self._unreported.append(robot)

    def due_notification(self, robot: str, now_ns: int) -> NotNamed | None:
        """Return the notification for an unknown robot, if one is due."""
        if now_ns < self._strangers.get(robot, now_ns + 1):
            return None
        self._strangers[robot] = now_ns + TELL_AGAIN_NS
        return NotNamed(robot)

    def on_not_named(self, message: NotNamed, teller: str, incarnation: int) -> None:
        """Record that a peer ignores this robot."""
        if message.robot == self._config.robot:
            self._ignored_by[teller] = incarnation

    def _ignoring_peers(self) -> list[str]:
        return sorted(
            robot
            for robot, incarnation in self._ignored_by.items()
            if self._members.silence(robot, 0)[1] == incarnation
        )

    def _is_cut_off(self) -> bool:
        """Return whether too few voters accept this robot for it to reach a quorum."""
        deaf = self._ignoring_peers()
        voters = self._raft.status().membership.voters if deaf else ()
        return bool(deaf) and sum(each not in deaf for each in voters) < majority(len(voters))

    def check_membership(
        self, status: RaftStatus, alive: Sequence[str], now_ns: int, outputs: list[Output]
    ) -> str:
        """Return the current membership problem, and emit a notice if it is new."""
        guest = self._log_members.is_guest
        problem = '' if guest else describe_mismatch(self._config, status)
        # A peer that ignores all robots in reach does not count as alive.
        sending = self._members.deaf.union(alive)
        deaf = [robot for robot in self._ignoring_peers() if robot in sending]
        if deaf:
            problem = self._unlisted_advice(deaf)
        cut_off = status.outside or self._is_cut_off()
        self._exclusion_reason = problem if cut_off and not guest else ''
        if not deaf and not guest and self._is_unanswered(status, alive, now_ns):
            others = [robot for robot in alive if robot != self._config.robot]
            problem = (
                f'{", ".join(others[:NAMED_MAX])} can be heard, but no robot answers this one: '
                f'does each swarm.yaml list {self._config.robot}?'
            )
        if problem and problem != self._reported:
            outputs.append(Notice(problem, warning=True))
        self._reported = problem
        for robot in self._unreported:
            text = (
                f"{robot!r} is sending to this swarm but is not in this robot's swarm.yaml, so it "
                f'is ignored. Give all robots the same file (here: {self._configured_names()})'
            )
            outputs.append(Notice(text, warning=True))
        self._unreported.clear()
        return problem

    def _unlisted_advice(self, by: Sequence[str]) -> str:
        """Return advice for when this robot is missing from its peers' swarm.yaml."""
        robot = self._config.robot
        names = ', '.join(by[:NAMED_MAX]) + (' and others' if len(by) > NAMED_MAX else '')
        if self._config.guest:
            return f'{names} do not hear the guest {robot}: run all robots with membership: open'
        return (
            f'{robot} is not in the swarm.yaml of {names}, so they do not hear it: '
            f'start all robots with the same file (here: {self._configured_names()})'
        )

    def _is_unanswered(self, status: RaftStatus, alive: Sequence[str], now_ns: int) -> bool:
        voters = status.membership.voters
        heard = sum(voter in alive for voter in voters)
        explained = status.outside or status.lost or heard < majority(len(voters))
        if status.last_index or status.leader or explained or self._lacks_links(voters, now_ns):
            self._unanswered_ns = -1
        elif self._unanswered_ns < 0:
            self._unanswered_ns = now_ns
        # The first campaign starts within two election timeouts.
        wait_ns = max(UNANSWERED_NS, 3 * self._config.election_ticks * self._config.tick_ns)
        return 0 <= self._unanswered_ns <= now_ns - wait_ns

    def _lacks_links(self, voters: Sequence[str], now_ns: int) -> bool:
        """Return whether the leader may be out of range, which also leaves a robot unanswered."""
        return bool(self._members.heard_through_others(voters, now_ns))

    def _configured_names(self) -> str:
        return _names_with_verb(self._config.robots).rpartition(' ')[0]
