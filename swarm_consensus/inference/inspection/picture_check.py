"""Describes what a model sees in one image file, for `swarm check --picture`."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.detection.detector import Thresholds
from swarm_consensus.inference.likelihood import rule_for
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import Spec
from swarm_consensus.inference.subjects.presence import steady_belief

# Maximum number of classifier labels to show.
LABELS_TOLD_MAX = 3
# A 14-bit sensor uses at most this share of the 16-bit range.
NARROW_SHARE = 0.25
# A smaller `std` was chosen for images with a narrow range.
USUAL_STD_MIN = 0.1


def describe_results(
    network: Network,
    picture: bytes,
    temperature: float,
    thresholds: Thresholds,
    sighting_score: float,
) -> list[str]:
    """
    Run a model on an image and return one line per result.

    :param picture: contents of an image file.
    :param temperature: of the beliefs.
    :param thresholds: used only by a detector.
    :param sighting_score: used only by a detector with `detect`.
    :raises FrameError: the image is invalid for this model.
    :raises NonFiniteOutputError: the output contains NaN or infinity.
    :raises InvalidOutputError: the output is not of the declared kind.
    """
    preprocessor = network.preprocessor
    if not isinstance(preprocessor, ImagePreprocessor):
        return []
    pixels = decode_file(picture, network.spec.image_pixels_max)
    preprocessor.write(pixels)
    spec = network.spec
    if isinstance(network, Regressor):
        measured = network.measure(network.run())
        rows = zip(spec.numbers, measured.values, measured.deviations, strict=True)
        return [f'{name} = {number:g}, deviation {error:g}' for name, number, error in rows]
    if isinstance(network, LoadedModel):
        rule = rule_for(spec, temperature)
        return _likeliest(rule.apply(network.run()), spec)[:LABELS_TOLD_MAX]
    answers = network.run()
    boxes = network.decode_boxes(answers, thresholds)
    labels = spec.labels
    lines = [
        f'{format_confidence(score)} {labels[number]}, '
        f'pixels {left:.0f}, {top:.0f} to {right:.0f}, {bottom:.0f}'
        for (left, top, right, bottom), score, number in zip(
            boxes.corners, boxes.scores, boxes.classes, strict=True
        )
    ]
    if boxes.refused:
        lines.append(f'{boxes.refused} boxes not used: {boxes.reason}')
    lines = lines or [f'nothing with a score above {thresholds.score_min:g}']
    fault = CameraCheck(needs_detail=True).check(pixels, now_s=0.0)
    for subject, score in network.best_scores(answers).items():
        belief = _likeliest(np.array(steady_belief(score, sighting_score)), spec)[0]
        doubt = f', but a camera that {fault.value} gives no evidence of absence' if fault else ''
        lines.append(f'{belief} for {subject}{doubt}')
    return lines


def _likeliest(log_likelihood: NDArray[np.float32], spec: Spec) -> list[str]:
    """Return each answer with its probability, the likeliest first."""
    shares = np.exp(log_likelihood)
    shares /= shares.sum()
    return [f'{format_confidence(shares[n])} {spec.answers[n]}' for n in np.argsort(-shares)]


def narrow_range_warning(spec: Spec, picture: bytes) -> str:
    """
    Return a warning if a 16-bit image would reach the model almost without contrast, or ''.

    :raises FrameError: the image is invalid.
    """
    is_scaled = spec.stretch_range or spec.scale or min(spec.std, default=1.0) < USUAL_STD_MIN
    if is_scaled or not spec.input.is_picture:
        return ''
    stored = decode_file(picture, spec.image_pixels_max).stored
    if stored.dtype != np.uint16:
        return ''
    # A thermal sensor has dead and hot pixels.
    low, high = np.percentile(stored, (1, 99))
    share = (high - low) / np.iinfo(np.uint16).max
    if share >= NARROW_SHARE:
        return ''
    return (
        f'the 16-bit image has values from {low:.0f} to {high:.0f}, {share:.1%} of its range, so '
        'the model sees little contrast. Unless it was trained on such values, set '
        '`stretch_range: true`; `stretch_limits` fixes the values of black and white'
    )
