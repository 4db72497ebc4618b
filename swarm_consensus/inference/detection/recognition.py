"""
Recognition of a detector's output layout from output shapes and names, model metadata and the
number of labels.

The values of a first run only determine how boxes and scores are encoded within a layout.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.boxes import (
    BoxEncoding,
    Form,
    Grid,
    find_encoding,
    grid_of,
)
from swarm_consensus.inference.detection.heads import (
    SCORE_TOLERANCE,
    FinalBoxesHead,
    Head,
    ListedBoxesHead,
    ScoredBoxesHead,
    TableHead,
    as_single,
)
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.inspection.kinds import Kind, Port, guess_by_outputs
from swarm_consensus.inference.labels import background_classes
from swarm_consensus.inference.metadata import TURNED_TASK, Metadata
from swarm_consensus.inference.shapes import format_shape
from swarm_consensus.inference.spec import Activation, DetectorKind

# A column is the background if its median on a blank image is above these. Sigmoid networks have
# logits of about -4 there; the logarithm of a softmax is just below 0.
BACKGROUND_LOGIT_MIN = -1.0
BACKGROUND_SCORE_MIN = 0.5
# With fewer candidates, the median does not identify the background.
CANDIDATES_MIN = 10

# An output with more boxes than this has not been suppressed yet.
FINAL_MAX = 1000
FINAL_COLUMNS = 6
# Layouts by network name in the metadata, for ambiguous output shapes.
NETWORKS = {
    'yolov10': DetectorKind.END_TO_END,
    'yolo26': DetectorKind.END_TO_END,
    'rtdetr': DetectorKind.RTDETR,
    'rt-detr': DetectorKind.RTDETR,
    'yolov5': DetectorKind.YOLOV5,
    'yolox': DetectorKind.YOLOX,
}
# Tasks whose candidates have extra values after the scores.
LONGER_TASKS = ('segment', 'pose')
# The names that RF-DETR gives its boxes and logits; older exports have no metadata.
RFDETR_OUTPUTS = ('dets', 'labels')


def find_scoring(
    blank: NDArray[Any], labels: Sequence[str], activation: Activation | None
) -> tuple[ScoredBoxesHead, str]:
    """
    Return the head for an output of class scores, and any guesses made, or ''.

    Shapes are ambiguous: DETR has C + 1 logits for a softmax, and RF-DETR has C + 1 for sigmoids.
    Without metadata, the output for a blank image decides, because nearly all its candidates are
    background. A softmax must put them into one column, whereas sigmoids are low in all columns.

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
    return ScoredBoxesHead(len(labels), first, activation, named), '; '.join(guesses)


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


@value
class Output:
    """A named output from the network's first run."""

    name: str
    answer: NDArray[Any]


@value
class AnswerLayout:
    """
    Description of how to decode a detector's outputs.

    :param outputs: names of the outputs that `head` needs, in order.
    :param batched: whether the outputs have a batch axis.
    :param encoding: box encoding.
    :param suppressed: whether the network already returns only one box per object.
    :param candidates: number of boxes before filtering.
    :param grid: grid cells of the candidates; None if there is no grid.
    :param imagenet: whether such networks are trained with ImageNet's mean and standard deviation.
    :param guess: what was guessed and how to confirm it; '' if nothing was.
    """

    kind: DetectorKind
    outputs: tuple[str, ...]
    batched: bool
    head: Head
    encoding: BoxEncoding
    suppressed: bool
    candidates: int
    grid: Grid | None = None
    imagenet: bool = False
    guess: str = ''


@value
class _Fit:
    """
    A layout that matches an output's shape.

    :param labels: number of labels that it implies; 0 means any.
    """

    kind: DetectorKind
    labels: int
    across: bool


