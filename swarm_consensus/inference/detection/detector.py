"""A loaded detector with a recognised output layout."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.boxes import (
    Floats,
    Indices,
    box_feet,
    corners_of,
    suppress,
)
from swarm_consensus.inference.detection.class_count import check_class_count
from swarm_consensus.inference.detection.heads import FinalBoxesHead, ListedBoxesHead
from swarm_consensus.inference.detection.layout import AnswerLayout, ModelFacts, Output
from swarm_consensus.inference.detection.recognition import recognise
from swarm_consensus.inference.errors import (
    InvalidOutputError,
    ModelError,
    NonFiniteOutputError,
    describe_error,
)
from swarm_consensus.inference.exported import (
    describe_sources,
    find_metadata,
    with_normalisation,
    with_preprocessing,
    with_size,
)
from swarm_consensus.inference.inspection.trial_run import TrialRun, require_fine_scores
from swarm_consensus.inference.labels import published_classes
from swarm_consensus.inference.metadata import Metadata
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.session import MASK_INPUT, SIZE_INPUT, ModelInfo, OpenedModel
from swarm_consensus.inference.shapes import Axis, check_input_size, input_shape, picture_size
from swarm_consensus.inference.spec import Color, DetectorKind, Fit, Layout, Spec
from swarm_consensus.inference.subjects.questions import detected_classes
from swarm_consensus.inference.zones.yaml_keys import parse_polygons

# More candidates are too slow to compare and suggest that the threshold is too low.
CANDIDATES_MAX = 3000
_STRETCHING = (DetectorKind.RTDETR, DetectorKind.DETR, DetectorKind.SSD)


@value
class Thresholds:
    """
    Filter settings for the boxes of one image.

    :param score_min: boxes must score above this value.
    :param overlap_max: if two boxes of one class overlap more than this, only the better one is
        kept.
    :param detections_max: maximum number of boxes; the best are kept.
    """

    score_min: float
    overlap_max: float
    detections_max: int


# Weaker boxes are misses with any usual `sighting_score`. People in a crowd overlap much.
ZONE_SCORE_MIN = 0.05
_FOR_ZONES = Thresholds(ZONE_SCORE_MIN, overlap_max=0.6, detections_max=200)


@value
class Boxes:
    """
    Detections in one image, best first.

    :param corners: left, top, right and bottom in image pixels, [n, 4].
    :param scores: 0 to 1, [n].
    :param classes: label index of each box, [n].
    :param refused: number of invalid boxes, such as those outside the image.
    :param reason: why one of the boxes is invalid; '' if all are valid.
    """

    corners: Floats
    scores: NDArray[Any]
    classes: Indices
    refused: int = 0
    reason: str = ''


class Detector:
    """
    A loaded detector with its preprocessor.

    :param spec: declared settings; unset ones are taken from the model.
    :param content: as for `Model`.
    :raises ModelError: describes the problem and which parameter to change.
    :ivar spec: the fully resolved settings.
    :ivar published: the labels that detections can have.
    """

    def __init__(self, spec: Spec, content: bytes | None = None) -> None:
        opened = OpenedModel(spec, content)
        self._opened = opened
        source = opened.source
        metadata = find_metadata(opened.path, opened.properties, spec.task, not spec.labels)
        labels = spec.labels or metadata.labels
        # A config.json with another number of classes may belong to another model.
        if metadata.class_count not in (0, len(labels)):
            metadata = replace(metadata, activation=None)
        self._metadata = metadata
        declared = list(source.shape)
        self.batch = 1
        if len(declared) == 4 and isinstance(declared[0], int) and declared[0] > 1:
            self.batch = declared[0]
            declared[0] = 1
        sides = metadata.sides if self.batch == 1 and _size_is_free(spec, declared) else None
        spec = with_size(_with_channels(spec, declared), declared, metadata)
        shape = input_shape(spec, source.name, declared)
        whole = (shape[0] * self.batch, *shape[1:])
        check_input_size(source.name, whole)
        pictures = np.zeros(whole, opened.input_dtype)
        self._set_input(pictures, picture_size(spec, shape))
        require_fine_scores(opened)
        facts = ModelFacts(
            outputs=self._first_run(spec),
            wanted=spec.detector,
            activation=spec.activation,
            labels=labels,
            metadata=metadata,
            size=self._size,
            selects_boxes=opened.selects_boxes,
            head_operators=partial(_head_operators, opened),
        )
        layout = recognise(facts)
        self.layout = layout
        if spec.activation and getattr(layout.head, 'activation', None) is not spec.activation:
            raise ModelError(
                f'activation is for logits, but this {layout.kind.value} gives scores: remove it'
            )
        self._names = list(layout.outputs)
        spec = _as_trained(replace(spec, labels=labels), layout, metadata)
        metadata = with_normalisation(metadata, spec, opened, layout.pixels)
        self.spec = with_preprocessing(spec, metadata, opened.takes_bytes)
        # A grid of cells is only valid for one input size.
        self._sides = sides if layout.grid is None else None
        # Only the first image of a batch is used; the others stay empty.
        first = pictures[:1] if self.batch > 1 else pictures
        self.preprocessor = ImagePreprocessor(
            spec=self.spec,
            shape=shape,
            dtype=opened.input_dtype,
            brightest=metadata.pixels.brightest if metadata.pixels else 1.0,
            buffer=first,
            sides=self._sides,
        )
        span = self.preprocessor.span
        trial = TrialRun(opened, self._names, self._feed, span=span, runs=spec.warm_up_runs)
        self._check_trial(trial, facts)
        classes = published_classes(labels, spec.classes)
        self.published = [labels[number] for number in classes]
        self._is_published = np.isin(np.arange(len(labels)), classes)
        on_the_map = parse_polygons(spec.zones, 'zones')
        asked = detected_classes(labels, spec.detect)
        self._asked = {name: each for name, each in asked.items() if name not in on_the_map}
        self._image_zones = parse_polygons(spec.image_zones, 'image_zones')
        self._is_object = np.isin(np.arange(len(labels)), published_classes(labels, ()))
        self._info = opened.info(shape, ', '.join(self._names), trial.run_time_s, ())

    def _set_input(self, pictures: NDArray[Any], size: tuple[int, int]) -> None:
        """Feed this buffer from now on, with the other inputs that depend on its size."""
        others = self._opened.others
        self._size = size
        self._feed = {self._opened.source.name: pictures}
        if SIZE_INPUT in others:
            # Request boxes in input pixels, like those of other networks.
            self._feed[SIZE_INPUT] = np.array([size[::-1]] * self.batch, np.int64)
        if MASK_INPUT in others:
            # The mask may have a fixed size of its own. All ones marks every pixel as valid.
            axes = zip(others[MASK_INPUT], (self.batch, *size), strict=True)
            mask = [axis if isinstance(axis, int) else length for axis, length in axes]
            check_input_size(MASK_INPUT, mask)
            self._feed[MASK_INPUT] = np.ones(mask, np.int64)

    @property
    def info(self) -> ModelInfo:
        """Return the model information, with the current execution providers."""
        return self._opened.with_current_providers(self._info)

    @property
    def description(self) -> str:
        """Return a one-line description of how the model is interpreted."""
        height, width = self._size
        layout = self.layout
        spec = self.spec
        form = layout.encoding.form.value
        parts = [
            layout.kind.value,
            f'{len(spec.labels)} label{"s" if len(spec.labels) != 1 else ""}',
            f'{width}x{height} {spec.color.value} by {spec.fit.value}',
            f'{layout.candidates} candidates by {form}',
        ]
        if self.batch > 1:
            parts.append(f'batch of {self.batch}, of which one is used')
        if self._sides is not None:
            parts.append('input size follows the aspect ratio of the image')
        return ', '.join([*parts, *describe_sources(self._metadata)])

    def run(self) -> list[NDArray[Any]]:
        """
        Run the model on the preprocessor's buffer; the GIL is released meanwhile.

        :raises Exception: any onnxruntime error; see `describe_error`.
        """
        buffer = self.preprocessor.buffer
        if self._sides is not None and buffer is not self._feed[self._opened.source.name]:
            self._set_input(buffer, picture_size(self.spec, buffer.shape))
        answers = self._opened.run(self._names, self._feed)
        return [answer[0] for answer in answers] if self.layout.batched else answers

    def best_scores(self, answers: Sequence[NDArray[Any]]) -> dict[str, float]:
        """
        Return the best score of the labels of each subject in `detect`; 0 if there is no box.

        `classes` and the thresholds do not apply, since a hidden box would count as absence. With
        an `image_zone`, only the boxes that stand in it count. Subjects with a `zone` are left out.

        :raises NonFiniteOutputError: a score is NaN or infinity.
        :raises InvalidOutputError: see `Head.candidates`.
        """
        best = {
            subject: float(self.layout.head.label_scores(answers, classes).max(initial=0.0))
            for subject, classes in self._asked.items()
        }
        if not all(map(math.isfinite, best.values())):
            raise NonFiniteOutputError('the model answered with scores that are not numbers')
        if any(best[subject] > ZONE_SCORE_MIN for subject in self._image_zones):
            boxes = self.all_boxes(answers)
            feet = box_feet(boxes.corners, self.preprocessor.turns) / self.preprocessor.image_size
            for subject, corners in self._image_zones.items():
                # A box that the border of the image cuts ends exactly on a zone's edge there.
                is_inside = depth_inside(np.reshape(corners, (-1, 2)), feet) > -1e-6
                counts = is_inside & np.isin(boxes.classes, self._asked[subject])
                best[subject] = float(boxes.scores[counts].max(initial=0.0))
        return best

    def all_boxes(self, answers: Sequence[NDArray[Any]]) -> Boxes:
        """Return the boxes for zones: of all labels, and also weak ones; see `decode_boxes`."""
        return self._boxes(answers, _FOR_ZONES, self._is_object)

    def decode_boxes(self, answers: Sequence[NDArray[Any]], thresholds: Thresholds) -> Boxes:
        """
        Decode the boxes from the output for the most recent image.

        :raises NonFiniteOutputError: see `Head.candidates`.
        :raises InvalidOutputError: see `Head.candidates`.
        """
        return self._boxes(answers, thresholds, self._is_published)

    def _boxes(
        self, answers: Sequence[NDArray[Any]], thresholds: Thresholds, is_wanted: NDArray[np.bool_]
    ) -> Boxes:
        layout = self.layout
        candidates = layout.head.candidates(answers, thresholds.score_min)
        scores = candidates.scores
        classes = candidates.classes
        written = candidates.boxes
        rows = candidates.rows
        if not len(scores):
            return Boxes(np.empty((0, 4)), scores, classes)
        # Drop unwanted classes first, so that they do not count against the limits. Keep unlabelled
        # classes, which are reported below.
        unnamed = (classes < 0) | (classes >= len(is_wanted))
        keep = unnamed | is_wanted.take(classes, mode='clip')
        if not keep.all():
            scores = scores[keep]
            classes = classes[keep]
            written = written[keep]
            rows = rows[keep]
        if len(scores) > CANDIDATES_MAX:
            best = np.argpartition(-scores, CANDIDATES_MAX)[:CANDIDATES_MAX]
            scores = scores[best]
            classes = classes[best]
            written = written[best]
            rows = rows[best]
        corners = corners_of(written, layout.encoding, *self._size, layout.grid, rows)
        refused = 0
        reason = ''
        usable = np.isfinite(corners).all(axis=1)
        if not usable.all():
            refused = int((~usable).sum())
            reason = 'a box has sides that are not numbers'
        named = (classes >= 0) & (classes < len(self.spec.labels))
        if not named.all():
            refused += int((usable & ~named).sum())
            reason = (
                f'a box is of class {classes[~named][0]}, but there are {len(self.spec.labels)} '
                'labels, from class 0 on: give one for each class'
            )
            usable &= named
        if refused:
            scores = scores[usable]
            classes = classes[usable]
            corners = corners[usable]
        inside = np.ones(len(scores), np.bool_)
        if self._metadata.cut_first:
            corners, inside = self._to_image_pixels(corners)
            scores = scores[inside]
            classes = classes[inside]
            corners = corners[inside]
        if layout.suppressed:
            kept = np.argsort(-scores, kind='stable')[: thresholds.detections_max]
        else:
            kept = suppress(
                corners, scores, classes, thresholds.overlap_max, thresholds.detections_max
            )
        corners = corners[kept]
        if not self._metadata.cut_first:
            corners, inside = self._to_image_pixels(corners)
            kept = kept[inside]
            corners = corners[inside]
        if not inside.all():
            refused += int((~inside).sum())
            reason = reason or 'a box lies outside the image, or has no area'
        return Boxes(corners, scores[kept], classes[kept], refused, reason)

    def _to_image_pixels(self, corners: Floats) -> tuple[Floats, NDArray[np.bool_]]:
        """Map boxes to image pixels and clip them; also return a mask of non-empty boxes."""
        corners = self.preprocessor.placement.to_image(corners)
        # Compare in single precision, which is all that the network provides.
        single = corners.astype(np.float32)
        return corners, np.asarray((single[:, 2:] > single[:, :2]).all(axis=1))

    def _first_run(self, spec: Spec) -> list[Output]:
        """Run on zeros to find the output shapes and the box encoding."""
        known = [output.name for output in self._opened.session.get_outputs()]
        if spec.output and spec.output not in known:
            raise ModelError(
                f'output is {spec.output!r}, but model {spec.model} has no such output: leave it '
                f'out, or choose one of {", ".join(known)}'
            )
        names = [spec.output] if spec.output else known
        try:
            answers = self._opened.run(names, self._feed)
        except Exception as error:
            raise ModelError(
                f'model {spec.model} fails on an all-zero test input: {describe_error(error)}'
            ) from error
        return [
            Output(name, answer)
            for name, answer in zip(names, answers, strict=True)
            # Lists and mappings cannot be detector outputs.
            if isinstance(answer, np.ndarray) and answer.dtype.kind in 'fiu'
        ]

    def _check_trial(self, trial: TrialRun, facts: ModelFacts) -> None:
        """Raise ModelError if the labels do not fit the classes, or the model cannot see."""
        head = self.layout.head
        if isinstance(head, (FinalBoxesHead, ListedBoxesHead)):
            first_class = head.first_class if isinstance(head, ListedBoxesHead) else 0
            # RT-DETR and D-FINE, which take the size of the image, number the classes without gaps.
            may_have_gaps = self.layout.kind is DetectorKind.SSD and SIZE_INPUT not in self._feed
            check_class_count(facts, trial, first_class=first_class, may_have_gaps=may_have_gaps)
        try:
            trial.require_sight(self._all_scores, 'scores')
        except InvalidOutputError as error:
            raise ModelError(f'on a test image, {error}: check how it was exported') from error

    def _all_scores(self, outputs: Sequence[NDArray[Any]]) -> NDArray[Any]:
        """Return the scores of one trial run; NaN if they, or all their boxes, are not numbers."""
        answers = [output[0] for output in outputs] if self.layout.batched else outputs
        head = self.layout.head
        try:
            candidates = head.candidates(answers, 0.0)
        except NonFiniteOutputError:
            return np.array([np.nan])
        if len(candidates.boxes) and not np.isfinite(candidates.boxes).all(axis=1).any():
            return np.array([np.nan])
        return head.label_scores(answers, range(len(self.spec.labels)))


def _size_is_free(spec: Spec, declared: Sequence[Axis]) -> bool:
    """Return whether a channels-first input's size is fixed by neither model nor user."""
    fixed = spec.input_height or spec.input_width or spec.crop or 'fit' not in spec.auto
    return not fixed and [isinstance(axis, int) for axis in declared[-2:]] == [False, False]


