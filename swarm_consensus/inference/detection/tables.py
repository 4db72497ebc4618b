"""
The layouts with a single output: a table that has a row or a column for each box.

The shape of a table allows several readings. Its values for a blank image, the metadata and the
graph rule out all but one, and that one says how many labels there must be.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum, auto
from itertools import takewhile
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.boxes import (
    FRACTION_MAX,
    BoxEncoding,
    Form,
    Grid,
    find_encoding,
    grid_of,
)
from swarm_consensus.inference.detection.heads import FinalBoxesHead, TableHead
from swarm_consensus.inference.detection.layout import (
    FINAL_MAX,
    AnswerLayout,
    ModelFacts,
    Output,
    are_scores,
    label_count_error,
)
from swarm_consensus.inference.errors import MissingSettingError, ModelError
from swarm_consensus.inference.metadata import RAW, UNIT
from swarm_consensus.inference.shapes import format_shape
from swarm_consensus.inference.spec import Activation, DetectorKind

BOX_COLUMNS = 4
FINAL_COLUMNS = 6
# Tasks whose candidates have extra values after the scores.
LONGER_TASKS = ('segment', 'pose')
# The masks of a segmentation are smaller than the input by this factor.
MASK_STRIDE = 4
# YOLOv6 writes 1 where the others have an objectness; a quantisation may round it.
ONE_MIN = 0.99
# With one class, its score is not trained. It stays near 0.98 in YOLOv5, and near 0.5 in YOLOv7.
YOLOV5_CLASS_SCORE_MIN = 0.9
# The name that YOLOv7 gives its output. YOLOv5 has `output0`.
YOLOV7_OUTPUT = 'output'


class _Content(Enum):
    """What a table has for each box."""

    SCORES = auto()  # box, a score for each class
    OBJECTNESS = auto()  # box, objectness, a score for each class
    FINAL = auto()  # box, score, class
    NUMBERED = auto()  # number of the image, box, class, score


@value
class _Reading:
    """
    One way to read a table.

    :param rows: the table for a blank image, with a row for each box.
    :param across: whether the model has a column for each box.
    """

    kind: DetectorKind
    content: _Content
    rows: NDArray[Any]
    across: bool = False
    grid: Grid | None = None

    @property
    def is_final(self) -> bool:
        return self.content in (_Content.FINAL, _Content.NUMBERED)

    @property
    def classes(self) -> int:
        """Return how many columns are left for the scores of classes."""
        return int(self.rows.shape[1]) - BOX_COLUMNS - (self.content is _Content.OBJECTNESS)


def table_layout(output: Output, facts: ModelFacts) -> AnswerLayout | None:
    """
    Return the layout of an output, or None if it is no table of a detector.

    :raises ModelError: several readings remain, or the settings contradict the only one.
    """
    if output.answer.ndim not in (2, 3) or output.answer.ndim == 3 and not len(output.answer):
        return None
    readings = list(_readings(output, facts))
    if not readings:
        return None
    shown = f'output {output.name!r} of shape {format_shape(output.answer.shape)}'
    if facts.wanted is DetectorKind.AUTO:
        readings = _narrowed(readings, output, facts)
    else:
        possible = ' or '.join(each.kind.value for each in _narrowed(readings, output, facts))
        readings = _likeliest_shape([each for each in readings if each.kind is facts.wanted])
        if not readings:
            raise ModelError(
                f'detector is {facts.wanted.value!r}, but {shown} has the layout {possible}: '
                'leave detector out'
            )
    is_unproven = readings[0].content is _Content.NUMBERED and not _is_from_yolov7(output)
    if facts.wanted is DetectorKind.AUTO and (len(readings) > 1 or is_unproven):
        raise MissingSettingError(
            f'the model does not show the layout of its {shown}. If it has one of those in '
            'docs/detectors.md, name it',
            'detector',
            [each.kind.value for each in readings],
        )
    reading = readings[0]
    if reading.is_final:
        return _final_layout(reading, output, facts)
    _check_labels(reading, facts, f'as a {reading.kind.value} with {shown}')
    return _candidates_layout(reading, output, facts)


def _readings(output: Output, facts: ModelFacts) -> Iterator[_Reading]:
    """Yield the readings that the shape and the values allow."""
    table = output.answer[0] if output.answer.ndim == 3 else output.answer
    if table.shape[1] > BOX_COLUMNS:
        yield from _row_readings(table, output.answer.ndim == 3, facts)
    # A table with a column for each box never has an objectness.
    if table.shape[0] > BOX_COLUMNS:
        grid = grid_of(table.shape[1], *facts.size)
        yield _Reading(DetectorKind.YOLOV8, _Content.SCORES, table.T, True, grid)


def _row_readings(rows: NDArray[Any], is_batched: bool, facts: ModelFacts) -> Iterator[_Reading]:
    count, columns = rows.shape
    grid = grid_of(count, *facts.size)
    is_longer = facts.metadata.task in LONGER_TASKS and columns > FINAL_COLUMNS
    is_longer |= columns == FINAL_COLUMNS + _mask_columns(facts)
    has_classes = columns >= FINAL_COLUMNS and _are_whole(rows[:, FINAL_COLUMNS - 1])
    # The quantised scores of a grid may all be 0, and so look like classes.
    if has_classes and count <= FINAL_MAX and (grid is None or facts.selects_boxes):
        if columns == FINAL_COLUMNS or is_longer:
            yield _Reading(DetectorKind.END_TO_END, _Content.FINAL, rows)
            if _are_fractions(rows[:, :BOX_COLUMNS]):
                yield _Reading(DetectorKind.RTDETR, _Content.FINAL, rows)
            return
        if columns == FINAL_COLUMNS + 1 and not is_batched and not rows[:, 0].any():
            yield _Reading(DetectorKind.YOLOV7, _Content.NUMBERED, rows)
            return
    if grid is None and count <= FINAL_MAX:
        if _are_fractions(rows[:, :BOX_COLUMNS]):
            yield _Reading(DetectorKind.RTDETR, _Content.SCORES, rows)
        return
    anchors = 0 if grid is None else grid.anchors
    has_offsets = anchors == 1 and _encoding(rows, grid, facts, Form.CELL).form is Form.CELL
    if anchors <= 1 and not has_offsets:
        yield _Reading(DetectorKind.YOLOV8, _Content.SCORES, rows, grid=grid)
    if columns < FINAL_COLUMNS:
        return
    kinds = [DetectorKind.YOLOX] if anchors == 1 else [DetectorKind.YOLOV5, DetectorKind.YOLOV7]
    if anchors <= 1 and not has_offsets and (rows[:, BOX_COLUMNS] >= ONE_MIN).all():
        kinds.append(DetectorKind.YOLOV6)
    for kind in kinds:
        yield _Reading(kind, _Content.OBJECTNESS, rows, grid=grid)


def _narrowed(readings: list[_Reading], output: Output, facts: ModelFacts) -> list[_Reading]:
    """Return the readings that remain after the conventions of the exporters."""
    readings = _likeliest_shape(readings)
    kinds = {each.kind for each in readings}
    if readings[0].content is _Content.FINAL:
        # Only RT-DETR writes its final boxes as fractions.
        return readings[-1:]
    if DetectorKind.YOLOV6 in kinds:
        return [each for each in readings if each.kind is DetectorKind.YOLOV6]
    if DetectorKind.YOLOV5 in kinds:
        is_yolov7 = _ignores_its_class_score(readings[-1], output, facts)
        other = DetectorKind.YOLOV5 if is_yolov7 else DetectorKind.YOLOV7
        readings = [each for each in readings if each.kind is not other]
    if len(readings) == 1:
        return readings
    if recorded := [each for each in readings if each.classes == len(facts.metadata.labels)]:
        return recorded
    # YOLOX decodes the size of a box with an exponential, and YOLOv8 with a softmax.
    if DetectorKind.YOLOX in kinds and 'Exp' in facts.head_operators(output.name):
        return [each for each in readings if each.kind is DetectorKind.YOLOX]
    return readings


def _likeliest_shape(readings: list[_Reading]) -> list[_Reading]:
    """Choose between rows and columns: final boxes, else the cells of a grid, else the longer."""

    def rank(reading: _Reading) -> tuple[bool, bool, int]:
        return reading.is_final, reading.grid is not None, len(reading.rows)

    best = max(map(rank, readings), default=None)
    return [each for each in readings if rank(each) == best]


def _ignores_its_class_score(reading: _Reading, output: Output, facts: ModelFacts) -> bool:
    """Return whether a model is a YOLOv7 with one class; with more it is read like YOLOv5."""
    if reading.classes != 1:
        return False
    is_named_like_yolov7 = output.name == YOLOV7_OUTPUT and not facts.metadata.labels
    return is_named_like_yolov7 or np.median(reading.rows[:, -1]) < YOLOV5_CLASS_SCORE_MIN


def _is_from_yolov7(output: Output) -> bool:
    """Return whether seven columns are in YOLOv7's order; without rows, only the name tells."""
    return bool(len(output.answer)) or output.name == YOLOV7_OUTPUT


