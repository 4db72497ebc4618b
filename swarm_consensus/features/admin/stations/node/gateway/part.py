"""
The gateway: the only way from a station into the robot's own graph.

It checks each call against the role of its station. A service call then goes to a local client, a
topic call gets a subscription, and an input is published. All of this runs in the executor thread,
in order.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, ClassVar

from diagnostic_msgs.msg import DiagnosticArray
from rclpy.clock import Clock, ClockType
from rclpy.serialization import deserialize_message, serialize_message
from rclpy.timer import Timer
from std_msgs.msg import Empty

from swarm_consensus.core.base.graph.access import Use
from swarm_consensus.core.base.graph.name import InterfaceKind
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.features.admin.stations.endpoints import (
    UNKNOWN_ENDPOINT,
    WITH_HISTORY,
    ActionPart,
    Endpoint,
    gateway_endpoints,
)
from swarm_consensus.features.admin.stations.inputs import STATE, unpack_input
from swarm_consensus.features.admin.stations.messages import (
    CallClosed,
    CallItem,
    CallOpened,
    CallStatus,
    EndCall,
)
from swarm_consensus.features.admin.stations.node.gateway.audit import Audit
from swarm_consensus.features.admin.stations.node.gateway.diagnostics import GatewayCounts
from swarm_consensus.features.admin.stations.node.gateway.goals import StationGoals
from swarm_consensus.features.admin.stations.node.gateway.inputs import LatchedInput, LocalInputs
from swarm_consensus.features.admin.stations.node.gateway.permission import (
    CallRefusedError,
    Need,
    needs_of,
    refusal,
)
from swarm_consensus.features.admin.stations.node.gateway.services import LocalServices
from swarm_consensus.features.admin.stations.node.gateway.topics import PERIOD_S, TopicStream
from swarm_consensus.features.admin.stations.node.gateway.untrusted import read_request

DIAGNOSTICS_PERIOD_S = 1.0
# Subscriptions of one station to one topic; each costs the robot a copy of every message.
STREAMS_MAX = 4


@dataclass(frozen=True, slots=True)
class _Call:
    station: str
    endpoint: Endpoint
    needs: tuple[Need, ...]
    stream: TopicStream | LatchedInput | None = None


class Gateway(NodePart):
    """Node part that answers the calls of stations."""

    outputs: ClassVar[tuple[type, ...]] = (CallOpened, CallClosed)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._keyring = context.keyring
        self._direct_services = context.station_services
        self._observers = context.station_observers
        self._endpoints = gateway_endpoints(context.values)
        self._results = {
            each.action: each
            for each in self._endpoints.values()
            if each.part is ActionPart.GET_RESULT
        }
        self._services = LocalServices(self._node, self._group)
        self._destroyers.append(self._services.destroy)
        self._inputs = LocalInputs(self._node)
        self._destroyers.append(self._inputs.destroy)
        (write,) = context.audit
        self._audit = Audit(write, self._keyring, self._node.get_logger().error)
        self._counts = GatewayCounts()
        self._diagnostics = self._advertise(DiagnosticArray, '/diagnostics', reliable_qos(10))
        self._calls: dict[int, _Call] = {}
        self._goals: defaultdict[str, StationGoals] = defaultdict(StationGoals)
        self._timers: dict[Callable[[], None], Timer] = {}

    # -- lifecycle --------------------------------------------------------------------------------

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Make the runtime accept calls."""
        return {'stations': True}

    def begin(self, driver: Driver) -> None:
        """Start the diagnostics, and prepare the clients of stops."""
        super().begin(driver)
        for endpoint in self._endpoints.values():
            if endpoint.offer.urgent and endpoint.kind is InterfaceKind.SERVICE:
                self._services.is_ready(endpoint)
        self._every(DIAGNOSTICS_PERIOD_S, self._report)

    def end(self) -> None:
        """Forget the calls, which end with the runtime."""
        super().end()
        for number in tuple(self._calls):
            self._close(number)
        while self._timers:
            self._node.destroy_timer(self._timers.popitem()[1])

    def _every(self, period_s: float, callback: Callable[[], None]) -> None:
        if callback not in self._timers:
            self._timers[callback] = self._node.create_timer(
                period_s,
                lambda: callback(),
                callback_group=self._group,
                clock=Clock(clock_type=ClockType.STEADY_TIME),
            )

    # -- calls ------------------------------------------------------------------------------------

    def deliver(self, output: CallOpened | CallClosed) -> None:
        """Pass a call to the executor thread."""
        if isinstance(output, CallOpened):
            self._requests.call_in_order(self._open, output)
        else:
            self._requests.call_in_order(self._close, output.call)

    def _open(self, call: CallOpened) -> None:
        if self._driver is None:
            return
        endpoint = self._endpoints.get(call.endpoint)
        try:
            if endpoint is None:
                raise CallRefusedError(UNKNOWN_ENDPOINT)
            if endpoint.is_input:
                self._open_input(call, endpoint)
            elif endpoint.kind is InterfaceKind.TOPIC:
                self._open_topic(call, endpoint)
            else:
                self._open_service(call, endpoint)
        except CallRefusedError as error:
            key = str(call.endpoint) if endpoint is None else endpoint.key
            self._refuse(call.call, call.station, key, str(error))

    def _authorize(self, station: str, needs: tuple[Need, ...]) -> None:
        if reason := refusal(self._keyring, station, needs):
            raise CallRefusedError(reason)

    def _refuse(self, number: int, station: str, key: str, reason: str) -> None:
        if line := self._counts.count_refusal(station, key, reason):
            self._node.get_logger().warning(line)
        self._finish(number, CallStatus.REFUSED, reason)

    def _put(self, news: CallItem | EndCall) -> None:
        if self._driver is not None:
            self._driver.put(news)

    def _send(self, number: int, data: bytes, slot: str = '') -> None:
        """Send an item, unless the call has ended or the station has lost its right."""
        call = self._calls.get(number)
        if call is None:
            return
        if reason := refusal(self._keyring, call.station, call.needs):
            # A request has been executed by now, so it must not be reported as refused.
            status = CallStatus.REFUSED if call.stream else CallStatus.INTERRUPTED
            self._finish(number, status, reason)
        else:
            self._put(CallItem(number, data, slot))

    def _finish(self, number: int, status: CallStatus, reason: str = '') -> None:
        self._close(number)
        self._put(EndCall(number, status, reason))

    def _close(self, number: int) -> None:
        call = self._calls.pop(number, None)
        if call is not None and call.stream is not None:
            call.stream.destroy()

    # -- services ---------------------------------------------------------------------------------

    def _open_service(self, call: CallOpened, endpoint: Endpoint) -> None:
        station = call.station
        try:
            request = read_request(endpoint.load_type().Request, call.payload)
        except ValueError as error:
            raise CallRefusedError(f'the request is no valid {endpoint.type}: {error}') from None
        if endpoint.offer.caller and self._keyring is not None:
            setattr(request, endpoint.offer.caller, station)
        needs = self._needs(station, endpoint, request)
        self._authorize(station, needs)
        if (serve := self._direct_services.get(endpoint.key)) is not None:
            self._put(CallItem(call.call, serialize_message(serve(station, request)), ''))
            self._finish(call.call, CallStatus.OK)
            return
        self._services.check_room(station, endpoint)
        used = [endpoint, *([self._results[endpoint.action]] if endpoint.action else [])]
        if not all(map(self._services.is_ready, used)):
            self._finish(call.call, CallStatus.UNAVAILABLE, 'the service is not connected yet')
            return
        if endpoint.part is ActionPart.SEND_GOAL:
            cancel = needs_of(endpoint.offer.cancel, request.goal)
            self._goals[endpoint.action].add(station, request.goal_id, cancel)
        self._counts.accepted += 1
        self._calls[call.call] = _Call(station, endpoint, needs)
        record: Callable[[Any], None] = _ignore
        if any(right.use is Use.CHANGE for right, _ in needs):
            record = self._record_change(call, endpoint, needs, request)
        answered = partial(self._answered, call.call, station, endpoint, request, record)
        self._services.send(station, endpoint, request, answered)

    def _record_change(
        self, call: CallOpened, endpoint: Endpoint, needs: tuple[Need, ...], request: Any
    ) -> Callable[[Any], None]:
        """Report a change to the audit and its observer; return a function for its response."""
        arguments = getattr(request, 'goal', request)
        audit = self._audit.begin(call.call, call.station, endpoint.key, needs, arguments)
        if endpoint.key not in self._observers:
            return audit
        on_answered = self._observers[endpoint.key](call.station, request)

        def record(response: Any) -> None:
            on_answered()
            audit(response)

        return record

    def _needs(self, station: str, endpoint: Endpoint, request: Any) -> tuple[Need, ...]:
        """Return what a request needs; one about an earlier goal gets the goal's ID here."""
        if endpoint.part is ActionPart.CANCEL_GOAL:
            return self._goals[endpoint.action].cancel_needs(station, request.goal_info)
        if endpoint.part is ActionPart.GET_RESULT:
            self._goals[endpoint.action].to_robot(station, request.goal_id)
            return ()
        needs = needs_of(endpoint.offer.rights, request.goal if endpoint.part else request)
        if not needs:
            raise CallRefusedError('the request names no valid operation')
        return needs

    def _answered(
        self,
        number: int,
        station: str,
        endpoint: Endpoint,
        request: Any,
        record: Callable[[Any], None],
        response: Any,
    ) -> None:
        if endpoint.part is ActionPart.SEND_GOAL:
            self._follow_goal(station, endpoint.action, request.goal_id, response, record)
        else:
            if endpoint.part is ActionPart.CANCEL_GOAL:
                for each in response.goals_canceling:
                    self._goals[endpoint.action].to_station(station, each.goal_id)
            record(response)
        self._send(number, serialize_message(response))
        self._finish(number, CallStatus.OK)

    def _follow_goal(
        self, station: str, action: str, goal_id: Any, sent: Any, record: Callable[[Any], None]
    ) -> None:
        """Wait for the end of a goal, since its station may never ask for the result."""

        def ended(outcome: Any) -> None:
            self._goals[action].ended(station, goal_id)
            record(outcome)

        if not sent.accepted:
            ended(sent)
        elif self._driver is not None:
            endpoint = self._results[action]
            request = endpoint.load_type().Request(goal_id=goal_id)
            self._services.send('', endpoint, request, lambda response: ended(response.result))

    # -- topics -----------------------------------------------------------------------------------

    def _open_topic(self, call: CallOpened, endpoint: Endpoint) -> None:
        station = call.station
        # The topics of an action show only the station's own goals.
        needs = () if endpoint.part else needs_of(endpoint.offer.rights, None)
        self._authorize(station, needs)
        self._check_streams(station, endpoint)
        send = partial(self._send_of_goals if endpoint.part else self._send, call.call)
        stream = TopicStream(self._node, self._group, endpoint, call.payload == WITH_HISTORY, send)
        self._keep(call.call, _Call(station, endpoint, needs, stream))

    def _open_input(self, call: CallOpened, endpoint: Endpoint) -> None:
        station = call.station
        try:
            kind, parts = unpack_input(call.payload)
            messages = [read_request(endpoint.load_type(), each) for each in parts]
        except ValueError as error:
            raise CallRefusedError(f'the message is no valid {endpoint.type}: {error}') from None
        refused = ''
        for message in messages:
            needs = needs_of(endpoint.offer.rights, message)
            # A refused message must not hold back the others: one of them may be a stop.
            if reason := refusal(self._keyring, station, needs):
                refused = reason
                continue
            if kind == STATE:
                self._check_streams(station, endpoint)
                latched = LatchedInput(self._node, endpoint, message)
                self._keep(call.call, _Call(station, endpoint, needs, latched))
            elif not self._inputs.publish(endpoint, message):
                self._finish(call.call, CallStatus.UNAVAILABLE, 'no node subscribes to it there')
                return
            if self._inputs.begins_series(station, endpoint, needs, message):
                self._audit.begin(call.call, station, endpoint.key, needs, message)(Empty())
        if refused:
            raise CallRefusedError(refused)
        if kind != STATE:
            self._counts.accepted += 1
            self._finish(call.call, CallStatus.OK)

    def _check_streams(self, station: str, endpoint: Endpoint) -> None:
        same = [x for x in self._calls.values() if x.station == station and x.endpoint is endpoint]
        if len(same) >= STREAMS_MAX:
            raise CallRefusedError(f'"{station}" already has {STREAMS_MAX} calls for this topic')

    def _keep(self, number: int, call: _Call) -> None:
        """Keep the call of a topic open, for as long as its station has the right."""
        self._counts.accepted += 1
        self._calls[number] = call
        self._every(PERIOD_S, self._tick)

    def _send_of_goals(self, number: int, data: bytes, slot: str) -> None:
        """Send the feedback or status of an action, as far as it concerns the station's goals."""
        call = self._calls.get(number)
        if call is None:
            return
        own = partial(self._goals[call.endpoint.action].to_station, call.station)
        message = deserialize_message(data, call.endpoint.load_type())
        if call.endpoint.part is ActionPart.STATUS:
            message.status_list = [x for x in message.status_list if own(x.goal_info.goal_id)]
        elif not own(message.goal_id):
            return
        self._send(number, serialize_message(message), slot)

    def _tick(self) -> None:
        streams = [(number, x, x.stream) for number, x in self._calls.items() if x.stream]
        for number, call, stream in streams:
            try:
                self._authorize(call.station, call.needs)
                if isinstance(stream, TopicStream):
                    stream.tick()
            except CallRefusedError as error:
                self._refuse(number, call.station, call.endpoint.key, str(error))
        if not streams and self._tick in self._timers:
            self._node.destroy_timer(self._timers.pop(self._tick))

    def _report(self) -> None:
        if self._diagnostics.get_subscription_count():
            name = self._node.get_fully_qualified_name()
            status = self._counts.status(name, self._robot, len(self._calls), self._audit)
            array = DiagnosticArray(status=[status])
            array.header.stamp = self._node.get_clock().now().to_msg()
            self._diagnostics.publish(array)


def _ignore(response: Any) -> None:
    """Take the response to a request that changes nothing."""
