"""The gate and the stop button over DDS, with peers of each type and QoS."""

from __future__ import annotations

import re
import sys
import time

from geometry_msgs.msg import Twist, TwistStamped
from nav_msgs.msg import Odometry
import pytest
import rclpy
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from std_msgs.msg import Bool, String
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.features.stop.node.velocity_topics import twist_of
from swarm_consensus.msg import GateState, HeldPath, RobotMotion, RoutePose, StopState, WorkerState
from swarm_consensus.srv import ReleaseStop
from swarm_consensus.views.live.listener import Listener

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
BEST_EFFORT = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)


@pytest.fixture
def robot(processes):
    with NodeProbe('/robot_1') as probe:
        yield probe


def start_gate(processes, *arguments: str):
    command = [
        sys.executable,
        '-m',
        'swarm_consensus.features.stop.node.velocity_gate',
        '--ros-args',
    ]
    return processes.start([*command, '-r', '__ns:=/robot_1', *arguments], 'gate')


def release(robot: NodeProbe, state: StopState) -> None:
    request = ReleaseStop.Request(stops=state.stops, all=True, timeout=WAIT_S)
    robot.call(ReleaseStop, 'release_stop', request, again=True)


@pytest.mark.parametrize(('sent', 'taken'), [(Twist, TwistStamped), (TwistStamped, Twist)])
def test_velocity_gate_converts_between_twist_message_types(processes, robot, sent, taken):
    """The gate converts message types, even with its input remapped to `cmd_vel`."""
    start_gate(processes, '-p', 'silence:=0.0', '-r', 'cmd_vel_in:=cmd_vel', '-r', 'cmd_vel:=base')
    robot.publisher(StopState, 'stop_state', LATCHED).publish(StopState(incarnation=1))
    controller, base = robot.publisher(sent, 'cmd_vel'), robot.collect(taken, 'base')
    message = sent()
    twist_of(message).linear.x = 0.5
    robot.wait_for(lambda: controller.publish(message) or base and twist_of(base[-1]).linear.x)
    assert taken is Twist or base[-1].header.stamp.sec


def test_gate_brakes_when_its_input_ends_and_holds_on_request(processes, robot):
    start_gate(processes, '-p', 'silence:=0.0')
    robot.publisher(StopState, 'stop_state', LATCHED).publish(StopState(incarnation=1))
    controller, base = robot.publisher(Twist, 'cmd_vel_in'), robot.collect(Twist, 'cmd_vel')
    hold, faults = robot.publisher(String, 'hold_motion'), robot.collect(String, 'gate_hold')
    message = Twist()
    message.linear.x = 0.5
    for _ in range(2):
        robot.wait_for(lambda: controller.publish(message) or base and base[-1].linear.x)
        robot.wait_for(lambda: not base[-1].linear.x)
        robot.wait_for(lambda: hold.publish(String(data='x')) or String(data='x') in faults[-1:])
        robot.wait_for(lambda: hold.publish(String()) or not faults[-1].data)


