"""
Swarm-wide stops in consensus_node: services `stop` and `release_stop`, topic `stop_button`.

`stop_state` tells a velocity gate whether the robot may move. The gate responds on `gate_state` and
reports its own holds on `gate_hold`. The stop socket is a faster way to request a stop.
"""

from __future__ import annotations

from functools import partial
from typing import ClassVar

from rclpy.clock import Clock, ClockType
from std_msgs.msg import Bool, String

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.local_channel import is_found_locally, is_offered
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.stop.messages import (
    ButtonUpdate,
    GateUpdate,
    ReleaseRequest,
    ReleaseResponse,
    StopNotification,
    StopRequest,
)
from swarm_consensus.features.stop.protocol.button import PRESSED, StopButton
from swarm_consensus.features.stop.protocol.messages import PERSON, Motion, parse_stop
from swarm_consensus.features.stop.stop_socket import StopSocket
from swarm_consensus.msg import GateState, RobotMotion, StopState
from swarm_consensus.srv import ReleaseStop, Stop

# Key of fire-and-forget requests.
NO_KEY = 0
BUTTON_DEPTH = 10
# Interval for discovering buttons; well below the 1.5 s hold after a robot boots.
BUTTON_SEARCH_S = 0.25
# Number of button checks per timeout, and the minimum interval between them.
BUTTON_CHECKS = 10
BUTTON_CHECK_S_MIN = 0.01