def _check_labels(reading: _Reading, facts: ModelFacts, evidence: str) -> None:
    labels = len(facts.labels)
    classes = reading.classes
    further = _mask_columns(facts) or _keypoint_columns(reading, facts)
    if facts.metadata.task in LONGER_TASKS and (facts.metadata.labels or not further):
        classes = min(classes, len(facts.metadata.labels) or labels)
    else:
        classes -= further
    if not labels or labels != classes:
        raise label_count_error(facts.labels, [classes], evidence)


def _mask_columns(facts: ModelFacts) -> int:
    """Return how many values of a box are the weights of the masks in another output."""
    size = tuple(side // MASK_STRIDE for side in facts.size)
    return next((o.answer.shape[1] for o in facts.outputs if o.answer.shape[2:] == size), 0)


def _keypoint_columns(reading: _Reading, facts: ModelFacts) -> int:
    """Return how many columns follow the scores, if they begin with a position in pixels."""
    columns = reading.rows.T[-reading.classes :]
    scores = sum(1 for _ in takewhile(are_scores, columns))
    has_keypoints = 0 < scores < len(columns) and columns[scores].max() > facts.size[1] / 2
    return len(columns) - scores if has_keypoints else 0


def _final_layout(reading: _Reading, output: Output, facts: ModelFacts) -> AnswerLayout:
    head = FinalBoxesHead()
    # Pixel boxes are corners, even though YOLO26 inverts some low-scoring boxes.
    encoding = BoxEncoding(Form.CORNERS)
    if reading.content is _Content.NUMBERED:
        head = FinalBoxesHead(box_column=1, score_column=6)
    elif _are_fractions(reading.rows[:, :BOX_COLUMNS]):
        encoding = _encoding(reading.rows, None, facts)
    is_rtdetr = encoding.fractions
    return AnswerLayout(
        kind=DetectorKind.RTDETR if is_rtdetr else reading.kind,
        outputs=(output.name,),
        batched=output.answer.ndim == 3,
        head=head,
        encoding=encoding,
        suppressed=True,
        candidates=len(reading.rows),
        pixels=UNIT,
    )


def _candidates_layout(reading: _Reading, output: Output, facts: ModelFacts) -> AnswerLayout:
    kind = reading.kind
    labels = len(facts.labels)
    has_fifth = reading.content is _Content.OBJECTNESS
    first = BOX_COLUMNS + has_fifth
    scores = reading.rows[:, BOX_COLUMNS : first + labels]
    activation = Activation.NONE
    if not are_scores(scores):
        if facts.activation is not Activation.SIGMOID:
            raise MissingSettingError(
                f'its scores are outside 0 to 1 (from {np.nanmin(scores):.3g} to '
                f'{np.nanmax(scores):.3g}). Export it with its last Sigmoid, or say that they are '
                'logits',
                'activation',
                ['sigmoid'],
            )
        activation = Activation.SIGMOID
    is_objectness_alone = kind is DetectorKind.YOLOV7 and labels == 1
    head = TableHead(
        labels=labels,
        across=reading.across,
        first=BOX_COLUMNS if is_objectness_alone else first,
        objectness=has_fifth and kind is not DetectorKind.YOLOV6 and not is_objectness_alone,
        activation=activation,
        multi_label=facts.metadata.multi_label,
    )
    more = [Form.CELL] if kind is DetectorKind.YOLOX else []
    return AnswerLayout(
        kind=kind,
        outputs=(output.name,),
        batched=output.answer.ndim == 3,
        head=head,
        encoding=_encoding(reading.rows, reading.grid, facts, *more),
        suppressed=kind is DetectorKind.RTDETR,
        candidates=len(reading.rows),
        grid=reading.grid,
        pixels=RAW if kind is DetectorKind.YOLOX else UNIT,
    )


def _encoding(rows: NDArray[Any], grid: Grid | None, facts: ModelFacts, *more: Form) -> BoxEncoding:
    forms: Sequence[Form] = (Form.CORNERS, Form.CENTRE, *more)
    return find_encoding(rows[:, :BOX_COLUMNS], grid, *facts.size, tuple(forms))


def _are_whole(numbers: NDArray[Any]) -> bool:
    return bool((numbers == np.rint(numbers)).all())


def _are_fractions(boxes: NDArray[Any]) -> bool:
    return bool(boxes.any() and np.abs(boxes).max() <= FRACTION_MAX)
