"""
One robot's replica of the shared object map.

This robot's own tracks enter the map exactly as they are published. Robots that hold the same pages
thus have the same objects and IDs.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.settings import CORRELATION
from swarm_consensus.features.mapping.objects.map.absences import Absences, Visibility
from swarm_consensus.features.mapping.objects.map.alignment import Alignment
from swarm_consensus.features.mapping.objects.map.association import AssociationSettings, returns
from swarm_consensus.features.mapping.objects.map.estimates import (
    IN_MAP,
    LOST_MS,
    Estimates,
    TeamTracks,
    joined,
)
from swarm_consensus.features.mapping.objects.map.frames import (
    FrameName,
    Told,
    frame_name,
    moved,
    way_of,
    ways,
)
from swarm_consensus.features.mapping.objects.map.identities import Names, Remembered
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects, Matched, match
from swarm_consensus.features.mapping.objects.map.pages import (
    COORDINATE_MAX,
    COORDINATE_MAX_M,
    LENGTH_M,
    FramePlacement,
    MapPage,
    check,
    in_range,
    reports,
)
from swarm_consensus.features.mapping.objects.map.publisher import Publisher, PublisherSettings
from swarm_consensus.features.mapping.objects.map.reliability import Doubt, Floods
from swarm_consensus.features.mapping.objects.map.teammates import TeamMates
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView, Flags
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks


def reidentified(
    settings: AssociationSettings, track: Estimates, before: Matched, seen: Collection[int]
) -> int:
    """
    Return the ID of the lost object that best matches a track, or 0 if it is likely new.

    The first robot to see a lost object decides, whichever robot saw it last. The track's previous
    object is also a candidate, even if it was lost too briefly for the peers to notice.

    :param before: the map just before the track was seen.
    :param seen: IDs of the objects that robots currently see elsewhere.
    """
    ids = np.array([each.id for each in before.identities], np.int64)[before.groups]
    itself = np.array(before.tracks.robots)[before.tracks.owners] == track.robots[track.owners[0]]
    itself &= before.tracks.numbers == track.numbers[0]
    lost = np.flatnonzero((before.tracks.astray | itself) & ~np.isin(ids, [0, *seen]))
    if not len(lost):
        return 0
    worth = returns(settings, joined([track, before.tracks.take(lost)]))
    return int(ids[lost[worth.argmax()]]) if worth.max() > 0.0 else 0


LATELY_NS = SECOND // 5
# An association is reused for this long, unless a track appears or disappears.
TOGETHER_NS = SECOND
# Maximum distance, in standard deviations, at which a returning object is recognized.
BACK = 4.0
RANGE = f'coordinates up to {COORDINATE_MAX_M:g} m can be shared'


@dataclass(frozen=True, slots=True)
class MapSettings:
    """
    Settings of the object map on one robot.

    :param robot: name of this robot.
    :param robots: names of all robots.
    :param robot_radius: visible radius of a robot around its pose, in m.
    :param existence_min: tracks with a lower existence probability are not shared.
    :param stays_s: mean time that an unobserved object stays in place.
    :param naming_s: delay before naming an object, per robot with a higher naming priority.
    :param ahead_max_s: how far the clock of another robot may be ahead.
    :param gone_s: a robot's pages expire after this much silence; must exceed the publisher's
        `repeated_s`.
    """

    robot: str
    robots: tuple[str, ...]
    association: AssociationSettings = field(default_factory=AssociationSettings)
    publisher: PublisherSettings = field(default_factory=PublisherSettings)
    sight: Visibility = field(default_factory=Visibility)
    robot_radius: float = 0.3
    existence_min: float = 0.5
    stays_s: float = 300.0
    naming_s: float = 1.0
    ahead_max_s: float = 2.0
    gone_s: float = 3600.0


class ObjectMap:
    """
    The object map on one robot.

    :param boot: boot number, larger than that of all earlier boots.
    :param remembered: result of `remembered` in the previous boot.
    :param frame: common frame of the remembered objects.
    :param problems: counts the tracks and poses of this robot that a page cannot hold.
    """

    def __init__(
        self,
        settings: MapSettings,
        boot: int,
        remembered: Sequence[Remembered] = (),
        frame: FrameName = (0, ''),
        problems: Problems | None = None,
    ) -> None:
        self._problems = Problems() if problems is None else problems
        self._settings = settings
        self._boot = boot
        self.correlation = CORRELATION
        self._team = TeamTracks()
        self._mates = TeamMates(settings.robot_radius)
        self._absences = Absences(settings.sight)
        self._publisher = Publisher(settings.publisher)
        robots = sorted({*settings.robots, settings.robot})
        self._names = Names(robots.index(settings.robot), len(robots), remembered)
        # Object IDs claimed for each local track, and since when a track has been unnamed.
        self._ids: dict[int, tuple[int, ...]] = {}
        # Local tracks that have moved, and those that are currently unseen.
        self._movers: set[int] = set()
        self._unseen: set[int] = set()
        # Old IDs of tracks that are visible again, which peers may have seen in the meantime.
        self._returned: dict[int, tuple[int, ...]] = {}
        self._nameless: dict[int, int] = {}
        self._remembered_ns = -SECOND
        self._floods = Floods()
        self._now_ns = 0
        # Frame number of this robot's tracks; 0 for the map frame.
        self._frame = 0
        self._placed: FramePlacement | None = IN_MAP
        self._named_in = frame
        # Transforms from robot frames to the map frame; None if all robots use the map frame.
        self._ways: dict[str, Alignment] | None = None
        self._matched: Matched | None = None
        self._matched_ns = 0
        # Time of the last association, and whether the tracks have changed since.
        self._associated_ns = 0
        self._is_moved = False
        self._revise: Callable[[LikelyObjects], LikelyObjects] = lambda objects: objects
        self._version = -1

    # -- input -------------------------------------------------------------------------------------

    def receive(self, robot: str, boot: int, number: int, page: MapPage, now_ns: int) -> bool:
        """
        Process a peer's page, which must be the newest for its number and boot.

        :returns: whether the page was accepted.
        :raises PerceptionError: the page is invalid.
        """
        self._now_ns = max(self._now_ns, now_ns)
        if not self._floods.take(robot, now_ns):
            return False
        check(page, now_ns, self._settings.ahead_max_s)
        if page.stamp_us < self._gone_us:
            # Peers may still relay expired pages of a robot that is gone.
            return False
        if robot == self._settings.robot:
            # Peers still hold this robot's pages from before its restart.
            self._recall(page)
            return True
        if not self._team.put(robot, boot, number, page):
            return False
        if not number:
            self._mates.put(robot, page)
        return True

    def _recall(self, page: MapPage) -> None:
        """Recover object IDs from a page that this robot sent in an earlier boot."""
        for track in () if page.frame else page.tracks:
            if track.ids and track.labels:
                x, y, z = (each * LENGTH_M for each in track.position)
                label = page.labels[track.labels[0][0]]
                self._names.remember(Remembered(track.ids[0], label, (x, y, z)))

    @property
    def _gone_us(self) -> int:
        """Return the time before which pages count as expired."""
        return self._now_ns // 1000 - round(self._settings.gone_s * 1e6)

    def _forget_silent(self) -> None:
        """Drop robots whose pages have expired."""
        for robot in self._team.silent(self._gone_us):
            if robot != self._settings.robot:
                self._team.forget(robot)
                self._mates.forget(robot)

    def look(self, tracks: Tracks, view: FieldOfView, stamp_ns: int) -> None:
        """
        Record an observation, so that undetected objects in view count as missing.

        :param tracks: all of this robot's tracks, including tentative ones.
        """
        matched = self._match()
        if matched is None or self._placed is None:
            return
        own = matched.tracks.owners == self._own_place(matched)
        count = len(matched.identities)
        others = np.ones(count, np.bool_)
        others[matched.groups[own]] = False
        ids = np.array([each.id for each in matched.identities], np.int64)
        others &= ids > 0
        which = np.flatnonzero(others)
        self._absences.look(
            stamp_ns // 1000,
            view,
            tracks,
            ids[which],
            self._seen_from_here(matched.places[which]),
            matched.spread[which],
        )

    # -- frames -----------------------------------------------------------------------------------

    def place(self, frame: int, placed: FramePlacement | None) -> None:
        """
        Set the frame of this robot's tracks, for a robot without a map.

        :param frame: number of its own frame, starting at 1 and increasing with each new frame.
        :param placed: placement of that frame in the common frame; None if not yet known.
        """
        if placed is not None and max(map(abs, placed.shift)) > COORDINATE_MAX:
            text = f'the origin of this robot is at {way_of(placed).shift.tolist()}; {RANGE}'
            self._problems.add(PerceptionError('pose_out_of_range', text))
            placed = None
        if (frame, placed) == (self._frame, self._placed):
            return
        if placed is not None and frame_name(placed) != self._named_in:
            before = self._placed if frame == self._frame else None
            way = None if before is None else way_of(placed).after(way_of(before).inverse())
            self._names.move(None if way is None else way.apply)
            self._named_in = frame_name(placed)
        self._frame, self._placed = frame, placed
        self._version = -1

    @property
    def frame(self) -> FrameName:
        """Return the common frame that `remembered` is in."""
        return self._named_in

    def told(self) -> Told:
        """Return the reports of all robots, each in its own frame."""
        frame = self._team.frame(self._settings.robot)
        return Told(self._team.estimates(), self._placements(), frame, self._team.first_pages())

    def _placements(self) -> dict[str, FramePlacement | None]:
        placements = self._team.placements()
        if self._settings.robot:
            placements[self._settings.robot] = self._placed
        return placements

    def _way(self) -> Alignment:
        """Return the transform from this robot's frame to the map frame, which must be known."""
        return way_of(IN_MAP if self._placed is None else self._placed)

    def _ways_here(self) -> dict[str, Alignment] | None:
        """Return the transforms from the peers' frames to this robot's."""
        if self._ways is None:
            return None
        if self._placed is None:
            return {}
        back = self._way().inverse()
        return {robot: back.after(way) for robot, way in self._ways.items()}

    def _seen_from_here(self, places: Floats) -> Floats:
        """Transform map positions to this robot's frame."""
        if self._ways is None:
            return places
        return np.column_stack((self._way().inverse().apply(places[:, :2]), places[:, 2]))

    # -- output ------------------------------------------------------------------------------------

    def publish(
        self, tracks: Tracks, stamp_ns: int, now_ns: int, pose: Sequence[float] = ()
    ) -> list[tuple[int, MapPage]]:
        """
        Return the pages to send now, with their numbers.

        :param tracks: this robot's tracks, predicted to `stamp_ns`.
        :param pose: this robot's x, y, z in m and heading in rad; empty if unknown.
        """
        self._now_ns = now_ns
        self._forget_silent()
        tracks, pose = self._in_range(tracks, pose)
        mates = self.are_teammates(tracks)
        keep = (tracks.existence >= self._settings.existence_min) & ~mates
        shown = tracks if keep.all() else tracks.take(keep)
        numbers = shown.numbers.tolist()
        self._ids = {number: self._ids.get(number, ()) for number in numbers}
        self._movers.update(shown.numbers[shown.moving > 0.5].tolist())
        self._movers &= self._ids.keys()
        unseen = stamp_ns - shown.last_seen_ns > LOST_MS * 1_000_000
        before, self._unseen = self._unseen, set(shown.numbers[unseen].tolist())
        lately = self._lately()
        self._take_over(lately, lately, now_ns)
        self._ask_again(before - self._unseen)
        said = reports(shown, [self._ids[number] for number in numbers], stamp_ns)
        place = tuple(round(each * 1000) for each in pose)
        denied = self._absences.denials(stamp_ns // 1000)
        placed = (self._placed,) if self._frame and self._placed is not None else ()
        pages = self._publisher.due(now_ns, stamp_ns, shown.labels, said, place, denied, placed)
        pages = self._count(pages)
        told = {track.number for number, page in pages if number for track in page.tracks}
        if any(not track.ids for _, page in pages for track in page.tracks):
            # Naming a new object immediately gets it into the peers' maps one message earlier.
            self._take_over(self._match(), lately, now_ns)
            pages = self._count(
                [(number, self._publisher.renamed(number, self._ids)) for number, _ in pages]
            )
        for number in self._returned.keys() & (told | (self._returned.keys() - self._ids.keys())):
            del self._returned[number]
        return pages

    def _in_range(self, tracks: Tracks, pose: Sequence[float]) -> tuple[Tracks, Sequence[float]]:
        """Remove and count tracks and poses that are out of range for a page."""
        good = in_range(tracks)
        if not good.all():
            first = tracks.states[good.argmin(), :3].tolist()
            text = f'the track at {first} is too far away, too fast or too uncertain; {RANGE}'
            self._problems.add(PerceptionError('out_of_range', text), int((~good).sum()))
            tracks = tracks.take(good)
        if not all(abs(each) <= COORDINATE_MAX_M for each in pose):
            text = f'this robot is at {list(pose[:3])}; {RANGE}'
            self._problems.add(PerceptionError('pose_out_of_range', text))
            pose = ()
        return tracks, pose

    def _ask_again(self, seen: set[int]) -> None:
        """Clear the IDs of moving tracks that reappeared, so that they are reidentified."""
        for number in seen & self._movers & self._ids.keys():
            self._returned.setdefault(number, self._ids[number])
        for number in self._returned.keys() & self._ids.keys():
            self._ids[number] = ()

    def _count(self, pages: list[tuple[int, MapPage]]) -> list[tuple[int, MapPage]]:
        """Apply outgoing pages to the local map too, and return them as sent."""
        if self._frame:
            pages = [(number, replace(page, frame=self._frame)) for number, page in pages]
        for number, page in pages:
            self._team.put(self._settings.robot, self._boot, number, page)
        return pages

    def set_correlation(self, correlation: float) -> None:
        """Fuse the robots' labels with this correlation of their errors."""
        if correlation != self.correlation:
            self.correlation = correlation
            self._version = -1

    def revise_with(self, revise: Callable[[LikelyObjects], LikelyObjects]) -> None:
        """Pass the fused objects through a function; call this again when its result changes."""
        self._revise = revise
        self._version = -1

    def objects(self) -> LikelyObjects | None:
        """Return the present objects, or None if no robot has reported."""
        matched = self._match()
        return None if matched is None else matched.objects

    def matched(self) -> Matched | None:
        """Return the objects together with the tracks that they were fused from."""
        return self._match()

    def taken_for(self) -> dict[int, int]:
        """Return the object ID claimed for each local track, by track number."""
        return {number: ids[0] for number, ids in self._ids.items() if ids}

    def are_teammates(self, tracks: Tracks) -> Flags:
        """Return which of this robot's tracks are other robots."""
        return self._mates.among(tracks, self._ways_here())

    def teammate_places(self) -> list[tuple[float, ...]]:
        """Return x and y of the other robots at their last reports, each in its own frame."""
        return self._mates.last_places()

    def doubts(self) -> tuple[Doubt, ...]:
        """Return the robots whose reports are partly or fully ignored, with the reasons."""
        matched = self._match()
        judged = () if matched is None else matched.doubts
        return (*judged, *self._floods.doubts(self._now_ns))

    @property
    def left_out(self) -> int:
        """Return how many tracks are not shared because the pages are full."""
        return self._publisher.left_out

    def remembered(self) -> tuple[Remembered, ...]:
        """Return the objects to save for the next boot, so that they keep their IDs."""
        return self._names.remembered()

    # -- ids --------------------------------------------------------------------------------------

    def _take_over(self, matched: Matched | None, before: Matched | None, now_ns: int) -> None:
        """
        Give each local track the ID of its matched object, or name the object.

        :param before: the map without the pages that are being sent now.
        """
        if matched is None:
            return
        if now_ns - self._remembered_ns >= SECOND or now_ns < self._remembered_ns:
            self._remembered_ns = now_ns
            for place, each in enumerate(matched.objects.identities):
                label = matched.objects.label(place)
                x, y, z = matched.objects.positions[place].tolist()
                self._names.remember(Remembered(each.id, label, (x, y, z)))
        own = self._own_place(matched)
        named: set[int] = set()
        nameless = {}
        for row in np.flatnonzero(matched.tracks.owners == own).tolist():
            number = int(matched.tracks.numbers[row])
            if number not in self._ids:
                continue
            group = int(matched.groups[row])
            identity = matched.identities[group]
            if identity.id:
                self._ids[number] = (identity.id, *identity.aliases)
                continue
            if self._ids[number] and number in self._movers & self._unseen:
                # Peers see this object elsewhere, so the lost track is not a new object.
                continue
            # The robot with an object's first track names it; the others do so only after a delay.
            # Lost tracks do not count.
            since = nameless[number] = self._nameless.get(number, now_ns)
            others = (matched.groups == group) & ~matched.tracks.lost
            rank = int((matched.tracks.owners[others] < own).sum())
            if now_ns - since >= rank * self._settings.naming_s * SECOND:
                named.add(new := self._name(matched, before or matched, row, named))
                self._ids[number] = (new,)
        self._nameless = nameless

    def _name(self, matched: Matched, before: Matched, row: int, named: set[int]) -> int:
        """
        Return an ID for a local track: that of a returning object, or a new one.

        :param named: IDs just assigned to other tracks.
        """
        tracks, settings = matched.tracks, self._settings.association
        number = int(tracks.numbers[row])
        # A track that split off from its object did not just come into view.
        if not self._ids[number]:
            seen = {matched.identities[each].id for each in matched.groups[~tracks.astray].tolist()}
            if found := reidentified(settings, tracks.take(np.array([row])), before, seen | named):
                return found
        taken = {each.id for each in matched.identities} | named
        former = self._returned.get(number, ())[:1]
        if former and former[0] not in taken:
            return former[0]
        label = (*tracks.labels, '')[int(tracks.beliefs[row].argmax())]
        reach = BACK * math.hypot(float(matched.spread[matched.groups[row]]), settings.robot_error)
        return self._names.name(label, tracks.positions[row], reach, taken)

    def _own_place(self, matched: Matched) -> int:
        robots = matched.tracks.robots
        return robots.index(self._settings.robot) if self._settings.robot in robots else -1

    # -- association -------------------------------------------------------------------------------

    def _lately(self) -> Matched | None:
        """Return the cached match unless it is too old; ID updates are not urgent."""
        if self._matched is None or abs(self._now_ns - self._matched_ns) >= LATELY_NS:
            return self._match()
        return self._matched

    def _match(self) -> Matched | None:
        fresh = 0 <= self._now_ns - self._associated_ns < TOGETHER_NS
        if self._version != self._team.version or (self._is_moved and not fresh):
            self._version = self._team.version
            self._matched_ns = self._now_ns
            tracks = self._team.estimates()
            lately = self._matched.association if self._matched is not None and fresh else None
            placements = self._placements()
            self._ways = None
            if drifting := {name for name, each in placements.items() if each != IN_MAP}:
                self._ways = ways(placements, self._settings.robot)
                tracks = None if tracks is None else moved(tracks, self._ways)
            self._matched = None
            if tracks is not None and (len(tracks) or self._ways is None):
                self._matched = match(
                    self._settings.association,
                    tracks,
                    self._team.denied(),
                    self._settings.stays_s,
                    lately,
                    drifting,
                    correlation=self.correlation,
                )
                self._matched = replace(self._matched, objects=self._revise(self._matched.objects))
                self._is_moved = self._matched.association is lately
                if not self._is_moved:
                    self._associated_ns = self._now_ns
        return self._matched
