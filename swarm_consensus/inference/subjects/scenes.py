"""
Turns a classifier's results on successive images into one steady belief for each scene.

The belief is an exponential mean of the images' probabilities (smoothing.py). So it is never surer
than its surest image, at any rate. Only noise is averaged: an image that differs from the mean by
more than the noise explains is the belief at once, and a second one begins a new mean. A belief
stays as it is while the mean is within its own error, so that the radio has nothing to carry.

The *noise* is how far an image lies from the nearer of its two neighbours in time. A change of
scene therefore adds nothing to it. A distance is the largest difference of a label's probability.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.inference.subjects.smoothing import share_of_new_image

MEAN_S = 1.0
# Images that are further apart may show unrelated things, and are hardly more than the renewals.
INTERVAL_S_MAX = 0.4
# Noise explains a distance of so many times its root mean square, but never that from 0.9 to 0.1.
NOISE_FACTOR = 4.0
NOISE_DISTANCE_MAX = 0.8
# However noisy a scene is, at most one in so many runs on one label is taken for a change.
RUN_RATIO = 50.0
# The belief follows the mean when they are so many of the mean's standard errors apart.
STANDARD_ERRORS = 2.0


def _distance(first: Floats, second: Floats) -> float:
    return float(np.abs(first - second).max())


@dataclass(slots=True)
class _Run:
    """
    Images in a row that give one label more than half of their probability.

    :ivar expected: the label's probability in the mean before the run.
    :ivar ratio: the product of the images' probabilities over `expected`, as in Page's CUSUM test.
    """

    label: int
    expected: float
    ratio: float


class _Scene:
    """The recent images of one thing, as probabilities."""

    def __init__(self, image: Floats, stamp_ns: int) -> None:
        self.stamp_ns = stamp_ns
        self._previous = image
        self._previous_step = 0.0
        self._noise_square = 0.0
        self._mean = image
        self._mean_before_previous = image
        # The part of a full mean's weight that the images since the last change have.
        self._weight = 0.0
        self._belief = image
        self._run: _Run | None = None

    def update(self, image: Floats, stamp_ns: int) -> Floats:
        """Take a later image, and return the belief."""
        share = share_of_new_image((stamp_ns - self.stamp_ns) / SECOND, MEAN_S)
        self.stamp_ns = stamp_ns
        noise = self._update_noise(image, share)
        explained = min(NOISE_FACTOR * noise, NOISE_DISTANCE_MAX)
        if self._extend_run(image) > RUN_RATIO or self._lasting_distance(image) > explained:
            self._run = None
            self._mean = image
            self._weight = 0.0
            self._belief = image
        is_surprise = _distance(image, self._mean) > explained
        step = self._add_to_mean(image, share)
        self._previous = image
        standard_error = noise * math.sqrt(step / 2.0)
        if _distance(self._belief, self._mean) > STANDARD_ERRORS * standard_error:
            self._belief = self._mean
        return image if is_surprise else self._belief

    def _update_noise(self, image: Floats, share: float) -> float:
        step = _distance(image, self._previous)
        self._noise_square += share * (min(step, self._previous_step) ** 2 - self._noise_square)
        self._previous_step = step
        return math.sqrt(self._noise_square)

    def _extend_run(self, image: Floats) -> float:
        """Return the ratio of the run that this image continues, or 0."""
        label = int(image.argmax())
        probability = float(image[label])
        run = self._run
        if probability <= 0.5:
            self._run = None
        elif run is None or run.label != label or run.ratio < 1.0:
            expected = float(self._mean[label])
            self._run = _Run(label, expected, probability / expected)
        else:
            run.ratio *= probability / run.expected
            return run.ratio
        return 0.0

    def _lasting_distance(self, image: Floats) -> float:
        """Return how far this image and the previous one have both left the mean, the same way."""
        rise = np.minimum(image, self._previous) - self._mean_before_previous
        fall = self._mean_before_previous - np.maximum(image, self._previous)
        return float(max(rise.max(), fall.max()))

    def _add_to_mean(self, image: Floats, share: float) -> float:
        """Return the image's part of the new mean."""
        # A new mean has one image, which counts as much as this one.
        weight = max(self._weight, share)
        self._weight = weight + share * (1.0 - weight)
        step = share / self._weight
        self._mean_before_previous = self._mean
        self._mean = (1.0 - step) * self._mean + step * image
        return step


class SceneFilter:
    """
    The beliefs of one classifier.

    :param scenes_max: with more subjects, the one that was seen longest ago begins anew.
    """

    def __init__(self, scenes_max: int = 1) -> None:
        self._scenes_max = scenes_max
        # By subject and sensor frame, from least to most recently seen.
        self._scenes: OrderedDict[tuple[str, str], _Scene] = OrderedDict()

    def update(
        self, subject: str, frame_id: str, log_likelihood: NDArray[np.float32], stamp_ns: int
    ) -> NDArray[np.float32]:
        """Take the log-likelihoods of an image, and return those of the belief."""
        # A very low `log_likelihood_min` must not become a probability of 0.
        image = np.maximum(np.exp(log_likelihood, dtype=np.float64), np.finfo(np.float64).tiny)
        key = subject, frame_id
        scene = self._scenes.pop(key, None)
        if scene is not None and 0 < stamp_ns - scene.stamp_ns <= INTERVAL_S_MAX * SECOND:
            log_likelihood = np.log(scene.update(image, stamp_ns)).astype(np.float32)
        else:
            scene = _Scene(image, stamp_ns)
        self._scenes[key] = scene
        if len(self._scenes) > self._scenes_max:
            self._scenes.popitem(last=False)
        return log_likelihood
