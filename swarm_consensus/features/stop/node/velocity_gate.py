"""
velocity_gate: forwards controller velocities to the base, or holds the robot at rest.

It holds the robot from startup until consensus_node reports that no stop is active, and whenever
that node is silent. It also holds on an invalid velocity, a second publisher that bypasses the
gate, a message type it cannot match, or on request (`hold_motion`), and reports these holds on
`gate_hold`. It sends a zero if the controller falls silent in motion. With right of way, it also
keeps the robot on the floor that it holds. It slows or holds the robot as the `rules` say.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
import math
import sys
import time
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
from nav_msgs.msg import Odometry
from rclpy.clock import Clock, ClockType
from rclpy.qos import QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.task import Future
from std_msgs.msg import String

from swarm_consensus.core.base.units import MILLISECOND, MS_PER_S
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.features.stop.node.floor_guard import FloorGuard
from swarm_consensus.features.stop.node.rule_guard import RuleGuard
from swarm_consensus.features.stop.node.velocity_topics import VelocityTopics, twist_of
from swarm_consensus.features.stop.protocol.floor_limit import FloorLimit
from swarm_consensus.features.stop.protocol.gate import GateOrder, VelocityGate
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.features.stop.settings import VELOCITY_GATE_PARAMETERS, validate_gate
from swarm_consensus.msg import GateState, HeldPath, RoutePose, StopState

# Period of zero velocities while the gate is closed; consensus_node gets a report every second
# period.
PERIOD_S = 0.05
# Future is generic only in Kilted and later, where Nav2 sends TwistStamped.
STAMPED = hasattr(Future, '__class_getitem__')
# Periods between two checks of the velocity types, and of multiplexers behind the gate.
FOLLOW_TICKS = 5
# The gate repeats its last zero for this long before it exits.
LEAVE_S = 1.0


class VelocityGateNode(ManagedNode):
    """
    The lifecycle node; docs/stop.md describes it.

    :param arguments: passed to the rclpy node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__('velocity_gate', **arguments)
        self._gate: VelocityGate | None = None
        self._settings = NodeParameters(self, frozen=lambda: self._gate is not None)
        values = self._settings.declare(VELOCITY_GATE_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])
        self._entities: list[Callable[[], object]] = []
        self._floor: FloorGuard | None = None
        self._rules: RuleGuard | None = None
        self._active = False
        self._ticks = 0
        self._order_reason = ''
        self._bypass = ''
        self._side_inputs = ''
        # The reason that was logged last.
        self._told = ''

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        try:
            validate_gate(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        silence = values['silence']
        stamped = {'twist': False, 'twist_stamped': True}.get(values['message'], STAMPED)
        self._silence = silence
        self._gate = VelocityGate(
            int(silence * 1000), values['linear_at_rest'], values['angular_at_rest']
        )
        reliable = reliable_qos(1)
        # Best effort is compatible with every publisher.
        newest = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
        latched = latched_qos(1)
        self._velocities = VelocityTopics(
            self, TwistStamped if stamped else Twist, values['message'] != 'auto', self._on_velocity
        )
        self._entities.append(self._velocities.destroy)
        self._states = self._advertise(GateState, 'gate_state', reliable)
        self._holds = self._advertise(String, 'gate_hold', reliable)
        self._subscribe(Odometry, 'odom', self._on_odometry, newest)
        self._subscribe(StopState, 'stop_state', self._on_order, latched)
        self._subscribe(String, 'hold_motion', self._on_hold, reliable)
        if values['right_of_way']:
            limit = FloorLimit(values['deceleration'], values['latency'])
            # Poses and braking distances follow the time in which the robot moves.
            simulated = self.get_parameter('use_sim_time').value
            now_ns = SimulatedClock(self.get_clock()).now_ns if simulated else time.monotonic_ns
            self._floor = FloorGuard(
                limit, lambda: now_ns() // 1_000_000, self.get_logger().warning
            )
            self._subscribe(HeldPath, 'held_path', self._floor.on_path, reliable)
            self._subscribe(RoutePose, 'route_pose', self._floor.on_pose, newest)
        if values['rules']:
            self._rules = RuleGuard(self, values)
            self._entities.append(self._rules.destroy)
        # Use the steady clock: the robot must stop even while simulated time is paused.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        timer = self.create_timer(PERIOD_S, self._on_timer, clock=clock)
        self._entities.append(lambda: self.destroy_timer(timer))

    def _advertise(self, kind: Any, topic: str, qos: QoSProfile) -> Any:
        options = QoSOverridingOptions.with_default_policies()
        publisher = self.create_lifecycle_publisher(
            kind, topic, qos, qos_overriding_options=options
        )
        self._entities.append(lambda: self.destroy_lifecycle_publisher(publisher))
        return publisher

    def _subscribe(
        self, kind: Any, topic: str, callback: Callable[[Any], None], qos: QoSProfile
    ) -> None:
        subscription = self.create_subscription(kind, topic, callback, qos)
        self._entities.append(lambda: self.destroy_subscription(subscription))

    def activate(self) -> None:
        self._active = True
        self._ticks = 0
        self._on_timer()

    def leave(self) -> Callable[[], bool]:
        """Stop the base. A busy subscriber may miss a zero whose publisher ends right after it."""
        if not self._active:
            return lambda: True
        self.deactivate()
        end_s = time.monotonic() + LEAVE_S

        def has_left() -> bool:
            self._velocities.send(Twist())
            return time.monotonic() > end_s

        return has_left

    def deactivate(self) -> None:
        self._halt_base()
        self._active = False

    def release(self) -> None:
        while self._entities:
            self._entities.pop()()
        self._gate = None
        self._floor = None
        self._rules = None

    # -- input -------------------------------------------------------------------------------------

    def _on_velocity(self, message: Twist | TwistStamped) -> None:
        assert self._gate is not None
        self._gate.command(*_speeds(twist_of(message)), _now_ms())
        if self._rules:
            self._rules.limit(twist_of(message))
        if self._closed_reason():
            self._halt_if_closed()
        elif self._active:
            if self._floor:
                self._floor.limit(twist_of(message))
            self._velocities.send(message)

    def _on_odometry(self, message: Odometry) -> None:
        assert self._gate is not None
        at = message.pose.pose.position
        turn = message.pose.pose.orientation
        pose = at.x, at.y, at.z, turn.x, turn.y, turn.z, turn.w
        stamp_ms = message.header.stamp.sec * MS_PER_S + message.header.stamp.nanosec // MILLISECOND
        self._gate.measure(*_speeds(message.twist.twist), _now_ms(), pose, stamp_ms)
        if self._floor:
            self._floor.on_odometry(message.twist.twist)

    def _on_hold(self, message: String) -> None:
        assert self._gate is not None
        self._gate.hold(message.data, _now_ms())
        self._halt_if_closed()

    def _on_order(self, message: StopState) -> None:
        assert self._gate is not None
        order = GateOrder(message.held, message.incarnation, message.hold)
        changed = order != self._gate.order
        self._gate.obey(order, _now_ms())
        self._order_reason = (message.reason or 'stop_state says so') if message.held else ''
        if changed:
            self._halt_if_closed()
            self._publish_state()

    # -- the gate ---------------------------------------------------------------------------------

    def _fault_reason(self) -> str:
        """Return the fault for which the gate closed itself, or '' if there is none."""
        assert self._gate is not None
        fault = self._bypass or self._velocities.broken or self._gate.fault(_now_ms())
        fault = fault or (self._floor.fault() if self._floor else '')
        return fault or (self._rules.fault() if self._rules else '')

    def _closed_reason(self) -> str:
        """Return why the gate is closed, or '' if it is open."""
        return self._fault_reason() or self._order_reason

    def _halt_if_closed(self) -> None:
        """Hold the robot while the gate is closed, and log changes of the reason."""
        reason = self._closed_reason()
        if reason:
            self._halt_base()
        if reason != self._told and self._active:
            self._told = reason
            if self._bypass or self._velocities.broken:
                self.get_logger().error(f'the robot is held: {reason}')
            elif reason:
                self.get_logger().warning(f'the robot is held: {reason}')
            else:
                self.get_logger().info('the robot may move')

    def _halt_base(self) -> None:
        if self._rules:
            self._rules.on_halt()
        if self._floor:
            self._floor.limit(Twist())
        if self._active:
            self._velocities.send(Twist())

    def _on_timer(self) -> None:
        if not self._active:
            return
        if not self._ticks % FOLLOW_TICKS:
            self._update_message_types()
            self._check_side_inputs()
        if self._gate is not None and self._gate.input_ended(_now_ms()):
            self._halt_base()
        self._recheck_rules()
        if (
            self._floor
            and not self._closed_reason()
            and (slower := self._floor.recheck()) is not None
        ):
            self._velocities.send(slower)
        self._ticks += 1
        if self._ticks % 2:
            self._bypass = self._velocities.describe_bypass()
            self._publish_state()
        self._halt_if_closed()

    def _recheck_rules(self) -> None:
        if self._rules is None:
            return
        self._rules.locate()
        if not self._closed_reason() and (slower := self._rules.recheck()) is not None:
            if self._floor:
                self._floor.limit(slower)
            self._velocities.send(slower)

    def _publish_state(self) -> None:
        if self._active and self._gate is not None:
            order = self._gate.order
            motion = self._gate.motion(_now_ms())
            if motion is Motion.AT_REST and (self._bypass or self._side_inputs):
                # AT_REST promises that the robot stays at rest, which the gate cannot enforce now.
                motion = Motion.UNKNOWN
            self._holds.publish(String(data=self._fault_reason()))
            self._states.publish(
                GateState(
                    incarnation=order.incarnation,
                    hold=order.hold,
                    motion=int(motion),
                    silence=self._silence,
                )
            )

    def _check_side_inputs(self) -> None:
        found = self._velocities.describe_side_inputs()
        if found and found != self._side_inputs:
            self.get_logger().warning(
                f'a stop cannot keep the robot at rest: {found}. '
                'Route these velocities through the gate; see docs/stop.md'
            )
        self._side_inputs = found

    def _update_message_types(self) -> None:
        known = self._velocities.mismatches
        self._velocities.update_message_types()
        for mismatch in self._velocities.mismatches:
            if mismatch not in known:
                self.get_logger().error(f'velocity commands are lost: {mismatch}')


def _speeds(twist: Twist) -> tuple[float, float]:
    """Return the linear speed in m/s and the angular speed in rad/s."""
    linear = twist.linear
    angular = twist.angular
    return math.hypot(linear.x, linear.y, linear.z), math.hypot(angular.x, angular.y, angular.z)


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000


def main(arguments: Sequence[str] | None = None) -> int:
    """Run velocity_gate; returns the exit code."""
    return node_main(
        VelocityGateNode, 'velocity_gate', __doc__, VELOCITY_GATE_PARAMETERS, arguments
    )


if __name__ == '__main__':
    sys.exit(main())
