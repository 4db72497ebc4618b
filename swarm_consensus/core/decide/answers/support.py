"""
When evidence last supported each decision, and the end of answers that have lost their support.

`DecisionCoordinator` calls `record` when it has judged a table, `prepare_publication` for a new
decision, and `with_age_or_expired` for a read. The loop publishes the results of `take_changes`.

Evidence supports a decision if it has a quorum and the same best label. For the status DECIDED it
must also be *firm*: it reaches the policy's confidence, the robots do not reject the label, and any
requested robustness holds. Support is as old as the oldest belief in that evidence. Numbers have
support within their tolerance, and follow the newest table (live_estimates.py).

An answer *expires* if its evidence is missing, and is *withdrawn* if fresh evidence is against it
(objections.py). Both give subscribers the same kind of message.

All this is local to a robot and its boot. So a robot that is cut off lets a decision expire without
the log, and after a restart a decision that can expire has expired until evidence supports it.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.answers.live_estimates import LiveEstimates
from swarm_consensus.core.decide.answers.objections import Objection, Objections
from swarm_consensus.core.decide.beliefs.belief_problems import seconds
from swarm_consensus.core.decide.fusion.drift import Drift
from swarm_consensus.core.decide.fusion.shortlist import CONFIDENCE_TOLERANCE
from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import Decision, Status, is_proposed, withdrawn

# Number of subjects whose support is remembered. The age of the others' is unknown.
SUBJECTS_MAX = 20_000
# Support is also kept for a few other labels, because evidence arrives before its decision.
SUPPORTS_MAX = 5


@value
class Support:
    """
    Evidence of a quorum for one label.

    :param born_ns: sensor time of its oldest belief.
    :param disagreement: as in `Fused`.
    :param drifts: as in `Fused`.
    """

    label: str
    is_firm: bool
    confidence: float
    born_ns: int
    disagreement: str = ''
    drifts: tuple[Drift, ...] = ()


@dataclass(slots=True)
class _Watched:
    """
    A decision that can expire, and that subscribers do not know to have expired.

    :ivar until_ns: when subscribers must be told, unless support arrives.
    :ivar is_published: False while a new decision waits for its evidence to arrive.
    """

    decision: Decision
    until_ns: int
    is_published: bool


class DecisionSupport:
    """
    The support of one robot's decisions.

    :param grace_ns: how long a new decision waits for its evidence, which the log may overtake.
    :param decision: returns the decision in force on a subject, whether or not it has expired.
    :param describe: describes the present evidence on a subject, given the time.
    :ivar objections: the evidence against the decisions.
    """

    def __init__(
        self,
        policies: Policies,
        *,
        grace_ns: int,
        decision: Callable[[str], Decision | None],
        describe: Callable[[str, int], str],
    ) -> None:
        self._policies = policies
        self._grace_ns = grace_ns
        self._decision = decision
        self._describe = describe
        # Both the subjects and their entries are ordered from least to most recently noted.
        self._supports: OrderedDict[str, list[Support]] = OrderedDict()
        self._watched: dict[str, _Watched] = {}
        self._timers = SubjectTimers()
        self._renewed: dict[str, None] = {}
        self._forgotten: list[Decision] = []
        self.objections = Objections()
        # The subjects without `expires_after` whose last message was a withdrawal.
        self._withdrawn: set[str] = set()
        self._estimates = LiveEstimates()
        self._updates: list[Decision] = []

    def record(self, subject: str, support: Support) -> None:
        """Record the result of the evidence on a subject."""
        supports = self._supports.setdefault(subject, [])
        self._supports.move_to_end(subject)
        for before in supports:
            if (before.label, before.is_firm) == (support.label, support.is_firm):
                supports.remove(before)
                if before.born_ns > support.born_ns:
                    # A slow robot's belief does not make the support older than it was without it.
                    confidence = min(support.confidence, before.confidence)
                    support = replace(support, confidence=confidence, born_ns=before.born_ns)
                break
        supports.append(support)
        if len(supports) > SUPPORTS_MAX:
            decision = self._decision(subject)
            needed = None if decision is None else self._support_of(decision)
            supports.remove(next(other for other in supports if other is not needed))
        if len(self._supports) > SUBJECTS_MAX:
            evicted, _ = self._supports.popitem(last=False)
            self._estimates.forget(evicted)
        policy = self._policies.find(subject)
        if policy is not None and (policy.expires_after_ns or policy.numbers):
            self._renewed[subject] = None

    def recent_supports(self, subject: str) -> Sequence[Support]:
        """Return the support for a subject's recent labels, the newest last."""
        return self._supports.get(subject, ())

    # -- answers -----------------------------------------------------------------------------------

    def with_age_or_expired(self, decision: Decision, now_ns: int) -> Decision:
        """Return a decision in force with the age of its support, or UNDECIDED if it expired."""
        if is_proposed(decision):
            return decision
        support = self._support_of(decision)
        age_s = -1.0 if support is None else max(0, now_ns - support.born_ns) * 1e-9
        objection = self._objection_to(decision)
        if objection is not None and objection.due_ns <= now_ns:
            reason = f"'{decision.choice}' is withdrawn: {objection.reason}"
            return withdrawn(decision, reason, age_s)
        lifetime_ns = self._lifetime_ns(decision)
        if lifetime_ns and (support is None or now_ns - support.born_ns > lifetime_ns):
            return withdrawn(decision, self._expiry_reason(decision, support, now_ns), age_s)
        policy = self._policies.find(decision.subject)
        if support is not None and decision.status is Status.LOW_CONFIDENCE:
            decision = replace(decision, reason=self._guess_reason(decision, support))
        if policy is not None and policy.numbers:
            return self._with_present_numbers(replace(decision, oldest_age_s=age_s), policy, now_ns)
        if support is None or policy is None:
            return replace(decision, oldest_age_s=age_s)
        # The age of weak evidence must not vouch for the confidence of other, stronger evidence.
        if policy.is_revisable:
            confidence = min(decision.confidence, support.confidence)
            return replace(decision, confidence=confidence, oldest_age_s=age_s)
        if support.confidence < decision.confidence - CONFIDENCE_TOLERANCE:
            return decision
        return replace(decision, oldest_age_s=age_s)

    def _with_present_numbers(self, decision: Decision, policy: Policy, now_ns: int) -> Decision:
        supports = self.recent_supports(decision.subject)
        is_final = decision.status is Status.DECIDED and not policy.is_revisable
        if is_final or not supports:
            return decision
        newest = supports[-1]
        answer = self._estimates.follow(decision, policy, newest.label, newest.drifts, now_ns)
        if answer.status is decision.status:
            return answer
        if newest.disagreement:
            answer = replace(answer, reason=newest.disagreement)
        if policy.decide_at_deadline:
            return answer
        reason = f"'{decision.choice}' is withdrawn: {answer.reason}"
        return withdrawn(decision, reason, decision.oldest_age_s)

    def _support_of(self, decision: Decision) -> Support | None:
        needs_firm = decision.status is Status.DECIDED
        policy = self._policies.find(decision.subject)
        if policy is None:
            return None
        for support in reversed(self.recent_supports(decision.subject)):
            is_same = policy.is_same_answer(decision.choice, support.label)
            if is_same and (support.is_firm or not needs_firm):
                return support
        return None

    def _guess_reason(self, guess: Decision, support: Support) -> str:
        # The log stores no reason.
        if support.disagreement:
            return support.disagreement
        objection = self.objections.against(guess.subject, guess.choice)
        if objection is None:
            return guess.reason
        return '; '.join(filter(None, (objection.reason, guess.reason)))

    def _objection_to(self, decision: Decision) -> Objection | None:
        objection = self.objections.against(decision.subject, decision.choice)
        if objection is None or decision.status is not Status.DECIDED:
            return None
        # A tuning may have made the decision final.
        policy = self._policies.find(decision.subject)
        return objection if policy is not None and policy.is_revisable else None

    def _lifetime_ns(self, decision: Decision) -> int:
        """Return the age of its support at which a decision expires; 0 if it never does."""
        policy = self._policies.find(decision.subject)
        return 0 if policy is None or is_proposed(decision) else policy.expires_after_ns

    def _expiry_reason(self, decision: Decision, support: Support | None, now_ns: int) -> str:
        cause = 'this robot knows of no evidence for it'
        if support is not None:
            cause = f'the last evidence for it is {seconds(now_ns - support.born_ns)} old'
        present = self._describe(decision.subject, now_ns)
        return f"'{decision.choice}' has expired (expires_after): {cause}; now there is {present}"

    # -- notifications -----------------------------------------------------------------------------

    def prepare_publication(self, decision: Decision, now_ns: int) -> Decision | None:
        """Return a new decision as it is to be published, or None if it waits for its evidence."""
        answer = self.with_age_or_expired(decision, now_ns)
        if answer.expired:
            until_ns = now_ns + self._grace_ns
            if (before := self._watched.get(decision.subject)) is not None:
                # Subscribers still hold the previous decision, which must expire in time.
                until_ns = min(until_ns, before.until_ns)
            self._watch_expiry(_Watched(decision, until_ns, is_published=False))
            return None
        self._withdrawn.discard(decision.subject)
        if self._lifetime_ns(decision):
            self._watch_published(decision)
        else:
            self._unwatch_expiry(decision.subject)
        self._estimates.mark_published(answer)
        if answer.confidence >= decision.confidence - CONFIDENCE_TOLERANCE:
            return replace(answer, confidence=decision.confidence)
        # This robot's evidence is weaker. Only a decision that can expire needs an age at once.
        return answer if self._lifetime_ns(decision) else replace(decision, reason=answer.reason)

    @property
    def due_ns(self) -> int | None:
        """Return when `take_changes` must be called next, if no support arrives."""
        times_ns = (self._timers.due_ns, self._estimates.timers.due_ns)
        return min((time_ns for time_ns in times_ns if time_ns is not None), default=None)

    def take_changes(self, now_ns: int) -> list[Decision]:
        """Return the answers to publish, because a decision has expired or has support again."""
        self._renewed.update(self.objections.take_changed())
        if not (self._renewed or self._forgotten or self.due_ns is not None):
            return []
        due = [*self._timers.take_due(now_ns), *self._estimates.timers.take_due(now_ns)]
        subjects = dict.fromkeys([*self._renewed, *due])
        self._renewed.clear()
        answers = [*self._forgotten, *[self._check(subject, now_ns) for subject in subjects]]
        self._forgotten.clear()
        return [answer for answer in answers if answer is not None]

    def take_updates(self) -> list[Decision]:
        """Return the answers with new numbers in the same revision, found by `take_changes`."""
        updates = self._updates
        self._updates = []
        return updates

    def has_pending_expiry(self, subject: str) -> bool:
        """Return whether a subject has a decision whose expiry is still to be published."""
        return subject in self._watched

    def forget(self, subject: str, now_ns: int) -> None:
        """Drop all state of a subject. A decision that could still expire does so now."""
        if (watched := self._watched.get(subject)) is not None:
            age_s = self.with_age_or_expired(watched.decision, now_ns).oldest_age_s
            reason = f"'{watched.decision.choice}' was forgotten (keep)"
            self._forgotten.append(withdrawn(watched.decision, reason, age_s))
        self._supports.pop(subject, None)
        self._estimates.forget(subject)
        self.objections.remove(subject)
        self._withdrawn.discard(subject)
        self._unwatch_expiry(subject)

    def _check(self, subject: str, now_ns: int) -> Decision | None:
        watched = self._watched.get(subject)
        decision = self._decision(subject) if watched is None else watched.decision
        if decision is None:
            return None
        answer = self.with_age_or_expired(decision, now_ns)
        if self._lifetime_ns(decision):
            change = self._check_expiry(decision, answer, now_ns)
        else:
            change = self._check_withdrawal(decision, answer)
        if self._estimates.mark_published(answer) and change is None:
            self._updates.append(replace(answer, latency_s=0.0))
        return change

    def _check_expiry(self, decision: Decision, answer: Decision, now_ns: int) -> Decision | None:
        """Return the answer of a decision that can expire, if it has ended or has support again."""
        subject = decision.subject
        watched = self._watched.get(subject)
        if answer.expired:
            if watched is None or (not watched.is_published and now_ns < watched.until_ns):
                return None
            self._unwatch_expiry(subject)
            return answer
        if watched is not None and not watched.is_published:
            return self.prepare_publication(decision, now_ns)
        self._watch_published(decision)
        return replace(answer, latency_s=0.0) if watched is None else None

    def _check_withdrawal(self, decision: Decision, answer: Decision) -> Decision | None:
        """Return the answer of a decision without expiry, if it is withdrawn or has returned."""
        subject = decision.subject
        was_withdrawn = subject in self._withdrawn
        if answer.expired:
            self._withdrawn.add(subject)
            return None if was_withdrawn else answer
        self._withdrawn.discard(subject)
        if (objection := self._objection_to(decision)) is not None:
            self._timers.set(subject, objection.due_ns)
        return replace(answer, latency_s=0.0) if was_withdrawn else None

    def _watch_published(self, decision: Decision) -> None:
        support = self._support_of(decision)
        assert support is not None
        until_ns = support.born_ns + self._lifetime_ns(decision) + 1
        if (objection := self._objection_to(decision)) is not None:
            until_ns = min(until_ns, objection.due_ns)
        self._watch_expiry(_Watched(decision, until_ns, is_published=True))

    def _watch_expiry(self, watched: _Watched) -> None:
        self._watched[watched.decision.subject] = watched
        self._timers.set(watched.decision.subject, watched.until_ns)

    def _unwatch_expiry(self, subject: str) -> None:
        self._watched.pop(subject, None)
        self._timers.cancel(subject)
