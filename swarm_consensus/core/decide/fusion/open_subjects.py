"""
Open subjects: their tables of beliefs, and the policy check.

`DecisionCoordinator` (core/decide/coordinator.py) calls `add_evidence` for each belief, and then
`verdict`. A *verdict* is this robot's own result; the coordinator takes it to a decision.

Evidence opens a subject. It closes when all evidence has expired, or earlier on a final decision, a
proposal, new labels or an eviction. A verdict discards no evidence, so it does not depend on which
robot reported last. An open subject is in one of two states:

- *pending*: evidence has arrived that may give a new answer, and the deadline runs.
- *idle*: the table has been judged. A new belief, decision or tuning makes it pending again. An
  expiry does not, so the order in which the last beliefs expire decides nothing.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.fusion.absences import AbsentRobots
from swarm_consensus.core.decide.fusion.shortlist import Shortlist
from swarm_consensus.core.decide.fusion.summary import BeliefBounds
from swarm_consensus.core.decide.fusion.table import AgreedRule, BeliefTable, Fused, HeldBelief
from swarm_consensus.core.decide.policy.policy import Policies, Policy
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import (
    WEIGHT_MAX,
    Decision,
    EvidenceResult,
    Gossip,
    RobotEvidence,
    RoundView,
    Status,
    Verdict,
)

# On an ambiguous scene, noise puts two labels in front in turn. So an earlier guess returns only
# after this many deadlines in front, unless it is twice as likely as all other labels together.
RETURN_DEADLINES = 10
CLEAR_LEAD = 2 / 3


@dataclass(slots=True)
class _Settling:
    """
    The wait for more robots under one policy.

    :ivar quorum_ns: since when there is a quorum; None if there is none.
    :ivar waited: whether `settle` has passed since then.
    """

    quorum_ns: int | None = None
    waited: bool = False


@dataclass(slots=True)
class _OpenSubject:
    """
    An open subject.

    :ivar observers: the robots whose models answer it, if `Subjects` was given any.
    :ivar swarm_fusion: the swarm's fused evidence, if robots do not hold each other's
        (`Policy.gossip`).
    :ivar swarm_fusion_ns: when it was set.
    :ivar settling_by_policy: the wait under the policies of other robots.
    :ivar guesses: the labels of the LOW_CONFIDENCE decisions since the last firm one.
    """

    policy: Policy
    table: BeliefTable
    observers: Collection[str]
    swarm_fusion: Fused | None = None
    swarm_fusion_ns: int = 0
    settling: _Settling = field(default_factory=_Settling)
    settling_by_policy: dict[Policy, _Settling] = field(default_factory=dict)
    guesses: set[str] = field(default_factory=set)


@dataclass(slots=True)
class _Pending:
    """
    The state of a pending subject.

    :ivar since_ns: start of the deadline.
    :ivar first_ns: sensor time of the oldest evidence that has arrived since.
    :ivar label: the label for which the deadline runs, if it runs for only one.
    """

    since_ns: int
    first_ns: int
    label: str = ''


class Subjects:
    """
    The open subjects of one robot.

    :param open_max: maximum number of open subjects. Evidence that would open another closes the
        one that was judged first, or is refused if all still wait for a verdict.
    :param observers: the robots whose models answer each subject with `fusion: any`.
    :param is_guest: returns whether swarm.yaml does not name a robot.
    :param policy_and_rule: returns the policy by which a table is judged, and a rule that replaces
        its fusion.
    :ivar absences: the robots that verdicts do not wait for.
    """

    def __init__(
        self,
        policies: Policies,
        open_max: int = 1024,
        observers: Mapping[str, Collection[str]] | None = None,
        *,
        is_guest: Callable[[str], bool] = lambda robot: False,
        policy_and_rule: Callable[[Policy], tuple[Policy, AgreedRule | None]] = lambda p: (p, None),
    ) -> None:
        self._policies = policies
        self._open_max = open_max
        self._observers = observers or {}
        self._is_guest = is_guest
        self._policy_and_rule = policy_and_rule
        self.absences = AbsentRobots()
        self._open: dict[str, _OpenSubject] = {}
        self._pending: dict[str, _Pending] = {}
        # A live view of the names of the pending subjects.
        self.pending: Collection[str] = self._pending.keys()
        # The subjects without new evidence since their verdict, in the order of these verdicts.
        self._judged: dict[str, None] = {}
        # The next expiry of a belief on each idle subject.
        self._expiries = SubjectTimers()
        self._closed: list[str] = []
        # Evidence from before these times must not reopen the subject.
        self._barred_ns: OrderedDict[str, int] = OrderedDict()

    # -- entry points ------------------------------------------------------------------------------

    def add_evidence(
        self, evidence: RobotEvidence, now_ns: int, bounds: BeliefBounds | None = None
    ) -> EvidenceResult:
        """
        Accept local or peer evidence, opening the subject if necessary.

        :param bounds: required if the evidence is the estimate from a summary.
        """
        if (result := self.check_evidence(evidence, now_ns)) is not EvidenceResult.ACCEPTED:
            return result
        opened = self._get_or_open(evidence.subject)
        if opened is None:
            return EvidenceResult.FULL
        born_ns = now_ns - evidence.age_us * 1000
        if not opened.table.put(HeldBelief(evidence, born_ns, bounds)):
            return EvidenceResult.OLD
        self._mark_pending(evidence.subject, born_ns, now_ns)
        return EvidenceResult.ACCEPTED

    def verdict(
        self, subject: str, now_ns: int, alive: Collection[str], under: Policy | None = None
    ) -> Verdict | None:
        """
        Return the verdict on a pending subject, or None while the policy requires waiting.

        :param alive: robots whose evidence is worth waiting for.
        :param under: another robot's policy, to apply instead of the subject's.
        """
        if subject not in self._pending:
            return None
        opened = self._open[subject]
        policy = under or opened.policy
        exact = policy.gossip is Gossip.EXACT
        if not exact and opened.swarm_fusion is None:
            return None
        is_late = self.is_past_deadline(subject, policy, now_ns)
        if not self.has_settled_quorum(subject, now_ns, alive, under) and not is_late:
            return None
        robots = self._count_contributors(opened, policy, now_ns)
        fused = self._quorum_fusion(opened, policy, now_ns)
        if fused is None:
            voters = tuple(opened.table.unexpired_beliefs(policy, now_ns)) if exact else ()
            return Verdict(Status.UNDECIDED, '', 0.0, voters, robots)
        status = Status.DECIDED
        if not fused.is_sure(policy):
            if not is_late:
                return None
            status = Status.LOW_CONFIDENCE if policy.decide_at_deadline else Status.UNDECIDED
        if fused.doubt and status.answered:
            status = Status.NOT_ROBUST
        return Verdict(
            status=status,
            choice=fused.choice(policy),
            confidence=fused.confidence,
            voters=fused.voters,
            robots=robots,
            oldest_ns=fused.oldest_ns,
            spread=fused.spread,
            reason='; '.join(filter(None, (fused.doubt, fused.disagreement))),
        )

    def has_settled_quorum(
        self, subject: str, now_ns: int, alive: Collection[str], under: Policy | None = None
    ) -> bool:
        """Return whether an open subject has a quorum, and has waited for the other robots."""
        opened = self._open[subject]
        policy = opened.policy
        settling = opened.settling
        if under is not None and under != policy:
            policy = under
            settling = opened.settling_by_policy.setdefault(under, _Settling())
        exact = policy.gossip is Gossip.EXACT
        is_known = exact or opened.swarm_fusion is not None
        if not is_known:
            return False
        if _has_sure_sighting(opened, policy, now_ns):
            return True
        if not self._has_quorum(opened, policy, now_ns):
            settling.quorum_ns = None
            settling.waited = False
            return False
        if settling.waited:
            return True
        if settling.quorum_ns is None:
            settling.quorum_ns = now_ns
        fresh = opened.table.unexpired_beliefs(policy, now_ns)
        missing = [robot for robot in alive if robot not in fresh]
        if now_ns - settling.quorum_ns < policy.settle_ns:
            is_absent = self.absences.is_absent
            return exact and all(is_absent(policy, robot, now_ns) for robot in missing)
        if exact and missing:
            self.absences.on_round_missed(policy, missing, settling.quorum_ns)
        settling.waited = True
        return True

    # -- evidence ----------------------------------------------------------------------------------

    def check_evidence(self, evidence: RobotEvidence, now_ns: int) -> EvidenceResult:
        """Return why evidence is invalid, or ACCEPTED."""
        policy = self._policies.find(evidence.subject)
        if policy is None:
            return EvidenceResult.NO_POLICY
        if evidence.labels_hash != policy.labels_hash:
            return EvidenceResult.WRONG_LABELS
        if not _is_valid(evidence, policy):
            return EvidenceResult.BAD_VALUES
        age_ns = evidence.age_us * 1000
        if policy.evidence_age_max_ns and age_ns > policy.evidence_age_max_ns:
            return EvidenceResult.STALE
        barred_ns = self._barred_ns.get(evidence.subject)
        if barred_ns is not None and now_ns - age_ns <= barred_ns:
            return EvidenceResult.CLOSED
        return EvidenceResult.ACCEPTED

    def set_swarm_fusion(self, subject: str, fused: Fused | None, now_ns: int) -> None:
        """Set the swarm's fused evidence, which opens the subject; None if it is unknown now."""
        opened = self._open.get(subject) if fused is None else self._get_or_open(subject)
        if opened is None:
            return
        opened.swarm_fusion = fused
        opened.swarm_fusion_ns = now_ns
        if fused is not None:
            self._mark_pending(subject, now_ns - fused.oldest_ns, now_ns)

    def remove_robots(self, robots: Collection[str]) -> list[str]:
        """Drop the evidence of departed robots and return the affected open subjects."""
        return [subject for subject, opened in self._open.items() if opened.table.remove(robots)]

    def _get_or_open(self, subject: str) -> _OpenSubject | None:
        if subject in self._open:
            return self._open[subject]
        if len(self._open) >= self._open_max:
            if not self._judged:
                return None
            self.close(next(iter(self._judged)))
        configured = self._policies.find(subject)
        assert configured is not None
        policy, rule = self._policy_and_rule(configured)
        observers = self._observers.get(subject, ())
        table = BeliefTable(rule, has_numbers=bool(policy.numbers))
        self._open[subject] = _OpenSubject(policy, table, observers)
        return self._open[subject]

    # -- states ------------------------------------------------------------------------------------

    @property
    def open(self) -> Collection[str]:
        """Return the names of the open subjects, oldest first."""
        return self._open.keys()

    @property
    def due_ns(self) -> int | None:
        """Return when a belief on an idle subject expires next."""
        return self._expiries.due_ns

    def take_due(self, now_ns: int) -> list[str]:
        """Return the idle subjects with an expired belief; each needs `mark_idle`."""
        return self._expiries.take_due(now_ns)

    def _mark_pending(self, subject: str, born_ns: int, now_ns: int) -> None:
        self._judged.pop(subject, None)
        pending = self._pending.get(subject)
        if pending is None:
            self._pending[subject] = _Pending(now_ns, born_ns)
        else:
            pending.first_ns = min(pending.first_ns, born_ns)

    def on_decision(self, decision: Decision, now_ns: int) -> None:
        """Judge an open subject again, against a new decision and with a new deadline."""
        opened = self._open.get(decision.subject)
        if opened is None:
            return
        if decision.status is Status.LOW_CONFIDENCE and opened.policy.labels:
            opened.guesses.add(decision.choice)
        else:
            opened.guesses.clear()
        self.judge_again(decision.subject, now_ns)

    def judge_again(self, subject: str, now_ns: int) -> None:
        """Make a subject pending with a new deadline, if it is open."""
        if subject in self._open:
            self._pending.pop(subject, None)
            self._mark_pending(subject, now_ns, now_ns)

    def on_policies_tuned(self, names: Collection[str], now_ns: int) -> None:
        """Judge the open subjects of these policies again, because their tuning has changed."""
        for subject, opened in self._open.items():
            if opened.policy.name not in names:
                continue
            tuned = self._policies.find(subject)
            assert tuned is not None
            opened.policy, rule = self._policy_and_rule(tuned)
            opened.table.set_rule(rule)
            opened.settling_by_policy.clear()
            # The sums were fused by the old policy; the next round gives new ones.
            opened.swarm_fusion = None
            self._mark_pending(subject, now_ns, now_ns)

    def restart_deadline_on_new_label(
        self, subject: str, label: str, confidence: float, now_ns: int
    ) -> None:
        """Let the deadline of a pending subject run only while the same label stays in front."""
        opened = self._open[subject]
        pending = self._pending[subject]
        since_ns = now_ns
        if label in opened.guesses and confidence < CLEAR_LEAD:
            since_ns += (RETURN_DEADLINES - 1) * opened.policy.deadline_ns
        if pending.label != label or since_ns < pending.since_ns:
            pending.label = label
            pending.since_ns = since_ns

    def mark_evictable(self, subject: str) -> None:
        """Record that a fused subject has its answer; it stays pending, to follow each expiry."""
        self._judged.setdefault(subject)

    def mark_idle(self, subject: str, now_ns: int) -> None:
        """Mark an open subject as idle, or close it if it has no evidence left."""
        opened = self._open[subject]
        robots = self._count_contributors(opened, opened.policy, now_ns)
        if not robots:
            self.close(subject)
            return
        if robots < opened.policy.quorum:
            opened.settling = _Settling()
            opened.settling_by_policy.clear()
        self._pending.pop(subject, None)
        self._judged.setdefault(subject)
        if (expiry_ns := opened.table.next_expiry_ns(opened.policy, now_ns)) is not None:
            self._expiries.set(subject, expiry_ns)

    def close(self, subject: str, barred_ns: int | None = None) -> None:
        """
        Discard the evidence on a subject.

        :param barred_ns: if given, only evidence created later opens the subject again.
        """
        self._open.pop(subject, None)
        self._pending.pop(subject, None)
        self._judged.pop(subject, None)
        self._expiries.cancel(subject)
        self._closed.append(subject)
        if barred_ns is not None:
            self._barred_ns[subject] = barred_ns
            self._barred_ns.move_to_end(subject)
            if len(self._barred_ns) > 4 * self._open_max:
                self._barred_ns.popitem(last=False)

    def take_closed(self) -> list[str]:
        """Return the subjects that were closed since the last call, and are not open again."""
        if not self._closed:
            return []
        closed = [subject for subject in self._closed if subject not in self._open]
        self._closed.clear()
        return closed

    # -- queries -----------------------------------------------------------------------------------

    def elapsed_ns(self, subject: str, now_ns: int) -> int | None:
        """Return the age of a pending subject's first evidence; None if it is not pending."""
        pending = self._pending.get(subject)
        return None if pending is None else max(0, now_ns - pending.first_ns)

    def is_past_deadline(self, subject: str, policy: Policy, now_ns: int) -> bool:
        """Return whether the deadline of a pending subject has passed."""
        return now_ns - self._pending[subject].since_ns >= policy.deadline_ns

    def beliefs(self, subject: str, now_ns: int) -> dict[str, HeldBelief]:
        """Return the unexpired beliefs by robot; the caller must not change the result."""
        opened = self._open.get(subject)
        return {} if opened is None else opened.table.unexpired_beliefs(opened.policy, now_ns)

    def local_fusion(self, subject: str, now_ns: int) -> Fused | None:
        """Return the fusion of the locally held evidence, or None if there is none."""
        opened = self._open.get(subject)
        return None if opened is None else opened.table.fused(opened.policy, now_ns)

    def shortlist(self, subject: str, now_ns: int) -> Shortlist | None:
        """Return the shortlist of the locally held evidence, if there is one."""
        opened = self._open.get(subject)
        return None if opened is None else opened.table.shortlist(opened.policy, now_ns)

    def quorum_fusion(self, subject: str, now_ns: int) -> Fused | None:
        """Return the swarm's fused evidence if a quorum has contributed, or else None."""
        opened = self._open.get(subject)
        return None if opened is None else self._quorum_fusion(opened, opened.policy, now_ns)

    def is_best_label_of_any_robot(self, subject: str, label: str, now_ns: int) -> bool:
        """Return whether a label of an open subject is the best of any single robot."""
        index = self._open[subject].policy.labels.index(label)
        rows = [belief.evidence.log_likelihood for belief in self.beliefs(subject, now_ns).values()]
        return any(row[index] == max(row) for row in rows)

    def favourite_labels(self, subject: str, now_ns: int) -> dict[str, str]:
        """Return the best label of each robot that prefers one; {} for a subject of numbers."""
        favourites = {}
        for robot, belief in self.beliefs(subject, now_ns).items():
            row = belief.evidence.log_likelihood
            labels = self._open[subject].policy.labels
            if labels and max(row) > min(row):
                favourites[robot] = labels[row.index(max(row))]
        return favourites

    def evidence_overview(self, subject: str, now_ns: int) -> RoundView:
        """Return the contributors, best label and confidence; they are empty without evidence."""
        opened = self._open.get(subject)
        fused = None if opened is None else self._swarm_fusion(opened, opened.policy, now_ns)
        if opened is None or fused is None:
            return RoundView((), '', 0.0)
        return RoundView(fused.voters, fused.choice(opened.policy), fused.confidence)

    def _count_contributors(self, opened: _OpenSubject, policy: Policy, now_ns: int) -> int:
        if opened.swarm_fusion is not None:
            return opened.swarm_fusion.robots
        return len(opened.table.unexpired_beliefs(policy, now_ns))

    def _has_quorum(self, opened: _OpenSubject, policy: Policy, now_ns: int) -> bool:
        robots = self._count_contributors(opened, policy, now_ns)
        if policy.fusion == ANY:
            # Neither a guest nor another publisher looks at the place of a silent detector.
            beliefs = opened.table.unexpired_beliefs(policy, now_ns)
            if policy.zone and policy.quorum > 1:
                robots = sum(any(belief.evidence.cells) for belief in beliefs.values())
            seeing = sum(robot in beliefs for robot in opened.observers)
            if seeing < min(policy.quorum, len(opened.observers)):
                return False
            robots -= sum(map(self._is_guest, beliefs))
        return robots >= policy.quorum

    def _quorum_fusion(self, opened: _OpenSubject, policy: Policy, now_ns: int) -> Fused | None:
        if self._has_quorum(opened, policy, now_ns) or _has_sure_sighting(opened, policy, now_ns):
            return self._swarm_fusion(opened, policy, now_ns)
        return None

    def _swarm_fusion(self, opened: _OpenSubject, policy: Policy, now_ns: int) -> Fused | None:
        if policy.gossip is Gossip.EXACT:
            return opened.table.fused(policy, now_ns)
        if opened.swarm_fusion is None:
            return None
        return replace(
            opened.swarm_fusion,
            oldest_ns=opened.swarm_fusion.oldest_ns + now_ns - opened.swarm_fusion_ns,
        )


def _is_valid(evidence: RobotEvidence, policy: Policy) -> bool:
    return (
        policy.is_valid_row(evidence.log_likelihood)
        and (len(evidence.cells) == policy.cells if policy.zone else not evidence.cells)
        and 0.0 < evidence.weight <= WEIGHT_MAX
        and evidence.age_us >= 0
    )


def _has_sure_sighting(opened: _OpenSubject, policy: Policy, now_ns: int) -> bool:
    """Return whether one robot decides the subject, without a quorum or a wait."""
    fused = opened.table.fused(policy, now_ns) if policy.fusion == ANY else None
    return fused is not None and fused.best == 1 and fused.is_sure(policy)
