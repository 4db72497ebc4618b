"""
One robot's work on searches and questions, without ROS or clocks.

Planning takes longer than a step of the loop may, so the caller drives this beside the loop, with
the object map. Only `deliver` may be called from the loop's thread. `now_ns` is the sensors' time.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.search.messages import (
    ScorePagesUpdate,
    ScoutNotification,
    ScoutUpdate,
)
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.rows import (
    LookResult,
    PendingLook,
    QuestionPhase,
)
from swarm_consensus.features.fleet.search.scouting.corrections import MapCorrections
from swarm_consensus.features.fleet.search.scouting.coverage import SeenFloor
from swarm_consensus.features.fleet.search.scouting.found import differ_notably, found_objects
from swarm_consensus.features.fleet.search.scouting.looks import LookFailures, LookProgress
from swarm_consensus.features.fleet.search.scouting.obstacles import image_depths
from swarm_consensus.features.fleet.search.scouting.planning import LookPlanner, stay_ms_for
from swarm_consensus.features.fleet.search.scouting.questions import QuestionScout
from swarm_consensus.features.fleet.search.scouting.sides import SideScores
from swarm_consensus.features.fleet.search.scouting.tracks import Crop, tracks_at
from swarm_consensus.features.fleet.search.scouting.visibility import IMAGES_MIN, RobotCamera
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.graph.open_floor import open_floor
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# Images in closer succession count once.
IMAGE_INTERVAL_NS = SECOND // 5
# A camera without an image for this long is dead.
CAMERA_TIMEOUT_NS = 10 * SECOND
# Seen floor and scores are reported at this interval, and at the end of each look.
REPORT_INTERVAL_NS = 2 * SECOND
# The questions are reviewed, and an idle robot plans, at this interval.
PLAN_INTERVAL_NS = SECOND
# Images count for a look within this distance of its viewpoint.
ARRIVED_M = 0.8


class Scout:
    """
    Reports what the camera saw, and proposes this robot's next look while it is idle.

    :param model: a checksum of this robot's models.
    :param crop: makes the images for questions; None if the robot provides none.
    """

    def __init__(
        self,
        robot: str,
        settings: SearchSettings,
        site: Site,
        sharing: MapSharing,
        *,
        model: int = 0,
        crop: Crop | None = None,
    ) -> None:
        self.sharing = sharing
        self._robot = robot
        self._settings = settings
        self._site = site
        self._model = model
        self._corrections = MapCorrections(sharing, settings.second_look_confidence)
        self._scores = SideScores()
        self._questions: QuestionScout | None = None
        if settings.second_look:
            self._questions = QuestionScout(robot, settings, sharing, self._corrections, crop)

        # The newest notification that `step` has not taken yet.
        self._inbox: deque[ScoutNotification] = deque(maxlen=1)
        # The notification and the time of the last step.
        self._state: ScoutNotification | None = None
        self._stepped_ns = 0
        # The running searches on this robot's floor plan, by number.
        self._searches: dict[int, SeenFloor] = {}
        # The evidence for the look in `_state`, or for the last look if it has none.
        self._progress = LookProgress(task='')
        self._failures = LookFailures()

        # The camera at the newest image that counted; None only while there are no stamps.
        self._camera: RobotCamera | None = None
        self._image_stamps_ns: deque[int] = deque(maxlen=IMAGES_MIN + 1)

        self._report_due_ns = 0
        self._questions_due_ns = 0
        self._plan_due_ns = 0

    def deliver(self, state: ScoutNotification) -> None:
        """Queue an output of the runtime; thread-safe."""
        self._inbox.append(state)

    # -- images ------------------------------------------------------------------------------------

    def see(self, view: FieldOfView, pose: Pose, read_scan: Callable[[], Floats | None]) -> None:
        """
        Take an image that the detector has processed, after its tracks went to `sharing`.

        :param pose: the pose of the robot.
        :param read_scan: returns the lidar's points at that time on the map, [n, 2], or None. It is
            called only if the image counts for a search or a look, because decoding takes time.
        """
        if self.sharing.latest is None:
            return
        tracks, stamp_ns = self.sharing.latest
        stamps_ns = self._image_stamps_ns
        if stamps_ns and abs(stamp_ns - stamps_ns[-1]) < IMAGE_INTERVAL_NS:
            return
        stamps_ns.append(stamp_ns)
        x_m, y_m, heading = pose
        camera = RobotCamera(
            robot=self._robot,
            model=self._model,
            position=np.array([x_m, y_m]),
            heading=heading,
            view=view,
        )
        self._camera = camera
        if self._questions is not None:
            self._questions.see(camera, tracks, stamp_ns)
            if tracks.detections is not None:
                self._scores.see(tracks.detections)

        look = self._look_at(camera.position)
        if look is None and not self._searches:
            return
        scan = read_scan()
        depths = image_depths(self._site, self.sharing, camera, scan)
        for coverage in self._searches.values():
            coverage.see(view, depths, scanned=scan is not None)
        if look is not None:
            self._count_for_look(look, camera, depths, tracks)

    def _look_at(self, position: Floats) -> PendingLook | None:
        """Return this robot's look if its viewpoint is at a position, and otherwise None."""
        if self._state is None or self._state.look is None:
            return None
        place = self._state.look.viewpoint.place
        return self._state.look if math.dist(position, (place.x, place.y)) <= ARRIVED_M else None

    def _count_for_look(
        self, look: PendingLook, camera: RobotCamera, depths: Floats, tracks: Tracks
    ) -> None:
        assert self._state is not None
        question = next((x for x in self._state.questions if x.number == look.number), None)
        if question is None:
            self._progress.see_floor(camera, look.viewpoint)
            return
        self._progress.see_object(camera, depths, question.about)
        # A detection also counts if it is from an image that was skipped just before this one.
        detected_ns = tracks.last_seen_ns[tracks_at(tracks, question.about)]
        if (detected_ns > self._image_stamps_ns[-1] - IMAGE_INTERVAL_NS).any():
            self._progress.detected = True

    def _live_image_ns(self, now_ns: int) -> int | None:
        """Return the stamp of the newest image; None if the camera is dead."""
        stamps_ns = self._image_stamps_ns
        if stamps_ns and abs(now_ns - stamps_ns[-1]) < CAMERA_TIMEOUT_NS:
            return stamps_ns[-1]
        return None

    # -- operations --------------------------------------------------------------------------------

    def step(self, now_ns: int) -> list[Input]:
        """Return the inputs for the runtime; call this periodically."""
        if not self._inbox:
            return []
        state = self._inbox.pop()
        self._corrections.update(state.questions, state.scores)
        if not state.has_quorum:
            return []
        self._take_state(state, now_ns)
        inputs: list[Input] = []
        operations: list[op.RobotOperation] = []
        end_of_look = self._end_look(state, now_ns)
        if end_of_look is not None or now_ns >= self._report_due_ns:
            self._report_due_ns = now_ns + REPORT_INTERVAL_NS
            operations += self._reports(state)
            inputs += self._score_pages(state)
        if self._questions is not None and now_ns >= self._questions_due_ns:
            self._questions_due_ns = now_ns + PLAN_INTERVAL_NS
            operations += self._questions.step(state, now_ns)
        # The end follows the reports, so that the log has the floor of a look when it has ended.
        if end_of_look is not None:
            operations.append(end_of_look)
        elif self._is_free(state, now_ns) and now_ns >= self._plan_due_ns:
            self._plan_due_ns = now_ns + PLAN_INTERVAL_NS
            operations += self._plan(state)
        if operations:
            inputs.append(ScoutUpdate(tuple(operations)))
        return inputs

    def _score_pages(self, state: ScoutNotification) -> Iterator[ScorePagesUpdate]:
        """Yield this robot's changed scores."""
        self._scores.update(state.questions)
        if pages := tuple(self._scores.due_pages()):
            yield ScorePagesUpdate(pages)

    def _take_state(self, state: ScoutNotification, now_ns: int) -> None:
        if now_ns < self._stepped_ns:
            # The sensors' clock has jumped back, as when a simulation restarts.
            self._report_due_ns = 0
            self._questions_due_ns = 0
            self._plan_due_ns = 0
        self._stepped_ns = now_ns
        self._state = state
        floor = self._site.floor
        searches = {}
        for row in state.searches:
            if row.site == floor.digest:
                coverage = self._searches.get(row.number) or SeenFloor(row, floor)
                coverage.update(row)
                searches[row.number] = coverage
        self._searches = searches

    def _is_free(self, state: ScoutNotification, now_ns: int) -> bool:
        """Return whether this robot can take a new look."""
        has_camera = self._live_image_ns(now_ns) is not None
        return has_camera and bool(state.speed) and state.look is None

    def _end_look(self, state: ScoutNotification, now_ns: int) -> op.EndLook | None:
        """Return the end of this robot's look; None if it has none, or if the look goes on."""
        if state.look is None:
            return None
        if state.look_status is TaskStatus.OPEN and self._is_closed_off(state, state.look):
            # It has not failed, so its viewpoint can be taken again when the floor is free.
            return op.EndLook(state.look.task, LookResult.DROPPED)
        if self._progress.task != state.look.task:
            self._progress = LookProgress(state.look.task)
        result = self._progress.result(state.look_status, self._live_image_ns(now_ns), now_ns)
        if result is LookResult.FAILED:
            self._failures.add()
            if self._failures.too_many:
                self._plan_due_ns = now_ns + self._failures.pause_ns
        elif state.look_status is TaskStatus.DONE and result is not LookResult.DROPPED:
            self._failures.clear()
        return None if result is None else op.EndLook(state.look.task, result)

    def _is_closed_off(self, state: ScoutNotification, look: PendingLook) -> bool:
        if state.blocked is None or self._camera is None:
            return False
        x_m, y_m = self._camera.position.tolist()
        place = look.viewpoint.place
        floor = open_floor(self._site.roadmap, state.blocked)
        return math.inf in floor.distances((x_m, y_m), [(place.x, place.y)])

    def _reports(self, state: ScoutNotification) -> Iterator[op.ReportFloor]:
        """Yield the new floor of each search. The leader also reports if only objects changed."""
        for number, coverage in self._searches.items():
            runs = coverage.unreported_runs()
            if not runs and not state.leads:
                continue
            found = found_objects(coverage.row, self.sharing, state.questions)
            has_changed = differ_notably(found, coverage.row.found)
            if runs or has_changed:
                yield op.ReportFloor(
                    number=number,
                    robot=self._robot,
                    runs=runs,
                    scanned=coverage.scanned,
                    found=found if has_changed else None,
                )

    def _plan(self, state: ScoutNotification) -> Iterator[op.RobotOperation]:
        has_open_question = any(each.phase is QuestionPhase.OPEN for each in state.questions)
        if not self._searches and not has_open_question:
            return
        # The length of a look follows from the interval between images.
        if self._camera is None or len(self._image_stamps_ns) < 2:
            return
        planner = LookPlanner(
            site=self._site,
            sharing=self.sharing,
            state=state,
            camera=self._camera,
            stay_ms=stay_ms_for(self._image_stamps_ns),
            budget=self._settings.second_look_budget,
        )
        searches = list(self._searches.values())
        may_finish = not self._failures.too_many
        yield from planner.operations(searches, self._questions, may_finish=may_finish)
