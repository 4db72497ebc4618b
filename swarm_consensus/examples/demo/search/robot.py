"""
Simulated user nodes of one robot: detect, share tracks, drive to tasks and report.

The scout of features/search chooses the viewpoints, and a model of Nav2 drives to them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
import math

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import Input, Output
from swarm_consensus.core.subjects.messages import DecisionMade
from swarm_consensus.examples.demo.search.eyes import Eyes
from swarm_consensus.features.objects.map.identities import Identity
from swarm_consensus.features.objects.map.object_map import MapSettings
from swarm_consensus.features.objects.messages import ObjectPageNotification
from swarm_consensus.features.objects.perception.detections import Detections
from swarm_consensus.features.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.objects.runtime.sharing import MapSharing
from swarm_consensus.features.search.messages import ScoutNotification
from swarm_consensus.features.search.scouting.scout import Scout
from swarm_consensus.features.search.settings import SearchSettings
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskStepRenewal,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.features.tasks.protocol.record import TaskRecord
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, Physics
from swarm_consensus.simulation.nav2.model import REST, GoalEnd, Nav2Model
from swarm_consensus.simulation.node.pilot import SPEED_MPS, Map, Pilot
from swarm_consensus.simulation.node.trip import ArenaChassis

# Detection probability: one image in four misses an object, even a nearby one.
DETECTED = 0.75
# Minimum existence probability for an object to count as found.
EXISTENCE_MIN = 0.8
# Task timeout in seconds, after which the task is released to other robots.
PATIENCE_S = 45.0
IDLE_S, HOME_M = 6.0, 0.6
WORKER_S, LOOK_S = 1.0, 0.5


class SearchRobot:
    """
    One robot.

    :param config: the settings of its runtime, with a site.
    :param robots: names of all robots.
    :param policy: policy of the subject that decides object labels.
    :param home: position where the robot waits when idle.
    :param put: callback that passes an input to the robot's runtime.
    :param seen: callback for all of the robot's detections.
    :ivar tracker: the robot's own object tracks.
    :ivar sharing: the robot's copy of the shared map.
    :ivar looks: the number of looks that it has completed.
    :ivar trail: the robot's position, sampled every second.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        robots: tuple[str, ...],
        ways: Map,
        eyes: Eyes,
        policy: Policy,
        home: tuple[float, float],
        put: Callable[[Input], None],
        seen: Callable[[Detections], object] = lambda _: None,
    ) -> None:
        self.name = name = config.robot
        site = config.of(SiteSettings).site
        assert site is not None
        self.tracker = Tracker(TrackerSettings(detection_probability=DETECTED))
        self.sharing = MapSharing(MapSettings(name, robots), policy=policy)
        self.looks = 0
        self.trail: list[tuple[float, float]] = []
        self._scout = Scout(name, config.of(SearchSettings), site, self.sharing)
        self._walls = site.floor.hides
        self._chassis = ArenaChassis(ways, name)
        self._nav2 = Nav2Model(self._chassis)
        self._pilot = Pilot(ways)
        self._eyes = eyes
        self._home = home
        self._put = put
        self._seen = seen
        self._job: TaskRecord | None = None
        self._award = 0
        self._until_s = 0.0
        self._worker_s = self._look_s = self._idle_s = 0.0
        self._pose = (0.0, 0.0, 0.0)

    # -- runtime outputs ---------------------------------------------------------------------------

    def hear(self, output: Output, now_s: float) -> None:
        """Handle an output of the runtime."""
        if isinstance(output, ScoutNotification):
            self._scout.deliver(output)
        elif isinstance(output, TaskStepRenewal) and output.record.award > self._award:
            self._job, self._award = output.record, output.record.award
            self._until_s, place = now_s + PATIENCE_S, output.itinerary.place
            self._nav2.send(self._award, (place.x, place.y, place.heading), now_s)
        elif isinstance(output, TaskStop):
            if output.award == self._award:
                self._job = None
            self._nav2.cancel(output.award)
            self._put(TaskEnded(output.task, output.award, ReportKind.STOPPED))
        elif isinstance(output, ObjectPageNotification):
            self.sharing.receive(output, round(now_s * SECOND))
        elif isinstance(output, DecisionMade):
            self.sharing.labels.hear(output.decision.subject, output.decision)

    def known(self) -> list[tuple[int, Identity]]:
        """Return the likely objects, each with its index in the map."""
        objects = self.sharing.map.objects()
        if objects is None:
            return []
        return [
            (place, objects.identities[place])
            for place in np.flatnonzero(objects.existence >= EXISTENCE_MIN).tolist()
        ]

    def route(self) -> list[tuple[float, float]]:
        """Return the remaining waypoints to the current task; [] if it is not driving to one."""
        trip = self._chassis.trip
        return trip.route(self._pose[:2]) if trip and self._nav2.course else []

    # -- every tenth of a second ------------------------------------------------------------------

    def act(self, physics: Physics, now_s: float) -> None:
        """Run perception and drive."""
        self._pose, self._chassis.bodies = physics.pose(self.name), physics
        if now_s >= self._worker_s:
            self._worker_s = now_s + WORKER_S
            self.trail.append(self._pose[:2])
            self._put(WorkerUpdate(Worker(self.name, *self._pose[:2], speed_mps=SPEED_MPS * 0.7)))
        if now_s >= self._look_s:
            self._look_s = now_s + LOOK_S
            self._look(physics, round(now_s * SECOND))
        for each in self._scout.step(round(now_s * SECOND)):
            self._put(each)
        velocity = self._work(self._job, now_s) if self._job else self._go_home(physics, now_s)
        physics.drive(self.name, *velocity)

    def _look(self, physics: Physics, now_ns: int) -> None:
        """Process a camera image and publish the changes to the other robots."""
        seen = self._eyes.look(physics, self.name, now_ns)
        assert seen.view is not None
        seen = replace(seen, view=(view := replace(seen.view, walls=self._walls)))
        self._seen(seen)
        self.tracker.update(seen, now_ns)
        self.sharing.pose = (*self._pose[:2], 0.0, self._pose[2])
        inputs = self.sharing.share(self.tracker.tracks(now_ns), now_ns, now_ns, seen.view)
        for each in inputs + self.sharing.step(now_ns, now_ns / SECOND):
            self._put(each)
        scan = physics.scan(self.name)
        angles = self._pose[2] + np.linspace(0.0, math.tau, len(scan), endpoint=False)
        points = np.column_stack((np.cos(angles), np.sin(angles))) * scan[:, None] + self._pose[:2]
        self._scout.see(view, self._pose, points[scan < LIDAR_RANGE_M])

    # -- driving ----------------------------------------------------------------------------------

    def _work(self, job: TaskRecord, now_s: float) -> tuple[float, float]:
        """Drive to the pose of a task, and stay there for its duration."""
        self._idle_s = now_s
        velocity = self._nav2.step(now_s)
        if now_s >= self._until_s:
            self._nav2.end(GoalEnd.ABORTED, text='not reached in time')
        end = next((x for x in self._nav2.take_results() if x.goal == job.award), None)
        if end and end.status is GoalEnd.SUCCEEDED:
            self._until_s = now_s + job.task.work
        elif end or now_s >= self._until_s:
            kind, reason = (ReportKind.FAILED, end.text) if end else (ReportKind.DONE, '')
            self._put(TaskEnded(job.name, job.award, kind, reason))
            self._job = None
            self.looks += kind is ReportKind.DONE
        return velocity or REST

    def _go_home(self, physics: Physics, now_s: float) -> tuple[float, float]:
        """
        Drive to the meeting point after being idle for a while.

        A distant room may be out of radio range, so results would never be reported.
        """
        if now_s - self._idle_s < IDLE_S or math.dist(self._pose[:2], self._home) < HOME_M:
            return REST
        return self._pilot.drive(self._pose, self._home, physics.scan(self.name), now_s)
