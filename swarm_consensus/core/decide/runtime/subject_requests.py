"""
Connects the loop to the subjects: this robot's beliefs and requests in, proposals and answers out.

`handle` takes each belief (from core/ros/node/belief_topics.py). It goes to the level AGREED if its
subject has that level, and to `EvidenceExchange.on_own_belief` if its policy exchanges beliefs.
`handle` also validates the requests to propose, read and decide. `evaluate_due` calls
`DecisionCoordinator.evaluate`, proposes the resulting commands to Raft, and publishes the answers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.reasons import DISK_FULL, TEXT_TOO_LONG, TOO_MANY_WAIT
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.beliefs.belief_flow import BeliefFlow
from swarm_consensus.core.decide.beliefs.belief_problems import own_belief_problem
from swarm_consensus.core.decide.beliefs.belief_timing import BeliefTiming
from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    BeliefsRefused,
    BeliefUnreadable,
    DecideCancelled,
    DecideRequest,
    DecideResponse,
    DecisionMade,
    DecisionReadRequest,
    DecisionReadResponse,
    DecisionsRestored,
    DecisionUpdated,
    InferenceUpdate,
    ProposeRequest,
    ProposeResponse,
    SubjectInput,
    failed_read,
)
from swarm_consensus.core.decide.exchange.evidence_exchange import EvidenceExchange
from swarm_consensus.core.decide.pending_requests import REQUESTS_MAX
from swarm_consensus.core.decide.runtime.decision_commands import DecisionCommands, DecisionProposal
from swarm_consensus.core.decide.values.types import (
    Decision,
    EvidenceResult,
    Level,
    Status,
    no_answer,
)
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.state.replicated import Event
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel, AgreedRequestHandler
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.radio.wire.frame import TrafficClass

# Limits of one log read response; the reader continues from the last index.
READ_COUNT_MAX = 10_000
READ_VALUE_BYTES_MAX = 1_000_000

NO_QUORUM = 'this robot is not in contact with a quorum of the voters'

# Enum member lookup is relatively slow, and this code runs for every proposal.
_AGREEMENT = TrafficClass.AGREEMENT


class SubjectRequests(Feature):
    """
    Runtime feature that handles a robot's beliefs and local requests about subjects.

    :param agreed: the level AGREED; None if no subject has it.
    :param evidence: sends this robot's beliefs to its peers.
    :param admission: explains why this robot is not a log member.
    :param flow: belief rate controller.
    :ivar restored_decisions: the decisions of the robot's own snapshot, until they are published.
    """

    requests = (ProposeRequest, DecisionReadRequest, DecideRequest, DecideCancelled)
    requests_at_boot = (BeliefSeen, BeliefUnreadable, BeliefsRefused, InferenceUpdate)

    def __init__(
        self,
        core: Core,
        agreed: AgreedLevel | None,
        evidence: EvidenceExchange,
        admission: Admission,
        flow: BeliefFlow,
    ) -> None:
        self._config = core.config
        self._raft = core.raft
        self._codec = core.commands
        self._state = core.state
        self._members = core.members
        self._log_members = core.log_members
        self._coordinator = core.coordinator
        self._requests = core.requests
        self._proposals = core.proposals
        self._decisions = DecisionCommands(core.config.robot)
        self._request_ids = core.request_ids
        self._touched = core.touched
        self._agreed_level = agreed
        self._evidence = evidence
        self._admission = admission
        self._flow = flow
        self._sender = core.sender
        self._timing = BeliefTiming(core.config.subjects_open_max)
        # Most subjects are decided within a tick, so the first one is slept through, unless a
        # policy has a shorter timer.
        timers_ns = [
            time_ns
            for policy in core.config.policies
            for time_ns in (policy.settle_ns, policy.deadline_ns, core.config.propose_patience_ns)
        ]
        may_skip_tick = min(timers_ns, default=0) >= 2 * core.config.tick_ns
        self._first_tick = 2 if may_skip_tick else 1
        self.restored_decisions: Sequence[Decision] = core.state.ledger.newest_in_force()
        # Ticks since no subject was pending.
        self._pending_ticks = 0

    @property
    def _agreed_handler(self) -> AgreedRequestHandler:
        assert self._agreed_level is not None, 'no feature implements the level AGREED'
        return self._agreed_level.subjects

    def handle(self, request: SubjectInput, now_ns: int, outputs: list[Output]) -> None:
        """Accept a belief or request, or respond to it immediately."""
        if isinstance(request, BeliefSeen):
            if not self._members.name_claim.probing:
                self._flow.count_belief()
                if (belief := self._robot_belief(request, now_ns)) is not None:
                    self._on_belief(belief, now_ns)
        elif isinstance(request, ProposeRequest):
            self._on_propose_request(request, now_ns, outputs)
        elif isinstance(request, DecisionReadRequest):
            self._on_read_request(request, now_ns, outputs)
        elif isinstance(request, DecideRequest):
            self._on_decide_request(request, now_ns, outputs)
        elif isinstance(request, DecideCancelled):
            self._requests.cancel_decide(request.key)
        elif isinstance(request, InferenceUpdate):
            self._coordinator.belief_health.on_inference_update(request, now_ns)
        elif isinstance(request, BeliefsRefused):
            self._coordinator.dropped['BELIEFS_REFUSED'] += request.count
        else:
            self._coordinator.dropped['UNREADABLE'] += 1
            self._coordinator.belief_health.on_unreadable_belief(now_ns)

    # -- beliefs ----------------------------------------------------------------------------------

    def _robot_belief(self, belief: BeliefSeen, now_ns: int) -> BeliefSeen | None:
        """Combine a belief with those of any other cameras of this robot on its subject."""
        source = self._coordinator.belief_health.shared.get(belief.subject)
        if source is None:
            return belief
        shared, camera = source
        belief = replace(belief, subject=shared.name)
        policy = self._coordinator.policy(shared.name)
        if problem := own_belief_problem(belief, policy):
            shared.on_refusal(camera, problem.text, now_ns)
        if problem or policy is None or policy.numbers:
            # `_on_belief` counts and reports an invalid belief.
            return belief
        return shared.combine(camera, belief, policy, now_ns)

    def _on_belief(self, belief: BeliefSeen, now_ns: int) -> None:
        is_usable = self._evidence.present.may_use_evidence(self._config.robot, belief.subject)
        self._coordinator.belief_health.on_own_belief(belief, is_usable, now_ns)
        if not is_usable:
            self._coordinator.dropped['GUEST'] += 1
            return
        policy = self._coordinator.policy(belief.subject)
        if policy is None:
            self._coordinator.dropped['NO_POLICY'] += 1
            return
        if policy.numbers and belief.labels_hash != policy.labels_hash:
            # A belief may leave out its hash, but its log-likelihoods are no measurement.
            self._coordinator.dropped[EvidenceResult.WRONG_LABELS.name] += 1
            return
        self._coordinator.use.record_seen(belief.subject, now_ns)
        self._timing.record(
            belief, policy, now_ns, is_final=self._coordinator.is_final(belief.subject)
        )
        if policy.level is Level.AGREED and not self._agreed_handler.on_belief(belief, now_ns):
            return
        if policy.exchanges_beliefs:
            self._evidence.on_own_belief(belief, policy, now_ns)

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Yield the policies that this robot's beliefs are too slow for."""
        yield from self._timing.findings(now_ns, is_throttled=bool(self._flow.rate_hz))

    def can_defer_evaluation(self, ticks: int) -> bool:
        """Return whether the subjects with new evidence can be judged `ticks` later."""
        return ticks <= self._first_tick and self._defers_to_leader(self._touched)

    def _defers_to_leader(self, subjects: Collection[str]) -> bool:
        if self._raft.leader == self._config.robot or self._requests.has_pending:
            return False
        return all(map(self._coordinator.may_defer_evaluation, subjects))

    def evaluate_due(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Decide the subjects that have enough evidence, and expire decisions that have none."""
        coordinator = self._coordinator
        subjects = sorted(self._touched)
        # Before a decision expires, the beliefs that remain must get the chance to support it.
        expiry_ns = coordinator.support.due_ns
        ticked = ticked or (expiry_ns is not None and expiry_ns <= now_ns)
        if ticked:
            coordinator.forget_unused_instances(now_ns)
            due = [*coordinator.subjects.pending, *coordinator.subjects.take_due(now_ns), *subjects]
            subjects = list(dict.fromkeys(due))
        if subjects and (ticked or not self._defers_to_leader(subjects)):
            self._evaluate(subjects, now_ns, outputs)
        if subjects or ticked:
            self._evidence.send_support_reports(subjects, now_ns)
        changes = coordinator.support.take_changes(now_ns)
        for answer in changes:
            # An expired decision that is in force again has latency 0, unlike a new one.
            if answer.status.answered and not answer.latency_s:
                coordinator.report_return(answer, now_ns)
        self._publish(changes, outputs)
        outputs += map(DecisionUpdated, coordinator.support.take_updates())

    def publish_restored_decisions(self, now_ns: int, outputs: list[Output]) -> None:
        """Publish the decisions that were in force before this boot, once."""
        with_age = self._coordinator.support.with_age_or_expired
        answers = tuple(with_age(decision, now_ns) for decision in self.restored_decisions)
        outputs.append(DecisionsRestored(answers))
        self.restored_decisions = ()

    def _publish(self, decisions: Iterable[Decision], outputs: list[Output]) -> None:
        for decision in decisions:
            outputs.append(DecisionMade(decision))
            self._requests.on_decided(decision, outputs)

    def _evaluate(self, subjects: Collection[str], now_ns: int, outputs: list[Output]) -> None:
        leads = self._raft.leader == self._config.robot
        members = self._members
        present = self._evidence.present.update(members.alive(now_ns), members.left)
        alive = self._log_members.filter_members(present)
        proposals, decisions = self._coordinator.evaluate(subjects, now_ns, alive, leads)
        if proposals and leads:
            self._evidence.send_gathered_to_voters()
        for command in proposals:
            ticks = self._to_ticks(self._config.proposal_timeout_ns)
            self._raft.propose(command.request_id, self._codec.encode(command), ticks)
        self._publish(decisions, outputs)
        if self._coordinator.has_partial_evidence and not self._raft.has_quorum:
            answers = self._coordinator.take_no_quorum_answers(
                'no leader with a quorum is heard', now_ns
            )
            outputs += map(DecisionMade, answers)
        waited_for = self._requests.awaited_subjects()
        if waited_for:
            has_quorum = self._raft.status().has_quorum
            for subject in waited_for.intersection(subjects):
                if self._coordinator.level(subject) is Level.AGREED:
                    # `AgreedLevel` holds this subject's inputs and reports its progress.
                    continue
                view = self._coordinator.subjects.evidence_overview(subject, now_ns)
                self._requests.report_progress(subject, view, has_quorum, outputs)

    # -- requests ---------------------------------------------------------------------------------

    def _on_propose_request(
        self, request: ProposeRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Validate a proposal and submit it to the log."""
        reason = self._refusal_reason(request)
        level = self._coordinator.level(request.subject)
        if not reason and self._coordinator.voters.policies_differ and level is Level.COMMITTED:
            reason = self._voters_refusal_reason(request, now_ns)
        if reason:
            answer = no_answer(request.subject, level, Status.REFUSED, reason)
            outputs.append(ProposeResponse(request.key, answer))
            return
        if level is Level.AGREED:
            self._agreed_handler.propose(request, now_ns, outputs)
            return
        proposal = DecisionProposal(
            (request, now_ns), request, request.request_id, request.timeout_ns
        )
        self._proposals.request(self._decisions, proposal, now_ns, outputs)

    def _refusal_reason(self, request: ProposeRequest) -> str:
        policy = self._coordinator.policy(request.subject)
        if not request.subject.strip():
            return 'the subject is empty'
        for what in ('subject', 'choice', 'request_id'):
            if (length := len(getattr(request, what))) > TEXT_CHARACTERS_MAX:
                return TEXT_TOO_LONG.format(what=what, length=length, most=TEXT_CHARACTERS_MAX)
        if len(request.value) > self._config.value_bytes_max:
            return (
                f'the value has {len(request.value)} bytes, value_bytes_max allows '
                f'{self._config.value_bytes_max}'
            )
        if reason := self._member_refusal_reason(request.subject):
            return reason
        agreed = self._coordinator.level(request.subject) is Level.AGREED
        if reason := self._agreed_refusal_reason() if agreed else self._proposals.refusal_reason():
            return reason
        if reason := self._queue_refusal_reason(request.timeout_ns):
            return reason
        if policy is None:
            return ''
        if policy.numbers:
            return f"subject '{policy.name}' has `numbers`, and is decided from measurements only"
        if policy.level is Level.FUSED:
            return (
                f"subject '{policy.name}' has level 'fused' and is decided from beliefs only; a "
                'subject for proposals needs level: committed or level: agreed'
            )
        if policy.labels and request.choice not in policy.labels:
            return (
                f"'{request.choice}' is not a label of subject '{policy.name}' "
                f'({", ".join(policy.labels[:20])})'
            )
        return ''

    def _agreed_refusal_reason(self) -> str:
        """Return why this robot refuses all proposals at the level AGREED, or ''."""
        if self._agreed_level and self._agreed_level.paused_by_full_disk:
            return DISK_FULL
        return self._sender.overload_reason(_AGREEMENT)

    def _voters_refusal_reason(self, request: ProposeRequest, now_ns: int) -> str:
        """Return why the voters would refuse a proposal that this robot accepts, or ''."""
        voters = self._coordinator.voters.electorate(Level.COMMITTED, now_ns)
        support = sum(
            count
            for policy, count in voters.count_by_policy(
                request.subject, self._coordinator.policy(request.subject)
            )
            if policy is None
            or (
                policy.level is Level.COMMITTED
                and request.choice in (policy.labels or [request.choice])
            )
        )
        if voters.may_become_enough(support):
            return ''
        return 'most voters have another level or other labels for this subject in their swarm.yaml'

    def _on_read_request(
        self, request: DecisionReadRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Answer a local read immediately, or start confirming a linearizable one."""
        if not request.linearizable and not self._halt_reason(request.subject):
            outputs.append(self.answer_read(request))
            return
        reason = self._member_refusal_reason(request.subject) or self._queue_refusal_reason(
            request.timeout_ns
        )
        if reason:
            outputs.append(failed_read(request.key, Status.REFUSED, reason))
            return
        if request.subject and self._coordinator.level(request.subject) is Level.AGREED:
            self._agreed_handler.read(request, now_ns, outputs)
            return
        request_id = self._request_ids.new_read()
        self._requests.add_read(request_id, request, now_ns)
        self._raft.read(request_id, self._to_ticks(request.timeout_ns))

    def answer_read(self, request: DecisionReadRequest) -> DecisionReadResponse:
        """Build the response to a read from the locally applied state."""
        if request.subject:
            current = self._coordinator.answer(request.subject, self._sender.now_ns)
            decisions: tuple[Decision, ...] = () if current is None else (current,)
        else:
            count_max = min(request.count_max, READ_COUNT_MAX)
            decisions = tuple(
                self._state.ledger.history_page(request.from_index, count_max, READ_VALUE_BYTES_MAX)
            )
        return DecisionReadResponse(
            request.key,
            Status.DECIDED,
            '',
            applied_index=self._state.index,
            applied_digest=self._state.digest,
            decisions=decisions,
            history_from=self._state.ledger.history_from,
        )

    def _on_decide_request(
        self, request: DecideRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Respond with the current decision, or wait for one."""
        level = self._coordinator.level(request.subject)
        current = self._coordinator.answer(request.subject, now_ns)
        if self._halt_reason(request.subject):
            current = None
        if current is not None and not current.expired and current.revision >= request.revision_min:
            outputs.append(DecideResponse(request.key, current))
            return
        reason = self._member_refusal_reason(request.subject) or self._queue_refusal_reason(
            request.timeout_ns
        )
        if not request.subject.strip():
            reason = 'the subject is empty'
        if reason:
            answer = no_answer(request.subject, level, Status.REFUSED, reason)
            outputs.append(DecideResponse(request.key, answer))
            return
        self._requests.add_decide(request, now_ns)
        self._touched.add(request.subject)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Count the ticks during which subjects are pending."""
        self._pending_ticks = (
            self._pending_ticks + ticks if self._coordinator.subjects.pending else 0
        )

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until a subject, a decision or a request needs a check."""
        if self._requests.has_pending:
            return 1
        coordinator = self._coordinator
        ticks = NEVER
        expiry_ns = None
        if coordinator.subjects.pending:
            ticks = max(1, self._first_tick - self._pending_ticks)
        else:
            expiry_ns = coordinator.subjects.due_ns
        for due_ns in (coordinator.support.due_ns, expiry_ns):
            if due_ns is not None:
                ticks = min(ticks, ticks_until(due_ns, now_ns, self._config.tick_ns))
        return ticks

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Record that a read may be answered once `index` is applied."""
        self._requests.on_read_confirmed(request_id, index)

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Fail a read that could not be confirmed."""
        self._requests.on_read_failed(request_id, status, reason, outputs)

    def on_commits_applied(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Answer the reads whose index is now applied."""
        self._requests.answer_confirmed_reads(self._state.index, self.answer_read, outputs)

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Expire the requests whose deadline has passed."""
        if not self._requests.has_pending:
            return
        alive = self._members.configured_alive(now_ns)
        no_log = (
            '' if self._raft.status().has_quorum else self._admission.exclusion_reason or NO_QUORUM
        )
        no_quorum = {
            Level.FUSED: '',
            Level.AGREED: ''
            if self._agreed_level is None
            else self._agreed_handler.no_quorum_reason(alive),
            Level.COMMITTED: no_log,
        }
        self._requests.expire(
            now_ns,
            no_quorum,
            level=self._coordinator.level,
            missing=self._coordinator.belief_health.describe_missing,
            answer=self._coordinator.answer,
            outputs=outputs,
        )

    def _member_refusal_reason(self, subject: str) -> str:
        """Return why this robot cannot serve a subject as a guest or in a halt; '' if it can."""
        if self._log_members.is_guest and self._coordinator.level(subject) is not Level.FUSED:
            return self._log_members.unavailable_reason
        return self._halt_reason(subject)

    def _halt_reason(self, subject: str) -> str:
        """Return why the log is halted, if the subject's decisions are in the log."""
        reason = self._log_members.halt_reason
        return reason if reason and self._coordinator.level(subject) is Level.COMMITTED else ''

    def _queue_refusal_reason(self, timeout_ns: int) -> str:
        """Return why a request cannot be queued, or '' if it can."""
        if timeout_ns <= 0:
            return 'the timeout must be greater than 0 s'
        if (
            self._requests.pending_count + self._proposals.pending_user_commands(self._decisions)
            >= REQUESTS_MAX
        ):
            return TOO_MANY_WAIT
        return ''

    def _to_ticks(self, duration_ns: int) -> int:
        return max(1, duration_ns // self._config.tick_ns)