def recognise(
    outputs: Sequence[Output],
    wanted: DetectorKind,
    labels: Sequence[str],
    metadata: Metadata,
    height: int,
    width: int,
) -> AnswerLayout:
    """
    Find the layout of a network's outputs.

    :param wanted: the layout that the user declares.
    :param metadata: model metadata, including any activation that the user declares.
    :param height: height of the network input in px; `width` is its width.
    :raises ModelError: no layout or several layouts match; the message suggests a fix.
    """
    if metadata.task == TURNED_TASK:
        raise ModelError('the model outputs rotated boxes: use one with axis-aligned boxes')
    known: list[int] = []
    boxes = _boxes(outputs)
    if boxes is not None:
        layout = _set_of_outputs(
            boxes, outputs, wanted, labels=labels, metadata=metadata, height=height, width=width
        )
        if layout is not None:
            return layout
        scores = _scores(boxes, outputs)
        known = [count for o in scores for count in (o.answer.shape[-1], o.answer.shape[-1] - 1)]
    for output in outputs:
        if output.answer.ndim not in (2, 3) or boxes is not None:
            continue
        longer = metadata.task in LONGER_TASKS
        fits = list(_fits(output.answer.shape[-2:], height, width, longer))
        # Assume that there are more candidates than values per candidate.
        upright = output.answer.shape[-2] > output.answer.shape[-1]
        known += [fit.labels for fit in fits if fit.labels and fit.across is not upright]
        fits = [fit for fit in fits if _suits(fit, wanted, len(labels), longer)]
        if fits:
            fit = _only_one(fits, output, metadata)
            return _table(
                fit, output, labels=len(labels), metadata=metadata, height=height, width=width
            )
    other_kind = _other_kind(outputs, metadata, height, width)
    raise ModelError(other_kind or _no_layout(outputs, wanted, labels, known))


def _fits(shape: Sequence[int], height: int, width: int, longer: bool) -> Iterator[_Fit]:
    """
    Yield the layouts that match a table's shape, for any number of labels.

    :param longer: whether candidates have extra values after the scores.
    """
    for across in (False, True):
        candidates, columns = reversed(shape) if across else shape
        if columns < 5 or (longer and columns > candidates):
            continue
        grid = grid_of(candidates, height, width)
        anchors = 0 if grid is None else grid.anchors
        if across:
            # Objectness occurs only in tables with candidates as rows.
            yield _Fit(DetectorKind.YOLOV8, columns - 4, across)
            continue
        more = longer and columns > FINAL_COLUMNS
        if candidates <= FINAL_MAX and (columns == FINAL_COLUMNS or more):
            yield _Fit(DetectorKind.END_TO_END, 0, across)
        if grid is None and candidates <= FINAL_MAX:
            if not more:
                yield _Fit(DetectorKind.RTDETR, columns - 4, across)
            continue
        if anchors <= 1:
            yield _Fit(DetectorKind.YOLOV8, columns - 4, across)
        if columns > 5:
            kind = DetectorKind.YOLOX if anchors == 1 else DetectorKind.YOLOV5
            yield _Fit(kind, columns - 5, across)


def _suits(fit: _Fit, wanted: DetectorKind, labels: int, longer: bool) -> bool:
    if not labels or wanted not in (DetectorKind.AUTO, fit.kind):
        return False
    return fit.labels in (0, labels) or (longer and fit.labels > labels)


def _only_one(fits: list[_Fit], output: Output, metadata: Metadata) -> _Fit:
    """Use the metadata to choose between layouts that match the same shape."""
    kinds = {fit.kind for fit in fits}
    if len(kinds) > 1:
        said = {kind for name, kind in NETWORKS.items() if name in metadata.network}
        if metadata.final or (DetectorKind.RTDETR in said and _ends_in_classes(output.answer)):
            said = {DetectorKind.END_TO_END}
        if len(kinds & said) != 1:
            lines = ' or '.join(f'`detector: {kind.value}`' for kind in sorted(kinds, key=_order))
            raise ModelError(
                f'output {output.name!r} of the model has shape '
                f'{format_shape(output.answer.shape)}, which more than one layout of a detector '
                f'has, and the file does not say which: add {lines}'
            )
        fits = [fit for fit in fits if fit.kind in said]
    return fits[0]


def _ends_in_classes(answer: NDArray[Any]) -> bool:
    """Return whether the last column is all integers, which scores never are."""
    return bool((answer[..., -1] == np.rint(answer[..., -1])).all())


def _order(kind: DetectorKind) -> int:
    return list(DetectorKind).index(kind)


