"""Right of way in the Python clients: `client.routes`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
import math
import secrets
from typing import Any

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType

from swarm_consensus import msg
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, iterated
from swarm_consensus.core.client.watches import Watch, WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import LocalAnswer, Outcome, content
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.fleet.routes import wire
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteState
from swarm_consensus.features.fleet.routes.messages import (
    PATH_TIMEOUT_NS,
    HeldPath,
    RouteGoal,
    RoutePose,
)
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.srv import ClearRobot, CloseArea, ListRoutes, SetManual

_SILENT = HeldPath(reason='consensus_node sends no path: it is down, or right of way is off')
# In the path of an earlier goal, a driver would take these phases for the end of its new goal.
_FINAL_PHASES = RoutePhase.ARRIVED, RoutePhase.PARKED, RoutePhase.UNREACHABLE


@content('routes', 'areas', 'manual')
@value
class RouteList(LocalAnswer):
    """Routes and closed areas at a log index. With the status NO_QUORUM they may be out of date."""

    status: Status
    reason: str
    index: int = 0
    routes: tuple[RouteState, ...] = ()
    areas: tuple[ClosedArea, ...] = ()
    manual: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class FloorOutcome(Outcome):
    """Result of `close`, `reopen`, `clear` and `set_manual`."""

    status: Status
    reason: str


class RouteMethods(ClientMethods):
    """The routes of the robots, and the floor that is closed to them."""

    # The last goal of `set_goal`, which `held_paths` repeats.
    _goal: RouteGoal | None = None

    def list(self, *, timeout: float = 2.0) -> PollingFuture[RouteList]:
        """List the routes and closed areas. The status is REFUSED without right of way."""
        return self._connection.read(
            ListRoutes, 'list_routes', ListRoutes.Request(), RouteList, timeout
        )

    def close(
        self,
        area: str,
        place: str | tuple[float, float, float, float],
        *,
        radius: float = 1.0,
        why: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[FloorOutcome]:
        """
        Close an area to new routes. Robots may still drive on floor that they already hold.

        :param area: a name for it, which no other closed area has.
        :param place: a location, or x, y, x, y of two opposite corners in metres.
        :param radius: from the location to each side of the square, m.
        :raises ValueError: `place` is neither a name nor four finite numbers.
        """
        request = CloseArea.Request(
            area=checked_text(area), radius=float(radius), why=checked_text(why)
        )
        if isinstance(place, str) and place:
            request.location = checked_text(place)
        elif len(place) == 4 and all(math.isfinite(float(each)) for each in place):
            request.corners = [float(each) for each in place]
        else:
            raise ValueError('the place must be a location, or x, y, x, y of two corners')
        return self._change(CloseArea, 'close_area', request, timeout, request_id)

    def reopen(
        self, area: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FloorOutcome]:
        """Reopen a closed area."""
        request = CloseArea.Request(area=checked_text(area), reopen=True)
        return self._change(CloseArea, 'close_area', request, timeout, request_id)

    def clear(
        self, robot: str, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FloorOutcome]:
        """
        Free the floor of a lost robot; this is refused for a robot that still reports.

        Other robots will drive there, so a person must first confirm that the robot is gone.
        """
        request = ClearRobot.Request(robot=checked_text(robot))
        return self._change(ClearRobot, 'clear_robot', request, timeout, request_id)

    def set_manual(
        self, robot: str, manual: bool = True, *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[FloorOutcome]:
        """Take a robot out of right of way so that a person can drive it, or put it back."""
        request = SetManual.Request(robot=checked_text(robot), manual=bool(manual))
        return self._change(SetManual, 'set_manual', request, timeout, request_id)

    def report_pose(
        self,
        x: float,
        y: float,
        yaw: float = 0.0,
        *,
        uncertainty: float = 0.0,
        blocked: bool = False,
    ) -> PollingFuture[None]:
        """
        Report this robot's pose in the map frame. A driver calls it at 10 Hz, also at rest.

        :param uncertainty: standard deviation of the position, m.
        :param blocked: close the edge ahead for 30 s, and plan again.
        :raises ValueError: a number is invalid.
        """
        pose = RoutePose(
            point=(x, y), blocked=bool(blocked), yaw=float(yaw), uncertainty=float(uncertainty)
        )
        message = wire.pose_message(pose)
        # consensus_node would only log an invalid pose, so its validation also runs here.
        wire.pose_of(message)
        return self._connection.publish('route_pose', message)

    def set_goal(
        self, point: tuple[float, float] | None, *, speed: float = 0.5, work: float = 0.0
    ) -> PollingFuture[int]:
        """
        Set this robot's goal, or park if it is None. Return the `goal` of its held paths.

        While `held_paths` is open, the goal is sent again if consensus_node lacks it.

        :param speed: the robot's usual speed, m/s.
        :param work: the seconds that it expects to stay at the goal.
        :raises ValueError: the speed or work is invalid.
        """
        # A random number differs from those of earlier clients, and 0 means no goal.
        goal = RouteGoal(secrets.randbits(62) + 1, point, work_s=work, speed=speed)
        self._connection.publish('route_goal', wire.goal_message(goal))
        self._goal = goal
        future = PollingFuture[int](self._connection.node)
        future.set_result(goal.number)
        return future

    def held_paths(self) -> WatchIterator[HeldPath]:
        """
        Iterate over the paths that this robot may drive; a slow consumer gets only the newest.

        Drive along `points`, and stand still if there are none. That is also the case while
        consensus_node is silent, so a value comes at least every 2 s.

        :raises ValueError: the client has several robots.
        """
        if self._connection.robots.can_fail_over:
            raise ValueError('held paths need a client for a single robot')
        return self._connection.open_stream(self._watch_paths, newest_only=True)

    def _watch_paths(self, push: Callable[[HeldPath], None], group: CallbackGroup) -> Watch:
        connection = self._connection
        node = connection.node
        convert = connection.topics.skip_unknown(wire.path_of, 'a held path')

        def on_path(message: msg.HeldPath) -> None:
            if (held := convert(message)) is None:
                return
            timer.reset()
            if self._goal and held.goal != self._goal.number:
                connection.publish('route_goal', wire.goal_message(self._goal))
                if held.phase in _FINAL_PHASES:
                    held = replace(held, phase=RoutePhase.PLANNING)
            push(held)

        def stop() -> None:
            watch.close()
            node.destroy_timer(timer)

        steady = Clock(clock_type=ClockType.STEADY_TIME)
        timer = node.create_timer(PATH_TIMEOUT_NS / SECOND, lambda: push(_SILENT), group, steady)
        watch = connection.subscribe(
            msg.HeldPath, 'held_path', on_path, group, depth=1, latched=False
        )
        return connection.add_watch(stop)

    def _change(
        self, kind: Any, name: str, request: Any, timeout: float, request_id: str
    ) -> PollingFuture[FloorOutcome]:
        request.request_id = self._connection.request_id(request_id)
        return self._connection.change(kind, name, request, FloorOutcome, timeout)


class AsyncioRouteMethods(Twin):
    """`RouteMethods` for asyncio programs."""

    list = awaited(RouteMethods.list)
    close = awaited(RouteMethods.close)
    reopen = awaited(RouteMethods.reopen)
    clear = awaited(RouteMethods.clear)
    set_manual = awaited(RouteMethods.set_manual)
    report_pose = awaited(RouteMethods.report_pose)
    set_goal = awaited(RouteMethods.set_goal)
    held_paths = iterated(RouteMethods.held_paths)
