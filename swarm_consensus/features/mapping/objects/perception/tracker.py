"""
Multi-object tracker that handles motion, occlusion and reappearance.

In each observation, detections are assigned to known objects, or left unassigned, to maximize the
total likelihood. A pair's value is the ratio of two explanations: the object was detected, or it
was missed and the detection is false or a new object.

The persistence of a track is the probability that something keeps causing its detections (Musicki,
Evans and Stankovic, "Integrated probabilistic data association", 1994). It rises with each
detection, and falls when the track is in view but not detected. Observations within the error
correlation time count as one.

A shadow that the detector mistakes for an object persists, too. So persistence only limits the
probability of existence, which comes from scores and viewpoints, as the label does (evidence.py).
"""

from __future__ import annotations

from dataclasses import dataclass, field, fields, replace
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.perception import evidence
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.detections import (
    Detections,
    FieldOfView,
    usable,
)
from swarm_consensus.features.mapping.objects.perception.gaussians import GATE
from swarm_consensus.features.mapping.objects.perception.labels import LabelTable
from swarm_consensus.features.mapping.objects.perception.motion import (
    MOVING,
    REST,
    BodyEstimates,
    Forecast,
    Indices,
    MotionModel,
    born,
    corrected,
    forecast,
    likelier,
    likeliest,
    likelihoods,
    predicted,
)

# Clamp the log-odds, so that a near-certain track can still vanish and a nearly dropped one can
# recover.
LOG_ODDS_MAX = 7.0
# Cubature points, which reproduce the mean and covariance of a position.
CUBATURE = np.concatenate((np.eye(3), -np.eye(3)))
# A miss is not penalized if this many cubature points are out of view or hidden.
EXCUSED_MIN = 2
# Weight of a new detection in an object's size; boxes jitter, and an object's sides differ.
SIZE_SHARE = 0.2
# The position of a partly hidden object has this further deviation, in visible widths.
CUT_DEVIATION = 1.0


@dataclass(frozen=True, slots=True)
class TrackerSettings:
    """
    Settings of the tracker.

    :param motion: motion model and error correlation.
    :param detection_probability: probability that an object in view is detected.
    :param false_density: false detections per cubic metre and observation.
    :param new_density: new objects per cubic metre and observation.
    :param label_error: probability that a detection has the wrong label.
    :param existence_min: a track is dropped below this persistence.
    :param deviation_max: a track is dropped if its position uncertainty exceeds this, in m.
    :param tracks_max: maximum number of tracks.
    :param late_max_s: maximum age of a detection; a large model on a small board takes seconds.
    :param ahead_max_s: how far a detection's stamp may be in the future.
    """

    motion: MotionModel = field(default_factory=MotionModel)
    detection_probability: float = 0.9
    false_density: float = 0.001
    new_density: float = 0.001
    label_error: float = 0.1
    existence_min: float = 0.05
    deviation_max: float = 5.0
    tracks_max: int = 500
    late_max_s: float = 30.0
    ahead_max_s: float = 2.0


@dataclass(frozen=True, slots=True)
class Tracks:
    """
    Tracks predicted to a given time, in order of first detection.

    :param numbers: track numbers, never reused by this tracker.
    :param states: position and velocity, [things, 6].
    :param covariances: state covariances, [things, 6, 6].
    :param sizes: size along each axis in m, [things, 3]; 0 if unknown.
    :param moving: probability that each object is moving, [things].
    :param existence: probability that each object exists, [things].
    :param first_seen_ns: stamp of the first detection.
    :param last_seen_ns: stamp of the latest detection.
    :param labels: all labels seen so far.
    :param log_beliefs: natural-log probability of each label, given that the object exists,
        [things, labels].
    :param detections: those of the last update, with their raw scores; None if unknown.
    """

    numbers: NDArray[np.int64]
    states: Floats
    covariances: Floats
    sizes: Floats
    moving: Floats
    existence: Floats
    first_seen_ns: NDArray[np.int64]
    last_seen_ns: NDArray[np.int64]
    labels: tuple[str, ...]
    log_beliefs: Floats
    detections: Detections | None = None

    def take(self, which: NDArray[np.bool_]) -> Tracks:
        """Return the tracks that a mask selects."""
        arrays = (each.name for each in fields(self) if each.name not in ('labels', 'detections'))
        return replace(self, **{name: getattr(self, name)[which] for name in arrays})


