"""Evaluation of a detector on labelled views, using the code that the robots run."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from detector_training.views import IGNORED, NOTHING, Views
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.detection.detector import Detector, Thresholds
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import Color, InputKind, ModelTask, Spec

_DEFAULTS: dict[str, Any] = {each.name: each.default for each in INFERENCE_PARAMETERS}
THRESHOLDS = Thresholds(*(_DEFAULTS[key] for key in ('score_min', 'overlap_max', 'detections_max')))
# Minimum intersection over union for a box to match an object.
OVERLAP_MIN = 0.5


@value
class Score:
    """
    Quality metrics of a detector.

    :param recall: fraction of the objects that got a box with the correct label.
    :param precision: fraction of the boxes that are correct; duplicates count as wrong.
    :param found: fraction of objects found and labelled correctly, per distance range.
    :param misnamed: fraction of the found objects that have a wrong label.
    :param invented: false positives per image.
    :param edge_px: median box edge error in pixels, including objects cut off by the image border.
    """

    recall: float
    precision: float
    found: tuple[float, ...]
    misnamed: float
    invented: float
    edge_px: float


def score(path: Path, views: Views, ranges_m: Sequence[float]) -> Score:
    """
    Evaluate a detector on views.

    :param ranges_m: boundaries between the distance ranges.
    """
    detector = Detector(Spec(InputKind.IMAGE, str(path), (), task=ModelTask.DETECTION))
    counts = np.zeros((len(ranges_m) + 1, 2))
    misnamed, invented, boxes = 0, 0, 0
    errors: list[NDArray[np.floating]] = []
    for number, picture in enumerate(views.pictures):
        detector.preprocessor.write(pixels_of(picture, Color.RGB))
        found = detector.decode_boxes(detector.run(), THRESHOLDS)
        labels = views.labels[number]
        overlaps = overlaps_of(views.boxes[number][labels != NOTHING], found.corners)
        invented += int((overlaps.max(axis=0, initial=0.0) < OVERLAP_MIN).sum())
        boxes += len(found.corners)
        for thing, own in enumerate(overlaps):
            if labels[thing] == IGNORED:
                boxes -= int(own.max(initial=0.0) >= OVERLAP_MIN)
                continue
            near = int(np.searchsorted(ranges_m, views.distances_m[number, thing]))
            counts[near, 1] += 1
            if own.max(initial=0.0) >= OVERLAP_MIN:
                best = int(own.argmax())
                right = found.classes[best] == labels[thing]
                counts[near, 0] += right
                misnamed += not right
                errors.append(np.abs(found.corners[best] - views.boxes[number, thing]))
    hits, objects = counts.sum(axis=0).tolist()
    return Score(
        recall=hits / max(objects, 1),
        precision=hits / max(boxes, 1),
        found=tuple((counts[:, 0] / np.maximum(counts[:, 1], 1)).tolist()),
        misnamed=misnamed / max(len(errors), 1),
        invented=invented / len(views.pictures),
        edge_px=float(np.median(errors)) if errors else float('nan'),
    )


def overlaps_of(boxes: NDArray[np.floating], others: NDArray[np.floating]) -> NDArray[np.floating]:
    """Return the pairwise intersection over union of two sets of boxes, shape (n, m)."""
    low = np.maximum(boxes[:, None, :2], others[None, :, :2])
    high = np.minimum(boxes[:, None, 2:], others[None, :, 2:])
    common = np.maximum(high - low, 0.0).prod(axis=2)
    areas, other_areas = ((b[:, 2:] - b[:, :2]).prod(axis=1) for b in (boxes, others))
    return np.asarray(common / (areas[:, None] + other_areas - common))
