"""
The central observer of a subject of numbers. The rules on ages, expiry and topics are inherited.

At all times, measurements as young as an answer claims must be able to give its values and margins.
Once a scene is steady, each answer must be within the tolerance of its partition's fusion, and its
interval must cover nearly all of the fusion's distribution.
"""

from __future__ import annotations

from statistics import NormalDist

import numpy as np

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.revisions import revision_choice
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.simulation.cameras.answers import AnswerChecker
from swarm_consensus.simulation.cameras.expectation import EvidenceStrength, ExpectedAnswer
from swarm_consensus.simulation.cameras.number_expectation import (
    QUANTILE,
    SLACK,
    ExpectedNumbers,
    Numbers,
    expect_numbers,
    margins_min,
    on_line,
    split,
    tolerances_of,
)
from swarm_consensus.simulation.cameras.plan import ModelOutputs

# An interval may stay while noise moves the fusion, so one moment may be below the mean of 95 %.
COVERAGE_MIN = 0.9


class NumberChecker(AnswerChecker):
    """Checker of the answers on one subject of numbers."""

    def is_steady(self, now_ns: int, robot: str) -> bool:
        """Return whether the measurements leave no reason for a new decision."""
        expected = self._expected.get(robot)
        if now_ns < self._scene.steady_ns or not isinstance(expected, ExpectedNumbers):
            return False
        held = self._published.get(robot)
        if expected.values and held is not None and not held.expired:
            held = _as_decided(held)
            # Noise may move the fusion across the tolerance at any time.
            beyond = self._offsets(expected, held) - tolerances_of(self._policy)
            if (np.abs(beyond) < SLACK * np.array(expected.margins)).any():
                return False
        return expected.strength is not EvidenceStrength.BORDERLINE

    def published(self, now_ns: int, robot: str, answer: Decision) -> None:
        """Check a message on a robot's topic `decision`."""
        if answer.status.answered:
            is_precise = self._is_precise(answer) and self._is_precise(_as_decided(answer))
            if is_precise != (answer.status is Status.DECIDED):
                self._fail('tolerance', robot, answer, 'its status does not suit its margins')
        super().published(now_ns, robot, answer)

    def read(self, now_ns: int, robot: str, answer: Decision | None) -> None:
        """Check the result of a read; None if the robot has no decision."""
        super().read(now_ns, robot, answer)
        expected = self._expected.get(robot)
        if answer is None or answer.expired or not self._policy.is_revisable:
            return
        is_current = 0 <= answer.oldest_age_s * 1e9 < now_ns - self._scene.informed_ns
        if is_current and self.is_steady(now_ns, robot) and isinstance(expected, ExpectedNumbers):
            self._totals['steady intervals'] += 1
            if not self._covers(expected, answer):
                self._fail('interval', robot, answer, 'it misses too much of the fusion')

    def is_the_fusion(self, robot: str, answer: Decision) -> bool:
        """Return whether an answer is DECIDED, and its intervals cover the fusion."""
        expected = self._expected[robot]
        assert isinstance(expected, ExpectedNumbers)
        return super().is_the_fusion(robot, answer) and self._covers(expected, answer)

    def may_be_supported(self, answer: Decision, since_ns: int) -> bool:
        """Return whether a quorum has measurements since a time, and some are near the answer."""
        robots = self.history.outputs_since(since_ns)
        if len(robots) < self._policy.quorum:
            return False
        measured, _ = split(self._policy, np.vstack(robots))
        reach = tolerances_of(self._policy) + SLACK * _margins(answer)
        return not self._is_outside(answer, measured, reach)

    def is_contradicted(
        self, answer: Decision, held: list[ModelOutputs], optional: list[ModelOutputs]
    ) -> bool:
        """Return whether all measurements lie on one side of an answer's interval."""
        if len(held) < self._policy.quorum:
            return False
        measured, _ = split(self._policy, np.vstack([*held, *optional]))
        return self._is_outside(answer, measured, _margins(answer) * (1 + SLACK))

    def _is_outside(self, answer: Decision, measured: Numbers, reach: Numbers) -> bool:
        """Return whether a value is further than `reach` from the range of its measurements."""
        values = self._values(answer)
        is_below = values < measured.min(axis=0) - reach
        is_above = values > measured.max(axis=0) + reach
        return bool((is_below | is_above).any())

    def _may_miss_policy(self, answer: Decision, robots: list[ModelOutputs]) -> bool:
        """Return whether a single measurement may be too far from a revision, or too vague."""
        if not robots:
            return False
        values, deviations = split(self._policy, np.vstack(robots))
        reach = np.abs(values - self._values(_as_decided(answer))) + QUANTILE * deviations
        return bool((reach * (1 + SLACK) > tolerances_of(self._policy)).any())

    def _expect(self, held: list[ModelOutputs], slow: list[ModelOutputs]) -> ExpectedAnswer:
        return expect_numbers(self._policy, held, slow)

    def _check_certainty(self, robot: str, answer: Decision, since_ns: int) -> None:
        if not self.may_be_supported(answer, since_ns):
            self._fail('age', robot, answer, 'too few measurements of that age, or none near it')
        # An answer keeps the margins of its own, perhaps older, measurements.
        possible = margins_min(self._policy, self.history.outputs_since(0))
        if (_margins(answer) < possible).any():
            self._fail('interval', robot, answer, f'the margins are at least {possible}')

    def _check_succession(self, robot: str, before: Decision, answer: Decision) -> None:
        super()._check_succession(robot, before, answer)
        is_next = answer.revision == before.revision + 1
        if not is_next or before.expired or answer.expired:
            return
        old = _as_decided(before)
        new = _as_decided(answer)
        if self._is_precise(old) == self._is_precise(new):
            self._totals['moves'] += 1
            moves = np.abs(self._values(new) - self._values(old))
            if (moves < tolerances_of(self._policy) * (1 - 1e-9)).all():
                self._fail('tolerance', robot, new, f'it has hardly moved from {old.choice}')

    def _is_same(self, published: Decision | None, answer: Decision | None) -> bool:
        if published is None or answer is None or published.expired or answer.expired:
            return super()._is_same(published, answer)
        has_same_values = np.array_equal(self._values(published), self._values(answer))
        return has_same_values and published.status is answer.status

    def _check_no_flip(self, robot: str, before: Decision | None, answer: Decision) -> None:
        if answer.expired:
            return
        # An interval from the first measurements may become much narrower at any time.
        is_update = before is not None and not before.expired and before.revision == answer.revision
        if before is None or not is_update or (2 * _margins(answer) > _margins(before)).any():
            self._fail('no flips', robot, answer, 'it is published in a steady scene')

    def _has_choice_of(self, expected: ExpectedAnswer, answer: Decision | None) -> bool:
        assert isinstance(expected, ExpectedNumbers)
        if answer is None or answer.expired or not expected.values:
            return False
        return bool((self._offsets(expected, answer) < tolerances_of(self._policy)).all())

    def _check_steady_certainty(self, robot: str, answer: Decision, counted: list[str]) -> None:
        """Do nothing: `read` checks the interval, and a change of the voters revises nothing."""

    def _is_precise(self, answer: Decision) -> bool:
        return bool((_margins(answer) <= tolerances_of(self._policy)).all())

    def _covers(self, expected: ExpectedNumbers, answer: Decision) -> bool:
        """Return whether each interval is likely enough to hold the truth, given the fusion."""
        offsets = self._offsets(expected, answer)
        for offset, margin, fused in zip(offsets, _margins(answer), expected.margins, strict=True):
            error = NormalDist(offset, fused / QUANTILE)
            if error.cdf(margin) - error.cdf(-margin) < COVERAGE_MIN:
                return False
        return True

    def _values(self, answer: Decision) -> Numbers:
        values = [estimate.value for estimate in parse_estimates(answer.choice)]
        return on_line(self._policy, np.array(values))

    def _offsets(self, expected: ExpectedNumbers, answer: Decision) -> Numbers:
        return np.asarray(np.abs(self._values(answer) - np.array(expected.values)))


def _as_decided(answer: Decision) -> Decision:
    """Return an answer with the numbers of its revision, which its updates leave unchanged."""
    return replace(answer, choice=revision_choice(answer))


def _margins(answer: Decision) -> Numbers:
    return np.array([estimate.margin for estimate in parse_estimates(answer.choice)])
