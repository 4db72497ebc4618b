"""Log messages for the operator. Each class remembers what it has reported, and reports changes."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import SUBJECT_CHARACTERS_MAX
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.status import RaftStatus
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.pauses import CAUSES
from swarm_consensus.core.radio.pacing.allowances import Allowances
from swarm_consensus.core.radio.wire.frame import LimitedSender


def pause_notice(robot: str, pause_ns: int) -> Notice:
    """Return the notice that a robot runs again."""
    return Notice(f'{robot} was paused for {pause_ns / SECOND:.1f} s: {CAUSES}', warning=True)


class RaftNotices:
    """Reports silent peers, and changes of the leader, the quorum and the members."""

    def __init__(self, core: Core) -> None:
        self._config = core.config
        self._members = core.members
        self._alive: tuple[str, ...] = (core.config.robot,)
        self._leader = ''
        self._in_contact = False
        self._membership: Membership | None = None
        self._lost = ''

    def report(
        self, status: RaftStatus, alive: tuple[str, ...], outputs: list[Output], *, handover: bool
    ) -> None:
        """Report the changes since the last call; a handover is no loss of the quorum."""
        for robot in sorted(set(self._alive) - set(alive) - self._members.left):
            seconds = self._config.peer_timeout_ns * 1e-9
            text = f'{robot} not heard for {seconds:g} s'
            if robot in self._members.disk_waiters():
                text = f'{robot} is paused: a write to its disk hangs'
            elif robot in self._members.deaf:
                text = f'{robot} sends but receives nothing: check its address and its firewall'
            outputs.append(Notice(text, warning=True))
        if status.leader and status.leader != self._leader:
            outputs.append(Notice(f'{status.leader} leads in term {status.term}'))
            self._leader = status.leader
        in_contact = status.has_quorum or handover
        if self._in_contact and not in_contact:
            text = (
                f'no quorum: {status.quorum_size} of {len(status.membership.voters)} voters '
                'are needed to commit'
            )
            outputs.append(Notice(text, warning=True))
        elif in_contact and not self._in_contact:
            outputs.append(Notice('in contact with a quorum'))
        self._alive = alive
        self._in_contact = in_contact
        self._report_membership(status, outputs)

    def _report_membership(self, status: RaftStatus, outputs: list[Output]) -> None:
        """Report membership changes, and this robot's loss of its log or readmission."""
        new = status.membership
        old = self._membership
        self._membership = new
        if old is not None and (new.voters, new.learners) != (old.voters, old.learners):
            learners = f'; learners: {", ".join(new.learners)}' if new.learners else ''
            outputs.append(Notice(f'voters: {", ".join(new.voters)}{learners}'))
        if status.lost and not self._lost:
            text = (
                'this robot lost its log: it does not vote until the others readmit it as a '
                'learner, which needs a quorum without it'
            )
            outputs.append(Notice(text, warning=True))
        elif self._lost and not status.lost:
            outputs.append(Notice('this robot was readmitted as a learner'))
        self._lost = status.lost


class DropNotices:
    """Reports dropped beliefs, messages and frames."""

    def __init__(self, core: Core, allowances: Allowances) -> None:
        config = core.config
        self._dropped = core.coordinator.dropped
        self._allowances = allowances
        self._limited: set[str] = set()
        self._reported_counts: dict[str, int] = {}
        self._texts = {
            'SUBJECT_TOO_LONG': 'beliefs were dropped: their subjects have more than '
            f'{SUBJECT_CHARACTERS_MAX} characters',
            'NOT_SENT_OVERSIZE': 'messages were not sent: they are larger than frame_bytes_max '
            f'({config.frame_bytes_max}) allows',
            'NOT_SENT_INVALID': 'messages were not sent: a field is out of bounds, because of a '
            'faulty peer or a bug',
            'INVALID_SNAPSHOT': 'snapshots of the leader were invalid; this robot cannot catch up',
            'BELIEFS_REFUSED': 'beliefs were dropped: they arrived faster than this robot can '
            'process them; lower rate_max of inference_node',
        }

    def report(self, outputs: list[Output]) -> None:
        """Warn about dropped local beliefs and messages, at most once per status."""
        for reason, text in self._texts.items():
            count = self._dropped.get(reason, 0)
            new = count - self._reported_counts.get(reason, 0)
            if new:
                self._reported_counts[reason] = count
                outputs.append(Notice(f'{new} {text}', warning=True))

    def report_limited_senders(self, outputs: list[Output]) -> tuple[LimitedSender, ...]:
        """Return the senders whose frames were dropped unread, and warn when that begins."""
        limited = self._allowances.limited_senders()
        for sender in limited:
            if sender.problem and sender.name not in self._limited:
                outputs.append(Notice(sender.problem, warning=True))
        self._limited = {sender.name for sender in limited if sender.problem}
        return limited