def test_gate_stops_a_runaway_on_its_held_floor_and_fails_closed(processes, robot):
    start_gate(processes, '-p', 'silence:=0.0', '-p', 'right_of_way:=true', '-p', 'latency:=0.5')
    stops = robot.publisher(StopState, 'stop_state', LATCHED)
    stops.publish(StopState(incarnation=1))
    base, faults = robot.collect(Twist, 'cmd_vel', 1), robot.collect(String, 'gate_hold')
    held = HeldPath(phase=HeldPath.DRIVING, x=[0.0, 1.0], y=[0.0, 0.0], leeway=0.25)
    pose, command, sent_s = RoutePose(x=0.7), Twist(), 0.0
    # The base ignores the turn rate; it tells a limited command from the zeros of a closed gate.
    command.linear.x, command.angular.z = 0.5, 0.001
    topics = {'held_path': held, 'route_pose': pose, 'cmd_vel_in': command}
    publishers = {name: robot.publisher(type(each), name) for name, each in topics.items()}

    def drive_until(condition, silent=''):
        def step():
            nonlocal sent_s
            if time.monotonic() < sent_s + 0.05:
                return False
            sent_s, output = time.monotonic(), base[-1] if base else None
            base.clear()
            # The base moves only on a new output, so a stalled process cannot make it overshoot.
            pose.x += 0.05 * output.linear.x if output else 0.0
            assert pose.x <= 1.25 or held.phase == HeldPath.MANUAL
            for name in topics.keys() - {silent}:
                publishers[name].publish(topics[name])
            return output is not None and faults and condition(output, faults[-1].data)

        robot.wait_for(step)

    def is_held(text, silent=''):
        drive_until(lambda output, fault: output == Twist() and text in fault, silent)

    drive_until(lambda output, _: pose.x > 1.1 and output.angular.z and not output.linear.x)
    is_held('no valid pose', silent='route_pose')
    is_held('no held path', silent='held_path')
    held.phase = HeldPath.CUT_OFF
    is_held('route state is too old')
    held.phase = HeldPath.MANUAL
    drive_until(lambda output, fault: pose.x > 1.5 and not fault, silent='route_pose')
    stops.publish(StopState(incarnation=1, hold=1, held=True))
    drive_until(lambda output, fault: output == Twist() and not fault)


def test_gate_reads_the_pose_and_reports_unknown_motion_when_bypassed(processes, robot):
    start_gate(processes)
    states, odometry = robot.collect(GateState, 'gate_state'), robot.publisher(Odometry, 'odom')
    message = Odometry()

    def reports(motion: int, step_m: float = 0.0) -> bool:
        message.pose.pose.position.x += step_m
        odometry.publish(message)
        return [each.motion for each in states[-5:]] == [motion] * 5

    robot.wait_for(lambda: reports(RobotMotion.AT_REST))
    robot.wait_for(lambda: reports(RobotMotion.STOPPING, 0.1))
    robot.publisher(Twist, 'cmd_vel')
    robot.wait_for(lambda: reports(RobotMotion.UNKNOWN))


@pytest.mark.parametrize('nav2_type', [Twist, TwistStamped])
@pytest.mark.parametrize('joystick_type', [Twist, TwistStamped])
def test_joystick_with_the_advised_remapping_works_beside_nav2(
    processes, robot, nav2_type, joystick_type
):
    start_gate(processes, '-p', 'silence:=0.0')
    stops = robot.publisher(StopState, 'stop_state', LATCHED)
    stops.publish(StopState(incarnation=1))
    nav2 = robot.publisher(nav2_type, 'cmd_vel_in')
    base = robot.collect(joystick_type, 'cmd_vel')
    faults = robot.collect(String, 'gate_hold')

    def drives(publisher, sent_mps, passed_mps):
        message = publisher.msg_type()
        twist_of(message).linear.x = sent_mps
        publisher.publish(message)
        return [twist_of(each).linear.x for each in base[-10:]] == [passed_mps] * 10

    robot.wait_for(lambda: drives(nav2, 0.5, 0.5))
    options = {'namespace': '/robot_1', 'context': robot.context}
    node = rclpy.create_node('joy', **options)
    node.create_publisher(joystick_type, 'cmd_vel', 1)
    advice = robot.wait_for(lambda: faults and re.search(r'/joy .* -r (\S+)', faults[-1].data))
    node.destroy_node()
    node = rclpy.create_node('joy', cli_args=['--ros-args', '-r', advice[1]], **options)
    joystick = node.create_publisher(joystick_type, 'cmd_vel', 1)
    assert (joystick.topic_name == nav2.topic_name) == (joystick_type is nav2_type)
    robot.wait_for(lambda: drives(joystick, 0.2, 0.2))
    robot.wait_for(lambda: drives(nav2, 0.5, 0.5))
    stops.publish(StopState(incarnation=1, hold=1, held=True))
    robot.wait_for(lambda: drives(joystick, 0.2, 0.0))
    node.destroy_node()