def _table(
    fit: _Fit, output: Output, labels: int, metadata: Metadata, height: int, width: int
) -> AnswerLayout:
    table = output.answer[0] if output.answer.ndim == 3 else output.answer
    kind = fit.kind
    head: Head = FinalBoxesHead()
    grid = None
    if kind is DetectorKind.END_TO_END:
        encoding = BoxEncoding(Form.CORNERS)
        if table[:, :4].any():
            forms: tuple[Form, ...] = (Form.CORNERS, Form.CENTRE)
            encoding = find_encoding(table[:, :4], None, height, width, forms)
        if encoding.fractions:
            # Newer RT-DETR exports write their final boxes this way.
            kind = DetectorKind.RTDETR
        else:
            # Pixel boxes are corners, even though YOLO26 inverts some low-scoring boxes.
            encoding = BoxEncoding(Form.CORNERS)
    else:
        objectness = fit.kind in (DetectorKind.YOLOV5, DetectorKind.YOLOX)
        rows = table.T if fit.across else table
        scores = rows[:, 4 : 4 + objectness + labels]
        activation = Activation.SIGMOID if _are_logits(scores) else Activation.NONE
        head = TableHead(labels, fit.across, objectness, activation, metadata.multi_label)
        grid = grid_of(len(rows), height, width)
        forms = (Form.CORNERS, Form.CENTRE)
        if fit.kind is DetectorKind.YOLOX:
            forms += (Form.CELL,)
        encoding = find_encoding(rows[:, :4], grid, height, width, forms)
    return AnswerLayout(
        kind=kind,
        outputs=(output.name,),
        batched=output.answer.ndim == 3,
        head=head,
        encoding=encoding,
        suppressed=kind in (DetectorKind.END_TO_END, DetectorKind.RTDETR),
        candidates=table.shape[1] if fit.across else len(table),
        grid=grid,
    )


# -- boxes and scores in separate outputs ----------------------------------------------------------


def _boxes(outputs: Sequence[Output]) -> Output | None:
    """Return the output that contains only boxes, or None if there is none."""
    found = [o for o in outputs if o.answer.ndim in (2, 3) and o.answer.shape[-1] == 4]
    found = [o for o in found if _named(o, 'box', 'dets')] or found
    return found[0] if found and len(outputs) > 1 else None


def _scores(boxes: Output, outputs: Sequence[Output]) -> list[Output]:
    """Return the outputs that have a row of numbers for each box."""
    shape = boxes.answer.shape[:-1]
    return [o for o in outputs if o is not boxes and o.answer.shape[:-1] == shape]


def _are_logits(numbers: NDArray[Any]) -> bool:
    """Return whether any value is outside the score range 0..1."""
    low = numbers.min(initial=0.0)
    high = numbers.max(initial=0.0)
    return bool(low < -SCORE_TOLERANCE or high > 1.0 + SCORE_TOLERANCE)


def _set_of_outputs(
    boxes: Output,
    outputs: Sequence[Output],
    wanted: DetectorKind,
    labels: Sequence[str],
    metadata: Metadata,
    height: int,
    width: int,
) -> AnswerLayout | None:
    """Return the layout of a model with a separate box output, or None if none matches."""
    if not labels or wanted not in (DetectorKind.AUTO, DetectorKind.SSD, DetectorKind.DETR):
        return None
    scores = _scores(boxes, outputs)
    scores = [o for o in scores if o.answer.shape[-1] - len(labels) in (0, 1)]
    if scores:
        raw = wanted is DetectorKind.DETR
        raw |= wanted is DetectorKind.AUTO and _are_logits(scores[0].answer)
        return _scored(
            boxes,
            scores=scores[0],
            labels=labels,
            raw=raw,
            metadata=metadata,
            height=height,
            width=width,
        )
    single = [o for o in outputs if o.answer.shape == boxes.answer.shape[:-1]]
    classes = [o for o in single if _named(o, 'class', 'label') or o.answer.dtype.kind in 'iu']
    certain = [o for o in single if o not in classes]
    if len(classes) != 1 or len(certain) != 1:
        return None
    counts = [o for o in outputs if _named(o, 'num') and o.answer.size == 1]
    first = _named(classes[0], 'detection_classes') and 0 not in background_classes(labels)
    y_first = _named(boxes, 'detection_boxes')
    return AnswerLayout(
        kind=DetectorKind.SSD,
        outputs=tuple(o.name for o in (boxes, certain[0], classes[0], *counts[:1])),
        batched=boxes.answer.ndim == 3,
        # TensorFlow numbers classes from 1; 0 is the background.
        head=ListedBoxesHead(bool(counts), int(first)),
        encoding=BoxEncoding(Form.CORNERS_Y_FIRST, True)
        if y_first
        else BoxEncoding(Form.CORNERS, None),
        suppressed=True,
        candidates=boxes.answer.shape[-2],
    )