class Tracker:
    """
    Tracks the objects that one robot detects.

    :ivar problems: detections that could not be used.
    """

    def __init__(self, settings: TrackerSettings) -> None:
        self._settings = settings
        self._next = 1
        self.problems = Problems()
        self._forget(0)

    def _forget(self, now_ns: int) -> None:
        self._now_ns = self._origin_ns = now_ns
        self._bodies = BodyEstimates.none()
        self._numbers = np.zeros(0, np.int64)
        self._first_ns = np.zeros(0, np.int64)
        self._last_ns = np.zeros(0, np.int64)
        # Time at which a sensor last observed each track's position.
        self._looked = np.zeros(0)
        self._log_odds = np.zeros(0)
        self._sizes = np.zeros((0, 3))
        self._labels = LabelTable(self._settings.label_error)
        self._viewpoints = evidence.Viewpoints()
        self._detections: Detections | None = None

    def forget(self) -> None:
        """Drop all tracks, for example after a frame change; their numbers are not reused."""
        self._forget(self._now_ns)

    def __len__(self) -> int:
        return len(self._numbers)

    def update(self, detections: Detections, now_ns: int) -> PerceptionError | None:
        """
        Update the tracks with a set of detections.

        :param now_ns: current time, on the clock of the stamps. If it jumps back, all tracks are
            dropped.
        :returns: why some detections were not used; None if all were used.
        """
        if not len(self) or now_ns < self._now_ns - SECOND:
            self._forget(now_ns)
        self._now_ns = max(self._now_ns, now_ns)
        problem = self._stamp_problem(detections.stamp_ns, now_ns)
        if problem is not None:
            self.problems.add(problem, max(len(detections.positions), 1))
            return problem
        good, problem = usable(detections.positions, detections.covariances)
        if problem is not None:
            self.problems.add(problem, int((~good).sum()))
        self._take(detections, np.flatnonzero(good))
        self._give_up()
        self._detections = detections if problem is None else None
        return problem

    def _stamp_problem(self, stamp_ns: int, now_ns: int) -> PerceptionError | None:
        late = (now_ns - stamp_ns) / SECOND
        if late > self._settings.late_max_s:
            return PerceptionError(
                'late', f'detections are {late:.3g} s old, at most {self._settings.late_max_s:g} s'
            )
        if late < -self._settings.ahead_max_s:
            return PerceptionError(
                'future', f'detections are stamped {-late:.3g} s ahead of the clock of this robot'
            )
        return None

    # -- one observation ---------------------------------------------------------------------------

    def _take(self, detections: Detections, good: Indices) -> None:
        time_s = (detections.stamp_ns - self._origin_ns) / SECOND
        positions, covariances = detections.positions[good], detections.covariances[good]
        if detections.view is not None:
            covariances += _cut_spread(detections.view, positions, detections.sizes[good])
        scores = self._labels.scores([detections.scores[place] for place in good])
        self._viewpoints.widen(scores.shape[1])
        likely = self._labels.likelihoods_of(scores)
        expected = forecast(self._settings.motion, self._bodies, time_s)
        seen, by = self._hit(expected, time_s, positions, covariances, likely)
        states, _ = likeliest(self._bodies.take(seen))
        self._viewpoints.add(seen, detections.offsets(states[:, :3]), scores[by])
        # Mark moving tracks as lost if their position is too uncertain.
        deviation = np.sqrt(np.trace(expected.spread[MOVING], axis1=1, axis2=2) / 3.0)
        lost = (expected.bodies.moving > 0.5) & (deviation > self._settings.deviation_max)
        self._log_odds[lost] = -LOG_ODDS_MAX
        if detections.view is not None:
            self._miss(expected, time_s, seen, detections.view, positions, detections.sizes[good])
        self._last_ns[seen] = np.maximum(self._last_ns[seen], detections.stamp_ns)
        self._looked[seen] = np.maximum(self._looked[seen], time_s)
        sizes = detections.sizes[good]
        known = np.where(sizes[by] > 0.0, sizes[by], self._sizes[seen])
        share = np.where(self._sizes[seen] > 0.0, SIZE_SHARE, 1.0)
        self._sizes[seen] += share * (known - self._sizes[seen])
        new = np.ones(len(good), np.bool_)
        new[by] = False
        if new.any():
            self._begin(detections.stamp_ns, time_s, positions[new], covariances[new])
            self._viewpoints.append(detections.offsets(positions[new]), scores[new])
            self._sizes = np.concatenate((self._sizes, sizes[new]))

    def _news(self, things: Indices, time_s: float) -> Floats:
        """Return the fraction of an observation that is new information for each track."""
        apart = np.abs(time_s - self._looked[things])
        return np.asarray(1.0 - np.exp(-apart / self._settings.motion.lasting_s))

    def _hit(
        self,
        expected: Forecast,
        time_s: float,
        positions: Floats,
        covariances: Floats,
        likely: Floats,
    ) -> tuple[Indices, Indices]:
        """Correct the detected tracks; return them and their detection indices."""
        settings = self._settings
        things, by = _near(expected, positions, covariances)
        distance, log_density = likelihoods(
            settings.motion, expected, things, positions[by], covariances[by]
        )
        close = distance.min(axis=0) <= GATE
        things, by, log_density = things[close], by[close], log_density[:, close]
        moving = expected.bodies.moving[things]
        fits = np.logaddexp(
            np.log1p(-moving) + log_density[REST], np.log(moving) + log_density[MOVING]
        )
        # Scaled so that uninformative labels give a factor of 1.
        beliefs = evidence.label_shares(self._viewpoints.odds[things])
        fits += np.log((beliefs * likely[by]).sum(axis=1) * likely.shape[1])
        fits += math.log(settings.detection_probability)
        persistence = _probability(self._log_odds[things])
        worth = fits + np.log(persistence / (1.0 - persistence * settings.detection_probability))
        worth -= math.log(settings.false_density + settings.new_density)
        better = worth > 0.0
        things, by, worth, fits = things[better], by[better], worth[better], fits[better]
        log_density = log_density[:, better]
        chosen = assign(list(zip(things.tolist(), by.tolist(), worth.tolist(), strict=True)))
        things, by = things[chosen], by[chosen]
        self._bodies.put(
            things,
            corrected(
                settings.motion,
                expected,
                things,
                positions[by],
                covariances[by],
                log_density[:, chosen],
            ),
        )
        news = self._news(things, time_s)
        self._log_odds[things] += news * (fits[chosen] - math.log(settings.false_density))
        return things, by

    def _miss(
        self,
        expected: Forecast,
        time_s: float,
        seen: Indices,
        view: FieldOfView,
        positions: Floats,
        sizes: Floats,
    ) -> None:
        """Lower the persistence of tracks that should have been detected."""
        missed = (expected.late == 0.0) & (self._looked < time_s)
        missed[seen] = False
        things = np.flatnonzero(missed)
        if not len(things):
            return
        # A missed object still occludes the objects behind it.
        before = things[self._log_odds[things] > 0.0]
        model = (expected.bodies.moving[before] > 0.5).astype(np.intp)
        positions = np.concatenate((positions, expected.positions[model, before]))
        widths = np.concatenate((sizes, self._sizes[before]))[:, :2].mean(axis=1)
        in_view = _in_view(expected, things, view, positions, widths)
        in_view &= _whole_in_view(expected, things, view, self._sizes[things])
        # A miss means that the object is gone, or that it was missed while resting or moving.
        log_left = self._news(things, time_s) * np.log1p(
            -self._settings.detection_probability * in_view
        )
        moving = expected.bodies.moving[things]
        self._log_odds[things] += np.log(
            (1.0 - moving) * np.exp(log_left[REST]) + moving * np.exp(log_left[MOVING])
        )
        self._bodies.moving[things] = likelier(
            self._bodies.moving[things], log_left[MOVING] - log_left[REST]
        )
        self._looked[things[in_view.any(axis=0)]] = time_s

    def _begin(self, stamp_ns: int, time_s: float, positions: Floats, covariances: Floats) -> None:
        """Start new tracks from the unassigned detections."""
        count = len(positions)
        self._bodies = self._bodies.joined(
            born(self._settings.motion, time_s, positions, covariances)
        )
        odds = math.log(self._settings.new_density / self._settings.false_density)
        stamps = np.full(count, stamp_ns)
        self._numbers = np.append(self._numbers, np.arange(self._next, self._next + count))
        self._next += count
        self._first_ns = np.append(self._first_ns, stamps)
        self._last_ns = np.append(self._last_ns, stamps)
        self._looked = np.append(self._looked, np.full(count, time_s))
        self._log_odds = np.append(self._log_odds, np.full(count, odds))

    # -- pruning and output ------------------------------------------------------------------------

    def _give_up(self) -> None:
        """Drop tracks that are unlikely, too uncertain or beyond the maximum number."""
        np.clip(self._log_odds, -LOG_ODDS_MAX, LOG_ODDS_MAX, out=self._log_odds)
        persistence = _probability(self._log_odds)
        keep = np.flatnonzero(persistence >= self._settings.existence_min)
        if len(keep) > self._settings.tracks_max:
            order = np.lexsort((self._last_ns[keep], persistence[keep]))
            keep = np.sort(keep[order[-self._settings.tracks_max :]])
        if len(keep) < len(self):
            self._keep(keep)

    def _keep(self, keep: Indices) -> None:
        self._bodies = self._bodies.take(keep)
        self._numbers, self._first_ns = self._numbers[keep], self._first_ns[keep]
        self._last_ns, self._looked = self._last_ns[keep], self._looked[keep]
        self._log_odds, self._sizes = self._log_odds[keep], self._sizes[keep]
        self._viewpoints.keep(keep)

    def tracks(self, stamp_ns: int, persistence_min: float = 0.0) -> Tracks:
        """Return the tracks with at least this persistence, predicted to a given time."""
        persistence = _probability(self._log_odds)
        which = np.flatnonzero(persistence >= persistence_min)
        odds = self._viewpoints.odds[which]
        time_s = (stamp_ns - self._origin_ns) / SECOND
        bodies = self._bodies.take(which)
        older = np.flatnonzero(bodies.times < time_s)
        if len(older):
            bodies.put(older, predicted(self._settings.motion, bodies.take(older), time_s))
        states, covariances = likeliest(bodies)
        return Tracks(
            self._numbers[which],
            states,
            covariances,
            self._sizes[which],
            bodies.moving,
            np.minimum(evidence.existence(odds), persistence[which]),
            self._first_ns[which],
            self._last_ns[which],
            tuple(self._labels.names),
            np.log(evidence.label_shares(odds)[:, 1:]),
            self._detections,
        )


