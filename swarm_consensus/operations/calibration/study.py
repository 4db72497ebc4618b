"""
Fits the temperatures and the correlation, and measures them on the held-out things.

Both minimise the negative log-likelihood of the true labels of known things. They are rounded
before anything is measured, so the figures hold for the numbers that go into swarm.yaml. A
detector has no temperature; presence.py fits its key.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
from scipy.optimize import minimize_scalar

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats, fuse
from swarm_consensus.core.decide.values.types import Gossip
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.inference.calibration import TEMPERATURE_MAX, TEMPERATURE_MIN, fit_temperature
from swarm_consensus.inference.likelihood import PROBABILITY_MIN
from swarm_consensus.operations.calibration.answers import (
    TeamAnswers,
    beliefs_of,
    single_answers,
    team_answers,
)
from swarm_consensus.operations.calibration.examples import (
    UNKNOWN,
    CalibrationError,
    Examples,
    Indices,
    Note,
)
from swarm_consensus.operations.calibration.guarantee import choose_threshold, thresholds_from
from swarm_consensus.operations.calibration.presence import fit_to_images
from swarm_consensus.operations.calibration.target import (
    CalibrationTarget,
    ClassifierEntry,
    KeyValues,
)

# Without mistakes, the best fit is total certainty. A fit needs this many things with one.
MISTAKES_MIN = 5
# Neighbouring temperatures of the grid differ by 5 %.
TEMPERATURE_STEPS = 189


@value
class Requirement:
    """
    What the user asks for.

    :param right: wanted share of right answers among the DECIDED ones; None keeps `confidence`.
    :param risk: accepted probability that the guarantee is false.
    :param known_only: leave unknown things out of that share, instead of counting them as wrong.
    """

    right: float | None
    risk: float
    known_only: bool

    def counted(self, answers: TeamAnswers) -> TeamAnswers:
        """Return the answers that count towards the share."""
        return answers.subset(answers.is_known) if self.known_only else answers


@value
class Study:
    """
    The result of a calibration. All answers are for the held-out things.

    :param fits: the `temperature` of each classifier of the target, or a detector's
        `sighting_score`.
    :param truth: the index of each thing's label.
    :param correlation: None if it has no effect or cannot be measured.
    :param confidence: None if none was asked for, or none can be guaranteed.
    :param teams: by the number of robots.
    :param before: the largest team, with the settings of swarm.yaml.
    """

    target: CalibrationTarget
    requirement: Requirement
    fits: tuple[KeyValues, ...]
    correlation: float | None
    confidence: float | None
    single: TeamAnswers
    teams: Mapping[int, TeamAnswers]
    before: TeamAnswers
    truth: Indices

    @property
    def threshold(self) -> float:
        """Return the chosen confidence, or else that of swarm.yaml."""
        return self.target.policy.confidence if self.confidence is None else self.confidence

    @property
    def unmeasured_labels(self) -> list[str]:
        """Return the labels that no held-out thing has."""
        measured = set(self.truth.tolist())
        labels = self.target.policy.labels
        return [label for index, label in enumerate(labels) if index not in measured]

    @property
    def has_failed(self) -> bool:
        """Return whether a guarantee was asked for in vain."""
        return self.requirement.right is not None and self.confidence is None


def calibrate(
    target: CalibrationTarget, examples: Examples, requirement: Requirement, note: Note
) -> Study:
    """
    Calibrate a subject for all teams from its quorum up to the number of views.

    :raises CalibrationError: one of the two parts has no known thing.
    """
    policy = target.policy
    is_known = examples.truth != UNKNOWN
    is_held_out = ~examples.is_fitting
    fitting = examples.subset(examples.is_fitting & is_known)
    if not len(fitting.truth) or not (is_held_out & is_known).any():
        raise CalibrationError(
            f'too few things with a known label ({is_known.sum()}): some are needed for fitting, '
            'and others for measuring. Give a few hundred'
        )
    if policy.labels == PRESENCE_LABELS:
        _require_both_labels(fitting, examples.subset(is_held_out))
    sizes = range(min(policy.quorum, examples.views), examples.views + 1)
    fits = tuple(_fit(entry, fitting, policy.confidence, note) for entry in target.classifiers)
    entries = tuple(map(ClassifierEntry.with_values, target.classifiers, fits))
    beliefs = beliefs_of(replace(target, classifiers=entries), examples)
    fitted = _correlation(target, fitting, beliefs[examples.is_fitting & is_known], sizes, note)
    correlation = policy.correlation if fitted is None else fitted
    teams = {size: team_answers(target, examples, beliefs, size, correlation) for size in sizes}
    confidence = None
    if requirement.right is not None and examples.views >= policy.quorum:
        confidence = choose_threshold(
            [requirement.counted(team.subset(examples.is_fitting)) for team in teams.values()],
            [requirement.counted(team.subset(is_held_out)) for team in teams.values()],
            requirement.right,
            requirement.risk,
            thresholds_from(target.confidence_min),
        )
    return Study(
        target=target,
        requirement=requirement,
        fits=fits,
        correlation=fitted,
        confidence=confidence,
        single=single_answers(examples, beliefs).subset(is_held_out),
        teams={size: team.subset(is_held_out) for size, team in teams.items()},
        before=_uncalibrated(target, examples.subset(is_held_out)),
        truth=examples.truth[is_held_out],
    )


def _uncalibrated(target: CalibrationTarget, examples: Examples) -> TeamAnswers:
    beliefs = beliefs_of(target, examples)
    return team_answers(target, examples, beliefs, examples.views, target.policy.correlation)


def _fit(entry: ClassifierEntry, fitting: Examples, confidence: float, note: Note) -> KeyValues:
    """Return the `temperature` of a classifier, or the `sighting_score` of a detector."""
    things, views = np.nonzero(np.isin(fitting.robots, entry.robots))
    logits = fitting.logits[things, views]
    truth = fitting.truth[things]
    if entry.detects:
        return fit_to_images(entry, logits[:, 0], truth, confidence, note)
    answers = entry.beliefs(logits) if entry.values['select'] else logits
    mistakes = len(np.unique(things[answers.argmax(axis=1) != truth]))
    if mistakes < MISTAKES_MIN:
        note(
            f'{entry.name} errs on {mistakes} of the things for fitting. That is too few to fit a '
            'temperature, so it stays as it is.'
        )
        return {'temperature': entry.temperature}
    if entry.values['select']:
        temperature = _temperature_of_sums(entry, logits, truth)
    else:
        temperature = fit_temperature(logits, truth).temperature
    return {'temperature': float(f'{temperature:.3g}')}


def _temperature_of_sums(entry: ClassifierEntry, logits: Floats, truth: Indices) -> float:
    """Fit the temperature to the answers of `select`. This loss is not convex, so use a grid."""

    def loss(temperature: float) -> float:
        beliefs = entry.with_values({'temperature': temperature}).beliefs(logits)
        return float(-beliefs[np.arange(len(truth)), truth].mean())

    return float(min(np.geomspace(TEMPERATURE_MIN, TEMPERATURE_MAX, TEMPERATURE_STEPS), key=loss))


def _require_both_labels(*parts: Examples) -> None:
    """Refuse data for `detect` on which a detector that always gives one answer would pass."""
    for index, label in enumerate(PRESENCE_LABELS):
        if min((part.truth == index).sum() for part in parts) < MISTAKES_MIN:
            raise CalibrationError(
                f'too few things are "{label}": {MISTAKES_MIN} are needed for fitting, and as many '
                'for measuring. Give a hundred or more of each label'
            )


def _correlation(
    target: CalibrationTarget, fitting: Examples, beliefs: Floats, sizes: Sequence[int], note: Note
) -> float | None:
    policy = target.policy
    if policy.fusion != 'log_linear' or policy.gossip is Gossip.ROBUST:
        note('The correlation is not fitted, because it has no effect with this fusion and gossip.')
        return None
    if fitting.views == 1:
        note('The correlation is not fitted, because that needs two robots that see each thing.')
        return None
    has_mistake = (beliefs.argmax(axis=2) != fitting.truth[:, None]).any(axis=1)
    if has_mistake.sum() < MISTAKES_MIN:
        note('There are too few mistakes to fit the correlation, so it gets the cautious value 1.')
        return 1.0
    weights = np.array([target.court.weights[robot] for robot in target.robots])[fitting.robots]

    def loss(correlation: float) -> float:
        of_truth = [
            fuse(policy.fusion, beliefs[thing, :size], weights[thing, :size], correlation)[truth]
            for size in {sizes[0], sizes[-1]}
            for thing, truth in enumerate(fitting.truth)
        ]
        return float(-np.log(np.maximum(of_truth, PROBABILITY_MIN)).mean())

    best = minimize_scalar(loss, bounds=(0.0, 1.0), method='bounded', options={'xatol': 0.004})
    return round(float(best.x), 2)
