"""
What the users' nodes of one robot do: look, share what is seen, drive to tasks, and report.

What was found is on the map of objects that all robots have together (perception/object_map): each
object there gets a task to inspect it, and a subject that decides what it is.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
import itertools
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.decision.policy import Policy
from swarm_consensus.demo.search.eyes import Eyes
from swarm_consensus.nodes.object_labels import ObjectLabels
from swarm_consensus.nodes.object_messages import object_name
from swarm_consensus.nodes.object_places import ObjectPlaces
from swarm_consensus.perception.detections import Detections
from swarm_consensus.perception.object_map.identities import Identity
from swarm_consensus.perception.object_map.object_map import MapSettings, ObjectMap
from swarm_consensus.perception.object_map.pages import Page
from swarm_consensus.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.protocols.allocation import Task, Worker
from swarm_consensus.protocols.tasks import AddTask, AddTaskAtObject, ReportKind, TaskRecord
from swarm_consensus.runtime.config import SECOND
from swarm_consensus.runtime.events import Input, Output
from swarm_consensus.runtime.object_events import ObjectPageNotification, ObjectPagesUpdate
from swarm_consensus.runtime.subject_events import DecisionMade
from swarm_consensus.runtime.task_events import (
    TaskChanged,
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.runtime.task_object_events import TaskAtObjectRequest
from swarm_consensus.sim.pilot import SPEED_MPS, Map, Pilot
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.transport.codec import Codec

PAGES: Codec[Page] = Codec({1: Page})
INSPECT, SEARCH = 'inspect/', 'search/'
# One look in four misses a thing that is there, even a near one.
DETECTED = 0.75
# From this probability on there is something that is worth the way.
EXISTENCE_MIN = 0.8
# A task is given up, and open for another robot, when it takes longer, in s.
PATIENCE_S = 45.0
INSPECT_M, INSPECT_NEAR_M, INSPECT_LOOKS, INSPECT_S = 1.5, 1.1, 4, 12.0
# A detection so near to the place of a task is of its object.
SAME_M = 0.5
BEHIND_M = 0.4
IDLE_S = 4.0
TURN_RADPS = 1.1
ARRIVED_M = 0.3
ASK_S, ASK_TIMEOUT_S = 3.0, 4.0
WORKER_S, LOOK_S = 1.0, 0.5


@dataclass(slots=True)
class _Job:
    """A task that the robot carries out."""

    record: TaskRecord
    began_s: float
    turned: float = 0.0
    looks: int = 0
    arrived_s: float = -1.0


class SearchRobot:
    """
    One robot.

    :param robots: names of all.
    :param policy: of the subject that decides what things are.
    :param home: where it waits when there is nothing to do.
    :param put: hands an input to its runtime.
    :param seen: is told of all that it detects.
    :ivar tracker: the things that it knows of by itself.
    :ivar objects: the map of all robots as it has it.
    :ivar trail: where it was, a place each second.
    """

    def __init__(
        self,
        name: str,
        robots: tuple[str, ...],
        ways: Map,
        eyes: Eyes,
        policy: Policy,
        home: tuple[float, float],
        put: Callable[[Input], None],
        seen: Callable[[Detections], object] = lambda _: None,
    ) -> None:
        self.name = name
        self.tracker = Tracker(TrackerSettings(detection_probability=DETECTED))
        self.objects = ObjectMap(MapSettings(name, robots), 1)
        self.labels = ObjectLabels(policy)
        self.records: dict[str, TaskRecord] = {}
        self.trail: list[tuple[float, float]] = []
        self._places = ObjectPlaces()
        self._pilot = Pilot(ways)
        self._eyes = eyes
        self._home = home
        self._put = put
        self._seen = seen
        self._keys = itertools.count(1)
        self._asked: dict[str, float] = {}
        self._job: _Job | None = None
        self._worker_s = self._look_s = self._idle_s = 0.0
        self._pose = (0.0, 0.0, 0.0)

    # -- what the runtime tells -------------------------------------------------------------------

    def hear(self, output: Output, now_s: float) -> None:
        """Take note of what the runtime tells."""
        if isinstance(output, TaskChanged):
            self.records[output.record.name] = output.record
        elif isinstance(output, TaskGo):
            self._job = _Job(output.record, now_s)
        elif isinstance(output, TaskRenewal):
            # Where an object is gets known better while a robot is on its way to it.
            if self._job is not None and self._job.record.award == output.record.award:
                self._job.record = output.record
        elif isinstance(output, TaskStop):
            if self._job is not None and self._job.record.award == output.award:
                self._job = None
            self._put(TaskEnded(output.task, output.award, ReportKind.STOPPED))
        elif isinstance(output, ObjectPageNotification):
            page = PAGES.decode(output.page)
            now_ns = round(now_s * SECOND)
            self.objects.receive(output.robot, output.incarnation, output.number, page, now_ns)
        elif isinstance(output, DecisionMade):
            self.labels.hear(output.decision.subject, output.decision)

    def add_searches(self, places: list[tuple[float, float]]) -> None:
        """Have places looked at by whoever is best placed; once in a swarm."""
        for number, (x_m, y_m) in enumerate(places):
            add = AddTask(Task(f'{SEARCH}{number}', x_m, y_m, worth=0.5))
            timeout_ns = int(ASK_TIMEOUT_S * SECOND)
            self._put(TaskRequest(next(self._keys), add, f'{SEARCH}{number}', timeout_ns))

    def known(self) -> list[tuple[int, Identity]]:
        """Return the objects that are worth a way, each with its place on the map."""
        objects = self.objects.objects()
        if objects is None:
            return []
        return [
            (place, objects.identities[place])
            for place in np.flatnonzero(objects.existence >= EXISTENCE_MIN).tolist()
        ]

    def uninspected(self) -> list[Identity]:
        """Return those of them for which this robot knows of no task."""
        return [
            identity
            for _, identity in self.known()
            if not any(
                f'{INSPECT}{object_name(number)}' in self.records
                for number in (identity.id, *identity.aliases)
            )
        ]

    # -- every tenth of a second ------------------------------------------------------------------

    def act(self, physics: Physics, now_s: float) -> None:
        """Look around, and drive."""
        self._pose = physics.pose(self.name)
        if now_s >= self._worker_s:
            self._worker_s = now_s + WORKER_S
            self.trail.append(self._pose[:2])
            self._put(WorkerUpdate(Worker(self.name, *self._pose[:2], speed_mps=SPEED_MPS * 0.7)))
            self._ask_for_inspections(now_s)
        if now_s >= self._look_s:
            self._look_s = now_s + LOOK_S
            self._look(physics, round(now_s * SECOND))
        physics.drive(self.name, *self._drive(physics.scan(self.name), now_s))

    def _ask_for_inspections(self, now_s: float) -> None:
        for identity in self.uninspected():
            name = object_name(identity.id)
            if now_s < self._asked.get(name, 0.0):
                continue
            self._asked[name] = now_s + ASK_S
            # Whichever robot asks first: the log takes one task of a name.
            operation = AddTaskAtObject(AddTask(Task(f'{INSPECT}{name}', 0.0, 0.0)), name)
            timeout_ns = int(ASK_TIMEOUT_S * SECOND)
            self._put(TaskAtObjectRequest(next(self._keys), operation, '', timeout_ns))

    def _look(self, physics: Physics, now_ns: int) -> None:
        """Take a picture, and tell the others what is new."""
        seen = self._eyes.look(physics, self.name, now_ns)
        self._seen(seen)
        self.tracker.update(seen, now_ns)
        tracks = self.tracker.tracks(now_ns)
        if seen.view is not None:
            self.objects.look(tracks, seen.view, now_ns)
        x_m, y_m, yaw = self._pose
        pages = self.objects.publish(tracks, now_ns, now_ns, (x_m, y_m, 0.0, yaw))
        if pages:
            encoded = tuple((number, PAGES.encode(page)) for number, page in pages)
            self._put(ObjectPagesUpdate(encoded))
        for belief in self.labels.beliefs(tracks, self.objects.taken_for(), now_ns):
            self._put(belief)
        places = self._places.news(self.objects.objects(), now_ns / SECOND)
        if places is not None:
            self._put(places)
        if self._job is not None and len(seen.positions):
            task = self._job.record.task
            apart = np.hypot(seen.positions[:, 0] - task.x_m, seen.positions[:, 1] - task.y_m)
            self._job.looks += bool((apart < SAME_M).any())

    # -- driving ----------------------------------------------------------------------------------

    def _drive(self, scan: NDArray[np.float64], now_s: float) -> tuple[float, float]:
        job = self._job
        if job is None:
            return self._go_home(scan, now_s)
        self._idle_s = now_s
        task = job.record.task
        inspecting = task.task.startswith(INSPECT)
        way_m = math.dist(self._pose[:2], (task.x_m, task.y_m))
        if now_s - job.began_s > PATIENCE_S:
            return self._end(ReportKind.FAILED, 'not reached in time')
        if way_m > (INSPECT_M if inspecting else ARRIVED_M) and job.arrived_s < 0:
            # What is on its place is as good as reached from beside it.
            if not inspecting and way_m < 0.7 and now_s - job.began_s > PATIENCE_S / 2:
                job.arrived_s = now_s
            return self._pilot.drive(self._pose, (task.x_m, task.y_m), scan, now_s)
        if job.arrived_s < 0:
            job.arrived_s, job.looks = now_s, 0
        if inspecting:
            return self._inspect(job, scan, now_s)
        job.turned += TURN_RADPS * 0.1
        if job.turned >= math.tau:
            return self._end(ReportKind.DONE, 'looked around')
        return 0.0, TURN_RADPS

    def _go_home(self, scan: NDArray[np.float64], now_s: float) -> tuple[float, float]:
        """
        Drive to where the others will come, too, where there is nothing else to do for a while.

        In a far room the radio may reach nobody, and what was done there would never be told.
        """
        if now_s - self._idle_s < IDLE_S or math.dist(self._pose[:2], self._home) < ARRIVED_M:
            return 0.0, 0.0
        return self._pilot.drive(self._pose, self._home, scan, now_s)

    def _inspect(self, job: _Job, scan: NDArray[np.float64], now_s: float) -> tuple[float, float]:
        """Face it and look, some times."""
        if job.looks >= INSPECT_LOOKS:
            return self._end(ReportKind.DONE, f'{job.looks} looks')
        if now_s - job.arrived_s > INSPECT_S:
            return self._end(ReportKind.DONE, f'{job.looks} looks, and no more to be had')
        task = job.record.task
        way = math.atan2(task.y_m - self._pose[1], task.x_m - self._pose[0]) - self._pose[2]
        way = math.remainder(way, math.tau)
        # Too near to see all of it: back, where nothing is behind.
        near = math.dist(self._pose[:2], (task.x_m, task.y_m)) < INSPECT_NEAR_M
        back = near and abs(way) < 0.5 and float(_behind(scan).min()) > BEHIND_M
        return -0.2 if back else 0.0, max(-1.5, min(1.5, 2.5 * way))

    def _end(self, kind: ReportKind, reason: str) -> tuple[float, float]:
        job, self._job = self._job, None
        assert job is not None
        self._put(TaskEnded(job.record.name, job.record.award, kind, reason))
        return 0.0, 0.0


def _behind(scan: NDArray[np.float64]) -> NDArray[np.float64]:
    middle = len(scan) // 2
    return scan[middle - 40 : middle + 41]
