"""
Model check that needs no robot and no camera.

The model is loaded as in inference_node and run on random input. This does not measure its quality,
but it shows what kind of values it outputs. `describe_results` describes its results for one image.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.detection.detector import Detector, Thresholds
from swarm_consensus.inference.errors import InvalidOutputError, ModelError, NonFiniteOutputError
from swarm_consensus.inference.exported import describe_assumption, find_metadata
from swarm_consensus.inference.likelihood import SUM_TOLERANCE, as_logits, rule_for
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import DetectorKind, OutputKind, Spec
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


def assumed_normalisation(network: Network) -> str:
    """Return a warning if nothing states how the pixels of a model are scaled, otherwise ''."""
    if not isinstance(network, Detector):
        return network.assumption
    # The other layouts belong to one family of networks each, which has a convention.
    if network.layout.kind not in (DetectorKind.SSD, DetectorKind.DETR):
        return ''
    metadata = find_metadata(network.info.path, {}, network.spec.task, False)
    takes_bytes = network.preprocessor.buffer.dtype == np.uint8
    return describe_assumption(network.spec, metadata, takes_bytes)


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


# A single output may sum to 1 by chance.
RUNS = 3


def dry_run(model: LoadedModel | Regressor) -> str:
    """
    Run a classifier or a regression on random input.

    :returns: a warning about a non-fatal problem, or ''.
    :raises ModelError: the model is unusable; the message suggests a fix.
    """
    spec = model.spec
    if isinstance(model, Regressor):
        return _regression_warning(model)
    answers = [model.run().copy() for _ in _random_inputs(model)]
    try:
        for answer in answers:
            as_logits(answer, spec.output_kind)
    except InvalidOutputError as error:
        raise ModelError(f'model {spec.model}: {error}') from error
    except NonFiniteOutputError as error:
        return f'model {spec.model}: {error}, on noise between 0 and 1'
    if model.has_single_output:
        doubt = _single_output_warning(spec)
    else:
        doubt = _output_kind_warning(np.stack(answers), spec.output_kind)
    return f'model {spec.model}: {doubt}' if doubt else ''


def _random_inputs(model: LoadedModel | Regressor) -> Iterator[None]:
    """Fill the model's input with new noise before each step."""
    source = model.preprocessor.buffer
    random = np.random.default_rng(1)
    for _ in range(RUNS):
        noise = random.random(source.shape)
        source[...] = noise * 255.0 if source.dtype == np.uint8 else noise
        yield


def _regression_warning(model: Regressor) -> str:
    try:
        values = np.array([model.measure(model.run()).values for _ in _random_inputs(model)])
    except (InvalidOutputError, NonFiniteOutputError) as error:
        return f'model {model.spec.model}: {error}, on noise between 0 and 1'
    is_distribution = values.min() >= 0.0 and np.abs(values.sum(axis=1) - 1.0).max() < SUM_TOLERANCE
    if values.shape[1] > 1 and is_distribution:
        return f'model {model.spec.model}: its outputs sum to 1, so it may be a classifier'
    return ''


def _single_output_warning(spec: Spec) -> str:
    """Return a warning if a single output is taken for a logit, but may be something else."""
    if spec.output_kind is not OutputKind.LOGITS or 'output_kind' not in spec.auto:
        return ''
    return (
        f'its single output is taken for the logit of {spec.labels[1]!r}, which is wrong for a '
        'regression or a probability; confirm with `output_kind: logits`'
    )


def _output_kind_warning(answers: NDArray[Any], kind: OutputKind) -> str:
    """Return why the outputs are probably not of the declared kind, or ''."""
    if kind not in (OutputKind.LOGITS, OutputKind.SCORES):
        return ''
    if answers.min() < 0.0 or answers.max() > 1.0 or not answers.any():
        return ''
    if np.abs(answers.sum(axis=1) - 1.0).max() < SUM_TOLERANCE:
        fault = 'unsure' if kind is OutputKind.LOGITS else 'sure'
        return (
            f'its answers sum to 1, as probabilities do, and are taken for {kind.value}, which '
            f"makes the robot far too {fault}; set output_kind to 'probabilities'"
        )
    if kind is OutputKind.SCORES:
        return ''
    return (
        'its answers are between 0 and 1, as a Sigmoid gives them, and are taken for logits, which '
        "makes the robot far too unsure; set output_kind to 'scores'"
    )
