"""The answers of the level FUSED, which each robot keeps in memory."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection

from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Level, Verdict

# An answer is published again when its confidence has changed by this much.
CONFIDENCE_STEP = 0.01
# With more answers, the one whose subject has been without a verdict longest is forgotten.
ANSWERS_MAX = 100_000


class FusedAnswers:
    """The last published answer on each fused subject of one robot."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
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

    def waits_for_deadline(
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

    def revise(self, subject: str, verdict: Verdict, *, reason: str, latency_ns: int) -> Decision:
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
            latency_s=latency_ns * 1e-9,
            reason=reason,
            robots=verdict.robots,
            oldest_age_s=verdict.oldest_ns * 1e-9,
            spread=verdict.spread,
        )
        return self._answers[subject]
