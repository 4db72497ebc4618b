"""
Where things are that stand still, move off and stop again.

An interacting multiple model filter (Blom and Bar-Shalom, "The interacting multiple model algorithm
for systems with Markovian switching coefficients", 1988) of two Kalman filters: a thing at rest,
and one whose velocity fades over some seconds. A thing that moves off starts with any velocity, as
the models have states of different size (Yuan, Bar-Shalom, Willett and Hardiman, "A multiple IMM
estimation approach with unbiased mixing for thrusting projectiles", 2012).

Part of the error of a position lasts: the pose of the robot, the calibration, the side from which a
thing is seen. Counted as new each time, it would make a thing that is looked at for a while far too
certain. So each state holds position, velocity and the error that lasts, a Gauss-Markov process.

An estimate stays as it was at its last detection, and is predicted from there in one step. So a
thing that is hidden for long is still expected where it stood. A detection that comes late corrects
the newer estimate by what was then (Bar-Shalom, "Update with out-of-sequence measurements in
tracking: exact solution", 2002, algorithm C).

All functions work on many things at once. Arrays: [2 models, things, 9 or 9 x 9].
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.gaussians import distance_and_density, inverse

Floats = NDArray[np.float64]
Indices = NDArray[np.intp]

REST, MOVING = 0, 1
POSITION, VELOCITY, ERROR = slice(0, 3), slice(3, 6), slice(6, 9)
STATE = 9
# Of a model that was ruled out, so that it can come back.
PROBABILITY_MIN = 1e-9
LOG_MAX = 100.0


@dataclass(frozen=True, slots=True)
class Motion:
    """
    What is known of how things move, and of the errors of their positions.

    :param speed: standard deviation of the velocity of moving things along each axis, in m/s.
    :param steady_s: time over which a velocity fades.
    :param moves_off_s: how long things rest on average.
    :param stops_s: how long things move on average.
    :param creep: how far a thing at rest may shift in a second, in m; grows with the root of time.
    :param lasting: share of the variance of a position that lasts, from 0 to below 1.
    :param lasting_s: time over which that error fades; > 0.
    """

    speed: float = 1.0
    steady_s: float = 3.0
    moves_off_s: float = 300.0
    stops_s: float = 10.0
    creep: float = 0.002
    lasting: float = 0.5
    lasting_s: float = 1.0


@dataclass(slots=True)
class Bodies:
    """
    Estimates of things, each at the time of its last detection.

    :param times: in s, [things].
    :param means: [2, things, 9].
    :param covariances: [2, things, 9, 9].
    :param moving: probability that it moves, [things].
    """

    times: Floats
    means: Floats
    covariances: Floats
    moving: Floats

    @staticmethod
    def none() -> Bodies:
        """Return no things."""
        return Bodies(
            np.zeros(0), np.zeros((2, 0, STATE)), np.zeros((2, 0, STATE, STATE)), np.zeros(0)
        )

    def take(self, which: Indices | NDArray[np.bool_]) -> Bodies:
        """Return some of them."""
        return Bodies(
            self.times[which], self.means[:, which], self.covariances[:, which], self.moving[which]
        )

    def put(self, which: Indices, other: Bodies) -> None:
        """Replace some of them."""
        self.times[which] = other.times
        self.means[:, which] = other.means
        self.covariances[:, which] = other.covariances
        self.moving[which] = other.moving

    def joined(self, other: Bodies) -> Bodies:
        """Return these and others."""
        return Bodies(
            np.concatenate((self.times, other.times)),
            np.concatenate((self.means, other.means), axis=1),
            np.concatenate((self.covariances, other.covariances), axis=1),
            np.concatenate((self.moving, other.moving)),
        )


def born(motion: Motion, time_s: float, positions: Floats, covariances: Floats) -> Bodies:
    """Return things that are seen for the first time."""
    count = len(positions)
    means = np.zeros((2, count, STATE))
    means[:, :, POSITION] = positions
    whole = np.zeros((2, count, STATE, STATE))
    whole[:, :, POSITION, POSITION] = covariances
    # What is seen off by the lasting error stands on its other side.
    lasting = motion.lasting * covariances
    whole[:, :, ERROR, ERROR] = lasting
    whole[:, :, POSITION, ERROR] = whole[:, :, ERROR, POSITION] = -lasting
    for axis in range(3, 6):
        whole[MOVING, :, axis, axis] = motion.speed**2
    moving = motion.stops_s / (motion.moves_off_s + motion.stops_s)
    return Bodies(np.full(count, time_s), means, whole, np.full(count, moving))


@dataclass(frozen=True, slots=True)
class Forecast:
    """
    Things as they are expected at a time, and where they would be detected then.

    :param bodies: the things; those seen since then as they are.
    :param positions: where a detection is expected, [2, things, 3].
    :param spread: covariance of that without the error of the detection, [2, things, 3, 3].
    :param late: how long before the last detection of each thing the time is, in s; 0: after it.
    :param fresh: share of the lasting error that has changed since that detection.
    """

    bodies: Bodies
    positions: Floats
    spread: Floats
    late: Floats
    fresh: Floats


def forecast(motion: Motion, bodies: Bodies, time_s: float) -> Forecast:
    """Return what is expected at a time."""
    late = np.maximum(bodies.times - time_s, 0.0)
    fresh = 1.0 - np.exp(-2.0 * np.abs(bodies.times - time_s) / motion.lasting_s)
    bodies = predicted(motion, bodies, time_s)
    positions = _observed(motion, bodies.means[..., None], late)[..., 0]
    spread = _observed(motion, _observed(motion, bodies.covariances, late).swapaxes(-1, -2), late)
    return Forecast(bodies, positions, spread, late, fresh)


def likelihoods(
    motion: Motion, expected: Forecast, things: Indices, positions: Floats, covariances: Floats
) -> tuple[Floats, Floats]:
    """
    Return how well detections fit to things, one detection for each of `things`.

    :returns: squared Mahalanobis distance and natural-log density, [2, detections] each.
    """
    share = 1.0 - motion.lasting * (1.0 - expected.fresh[things])
    spread = expected.spread[:, things] + share[:, None, None] * covariances
    return distance_and_density(positions - expected.positions[:, things], spread)


def corrected(
    motion: Motion,
    expected: Forecast,
    things: Indices,
    positions: Floats,
    covariances: Floats,
    log_density: Floats,
) -> Bodies:
    """
    Return things after a detection of each.

    :param log_density: of the detections, as from `likelihoods`.
    """
    bodies = expected.bodies.take(things)
    late, fresh = expected.late[things], expected.fresh[things]
    # What has changed of the lasting error is part of the state, unless the state is newer.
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
    """Return the probability that things move, after what is so many times likelier if they do."""
    odds = np.exp(np.clip(-log_ratio, -LOG_MAX, LOG_MAX))
    return _probable(moving / (moving + (1.0 - moving) * odds))


def likeliest(bodies: Bodies) -> tuple[Floats, Floats]:
    """
    Return position and velocity by the likelier model, and their covariance: [things, 6 (x 6)].

    A mean over both would place a thing that rests, and was not seen for an hour, anywhere.
    """
    model = (bodies.moving > 0.5).astype(np.intp)
    things = np.arange(len(model))
    return bodies.means[model, things, :6], bodies.covariances[model, things, :6, :6]


def predicted(motion: Motion, bodies: Bodies, time_s: float) -> Bodies:
    """Return things at a time; those seen since then as they are."""
    steps = np.maximum(time_s - bodies.times, 0.0)
    bodies = _mixed(motion, bodies, steps)
    fade = np.exp(-steps / motion.steady_s)
    lasts = np.exp(-steps / motion.lasting_s)
    means = _after(motion, bodies.means[..., None], fade, lasts)[..., 0]
    covariances = _after(motion, bodies.covariances, fade, lasts).swapaxes(-1, -2)
    covariances = _after(motion, covariances, fade, lasts)
    # An Ornstein-Uhlenbeck velocity, and the way that it makes.
    variance, tau = motion.speed**2, motion.steady_s
    way = variance * tau * (2.0 * steps - tau * (3.0 - 4.0 * fade + fade**2))
    both = variance * tau * (1.0 - fade) ** 2
    for axis in range(3):
        covariances[REST, :, axis, axis] += motion.creep**2 * steps
        covariances[MOVING, :, axis, axis] += way
        covariances[MOVING, :, axis, 3 + axis] += both
        covariances[MOVING, :, 3 + axis, axis] += both
        covariances[MOVING, :, 3 + axis, 3 + axis] += variance * (1.0 - fade**2)
    return Bodies(np.maximum(bodies.times, time_s), means, covariances, bodies.moving)


def _mixed(motion: Motion, bodies: Bodies, steps: Floats) -> Bodies:
    """Return the things after some have moved off and some have stopped."""
    off, stop = 1.0 / motion.moves_off_s, 1.0 / motion.stops_s
    turned = (1.0 - np.exp(-(off + stop) * steps)) / (off + stop)
    started, stopped = (1.0 - bodies.moving) * off * turned, bodies.moving * stop * turned
    moving = bodies.moving + started - stopped
    # What each model takes over from the other: no velocity at rest, any at the start.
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
    return Bodies(bodies.times, means, covariances, _probable(moving))


def _after(motion: Motion, states: Floats, fade: Floats, lasts: Floats) -> Floats:
    """Return states [2, things, 9, columns] after velocity and lasting error have faded so far."""
    result = states.copy()
    fade, lasts = fade[:, None, None], lasts[:, None, None]
    way = motion.steady_s * (1.0 - fade) * states[MOVING, :, VELOCITY]
    result[MOVING, :, POSITION] += way
    result[MOVING, :, VELOCITY] *= fade
    result[:, :, ERROR] *= lasts
    return result


def _observed(motion: Motion, states: Floats, late: Floats) -> Floats:
    """Return where states [2, things, 9, columns] would have been detected some time ago."""
    late = late[:, None, None]
    lasts = np.exp(-late / motion.lasting_s)
    found = states[:, :, POSITION] - late * states[:, :, VELOCITY] + lasts * states[:, :, ERROR]
    return np.asarray(found)


def _probable(probability: Floats) -> Floats:
    """Return a probability that leaves the other model a chance."""
    return np.clip(probability, PROBABILITY_MIN, 1.0 - PROBABILITY_MIN)
