"""
Landmark SLAM for a robot that has only odometry and object detections.

Observations are evaluated a few seconds later (sightings.py), once an object's label and
motion are clear. If it could be one of several landmarks or a new one, each option gets its own
map, and later observations select the right one (multiple hypotheses, as in Hsiao and Kaess,
"MH-iSAM2: multi-hypothesis iSAM using Bayes tree and hypo-tree", 2019). A wrong match therefore
does not distort the map permanently. Wheel slip, which far exceeds the usual odometry error, is
another hypothesis when objects are not where expected.

If all maps are wrong, the peers' maps reveal it. `remove_ghosts` repairs a map that still fits them
in part. Otherwise (`Frames.is_stray`), `restart` starts a new one.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Mapping, Sequence
import copy
from dataclasses import dataclass, field, replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.landmarks import ghosts
from swarm_consensus.features.mapping.objects.landmarks.filter import (
    OdometryError,
    OdometryStep,
    rotation,
)
from swarm_consensus.features.mapping.objects.landmarks.map import ODDS_SEEN, LandmarkMap, news
from swarm_consensus.features.mapping.objects.landmarks.sightings import (
    APART,
    FALSE_DENSITY,
    Glimpse,
    LandmarkSightings,
    fit,
    same,
    widened,
)
from swarm_consensus.features.mapping.objects.map.alignment import AlignmentSettings, Landmarks
from swarm_consensus.features.mapping.objects.perception.labels import LabelTable
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# A landmark is dropped if its persistence log-odds fall below this.
ODDS_MIN = -1.0
# Log-ratios below the best hypothesis at which others are discarded: when branching, and later.
BRANCH, GIVEN_UP = 5.0, 8.0
# Wheel slip: the resulting pose error in m and rad, and its log-probability.
SLIP_M, SLIP_TURN, SLIP = 0.2, 0.4, -5.0
SLIPS_MAX, ROUNDS = 3, 4
# Landmarks within this distance in m are merged if the log-odds of a duplicate reach this lead.
JOIN_M, JOIN_LEAD = 0.8, 3.0
JOIN_PERIOD_S = 6.0
# The odds that a missed landmark is still present are its time at rest plus RESTS_S, divided by the
# time since it was seen. They are at least STAYED_MIN, so one miss does not remove it.
RESTS_S, STAYED_MIN = 30.0, 2.2
# A preview reprocesses all pending moments, so it is limited to maps of this size.
PREVIEW_MAX = 30
# Closer objects may be outside the field of view, in m.
NEAR_M = 0.6
# Observations are combined by odometry alone, so a moment ends before the robot has turned this
# far. Each metre driven also counts as some rotation.
BLUR_RAD, BLUR_RAD_M = 0.2, 0.5
# Number of moments whose poses are kept, to find the place of a slip.
PATH_MAX = 600


@dataclass(frozen=True, slots=True)
class SlamSettings:
    """
    Settings of the landmark SLAM.

    :param density: unknown objects per square metre.
    :param label_error: probability that a detection has the wrong label.
    :param looks_min: minimum number of detections before an object counts.
    :param glimpse_s: period over which detections are combined.
    :param judged_s: delay before glimpses are evaluated.
    :param kept_s: how long a sighting is kept without a detection.
    :param maps_max: maximum number of hypotheses.
    :param landmarks_max: maximum landmarks per map; the least certain are dropped.
    :param view: default horizontal field of view in rad, for observations that give none.
    :param range_m: maximum distance at which landmarks are expected to be detected.
    :param detection_probability: probability that a visible landmark is detected in a glimpse.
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
class Sector:
    """A viewing sector: its centre angle relative to straight ahead, and its width."""

    middle: float
    width: float


@dataclass(frozen=True, slots=True)
class _Moment:
    """The glimpses of a few seconds, and the robot's motion during that period."""

    time_s: float
    step: OdometryStep
    glimpses: list[Glimpse]
    views: tuple[Sector, ...]


