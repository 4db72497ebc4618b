"""Connects the production drivers to the model of Nav2, in place of their ROS action clients."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.base.geometry.types import Point3, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import Nav2Driver
from swarm_consensus.features.fleet.routes.driving.controller import SpeedCap
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.protocol.agent_position import DockLine
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model, Nav2State

_ENDS = {
    GoalEnd.SUCCEEDED: CallEnd.SUCCEEDED,
    GoalEnd.CANCELED: CallEnd.CANCELLED,
    GoalEnd.ABORTED: CallEnd.ABORTED,
}


class ModelActionClient:
    """Connects a `Nav2Driver` to the model; implements `NavigatorPort`."""

    def __init__(self, nav2: Nav2Model) -> None:
        self.driver = Nav2Driver(self)
        self._nav2 = nav2
        self._now_ns = 0

    def send(self, goal: int, place: Point3, yaw: float) -> None:
        x_m, y_m, _ = place
        if not self._nav2.send(goal, (x_m, y_m, yaw), self._now_ns / SECOND):
            self.driver.ended(self._now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal: int) -> None:
        self._nav2.cancel(goal)

    def cancel_all(self) -> None:
        self._nav2.cancel(self._nav2.goal)
        self.driver.cleared()

    def poll(self, now_ns: int) -> None:
        """Pass the feedback, the results and the state of Nav2 to the driver."""
        self._now_ns = now_ns
        nav2 = self._nav2
        if isinstance(nav2.goal, int):
            self.driver.feedback(now_ns, nav2.goal, nav2.recoveries)
        for end in nav2.take_results():
            assert isinstance(end.goal, int)
            self.driver.ended(now_ns, end.goal, _ENDS[end.status], end.code, end.text)
        active = nav2.state is Nav2State.ACTIVE
        self.driver.observe(now_ns, active or nav2.state is Nav2State.INACTIVE, active)


class ModelControllerClient:
    """Connects a `RouteDriver` to the model; implements `ControllerPort`."""

    def __init__(
        self,
        nav2: Nav2Model,
        put: Callable[[Input], None],
        *,
        speed_mps: float,
        obstacles: ObstacleFinder,
        clear_costmap: Callable[[], None],
        roadmap: Roadmap,
        docks: tuple[DockLine, ...],
    ) -> None:
        self.driver = RouteDriver(
            put, self, speed_mps, obstacles, pose_ns=SECOND, roadmap=roadmap, docks=docks
        )
        self._clear_costmap = clear_costmap
        self._nav2 = nav2
        self._now_ns = 0

    def follow(self, goal: int, poses: Sequence[Pose]) -> None:
        if not self._nav2.follow(goal, poses, self._now_ns / SECOND):
            self.driver.controller.ended(self._now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal: int) -> None:
        self._nav2.cancel(goal)

    def clear_costmap(self) -> None:
        self._clear_costmap()

    def limit_speed(self, limit: SpeedCap) -> None:
        self._nav2.limit_speed(limit.speed_limit, percentage=limit.percentage)

    def poll(self, now_ns: int) -> None:
        """Pass the results and the state of Nav2 to the driver."""
        self._now_ns = now_ns
        nav2 = self._nav2
        controller = self.driver.controller
        for end in nav2.take_results():
            if isinstance(end.goal, int):
                controller.ended(now_ns, end.goal, _ENDS[end.status], end.code, end.text)
        controller.available = nav2.state is not Nav2State.DOWN
        # The driver numbers its goals, so any other goal is that of another client.
        controller.taken_over = not isinstance(nav2.goal, int | None)
