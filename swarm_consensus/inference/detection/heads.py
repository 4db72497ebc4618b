"""
Extraction of box candidates from network outputs, with one class per layout.

Candidates below the score threshold are dropped first, since that removes nearly all of them.
Outputs are for one image, without the batch axis.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.boxes import Indices
from swarm_consensus.inference.errors import InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.spec import Activation

Answers = Sequence[NDArray[Any]]

# How far rounding may push a score outside 0..1.
SCORE_TOLERANCE = 0.01


@value
class Candidates:
    """
    Detection candidates, with boxes still in the network's encoding.

    :param boxes: [n, 4].
    :param scores: [n], 0 to 1.
    :param classes: [n].
    :param rows: [n], indices of the candidates in the output.
    """

    boxes: NDArray[Any]
    scores: NDArray[Any]
    classes: Indices
    rows: Indices


class Head(Protocol):
    """Decoder for the outputs of one layout."""

    def candidates(self, answers: Answers, score_min: float) -> Candidates:
        """
        Return the candidates that score above `score_min`.

        :raises NonFiniteOutputError: a score is NaN.
        :raises InvalidOutputError: a score is outside 0..1, or a class is not an integer.
        """

    def label_scores(self, answers: Answers, classes: Sequence[int]) -> NDArray[Any]:
        """Return all scores of these classes, also where a box has a better label."""


@value
class TableHead:
    """
    Single output with a box, optional objectness and per-label scores for each candidate.

    :param across: whether candidates are columns instead of rows.
    :param first: column of the first label.
    :param objectness: whether an objectness follows the box; it multiplies each score.
    :param multi_label: see `_labelled`.
    """

    labels: int
    across: bool = False
    first: int = 4
    objectness: bool = False
    activation: Activation = Activation.NONE
    multi_label: bool = False

    def candidates(self, answers: Answers, score_min: float) -> Candidates:
        """See Head."""
        table = self._rows(answers)
        scores = table[:, self.first : self.first + self.labels]
        # No score exceeds the objectness, so filter on that single value first.
        best = table[:, 4] if self.objectness else scores.max(axis=1)
        rows = above(best, score_min, self.activation)
        rows, classes, found = _labelled(scores, rows, score_min, self.activation, self.multi_label)
        if self.objectness:
            found = found * activated(best[rows], self.activation)
            enough = np.flatnonzero(found > score_min)
            rows = rows[enough]
            found = found[enough]
            classes = classes[enough]
        return Candidates(table[rows, :4], found, classes, rows)

    def label_scores(self, answers: Answers, classes: Sequence[int]) -> NDArray[Any]:
        """See Head."""
        table = self._rows(answers)
        scores = activated(table[:, self.first :][:, classes], self.activation)
        return scores * activated(table[:, 4:5], self.activation) if self.objectness else scores

    def _rows(self, answers: Answers) -> NDArray[Any]:
        table = as_single(answers[0])
        return table.T if self.across else table


@value
class FinalBoxesHead:
    """Single output with the final boxes: corners, score and class of each."""

    box_column: int = 0
    score_column: int = 4
    class_column: int = 5

    def candidates(self, answers: Answers, score_min: float) -> Candidates:
        """See Head."""
        table = as_single(answers[0])
        rows = above(table[:, self.score_column], score_min, Activation.NONE)
        found = table[rows]
        boxes = found[:, self.box_column : self.box_column + 4]
        classes = as_integers(found[:, self.class_column])
        return Candidates(boxes, found[:, self.score_column], classes, rows)

    def label_scores(self, answers: Answers, classes: Sequence[int]) -> NDArray[Any]:
        """See Head."""
        return _scores_of(self.candidates(answers, 0.0), classes)


@value
class ScoredBoxesHead:
    """
    Boxes in one output, and a score for each label in another.

    :param first: column of the first label; a preceding column is the background.
    :param background: labels that mean background; they never count as the best label of a box.
    """

    labels: int
    first: int = 0
    activation: Activation = Activation.NONE
    background: tuple[int, ...] = ()

    def candidates(self, answers: Answers, score_min: float) -> Candidates:
        """See Head."""
        scores, activation = self._label_columns(answers)
        if self.background:
            scores = scores.copy()
            scores[:, self.background] = -np.inf
        rows = above(scores.max(axis=1), score_min, activation)
        # Transformers with per-label sigmoids are trained and evaluated as multi-label.
        multi_label = activation is Activation.SIGMOID
        rows, classes, found = _labelled(scores, rows, score_min, activation, multi_label)
        return Candidates(answers[0][rows], found, classes, rows)

    def label_scores(self, answers: Answers, classes: Sequence[int]) -> NDArray[Any]:
        """See Head."""
        scores, activation = self._label_columns(answers)
        return activated(scores[:, classes], activation)

    def _label_columns(self, answers: Answers) -> tuple[NDArray[Any], Activation]:
        """Return the columns of the labels, and the activation that they still need."""
        scores = as_single(answers[1])
        activation = self.activation
        if activation is Activation.SOFTMAX:
            # The softmax needs all columns of a candidate, including the background.
            shares = np.exp(scores - scores.max(axis=1, keepdims=True))
            scores = shares / shares.sum(axis=1, keepdims=True)
            activation = Activation.NONE
        return scores[:, self.first : self.first + self.labels], activation


@value
class ListedBoxesHead:
    """
    Final boxes, with their scores and classes in separate outputs.

    :param counted: whether an additional output gives the number of boxes.
    :param first_class: class index of the first label.
    """

    counted: bool = False
    first_class: int = 0

    def candidates(self, answers: Answers, score_min: float) -> Candidates:
        """See Head."""
        boxes = answers[0]
        scores = as_single(answers[1])
        classes = answers[2]
        if self.counted:
            count = int(answers[3].reshape(-1)[0])
            boxes = boxes[:count]
            scores = scores[:count]
            classes = classes[:count]
        rows = above(scores, score_min, Activation.NONE)
        return Candidates(
            boxes[rows], scores[rows], as_integers(classes[rows]) - self.first_class, rows
        )

    def label_scores(self, answers: Answers, classes: Sequence[int]) -> NDArray[Any]:
        """See Head."""
        return _scores_of(self.candidates(answers, 0.0), classes)


def _scores_of(candidates: Candidates, classes: Sequence[int]) -> NDArray[Any]:
    return np.asarray(candidates.scores[np.isin(candidates.classes, classes)])


def _labelled(
    scores: NDArray[Any], rows: Indices, score_min: float, activation: Activation, multi_label: bool
) -> tuple[Indices, Indices, NDArray[Any]]:
    """
    Return the row, class and activated score of the given candidates.

    :param multi_label: keep every label above the threshold, not just the best one.
    """
    if multi_label:
        places, classes = np.divmod(above(scores[rows], score_min, activation), scores.shape[1])
        rows = rows[places]
    else:
        classes = scores[rows].argmax(axis=1)
    return rows, classes, activated(scores[rows, classes], activation)


def as_single(numbers: NDArray[Any]) -> NDArray[Any]:
    """Convert to single precision, because half precision is slow."""
    return numbers if numbers.dtype == np.float32 else numbers.astype(np.float32)


def above(scores: NDArray[Any], score_min: float, activation: Activation) -> Indices:
    """
    Return the indices of the scores that exceed the threshold after activation.

    :raises NonFiniteOutputError: a score is NaN.
    :raises InvalidOutputError: a score is above 1.
    """
    if activation is Activation.SIGMOID:
        if score_min <= 0.0:
            score_min = -math.inf
        elif score_min >= 1.0:
            score_min = math.inf
        else:
            score_min = math.log(score_min / (1.0 - score_min))
    # numpy's max propagates NaN.
    largest = float(scores.max(initial=-np.inf))
    if math.isnan(largest):
        raise NonFiniteOutputError('the model answered with scores that are not numbers')
    if activation is Activation.NONE and largest > 1.0 + SCORE_TOLERANCE:
        raise InvalidOutputError(f'the model answered with a score of {largest:g}, not 0 to 1')
    return np.flatnonzero(scores > score_min)


def activated(scores: NDArray[Any], activation: Activation) -> NDArray[Any]:
    """Apply the activation to raw network outputs."""
    if activation is not Activation.SIGMOID:
        return scores
    with np.errstate(over='ignore'):
        return np.asarray(1.0 / (1.0 + np.exp(-scores)))


def as_integers(classes: NDArray[Any]) -> Indices:
    """
    Convert classes to integers.

    :raises InvalidOutputError: a class is not an integer.
    """
    numbers = np.rint(np.nan_to_num(classes, nan=0.5, posinf=0.5, neginf=0.5)).astype(np.intp)
    if (numbers != classes).any():
        odd = classes[numbers != classes][0]
        raise InvalidOutputError(
            f'the model answered with class {odd:g}, which is not an integer: its outputs are of '
            'another layout; set detector'
        )
    return np.asarray(numbers, np.intp)
