"""
Runs an exported model as a robot does, and compares its results with those of its exporter.

test/support/export_common.py describes the directory of an export.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
import json
from pathlib import Path
import shutil
from typing import Any

import numpy as np
import onnx
from PIL import Image

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.detection.detector import Detector, Thresholds
from swarm_consensus.inference.labels import distinct
from swarm_consensus.inference.likelihood import rule_for
from swarm_consensus.inference.loading import Network, load
from swarm_consensus.inference.settings import INFERENCE_PARAMETERS
from swarm_consensus.inference.spec import spec_from

BOX_TOLERANCE_PX, SCORE_TOLERANCE = 1.0, 0.01
# A comparison of fewer boxes shows too little.
BOXES_MIN = 5
DEFAULTS = {each.name: each.default for each in INFERENCE_PARAMETERS}
THRESHOLDS = Thresholds(DEFAULTS['score_min'], DEFAULTS['overlap_max'], DEFAULTS['detections_max'])


@dataclass(frozen=True, slots=True)
class Agreement:
    """The number of compared boxes or probabilities, and their largest differences."""

    count: int
    distance_px: float
    score: float

    def __str__(self) -> str:
        return f'{self.count} results within {self.distance_px:.2f} px and {self.score:.4f}'


class Export:
    """A model.onnx, with the labels and the results of the tool that exported it."""

    def __init__(self, directory: Path) -> None:
        expected = json.loads((directory / 'expected.json').read_text())
        self.directory = directory
        self.model = directory / 'model.onnx'
        self.tool: str = expected['tool']
        self.labels: list[str] = expected['labels']
        self.results: dict[str, list[Any]] = expected['results']
        rows = (row for image in self.results.values() for row in image)
        self.is_classifier = any(isinstance(row, float) for row in rows)

    def stripped(self, directory: Path) -> Path:
        """Copy the model without its metadata and the files beside it, and return the copy."""
        directory.mkdir(exist_ok=True)
        model = onnx.load(self.model, load_external_data=False)
        del model.metadata_props[:]
        onnx.save(model, directory / self.model.name)
        for weights in self.directory.glob('*.data'):
            shutil.copyfile(weights, directory / weights.name)
        return directory / self.model.name

    def load(
        self, model: Path, settings: Mapping[str, Any], labels: Sequence[str] | None, scratch: Path
    ) -> Network:
        """
        Load the model, or a copy of it, from a swarm.yaml in the directory `scratch`.

        :param labels: lines of the label file; None gives no file.
        :raises SwarmFileError: the file is refused.
        :raises ModelError: the model is refused.
        """
        label_file = {}
        if labels is not None:
            (scratch / 'names.txt').write_text(''.join(f'{label}\n' for label in labels))
            label_file = {'labels_file': 'names.txt'}
        entry = {'model': str(model), **settings}
        swarm: dict[str, Any] = {'swarm': 'real', 'robots': 1}
        if self.is_classifier:
            swarm['inference'] = [{'subject': 'thing', **entry}]
            swarm['subjects'] = {'thing': label_file}
        else:
            swarm['inference'] = [{'task': 'detection', **entry, **label_file}]
        (scratch / 'swarm.yaml').write_text(json.dumps(swarm))
        nodes = compose(load_swarm(scratch / 'swarm.yaml'))
        (node,) = (each for each in nodes if each.executable == 'inference_node')
        return load(spec_from({**DEFAULTS, **node.parameters, 'warm_up_runs': 1}))

    def compare(self, network: Network) -> Agreement:
        """Assert that the network gives the exporter's results on each image."""
        differences = []
        for name, expected in self.results.items():
            photo = self.directory.parent / name
            pixels = decode_file(photo.read_bytes(), network.spec.image_pixels_max)
            network.preprocessor.write(pixels)
            if isinstance(network, Detector):
                differences += _box_differences(network, expected, photo)
            else:
                differences += _probability_differences(network, self.labels, expected, photo)
        assert len(differences) >= BOXES_MIN, f'only {len(differences)} boxes were compared'
        return Agreement(len(differences), *np.max(differences, axis=0))


def wrong_label_lists(labels: Sequence[str]) -> dict[str, list[str]]:
    """Return the lists with one line too many or too few, by their fault."""
    lists = {
        'one appended': [*labels, 'extra'],
        'background in front': ['background', *labels],
        'last missing': list(labels[:-1]),
        'first missing': list(labels[1:]),
    }
    return {fault: lines for fault, lines in lists.items() if lines}


def _box_differences(
    detector: Detector, expected: list[Any], photo: Path
) -> list[tuple[float, float]]:
    """Pair our boxes with the exporter's, and return each difference in pixels and in score."""
    with Image.open(photo) as image:
        size = image.size * 2
    clipped = [(label, score, np.clip(box, 0, size)) for label, score, box in expected]
    # We drop a box that lies wholly in the padding.
    theirs = [row for row in clipped if (row[2][2:] > row[2][:2]).all()]
    boxes = detector.decode_boxes(detector.run(), THRESHOLDS)
    differences = []
    for corners, score, number in zip(boxes.corners, boxes.scores, boxes.classes, strict=True):
        label = detector.spec.labels[number]
        ours = f'{photo.name}: our {label} {score:.3f} at {corners.round(1)}'
        errors = {
            index: (float(np.abs(box - corners).max()), abs(their_score - float(score)))
            for index, (their_label, their_score, box) in enumerate(theirs)
            if their_label == label
        }
        assert errors, f'{ours} has no counterpart with that label'
        nearest = min(errors, key=lambda index: _share_of_tolerance(*errors[index]))
        match = theirs.pop(nearest)
        assert _share_of_tolerance(*errors[nearest]) <= 1, f'{ours} differs from {match}'
        differences.append(errors[nearest])
    missed = [row for row in theirs if row[1] > THRESHOLDS.score_min + SCORE_TOLERANCE]
    assert not missed, f'{photo.name}: we miss {len(missed)} boxes, such as {missed[0]}'
    return differences


def _share_of_tolerance(distance_px: float, score: float) -> float:
    return max(distance_px / BOX_TOLERANCE_PX, score / SCORE_TOLERANCE)


def _probability_differences(
    network: Network, labels: list[str], expected: list[float], photo: Path
) -> list[tuple[float, float]]:
    assert list(network.spec.labels) == distinct(labels), 'the labels differ'
    shares = np.exp(rule_for(network.spec, 1.0).apply(network.run()))
    differences = np.abs(shares / shares.sum() - expected)
    worst = f'{photo.name}: {labels[differences.argmax()]} differs by {differences.max():.3f}'
    assert differences.max() <= SCORE_TOLERANCE, worst
    return [(0.0, float(difference)) for difference in differences]
