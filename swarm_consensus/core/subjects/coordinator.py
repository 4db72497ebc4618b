"""
Turns evidence into proposals: runs each subject's rounds and decides when to propose.

The leader proposes as soon as its evidence meets the policy, since its proposal needs no extra hop.
Followers wait briefly and propose only if nothing was decided, so a leader without observations
does not block the swarm. Two proposals for one revision are harmless: both expect the same
revision, and the log accepts only one.

A verdict must also meet the policies of a majority of the voters (electorate.py).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, KeysView
from dataclasses import dataclass

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decisions.electorate import (
    ALONE,
    STRICTER,
    Electorate,
    applies_to_pool,
    carried,
)
from swarm_consensus.core.decisions.policy import Policies, Policy
from swarm_consensus.core.decisions.subjects import EvidenceResult, Fused, Subjects
from swarm_consensus.core.decisions.types import (
    Command,
    Decision,
    Gossip,
    Level,
    RobotEvidence,
    RoundView,
    Status,
    Verdict,
    Vote,
    no_answer,
)
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.request_ids import RequestIds
from swarm_consensus.core.state.replicated import ReplicatedState
from swarm_consensus.core.subjects.belief_health import BeliefHealth, evidence_of

SUBJECT_CHARACTERS_MAX = 256
# A fused answer is republished when its confidence has changed by this much.
FUSED_CONFIDENCE_STEP = 0.01
UNCONFIRMED = 'no quorum of voters is heard whose policy this evidence meets'

EvidenceListener = Callable[[Decision, tuple[str, ...], Iterable[Vote], bool], None]


@dataclass(slots=True)
class _Attempt:
    """A verdict waiting to be committed."""

    due_ns: int
    request_id: str = ''
    said_no_quorum: bool = False
    # The last proposed verdict and its evidence.
    verdict: Verdict | None = None
    votes: tuple[Vote, ...] = ()


class DecisionCoordinator:
    """
    Coordinator of one robot's subjects.

    :param request_ids: id generator for this robot's own proposals.
    :ivar absences: the robots that rounds do not wait for.
    :ivar sight: tracks whether this robot's beliefs are accepted, and if not, why.
    :ivar on_evidence: called with each decision, its labels, its votes and whether it was made from
        exactly these votes; None if no feature wants them.
    :ivar partial: whether this robot receives only part of the evidence on committed subjects
        (evidence_routes.py) and therefore lets the voters propose.
    :ivar electorate: returns the policies of the voters, given a level and the time.
    :ivar policies_differ: whether any peer has had other policies since this robot started.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        state: ReplicatedState,
        incarnation: int,
        request_ids: RequestIds,
    ) -> None:
        self._config = config
        self._state = state
        self._incarnation = incarnation
        self._request_ids = request_ids
        # The policies of swarm.yaml, and those in force, whose labels a pushed model may change.
        self._configured = {policy.name: policy for policy in config.policies}
        self._policies = Policies(config.policies)
        self._subjects = Subjects(self._policies, config.subjects_open_max)
        self.absences = self._subjects.absences
        self._attempts: dict[str, _Attempt] = {}
        self._in_flight: dict[str, str] = {}
        self._fused: dict[str, Decision] = {}
        self._closed: list[str] = []
        # Swarm-wide fused results for subjects where no robot holds all the evidence.
        self._given: dict[str, Fused] = {}
        self._sequence = 0
        self.dropped: Counter[str] = Counter()
        self.weight = config.weight
        self.partial = False
        self.sight = BeliefHealth(config, self._policies)
        self.on_evidence: EvidenceListener | None = None
        self.electorate: Callable[[Level, int], Electorate] = lambda level, now_ns: ALONE
        self.policies_differ = False

    # -- evidence ---------------------------------------------------------------------------

    def own_belief(
        self,
        subject: str,
        labels_hash: int,
        log_likelihood: tuple[float, ...],
        age_ns: int,
        now_ns: int,
    ) -> RobotEvidence | None:
        """Process a local belief; return the contribution to broadcast if it is accepted."""
        policy = self._subjects.policy(subject)
        if policy is None:
            self.dropped[EvidenceResult.NO_POLICY.name] += 1
            return None
        if len(subject) > SUBJECT_CHARACTERS_MAX:
            # Peers would reject a message with such a long subject (docs/wire.md).
            self.dropped['SUBJECT_TOO_LONG'] += 1
            return None
        self._sequence += 1
        contribution = RobotEvidence(
            robot=self._config.robot,
            incarnation=self._incarnation,
            sequence=self._sequence,
            subject=subject,
            labels_hash=labels_hash or self._configured[policy.name].labels_hash,
            log_likelihood=log_likelihood,
            weight=self.weight,
            age_us=max(age_ns, 0) // 1000,
        )
        if self.offer(contribution, now_ns) is not EvidenceResult.ACCEPTED:
            return None
        return contribution

    def offer(self, contribution: RobotEvidence, now_ns: int) -> EvidenceResult:
        """Process evidence from any robot."""
        if self.level(contribution.subject) is Level.AGREED:
            # At level AGREED, evidence is sent only in ballots, so all robots count the same
            # evidence.
            outcome = EvidenceResult.AGREED
        elif self._is_final(contribution.subject):
            outcome = EvidenceResult.DECIDED
        else:
            outcome = self._subjects.offer(contribution, now_ns)
        if outcome is not EvidenceResult.ACCEPTED:
            self.dropped[outcome.name] += 1
        if contribution.robot != self._config.robot:
            self.absences.contributed(contribution.robot)
            self.sight.other(contribution.robot, contribution.subject, outcome, now_ns)
        return outcome

    def wants(self, subject: str) -> bool:
        """Return whether this robot accepts peers' evidence on a subject."""
        policy = self._subjects.policy(subject)
        if policy is None or not policy.labels or policy.level is Level.AGREED:
            return False
        return policy.gossip is not Gossip.AVERAGING and not self._is_final(subject)

    def give(self, subject: str, fused: Fused | None, now_ns: int) -> None:
        """
        Set the swarm-wide fused result of a subject; None if it is currently unknown.

        This opens the subject, even if this robot has no evidence of its own.
        """
        if fused is not None:
            self.sight.heard_of(subject, now_ns)
        if fused is None:
            self._given.pop(subject, None)
        elif self._subjects.open_for(subject, now_ns - fused.oldest_ns):
            self._given[subject] = fused

    def evidence(self, subject: str, now_ns: int) -> tuple[RobotEvidence, int] | None:
        """Return this robot's unexpired evidence on a subject and its age in ns."""
        return self._subjects.evidence(subject, self._config.robot, now_ns)

    def pooled(self, subject: str, now_ns: int) -> Fused | None:
        """Return the fusion of the locally held evidence, or None if there is no evidence."""
        return self._subjects.pooled(subject, now_ns)

    def end(self, subject: str, now_ns: int) -> None:
        """Close the round of a subject for which the swarm has no evidence left."""
        self._given.pop(subject, None)
        self._close(subject, now_ns)

    def relabel(self, policy: Policy, now_ns: int) -> None:
        """Use a policy with other labels. Its open rounds end, so no decision mixes both sets."""
        if policy == self._policies.find(policy.name):
            return
        self._policies.put(policy)
        for subject in [each for each in self.open if self.policy(each) is policy]:
            self._attempts.pop(subject, None)
            self._close(subject, now_ns)

    def depart(self, robots: Collection[str]) -> list[str]:
        """Drop the evidence of departed robots and return the affected open subjects."""
        self.sight.depart(robots)
        return self._subjects.depart(robots)

    def take_closed(self) -> list[str]:
        """Return the subjects whose round has ended since the last call."""
        closed, self._closed = self._closed, []
        return closed

    def _is_final(self, subject: str) -> bool:
        """Return whether evidence can no longer change a subject's decision."""
        policy = self._subjects.policy(subject)
        if policy is None or policy.revise or policy.level is not Level.COMMITTED:
            return False
        current = self._state.ledger.current(subject)
        return current is not None and current.status is not Status.LOW_CONFIDENCE

    # -- verdicts ---------------------------------------------------------------------------

    @property
    def open(self) -> Collection[str]:
        """Return the names of the open subjects."""
        return self._subjects.open

    def view(self, subject: str, now_ns: int) -> RoundView:
        """Return a summary of the current evidence on a subject."""
        return self._subjects.view(subject, now_ns, self._given.get(subject))

    def policy(self, subject: str) -> Policy | None:
        """Return the policy that applies to a subject."""
        return self._subjects.policy(subject)

    def level(self, subject: str) -> Level:
        """Return a subject's decision level; COMMITTED if it has no policy."""
        policy = self._subjects.policy(subject)
        return Level.COMMITTED if policy is None else policy.level

    def current(self, subject: str) -> Decision | None:
        """Return the current decision at the subject's level."""
        if self.level(subject) is Level.FUSED:
            return self._fused.get(subject)
        return self._state.ledger.current(subject)

    def last_evidence_ns(self, subject: str) -> int | None:
        """Return when evidence on a subject last arrived; None if not recently, or never."""
        return self._subjects.first_ns(subject)

    def forget(self, subject: str, now_ns: int) -> None:
        """Drop all local state of a subject whose decision was forgotten (`keep`)."""
        self._attempts.pop(subject, None)
        self._close(subject, now_ns)

    def waits(self, subject: str) -> bool:
        """
        Return whether a follower may defer new evidence on a subject to its next tick.

        Before the first decision it would only wait for the leader, which is usually done by then.
        """
        return self.level(subject) is Level.COMMITTED and not self._state.ledger.revision(subject)

    def evaluate(
        self, subjects: Collection[str], now_ns: int, alive: Collection[str], leads: bool
    ) -> tuple[list[Command], list[Decision]]:
        """
        Evaluate open subjects against their policies.

        :param subjects: subjects to evaluate; those that are not open are skipped.
        :param alive: robots whose evidence is worth waiting for.
        :param leads: whether this robot is the leader.
        :returns: commands for the log, and decisions to publish.
        """
        proposals: list[Command] = []
        decisions: list[Decision] = []
        electorates: dict[Level, Electorate] = {}
        for subject in tuple(subjects):
            verdict = self._subjects.verdict(subject, now_ns, alive, self._given.get(subject))
            if verdict is None:
                continue
            level = self.level(subject)
            if verdict.status.answered and (level is Level.FUSED or not self.partial):
                if level not in electorates:
                    electorates[level] = self.electorate(level, now_ns)
                if not electorates[level].settled:
                    verdict = self._put_to_vote(subject, verdict, electorates[level], now_ns, alive)
            if verdict is None:
                continue
            if verdict.status is Status.UNDECIDED:
                self._undecided(subject, verdict, now_ns, decisions)
            elif verdict.status is Status.NO_QUORUM:
                self._hold(subject, now_ns, leads, decisions)
            elif level is Level.FUSED:
                self._decide_fused(subject, verdict, now_ns, decisions)
            else:
                self._decide_committed(subject, verdict, now_ns, leads, proposals)
        return proposals, decisions

    def _put_to_vote(
        self,
        subject: str,
        verdict: Verdict,
        voters: Electorate,
        now_ns: int,
        alive: Collection[str],
    ) -> Verdict | None:
        """
        Return this robot's verdict as far as a majority of the voters supports it.

        :returns: None while a policy requires waiting; a verdict with the status NO_QUORUM if the
            result depends on voters whose policy is unknown; UNDECIDED if a majority is against.
        """
        own, first_ns = self._subjects.policy(subject), self._subjects.first_ns(subject)
        assert own is not None and first_ns is not None
        fused, given = own.level is Level.FUSED, self._given.get(subject)
        current = None if fused else self._state.ledger.current(subject)
        if current is not None and not _gives_way(current, verdict, own.revise):
            return verdict
        verdicts: list[tuple[Verdict | None, int]] = []
        for policy, count in voters.tally(subject, own):
            if policy is not None and policy.labels == self._configured[own.name].labels:
                # Peers announce the labels of their file, and the log changes them on all robots.
                policy = replace(policy, labels=own.labels, labels_hash=own.labels_hash)
            if policy is not None and applies_to_pool(policy, own):
                theirs = self._subjects.verdict(subject, now_ns, alive, given, policy)
                if theirs is None or current is None or _gives_way(current, theirs, policy.revise):
                    verdicts.append((theirs, count))
        if (found := carried(verdict, verdicts, voters.carries)) is not None:
            return found
        if any(theirs is None for theirs, _ in verdicts) or (fused and voters.pending):
            return None
        if voters.unknown and not fused and carried(verdict, verdicts, voters.may_carry):
            return replace(verdict, status=Status.NO_QUORUM)
        if now_ns - first_ns < own.deadline_ns:
            return None
        return replace(verdict, status=Status.UNDECIDED, reason=STRICTER)

    def _hold(self, subject: str, now_ns: int, leads: bool, decisions: list[Decision]) -> None:
        """Keep a verdict out of the log, and report it like a proposal that timed out."""
        attempt = self._attempt(subject, now_ns, leads)
        late = now_ns >= attempt.due_ns + self._config.proposal_timeout_ns
        if late and not attempt.request_id and not attempt.said_no_quorum:
            attempt.said_no_quorum = True
            decisions.append(no_answer(subject, Level.COMMITTED, Status.NO_QUORUM, UNCONFIRMED))

    def _attempt(self, subject: str, now_ns: int, leads: bool) -> _Attempt:
        attempt = self._attempts.get(subject)
        if attempt is None:
            patience_ns = 0 if leads else self._config.propose_patience_ns
            attempt = self._attempts[subject] = _Attempt(now_ns + patience_ns)
        return attempt

    def _undecided(
        self, subject: str, verdict: Verdict, now_ns: int, decisions: list[Decision]
    ) -> None:
        attempt = self._attempts.pop(subject, None)
        first_ns = self._subjects.first_ns(subject)
        self._close(subject, now_ns)
        if self.current(subject) is not None or (attempt and attempt.said_no_quorum):
            # The current decision stays valid, or an answer was already published.
            return
        missing = self.sight.missing(subject, verdict.voters)
        reason = f'the deadline passed with {evidence_of(verdict.robots)}{missing}'
        if verdict.choice:
            reason += f", '{verdict.choice}' in front with {verdict.confidence:.2f}"
        if verdict.reason == STRICTER:
            reason += f'; {STRICTER}'
        answer = no_answer(subject, self.level(subject), Status.UNDECIDED, reason)
        decisions.append(
            replace(
                answer,
                voters=verdict.voters,
                latency_s=0.0 if first_ns is None else (now_ns - first_ns) * 1e-9,
                robots=verdict.robots,
            )
        )

    def _decide_fused(
        self, subject: str, verdict: Verdict, now_ns: int, decisions: list[Decision]
    ) -> None:
        before = self._fused.get(subject)
        same = before is not None and (
            before.choice == verdict.choice
            and (before.voters, before.robots) == (verdict.voters, verdict.robots)
            and before.status is verdict.status
        )
        if before and same and abs(before.confidence - verdict.confidence) < FUSED_CONFIDENCE_STEP:
            return
        first_ns = self._subjects.first_ns(subject)
        decision = Decision(
            subject=subject,
            revision=1 if before is None else before.revision + 1,
            choice=verdict.choice,
            value=b'',
            confidence=verdict.confidence,
            level=Level.FUSED,
            status=verdict.status,
            index=0,
            term=0,
            proposer=self._config.robot,
            voters=verdict.voters,
            latency_s=0.0 if first_ns is None else (now_ns - first_ns) * 1e-9,
            reason=verdict.reason or self._doubt(subject, verdict.status, verdict.voters),
            robots=verdict.robots,
            oldest_age_s=verdict.oldest_ns * 1e-9,
            spread=verdict.spread,
        )
        self._fused[subject] = decision
        decisions.append(decision)
        if not same:
            # With averaging, each robot holds only its own evidence.
            votes = self._votes(subject, verdict.voters or (self._config.robot,), now_ns)
            self._report_evidence(decision, votes, exact=True)

    def _decide_committed(
        self, subject: str, verdict: Verdict, now_ns: int, leads: bool, proposals: list[Command]
    ) -> None:
        current = self._state.ledger.current(subject)
        policy = self._subjects.policy(subject)
        revise = policy is not None and policy.revise
        if current is not None and not _gives_way(current, verdict, revise):
            self._attempts.pop(subject, None)
            self._close(subject, now_ns)
            return
        attempt = self._attempt(subject, now_ns, leads)
        if self.partial or attempt.request_id or (now_ns < attempt.due_ns and not leads):
            return
        first_ns = self._subjects.first_ns(subject)
        attempt.request_id = self._request_ids.new()
        attempt.verdict, attempt.votes = verdict, self._votes(subject, verdict.voters, now_ns)
        self._in_flight[attempt.request_id] = subject
        proposals.append(
            Command(
                request_id=attempt.request_id,
                proposer=self._config.robot,
                subject=subject,
                expected_revision=self._state.ledger.revision(subject),
                status=verdict.status,
                choice=verdict.choice,
                value=b'',
                confidence=verdict.confidence,
                voters=verdict.voters,
                elapsed_us=0 if first_ns is None else max(0, now_ns - first_ns) // 1000,
                acked=self._request_ids.acked,
                base_index=self._state.index,
            )
        )

    def _close(self, subject: str, now_ns: int) -> None:
        self._subjects.close(subject, now_ns)
        self._closed.append(subject)

    # -- results from the log ----------------------------------------------------------------------

    def failed(self, request_id: str, status: Status, reason: str, now_ns: int) -> Decision | None:
        """
        Record that one of our proposals was not committed.

        :returns: the answer to publish, for the first failure of a round only. The round retries
            while its evidence is fresh.
        """
        subject = self._in_flight.pop(request_id, None)
        attempt = None if subject is None else self._attempts.get(subject)
        if subject is None or attempt is None or attempt.request_id != request_id:
            return None
        attempt.request_id = ''
        attempt.due_ns = now_ns + self._config.propose_patience_ns
        if attempt.said_no_quorum:
            return None
        attempt.said_no_quorum = True
        return no_answer(subject, Level.COMMITTED, status, reason)

    def without_quorum(self, reason: str, now_ns: int) -> list[Decision]:
        """Return NO_QUORUM, once, for each verdict that has waited too long for the voters."""
        answers = []
        for subject, attempt in self._attempts.items():
            late = now_ns >= attempt.due_ns + self._config.proposal_timeout_ns
            if late and not attempt.said_no_quorum:
                attempt.said_no_quorum = True
                answers.append(no_answer(subject, Level.COMMITTED, Status.NO_QUORUM, reason))
        return answers

    @property
    def in_flight(self) -> KeysView[str]:
        """Return a live view of the request ids of our in-flight proposals."""
        return self._in_flight.keys()

    def settled(self, request_id: str) -> None:
        """Record that the log has processed a proposal, ours or a peer's."""
        self._in_flight.pop(request_id, None)

    def applied(self, decision: Decision, now_ns: int) -> Decision:
        """
        Process a decision from the log.

        :returns: the decision, with the latency and missing robots as observed locally.
        """
        subject = decision.subject
        first_ns = self._subjects.first_ns(subject)
        attempt = self._attempts.pop(subject, None)
        if attempt and decision.proposer == self._config.robot and _is_of(decision, attempt):
            self._report_evidence(decision, attempt.votes, exact=True)
        elif decision.voters and (votes := self._votes(subject, decision.voters, now_ns)):
            self._report_evidence(decision, votes, exact=False)
        self._close(subject, now_ns)
        reason = decision.reason or self._doubt(subject, decision.status, decision.voters)
        latency_s = decision.latency_s if first_ns is None else (now_ns - first_ns) * 1e-9
        return replace(decision, reason=reason, latency_s=latency_s)

    def _votes(self, subject: str, robots: Collection[str], now_ns: int) -> tuple[Vote, ...]:
        """Return the valid evidence of the given robots, if `on_evidence` is set."""
        if self.on_evidence is None:
            return ()
        held = filter(None, [self._subjects.evidence(subject, robot, now_ns) for robot in robots])
        return tuple([Vote(each.robot, each.log_likelihood, each.weight) for each, _ in held])

    def _report_evidence(self, decision: Decision, votes: tuple[Vote, ...], *, exact: bool) -> None:
        policy = self._subjects.policy(decision.subject)
        assert policy is not None
        if self.on_evidence is not None:
            self.on_evidence(decision, policy.labels, votes, exact)

    def _doubt(self, subject: str, status: Status, voters: Collection[str]) -> str:
        """Describe whose evidence is missing from a low-confidence answer."""
        missing = self.sight.missing(subject, voters) if status is Status.LOW_CONFIDENCE else ''
        return evidence_of(len(voters)) + missing if missing else ''


def _is_of(decision: Decision, attempt: _Attempt) -> bool:
    """Return whether the decision is our latest proposal, not a delayed earlier one."""
    verdict = attempt.verdict
    made = (decision.choice, decision.confidence, decision.voters)
    return verdict is not None and (verdict.choice, verdict.confidence, verdict.voters) == made


def _gives_way(current: Decision, verdict: Verdict, revise: bool) -> bool:
    """Return whether a new verdict replaces the current decision."""
    if current.status is Status.LOW_CONFIDENCE and verdict.status is Status.DECIDED:
        # It was a best guess at the deadline, so a firm verdict replaces it even with the same
        # label.
        return True
    return revise and current.choice != verdict.choice
