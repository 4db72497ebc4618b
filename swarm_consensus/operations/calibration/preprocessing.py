"""Runs a classifier on images, and finds out whether a usual pre-processing suits it better."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
import math
from typing import Any

import numpy as np

from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.inference.calibration import fit_temperature
from swarm_consensus.inference.errors import InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.likelihood import as_logits, log_softmax, rule_for
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, spec_from
from swarm_consensus.operations.calibration.examples import Indices, Note
from swarm_consensus.operations.calibration.target import ClassifierEntry, KeyValues

# Scale, mean and std, in the order red, green, blue. The scale 0 maps pixels to 0..1.
_FOR_ANY_COLOR = (
    (0.0, [0.0], [1.0]),  # 0 to 1
    (0.0, [0.5], [0.5]),  # -1 to 1
    (1.0, [0.0], [1.0]),  # 0 to 255
)
_FOR_COLOR = (
    (0.0, [0.485, 0.456, 0.406], [0.229, 0.224, 0.225]),  # ImageNet
    (1.0, [123.68, 116.779, 103.939], [1.0]),  # Caffe
)
_FOR_GRAY = ((0.0, [0.1307], [0.3081]),)  # MNIST

# One of a dozen alternatives often wins by chance, so it must win by this many standard errors.
STANDARD_ERRORS_MIN = 3.0
IMAGES_MIN = 8
# A gain in accuracy that is reported even if it may be chance.
SUSPICIOUS_GAIN = 0.05


def load_classifier(entry: ClassifierEntry, changes: KeyValues) -> LoadedModel:
    """Load a model as its node would after these changes; may raise ModelError."""
    return LoadedModel(spec_from({**entry.values, **changes, 'warm_up_runs': 1}))


def logits_of(model: LoadedModel, pixels: Pixels) -> Floats:
    """Return the logits of an image; raises the errors of `as_logits`."""
    _preprocessor(model).write(pixels)
    return as_logits(model.run(), model.spec.output_kind)


def better_preprocessing(
    entry: ClassifierEntry, model: LoadedModel, images: Iterable[tuple[Pixels, int]], note: Note
) -> KeyValues:
    """
    Return the changes that clearly improve a classifier, or {}.

    :param images: one image of each of some known things, with the index of its label.
    """
    candidates = [{}, *_alternatives(entry, model)]
    preprocessors = [_preprocessor(load_classifier(entry, changes)) for changes in candidates]
    outputs = []
    labels = []
    for pixels, label in images:
        outputs.append([_tried(model, preprocessor, pixels) for preprocessor in preprocessors])
        labels.append(label)
    if len(labels) < IMAGES_MIN:
        note(f'{entry.name}: there are too few images to check the pre-processing.')
        return {}
    truth = np.array(labels)
    logits = np.array(outputs).swapaxes(0, 1)
    accuracy = (logits.argmax(axis=2) == truth).mean(axis=1)
    losses = np.array([_losses(of_candidate, truth) for of_candidate in logits])
    best = int(losses.mean(axis=1).argmin())
    gains = losses[0] - losses[best]
    is_clear = gains.mean() > STANDARD_ERRORS_MIN * gains.std(ddof=1) / math.sqrt(len(gains))
    settings = ', '.join(f'{key}: {value}' for key, value in candidates[best].items())
    comparison = (
        f'It is right on {accuracy[0]:.0%} of {len(truth)} images, and on {accuracy[best]:.0%} '
        f'with {{{settings}}}. Compare that with its training code.'
    )
    if is_clear and accuracy[best] > accuracy[0]:
        note(f'{entry.name} has the WRONG PRE-PROCESSING. {comparison}')
        note('All figures below are for the corrected pre-processing.')
        return candidates[best]
    if accuracy[best] >= accuracy[0] + SUSPICIOUS_GAIN:
        note(f'{entry.name} may have the wrong pre-processing, but the images are too few to tell.')
        note(comparison)
    else:
        note(f'{entry.name}: no other usual normalisation or colour order is clearly better.')
    return {}


def _preprocessor(model: LoadedModel) -> ImagePreprocessor:
    assert isinstance(model.preprocessor, ImagePreprocessor)
    return model.preprocessor


def _alternatives(entry: ClassifierEntry, model: LoadedModel) -> Iterator[KeyValues]:
    """Yield the changes to try, the smallest first."""
    own = model.spec.color
    colors = [own]
    if own is not Color.GRAY:
        colors.append(Color.BGR if own is Color.RGB else Color.RGB)
        yield {'color': colors[-1].value}
    if model.preprocessor.buffer.dtype == np.uint8:
        return
    usual = (*_FOR_ANY_COLOR, *(_FOR_GRAY if own is Color.GRAY else _FOR_COLOR))
    for color in colors:
        order = -1 if color is Color.BGR else 1
        for scale, mean, std in usual:
            changes: dict[str, Any] = {'mean': mean[::order], 'std': std[::order]}
            if scale != entry.values['scale']:
                changes['scale'] = scale
            if color is not own:
                changes['color'] = color.value
            yield changes


def _tried(model: LoadedModel, preprocessor: ImagePreprocessor, pixels: Pixels) -> Floats:
    preprocessor.write(pixels)
    model.preprocessor.buffer[...] = preprocessor.buffer
    try:
        logits = as_logits(model.run(), model.spec.output_kind)
    except (InvalidOutputError, NonFiniteOutputError):
        # Input in the wrong range can overflow the model. That counts as knowing nothing.
        return np.zeros(len(model.spec.answers))
    if model.spec.select:
        return rule_for(model.spec).from_logits(logits).astype(np.float64)
    return logits


def _losses(logits: Floats, truth: Indices) -> Floats:
    """Return each image's loss at the best temperature, so that mere sharpness gains nothing."""
    log_p = log_softmax(logits / fit_temperature(logits, truth).temperature)
    return np.asarray(-log_p[np.arange(len(truth)), truth])
