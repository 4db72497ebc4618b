"""
The demo's model, trained in seconds on handwritten digits and exported as ONNX.

The seed splits the 1,797 digits into a training set, a set for calibrating the temperature, and the
held-out signs that the robots are shown.
"""

from __future__ import annotations

from importlib.util import find_spec
from pathlib import Path
import time

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.examples.demo.network import Floats, fit, write_onnx
from swarm_consensus.examples.demo.views import SIDE, any_view, look, scene_of
from swarm_consensus.inference.calibration import fit_temperature

LABELS = tuple('0123456789')
CALIBRATION = 200
SIGNS = 400
VIEWS_A_DIGIT = 24
CALIBRATION_VIEWS_A_DIGIT = 5
# Rendering one image at a time would take five times as long as the training.
DIGITS_A_VIEW = 20
# Within scikit-learn. Each row has the 64 pixels of a scan, 0..16, and then its digit.
SCANS_FILE = 'datasets/data/digits.csv.gz'


@value
class TrainedModel:
    """
    A trained model and the signs it has not seen.

    :param signs: shape (n, 8, 8), 0..1.
    :param truths: shape (n,), the digit of each sign.
    :param accuracy: accuracy on the calibration digits as seen by random cameras, 0..1.
    """

    path: Path
    temperature: float
    signs: NDArray[np.float64]
    truths: NDArray[np.int64]
    accuracy: float
    seconds: float


def train(folder: Path, seed: int) -> TrainedModel:
    """
    Train the model and write `digits.onnx` to a directory.

    :raises ImportError: a package of the `demo` extra is missing.
    """
    began = time.monotonic()
    random = np.random.default_rng(seed)
    scans, digits = load_scans()
    order = random.permutation(len(digits))
    training, calibration, signs = np.split(order, [-CALIBRATION - SIGNS, -SIGNS])
    inputs, truths = _views(scans[training], digits[training], VIEWS_A_DIGIT, random)
    weights = fit(inputs, truths, len(LABELS), random)
    held_inputs, held_truths = _views(
        scans[calibration], digits[calibration], CALIBRATION_VIEWS_A_DIGIT, random
    )
    logits = weights.logits(held_inputs)
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / 'digits.onnx'
    write_onnx(path, weights)
    return TrainedModel(
        path=path,
        temperature=float(fit_temperature(logits, held_truths).temperature),
        signs=scans[signs],
        truths=digits[signs],
        accuracy=float((logits.argmax(axis=1) == held_truths).mean()),
        seconds=time.monotonic() - began,
    )


def load_scans() -> tuple[NDArray[np.float64], NDArray[np.int64]]:
    """
    Return scikit-learn's scans, shape (1797, 8, 8), 0..1, and their digits.

    Importing scikit-learn takes seconds, so its file is read directly if it is in the usual place.

    :raises ImportError: scikit-learn is missing.
    """
    package = find_spec('sklearn')
    if package and package.origin and (file := Path(package.origin).parent / SCANS_FILE).exists():
        rows = np.loadtxt(file, delimiter=',')
        pixels = rows[:, :-1]
        digits = rows[:, -1]
    else:
        from sklearn.datasets import load_digits

        pixels, digits = load_digits(return_X_y=True)
    return pixels.reshape(-1, 8, 8) / 16.0, digits.astype(np.int64)


def _views(
    scans: NDArray[np.float64], digits: NDArray[np.int64], each: int, random: np.random.Generator
) -> tuple[Floats, NDArray[np.int64]]:
    """Return images from random cameras, shape (n * each, SIDE * SIDE), and their digits."""
    scenes = np.stack([scene_of(scan) for scan in scans])
    shown = random.permutation(np.repeat(np.arange(len(scans)), each))
    images = np.empty((len(shown), SIDE, SIDE), dtype=np.float32)
    for start in range(0, len(shown), DIGITS_A_VIEW):
        batch = slice(start, start + DIGITS_A_VIEW)
        images[batch] = look(scenes[shown[batch]], any_view(random), random)
    images /= 255.0
    return images.reshape(len(shown), -1), digits[shown]