def test_rest_is_not_promised_while_a_multiplexer_behind_the_gate_has_a_joystick(processes, robot):
    gate = start_gate(processes)
    states = robot.collect(GateState, 'gate_state')
    odometry = robot.publisher(Odometry, 'odom')

    def reports(motion: int) -> bool:
        odometry.publish(Odometry())
        return [each.motion for each in states[-10:]] == [motion] * 10

    with NodeProbe('/robot_1', 'twist_mux') as mux, NodeProbe('/', 'simulator') as simulator:
        simulator.collect(Twist, 'robot_1/cmd_vel')
        simulator.collect(Twist, 'robot_2/cmd_vel')
        simulator.publisher(Twist, 'robot_2/cmd_vel')
        mux.collect(Twist, 'cmd_vel')
        mux.collect(Twist, 'joy_teleop/cmd_vel')
        joystick = robot.publisher(Twist, 'joy_teleop/cmd_vel')
        # Without an output, the node is only a recorder.
        robot.wait_for(lambda: reports(RobotMotion.AT_REST))
        mux.publisher(Twist, 'platform/cmd_vel')
        robot.wait_for(lambda: reports(RobotMotion.UNKNOWN))
        gate.wait_for_output('twist_mux also takes velocities from /robot_1/joy_teleop/cmd_vel')
        robot.node.destroy_publisher(joystick)
        robot.wait_for(lambda: reports(RobotMotion.AT_REST))


def test_gate_wiring_faults_are_reported_to_the_worker_and_the_views(processes, robot):
    RobotProcesses(processes, 1).start_all()
    start_gate(processes, '-p', 'message:=twist')
    states = robot.collect(StopState, 'stop_state', LATCHED)
    faults = {
        'also publishes on /robot_1/cmd_vel': lambda peer: peer.publisher(Twist, 'cmd_vel'),
        'as geometry_msgs/msg/TwistStamped': lambda peer: peer.collect(TwistStamped, 'cmd_vel'),
        'with incompatible QoS': lambda peer: peer.collect(Twist, 'cmd_vel', LATCHED),
        'as std_msgs/msg/String': lambda peer: peer.publisher(String, 'cmd_vel_in'),
    }
    with Listener() as listener:
        for text, cause in faults.items():
            with NodeProbe('/robot_1', 'peer') as peer:
                cause(peer)
                robot.wait_for(lambda text=text: states and text in states[-1].reason)
                assert states[-1].held
                robot.wait_for(lambda text=text: text in ''.join(listener.look().alarms))
            robot.wait_for(lambda: not (states[-1].held or listener.look().alarms))


def test_latched_stop_button_holds_from_startup_until_released(processes, robot):
    button = robot.publisher(Bool, 'stop_button', LATCHED)
    button.publish(Bool(data=True))
    # A second publisher with a weaker QoS must not hide the latched value.
    other = robot.publisher(Bool, 'stop_button', BEST_EFFORT)
    states = robot.collect(StopState, 'stop_state', LATCHED)
    robots = RobotProcesses(processes, 1)
    robots.start_all()
    robots.wait_for_quorum()
    first = robot.wait_for(lambda: states and states[-1].stops and states[-1])
    states.clear()
    release(robot, first)
    robot.wait_for(lambda: states and states[-1].stops != first.stops)
    assert all(state.held and state.stops for state in states)
    button.publish(Bool(data=False))
    robot.wait_for(lambda: release(robot, states[-1]) or not states[-1].stops)
    robot.wait_for(lambda: other.publish(Bool(data=True)) or states[-1].stops)


def test_stop_button_timeout_triggers_a_stop_and_the_worker_may_be_best_effort(processes, robot):
    states = robot.collect(StopState, 'stop_state', LATCHED)
    node = RobotProcesses(processes, 1, {'stop_button_timeout': 0.5}).start('robot_1')
    robot.wait_for(lambda: states and states[-1].held)
    button = robot.publisher(Bool, 'stop_button')

    def may_move() -> bool:
        button.publish(Bool(data=False))
        if states[-1].stops:
            # A busy machine has delayed the button.
            release(robot, states[-1])
        return not states[-1].held

    robot.wait_for(may_move)
    robot.wait_for(lambda: states[-1].stops)
    node.wait_for_output('stop_button has been silent for 0.5 s')
    robot.wait_for_subscriber(robot.publisher(WorkerState, 'worker', BEST_EFFORT))
