"""
Simulated user nodes of one robot: detect, share tracks, drive to tasks and report.

Found objects go on the shared object map (features/objects/map). Each gets an inspection task and
a subject that decides its label.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
import itertools
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.runtime_types.events import Input, Output
from swarm_consensus.core.subjects.messages import DecisionMade
from swarm_consensus.examples.demo.search.eyes import Eyes
from swarm_consensus.features.objects.map.identities import Identity
from swarm_consensus.features.objects.map.object_map import MapSettings
from swarm_consensus.features.objects.messages import ObjectPageNotification
from swarm_consensus.features.objects.perception.detections import Detections
from swarm_consensus.features.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.objects.runtime.labels import object_name
from swarm_consensus.features.objects.runtime.sharing import MapSharing
from swarm_consensus.features.tasks.messages import (
    TaskAtObjectRequest,
    TaskChanged,
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.operations import AddTask, AddTaskAtObject, ReportKind
from swarm_consensus.features.tasks.protocol.record import TaskRecord
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.node.pilot import SPEED_MPS, Map, Pilot

INSPECT, SEARCH = 'inspect/', 'search/'
# Detection probability: one image in four misses an object, even a nearby one.
DETECTED = 0.75
# Minimum existence probability for an object to be worth visiting.
EXISTENCE_MIN = 0.8
# Task timeout in seconds, after which the task is released to other robots.
PATIENCE_S = 45.0
INSPECT_M, INSPECT_NEAR_M, INSPECT_LOOKS, INSPECT_S = 1.5, 1.1, 4, 12.0
# A detection this close to a task's position belongs to the task's object.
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

    :param robots: names of all robots.
    :param policy: policy of the subject that decides object labels.
    :param home: position where the robot waits when idle.
    :param put: callback that passes an input to the robot's runtime.
    :param seen: callback for all of the robot's detections.
    :ivar tracker: the robot's own object tracks.
    :ivar sharing: the robot's copy of the shared map.
    :ivar trail: the robot's position, sampled every second.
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
        self.sharing = MapSharing(MapSettings(name, robots), policy=policy)
        self.records: dict[str, TaskRecord] = {}
        self.trail: list[tuple[float, float]] = []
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

    # -- runtime outputs ---------------------------------------------------------------------------

    def hear(self, output: Output, now_s: float) -> None:
        """Handle an output of the runtime."""
        if isinstance(output, TaskChanged):
            self.records[output.record.name] = output.record
        elif isinstance(output, TaskGo):
            self._job = _Job(output.record, now_s)
        elif isinstance(output, TaskRenewal):
            # The object's position estimate improves while the robot drives to it.
            if self._job is not None and self._job.record.award == output.record.award:
                self._job.record = output.record
        elif isinstance(output, TaskStop):
            if self._job is not None and self._job.record.award == output.award:
                self._job = None
            self._put(TaskEnded(output.task, output.award, ReportKind.STOPPED))
        elif isinstance(output, ObjectPageNotification):
            self.sharing.receive(output, round(now_s * SECOND))
        elif isinstance(output, DecisionMade):
            self.sharing.labels.hear(output.decision.subject, output.decision)

    def add_searches(self, places: list[tuple[float, float]]) -> None:
        """Add a search task for each position; call this on only one robot."""
        for number, (x_m, y_m) in enumerate(places):
            add = AddTask(Task(f'{SEARCH}{number}', x_m, y_m, worth=0.5))
            timeout_ns = int(ASK_TIMEOUT_S * SECOND)
            self._put(TaskRequest(next(self._keys), add, f'{SEARCH}{number}', timeout_ns))

    def known(self) -> list[tuple[int, Identity]]:
        """Return the objects worth visiting, each with its index in the map."""
        objects = self.sharing.map.objects()
        if objects is None:
            return []
        return [
            (place, objects.identities[place])
            for place in np.flatnonzero(objects.existence >= EXISTENCE_MIN).tolist()
        ]

    def route(self) -> list[tuple[float, float]]:
        """Return the remaining waypoints to the current task; [] if it is not driving to one."""
        driving = self._job is not None and self._job.arrived_s < 0
        return self._pilot.route(self._pose[:2]) if driving else []

    def uninspected(self) -> list[Identity]:
        """Return the known objects that have no inspection task yet."""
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
        """Run perception and drive."""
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
            # Any robot may request it: the log accepts only the first task with a given name.
            operation = AddTaskAtObject(AddTask(Task(f'{INSPECT}{name}', 0.0, 0.0)), name)
            timeout_ns = int(ASK_TIMEOUT_S * SECOND)
            self._put(TaskAtObjectRequest(next(self._keys), operation, '', timeout_ns))

    def _look(self, physics: Physics, now_ns: int) -> None:
        """Process a camera image and publish the changes to the other robots."""
        seen = self._eyes.look(physics, self.name, now_ns)
        self._seen(seen)
        self.tracker.update(seen, now_ns)
        self.sharing.pose = (*self._pose[:2], 0.0, self._pose[2])
        inputs = self.sharing.share(self.tracker.tracks(now_ns), now_ns, now_ns, seen.view)
        for each in inputs + self.sharing.step(now_ns, now_ns / SECOND):
            self._put(each)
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
            # The position may be occupied, so being next to it counts as arrival.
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
        Drive to the meeting point after being idle for a while.

        A distant room may be out of radio range, so results would never be reported.
        """
        if now_s - self._idle_s < IDLE_S or math.dist(self._pose[:2], self._home) < ARRIVED_M:
            return 0.0, 0.0
        return self._pilot.drive(self._pose, self._home, scan, now_s)

    def _inspect(self, job: _Job, scan: NDArray[np.float64], now_s: float) -> tuple[float, float]:
        """Face the object and observe it several times."""
        if job.looks >= INSPECT_LOOKS:
            return self._end(ReportKind.DONE, f'{job.looks} looks')
        if now_s - job.arrived_s > INSPECT_S:
            return self._end(ReportKind.DONE, f'{job.looks} looks, and no more to be had')
        task = job.record.task
        way = math.atan2(task.y_m - self._pose[1], task.x_m - self._pose[0]) - self._pose[2]
        way = math.remainder(way, math.tau)
        # If too close to see the whole object, reverse unless something is behind.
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
