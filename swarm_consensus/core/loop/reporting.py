"""Publishes a robot's notices and its status, on change and periodically."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.decisions.belief_flow import BeliefFlow
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import LOGS_DIFFER
from swarm_consensus.core.loop.feature_loader import FeatureSet
from swarm_consensus.core.loop.link_health import LinkHealth
from swarm_consensus.core.membership.admission import Admission
from swarm_consensus.core.membership.handover import HandoverWatch
from swarm_consensus.core.membership.peer_tracker import PeerTracker
from swarm_consensus.core.membership.protocol.swim import MemberView
from swarm_consensus.core.raft.entry import Membership
from swarm_consensus.core.raft.status import LogConflict, RaftStatus
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.findings import FeatureFindings
from swarm_consensus.core.runtime.formats import Formats
from swarm_consensus.core.runtime.membership_service import MembershipService
from swarm_consensus.core.runtime_types.events import (
    FlowNotification,
    Notice,
    Output,
    Peer,
    RobotStatus,
    StatusReport,
)
from swarm_consensus.core.subjects.coordinator import SUBJECT_CHARACTERS_MAX
from swarm_consensus.core.transport.allowances import Allowances
from swarm_consensus.core.transport.frame import FrameCounters, LimitedSender, TrafficClass

FORK_ADVICE = (
    'A disk was restored from an older copy while other robots were off. Both sides keep their '
    'data and nothing is overwritten. Choose the side whose data to keep. On each robot of the '
    'other side: stop it, move its storage directory away, and start it with rejoin: true'
)


class ForkNotices:
    """
    Reports once per peer that its log contradicts ours.

    A log forks when a disk is restored from an older copy and uninformed robots continue from
    there. The robots cannot tell which data is right, so the operator chooses.
    """

    def __init__(self) -> None:
        self._told: set[str] = set()
        # The newest conflict with each peer, and the boot of the peer at that time.
        self._seen: dict[str, tuple[LogConflict, int]] = {}

    def news(self, contradictions: tuple[LogConflict, ...]) -> bool:
        """Return whether there is an unreported contradiction."""
        return any(each.robot not in self._told for each in contradictions)

    def tell(self, status: RaftStatus, outputs: list[Output]) -> None:
        """Report new contradictions."""
        for each in status.contradictions:
            if each.robot not in self._told:
                self._told.add(each.robot)
                outputs.append(Notice(f'{_fork_text(each)}. {FORK_ADVICE}', error=True))

    def findings(self, status: RaftStatus, peers: PeerTracker, now_ns: int) -> Iterator[Finding]:
        """Report the contradictions with peers that have not restarted since, as a repair does."""
        current = []
        for each in status.contradictions:
            boot = peers.silence(each.robot, now_ns)[1]
            # Raft creates a new object whenever it meets the conflict again.
            if each.robot not in self._seen or self._seen[each.robot][0] is not each:
                self._seen[each.robot] = each, boot
            # Both sides know of the conflict, and the side that cannot commit reports it.
            if self._seen[each.robot][1] == boot and not status.has_quorum:
                current.append(each)
        if not current:
            return
        # Each new leader of the other side adds a contradiction, but the fork is one problem.
        first, *others = current
        text = _fork_text(first)
        if others:
            text += f'. The same holds for {", ".join(each.robot for each in others)}'
        yield LOGS_DIFFER.finding(text, FORK_ADVICE, Severity.ERROR)


def _fork_text(found: LogConflict) -> str:
    if found.other_term:
        here = f'of term {found.term}' if found.term else 'missing'
        what = f'entry {found.index} is {here} here and of term {found.other_term} there'
    else:
        what = f'its snapshot of the state at entry {found.index} differs'
    return (
        f'the log of {found.robot} contradicts what this robot has committed: {what}. Neither '
        'follows the other'
    )


class Reporter:
    """
    Decides when to report the status of the swarm.

    :param flow: belief rate controller, whose limit is published to the producers.
    :param handovers: whether to tell a handover from a loss of the quorum.
    """

    def __init__(
        self,
        core: Core,
        *,
        flow: BeliefFlow,
        counters: FrameCounters,
        allowances: Allowances,
        swim: MembershipService,
        features: FeatureSet,
        formats: Formats,
        admission: Admission,
        handovers: bool,
    ) -> None:
        self._config = config = core.config
        self._incarnation = core.boot.incarnation
        self._sender = core.sender
        self._raft = core.raft
        self._state = core.state
        self._members = core.members
        self._log_members = core.log_members
        self._counters = counters
        self._allowances = allowances
        self._limited: set[str] = set()
        self._dropped = core.coordinator.dropped
        self._swim = swim
        self._features = features
        self._findings = core.shared(FeatureFindings)
        self._findings.features = features.all
        self._sight = core.coordinator.belief_health
        self._formats = formats
        self._format = formats.in_force
        self._lagging: tuple[str, ...] = ()
        self._admission = admission
        self._flow = flow
        self._links = LinkHealth(core)
        self._due_ns = 0
        self._last: tuple[object, ...] = ()
        self._alive: tuple[str, ...] = (config.robot,)
        self._leader = ''
        self._had_quorum = False
        self._handover = False
        self._in_contact = False
        election_ns = config.election_ticks * config.tick_ns
        self._watch = HandoverWatch(core.raft, election_ns) if handovers else None
        self._membership: Membership | None = None
        self._lost = ''
        self._forks = ForkNotices()
        self._outside = ''
        self._told_losses: dict[str, int] = {}
        self._too_large = {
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
        self._changes = 0
        self.period_ns = config.status_period_ns

    @property
    def due_ns(self) -> int:
        """Return the latest time for the next report."""
        flow_ns = self._flow.due_ns
        return self._due_ns if flow_ns is None else min(self._due_ns, flow_ns)

    def report(self, outputs: list[Output], now_ns: int, ticked: bool) -> None:
        """Append notices and a status if something changed or the period has elapsed."""
        raft = self._raft
        members = self._members
        swim = self._swim
        changed = (raft.role, raft.leader, raft.term) != self._last
        if not changed and not ticked:
            return
        if self._sender.budgeted and self._flow.update_rate(
            now_ns, self._sender.pressure(TrafficClass.BELIEF)
        ):
            outputs.append(FlowNotification(self._flow.rate_hz, self._sender.pressures()))
        alive = members.alive(now_ns)
        changed |= alive != self._alive or raft.has_quorum != self._had_quorum
        changed |= raft.membership != self._membership or raft.lost != self._lost
        changed |= swim.change_count != self._changes or self._forks.news(raft.contradictions)
        changed |= raft.outside != self._outside
        handover = self._watch is not None and self._watch.under_way(alive, members.left, now_ns)
        changed |= handover != self._handover
        self._handover = handover
        if not changed and now_ns < self._due_ns:
            return
        status = raft.status()
        self._notices(status, alive, members.left, outputs)
        self._notices_of_losses(outputs)
        self._sight.update_status(alive, now_ns, outputs)
        self._forks.tell(status, outputs)
        self._notices_of_formats(alive, now_ns, outputs)
        admission = self._admission.look(status, alive, now_ns, outputs)
        radio = self._links.status(alive, now_ns, outputs)
        self._outside = status.outside
        self._changes = swim.change_count
        self._last = (status.role, status.leader, status.term)
        self._alive = alive
        self._due_ns = now_ns + self.period_ns
        known = {member.robot: member for member in swim.members}
        membership = status.membership
        if status.outside and not status.last_index:
            # The initial membership comes only from the file, which is wrong here.
            membership = Membership(())
        peers = tuple(
            self._peer(robot, alive, status, known.get(robot), now_ns)
            for robot in sorted({*known, *self._config.robots, *membership.robots})
            if robot != self._config.robot
        )
        of_features: dict[str, int] = {}
        fields = dict(self._features.idle_status)
        findings = [*self._forks.findings(status, members, now_ns), *self._links.findings(now_ns)]
        for feature in self._features.all:
            of_features.update(feature.dropped())
            fields.update(feature.status())
            findings += fields.pop('findings', ())
        # Without a quorum the replicated state may be stale, and contradict the other robots.
        current = status.has_quorum or handover
        findings += [x for x in self._findings.current(now_ns) if current or not x.shared]
        limited = self._limited_senders(outputs)
        outputs.append(
            StatusReport(
                RobotStatus(
                    swarm=self._config.swarm,
                    robot=self._config.robot,
                    incarnation=self._incarnation,
                    role=status.role,
                    leader=status.leader,
                    term=status.term,
                    commit_index=status.commit_index,
                    applied_index=self._state.index,
                    last_index=status.last_index,
                    applied_digest=self._state.digest,
                    voters=membership.voters,
                    learners=membership.learners,
                    changing_membership=status.membership.joint,
                    first_index=status.first_index,
                    lost=bool(status.lost),
                    quorum_size=status.quorum_size,
                    has_quorum=status.has_quorum,
                    alive=alive,
                    peers=peers,
                    frames=self._counters.copy(),
                    evidence_dropped=dict(self._dropped)
                    | of_features
                    | {f'MEMBERSHIP_{name}': n for name, n in swim.dropped.items()},
                    traffic=self._sender.traffic(),
                    bytes_per_second=self._config.bytes_per_second,
                    guest=self._log_members.guest,
                    health=swim.health,
                    sees=self._sight.sees,
                    sight_problems=self._sight.problems,
                    format=self._format,
                    lagging=self._lagging,
                    admission=admission,
                    radio=radio,
                    limited=limited,
                    handover=handover,
                    findings=tuple(findings),
                    **fields,
                )
            )
        )

    def _peer(
        self,
        robot: str,
        alive: tuple[str, ...],
        status: RaftStatus,
        known: MemberView | None,
        now_ns: int,
    ) -> Peer:
        silence_ns, incarnation = self._members.silence(robot, now_ns)
        if known is not None:
            # Peers may know a later boot than this robot has seen.
            incarnation = max(incarnation, known.incarnation)
        return Peer(
            robot=robot,
            alive=robot in alive,
            silence_ns=silence_ns,
            incarnation=incarnation,
            match_index=status.match.get(robot, 0),
            state=None if known is None else known.state,
            guest=robot not in self._log_members.robots,
        )

    def _limited_senders(self, outputs: list[Output]) -> tuple[LimitedSender, ...]:
        """Return the senders whose frames were dropped unread, and warn when that begins."""
        limited = self._allowances.limited()
        for each in limited:
            if each.problem and each.name not in self._limited:
                outputs.append(Notice(each.problem, warning=True))
        self._limited = {each.name for each in limited if each.problem}
        return limited

    def _notices_of_losses(self, outputs: list[Output]) -> None:
        """Warn about dropped local beliefs and messages, at most once per status."""
        for reason, text in self._too_large.items():
            count = self._dropped.get(reason, 0)
            new = count - self._told_losses.get(reason, 0)
            if new:
                self._told_losses[reason] = count
                outputs.append(Notice(f'{new} {text}', warning=True))

    def _notices_of_formats(
        self, alive: tuple[str, ...], now_ns: int, outputs: list[Output]
    ) -> None:
        """Report a format upgrade, and the robots that do not support the format."""
        if self._format != self._formats.in_force:
            self._format = self._formats.in_force
            outputs.append(
                Notice(f'all robots support format {self._format}: it is used from now on')
            )
        boots = [(robot, self._members.silence(robot, now_ns)[1]) for robot in alive]
        if self._members.direct:
            # The release of a robot that was never heard from directly is unknown.
            boots = [boot for boot in boots if boot[1]]
        lagging = self._formats.lagging_robots(boots, now_ns)
        for robot in set(lagging) - set(self._lagging):
            text = (
                f'{robot} runs an older release, which does not support format {self._format} '
                'that this swarm uses: update it'
            )
            outputs.append(Notice(text, warning=True))
        self._lagging = lagging

    def _notices(
        self,
        status: RaftStatus,
        alive: tuple[str, ...],
        left: frozenset[str],
        outputs: list[Output],
    ) -> None:
        for robot in sorted(set(self._alive) - set(alive) - left):
            seconds = self._config.peer_timeout_ns * 1e-9
            text = f'{robot} not heard for {seconds:g} s'
            if robot in self._members.deaf:
                text = f'{robot} sends but receives nothing: check its address and its firewall'
            outputs.append(Notice(text, warning=True))
        if status.leader and status.leader != self._leader:
            outputs.append(Notice(f'{status.leader} leads in term {status.term}'))
            self._leader = status.leader
        in_contact = status.has_quorum or self._handover
        if self._in_contact and not in_contact:
            text = (
                f'no quorum: {status.quorum_size} of {len(status.membership.voters)} voters '
                'are needed to commit'
            )
            outputs.append(Notice(text, warning=True))
        elif in_contact and not self._in_contact:
            outputs.append(Notice('in contact with a quorum'))
        self._had_quorum = status.has_quorum
        self._in_contact = in_contact
        self._notices_of_members(status, outputs)

    def _notices_of_members(self, status: RaftStatus, outputs: list[Output]) -> None:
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