def _probability(log_odds: Floats) -> Floats:
    return np.asarray(1.0 / (1.0 + np.exp(-log_odds)))


def _cut_spread(view: FieldOfView, positions: Floats, sizes: Floats) -> Floats:
    """
    Return the further covariance of detections at the edge of a wall, [detections, 3, 3].

    Their box has only a part of the object, and their depth may be that of the wall.
    """
    widths = sizes[:, :2].max(axis=1)
    deviations = np.where(view.cut_by_walls(positions, widths), CUT_DEVIATION * widths, 0.0)
    return np.asarray(deviations[:, None, None] ** 2 * np.diag([1.0, 1.0, 0.0]))


def _near(expected: Forecast, positions: Floats, covariances: Floats) -> tuple[Indices, Indices]:
    """Return track and detection pairs that may pass the gate, as a fast prefilter."""
    reach = np.trace(expected.spread, axis1=2, axis2=3)[:, :, None]
    reach = GATE * (reach + np.trace(covariances, axis1=1, axis2=2))
    # Axis by axis: numpy is slow along a last dimension of 3.
    x, y, z = (expected.positions[:, :, axis, None] - positions[:, axis] for axis in range(3))
    things, by = np.nonzero((x * x + y * y + z * z <= reach).any(axis=0))
    return things, by


