"""The layouts that have their boxes in one output, and their scores in another."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.detection.boxes import BoxEncoding, Form, find_encoding, grid_of
from swarm_consensus.inference.detection.heads import ListedBoxesHead, ScoredBoxesHead, as_single
from swarm_consensus.inference.detection.layout import (
    FINAL_MAX,
    AnswerLayout,
    ModelFacts,
    Output,
    are_scores,
    label_count_error,
)
from swarm_consensus.inference.errors import MissingSettingError, ModelError
from swarm_consensus.inference.labels import background_classes
from swarm_consensus.inference.metadata import IMAGENET, UNIT
from swarm_consensus.inference.shapes import format_shape
from swarm_consensus.inference.spec import Activation, DetectorKind

# A column is the background if its median on a blank image is above these. Sigmoid networks have
# logits of about -4 there; the logarithm of a softmax is just below 0.
BACKGROUND_LOGIT_MIN = -1.0
BACKGROUND_SCORE_MIN = 0.5
# With fewer candidates, the median does not identify the background.
CANDIDATES_MIN = 10
# The names that exporters give their outputs. Older exports of RF-DETR have no metadata.
RFDETR_OUTPUTS = ('dets', 'labels')
DETR_BOXES = 'pred_boxes'
TRANSFORMERS_OUTPUTS = (DETR_BOXES, 'logits')  # only a softmax has a spare column there
YOLO_BOXES = 'det_boxes'  # YOLOv6 and YOLOv7 with `--end2end`


def boxes_output(outputs: Sequence[Output]) -> Output | None:
    """Return the output that contains only boxes, or None if there is none."""
    found = [o for o in outputs if o.answer.ndim in (2, 3) and o.answer.shape[-1] == 4]
    found = [o for o in found if not o.is_named('raw_')] or found
    found = [o for o in found if o.is_named('box', 'dets')] or found
    return found[0] if found and len(outputs) > 1 else None


def separate_layout(boxes: Output, facts: ModelFacts) -> AnswerLayout | None:
    """
    Return the layout of a model with a separate box output, or None if none matches.

    :raises ModelError: a setting is missing, or the settings contradict the outputs.
    """
    if layout := _listed(boxes, facts):
        return layout
    if facts.wanted not in (DetectorKind.AUTO, DetectorKind.SSD, DetectorKind.DETR):
        return None
    tables = [
        o
        for o in facts.outputs
        if o is not boxes and o.answer.shape[:-1] == boxes.answer.shape[:-1]
    ]
    if not tables:
        return None
    scores = next((o for o in tables if o.is_named('score', 'logit', 'label')), tables[0])
    columns = scores.answer.shape[-1]
    counts = [columns, columns - 1]
    has_sigmoids = (facts.activation or facts.metadata.activation) is Activation.SIGMOID
    if facts.metadata.labels and len(facts.metadata.labels) in counts:
        counts = [len(facts.metadata.labels)]
    elif (boxes.name, scores.name) == TRANSFORMERS_OUTPUTS and has_sigmoids:
        counts = [columns]
    # The background may have a label, although the metadata has none for it.
    has_background = len(facts.labels) == columns and background_classes(facts.labels)
    is_shifted = counts == [columns - 1] and 0 in background_classes(facts.labels)
    if not facts.labels or len(facts.labels) not in counts and (not has_background or is_shifted):
        shown = f'output {scores.name!r} of shape {format_shape(scores.answer.shape)}'
        raise label_count_error(facts.labels, counts, f'by its {shown}')
    return _scored(boxes, scores, facts)


def _listed(boxes: Output, facts: ModelFacts) -> AnswerLayout | None:
    """Return the layout of final boxes, with their scores and classes in further outputs."""
    single = [o for o in facts.outputs if o.answer.shape == boxes.answer.shape[:-1]]
    classes = [o for o in single if o.is_named('class', 'label')]
    classes = classes or [o for o in single if o.answer.dtype.kind in 'iu']
    scores = [o for o in single if not any(o is each for each in classes)]
    scores = [o for o in scores if o.is_named('score')] or scores
    kind = DetectorKind.END_TO_END if boxes.name == YOLO_BOXES else DetectorKind.SSD
    if facts.wanted in (DetectorKind.END_TO_END, DetectorKind.SSD):
        kind = facts.wanted
    if len(classes) != 1 or len(scores) != 1 or facts.wanted not in (DetectorKind.AUTO, kind):
        return None
    counts = [o for o in facts.outputs if o.is_named('num') and o.answer.size == 1]
    # TensorFlow numbers classes from 1; 0 is the background.
    first = classes[0].is_named('detection_classes') and 0 not in background_classes(facts.labels)
    encoding = BoxEncoding(Form.CORNERS, None)
    if boxes.is_named('detection_boxes'):
        encoding = BoxEncoding(Form.CORNERS_Y_FIRST, True)
    return AnswerLayout(
        kind=kind,
        outputs=tuple(o.name for o in (boxes, scores[0], classes[0], *counts[:1])),
        batched=boxes.answer.ndim == 3,
        head=ListedBoxesHead(bool(counts), int(first)),
        encoding=encoding,
        suppressed=True,
        candidates=boxes.answer.shape[-2],
        pixels=UNIT if kind is DetectorKind.END_TO_END else None,
    )


def _scored(boxes: Output, scores: Output, facts: ModelFacts) -> AnswerLayout:
    batched = boxes.answer.ndim == 3
    table = boxes.answer[0] if batched else boxes.answer
    blank = scores.answer[0] if batched else scores.answer
    # Some exports include the activation in their graph, regardless of their configuration.
    are_logits = facts.wanted is DetectorKind.DETR
    are_logits |= facts.wanted is DetectorKind.AUTO and not are_scores(blank)
    is_rfdetr = (boxes.name, scores.name) == RFDETR_OUTPUTS
    activation = Activation.NONE
    if are_logits:
        known = facts.activation or facts.metadata.activation
        activation = known or (Activation.SIGMOID if is_rfdetr else _activation(blank, facts))
    grid = grid_of(len(table), *facts.size)
    # On a small blank image, all boxes of a DETR may be so large that they look like corners.
    is_centred = are_logits and (is_rfdetr or boxes.name == DETR_BOXES)
    forms = (Form.CENTRE,) if is_centred else (Form.CORNERS, Form.CENTRE)
    # Of the networks with sigmoids, RT-DETR takes pixels from 0 to 1, and Deformable DETR does not.
    is_imagenet = is_centred and (is_rfdetr or activation is Activation.SOFTMAX)
    return AnswerLayout(
        kind=DetectorKind.DETR if are_logits else DetectorKind.SSD,
        outputs=(boxes.name, scores.name),
        batched=batched,
        head=_head(blank, facts, activation),
        encoding=find_encoding(table, grid, *facts.size, forms),
        # Logits for thousands of anchors come from an SSD, whose boxes overlap.
        suppressed=are_logits and grid is None and len(table) <= FINAL_MAX,
        candidates=len(table),
        grid=grid,
        pixels=IMAGENET if is_imagenet else None,
    )


def _activation(blank: NDArray[Any], facts: ModelFacts) -> Activation:
    """
    Return the activation of logits that have no column for the background.

    :raises MissingSettingError: they may have one. DETR has C + 1 logits for a softmax, and RF-DETR
        has C + 1 for sigmoids.
    """
    dominant = _dominant_column(blank, Activation.SIGMOID)
    if blank.shape[1] == len(facts.labels) and dominant not in background_classes(facts.labels):
        return Activation.SIGMOID
    likely = ['sigmoid', 'softmax'] if dominant is None else ['softmax', 'sigmoid']
    raise MissingSettingError(
        f'the model does not say how its {blank.shape[1]} logits become scores. A blank image '
        f'suggests a {likely[0]}; DETR has a softmax, and RF-DETR sigmoids',
        'activation',
        likely,
    )


def _head(blank: NDArray[Any], facts: ModelFacts, activation: Activation) -> ScoredBoxesHead:
    """
    Find the columns of the labels. On a blank image, nearly all candidates are background.

    :param blank: [candidates, labels or labels + 1].
    :raises ModelError: the column of the background is unknown, or has the label of an object.
    """
    labels = facts.labels
    named = background_classes(labels)
    columns = blank.shape[1]
    if facts.metadata.activation and len(facts.metadata.labels) == len(labels):
        # The libraries that record both have their spare column last.
        return ScoredBoxesHead(len(labels), 0, activation, named)
    dominant = _dominant_column(blank, activation)
    first = 0
    if columns > len(labels) and 0 not in named and activation is not Activation.SIGMOID:
        # SSDs have the background first, and transformers last.
        if dominant not in (0, columns - 1):
            raise ModelError(
                f'it has {columns} scores for {len(labels)} labels, and a blank image does not '
                'show which is the background: add the missing label, or `background` in its '
                'position'
            )
        first = int(dominant == 0)
    label = -1 if dominant is None else dominant - first
    if 0 <= label < len(labels) and label not in named and len(blank) >= CANDIDATES_MIN:
        raise ModelError(
            f'most candidates on a blank image are {labels[label]!r} (class {label}), so that is '
            'the background: name it `background`, and check that the other labels are in their '
            'positions'
        )
    return ScoredBoxesHead(len(labels), first, activation, named)


def _dominant_column(blank: NDArray[Any], activation: Activation) -> int | None:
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
