"""Human-readable description of a model's results for one image."""

from __future__ import annotations

import numpy as np

from swarm_consensus.inference.compressed import decode
from swarm_consensus.inference.detection.detector import Thresholds
from swarm_consensus.inference.likelihood import LikelihoodRule
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.preprocess import ImagePreprocessor

# Maximum number of classifier labels to show.
LABELS_TOLD_MAX = 3


def look(network: Network, picture: bytes, temperature: float, thresholds: Thresholds) -> list[str]:
    """
    Run a model on an image and return one line per result.

    :param picture: JPEG or PNG.
    :param temperature: used only by a classifier.
    :param thresholds: used only by a detector.
    :raises FrameError: the image is invalid for this model.
    :raises NonFiniteOutputError: the output contains NaN or infinity.
    :raises InvalidOutputError: the output is not of the declared kind.
    """
    preprocessor = network.preprocessor
    if not isinstance(preprocessor, ImagePreprocessor):
        return []
    preprocessor.write(decode(picture, network.spec.image_pixels_max))
    labels = network.spec.labels
    if isinstance(network, LoadedModel):
        rule = LikelihoodRule(network.spec.output_kind, prior=network.spec.prior)
        rule.temperature = temperature
        shares = np.exp(rule.apply(network.run()))
        best = np.argsort(-shares)[:LABELS_TOLD_MAX]
        return [f'{shares[number] / shares.sum():.2f} {labels[number]}' for number in best]
    boxes = network.read(network.run(), thresholds)
    lines = [
        f'{score:.2f} {labels[number]}, pixels {left:.0f}, {top:.0f} to {right:.0f}, {bottom:.0f}'
        for (left, top, right, bottom), score, number in zip(
            boxes.corners, boxes.scores, boxes.classes, strict=True
        )
    ]
    if boxes.refused:
        lines.append(f'{boxes.refused} boxes not used: {boxes.reason}')
    return lines or [f'nothing with a score above {thresholds.score_min:g}']