def _named(output: Output, *words: str) -> bool:
    return any(word in output.name.lower() for word in words)


def _scored(
    boxes: Output,
    scores: Output,
    labels: Sequence[str],
    raw: bool,
    metadata: Metadata,
    height: int,
    width: int,
) -> AnswerLayout:
    batched = boxes.answer.ndim == 3
    table = boxes.answer[0] if batched else boxes.answer
    blank = scores.answer[0] if batched else scores.answer
    # Some exports include the activation in their graph, regardless of their configuration.
    head, guess = find_scoring(blank, labels, metadata.activation if raw else Activation.NONE)
    rfdetr = (boxes.name, scores.name) == RFDETR_OUTPUTS
    spare = blank.shape[-1] > len(labels)
    grid = grid_of(len(table), height, width)
    # On a small blank image, all boxes of a DETR may be so large that they look like corners.
    is_centred = raw and (rfdetr or boxes.name == 'pred_boxes')
    forms = (Form.CENTRE,) if is_centred else (Form.CORNERS, Form.CENTRE)
    return AnswerLayout(
        kind=DetectorKind.DETR if raw else DetectorKind.SSD,
        outputs=(boxes.name, scores.name),
        batched=batched,
        head=head,
        encoding=find_encoding(table, grid, height, width, forms),
        # Logits for thousands of anchors come from an SSD, whose boxes overlap.
        suppressed=raw and grid is None and len(table) <= FINAL_MAX,
        candidates=len(table),
        grid=grid,
        imagenet=raw and (spare or rfdetr or head.activation is Activation.SOFTMAX),
        guess=guess,
    )


def _other_kind(outputs: Sequence[Output], metadata: Metadata, height: int, width: int) -> str:
    """Return the message for a model without a known layout if it is no detector, otherwise ''."""
    ports = [Port(output.name, output.answer.shape) for output in outputs]
    guess = guess_by_outputs(ports, 0, metadata.task, (height, width))
    if guess is not None:
        return '' if guess.kind is Kind.DETECTOR else guess.refusal('the model')
    if len(ports) == 1 and len(ports[0].shape) <= 2 and ports[0].length:
        return (
            f'the model looks like a classifier (output {ports[0]}), not a detector: set '
            '`subject` in place of `task: detection`'
        )
    return ''


def _no_layout(
    outputs: Sequence[Output], wanted: DetectorKind, labels: Sequence[str], known: list[int]
) -> str:
    """Return why no layout fits, and what to change."""
    shapes = ', '.join(f'{o.name} {format_shape(o.answer.shape)}' for o in outputs)
    counts = ' or '.join(str(count) for count in dict.fromkeys(known) if count > 0)
    if not labels:
        many = f'its {counts} labels' if counts else 'its labels'
        return (
            f'labels is empty, and the model does not name them: give {many} in the order of its '
            f'classes, or a labels_file (outputs: {shapes})'
        )
    if wanted is not DetectorKind.AUTO:
        return (
            f'detector is {wanted.value!r}, but with {len(labels)} labels no output of the model '
            f'has that layout ({shapes}): leave detector out, or give as many labels as the model '
            f'has classes{f", {counts}" if counts else ""}'
        )
    hint = f'; by their shape there are {counts}' if counts else ''
    return (
        f'with {len(labels)} labels the outputs of the model ({shapes}) have no layout of a '
        f'detector that is known: give as many labels as the model has classes{hint}, or export '
        'it with one of the layouts in docs/detectors.md'
    )