def _in_view(
    expected: Forecast, things: Indices, view: FieldOfView, positions: Floats, widths: Floats
) -> NDArray[np.bool_]:
    """
    Return which tracks are almost certainly in view, per model: [2, things].

    This requires almost all cubature points to be visible (Arasaratnam and Haykin, "Cubature Kalman
    filters", 2009). A possibly occluded object that was missed twice is most likely occluded.

    :param positions: positions of potential occluders, with their widths in `widths`.
    """
    spread = np.diagonal(expected.spread[:, things], axis1=2, axis2=3)
    steps = np.sqrt(3.0 * spread)[:, :, None] * CUBATURE
    points = (expected.positions[:, things][:, :, None] + steps).reshape(-1, 3)
    seen = view.contains(points)
    seen[seen] = ~view.hidden(points[seen], positions, widths)
    excused = (~seen).reshape(2, len(things), len(CUBATURE)).sum(axis=2)
    return np.asarray(excused < EXCUSED_MIN)


def _whole_in_view(
    expected: Forecast, things: Indices, view: FieldOfView, sizes: Floats
) -> NDArray[np.bool_]:
    """Return which objects are entirely within the view, per model: [2, things]."""
    ends = expected.positions[:, things][:, :, None] + sizes[:, None] / 2.0 * CUBATURE
    return np.asarray(view.contains(ends).all(axis=2))