class StopServices(NodePart):
    """Node part for swarm-wide stops."""

    outputs: ClassVar[tuple[type, ...]] = (StopNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._gate_fault: str | None = None
        self._stopped = False
        self._refused = ''
        self._context = context
        self._socket: StopSocket | None = None
        self._serve(Stop, 'stop', self._on_stop)
        self._serve(ReleaseStop, 'release_stop', self._on_release)
        self._states = self._advertise(StopState, 'stop_state', latched_qos(1))
        newest = reliable_qos(1)
        self._subscribe(GateState, 'gate_state', self._on_gate, newest)
        self._subscribe(String, 'gate_hold', self._on_gate_hold, newest)
        self._connect_button(context.values['stop_button_timeout'])

    def _connect_button(self, timeout_s: float) -> None:
        self._button = StopButton(timeout_s)
        qos = reliable_qos(BUTTON_DEPTH)
        self._subscribe(Bool, 'stop_button', self._on_button, qos)
        self._button_states = StateSubscriptions(
            self._node,
            kind=Bool,
            topic='stop_button',
            callback=self._on_button,
            permanent=qos,
            group=self._group,
            period_s=BUTTON_SEARCH_S,
        )
        self._destroyers.append(self._button_states.destroy)
        if timeout_s:
            period_s = max(timeout_s / BUTTON_CHECKS, BUTTON_CHECK_S_MIN)
            timer = self._node.create_timer(
                period_s,
                lambda: self._check_button(period_s),
                callback_group=self._group,
                clock=Clock(clock_type=ClockType.STEADY_TIME),
            )
            self._destroyers.append(lambda: self._node.destroy_timer(timer))

    def begin(self, driver: Driver) -> None:
        """Apply the button state received while the node was inactive, and open the socket."""
        super().begin(driver)
        self._stopped = False
        if self._button.awaited:
            driver.put(ButtonUpdate(awaited=True))
        if self._button.pressed:
            self._request_stop(PRESSED)
        self._enforce_button()
        if self._offers_socket():
            self._open_socket()

    def end(self) -> None:
        """Close the socket, and clear a handled press so that no activation repeats its stop."""
        if self._socket is not None:
            self._socket.close()
            self._socket = None
        super().end()
        self._button.pressed = False

    def deliver(self, output: StopNotification) -> None:
        """Publish whether this robot may move."""
        # A program's stop does not stand in for the button's, since the program can release it.
        self._stopped = output.order.held and any(stop.owner == PERSON for stop in output.stops)
        if self._enforce_button():
            # The notification of the new stop follows; the gate must not open in between.
            return
        self._states.publish(
            StopState(
                held=output.order.held,
                reason=output.reason,
                stops=[stop.name for stop in output.stops],
                incarnation=output.order.incarnation,
                hold=output.order.hold,
                motion=int(output.motion),
            )
        )

    def _offers_socket(self) -> bool:
        """Return whether `swarm stop` on this host could also call the service."""
        return is_offered(self._context.values) and is_found_locally(self._node, 'stop')

    def _open_socket(self) -> None:
        try:
            self._socket = StopSocket(
                self._node.context.get_domain_id(),
                self._node.get_namespace(),
                on_stop=self._on_socket_stop,
                warn=self._warn,
                failed=self._context.failed,
            )
        except OSError as error:
            self._warn(f'there is no stop socket, so `swarm stop` uses only the service: {error}')

    def _warn(self, text: str) -> None:
        self._node.get_logger().warning(text, throttle_duration_sec=10.0)

    def _on_socket_stop(self, request_id: str) -> None:
        """Stop, unless another robot may have our names; the call of the service then decides."""
        driver = self._driver
        if driver is not None and self._context.name_conflicts.can_skip_check():
            driver.put(StopRequest(NO_KEY, stop=True, timeout_ns=0, request_id=request_id))

    def _on_button(self, message: Bool) -> None:
        """Stop when the button is pressed, and again if it is still pressed after a release."""
        was_pressed = self._button.pressed
        was_awaited = self._button.awaited
        self._button.receive(message.data)
        if message.data and not (was_pressed and self._stopped):
            self._request_stop(PRESSED)
        if was_awaited and self._driver is not None:
            self._driver.put(ButtonUpdate(awaited=False))

    def _check_button(self, period_s: float) -> None:
        # Count timer periods, so that a stall of this process does not time out the button.
        before = self._button_stop_reason()
        self._button.pass_time(period_s)
        # Issue a new stop even if one is active, so that releasing the older one does not clear it.
        if not before and (reason := self._button_stop_reason()):
            self._request_stop(reason)

    def _button_stop_reason(self) -> str:
        latched = self._button_states.latched
        return self._button.stop_reason(latched is not None and latched.data)

    def _enforce_button(self) -> bool:
        """Issue a stop if the button requires one and none is active; return True if issued."""
        reason = '' if self._stopped else self._button_stop_reason()
        if reason:
            self._request_stop(reason)
        return bool(reason)

    def _request_stop(self, reason: str) -> None:
        driver = self._driver
        if driver is not None:
            self._stopped = True
            driver.put(StopRequest(NO_KEY, stop=True, timeout_ns=0))
            self._node.get_logger().warning(reason)

    def _on_gate_hold(self, message: String) -> None:
        self._gate_fault = message.data

    def _on_gate(self, message: GateState) -> None:
        driver = self._driver
        if driver is None:
            return
        try:
            motion = Motion(message.motion)
        except ValueError:
            if not self._refused:
                self._refused = (
                    f'motion {message.motion} on `gate_state` is not a RobotMotion value'
                )
                self._node.get_logger().warning(self._refused)
            motion = Motion.UNKNOWN
        silence_ns = duration_ns(message.silence)
        driver.put(
            GateUpdate(message.incarnation, message.hold, motion, silence_ns, self._gate_fault)
        )

    async def _on_stop(self, request: Stop.Request, response: Stop.Response) -> Stop.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: StopRequest(
                key, request.stop, timeout_ns, request.request_id, request.owner
            ),
            lambda _, reason: reason,
        )
        if isinstance(answer, str):
            response.reason = answer
            return response
        response.at_rest = answer.all_at_rest
        response.stops = [stop.name for stop in (answer.own if request.stop else answer.stops)]
        response.other_stops = [stop.name for stop in answer.others]
        response.robots = [
            RobotMotion(robot=each.robot, motion=int(each.motion or 0), reason=each.reason)
            for each in answer.robots
        ]
        return response

    async def _on_release(
        self, request: ReleaseStop.Request, response: ReleaseStop.Response
    ) -> ReleaseStop.Response:
        try:
            stops = tuple(parse_stop(name) for name in request.stops)
        except ValueError as error:
            return refuse(response, str(error))
        timeout_ns = duration_ns(request.timeout)
        owner = None if request.all else request.owner
        answer = await self._requests.change(
            lambda key: ReleaseRequest(
                key, stops, request.request_id, timeout_ns, request.alone, owner
            ),
            partial(ReleaseResponse, NO_KEY),
        )
        response.status = int(answer.status)
        response.reason = answer.reason
        if answer.outcome is not None:
            response.stops = [stop.name for stop in answer.outcome.stops]
        return response
