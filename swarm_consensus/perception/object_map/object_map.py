"""
The objects that all robots know of together, as one robot has them.

What leaves this robot counts here in the form in which it leaves. So every robot that holds the
same pages has the same objects, with the same ids.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.detections import FieldOfView
from swarm_consensus.perception.errors import PerceptionError, Problems
from swarm_consensus.perception.object_map.absences import Absences, Sight
from swarm_consensus.perception.object_map.alignment import Alignment
from swarm_consensus.perception.object_map.association import AssociationSettings
from swarm_consensus.perception.object_map.estimates import IN_MAP, LOST_MS, Floats, TeamTracks
from swarm_consensus.perception.object_map.frames import (
    FrameName,
    Told,
    frame_name,
    moved,
    way_of,
    ways,
)
from swarm_consensus.perception.object_map.identities import Names, Remembered
from swarm_consensus.perception.object_map.matching import Matched, Objects, match
from swarm_consensus.perception.object_map.pages import (
    COORDINATE_MAX,
    COORDINATE_MAX_M,
    LENGTH_M,
    Page,
    Placement,
    check,
    in_range,
    reports,
)
from swarm_consensus.perception.object_map.publisher import Publisher, PublisherSettings
from swarm_consensus.perception.object_map.reidentification import reidentified
from swarm_consensus.perception.object_map.reliability import Doubt, Floods
from swarm_consensus.perception.object_map.teammates import TeamMates
from swarm_consensus.perception.tracker import Tracks

SECOND = 1_000_000_000
LATELY_NS = SECOND // 5
# Tracks that were one object remain so for this time, unless one comes or goes.
TOGETHER_NS = SECOND
# How many of an object's standard deviations away it may come back.
BACK = 4.0
RANGE = f'coordinates up to {COORDINATE_MAX_M:g} m can be shared'


@dataclass(frozen=True, slots=True)
class MapSettings:
    """
    What one robot needs to know for the map.

    :param robot: its name.
    :param robots: names of all robots.
    :param robot_radius: what of a robot may be seen around its pose, in m.
    :param existence_min: tracks that exist less probably are kept to oneself.
    :param stays_s: how long a thing that nobody looks at stays where it was, on average.
    :param naming_s: how long a robot waits for each one that should name an object before it.
    :param ahead_max_s: how far the clock of another robot may be ahead.
    :param gone_s: what a robot has said is forgotten when it has been silent for so long; more than
        `repeated_s` of the publisher.
    """

    robot: str
    robots: tuple[str, ...]
    association: AssociationSettings = field(default_factory=AssociationSettings)
    publisher: PublisherSettings = field(default_factory=PublisherSettings)
    sight: Sight = field(default_factory=Sight)
    robot_radius: float = 0.3
    existence_min: float = 0.5
    stays_s: float = 300.0
    naming_s: float = 1.0
    ahead_max_s: float = 2.0
    gone_s: float = 3600.0


class ObjectMap:
    """
    The map at one robot.

    :param boot: larger than at all boots before.
    :param remembered: what `remembered` gave in the boot before.
    :param frame: the common frame that these are in.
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
        self._team = TeamTracks()
        self._mates = TeamMates(settings.robot_radius)
        self._absences = Absences(settings.sight)
        self._publisher = Publisher(settings.publisher)
        robots = sorted({*settings.robots, settings.robot})
        self._names = Names(robots.index(settings.robot), len(robots), remembered)
        # What each track of this robot is taken for, and since when it has no name.
        self._ids: dict[int, tuple[int, ...]] = {}
        # Tracks of this robot that have moved, and those that it does not see now.
        self._movers: set[int] = set()
        self._unseen: set[int] = set()
        # Those that it sees again, which others may have seen meanwhile, with their old ids.
        self._returned: dict[int, tuple[int, ...]] = {}
        self._nameless: dict[int, int] = {}
        self._remembered_ns = -SECOND
        self._floods = Floods()
        self._now_ns = 0
        # Of the tracks of this robot; 0: that of the map.
        self._frame = 0
        self._placed: Placement | None = IN_MAP
        self._named_in = frame
        # Where frames of robots are in that of the map; None: all have the same.
        self._ways: dict[str, Alignment] | None = None
        self._matched: Matched | None = None
        self._matched_ns = 0
        # When it was last looked over which tracks are one object, and whether more is known since.
        self._associated_ns = 0
        self._is_moved = False
        self._version = -1

    # -- in ---------------------------------------------------------------------------------------

    def receive(self, robot: str, boot: int, number: int, page: Page, now_ns: int) -> bool:
        """
        Take in a page of another robot, newer than all before it of this number and boot.

        :returns: whether it counts.
        :raises PerceptionError: it cannot be used.
        """
        self._now_ns = max(self._now_ns, now_ns)
        if not self._floods.take(robot, now_ns):
            return False
        check(page, now_ns, self._settings.ahead_max_s)
        if page.stamp_us < self._gone_us:
            # Others still pass on what a robot has said that is gone.
            return False
        if robot == self._settings.robot:
            # Others still have what this one said before it started again.
            self._recall(page)
            return True
        if not self._team.put(robot, boot, number, page):
            return False
        if not number:
            self._mates.put(robot, page)
        return True

    def _recall(self, page: Page) -> None:
        """Remember how things were called that this robot knew in an earlier boot."""
        for track in () if page.frame else page.tracks:
            if track.ids and track.labels:
                x, y, z = (each * LENGTH_M for each in track.position)
                label = page.labels[track.labels[0][0]]
                self._names.remember(Remembered(track.ids[0], label, (x, y, z)))

    @property
    def _gone_us(self) -> int:
        """Return the time since which a robot must have said something."""
        return self._now_ns // 1000 - round(self._settings.gone_s * 1e6)

    def _forget_silent(self) -> None:
        """Let go of robots that are gone for good."""
        for robot in self._team.silent(self._gone_us):
            if robot != self._settings.robot:
                self._team.forget(robot)
                self._mates.forget(robot)

    def look(self, tracks: Tracks, view: FieldOfView, stamp_ns: int) -> None:
        """
        Note that this robot has looked, so that what it does not see counts as missing.

        :param tracks: all that it has any sign of.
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

    def place(self, frame: int, placed: Placement | None) -> None:
        """
        Say in which frame the tracks of this robot are, if it has no map.

        :param frame: number of its own frame, from 1 on; a greater one with each new frame.
        :param placed: where that is in the common frame; None: the robot does not know it yet.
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
        """Return what all robots say, each in its own frame."""
        frame = self._team.frame(self._settings.robot)
        return Told(self._team.estimates(), self._placements(), frame, self._team.first_pages())

    def _placements(self) -> dict[str, Placement | None]:
        placements = self._team.placements()
        if self._settings.robot:
            placements[self._settings.robot] = self._placed
        return placements

    def _way(self) -> Alignment:
        """Return where the frame of this robot is in that of the map; it is known."""
        return way_of(IN_MAP if self._placed is None else self._placed)

    def _ways_here(self) -> dict[str, Alignment] | None:
        """Return the transforms from the frames of others to that of this robot."""
        if self._ways is None:
            return None
        if self._placed is None:
            return {}
        back = self._way().inverse()
        return {robot: back.after(way) for robot, way in self._ways.items()}

    def _seen_from_here(self, places: Floats) -> Floats:
        """Return places of the map in the frame of this robot."""
        if self._ways is None:
            return places
        return np.column_stack((self._way().inverse().apply(places[:, :2]), places[:, 2]))

    # -- out --------------------------------------------------------------------------------------

    def publish(
        self, tracks: Tracks, stamp_ns: int, now_ns: int, pose: Sequence[float] = ()
    ) -> list[tuple[int, Page]]:
        """
        Return the pages that the others should have now, with their numbers.

        :param tracks: of this robot, predicted to `stamp_ns`.
        :param pose: of this robot: x, y, z in m, heading in rad; empty where it is not known.
        """
        self._now_ns = now_ns
        self._forget_silent()
        tracks, pose = self._in_range(tracks, pose)
        mates = self._mates.among(tracks, self._ways_here())
        keep = (tracks.existence >= self._settings.existence_min) & ~mates
        shown = tracks if keep.all() else _some(tracks, keep)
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
            # With a name at once, a new thing is in the map of the others a message earlier.
            self._take_over(self._match(), lately, now_ns)
            pages = self._count(
                [(number, self._publisher.renamed(number, self._ids)) for number, _ in pages]
            )
        for number in self._returned.keys() & (told | (self._returned.keys() - self._ids.keys())):
            del self._returned[number]
        return pages

    def _in_range(self, tracks: Tracks, pose: Sequence[float]) -> tuple[Tracks, Sequence[float]]:
        """Return the tracks and the pose without those that a page cannot hold, and count these."""
        good = in_range(tracks)
        if not good.all():
            first = tracks.states[good.argmin(), :3].tolist()
            text = f'the track at {first} is too far away, too fast or too uncertain; {RANGE}'
            self._problems.add(PerceptionError('out_of_range', text), int((~good).sum()))
            tracks = _some(tracks, good)
        if not all(abs(each) <= COORDINATE_MAX_M for each in pose):
            text = f'this robot is at {list(pose[:3])}; {RANGE}'
            self._problems.add(PerceptionError('pose_out_of_range', text))
            pose = ()
        return tracks, pose

    def _ask_again(self, seen: set[int]) -> None:
        """Let the others say what things are that have moved unseen, and are seen again."""
        for number in seen & self._movers & self._ids.keys():
            self._returned.setdefault(number, self._ids[number])
        for number in self._returned.keys() & self._ids.keys():
            self._ids[number] = ()

    def _count(self, pages: list[tuple[int, Page]]) -> list[tuple[int, Page]]:
        """Let what leaves count here, too, and return it as it leaves."""
        if self._frame:
            pages = [(number, replace(page, frame=self._frame)) for number, page in pages]
        for number, page in pages:
            self._team.put(self._settings.robot, self._boot, number, page)
        return pages

    def objects(self) -> Objects | None:
        """Return what is there; None: no robot has said anything."""
        matched = self._match()
        return None if matched is None else matched.objects

    def taken_for(self) -> dict[int, int]:
        """Return the id of the object that each track of this robot is taken for, by number."""
        return {number: ids[0] for number, ids in self._ids.items() if ids}

    def doubts(self) -> tuple[Doubt, ...]:
        """Return the robots that do not count, or not for all that they say, with the reasons."""
        matched = self._match()
        judged = () if matched is None else matched.doubts
        return (*judged, *self._floods.doubts(self._now_ns))

    @property
    def left_out(self) -> int:
        """Return how many tracks the others do not hear of, as there are too many."""
        return self._publisher.left_out

    def remembered(self) -> tuple[Remembered, ...]:
        """Return what the next boot should know, so that things keep their ids."""
        return self._names.remembered()

    # -- ids --------------------------------------------------------------------------------------

    def _take_over(self, matched: Matched | None, before: Matched | None, now_ns: int) -> None:
        """
        Claim for each own track the id that came out for its object, or name it.

        :param before: the map without what this robot is just telling.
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
                # Others see elsewhere what this was: it is nothing new.
                continue
            # Who has the first track of an object names it; the others only if that one does not.
            # Who has lost it does not.
            since = nameless[number] = self._nameless.get(number, now_ns)
            others = (matched.groups == group) & ~matched.tracks.lost
            rank = int((matched.tracks.owners[others] < own).sum())
            if now_ns - since >= rank * self._settings.naming_s * SECOND:
                named.add(new := self._name(matched, before or matched, row, named))
                self._ids[number] = (new,)
        self._nameless = nameless

    def _name(self, matched: Matched, before: Matched, row: int, named: set[int]) -> int:
        """
        Return the id of an own track: that of an object which comes back, or a new one.

        :param named: ids that other tracks have just got.
        """
        tracks, settings = matched.tracks, self._settings.association
        number = int(tracks.numbers[row])
        # A track that has parted from its object has not just come into view.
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

    # -- what is one object -----------------------------------------------------------------------

    def _lately(self) -> Matched | None:
        """Return what was found last, unless that is too old: with ids there is no hurry."""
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
            if any(each != IN_MAP for each in placements.values()):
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
                )
                self._is_moved = self._matched.association is lately
                if not self._is_moved:
                    self._associated_ns = self._now_ns
        return self._matched


def _some(tracks: Tracks, which: NDArray[np.bool_]) -> Tracks:
    names = ('numbers', 'states', 'covariances', 'sizes', 'moving', 'existence')
    more = ('first_seen_ns', 'last_seen_ns', 'log_beliefs')
    return replace(tracks, **{name: getattr(tracks, name)[which] for name in (*names, *more)})
