"""
Recognition of a detector's score encoding: activation and background column.

Shapes are ambiguous: DETR has C + 1 logits for a softmax, and RF-DETR has C + 1 for sigmoids.
Without metadata, the output for a blank image decides, because nearly all its candidates are
background. A softmax must put them into one column, whereas sigmoids are low in all columns.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.detection.heads import Scored, as_single
from swarm_consensus.inference.labels import background_classes
from swarm_consensus.inference.spec import Activation

# A column is the background if its median on a blank image is above these. Sigmoid networks have
# logits of about -4 there; the logarithm of a softmax is just below 0.
BACKGROUND_LOGIT_MIN, BACKGROUND_SCORE_MIN = -1.0, 0.5
# With fewer candidates, the median does not identify the background.
CANDIDATES_MIN = 10


def find_scoring(
    blank: NDArray[Any], labels: Sequence[str], activation: Activation | None
) -> tuple[Scored, str]:
    """
    Return the head for an output of class scores, and any guesses made, or ''.

    :param blank: the output for a blank image, [candidates, labels or labels + 1].
    :param activation: activation of the scores; None if they are logits for an unknown one.
    """
    columns = blank.shape[1]
    spare = columns > len(labels)
    named = background_classes(labels)
    dominant = _dominant_column(blank, activation)
    guesses = []
    if activation is None:
        # A softmax needs a column for the background: a spare one, or one with such a label.
        softmax = dominant is not None and (spare or dominant in named)
        activation = Activation.SOFTMAX if softmax else Activation.SIGMOID
        if softmax or spare:
            other = Activation.SIGMOID if softmax else Activation.SOFTMAX
            guesses.append(
                f'guessed that its {columns} logits for {len(labels)} labels take a '
                f'{activation.value}, as the model does not say: confirm with `activation: '
                f'{activation.value}`, or set `activation: {other.value}`'
            )
    first = 0
    if spare and 0 not in named and activation is Activation.NONE:
        # SSDs have the background first, and transformers last.
        first = int(dominant != columns - 1)
        if dominant not in (0, columns - 1):
            guesses.append(
                f'guessed that the first of its {columns} scores is the background: confirm by '
                'adding `background` to the labels, in its position'
            )
    elif spare and 0 not in named and activation is Activation.SOFTMAX:
        first = int(dominant == 0)
    label = -1 if dominant is None else dominant - first
    if 0 <= label < len(labels) and label not in named and len(blank) >= CANDIDATES_MIN:
        guesses.append(
            f'most candidates on a blank image are {labels[label]!r}: if that class is the '
            'background, name it `background` in the labels'
        )
    return Scored(len(labels), first, activation, named), '; '.join(guesses)


def _dominant_column(blank: NDArray[Any], activation: Activation | None) -> int | None:
    """Return the column that is high for most candidates, or None if there is none."""
    if not len(blank):
        return None
    medians = np.median(as_single(blank), axis=0)
    column = int(medians.argmax())
    if activation is Activation.SOFTMAX:
        # Only the differences between softmax logits are meaningful.
        return column if (blank.argmax(axis=1) == column).mean() > 0.5 else None
    limit = BACKGROUND_SCORE_MIN if activation is Activation.NONE else BACKGROUND_LOGIT_MIN
    return column if medians[column] > limit else None
