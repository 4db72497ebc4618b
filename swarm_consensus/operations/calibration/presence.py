"""
Fits `sighting_score` and `absent_after` of a detector, with one camera's filter and no swarm.

The keys are searched on a grid around those of swarm.yaml. The time with and without an object
weighs the same, and a false all-clear costs much more than a wait. Three rules keep a small sample
from making `absent` easy to earn:

- Each candidate is also scored on a worse detector, whose mistakes are larger by MARGIN.
- No candidate may have more false all-clears than the keys of swarm.yaml.
- `absent_after` is shortened only after VISITS_TO_SHORTEN visits, none with a false all-clear.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
import functools
from itertools import product
import math

import numpy as np
from scipy.special import logit

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.inference.subjects.presence import steady_belief
from swarm_consensus.inference.subjects.questions import answered_subjects
from swarm_consensus.operations.calibration.examples import Indices, Note
from swarm_consensus.operations.calibration.guarantee import things_needed
from swarm_consensus.operations.calibration.subscriber import (
    ABSENT,
    MODEL_S,
    NEITHER,
    PRESENT,
    CameraScores,
)
from swarm_consensus.operations.calibration.target import ClassifierEntry, KeyValues
from swarm_consensus.operations.calibration.visits import TrueVisits, missed_visits

# The cost of a moment with each mistake; one without an answer costs 1.
FALSE_ABSENT_COST = 10.0
FALSE_PRESENT_COST = 2.0
# A short false all-clear in a long visit matters too, so each visit with one also costs this.
MISSED_VISIT_COST = 1.0
# The worse detector has scores that are off by this factor, and misses that are longer by it.
MARGIN = 1.5
# So many visits show that at most one in ten has a false all-clear.
VISITS_TO_SHORTEN = things_needed(right=0.9, risk=0.05)

# Of the candidates within this cost of the best, the one nearest to swarm.yaml is chosen.
_COST_TOLERANCE = 0.02
# The steps of the grid in one MARGIN. `absent_after` has one.
_SCORE_STEPS = 3
_SIGHTING_SCORES = (0.05, 1.0)
_ABSENT_AFTERS_S = (0.5, 60.0)

# Returns the answers for a `sighting_score` and an `absent_after`.
_Answers = Callable[[float, float], Indices]
# The steps from the `sighting_score` and the `absent_after` of swarm.yaml.
_Steps = tuple[int, int]


def fit_to_images(
    entry: ClassifierEntry, scores: Floats, truth: Indices, confidence: float, note: Note
) -> KeyValues:
    """Return the `sighting_score` for the best scores of some images."""

    def answers(sighting_score: float, _: float) -> Indices:
        return _answers((steady_belief(score, sighting_score) for score in scores), confidence)

    # Each image with an object is a visit.
    search = _KeySearch(entry, answers, truth, np.cumsum(truth) * truth)
    steps = search.best(absent_after_steps=[0]) if _may_fit(entry, note) else (0, 0)
    return {'sighting_score': search.keys(steps)[0]}


def fit_to_video(
    entry: ClassifierEntry, camera: CameraScores, visits: TrueVisits, confidence: float, note: Note
) -> KeyValues:
    """Return the `sighting_score` and the `absent_after` for the scores of one camera."""
    newest = np.searchsorted(camera.times_s + MODEL_S, visits.moments_s, 'right') - 1

    def answers(sighting_score: float, absent_after_s: float) -> Indices:
        tried = replace(camera, sighting_score=sighting_score, absent_after_s=absent_after_s)
        return np.where(newest < 0, NEITHER, _answers(tried.beliefs(), confidence)[newest])

    search = _KeySearch(entry, answers, visits.truth, visits.numbers)
    lengths = _steps(entry.values['absent_after'], MARGIN, _ABSENT_AFTERS_S)
    if visits.count < VISITS_TO_SHORTEN:
        lengths = [step for step in lengths if step >= 0]
    steps = search.best(lengths) if _may_fit(entry, note) else (0, 0)
    return dict(zip(('sighting_score', 'absent_after'), search.keys(steps), strict=True))


def _may_fit(entry: ClassifierEntry, note: Note) -> bool:
    is_shared = len(answered_subjects(entry.values)) > 1
    if is_shared:
        note(
            f'{entry.name} answers several subjects, which share its `sighting_score` and '
            '`absent_after`. These stay as they are.'
        )
    return not is_shared


def _answers(beliefs: Iterable[tuple[float, float]], confidence: float) -> Indices:
    log_odds = np.array([present - absent for absent, present in beliefs])
    is_sure = np.abs(log_odds) >= logit(confidence)
    return np.where(is_sure, np.where(log_odds > 0.0, PRESENT, ABSENT), NEITHER)


def _steps(start: float, factor: float, limits: tuple[float, float]) -> list[int]:
    """Return 0, and each power of the factor that leads from the start to within the limits."""
    low, high = (math.log(limit / start, factor) for limit in limits)
    return sorted({0, *range(math.ceil(low), math.floor(high) + 1)})


@value
class _Outcome:
    """The share of false `absent` with some keys, and their costs with and without an object."""

    false_absent: float
    cost_with_object: float
    cost_without_object: float


class _KeySearch:
    """
    The search on the grid. The worse detector is another point of it, which saves most runs.

    :param visits: see `TrueVisits.numbers`.
    """

    def __init__(
        self, entry: ClassifierEntry, answers: _Answers, truth: Indices, visits: Indices
    ) -> None:
        self._sighting_score: float = entry.values['sighting_score']
        self._absent_after_s: float = entry.values['absent_after']
        self._answers = answers
        self._truth = truth
        self._visits = visits
        self._outcome = functools.cache(self._run)

    def keys(self, steps: _Steps) -> tuple[float, float]:
        """Return the keys at a point of the grid, as they would be written."""
        return (
            _scaled(self._sighting_score, MARGIN ** (steps[0] / _SCORE_STEPS)),
            _scaled(self._absent_after_s, MARGIN ** steps[1]),
        )

    def best(self, absent_after_steps: Iterable[int]) -> _Steps:
        """Return the point to choose."""
        score_steps = _steps(self._sighting_score, MARGIN ** (1 / _SCORE_STEPS), _SIGHTING_SCORES)
        allowed = filter(self._is_allowed, product(score_steps, absent_after_steps))
        costs = {steps: self._cost(steps) for steps in allowed}
        cost_max = min(costs.values()) + _COST_TOLERANCE
        return min(
            (steps for steps, cost in costs.items() if cost <= cost_max),
            key=lambda steps: (abs(steps[0]) / _SCORE_STEPS + abs(steps[1]), costs[steps]),
        )

    def _is_allowed(self, steps: _Steps) -> bool:
        if steps[1] < 0:
            return not self._outcome(_worse_with_object(steps)).false_absent
        return self._outcome(steps).false_absent <= self._outcome((0, 0)).false_absent

    def _cost(self, steps: _Steps) -> float:
        measured = self._outcome(steps)
        return (
            measured.cost_with_object
            + measured.cost_without_object
            + self._outcome(_worse_with_object(steps)).cost_with_object
            + self._outcome(_worse_without_object(steps)).cost_without_object
        )

    def _run(self, steps: _Steps) -> _Outcome:
        answers = self._answers(*self.keys(steps))
        there = answers[self._truth == PRESENT]
        empty = answers[self._truth == ABSENT]
        false_absent = _share(there, ABSENT)
        missed = missed_visits(self._visits, answers) / max(int(self._visits.max(initial=0)), 1)
        return _Outcome(
            false_absent,
            FALSE_ABSENT_COST * false_absent + MISSED_VISIT_COST * missed + _share(there, NEITHER),
            FALSE_PRESENT_COST * _share(empty, PRESENT) + _share(empty, NEITHER),
        )


def _share(answers: Indices, answer: int) -> float:
    return int((answers == answer).sum()) / max(len(answers), 1)


def _worse_with_object(steps: _Steps) -> _Steps:
    """Return the keys that act like lower scores and longer misses."""
    return steps[0] + _SCORE_STEPS, steps[1] - 1


def _worse_without_object(steps: _Steps) -> _Steps:
    """Return the keys that act like higher scores."""
    return steps[0] - _SCORE_STEPS, steps[1]


def _scaled(number: float, factor: float) -> float:
    return number if factor == 1.0 else float(f'{number * factor:.2g}')
