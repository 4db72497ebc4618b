"""The parts of a robot that outlast the night: its place on the floor, and its battery."""

from __future__ import annotations

from itertools import count

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.board import PREFIX
from swarm_consensus.features.fleet.routes.messages import HeldPath, RouteGoal, RoutePose
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import prefix_end
from swarm_testing.charging_hall import CHARGERS, ROADMAP, HallRobot
from swarm_testing.route_runtimes import PointBody

SPEED_MPS = 1.5
# A robot at rest reports its pose, and its worker steps, once in this many steps.
POSE_STEPS = 8
WORKER_STEPS = 4


class RobotBody:
    """
    A point that drives with right of way, and a real worker core that queues for the one charger.

    The two have separate positions: the worker jumps to the charger. This object is its hall.
    """

    site = Site(ROADMAP, 0.5, tuple(CHARGERS[:1]))

    def __init__(self, swarm, name: str, start: tuple[float, float]) -> None:
        self._swarm = swarm
        self._name = name
        self._goals = count(1)
        self.point = PointBody(0, name, start, SPEED_MPS)
        self.worker = HallRobot(self, name, 1.0, at=start, dock_attempts=1)

    @property
    def now_ns(self) -> int:
        """The worker's clock; it follows the wall clock, which jumps only between boots."""
        return self._swarm.clocks.wall_ns(self._name)

    def items(self):
        store = self._swarm.robots[self._name].runtime.state.keyvalue
        return store.range(PREFIX, prefix_end(PREFIX), 1000, 10**6).items

    def apply(self, change) -> None:
        self._swarm.virtual.request(self._name, KeyValueRequest, change, '', 2 * SECOND)

    def boot(self) -> None:
        self.point.held, self.point.target = HeldPath(), None
        self.worker.boot()

    def drive_to(self, goal: tuple[float, float]) -> None:
        self.point.number = next(self._goals)
        self._swarm.world.put(self._name, RouteGoal(self.point.number, goal, 0.0, SPEED_MPS))

    def has_arrived(self) -> bool:
        held = self.point.held
        return (held.goal, held.phase) == (self.point.number, RoutePhase.ARRIVED)

    def step(self, steps: int) -> None:
        before = self.point.at
        self.point.drive()
        if self.point.at != before or steps % POSE_STEPS == 0:
            self._swarm.world.put_in_slot(self._name, RoutePose(self.point.at))
        if steps % WORKER_STEPS == 0:
            self.worker.step(self.now_ns)