class LandmarkSlam:
    """The map of one robot, in a frame whose origin is its start pose."""

    def __init__(self, settings: SlamSettings) -> None:
        self._settings = settings
        self._labels = LabelTable(settings.label_error)
        self._sightings = LandmarkSightings(settings.odometry, settings.kept_s)
        self.restart()

    def restart(self) -> None:
        """Start a new map at the current pose; landmark numbers are not reused."""
        self._sightings.forget()
        # Hypotheses, most likely first.
        self._maps = [LandmarkMap(self._settings.odometry)]
        self._waiting: deque[_Moment] = deque()
        self._step = OdometryStep()
        self._begun_s = self._looked_s = -math.inf
        self._blur = 0.0
        self._joined_s = -math.inf
        # Time, total distance and total rotation at the last evaluated moment.
        self._now = np.zeros(3)
        # Time, x and y at the evaluated moments.
        self._path: deque[tuple[float, float, float]] = deque(maxlen=PATH_MAX)
        self._views: set[Sector] = set()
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
        """Return the pose covariance, [3, 3], relative to the landmarks."""
        found = self._maps[0].filter.pose_covariance
        error = self._settings.odometry
        steps = (*(each.step for each in self._waiting), self._step)
        way, turned = sum(each.way for each in steps), sum(each.turned for each in steps)
        turn = error.turn**2 * turned + error.drift**2 * way
        aside = (float(found[2, 2]) + turn) * way**2
        return found + np.diag([error.way**2 * way + aside] * 2 + [turn])

    def move(self, ahead: float, left: float, turn: float) -> None:
        """Apply odometry: a translation in m in the robot frame, followed by a turn."""
        self._blur += abs(turn) + math.hypot(ahead, left) * BLUR_RAD_M
        if self._views and self._blur > BLUR_RAD:
            self._end_moment()
        self._step = self._step.then(ahead, left, turn)
        longer, more = (1.0 + scale for scale in self._maps[0].filter.scales)
        self._sightings.move(OdometryStep().then(ahead * longer, left * longer, turn * more))

    def look(
        self,
        time_s: float,
        places: Floats,
        covariances: Floats,
        scores: Sequence[Mapping[str, float]],
        solids: Floats | None = None,
        view: Sector | None = None,
    ) -> None:
        """
        Process the detections of one instant.

        :param places: positions in m in the robot frame (x forward, y left), [detections, 2].
        :param covariances: [detections, 2, 2].
        :param solids: centre height, width and height of each object, [detections, 3]; 0 if
            unknown.
        :param view: sector in which objects were detectable.
        """
        table = self._labels.scores(scores)
        likely = np.log(self._labels.likelihoods_of(table))
        if solids is None:
            solids = np.zeros((len(places), 3))
        self._sightings.look(time_s, places, covariances, table, likely, solids)
        if not self._views:
            self._blur = 0.0
        self._views.add(Sector(0.0, self._settings.view) if view is None else view)
        self._looked_s = time_s
        if time_s - self._begun_s >= self._settings.glimpse_s:
            self._end_moment()
        while self._waiting and self._waiting[0].time_s <= time_s - self._settings.judged_s:
            moment = self._waiting.popleft()
            self._judge(moment)
            x, y, _ = self._maps[0].filter.pose.tolist()
            self._path.append((moment.time_s, x, y))

    def _end_moment(self) -> None:
        """Combine the observations since the last moment, relative to the current pose."""
        self._begun_s = self._looked_s
        glimpses = self._sightings.glimpses()
        self._waiting.append(_Moment(self._looked_s, self._step, glimpses, tuple(self._views)))
        self._step = OdometryStep()
        self._views.clear()
        self._preview = None

    # -- delayed evaluation ------------------------------------------------------------------------

    def _judge(self, moment: _Moment) -> None:
        """Apply a moment's observations to all maps."""
        _, way_m, turned = self._now.tolist()
        now = np.array([moment.time_s, way_m + moment.step.way, turned + moment.step.turned])
        share = float(news(self._now, now))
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
                    # Drop a landmark created from this moving object, but keep one that was only
                    # matched to it.
                    if each.taken_for.pop(number, 0) == number:
                        each.drop([each.numbers.index(number)])
            elif sighting.looks >= self._settings.looks_min and not sighting.is_split:
                found = [self._explain(each, glimpse, now, seen) for each in self._maps]
                self._keep([each for maps in found for each in maps])
        for each in self._maps:
            each.score(moment.glimpses)
            self._miss(each, now, seen, moment.views, share)
        if moment.time_s - self._joined_s >= JOIN_PERIOD_S:
            self._joined_s = moment.time_s
            for each in self._maps:
                self._join(each)
        self._keep(self._maps)

    def _keep(self, maps: list[LandmarkMap]) -> None:
        """Keep only the most likely maps."""
        best = max(each.weight for each in maps)
        kept: dict[tuple[object, ...], LandmarkMap] = {}
        for each in sorted(maps, key=lambda each: -each.weight):
            each.weight -= best
            # Maps with identical associations are equivalent, so keep only one.
            key = (*each.numbers, *each.taken_for.items())
            if each.weight > -GIVEN_UP and len(kept) < self._settings.maps_max:
                kept.setdefault(key, each)
        self._maps = list(kept.values())

    def _explain(
        self, known: LandmarkMap, glimpse: Glimpse, now: Floats, seen: set[int]
    ) -> list[LandmarkMap]:
        """Branch a map for each way to explain a glimpse: a known landmark or a new one."""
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
            # The object is not at its landmark's position; associate it again later.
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
        """Create a landmark from a glimpse, using the sighting's number if it is free."""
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
        Return maps that explain a glimpse as a known landmark after wheel slip.

        :param worth_min: minimum log-likelihood of a returned hypothesis.
        :param row: row of the landmark to match; -1 for any.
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
        """Associate a glimpse with a landmark."""
        known.weight += worth
        known.taken_for[glimpse.sighting.number] = known.numbers[row]
        known.correct(row, glimpse, now, rounds)
        return known

    def _miss(
        self, known: LandmarkMap, now: Floats, seen: set[int], views: Sequence[Sector], share: float
    ) -> None:
        """
        Penalize a map for visible landmarks that were missed, and drop unlikely ones.

        :param share: fraction of the moment that is new information.
        """
        settings = self._settings
        if not known.numbers:
            return
        places, _ = known.filter.expected()
        far = np.hypot(places[:, 0], places[:, 1])
        angles = np.arctan2(places[:, 1], places[:, 0])
        in_view = np.zeros(len(places), np.bool_)
        for view in views:
            aside = np.abs(np.remainder(angles - view.middle + math.pi, 2.0 * math.pi) - math.pi)
            in_view |= aside <= view.width / 2.0
        in_view &= far >= NEAR_M
        others = {known.taken_for.get(number) for number in seen}
        detected = np.array([number in others for number in known.numbers])
        known.count_view(in_view, detected, far, share)
        rows = np.flatnonzero(in_view & ~detected & (far <= settings.range_m))
        against = news(known.looked[rows], now) * math.log1p(-settings.detection_probability)
        # An object seen only briefly may have been passing or waiting.
        rested_s = np.maximum(known.seen_s[rows] - known.first_s[rows], 0.0) + RESTS_S
        unseen_s = np.clip(now[0] - known.seen_s[rows], 1e-3, None)
        stayed = np.log(np.maximum(rested_s / unseen_s, STAYED_MIN))
        known.odds[rows] = np.minimum(known.odds[rows], stayed) + against
        known.looked[rows] = now
        known.weight += float(against.sum())
        spare = np.argsort(-known.odds, kind='stable')[settings.landmarks_max :]
        known.drop(np.union1d(np.flatnonzero(known.odds < ODDS_MIN), spare))

    def _join(self, known: LandmarkMap) -> None:
        """Merge two landmarks that have converged after a loop closure."""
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
        Also localize against the peers' landmarks, replacing any borrowed earlier.

        :param team: the peers' landmarks, in this map's frame.
        :param names: labels of their belief columns; the last column is for all other labels.
        """
        team = self._with_own_labels(team, names)
        numbers = [self._sightings.number() for _ in range(len(team))]
        for each in self._maps:
            each.borrow(team, numbers, self._now)

    def remove_ghosts(
        self, settings: AlignmentSettings, peers: ghosts.PeerLandmarks, names: Sequence[str]
    ) -> None:
        """Drop copies of the peers' landmarks and correct a slip; `names` is as for `borrow`."""
        best = self._maps[0]
        if best.borrowed.all():
            return
        peers = replace(peers, known=self._with_own_labels(peers.known, names))
        false = ghosts.rarely_detected(best, peers) | ghosts.never_beside_original(best, peers)
        repair = ghosts.relocalization(settings, best, peers, np.array(self._path))
        if repair is not None:
            false |= repair.misplaced
            # The repair is valid only for this hypothesis.
            self._maps = [best]
            if (way := repair.correction) is not None:
                best.filter.relocate(way.apply(best.filter.pose[:2]), way.heading)
                best.filter.slip(SLIP_M, SLIP_TURN)
                best.taken_for.clear()
        self.forget(np.array(best.numbers)[false].tolist())

    def _with_own_labels(self, team: Landmarks, names: Sequence[str]) -> Landmarks:
        """Convert beliefs to likelihoods of this robot's labels, and add new labels to its maps."""
        # Matrix that maps the team's label columns to this robot's.
        columns = self._labels.scores([{name: 1.0} for name in names])
        beliefs = team.beliefs[:, :-1] @ columns
        beliefs[:, 0] += team.beliefs[:, -1]
        for each in self._maps:
            each.widen(beliefs.shape[1])
        return replace(team, beliefs=self._labels.likelihoods_of(beliefs))

    # -- output for other robots -------------------------------------------------------------------

    def preview(self, stamp_ns: int) -> Tracks:
        """Return `tracks` as they would be if the pending moments were evaluated now."""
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
        """Return the landmarks as stationary tracks in the map frame."""
        return self._maps[0].tracks(stamp_ns, self._labels.names, self._settings.density)