def _with_channels(spec: Spec, declared: Sequence[Axis]) -> Spec:
    """Infer the colour format and axis order from the input shape."""
    if len(declared) != 4:
        return spec
    if spec.layout is Layout.NCHW and declared[1] not in (1, 3) and declared[3] in (1, 3):
        spec = replace(spec, layout=Layout.NHWC)
    channels_first = spec.layout is Layout.NCHW
    if 'color' in spec.auto and declared[1 if channels_first else 3] == 1:
        spec = replace(spec, color=Color.GRAY)
    return spec


def _as_trained(spec: Spec, layout: AnswerLayout, metadata: Metadata) -> Spec:
    """Fill in the geometry and the colours that are usual for this kind of network."""
    kind = layout.kind
    if 'fit' in spec.auto:
        # Networks without a grid use fixed anchor boxes or learned attention.
        if layout.grid is None and kind in _STRETCHING:
            fit = Fit.STRETCH
        elif kind is DetectorKind.YOLOX or metadata.pads_corner:
            fit = Fit.LETTERBOX_CORNER
        else:
            fit = Fit.LETTERBOX
        spec = replace(spec, fit=fit)
    if 'color' in spec.auto and kind is DetectorKind.YOLOX and spec.color is Color.RGB:
        spec = replace(spec, color=Color.BGR)
    return spec


def _head_operators(opened: OpenedModel, output: str) -> frozenset[str]:
    graph = opened.read_graph()
    return graph.head_operators(output) if graph else frozenset()
