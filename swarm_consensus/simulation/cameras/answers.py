"""
The central observer of one subject: it sees every belief, and checks every answer.

At all times, images as young as an answer claims must be able to give its confidence. Once a scene
is steady, each robot's answer must be the fusion of its partition, or show that it has no support.
"""

from __future__ import annotations

from collections import Counter
from typing import NoReturn

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Decision, Level, Status
from swarm_consensus.simulation.cameras.expectation import (
    LESS_SURE_MAX,
    SURER_MAX,
    EvidenceStrength,
    ExpectedAnswer,
    contradicts,
    expect,
    may_miss_policy,
)
from swarm_consensus.simulation.cameras.history import BeliefHistory
from swarm_consensus.simulation.cameras.plan import CameraPlan, CameraScene, ModelOutputs
from swarm_consensus.simulation.checks.facts import InvariantBroken

# Ages omit the time in transit. It is longer with random faults, and if lost pieces are resent.
TRANSIT_NS = 25 * MILLISECOND
TROUBLED_TRANSIT_NS = 300 * MILLISECOND
# With more labels, a frame of whole beliefs is sent in pieces.
PACKET_LABELS_MAX = 100
# Time by which a supported answer may exceed `evidence_age_max`: learners get its age in reports.
REPORT_NS = SECOND
# A fused answer is republished when its confidence has changed by this much.
REPUBLISH_STEP = 0.01
# Below this confidence, a guess returns to an earlier label only after this many deadlines.
RETURN_CONFIDENCE = 2 / 3
RETURN_DEADLINES = 10
# Within this factor of the required odds, a status changes only after this many deadlines.
MARGINAL_ODDS_RATIO = 2
MARGINAL_DEADLINES = 3


