"""
Motion filter for objects that alternate between resting and moving.

An interacting multiple model filter (Blom and Bar-Shalom, "The interacting multiple model algorithm
for systems with Markovian switching coefficients", 1988) combines two Kalman filters: one for an
object at rest, and one whose velocity decays over a few seconds. An object that starts moving has
an unknown velocity, as the models' states differ in size (Yuan, Bar-Shalom, Willett and Hardiman,
"A multiple IMM estimation approach with unbiased mixing for thrusting projectiles", 2012).

Part of a position error is persistent: it comes from the robot's pose, the calibration and the
viewing side. Treating it as independent would make a long-observed object far too certain. Each
state therefore holds position, velocity and the persistent error, a Gauss-Markov process.

An estimate is stored as of its last detection and predicted from there in one step, so a
long-hidden object is still expected at its old position. A late detection corrects the newer
estimate by retrodiction (Bar-Shalom, "Update with out-of-sequence measurements in tracking: exact
solution", 2002, algorithm C).

All functions are vectorized over objects. Arrays are [2 models, things, 9 or 9 x 9].
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.perception.gaussians import (
    distance_and_density,
    inverse,
)

Indices = NDArray[np.intp]

REST, MOVING = 0, 1
POSITION, VELOCITY, ERROR = slice(0, 3), slice(3, 6), slice(6, 9)
STATE = 9
# Minimum model probability, so that a ruled-out model can recover.
PROBABILITY_MIN = 1e-9
LOG_MAX = 100.0


@dataclass(frozen=True, slots=True)
class MotionModel:
    """
    Parameters of object motion and position errors.

    :param speed: per-axis standard deviation of a moving object's velocity, in m/s.
    :param steady_s: decay time of the velocity.
    :param moves_off_s: mean time that objects stay at rest.
    :param stops_s: mean time that objects keep moving.
    :param creep: drift of a resting object in one second, in m; it grows with the square root of
        time.
    :param lasting: persistent fraction of the position variance, from 0 to below 1.
    :param lasting_s: decay time of the persistent error; > 0.
    """

    speed: float = 1.0
    steady_s: float = 3.0
    moves_off_s: float = 300.0
    stops_s: float = 10.0
    creep: float = 0.002
    lasting: float = 0.5
    lasting_s: float = 1.0


@dataclass(slots=True)
class BodyEstimates:
    """
    State estimates of objects, each at the time of its last detection.

    :param times: detection times in s, [things].
    :param means: [2, things, 9].
    :param covariances: [2, things, 9, 9].
    :param moving: probability that each object is moving, [things].
    """

    times: Floats
    means: Floats
    covariances: Floats
    moving: Floats

    @staticmethod
    def none() -> BodyEstimates:
        """Return an empty set of estimates."""
        return BodyEstimates(
            np.zeros(0), np.zeros((2, 0, STATE)), np.zeros((2, 0, STATE, STATE)), np.zeros(0)
        )

    def take(self, which: Indices | NDArray[np.bool_]) -> BodyEstimates:
        """Return the selected estimates."""
        return BodyEstimates(
            self.times[which], self.means[:, which], self.covariances[:, which], self.moving[which]
        )

    def put(self, which: Indices, other: BodyEstimates) -> None:
        """Replace the selected estimates."""
        self.times[which] = other.times
        self.means[:, which] = other.means
        self.covariances[:, which] = other.covariances
        self.moving[which] = other.moving

    def joined(self, other: BodyEstimates) -> BodyEstimates:
        """Return these estimates concatenated with others."""
        return BodyEstimates(
            np.concatenate((self.times, other.times)),
            np.concatenate((self.means, other.means), axis=1),
            np.concatenate((self.covariances, other.covariances), axis=1),
            np.concatenate((self.moving, other.moving)),
        )


def born(
    motion: MotionModel, time_s: float, positions: Floats, covariances: Floats
) -> BodyEstimates:
    """Return the initial estimates of newly detected objects."""
    count = len(positions)
    means = np.zeros((2, count, STATE))
    means[:, :, POSITION] = positions
    whole = np.zeros((2, count, STATE, STATE))
    whole[:, :, POSITION, POSITION] = covariances
    # The position error is anticorrelated with the persistent detection error.
    lasting = motion.lasting * covariances
    whole[:, :, ERROR, ERROR] = lasting
    whole[:, :, POSITION, ERROR] = whole[:, :, ERROR, POSITION] = -lasting
    for axis in range(3, 6):
        whole[MOVING, :, axis, axis] = motion.speed**2
    moving = motion.stops_s / (motion.moves_off_s + motion.stops_s)
    return BodyEstimates(np.full(count, time_s), means, whole, np.full(count, moving))


@dataclass(frozen=True, slots=True)
class Forecast:
    """
    Predicted states and expected detections at a given time.

    :param bodies: predicted states; objects detected after that time are unchanged.
    :param positions: expected detection positions, [2, things, 3].
    :param spread: their covariances without the detection error, [2, things, 3, 3].
    :param late: seconds by which the time precedes each object's last detection; 0 if it is later.
    :param fresh: fraction of the persistent error that has changed since that detection.
    """

    bodies: BodyEstimates
    positions: Floats
    spread: Floats
    late: Floats
    fresh: Floats


def forecast(motion: MotionModel, bodies: BodyEstimates, time_s: float) -> Forecast:
    """Return the forecast for a given time."""
    late = np.maximum(bodies.times - time_s, 0.0)
    fresh = 1.0 - np.exp(-2.0 * np.abs(bodies.times - time_s) / motion.lasting_s)
    bodies = predicted(motion, bodies, time_s)
    positions = _observed(motion, bodies.means[..., None], late)[..., 0]
    spread = _observed(motion, _observed(motion, bodies.covariances, late).swapaxes(-1, -2), late)
    return Forecast(bodies, positions, spread, late, fresh)


def likelihoods(
    motion: MotionModel, expected: Forecast, things: Indices, positions: Floats, covariances: Floats
) -> tuple[Floats, Floats]:
    """
    Return how well each detection fits the corresponding object in `things`.

    :returns: squared Mahalanobis distance and natural-log density, [2, detections] each.
    """
    share = 1.0 - motion.lasting * (1.0 - expected.fresh[things])
    spread = expected.spread[:, things] + share[:, None, None] * covariances
    return distance_and_density(positions - expected.positions[:, things], spread)


def corrected(
    motion: MotionModel,
    expected: Forecast,
    things: Indices,
    positions: Floats,
    covariances: Floats,
    log_density: Floats,
) -> BodyEstimates:
    """
    Return the estimates updated with one detection each.

    :param log_density: log-densities of the detections, from `likelihoods`.
    """
    bodies = expected.bodies.take(things)
    late, fresh = expected.late[things], expected.fresh[things]
    # Add the change in the persistent error to the state, unless the state is newer than the
    # detection.
    changed = (motion.lasting * np.where(late > 0.0, 0.0, fresh))[:, None, None] * covariances
    bodies.covariances[:, :, ERROR, ERROR] += changed
    across = _observed(motion, bodies.covariances, late).swapaxes(-1, -2)
    rest = 1.0 - motion.lasting * np.where(late > 0.0, 1.0 - fresh, 1.0)
    spread = _observed(motion, across, late) + rest[:, None, None] * covariances
    gain = across @ inverse(spread)
    apart = positions - expected.positions[:, things]
    bodies.means += (gain @ apart[..., None])[..., 0]
    bodies.covariances -= gain @ across.swapaxes(-1, -2)
    bodies.covariances += bodies.covariances.swapaxes(-1, -2)
    bodies.covariances *= 0.5
    bodies.moving = likelier(bodies.moving, log_density[MOVING] - log_density[REST])
    return bodies


def likelier(moving: Floats, log_ratio: Floats) -> Floats:
    """Return the probability of moving, updated with a log-likelihood ratio."""
    odds = np.exp(np.clip(-log_ratio, -LOG_MAX, LOG_MAX))
    return _probable(moving / (moving + (1.0 - moving) * odds))


def likeliest(bodies: BodyEstimates) -> tuple[Floats, Floats]:
    """
    Return the likelier model's position, velocity and covariance, [things, 6 (x 6)].

    Averaging both models would lose the position of a resting object that was not seen for an hour.
    """
    model = (bodies.moving > 0.5).astype(np.intp)
    things = np.arange(len(model))
    return bodies.means[model, things, :6], bodies.covariances[model, things, :6, :6]


def predicted(motion: MotionModel, bodies: BodyEstimates, time_s: float) -> BodyEstimates:
    """Predict the states at a given time; objects detected later are unchanged."""
    steps = np.maximum(time_s - bodies.times, 0.0)
    bodies = _mixed(motion, bodies, steps)
    fade = np.exp(-steps / motion.steady_s)
    lasts = np.exp(-steps / motion.lasting_s)
    means = _after(motion, bodies.means[..., None], fade, lasts)[..., 0]
    covariances = _after(motion, bodies.covariances, fade, lasts).swapaxes(-1, -2)
    covariances = _after(motion, covariances, fade, lasts)
    # Process noise of an Ornstein-Uhlenbeck velocity and the resulting displacement.
    variance, tau = motion.speed**2, motion.steady_s
    way = variance * tau * (2.0 * steps - tau * (3.0 - 4.0 * fade + fade**2))
    both = variance * tau * (1.0 - fade) ** 2
    for axis in range(3):
        covariances[REST, :, axis, axis] += motion.creep**2 * steps
        covariances[MOVING, :, axis, axis] += way
        covariances[MOVING, :, axis, 3 + axis] += both
        covariances[MOVING, :, 3 + axis, axis] += both
        covariances[MOVING, :, 3 + axis, 3 + axis] += variance * (1.0 - fade**2)
    return BodyEstimates(np.maximum(bodies.times, time_s), means, covariances, bodies.moving)


def _mixed(motion: MotionModel, bodies: BodyEstimates, steps: Floats) -> BodyEstimates:
    """Mix the two models to account for objects starting and stopping."""
    off, stop = 1.0 / motion.moves_off_s, 1.0 / motion.stops_s
    turned = (1.0 - np.exp(-(off + stop) * steps)) / (off + stop)
    started, stopped = (1.0 - bodies.moving) * off * turned, bodies.moving * stop * turned
    moving = bodies.moving + started - stopped
    # Swap the model states: velocity is zero at rest and unknown when starting to move.
    means, covariances = bodies.means[::-1].copy(), bodies.covariances[::-1].copy()
    means[:, :, VELOCITY] = 0.0
    covariances[:, :, VELOCITY] = 0.0
    covariances[:, :, :, VELOCITY] = 0.0
    for axis in range(3, 6):
        covariances[MOVING, :, axis, axis] = motion.speed**2
    share = np.stack((stopped / (1.0 - moving), started / moving))[..., None]
    apart = means - bodies.means
    means = bodies.means + share * apart
    share = share[..., None]
    covariances = bodies.covariances + share * (covariances - bodies.covariances)
    covariances += share * (1.0 - share) * apart[..., :, None] * apart[..., None, :]
    return BodyEstimates(bodies.times, means, covariances, _probable(moving))


def _after(motion: MotionModel, states: Floats, fade: Floats, lasts: Floats) -> Floats:
    """Propagate states [2, things, 9, columns], decaying velocity and persistent error."""
    result = states.copy()
    fade, lasts = fade[:, None, None], lasts[:, None, None]
    way = motion.steady_s * (1.0 - fade) * states[MOVING, :, VELOCITY]
    result[MOVING, :, POSITION] += way
    result[MOVING, :, VELOCITY] *= fade
    result[:, :, ERROR] *= lasts
    return result


def _observed(motion: MotionModel, states: Floats, late: Floats) -> Floats:
    """Return the detections expected from states [2, things, 9, columns] `late` s ago."""
    late = late[:, None, None]
    lasts = np.exp(-late / motion.lasting_s)
    found = states[:, :, POSITION] - late * states[:, :, VELOCITY] + lasts * states[:, :, ERROR]
    return np.asarray(found)


def _probable(probability: Floats) -> Floats:
    """Clamp a probability so that neither model is ruled out."""
    return np.clip(probability, PROBABILITY_MIN, 1.0 - PROBABILITY_MIN)
