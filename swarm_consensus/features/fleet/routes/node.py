"""The services and topics of right of way in consensus_node, and the planner's thread."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from std_msgs.msg import UInt64

from swarm_consensus import msg
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.audit import audit_change
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.routes import messages, wire
from swarm_consensus.features.fleet.routes.areas import closure_of
from swarm_consensus.features.fleet.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.fleet.routes.protocol import operations
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.srv import ClearRobot, CloseArea, ListRoutes, SetManual

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.searches import RouteSearches


class RouteServices(NodePart):
    """Node part for right of way."""

    outputs = (
        messages.RouteSearch,
        messages.HeldPath,
        messages.ObstacleQuery,
        messages.PlaceDemand,
    )

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._settings = context.config.of(SiteSettings)
        self._failed = context.failed
        self._context = context
        self._searches: RouteSearches | None = None
        self._serve(ListRoutes, 'list_routes', self._on_list)
        self._serve(CloseArea, 'close_area', self._on_close)
        self._serve(ClearRobot, 'clear_robot', self._on_clear)
        self._serve(SetManual, 'set_manual', self._on_manual)
        self._paths = None
        self._queries = None
        self._demands = None
        if self._settings.right_of_way:
            self._paths = self._advertise(msg.HeldPath, 'held_path', wire.QOS)
            self._queries = self._advertise(msg.FloorObstacle, 'obstacle_query', wire.QOS)
            self._demands = self._advertise(msg.PlaceDemand, 'place_demand', latched_qos(1))
            on_pose = partial(self._on_input, wire.pose_of)
            on_goal = partial(self._on_input, wire.goal_of)
            on_report = partial(self._on_input, wire.report_of)
            on_confirmation = partial(self._on_input, lambda x: messages.PathConfirmation(x.data))
            self._subscribe(msg.RoutePose, 'route_pose', on_pose, wire.QOS)
            self._subscribe(msg.RouteGoal, 'route_goal', on_goal, wire.QOS)
            self._subscribe(msg.FloorObstacle, 'obstacle_report', on_report, wire.QOS)
            self._subscribe(UInt64, 'path_confirmation', on_confirmation, wire.QOS)

    def begin(self, driver: Driver) -> None:
        """Start the planner's thread, if right of way is on."""
        super().begin(driver)
        if self._settings.right_of_way and (site := self._settings.site) is not None:
            from swarm_consensus.features.fleet.routes.searches import RouteSearches

            self._searches = RouteSearches(site, driver.put, self._failed)

    def end(self) -> None:
        """Stop the planner's thread."""
        super().end()
        if self._searches is not None:
            self._searches.close()
            self._searches = None

    def deliver(self, output: messages.RouteSearch | messages.DriverOutput) -> None:
        """Start a search, or publish an output for the driver."""
        if isinstance(output, messages.RouteSearch):
            if self._searches is not None:
                self._searches.start(output)
        elif isinstance(output, messages.ObstacleQuery):
            if self._queries is not None:
                self._queries.publish(wire.obstacle_message(output))
        elif isinstance(output, messages.PlaceDemand):
            if self._demands is not None:
                self._demands.publish(to_message(msg.PlaceDemand(), output))
        elif self._paths is not None:
            message = wire.path_message(output)
            message.stamp = self._node.get_clock().now().to_msg()
            self._paths.publish(message)

    def _on_input(self, convert: Callable[[Any], messages.RouteInput], message: Any) -> None:
        try:
            request = convert(message)
        except ValueError as error:
            text = f'ignoring a {type(message).__name__}: {error}'
            self._node.get_logger().warning(text, throttle_duration_sec=10.0)
        else:
            if (driver := self._driver) is not None:
                driver.put(request)

    async def _on_list(
        self, request: ListRoutes.Request, response: ListRoutes.Response
    ) -> ListRoutes.Response:
        found = await self._ask(RouteListRequest) or RouteListResponse(0, Status.REFUSED, INACTIVE)
        routes = [to_message(msg.RouteState(), each) for each in found.routes]
        areas = [to_message(msg.ClosedArea(), each) for each in found.areas]
        return to_message(response, found, routes=routes, areas=areas)

    async def _on_close(
        self, request: CloseArea.Request, response: CloseArea.Response
    ) -> CloseArea.Response:
        if request.reopen:
            await self._change(operations.ReopenFloor(request.area), request, response)
            return response
        place = request.location or tuple(map(float, request.corners))
        try:
            area = closure_of(
                self._settings.site,
                request.area,
                place,
                request.radius,
                request.why,
                self._context.locations,
            )
        except ValueError as error:
            response.status = int(Status.REFUSED)
            response.reason = str(error)
        else:
            await self._change(operations.CloseFloor(area), request, response)
        return response

    async def _on_clear(
        self, request: ClearRobot.Request, response: ClearRobot.Response
    ) -> ClearRobot.Response:
        await self._change(operations.ClearRobot(request.robot), request, response)
        audit_change(
            self._context, 'clear_robot', {'robot': request.robot}, Status(response.status)
        )
        return response

    async def _on_manual(
        self, request: SetManual.Request, response: SetManual.Response
    ) -> SetManual.Response:
        await self._change(operations.SetManual(request.robot, request.manual), request, response)
        return response

    async def _change(
        self, operation: operations.OperatorChange, request: Any, response: Any
    ) -> None:
        """Propose an operator's change, and write its result into the response."""
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: messages.RouteRequest(key, operation, request.request_id, timeout_ns),
            partial(messages.RouteResponse, 0),
        )
        response.status = int(answer.status)
        response.reason = answer.reason
