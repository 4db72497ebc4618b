"""
Simulated user nodes of one robot: detect, share tracks, drive to tasks and report.

The scout of features/fleet/search chooses the viewpoints, and a model of Nav2 drives to them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Input, Output
from swarm_consensus.examples.demo.search.driver import SearchDriver
from swarm_consensus.examples.demo.search.eyes import Eyes
from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.search.scouting.scout import Scout
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import TaskStepRenewal, TaskStop, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.mapping.objects.map.identities import Identity
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, Physics
from swarm_consensus.simulation.node.pilot import SPEED_MPS, Map

# Detection probability: one image in four misses an object, even a nearby one.
DETECTED = 0.75
# Minimum existence probability for an object to count as found.
EXISTENCE_MIN = 0.8
# The speed that the robot reports for its bids; turns keep it below its top speed.
MEAN_SPEED_MPS = SPEED_MPS * 0.7
# The robot reports its position at this interval.
WORKER_S = 1.0
# The robot processes a camera image at this interval.
LOOK_S = 0.5


class SearchRobot:
    """
    One robot.

    :param config: the settings of its runtime, with a site.
    :param robots: names of all robots.
    :param policy: policy of the subject that decides object labels.
    :param home: position where the robot waits when idle.
    :param put: callback that passes an input to the robot's runtime.
    :param on_detections: callback for all of the robot's detections.
    :ivar tracker: the robot's own object tracks.
    :ivar sharing: the robot's copy of the shared map.
    :ivar trail: the robot's position, sampled every second.
    """

    def __init__(
        self,
        *,
        config: RuntimeConfig,
        robots: tuple[str, ...],
        ways: Map,
        eyes: Eyes,
        policy: Policy,
        home: Point,
        put: Callable[[Input], None],
        on_detections: Callable[[Detections], object],
    ) -> None:
        site = config.of(SiteSettings).site
        assert site is not None
        self.name = config.robot
        self.tracker = Tracker(TrackerSettings(detection_probability=DETECTED))
        self.sharing = MapSharing(MapSettings(self.name, robots), policy=policy)
        self.trail: list[Point] = []
        self._scout = Scout(self.name, config.of(SearchSettings), site, self.sharing)
        self._driver = SearchDriver(self.name, ways, home, put)
        self._walls = site.floor.hides
        self._eyes = eyes
        self._put = put
        self._on_detections = on_detections
        self._worker_due_s = 0.0
        self._image_due_s = 0.0

    @property
    def looks(self) -> int:
        """The number of looks that the robot has completed."""
        return self._driver.tasks_done

    def known(self) -> dict[int, Identity]:
        """Return the likely objects, by their index in the map."""
        objects = self.sharing.map.objects()
        if objects is None:
            return {}
        likely = np.flatnonzero(objects.existence >= EXISTENCE_MIN).tolist()
        return {index: objects.identities[index] for index in likely}

    def route(self) -> list[Point]:
        """Return the remaining waypoints to the current task; [] if it is not driving to one."""
        return self._driver.route()

    def handle(self, output: Output, now_s: float) -> None:
        """Handle an output of the runtime."""
        if isinstance(output, ScoutNotification):
            self._scout.deliver(output)
        elif isinstance(output, TaskStepRenewal):
            self._driver.start(output, now_s)
        elif isinstance(output, TaskStop):
            self._driver.stop(output)
        elif isinstance(output, ObjectPageNotification):
            self.sharing.receive(output, round(now_s * SECOND))
        elif isinstance(output, DecisionMade):
            self.sharing.labels.hear(output.decision.subject, output.decision)

    def act(self, physics: Physics, now_s: float) -> None:
        """Run perception and drive; call this at each step of the simulation."""
        now_ns = round(now_s * SECOND)
        pose = physics.pose(self.name)
        if now_s >= self._worker_due_s:
            self._worker_due_s = now_s + WORKER_S
            x_m, y_m, _ = pose
            self.trail.append((x_m, y_m))
            self._put(WorkerUpdate(Worker(self.name, x_m, y_m, speed_mps=MEAN_SPEED_MPS)))
        if now_s >= self._image_due_s:
            self._image_due_s = now_s + LOOK_S
            self._process_image(physics, pose, now_ns)
        for each in self._scout.step(now_ns):
            self._put(each)
        self._driver.drive(physics, pose, now_s)

    def _process_image(self, physics: Physics, pose: Pose, now_ns: int) -> None:
        """Process a camera image and publish the changes to the other robots."""
        detections = self._eyes.detect(physics, self.name, now_ns)
        assert detections.view is not None
        view = replace(detections.view, walls=self._walls)
        detections = replace(detections, view=view)
        self._on_detections(detections)
        self.tracker.update(detections, now_ns)
        x_m, y_m, yaw = pose
        self.sharing.pose = (x_m, y_m, 0.0, yaw)
        inputs = self.sharing.share(self.tracker.tracks(now_ns), now_ns, now_ns, view)
        for each in inputs + self.sharing.step(now_ns, now_ns / SECOND):
            self._put(each)
        self._scout.see(view, pose, lambda: _scan_points(physics.scan(self.name), pose))


def _scan_points(ranges_m: Floats, pose: Pose) -> Floats:
    """Return the points on the map at which the rays of a full-circle scan hit something."""
    x_m, y_m, yaw = pose
    angles = yaw + np.linspace(0.0, math.tau, len(ranges_m), endpoint=False)
    points = np.column_stack((np.cos(angles), np.sin(angles))) * ranges_m[:, None] + (x_m, y_m)
    return np.asarray(points[ranges_m < LIDAR_RANGE_M])
