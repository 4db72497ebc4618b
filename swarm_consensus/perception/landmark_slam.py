"""
Where a robot is that has only its odometry, and where things are, by what it sees again.

What was seen is judged some seconds later (landmark_sightings.py): by then it is clear what a thing
is and whether it stays. Where it may be one of several landmarks, or a new one, each is followed up
in a map of its own, and what is seen next shows which one was right (multiple hypotheses, as in
Hsiao and Kaess, "MH-iSAM2: multi-hypothesis iSAM using Bayes tree and hypo-tree", 2019). So a wrong
match does not bend the map for ever. Wheels slip now and then, by far more than their usual error.
That is one more explanation, where things are not seen where they should be.

If all maps are wrong, the maps of other robots show it (`Frames.is_stray`); then `restart`
begins a new one.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Mapping, Sequence
import copy
from dataclasses import dataclass, field, replace
import math

import numpy as np

from swarm_consensus.perception.labels import LabelTable
from swarm_consensus.perception.landmark_filter import Floats, OdometryError, Step, rotation
from swarm_consensus.perception.landmark_map import ODDS_SEEN, LandmarkMap, news
from swarm_consensus.perception.landmark_sightings import (
    APART,
    FALSE_DENSITY,
    Glimpse,
    Sightings,
    fit,
    same,
    widened,
)
from swarm_consensus.perception.object_map.alignment import Landmarks
from swarm_consensus.perception.tracker import Tracks

# A landmark is dropped below these log-odds of its persistence.
ODDS_MIN = -1.0
# Explanations so much less likely than the best are given up, as log-ratio: at once, and later.
BRANCH, GIVEN_UP = 5.0, 8.0
# When wheels slip: how far off the robot then is, in m and rad, and how unlikely that is.
SLIP_M, SLIP_TURN, SLIP = 0.2, 0.4, -5.0
SLIPS_MAX, ROUNDS = 3, 4
# Landmarks that have come so near to each other are merged, in m, if that is this much likelier.
JOIN_M, JOIN_LEAD = 0.8, 3.0
JOIN_PERIOD_S = 6.0
# The odds that a missed landmark has stayed are the time for which it has rested, plus RESTS_S,
# against the time since then. They are at least STAYED_MIN, so one miss does not remove it.
RESTS_S, STAYED_MIN = 30.0, 2.2
# A preview repeats the work on all waiting moments, so it is only made of maps up to this size.
PREVIEW_MAX = 30
# Nearer things may be below or beside the view, in m.
NEAR_M = 0.6
# Looks are combined by odometry alone, so a moment ends before the robot has turned this far.
# A metre of driving counts as a turn, too.
BLUR_RAD, BLUR_RAD_M = 0.2, 0.5


@dataclass(frozen=True, slots=True)
class SlamSettings:
    """
    What is known of robot and surroundings.

    :param density: things per square metre that are not known yet.
    :param label_error: how often the label of a detection is wrong.
    :param looks_min: at a thing, before it counts.
    :param glimpse_s: over which looks are put together.
    :param judged_s: after which time they are judged.
    :param kept_s: how long a sighting is continued without a look.
    :param maps_max: explanations that are followed up.
    :param landmarks_max: in a map; the least sure ones are forgotten.
    :param view: angle from side to side in which landmarks are expected to be seen, in rad, where
        a look does not say it.
    :param range_m: and up to which distance.
    :param detection_probability: how often one is seen at all in a glimpse.
    """

    odometry: OdometryError = field(default_factory=OdometryError)
    density: float = 0.05
    label_error: float = 0.1
    looks_min: int = 3
    glimpse_s: float = 2.0
    judged_s: float = 9.0
    kept_s: float = 6.0
    maps_max: int = 10
    landmarks_max: int = 100
    view: float = 0.8
    range_m: float = 4.0
    detection_probability: float = 0.5


@dataclass(frozen=True, slots=True)
class View:
    """A part of the surroundings: the angle to its middle from straight ahead, and its width."""

    middle: float
    width: float


@dataclass(frozen=True, slots=True)
class _Moment:
    """What was seen in some seconds, and how the robot has moved up to their end."""

    time_s: float
    step: Step
    glimpses: list[Glimpse]
    views: tuple[View, ...]


class LandmarkSlam:
    """The map of one robot, in a frame that begins where the robot did."""

    def __init__(self, settings: SlamSettings) -> None:
        self._settings = settings
        self._labels = LabelTable(settings.label_error)
        self._sightings = Sightings(settings.odometry, settings.kept_s)
        self.restart()

    def restart(self) -> None:
        """Begin a new map here; numbers of landmarks are not used again."""
        self._sightings.forget()
        # The likeliest first.
        self._maps = [LandmarkMap(self._settings.odometry)]
        self._waiting: deque[_Moment] = deque()
        self._step = Step()
        self._begun_s = self._looked_s = -math.inf
        self._blur = 0.0
        self._joined_s = -math.inf
        # The time of the last judged moment, and how far the robot had gone and turned by then.
        self._now = np.zeros(3)
        self._views: set[View] = set()
        self._preview: LandmarkMap | None = None

    @property
    def pose(self) -> Floats:
        """Return x, y and heading of the robot in its map."""
        pose = self._maps[0].filter.pose
        way, turn = self._maps[0].filter.scales
        for step in (*(each.step for each in self._waiting), self._step):
            x, y = rotation(float(pose[2])) @ (step.ahead, step.left) * (1.0 + way)
            pose += (x, y, step.turn * (1.0 + turn))
        return pose

    @property
    def pose_covariance(self) -> Floats:
        """Return the covariance of the pose, [3, 3], beside the landmarks."""
        found = self._maps[0].filter.pose_covariance
        error = self._settings.odometry
        steps = (*(each.step for each in self._waiting), self._step)
        way, turned = sum(each.way for each in steps), sum(each.turned for each in steps)
        turn = error.turn**2 * turned + error.drift**2 * way
        aside = (float(found[2, 2]) + turn) * way**2
        return found + np.diag([error.way**2 * way + aside] * 2 + [turn])

    def move(self, ahead: float, left: float, turn: float) -> None:
        """Let the robot go a way by its odometry, in m along its own axes, and then turn."""
        self._blur += abs(turn) + math.hypot(ahead, left) * BLUR_RAD_M
        if self._views and self._blur > BLUR_RAD:
            self._end_moment()
        self._step = self._step.then(ahead, left, turn)
        longer, more = (1.0 + scale for scale in self._maps[0].filter.scales)
        self._sightings.move(Step().then(ahead * longer, left * longer, turn * more))

    def look(
        self,
        time_s: float,
        places: Floats,
        covariances: Floats,
        scores: Sequence[Mapping[str, float]],
        solids: Floats | None = None,
        view: View | None = None,
    ) -> None:
        """
        Take in what was detected at one moment.

        :param places: along the axes of the robot, x ahead and y left, [detections, 2], in m.
        :param covariances: [detections, 2, 2].
        :param solids: height of the middle, width and height of each, [detections, 3]; 0: unknown.
        :param view: where things would have been detected.
        """
        table = self._labels.scores(scores)
        likely = np.log(self._labels.likelihoods_of(table))
        if solids is None:
            solids = np.zeros((len(places), 3))
        self._sightings.look(time_s, places, covariances, table, likely, solids)
        if not self._views:
            self._blur = 0.0
        self._views.add(View(0.0, self._settings.view) if view is None else view)
        self._looked_s = time_s
        if time_s - self._begun_s >= self._settings.glimpse_s:
            self._end_moment()
        while self._waiting and self._waiting[0].time_s <= time_s - self._settings.judged_s:
            self._judge(self._waiting.popleft())

    def _end_moment(self) -> None:
        """Combine the looks since the last moment, relative to the current pose."""
        self._begun_s = self._looked_s
        glimpses = self._sightings.glimpses()
        self._waiting.append(_Moment(self._looked_s, self._step, glimpses, tuple(self._views)))
        self._step = Step()
        self._views.clear()
        self._preview = None

    # -- what was seen some seconds ago -----------------------------------------------------------

    def _judge(self, moment: _Moment) -> None:
        """Take what was seen into all maps."""
        _, way_m, turned = self._now.tolist()
        now = np.array([moment.time_s, way_m + moment.step.way, turned + moment.step.turned])
        self._now = now
        width = 1 + len(self._labels.names)
        for each in self._maps:
            each.filter.move(moment.step)
            each.widen(width)
        seen = {glimpse.sighting.number for glimpse in moment.glimpses}
        for glimpse in moment.glimpses:
            glimpse.labels = widened(glimpse.labels, width)
            sighting, number = glimpse.sighting, glimpse.sighting.number
            sighting.labels = widened(sighting.labels, width)
            x, y, heading = self._maps[0].filter.pose.tolist()
            turn = rotation(heading)
            way = turn @ glimpse.place
            sighting.follow(way + (x, y), turn @ glimpse.covariance @ turn.T, way)
            if sighting.moves:
                for each in self._maps:
                    # What began with it is no landmark; another one was only taken for it.
                    if each.taken_for.pop(number, 0) == number:
                        each.drop([each.numbers.index(number)])
            elif sighting.looks >= self._settings.looks_min and not sighting.is_split:
                found = [self._explain(each, glimpse, now, seen) for each in self._maps]
                self._keep([each for maps in found for each in maps])
        for each in self._maps:
            each.score(moment.glimpses)
            self._miss(each, now, seen, moment.views)
        if moment.time_s - self._joined_s >= JOIN_PERIOD_S:
            self._joined_s = moment.time_s
            for each in self._maps:
                self._join(each)
        self._keep(self._maps)

    def _keep(self, maps: list[LandmarkMap]) -> None:
        """Go on with the likeliest maps."""
        best = max(each.weight for each in maps)
        kept: dict[tuple[object, ...], LandmarkMap] = {}
        for each in sorted(maps, key=lambda each: -each.weight):
            each.weight -= best
            # Those that take all for the same are as good as one.
            key = (*each.numbers, *each.taken_for.items())
            if each.weight > -GIVEN_UP and len(kept) < self._settings.maps_max:
                kept.setdefault(key, each)
        self._maps = list(kept.values())

    def _explain(
        self, known: LandmarkMap, glimpse: Glimpse, now: Floats, seen: set[int]
    ) -> list[LandmarkMap]:
        """Return what a map becomes if a thing is one or another of its landmarks, or a new one."""
        sighting = glimpse.sighting
        new = math.log(self._settings.density)
        if not known.numbers:
            self._begin(known, glimpse, now)
            known.weight += new
            return [known]
        places, spread = known.filter.expected()
        distance, density = fit(glimpse.place - places, spread + glimpse.covariance)
        row = -1
        if sighting.number in known.taken_for:
            row = known.numbers.index(known.taken_for[sighting.number])
            if distance[row] <= APART:
                known.weight += float(density[row])
                known.correct(row, glimpse, now)
                return [known]
        likeness = same(known.labels, sighting.labels)
        others = {known.taken_for.get(number) for number in seen - {sighting.number}}
        likeness[[number in others for number in known.numbers]] = -math.inf
        if row >= 0:
            # It is not where it was. What it is will be clearer later.
            lost = math.log(FALSE_DENSITY) - APART / 2.0
            found = self._slipped(known, glimpse, now, likeness, lost - BRANCH, row)
            known.weight += lost
            known.odds[row] -= ODDS_SEEN
            del known.taken_for[sighting.number]
            return [*found, known]
        worth = np.where(distance <= APART, density + likeness, -math.inf)
        best = max(float(worth.max()), new)
        found = self._slipped(known, glimpse, now, likeness, best - BRANCH)
        for row in np.flatnonzero(worth > best - BRANCH).tolist():
            found.append(self._taken_for(known.copy(), row, float(worth[row]), glimpse, now))
        if new > best - BRANCH:
            known.weight += new
            self._begin(known, glimpse, now)
            found.append(known)
        return found

    def _begin(self, known: LandmarkMap, glimpse: Glimpse, now: Floats) -> None:
        """Take a thing for a new landmark, with its number unless one that began with it has it."""
        number = glimpse.sighting.number
        known.begin(glimpse, now, self._sightings.number() if number in known.numbers else number)

    def _slipped(
        self,
        known: LandmarkMap,
        glimpse: Glimpse,
        now: Floats,
        likeness: Floats,
        worth_min: float,
        row: int = -1,
    ) -> list[LandmarkMap]:
        """
        Return maps in which a thing is a known one, and the robot elsewhere than it thinks.

        :param worth_min: what is less likely is left out.
        :param row: of the landmark that it is; -1: any.
        """
        elsewhere = known.copy()
        elsewhere.filter.slip(SLIP_M, SLIP_TURN)
        places, spread = elsewhere.filter.expected()
        distance, density = fit(glimpse.place - places, spread + glimpse.covariance)
        worth = np.where(distance <= APART, density + likeness + SLIP, -math.inf)
        best = [row] if row >= 0 else np.argsort(-worth, kind='stable')[:SLIPS_MAX].tolist()
        return [
            self._taken_for(elsewhere.copy(), each, float(worth[each]), glimpse, now, ROUNDS)
            for each in best
            if worth[each] >= worth_min
        ]

    def _taken_for(
        self,
        known: LandmarkMap,
        row: int,
        worth: float,
        glimpse: Glimpse,
        now: Floats,
        rounds: int = 1,
    ) -> LandmarkMap:
        """Take a thing for a landmark."""
        known.weight += worth
        known.taken_for[glimpse.sighting.number] = known.numbers[row]
        known.correct(row, glimpse, now, rounds)
        return known

    def _miss(self, known: LandmarkMap, now: Floats, seen: set[int], views: Sequence[View]) -> None:
        """Count against a map what should have been in view, and forget what is not there."""
        settings = self._settings
        if not known.numbers:
            return
        places, _ = known.filter.expected()
        far = np.hypot(places[:, 0], places[:, 1])
        angles = np.arctan2(places[:, 1], places[:, 0])
        missed = np.zeros(len(places), np.bool_)
        for view in views:
            aside = np.abs(np.remainder(angles - view.middle + math.pi, 2.0 * math.pi) - math.pi)
            missed |= aside <= view.width / 2.0
        missed &= (far <= settings.range_m) & (far >= NEAR_M)
        others = {known.taken_for.get(number) for number in seen}
        missed &= [number not in others for number in known.numbers]
        rows = np.flatnonzero(missed)
        against = news(known.looked[rows], now) * math.log1p(-settings.detection_probability)
        # A thing that was only seen for a moment may have been passing, or waiting.
        rested_s = np.maximum(known.seen_s[rows] - known.first_s[rows], 0.0) + RESTS_S
        unseen_s = np.clip(now[0] - known.seen_s[rows], 1e-3, None)
        stayed = np.log(np.maximum(rested_s / unseen_s, STAYED_MIN))
        known.odds[rows] = np.minimum(known.odds[rows], stayed) + against
        known.looked[rows] = now
        known.weight += float(against.sum())
        spare = np.argsort(-known.odds, kind='stable')[settings.landmarks_max :]
        known.drop(np.union1d(np.flatnonzero(known.odds < ODDS_MIN), spare))

    def _join(self, known: LandmarkMap) -> None:
        """Take two landmarks for one that have come together: the robot has closed a loop."""
        worths = known.duplicates(self._settings.density)
        # The landmark that remains is the older one, and never a borrowed one.
        first = np.triu(np.ones(worths.shape, np.bool_), 1) | known.borrowed
        places = known.filter.places
        near = np.linalg.norm(places[:, None] - places, axis=2) <= JOIN_M
        worths[~(near & first) | known.borrowed[:, None]] = -math.inf
        if worths.max(initial=-math.inf) >= JOIN_LEAD:
            one, other = divmod(int(worths.argmax()), len(worths))
            known.weight += float(worths[one, other])
            known.join(one, other)

    def forget(self, numbers: Collection[int]) -> None:
        """Drop the landmarks with these numbers from all maps."""
        for each in self._maps:
            each.drop([row for row, number in enumerate(each.numbers) if number in numbers])

    def borrow(self, team: Landmarks, names: Sequence[str]) -> None:
        """
        Localize by the landmarks of other robots, too, in place of those given before.

        :param team: in the frame of this map.
        :param names: the labels of their beliefs, whose last column is for all others.
        """
        # The identity matrix of the labels, in the columns of this robot.
        columns = self._labels.scores([{name: 1.0} for name in names])
        beliefs = team.beliefs[:, :-1] @ columns
        beliefs[:, 0] += team.beliefs[:, -1]
        team = replace(team, beliefs=self._labels.likelihoods_of(beliefs))
        numbers = [self._sightings.number() for _ in range(len(team))]
        for each in self._maps:
            each.widen(beliefs.shape[1])
            each.borrow(team, numbers, self._now)

    # -- what others are told ---------------------------------------------------------------------

    def preview(self, stamp_ns: int) -> Tracks:
        """Return `tracks` as they would be if the waiting moments were judged now."""
        if not 0 < len(self._maps[0].numbers) <= PREVIEW_MAX:
            return self.tracks(stamp_ns)
        if self._preview is None:
            twin = copy.copy(self)
            twin._maps = [self._maps[0].copy()]
            for moment in copy.deepcopy(self._waiting):
                twin._judge(moment)
            self._preview = twin._maps[0]
        return self._preview.tracks(stamp_ns, self._labels.names, self._settings.density)

    def tracks(self, stamp_ns: int) -> Tracks:
        """Return the landmarks as tracks of things at rest, in the frame of the map."""
        return self._maps[0].tracks(stamp_ns, self._labels.names, self._settings.density)
