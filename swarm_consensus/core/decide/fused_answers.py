"""The answers of the level FUSED, which each robot keeps in memory."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection

from swarm_consensus.core.decide.answers.support import DecisionSupport
from swarm_consensus.core.decide.challenges import is_unfavoured_change
from swarm_consensus.core.decide.fusion.open_subjects import Subjects
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Level, Status, Verdict

# An answer is published again when its confidence has changed by this much.
CONFIDENCE_STEP = 0.01
# With more answers, the one whose subject has been without a verdict longest is forgotten.
ANSWERS_MAX = 100_000


class FusedAnswers:
    """The last published answer on each fused subject of one robot."""

    def __init__(self, robot: str, subjects: Subjects, support: DecisionSupport) -> None:
        self._robot = robot
        self._subjects = subjects
        self._support = support
        # Ordered from least to most recently judged.
        self._answers: OrderedDict[str, Decision] = OrderedDict()
        # Since when the verdicts on a subject have had a label that no robot favours.
        self._unfavoured_ns: dict[str, int] = {}

    @property
    def subjects(self) -> Collection[str]:
        """Return the subjects that have an answer."""
        return self._answers.keys()

    def get(self, subject: str) -> Decision | None:
        """Return the answer on a subject."""
        return self._answers.get(subject)

    def forget(self, subject: str) -> None:
        """Drop the answer on a subject."""
        self._answers.pop(subject, None)
        self._unfavoured_ns.pop(subject, None)

    def is_change_early(self, subject: str, verdict: Verdict, policy: Policy, now_ns: int) -> bool:
        """Return whether a verdict must wait: it may be a mix of two scenes, or only noise."""
        current = self._answers.get(subject)
        if current is None:
            return False
        if policy.numbers:
            doubt = self._support.objections.against(subject, current.choice)
            is_near = policy.is_same_answer(current.choice, verdict.choice)
            return is_near and doubt is not None and now_ns < doubt.due_ns
        is_mix = is_unfavoured_change(self._subjects, current, verdict, policy, now_ns)
        if self._waits_for_deadline(subject, is_mix, policy.deadline_ns, now_ns):
            return True
        objections = self._support.objections
        objection = objections.against(subject, verdict.choice)
        if objection is None:
            return False
        if verdict.status is Status.DECIDED:
            return True
        is_held = not self._support.with_age_or_expired(current, now_ns).expired
        is_firm = is_held and current.status is Status.DECIDED
        is_noise = verdict.status is Status.LOW_CONFIDENCE and not objections.is_disputed(subject)
        if is_firm and is_noise:
            return True
        objections.make_due(subject, now_ns)
        return False

    def _waits_for_deadline(
        self, subject: str, is_unfavoured: bool, deadline_ns: int, now_ns: int
    ) -> bool:
        """Return whether the verdicts have had an unfavoured label for less than a deadline."""
        if not is_unfavoured:
            self._unfavoured_ns.pop(subject, None)
            return False
        return now_ns - self._unfavoured_ns.setdefault(subject, now_ns) < deadline_ns

    def has_same_basis(self, subject: str, verdict: Verdict) -> bool:
        """Return whether a verdict has the label, status and robots of the answer."""
        answer = self._answers.get(subject)
        return (
            answer is not None
            and (answer.choice, answer.status) == (verdict.choice, verdict.status)
            and (answer.voters, answer.robots) == (verdict.voters, verdict.robots)
        )

    def is_unchanged(self, subject: str, verdict: Verdict, policy: Policy) -> bool:
        """Return whether a verdict is too close to the answer to be published."""
        answer = self._answers.get(subject)
        if answer is None:
            return False
        self._answers.move_to_end(subject)
        if policy.numbers:
            is_near = policy.is_same_answer(answer.choice, verdict.choice)
            return is_near and answer.status is verdict.status
        is_close = abs(answer.confidence - verdict.confidence) < CONFIDENCE_STEP
        return is_close and self.has_same_basis(subject, verdict)

    def revise(self, subject: str, verdict: Verdict, reason: str, now_ns: int) -> Decision:
        """Make a verdict the next revision of the answer."""
        before = self._answers.pop(subject, None)
        if len(self._answers) >= ANSWERS_MAX:
            self.forget(next(iter(self._answers)))
        self._answers[subject] = Decision(
            subject=subject,
            revision=1 if before is None else before.revision + 1,
            choice=verdict.choice,
            value=b'',
            confidence=verdict.confidence,
            level=Level.FUSED,
            status=verdict.status,
            index=0,
            term=0,
            proposer=self._robot,
            voters=verdict.voters,
            latency_s=(self._subjects.elapsed_ns(subject, now_ns) or 0) * 1e-9,
            reason=reason,
            robots=verdict.robots,
            oldest_age_s=verdict.oldest_ns * 1e-9,
            spread=verdict.spread,
        )
        return self._answers[subject]