class AnswerChecker:
    """
    Checker of the answers on one subject. Its methods raise `InvariantBroken`.

    :param totals: counters of the checks that were made.
    :ivar history: must be given every belief.
    :ivar transit_ns: time by which an answer's age may be too low.
    """

    def __init__(self, plan: CameraPlan, subject: str, totals: Counter[str]) -> None:
        self.history = BeliefHistory(plan, subject)
        self._plan = plan
        self._policy = plan.policy
        self._subject = subject
        self._totals = totals
        self._is_fused = plan.policy.level is Level.FUSED
        self._surer_max = SURER_MAX + (REPUBLISH_STEP if self._is_fused else 0.0)
        loses_pieces = plan.loss > 0 and len(plan.policy.labels) > PACKET_LABELS_MAX
        self.transit_ns = TROUBLED_TRANSIT_NS if plan.troubled or loses_pieces else TRANSIT_NS
        self._scene = plan.scenes[0]
        self._expected: dict[str, ExpectedAnswer] = {}
        # By robot, the last decision or expiry on its topic since it booted.
        self._published: dict[str, Decision] = {}
        # The same without the expiries.
        self._answered: dict[str, Decision] = {}
        self._is_firm: dict[str, bool] = {}
        # Robots whose last read differed from their topic.
        self._lagging: set[str] = set()
        # Labels of the agreed or committed LOW_CONFIDENCE decisions so far, one for each change.
        self._guesses: list[str] = []

    def begin(self, scene: CameraScene) -> None:
        """Compute the expected answers of a new scene."""
        self._scene = scene
        self._expected = {}
        outputs = scene.outputs[self._subject]
        for group in scene.groups:
            counted = self._counted(group)
            held = [outputs[robot] for robot in counted]
            slow = [outputs[robot] for robot in group if robot in outputs and robot not in counted]
            self._expected.update(dict.fromkeys(group, self._expect(held, slow)))

    def _expect(self, held: list[ModelOutputs], slow: list[ModelOutputs]) -> ExpectedAnswer:
        return expect(self._policy, held, slow)

    def reset(self, robot: str) -> None:
        """Discard what a robot has published, because it crashed."""
        self._published.pop(robot, None)
        self._answered.pop(robot, None)
        self._lagging.discard(robot)

    def is_steady(self, now_ns: int, robot: str) -> bool:
        """Return whether the beliefs leave no reason for a new decision."""
        if now_ns < self._scene.steady_ns:
            return False
        expected = self._expected[robot]
        is_weak = expected.strength is EvidenceStrength.WEAK
        is_close = expected.confidence_min - LESS_SURE_MAX < RETURN_CONFIDENCE
        if is_weak and is_close and expected.label in self._guesses[:-1]:
            return now_ns >= self._scene.steady_ns + RETURN_DEADLINES * self._policy.deadline_ns
        if self._is_marginal(expected):
            wait_ns = (MARGINAL_DEADLINES - 1) * self._policy.deadline_ns
            return now_ns >= self._scene.steady_ns + wait_ns
        return expected.strength is not EvidenceStrength.BORDERLINE

    def _is_marginal(self, expected: ExpectedAnswer) -> bool:
        required = _odds(self._policy.confidence)
        if expected.strength is EvidenceStrength.MEETS:
            return _odds(expected.confidence_min - LESS_SURE_MAX) < required * MARGINAL_ODDS_RATIO
        is_weak = expected.strength is EvidenceStrength.WEAK
        return is_weak and _odds(expected.confidence_max) > required / MARGINAL_ODDS_RATIO

    def is_firm(self, robot: str) -> bool:
        """Return whether a robot's last read had the status DECIDED."""
        return self._is_firm.get(robot, False)

    def published(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check a message on a robot's topic `decision`."""
        if not answer.status.answered and not answer.expired:
            return
        before = self._published.get(robot)
        self._published[robot] = answer
        if not answer.expired:
            self._answered[robot] = answer
        self._check_claims(now_ns, robot, answer)
        if before is not None:
            self._check_succession(robot, before, answer)
        if self.is_steady(now_ns, robot):
            self._check_no_flip(robot, before, answer)
            self._check_steady(now_ns, robot, answer)
        is_guess = answer.status is Status.LOW_CONFIDENCE and not self._is_fused
        if is_guess and self._guesses[-1:] != [answer.choice]:
            self._guesses.append(answer.choice)

    def read(self, now_ns: int, robot: str, answer: Decision | None) -> None:
        """Check the result of a read; None if the robot has no decision."""
        self._is_firm[robot] = answer is not None and answer.status is Status.DECIDED
        if answer is not None:
            self._check_claims(now_ns, robot, answer)
        if self.is_steady(now_ns, robot):
            self._totals['steady answers'] += 1
            self._check_steady(now_ns, robot, answer)
        self._check_topic(now_ns, robot, answer)

    # -- for the checker of programs ---------------------------------------------------------------

    def must_be_decided(self, now_ns: int, robot: str) -> bool:
        """Return whether a robot's partition has steadily met a policy that follows the sensors."""
        if not self._policy.is_revisable or not self.is_steady(now_ns, robot):
            return False
        meets = self._expected[robot].strength is EvidenceStrength.MEETS
        return meets and self._plan.can_decide(self._scene.group_of(robot))

    def is_the_fusion(self, robot: str, answer: Decision) -> bool:
        """Return whether an answer is DECIDED, and the fusion of the robot's partition."""
        is_expected = self._has_choice_of(self._expected[robot], answer)
        return is_expected and answer.status is Status.DECIDED

    def may_be_supported(self, answer: Decision, since_ns: int) -> bool:
        """Return whether the images since a time can give an answer's choice and status."""
        is_firm = answer.status is Status.DECIDED
        possible = self.history.confidence_max(answer.choice, since_ns, is_firm=is_firm)
        return possible + self._surer_max >= self._policy.confidence if is_firm else possible > 0

    def is_contradicted(
        self, answer: Decision, held: list[ModelOutputs], optional: list[ModelOutputs]
    ) -> bool:
        """Return whether all tables with the beliefs in `held` are against a DECIDED answer."""
        return contradicts(self._policy, self._policy.labels.index(answer.choice), held, optional)

    # -- at all times ------------------------------------------------------------------------------

    def _check_claims(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check an answer's age and confidence against the images that exist."""
        limit_ns = self._policy.expires_after_ns
        age_ns = _age_ns(answer)
        if answer.expired:
            is_early = not limit_ns or 0 <= age_ns < limit_ns - MILLISECOND
            if is_early and not self._may_be_withdrawn(now_ns, robot, age_ns):
                self._fail('expiry', robot, answer, 'it is early, and no belief is against it')
            if answer.confidence or answer.voters or not answer.reason:
                self._fail('expiry', robot, answer, 'it must have a reason, and no support')
            return
        if limit_ns and not 0 <= age_ns <= limit_ns + TRANSIT_NS:
            self._fail('expiry', robot, answer, 'it must have expired')
        since_ns = now_ns - age_ns - self.transit_ns if age_ns >= 0 else 0
        self._check_certainty(robot, answer, since_ns)

    def _may_be_withdrawn(self, now_ns: int, robot: str, age_ns: int) -> bool:
        """Return whether a table since the last support may have been against a robot's answer."""
        if not self._policy.is_revisable:
            return False
        supported_ns = now_ns - age_ns if age_ns >= 0 else 0
        # Marginal evidence may have supported it since the objection.
        tables_ns = supported_ns - MARGINAL_DEADLINES * self._policy.deadline_ns
        robots = self.history.outputs_since(tables_ns - self._policy.evidence_age_max_ns)
        held = self._answered.get(robot)
        return held is None or self._may_miss_policy(held, robots)

    def _may_miss_policy(self, answer: Decision, robots: list[ModelOutputs]) -> bool:
        return may_miss_policy(self._policy, self._policy.labels.index(answer.choice), robots)

    def _check_certainty(self, robot: str, answer: Decision, since_ns: int) -> None:
        """Check that the images since a time can give an answer that has not expired."""
        if answer.status is Status.DECIDED and answer.confidence < self._policy.confidence:
            self._fail('confidence', robot, answer, 'it misses the confidence of the policy')
        is_firm = answer.status is Status.DECIDED
        possible = self.history.confidence_max(answer.choice, since_ns, is_firm=is_firm)
        # An agreed guess becomes final by proposals, which count as certain (docs/agreed.md).
        is_proposed = (
            answer.level is Level.AGREED and answer.proposer and not self._policy.is_revisable
        )
        claimed = self._policy.confidence if is_proposed else answer.confidence
        if claimed > possible + self._surer_max:
            self._fail('age', robot, answer, f'images of that age give at most {possible:.3f}')

    def _check_succession(self, robot: str, before: Decision, answer: Decision) -> None:
        if answer.expired and not before.expired:
            self._totals['expiries'] += 1
        if before.expired and not answer.expired:
            self._totals['returns'] += 1
        is_final = not self._policy.is_revisable and before.status is Status.DECIDED
        if is_final and answer.revision > before.revision and not self._policy.keep_ns:
            self._fail('finality', robot, answer, f'it replaces {answer_text(before)}')

    def _check_topic(self, now_ns: int, robot: str, answer: Decision | None) -> None:
        """Check that subscribers get what a read gives, at the latest by the next read."""
        published = self._published.get(robot)
        # Forgetting is not published, but with `expires_after` the expiry must precede it.
        is_forgotten = answer is None and not self._policy.expires_after_ns
        if is_forgotten or self._is_same(published, answer) or now_ns < self._scene.steady_ns:
            self._lagging.discard(robot)
        elif robot in self._lagging:
            self._fail('topic', robot, answer, f'its topic still has {answer_text(published)}')
        else:
            self._lagging.add(robot)

    def _is_same(self, published: Decision | None, answer: Decision | None) -> bool:
        return _gist(published) == _gist(answer)

    # -- in a steady scene -------------------------------------------------------------------------

    def _check_no_flip(self, robot: str, before: Decision | None, answer: Decision) -> None:
        expected = self._expected[robot]
        varies = self._is_fused and expected.confidence_max - expected.confidence_min > 1e-9
        if not answer.expired and not (varies and _gist(before) == _gist(answer)):
            self._fail(
                'no flips', robot, answer, f'it follows {answer_text(before)} in a steady scene'
            )

    def _check_steady(self, now_ns: int, robot: str, answer: Decision | None) -> None:
        expected = self._expected[robot]
        status = self._status_of(expected)
        must_decide = status is not None and self._plan.can_decide(self._scene.group_of(robot))
        if not self._policy.is_revisable:
            if must_decide:
                self._check_final(robot, answer)
            return
        is_expected = self._has_choice_of(expected, answer)
        if answer is not None and is_expected and answer.status is status:
            self._check_supported(now_ns, robot, answer, must_decide)
        elif must_decide and not self._is_withdrawn_by(expected, answer):
            self._fail('steady answer', robot, answer, 'it is not the fusion of the beliefs')
        elif answer is not None and not (is_expected and answer.status is Status.LOW_CONFIDENCE):
            self._check_unsupported(now_ns, robot, answer)

    def _has_choice_of(self, expected: ExpectedAnswer, answer: Decision | None) -> bool:
        return answer is not None and not answer.expired and answer.choice == expected.label

    def _status_of(self, expected: ExpectedAnswer) -> Status | None:
        """Return the status of a decision from these beliefs, or None if they give none."""
        if expected.strength is EvidenceStrength.MEETS:
            return Status.DECIDED
        if expected.strength is EvidenceStrength.WEAK and self._policy.decide_at_deadline:
            return Status.LOW_CONFIDENCE
        return None

    def _is_withdrawn_by(self, expected: ExpectedAnswer, answer: Decision | None) -> bool:
        """Return whether this may be a firm decision, which weak beliefs in its label withdraw."""
        if answer is None or self._is_fused or expected.strength is not EvidenceStrength.WEAK:
            return False
        return answer.expired

    def _check_final(self, robot: str, answer: Decision | None) -> None:
        """Check a subject with `revise: never`, whose decision may be from an earlier scene."""
        expected = self._expected[robot]
        meets = expected.strength is EvidenceStrength.MEETS
        if answer is None or (meets and answer.status is not Status.DECIDED):
            self._fail('steady answer', robot, answer, 'a decision is overdue')
        waits_for_all = self._policy.settle_ns > self._plan.cycle_ns
        is_first = self._scene is self._plan.scenes[0]
        # An epoch may omit the ballot of any robot.
        is_committed = self._policy.level is Level.COMMITTED
        is_expected = self._has_choice_of(expected, answer)
        if waits_for_all and is_first and is_committed and not is_expected:
            self._fail('steady answer', robot, answer, 'it omits a robot that was within `settle`')

    def _check_supported(self, now_ns: int, robot: str, answer: Decision, fresh: bool) -> None:
        """
        Check an answer that has the expected label and status.

        :param fresh: whether the robot must know its support; a learner without a leader does not.
        """
        age_ns = _age_ns(answer)
        if not fresh and not 0 <= age_ns < now_ns - self._scene.informed_ns:
            return
        if not 0 <= age_ns <= self._policy.evidence_age_max_ns + REPORT_NS:
            self._fail('age', robot, answer, 'its support is younger')
        counted = self._counted(self._scene.group_of(robot))
        true_age_ns = now_ns - min(map(self.history.newest_image_ns, counted))
        if age_ns < true_age_ns - self.transit_ns:
            self._fail('age', robot, answer, f'a belief is {true_age_ns / SECOND:.3f} s old')
        self._check_steady_certainty(robot, answer, counted)

    def _check_steady_certainty(self, robot: str, answer: Decision, counted: list[str]) -> None:
        expected = self._expected[robot]
        if answer.confidence > expected.confidence_max + self._surer_max:
            self._fail('confidence', robot, answer, 'it is surer than the beliefs')
        if not self._is_fused:
            return
        if answer.confidence < expected.confidence_min - LESS_SURE_MAX:
            self._fail('confidence', robot, answer, 'it is far less sure than the beliefs')
        if not set(counted) <= set(answer.voters):
            self._fail('steady answer', robot, answer, f'it counts only {answer.voters}')

    def _check_unsupported(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check that an answer ages; `_check_claims` then requires its expiry."""
        if 0 <= _age_ns(answer) < now_ns - self._scene.informed_ns:
            self._fail('age', robot, answer, 'nothing has supported it for longer')

    def _counted(self, group: tuple[str, ...]) -> list[str]:
        """Return the robots of a partition that always have an unexpired belief."""
        outputs = self._scene.outputs[self._subject]
        return [robot for robot in group if robot in outputs and not self._plan.is_too_slow(robot)]

    def _fail(self, rule: str, robot: str, answer: Decision | None, problem: str) -> NoReturn:
        text = f'{robot} has {answer_text(answer)} on {self._subject}, but {problem}'
        if robot in self._expected:
            text += f'; {self._expected[robot]}'
        raise InvariantBroken(rule, text)


def _age_ns(answer: Decision) -> int:
    """Return the age that an answer claims; it is negative if unknown."""
    return round(answer.oldest_age_s * SECOND)


def _odds(probability: float) -> float:
    return probability / (1 - probability)


def _gist(answer: Decision | None) -> tuple[str, Status] | None:
    """Return the label and status on which a user would act, if any."""
    return None if answer is None or answer.expired else (answer.choice, answer.status)


def answer_text(answer: Decision | None) -> str:
    """Describe an answer for a failure report."""
    if answer is None:
        return 'no decision'
    return (
        f'{answer.status.name} {answer.choice!r} (revision {answer.revision}, '
        f'confidence {answer.confidence:.3f}, age {answer.oldest_age_s:.3f} s)'
    )
