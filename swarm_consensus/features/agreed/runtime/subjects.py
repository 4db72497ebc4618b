"""
Level AGREED on one robot: turns beliefs and requests into ballots, and epochs into decisions.

A proposal, or evidence that may change the decision, starts the subject's next epoch: the loop
calls `submit_ballots`, which gives this robot's ballot to `Agreement.propose` (voting.py). Its
peers learn of the epoch and submit their beliefs, or an empty ballot after `settle`. `on_decided`
takes the agreed ballots, which every robot evaluates identically (judge.py, protocol/rules.py). An
undecided epoch is followed by another as long as there is new evidence, until the deadline.

**Different policies.** The outcome is that of a majority of the robots' policies. A robot that
cannot tell it yet leaves the epoch open, until it can or until its peers report the outcome.

**Reads.** A linearizable read completes with the epoch of a ballot that we submitted after the read
started. No epoch that had already ended anywhere can contain that ballot, so the result is newer
than every earlier response.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial

from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    DecisionMade,
    DecisionReadRequest,
    ProposeRequest,
)
from swarm_consensus.core.decide.coordinator import DecisionCoordinator
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.tuning import tuned_policy
from swarm_consensus.core.decide.values.types import Decision, EvidenceResult, Level, RoundView
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome, in_force
from swarm_consensus.features.agreed.protocol.census import life_of
from swarm_consensus.features.agreed.protocol.effects import CaughtUp, Decided
from swarm_consensus.features.agreed.runtime.beliefs import Beliefs, belief_problem
from swarm_consensus.features.agreed.runtime.judge import (
    BallotJudge,
    majority_result,
    split_outcome,
)
from swarm_consensus.features.agreed.runtime.limit import limit_reason
from swarm_consensus.features.agreed.runtime.outcomes import OUTCOMES, encode_outcome, within_bounds
from swarm_consensus.features.agreed.runtime.requests import AgreedRequests
from swarm_consensus.features.agreed.runtime.retention import Retention
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject, is_final
from swarm_consensus.features.agreed.runtime.tables import AgreedTables
from swarm_consensus.features.agreed.runtime.tuning import SWITCHING
from swarm_consensus.features.agreed.runtime.voting import BallotCaster

_NOTHING = EpochOutcome(epoch=0)


class AgreedSubjects:
    """
    All AGREED subjects of one robot.

    :param agreement: the agreement protocol; only this class submits the ballots of subjects.
    :param session: prefix of generated request ids, unique to this robot and boot.
    :param coordinator: holds the policies and tables of all levels, and prepares each answer.
    :ivar dropped: count of rejected evidence, by reason.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        agreement: Agreement,
        session: str,
        coordinator: DecisionCoordinator,
        retention: Retention,
    ) -> None:
        self._voting = BallotCaster(config, agreement, coordinator.policies)
        self._config = config
        self._policies = coordinator.policies
        self._agreement = agreement
        self.dropped = coordinator.dropped
        self._belief_health = coordinator.belief_health
        self._coordinator = coordinator
        self._retention = retention
        self._subjects: dict[str, AgreedSubject] = {}
        self._outcomes: dict[str, EpochOutcome] = {}
        self._beliefs = Beliefs(config.subjects_open_max)
        self._requests = AgreedRequests(config.robot, session)
        # Subjects that have changed since they were last evaluated.
        self._changed: dict[str, None] = {}
        # Finished epochs whose outcome depends on policies that are still unknown.
        self._deferred: dict[str, Decided] = {}
        # Robots in sorted (vector) order, with their weights.
        weights = config.weights or (1.0,) * len(config.robots)
        by_robot = dict(zip(config.robots, weights, strict=True))
        self._robots = agreement.robots
        self._judge = BallotJudge(
            self._robots,
            tuple(by_robot.get(robot, 1.0) for robot in self._robots),
            agreement.config.thresholds,
            config.value_bytes_max,
        )
        for subject in agreement.settled_subjects:
            _, outcome = agreement.latest_outcome(subject)
            self._outcomes[subject] = OUTCOMES.decode(outcome)
        self._tables = AgreedTables(
            coordinator=coordinator,
            agreement=agreement,
            judge=self._judge,
            beliefs=self._beliefs,
            outcome=self._outcome,
            open_subject=self._open_if_room,
        )
        coordinator.attach_agreed_level(self._tables)

    # -- inputs ------------------------------------------------------------------------------------

    def on_belief(self, belief: BeliefSeen, now_ns: int) -> bool:
        """Process a belief of this robot and return whether it was accepted."""
        policy = self._policies.find(belief.subject)
        reason = self._belief_problem(belief, policy)
        if reason or policy is None:
            self.dropped[reason] += 1
            return False
        born_ns = now_ns - max(belief.age_ns, 0)
        if policy.evidence_age_max_ns and now_ns - born_ns > policy.evidence_age_max_ns:
            self.dropped['STALE'] += 1
            return False
        held = self._beliefs.put(belief, policy, born_ns)
        agreed = self._get_or_open(belief.subject, policy)
        agreed.belief = held
        confirms = agreed.confirms_decision(self._outcome(belief.subject))
        if not confirms and not self._tables.only_verdicts_start_epochs(belief.subject, now_ns):
            agreed.open_round(now_ns)
        return True

    def _belief_problem(self, belief: BeliefSeen, policy: Policy | None) -> str:
        if policy is None:
            return 'NO_POLICY'
        if problem := belief_problem(belief, policy):
            return problem
        if is_final(policy, self._outcome(belief.subject)):
            return 'DECIDED'
        if belief.subject not in self._subjects and self._is_full:
            return 'FULL'
        return ''

    @property
    def _is_full(self) -> bool:
        return len(self._subjects) >= self._config.subjects_open_max

    def propose(self, request: ProposeRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a validated proposal, or respond to it immediately."""
        self._requests.propose(
            request, partial(self._open_if_room, request.subject), now_ns, outputs
        )

    def read(self, request: DecisionReadRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a validated linearizable read of a subject."""
        self._requests.read(request, partial(self._open_if_room, request.subject), now_ns, outputs)

    def _open_if_room(self, subject: str) -> AgreedSubject | None:
        """Open and return a subject, or return None if too many are open."""
        if subject not in self._subjects and self._is_full:
            return None
        policy = self._policies.find(subject)
        assert policy is not None
        return self._get_or_open(subject, policy)

    def on_instance_opened(self, subject: str, epoch: int, now_ns: int) -> None:
        """Record that a running epoch lacks our input."""
        policy = self._policies.find(subject)
        if policy is not None:
            # Ignore the subject limit, because the peers are waiting for us.
            self._get_or_open(subject, policy).opened[epoch] = now_ns

    def _get_or_open(self, subject: str, policy: Policy) -> AgreedSubject:
        self._changed[subject] = None
        agreed = self._subjects.get(subject)
        if agreed is None:
            agreed = AgreedSubject(policy, self._beliefs.get(subject))
            self._subjects[subject] = agreed
        return agreed

    # -- ballots -----------------------------------------------------------------------------------

    def submit_ballots(
        self,
        subjects: Collection[str],
        now_ns: int,
        alive: Collection[str],
        outputs: list[Output],
        room: int | None = None,
        admit: Callable[[int], bool] | None = None,
    ) -> None:
        """
        Submit pending ballots and report rounds that have missed their deadline.

        Evidence does not start an epoch while there is no quorum, so that it is not stale when the
        peers return.

        :param room: bytes that the byte budget allows to send immediately; None without a budget.
            An input that does not fit starts no epoch, since the peers would finish that epoch and
            the following ones without it.
        :param admit: given the time, returns whether an epoch may start; None admits all.
        """
        no_quorum = self.no_quorum_reason(alive)
        if admit is not None:
            # Subjects take turns. Among new ones the newest is first: the peers' evidence of an old
            # one would expire before they learn of its epoch.
            waiting = [name for name in subjects if name in self._subjects][::-1]
            subjects = sorted(waiting, key=lambda name: self._subjects[name].put_ns)
        for subject in tuple(subjects):
            agreed = self._subjects.get(subject)
            if agreed is None:
                continue
            agreed.set_policy(self._policies.find(subject) or agreed.policy)
            outcome = self._outcome(subject)
            if not self._agreement.has_room(subject):
                self._requests.refuse_all(agreed, limit_reason(self._agreement), now_ns, outputs)
            agreed.is_unchallenged = self._tables.is_unchallenged(subject, agreed.belief, now_ns)
            if agreed.is_unchallenged:
                agreed.close_round()
            self._voting.cast_ballots(
                subject, agreed, outcome, now_ns, has_quorum=not no_quorum, room=room, admit=admit
            )
            self._voting.check_deadline(
                subject, agreed, outcome, now_ns, no_quorum=no_quorum, outputs=outputs
            )
            if agreed.is_idle:
                del self._subjects[subject]

    # -- outcomes ----------------------------------------------------------------------------------

    def retry_deferred(self, now_ns: int, outputs: list[Output]) -> None:
        """Evaluate the deferred epochs again, unless their outcome has arrived from peers."""
        deferred = self._deferred
        self._deferred = {}
        for ended in deferred.values():
            if self._agreement.settled_epoch(ended.subject) < ended.epoch:
                self.on_decided(ended, now_ns, outputs)

    def on_decided(self, ended: Decided, now_ns: int, outputs: list[Output]) -> None:
        """Evaluate the ballots of an epoch and settle it."""
        policy = self._policies.find(ended.subject)
        assert policy is not None
        # The outcome must not depend on how far this robot has applied the log.
        policy = self._policies.untuned[policy.name]
        cast = self._judge.decode_ballots(ended.vector)
        ballots = cast.ballots
        tuned = partial(tuned_policy, tuning=cast.tuning, robots=len(self._robots))
        before = self._outcome(ended.subject)
        voters = self._coordinator.voters.electorate(Level.AGREED, now_ns)
        judged = partial(
            self._judge.epoch_outcome, ballots=ballots, before=before, epoch=ended.epoch
        )
        split = split_outcome(ballots, before, ended.epoch)
        if cast.is_trusted:
            result = majority_result(
                ended.subject, policy, voters, lambda p: judged(tuned(p)), split
            )
        else:
            result = split_outcome(ballots, before, ended.epoch, SWITCHING)
        if result is None:
            self._deferred[ended.subject] = ended
            return
        outcome = within_bounds(result, before, self._config.value_bytes_max)
        data = encode_outcome(outcome, self._agreement.config.outcome_bytes_max)
        self._agreement.settle(ended.subject, ended.epoch, data)
        included = ended.vector[self._robots.index(self._config.robot)] is not None
        if agreed := self._subjects.get(ended.subject):
            self._tables.note_support(ended.subject, agreed, outcome)
        if outcome.status.answered or not before.epoch:
            self._retention.renew(ended.subject, now_ns)
        self._apply_outcome(ended.subject, OUTCOMES.decode(data), included, now_ns, outputs)
        self._note_evidence(ended.subject, policy, ballots, now_ns)
        listeners = self._coordinator.vote_listeners
        if listeners and outcome.decided_epoch > before.decided_epoch:
            decision = in_force(ended.subject, outcome)
            if decision and (votes := self._judge.votes(policy, ballots)):
                for listener in listeners:
                    listener(decision, tuned(policy), votes, True)

    def _note_evidence(
        self, subject: str, policy: Policy, ballots: dict[str, Ballot | None], now_ns: int
    ) -> None:
        """Record which robots had evidence in an epoch, and whether their labels matched."""
        hashes = {
            robot: ballot.labels_hash
            for robot, ballot in ballots.items()
            if ballot is not None and ballot.log_likelihood
        }
        for robot, labels_hash in hashes.items():
            if robot != self._config.robot:
                fits = labels_hash == policy.labels_hash
                offer = EvidenceResult.ACCEPTED if fits else EvidenceResult.WRONG_LABELS
                self._belief_health.on_peer_evidence(robot, subject, offer, now_ns)
        agreed = self._subjects.get(subject)
        if agreed is not None and agreed.reason:
            agreed.reason += self._belief_health.describe_missing(subject, hashes)

    def on_caught_up(self, news: CaughtUp, now_ns: int, outputs: list[Output]) -> None:
        """Adopt an outcome that the peers have settled."""
        try:
            outcome = OUTCOMES.decode(news.outcome)
        except MalformedError as error:
            # More than f robots reported this outcome, which exceeds the fault tolerance.
            raise AssertionError(f'{news.subject}/{news.epoch}: {error}') from error
        self._forget_lives_before(life_of(news.epoch), news.subject, now_ns, outputs)
        self._retention.renew(news.subject, now_ns)
        agreed = self._subjects.get(news.subject)
        if agreed is not None:
            self._requests.on_epochs_missed(news.subject, agreed, outcome, now_ns, outputs)
        self._apply_outcome(news.subject, outcome, False, now_ns, outputs)

    def on_forgotten(self, subject: str, now_ns: int, outputs: list[Output]) -> None:
        """Drop a subject that a census has removed."""
        epoch = self._agreement.settled_epoch(subject)
        self._forget_lives_before(life_of(epoch), subject, now_ns, outputs)

    def _forget_lives_before(
        self, life: int, subject: str, now_ns: int, outputs: list[Output]
    ) -> None:
        """Drop the outcome and ballots of earlier lives; pending requests move to the new one."""
        agreed = self._subjects.get(subject)
        if agreed is not None:
            self._changed[subject] = None
            self._requests.on_epochs_forgotten(agreed, life, now_ns, outputs)
        if subject not in self._outcomes or life_of(self._outcomes[subject].epoch) >= life:
            return
        del self._outcomes[subject]
        self._retention.forget(subject)
        if agreed is None or agreed.first_ns is None:
            self._beliefs.forget(subject)
            if agreed is not None:
                agreed.belief = None
        self._coordinator.forget(subject, now_ns)
        # The withdrawal of the old decision must precede a decision of the new life.
        outputs += map(DecisionMade, self._coordinator.support.take_changes(now_ns))

    def _apply_outcome(
        self,
        subject: str,
        outcome: EpochOutcome,
        included: bool,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        before = self._outcome(subject)
        self._outcomes[subject] = outcome
        agreed = self._subjects.get(subject)
        if outcome.decided_epoch > before.decided_epoch:
            # A new decision, or a firmer version of the same one.
            decision = in_force(subject, outcome)
            assert decision is not None
            self._tables.set_challenging_verdict(subject, None, now_ns)
            latency_ns = 0 if agreed is None else agreed.latency_ns(now_ns)
            if life_of(outcome.epoch):
                # Subscribers take a known revision without latency for a repeat.
                latency_ns = max(1, latency_ns)
            answer = self._coordinator.on_decision(
                replace(decision, latency_s=latency_ns * 1e-9), now_ns
            )
            if answer is not None:
                outputs.append(DecisionMade(answer))
        if agreed is None:
            return
        self._changed[subject] = None
        own_ballot = agreed.own_ballots.pop(outcome.epoch, None)
        agreed.opened.pop(outcome.epoch, None)
        retry_ns = now_ns + self._config.belief_resend_ns
        if own_ballot is not None:
            if own_ballot.request_id:
                self._requests.on_epoch_ended(
                    subject,
                    agreed,
                    request_id=own_ballot.request_id,
                    outcome=outcome,
                    now_ns=now_ns,
                    retry_ns=retry_ns,
                    outputs=outputs,
                )
            if included:
                current = self._coordinator.answer(subject, now_ns)
                self._requests.confirm_reads(agreed, own_ballot.number, current, outputs)
        agreed.on_epoch_ended(outcome, retry_ns, was_counted=own_ballot is not None and included)
        if agreed.is_idle:
            del self._subjects[subject]

    def expire_requests(self, now_ns: int, alive: Collection[str], outputs: list[Output]) -> None:
        """Expire the requests whose deadline has passed; their epochs continue."""
        if not self._subjects:
            return
        lacking = self.no_quorum_reason(alive)
        for agreed in self._subjects.values():
            self._requests.expire(agreed, now_ns, lacking, outputs)

    # -- current state -----------------------------------------------------------------------------

    def is_agreed_subject(self, subject: str) -> bool:
        """Return whether a subject is decided at this level."""
        policy = self._policies.find(subject)
        return policy is not None and policy.level is Level.AGREED

    def _outcome(self, subject: str) -> EpochOutcome:
        return self._outcomes.get(subject, _NOTHING)

    def decision_in_force(self, subject: str) -> Decision | None:
        """Return the current decision."""
        return in_force(subject, self._outcome(subject))

    @property
    def decided(self) -> list[str]:
        """Return the subjects that have a decision in force, sorted."""
        return sorted(subject for subject, outcome in self._outcomes.items() if outcome.revision)

    def answers(self, subjects: Collection[str], now_ns: int) -> list[Decision]:
        """Return the present answers on those of some subjects that have one."""
        answers = (self._coordinator.answer(subject, now_ns) for subject in subjects)
        return [decision for decision in answers if decision is not None]

    @property
    def open(self) -> Collection[str]:
        """Return the subjects with pending work on this robot."""
        return self._subjects.keys()

    def take_changed(self) -> Collection[str]:
        """Return the subjects that have changed since the last call."""
        news = self._changed
        self._changed = {}
        return news

    def has_quorum(self, alive: Collection[str]) -> bool:
        """Return whether enough robots are reachable to finish an epoch."""
        return self._agreement.count_unmuted(alive) >= self._agreement.config.thresholds.responsive

    def no_quorum_reason(self, alive: Collection[str]) -> str:
        """Return why an epoch cannot finish, or '' if it can."""
        if self.has_quorum(alive):
            return ''
        thresholds = self._agreement.config.thresholds
        return (
            f'{self._agreement.count_unmuted(alive)} of {thresholds.robots} robots are heard, '
            f'{thresholds.responsive} must be for `agreed` with {thresholds.faults} that may be '
            f'{"lying" if thresholds.lies else "down"}'
        )

    def evidence_overview(self, subject: str, now_ns: int) -> RoundView:
        """Summarize the inputs received so far, for display only."""
        policy = self._policies.find(subject)
        agreed = self._subjects.get(subject)
        ballots = {
            robot: ballot
            for robot, value in self._agreement.inputs(subject).items()
            if (ballot := self._judge.decode_ballot(value)) is not None and ballot.has_content
        }
        if agreed is not None and self._config.robot not in ballots:
            evidence = agreed.valid_evidence(now_ns, self._outcome(subject))
            if evidence is not None:
                ballots[self._config.robot] = Ballot(
                    labels_hash=evidence.labels_hash, log_likelihood=evidence.log_likelihood
                )
        if policy is None or not ballots:
            return RoundView((), '', 0.0)
        outcome = self._judge.provisional_outcome(policy, ballots)
        return RoundView(tuple(sorted(ballots)), outcome.choice, outcome.confidence)
