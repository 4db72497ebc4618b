"""
One robot's work on searches and questions, without ROS or clocks.

Planning takes longer than a step of the loop may, so the caller drives this beside the loop, with
the object map. Only `deliver` may be called from the loop's thread. `now_ns` is the sensors' time.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, replace
import math

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.objects.perception.detections import FieldOfView
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.objects.runtime.labels import label_scores, object_name
from swarm_consensus.features.objects.runtime.sharing import MapSharing
from swarm_consensus.features.search.messages import ScoutNotification, ScoutUpdate
from swarm_consensus.features.search.protocol import operations as op
from swarm_consensus.features.search.protocol import rows
from swarm_consensus.features.search.protocol.rows import LookResult, QuestionPhase
from swarm_consensus.features.search.protocol.table import APART_M
from swarm_consensus.features.search.scouting import sight
from swarm_consensus.features.search.scouting.coverage import SeenFloor
from swarm_consensus.features.search.scouting.doubts import Crop, Doubts, tracks_at
from swarm_consensus.features.search.scouting.viewpoints import best_viewpoint, preference
from swarm_consensus.features.search.settings import SearchSettings
from swarm_consensus.features.site.site import Site
from swarm_consensus.features.tasks.protocol.record import TaskStatus

# Images in closer succession count once. A camera is dead after a longer silence.
IMAGE_NS, DEAD_NS = SECOND // 5, 10 * SECOND
REPORT_NS, PLAN_NS = 2 * SECOND, SECOND
# A robot stays at least this long at a viewpoint, and needs about a second to get its task.
STAY_S, AWARD_S = 1.0, 1.0
# Images count for a look within this distance of its viewpoint.
ARRIVED_M = 0.8
# A search is finished, or a question has no viewpoint, if no robot has acted for this long.
QUIET_MS, HOPELESS_MS = 6_000, 15_000
# A robot pauses after failed looks, twice as long each time.
FAILURES_MAX, PAUSE_NS = 2, 15 * SECOND
# The radii of an object of unknown size and of a scan point.
OBJECT_M, POINT_M = 0.15, 0.05
# A scan point this close before a wall is the wall.
WALL_M = 0.15
# A search lists objects from this probability, and reports changes of this size.
LIKELY = 0.1


@dataclass(slots=True)
class _Evidence:
    """What the camera showed at the viewpoint of a look."""

    task: str = ''
    images: int = 0
    detected: bool = False
    done_ns: int | None = None


class Scout:
    """
    Reports what the camera saw, and proposes this robot's next look while it is idle.

    :param model: a checksum of this robot's models.
    :param crop: see `Doubts`.
    """

    def __init__(
        self,
        robot: str,
        settings: SearchSettings,
        site: Site,
        sharing: MapSharing,
        model: int = 0,
        crop: Crop | None = None,
    ) -> None:
        self._robot, self._settings, self._site, self._model = robot, settings, site, model
        self.sharing = sharing
        self._doubts = Doubts(robot, settings, sharing, crop) if settings.second_look else None
        self._inbox: deque[ScoutNotification] = deque(maxlen=1)
        self._state: ScoutNotification | None = None
        self._searches: dict[int, SeenFloor] = {}
        self._lookout: sight.Lookout | None = None
        self._evidence = _Evidence()
        self._stamps: deque[int] = deque(maxlen=sight.IMAGES_MIN + 1)
        self._now_ns = self._report_ns = self._doubt_ns = self._plan_ns = self._failures = 0

    def deliver(self, state: ScoutNotification) -> None:
        """Queue an output of the runtime; thread-safe."""
        self._inbox.append(state)

    # -- images ------------------------------------------------------------------------------------

    def see(self, view: FieldOfView, pose: tuple[float, float, float], scan: Floats | None) -> None:
        """
        Take an image that the detector has processed, after its tracks went to `sharing`.

        :param pose: x, y and heading of the robot.
        :param scan: the lidar's points at that time on the map, [n, 2]; None if there are none.
        """
        if self.sharing.latest is None:
            return
        tracks, stamp_ns = self.sharing.latest
        if self._stamps and abs(stamp_ns - self._stamps[-1]) < IMAGE_NS:
            return
        self._stamps.append(stamp_ns)
        self._lookout = sight.Lookout(self._robot, self._model, np.array(pose[:2]), pose[2], view)
        if self._doubts is not None:
            self._doubts.see(self._lookout, tracks, stamp_ns)
        look, origin = self._state.look if self._state else None, view.position[:2]
        arrived = look and math.dist(pose[:2], look.viewpoint.place.position[:2]) <= ARRIVED_M
        if not (self._searches or arrived):
            return
        sector = view.range_m, self._lookout.direction, view.horizontal
        walls, discs = sight.wall_depths(self._site.floor, origin, *sector), self._discs()
        if scan is not None:
            away, bearing = sight.polar(origin, scan)
            unknown = scan[sight.in_sight(walls, away + WALL_M, bearing)]
            discs = np.vstack((discs, np.pad(unknown, ((0, 0), (0, 1)), constant_values=POINT_M)))
        depths = sight.shadowed(walls, origin, discs)
        for coverage in self._searches.values():
            coverage.see(view, depths, scan is not None)
        if look and arrived:
            self._note_image(look, view, depths, tracks)

    def _note_image(
        self, look: rows.PendingLook, view: FieldOfView, depths: Floats, tracks: Tracks
    ) -> None:
        assert self._state is not None and self._lookout is not None
        about = next((x.about for x in self._state.questions if x.number == look.number), None)
        if about is None:
            off = sight.turned(self._lookout.direction - look.viewpoint.direction)
            self._evidence.images += bool(off <= view.horizontal / 2)
            return
        target = np.array([[about.x, about.y, about.z]])
        away, bearing = sight.polar(view.position[:2], target[:, :2])
        shown = view.contains(target) & sight.in_sight(depths, away - rows.SAME_M, bearing)
        self._evidence.images += bool(shown[0])
        seen_ns = tracks.last_seen_ns[tracks_at(tracks, about)]
        self._evidence.detected |= bool((seen_ns > self._stamps[-1] - IMAGE_NS).any())

    def _discs(self) -> Floats:
        """Return the other robots and the objects of the map, as x, y and radius."""
        found = [(*each, self._site.robot_radius) for each in self.sharing.map.teammate_places()]
        if (objects := self.sharing.map.objects()) is not None:
            radii = objects.sizes[:, :2].max(axis=1) / 2
            radii[radii <= 0.0] = OBJECT_M
            found += np.column_stack((objects.positions[:, :2], radii)).tolist()
        return np.array(found).reshape(-1, 3)

    # -- operations --------------------------------------------------------------------------------

    def step(self, now_ns: int) -> list[Input]:
        """Return the inputs for the runtime; call this periodically."""
        if not self._inbox:
            return []
        if now_ns < self._now_ns:
            self._report_ns = self._doubt_ns = self._plan_ns = 0
        self._now_ns = now_ns
        state = self._state = self._inbox.pop()
        floor, before, self._searches = self._site.floor, self._searches, {}
        for row in state.searches:
            if row.site == floor.digest:
                self._searches[row.number] = before.get(row.number) or SeenFloor(row, floor)
                self._searches[row.number].update(row)
        alive = bool(self._stamps) and abs(now_ns - self._stamps[-1]) < DEAD_NS
        found: list[op.RobotOperation] = []
        ended = self._end_look(state, alive)
        if ended or now_ns >= self._report_ns:
            self._report_ns = now_ns + REPORT_NS
            found += self._reports(state)
        if self._doubts is not None and now_ns >= self._doubt_ns:
            self._doubt_ns = now_ns + PLAN_NS
            found += self._doubts.step(state, now_ns)
        if ended:
            found.append(ended)
        elif alive and state.speed and not state.look and now_ns >= self._plan_ns:
            self._plan_ns = now_ns + PLAN_NS
            found += self._plan(state)
        return [ScoutUpdate(tuple(found))] if found else []

    def _end_look(self, state: ScoutNotification, alive: bool) -> op.EndLook | None:
        look, status = state.look, state.look_status
        if look is None:
            return None
        if self._evidence.task != look.task:
            self._evidence = _Evidence(look.task)
        shown = self._evidence
        if status is TaskStatus.FAILED:
            result, self._failures = LookResult.FAILED, self._failures + 1
            if self._failures >= FAILURES_MAX:
                self._plan_ns = self._now_ns + (PAUSE_NS << min(self._failures - FAILURES_MAX, 6))
        elif not alive or (status.ended and status is not TaskStatus.DONE):
            result = LookResult.DROPPED
        elif status is TaskStatus.DONE:
            enough, self._failures = shown.images >= sight.IMAGES_MIN, 0
            shown.done_ns = shown.done_ns or self._now_ns
            # A slow detector may still be working on the images.
            if not enough and self._stamps[-1] < shown.done_ns:
                return None
            result = LookResult.EMPTY if enough else LookResult.HIDDEN
            result = LookResult.DETECTED if shown.detected else result
        else:
            return None
        return op.EndLook(look.task, result)

    def _reports(self, state: ScoutNotification) -> Iterator[op.ReportFloor]:
        for number, coverage in self._searches.items():
            if (runs := coverage.news()) or state.leads:
                found = self._found(coverage.row, state)
                news = found if _summary(found) != _summary(coverage.row.found) else None
                if runs or news:
                    yield op.ReportFloor(number, self._robot, runs, coverage.scanned, news)

    def _found(self, row: rows.SearchRow, state: ScoutNotification) -> rows.FoundObjects:
        """Return the objects of the map that a search asks for, and the weak tracks in question."""
        found = []
        if (objects := self.sharing.map.objects()) is not None:
            for at, scores in enumerate(label_scores(objects, self.sharing.labels.decided)):
                name = object_name(objects.identities[at].id)
                label = row.label or next(iter(scores), '')
                score = min(scores.get(label, 0.0), 1.0)
                found.append(rows.SeenObject(name, label, score, *objects.positions[at].tolist()))
        found += [
            replace(each.about, id=each.name, probability=min(each.about.probability, 0.5))
            for each in state.questions
            if not each.phase.ended and not any(map(each.about.is_same, found))
        ]
        found = [each for each in found if each.probability >= LIKELY and _is_wanted(row, each)]
        found.sort(key=lambda each: -each.probability)
        return rows.FoundObjects(tuple(found[: rows.FOUND_MAX]), len(found))

    def _plan(self, state: ScoutNotification) -> Iterator[op.RobotOperation]:
        """Yield the next look. Searches go first, because their images answer questions too."""
        waiting = [each for each in state.questions if each.phase is QuestionPhase.OPEN]
        if not (self._searches or waiting) or len(self._stamps) < 2:
            return
        stay_s = (sight.IMAGES_MIN + 1) * float(np.median(np.diff(self._stamps))) / SECOND
        stay_ms = round(1000 * min(max(STAY_S, stay_s), 30.0))
        choices = self._choices(state, stay_ms / 1000)
        has_budget = state.spent < self._settings.second_look_budget
        for number, coverage in self._searches.items():
            row, others = coverage.row, [x.viewpoint for x in state.looks if x.number == number]
            if viewpoint := coverage.plan(choices, others):
                yield op.AddLook(number, viewpoint, stay_ms)
                return
            unsure = has_budget and any(_is_wanted(row, each.about) for each in waiting)
            quiet = not others and state.time_ms - row.changed_ms >= QUIET_MS
            sound = self._failures < FAILURES_MAX
            if coverage.exhausted and quiet and sound and not unsure and not coverage.news():
                yield op.EndSearch(row.name, rows.SearchPhase.FINISHED, self._found(row, state))
        if self._doubts is not None and has_budget and np.isfinite(choices.seconds).any():
            yield from self._plan_second_look(self._doubts, state, choices, stay_ms)

    def _plan_second_look(
        self, doubts: Doubts, state: ScoutNotification, choices: sight.Choices, stay_ms: int
    ) -> Iterator[op.RobotOperation]:
        taken, offers = {each.number for each in state.looks}, []
        for row in state.questions:
            waited_ms = state.time_ms - row.changed_ms
            if row.number in taken or not doubts.needs_look(row):
                continue
            # Among equal robots, the nearest one gets the first chance.
            away_m = math.dist(choices.lookout.position, (row.about.x, row.about.y))
            if waited_ms < preference(row, choices.lookout)[1] + min(100 * away_m, 1000):
                continue
            if best := best_viewpoint(row, choices, self._site.floor):
                offers.append((*best, row))
            elif waited_ms >= HOPELESS_MS and not state.looks:
                yield doubts.give_up(row)
        if offers:
            _, viewpoint, row = max(offers, key=lambda each: each[0])
            budget = self._settings.second_look_budget
            yield op.AddLook(row.number, viewpoint, stay_ms, len(row.views), budget)

    def _choices(self, state: ScoutNotification, stay_s: float) -> sight.Choices:
        assert self._lookout is not None
        site, discs = self._site, self._discs()
        x, y = self._lookout.position.tolist()
        seconds = site.roadmap.distances_to((x, y)) / state.speed + stay_s + AWARD_S
        room_m = site.robot_radius + max(site.margin / 2, 0.3)
        taken = [(each.viewpoint.place.position[:2], APART_M + 0.01) for each in state.looks]
        taken += [((x, y), site.graph.spacing) for x, y in self.sharing.map.teammate_places()]
        taken += [((x, y), radius + room_m) for x, y, radius in discs.tolist()]
        for place, radius in taken:
            seconds[site.roadmap.waypoints_within(place, radius)] = np.inf
        return sight.Choices(self._lookout, site.graph.points, seconds, discs)


def _is_wanted(row: rows.SearchRow, seen: rows.SeenObject) -> bool:
    return row.label in ('', seen.label) and row.grid.contains(seen.x, seen.y)


def _summary(found: rows.FoundObjects) -> object:
    return {(x.id, x.label, round(x.probability, 1), round(x.x), round(x.y)) for x in found.objects}
