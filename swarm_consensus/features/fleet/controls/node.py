"""The services and topics of the controls in consensus_node."""

from __future__ import annotations

from functools import partial
import time

from rclpy.qos import QoSProfile, ReliabilityPolicy
from std_msgs.msg import Bool

from swarm_consensus import msg
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.audit import audit_change
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.fleet.controls import messages
from swarm_consensus.features.fleet.controls.listing import FleetListing
from swarm_consensus.features.fleet.site.locations import NO_SITE, Location, canonical
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.client.places import task_place
from swarm_consensus.features.fleet.tasks.messages import TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    OperatorOperation,
    OrderRobot,
    ParkAll,
    RobotAction,
    SetLocation,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operator_controls import location_at
from swarm_consensus.srv import ControlFleet, ListFleet

BUTTON_DEPTH = 10
# The worker's position is too old for a location after this long.
POSITION_S = 3.0
# The names of the operations in the audit stream.
_OPERATIONS = {
    getattr(ControlFleet.Request, name): name.lower()
    for name in (
        *RobotAction.__members__,
        'PARK_ALL',
        'RELEASE',
        'ADD_LOCATION',
        'MOVE_LOCATION',
        'REMOVE_LOCATION',
    )
}


class ControlServices(NodePart):
    """Node part for the controls."""

    outputs = (messages.LocationsChanged, messages.OwnActivity, messages.TopicChange)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._context = context
        self._site = context.config.of(SiteSettings).site
        # The worker's last position, and when it arrived.
        self._position: Point3 | None = None
        self._position_s = 0.0
        context.positions.append(self._on_position)
        self._serve(ListFleet, 'list_fleet', self._on_list)
        self._serve(ControlFleet, 'control_fleet', self._on_change)
        # Best effort matches any driver, and a latched press of the past must not count.
        any_driver = QoSProfile(depth=BUTTON_DEPTH, reliability=ReliabilityPolicy.BEST_EFFORT)
        self._subscribe(Bool, 'confirm_button', self._on_button, any_driver)
        qos = reliable_qos(BUTTON_DEPTH)
        self._subscribe(Bool, 'park_all', self._on_alarm, qos)
        self._alarms = StateSubscriptions(
            self._node, Bool, 'park_all', self._on_alarm, qos, self._group
        )
        self._destroyers.append(self._alarms.destroy)
        # A release has no lasting effect while a latched alarm is true.
        context.status_observers.append(lambda *_: self._repeat_latched_alarm())

    def deliver(
        self, output: messages.LocationsChanged | messages.OwnActivity | messages.TopicChange
    ) -> None:
        """Pass an output to the other parts."""
        context = self._context
        if isinstance(output, messages.LocationsChanged):
            context.locations[:] = output.locations
        elif isinstance(output, messages.TopicChange):
            arguments = {'task': output.task} if output.task else {}
            audit_change(context, output.topic, arguments, Status.DECIDED)
        else:
            for observe in context.activity_observers:
                observe(output)

    def _on_position(self, position: Point3 | None) -> None:
        self._position = position
        self._position_s = time.monotonic()

    def _on_alarm(self, message: Bool) -> None:
        if (driver := self._driver) is not None:
            driver.put(messages.ParkAlarm() if message.data else messages.ParkAlarmEnded())

    def _repeat_latched_alarm(self) -> None:
        if (latched := self._alarms.latched) is not None and latched.data:
            self._on_alarm(latched)

    def _on_button(self, message: Bool) -> None:
        if (driver := self._driver) is not None:
            driver.put(messages.ConfirmButton(message.data))

    async def _list(self) -> messages.FleetListResponse:
        inactive = messages.FleetListResponse(0, FleetListing(Status.REFUSED, INACTIVE))
        return await self._ask(messages.FleetListRequest) or inactive

    async def _on_list(
        self, request: ListFleet.Request, response: ListFleet.Response
    ) -> ListFleet.Response:
        found = (await self._list()).listing
        if not found.has_content:
            response.status = int(found.status)
            response.reason = found.reason
            return response
        return to_message(
            response,
            found,
            robots=[to_message(msg.RobotSummary(), each) for each in found.robots],
            tasks=[to_message(msg.TaskOutlook(), each) for each in found.tasks],
            missions=[to_message(msg.AwaitedSignals(), each) for each in found.missions],
        )

    async def _on_change(
        self, request: ControlFleet.Request, response: ControlFleet.Response
    ) -> ControlFleet.Response:
        try:
            operation = await self._operation(request)
            timeout_ns = duration_ns(request.timeout)
        except ValueError as error:
            return to_message(response, TaskResponse(0, Status.REFUSED, str(error)))
        is_new = request.operation == request.ADD_LOCATION
        answer = await self._requests.change(
            lambda key: messages.ControlRequest(
                key, operation, request.request_id, timeout_ns, is_new, request.force
            ),
            partial(TaskResponse, 0),
        )
        arguments = {'name': request.name, 'why': request.why}
        if isinstance(operation, OrderRobot | SetLocation) and operation.place is not None:
            arguments['place'] = operation.place.position
        audit_change(self._context, _OPERATIONS[request.operation], arguments, answer.status)
        if isinstance(operation, SetLocation):
            # This answer follows `LocationsChanged`, so the caller can use the location at once.
            await self._list()
        return to_message(response, answer)

    async def _operation(self, request: ControlFleet.Request) -> OperatorOperation:
        """Return the operation of a request; raise ValueError if it is invalid."""
        kind = request.operation
        if kind not in _OPERATIONS:
            raise ValueError(f'unknown operation {kind}')
        if kind in (request.PARK_ALL, request.RELEASE):
            return ParkAll(kind == request.PARK_ALL, request.why)
        if kind <= request.GO_TO:
            goal = (
                self._goal(from_message(TaskPlace, request.place))
                if kind == request.GO_TO
                else None
            )
            return OrderRobot(request.name, RobotAction(kind), goal, request.hand_back, request.why)
        if self._site is None:
            raise ValueError(NO_SITE)
        name = canonical(request.name)
        if kind == request.REMOVE_LOCATION:
            return SetLocation(name, None)
        place = await self._own_place() if request.here else from_message(TaskPlace, request.place)
        self._check(location_at(name, place))
        return SetLocation(name, replace(place, location=name))

    def _goal(self, place: TaskPlace) -> TaskPlace:
        if place.location:
            return task_place(place.location, self._context.locations)
        self._check(location_at('goal', place))
        return place

    def _check(self, location: Location) -> None:
        if self._site is not None:
            # The check needs SciPy, which robots without a site do not import.
            from swarm_consensus.features.fleet.site.problems import check_new_location

            check_new_location(self._site, location)

    async def _own_place(self) -> TaskPlace:
        if (pose := (await self._list()).pose) is not None:
            x_m, y_m, yaw = (round(each, 2) for each in pose)
            return TaskPlace(x_m, y_m, has_heading=True, heading=yaw)
        if self._position is None or time.monotonic() - self._position_s > POSITION_S:
            raise ValueError('this robot does not know where it is; give coordinates')
        x_m, y_m, _ = self._position
        return TaskPlace(round(x_m, 2), round(y_m, 2))
