"""sim_node as a real process: it has the topics of Gazebo's bridge, and can be paused."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from importlib.util import find_spec
import math
from pathlib import Path
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import PoseStamped, PoseWithCovarianceStamped, Twist, TwistStamped
from lifecycle_msgs.msg import Transition
from nav2_msgs.action import FollowPath, NavigateToPose
from nav_msgs.msg import OccupancyGrid, Odometry
from nav_msgs.msg import Path as Plan
import pytest
from rclpy.action import ActionClient
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import CameraInfo, Image, LaserScan
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.sim_world import start_world
from swarm_testing.swarm_processes import shared_processes
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.managed import EXIT_CONFIGURATION
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.simulation.gazebo.bridge_config import RAW_CLOCK, expand

pytestmark = pytest.mark.skipif(find_spec('mujoco') is None, reason='needs the extra `sim`')

# Two robots facing along x, each with 2 m of free space ahead.
STARTS = [1.0, 1.0, 0.0, 7.0, 6.5, 0.0]


def start(processes: ProcessGroup, **parameters: Any) -> Process:
    values = {'robots': ['a', 'b'], 'starts': STARTS, 'namespaces': ['/a', '/team/b'], **parameters}
    return start_world(processes, values)


def wait_until_matched(probe: NodeProbe, *clients: ActionClient) -> None:
    """Wait until both sides have matched; a response to a newer client confirms the older ones."""
    probe.wait_for(lambda: all(each.server_is_ready() for each in clients))
    probe.state('/sim_node')


def test_sim_node_offers_gazebo_bridge_topics_and_simulates_motion_and_cameras(
    processes: ProcessGroup, repository: Path
) -> None:
    start(processes, real_time_factor=4.0)
    with NodeProbe('/') as probe:
        clock = probe.collect(Clock, '/clock', qos_profile_sensor_data)
        odometry = probe.collect(Odometry, '/a/odom')
        still = probe.collect(Odometry, '/team/b/odom')
        scans = probe.collect(LaserScan, '/a/scan', qos_profile_sensor_data)
        drive = probe.publisher(Twist, '/a/cmd_vel')
        try:
            images = probe.collect(Image, '/team/b/camera/image_raw', qos_profile_sensor_data)
            infos = probe.collect(CameraInfo, '/team/b/camera/camera_info')
            everything = (clock, odometry, still, scans, images, infos)
            probe.wait_for(lambda: all(everything))
        except AssertionError:
            if any('cannot render' in each.output for each in processes.processes):
                pytest.skip('nothing renders here')
            raise
        probe.wait_for_subscriber(drive)
        ahead = scans[-1].ranges[180]
        command = Twist()
        # Drive slowly, so that the robot stays clear of the wall even if this process stalls.
        command.linear.x = 0.1
        # The world may not have matched this publisher yet.
        probe.wait_for(lambda: drive.publish(command) or odometry[-1].pose.pose.position.x > 0.5)
        probe.wait_for(lambda: scans[-1].ranges[180] < ahead - 0.4)
        command.linear.x = float('nan')
        world = processes.processes[0]
        probe.wait_for(lambda: drive.publish(command) or 'of a is not finite' in world.output)
        assert 'cmd_vel of a is not finite' in world.output
        at = odometry[-1].pose.pose.position.x
        probe.wait_for(lambda: odometry[-1].pose.pose.position.x > at + 0.1)
        where = still[-1].pose.pose.position
        assert abs(where.x) < 0.02 and abs(where.y) < 0.02
        assert odometry[-1].header.frame_id == 'a/odom'
        assert odometry[-1].child_frame_id == 'a/base_link'
        image = images[-1]
        assert (image.width, image.height, len(image.data)) == (64, 48, 64 * 48 * 3)
        assert len(set(image.data)) > 10
        stamps = [each.clock.sec + each.clock.nanosec * 1e-9 for each in clock]
        assert stamps == sorted(stamps) and stamps[0] > 0.0
        # sim_node publishes exactly the topics that the bridge would.
        template = (repository / 'launch' / 'gazebo_bridge.yaml').read_text()
        entries = expand(template, ['/a', '/team/b'], {})
        wanted = {
            (entry['ros_topic_name'].replace(RAW_CLOCK, '/clock'), entry['ros_type_name'])
            for entry in entries
            if entry['direction'] == 'GZ_TO_ROS'
        }
        node = probe.node
        probe.wait_for(lambda: ('sim_node', '/') in node.get_node_names_and_namespaces())
        found = {
            (topic, kinds[0])
            for topic, kinds in node.get_publisher_names_and_types_by_node('sim_node', '/')
        }
        # In Gazebo, gazebo_node publishes this.
        found.discard(('/tf_static', 'tf2_msgs/msg/TFMessage'))
        own = {'diagnostic_msgs', 'lifecycle_msgs', 'rcl_interfaces', 'swarm_consensus'}
        assert wanted == {each for each in found if each[1].split('/')[0] not in own}
        heard = node.get_subscriber_names_and_types_by_node('sim_node', '/')
        assert {topic for topic, kinds in heard if kinds == ['geometry_msgs/msg/Twist']} == {
            entry['ros_topic_name'] for entry in entries if entry['direction'] == 'ROS_TO_GZ'
        }


def test_sim_node_publishes_floor_plan_poses_and_routes(processes: ProcessGroup) -> None:
    start(processes, map_frame='map', navigator='cmd_vel', camera_rate=0.0)
    with NodeProbe('/') as probe:
        floors = probe.collect(OccupancyGrid, '/floor_plan', latched_qos(1))
        poses = probe.collect(PoseWithCovarianceStamped, '/team/b/pose', latched_qos(1))
        plans = probe.collect(Plan, '/a/plan')
        navigator = ActionClient(probe.node, NavigateToPose, '/a/navigate_to_pose')
        goal = NavigateToPose.Goal()
        goal.pose.header.frame_id = 'map'
        goal.pose.pose.position.x, goal.pose.pose.position.y = 9.0, 1.0
        wait_until_matched(probe, navigator)
        probe.wait_for(navigator.send_goal_async(goal).done)
        probe.wait_for(lambda: floors and poses and plans)
        info, place = floors[0].info, poses[0].pose.pose.position
        route = [(each.pose.position.x, each.pose.position.y) for each in plans[0].poses]

        def cell(x: float, y: float) -> int:
            return floors[0].data[int(y / info.resolution) * info.width + int(x / info.resolution)]

        assert (place.x, place.y) == pytest.approx((7.0, 6.5), abs=0.05)
        # The route leads around the wall between start and goal.
        assert cell(4.45, 1.0) == 100 and not any(cell(*each) for each in route)
        assert route[-1] == (9.0, 1.0) and max(y for _, y in route) > 2.2


def test_navigator_feeds_the_gate_and_can_be_deactivated(processes: ProcessGroup) -> None:
    start(processes, navigator='cmd_vel_in', camera_rate=0.0)
    with NodeProbe('/a') as probe:
        commands, feedback = probe.collect(TwistStamped, 'cmd_vel_in'), []
        navigator = ActionClient(probe.node, NavigateToPose, 'navigate_to_pose')
        goal = NavigateToPose.Goal()
        goal.pose.pose.position.x, goal.pose.pose.position.y = 9.0, 1.0
        wait_until_matched(probe, navigator)
        for _ in range(2):
            sent = navigator.send_goal_async(goal, feedback.append)
            probe.wait_for(sent.done)
            result = sent.result().get_result_async()
            probe.wait_for(lambda: commands and feedback)
            assert probe.change_state('/a/bt_navigator', Transition.TRANSITION_DEACTIVATE)
            rejected = navigator.send_goal_async(goal)
            probe.wait_for(result.done)
            probe.wait_for(rejected.done)
            assert (result.result().status, result.result().result.error_code) == (6, 0)
            assert not rejected.result().accepted
            assert probe.change_state('/a/bt_navigator', Transition.TRANSITION_ACTIVATE)
            feedback.clear()


def test_mppi_follows_a_path_by_the_estimate_of_amcl(processes: ProcessGroup) -> None:
    start(
        processes,
        starts=[1.0, 1.0, 0.0, 7.0, 6.5, 3.0],
        map_frame='map',
        navigator='cmd_vel',
        camera_rate=0.0,
        localization='amcl',
        controller='mppi',
    )
    with NodeProbe('/team/b') as probe:
        updates = probe.collect(PoseWithCovarianceStamped, 'amcl_pose', latched_qos(1))
        true_poses = probe.collect(PoseWithCovarianceStamped, 'pose', latched_qos(1))
        resting = probe.collect(PoseWithCovarianceStamped, '/a/amcl_pose', latched_qos(1))
        commands = probe.collect(Twist, 'cmd_vel')
        transforms = probe.collect(TFMessage, '/tf')
        frames = TransformBuffer()
        subscribe = partial(probe.node.create_subscription, raw=True)
        feed_transforms(frames, subscribe, Problems(), lambda _: None)
        controller = ActionClient(probe.node, FollowPath, 'follow_path')

        def now_ns() -> int:
            return frames.newest_ns(['b/base_link']) or 0

        wait_until_matched(probe, controller)
        probe.wait_for(lambda: updates and resting and transforms)
        # A lookup at the present time works only from the stamp of the first transform.
        valid_ns = probe.wait_for(lambda: frames.newest_ns(['b/odom']))
        probe.wait_for(lambda: now_ns() > valid_ns)
        assert not updates[0].pose.covariance.any()

        # The robot faces away from the path, so MPPI starts backwards.
        goal = FollowPath.Goal()
        goal.path.header.frame_id = 'map'
        for step in range(13):
            pose = PoseStamped()
            pose.pose.position.x = 7.0 + 0.1 * step
            pose.pose.position.y = 6.5
            goal.path.poses.append(pose)
        result = probe.wait_for(controller.send_goal_async(goal).result).get_result_async()
        probe.wait_for(result.done)
        assert (result.result().status, result.result().result.error_code) == (4, 0)
        assert min(each.linear.x for each in commands) < -0.1

        def estimate(stamp_ns: int) -> list[float]:
            return frames.lookup('map', 'b/base_link', stamp_ns).translation[:2].tolist()

        def error_m(true: PoseWithCovarianceStamped) -> float:
            stamp = true.header.stamp
            place = true.pose.pose.position
            return math.dist(estimate(stamp.sec * SECOND + stamp.nanosec), (place.x, place.y))

        # The robot comes to rest, and a lookup gets the last update.
        settled_ns = now_ns() + 2 * SECOND
        probe.wait_for(lambda: now_ns() > settled_ns)
        assert math.dist(estimate(now_ns()), (8.2, 6.5)) < 0.3
        # The error wanders, so a single pose may have none.
        errors_m = [error_m(each) for each in true_poses if each.pose.covariance[0] > 0.2**2]
        assert 0.02 < max(errors_m) < 0.5
        assert true_poses[-1].pose.covariance[0] == updates[-1].pose.covariance[0] > 0.2**2
        assert len(resting) == 1
        stamps = [
            {each.child_frame_id: each.header.stamp for each in message.transforms}
            for message in transforms
        ]
        ahead = [(each['b/base_link'], each['b/odom']) for each in stamps if 'b/odom' in each]
        assert 0 < len(ahead) < len(stamps)
        assert all((now.sec + 1, now.nanosec) == (then.sec, then.nanosec) for now, then in ahead)


def test_sim_time_pauses_while_inactive_and_follows_the_speed_parameter(
    processes: ProcessGroup,
) -> None:
    start(processes, camera_rate=0.0, real_time_factor=2.0)
    with NodeProbe('/') as probe:
        clock = probe.collect(Clock, '/clock', qos_profile_sensor_data)
        reports = probe.collect(DiagnosticArray, '/diagnostics')

        def said() -> str:
            of_world = [s for each in reports for s in each.status if 'simulation' in s.name]
            return str(of_world[-1].message) if of_world else ''

        probe.wait_for(lambda: len(clock) > 50)
        assert probe.change_state('/sim_node', Transition.TRANSITION_DEACTIVATE)

        def quiet() -> bool:
            heard = len(clock)
            probe.turn(0.2)
            return len(clock) == heard

        # Drain the messages that are still in flight.
        probe.wait_for(quiet)
        seen, last = len(clock), clock[-1].clock
        probe.turn(0.5)
        assert len(clock) == seen
        answer = probe.set_parameter('/sim_node', 'real_time_factor', 8.0)
        assert answer.successful, answer.reason
        refused = probe.set_parameter('/sim_node', 'seed', 4)
        assert not refused.successful and 'seed cannot change' in refused.reason
        assert probe.change_state('/sim_node', Transition.TRANSITION_ACTIVATE)
        probe.wait_for(lambda: len(clock) > seen)
        # The clock resumes where it stopped instead of restarting.
        first = clock[seen].clock
        assert (first.sec, first.nanosec) > (last.sec, last.nanosec)
        probe.wait_for(lambda: said() and float(said().split()[0]) > 2.5)
        # Cleanup and configure restart the clock from zero.
        before = probe.wait_for(lambda: max(0, clock[-1].clock.sec - 2))
        # The new clock must not pass `before` until its publisher is matched.
        assert probe.set_parameter('/sim_node', 'real_time_factor', 0.05).successful
        heard = len(clock)
        for transition in ('DEACTIVATE', 'CLEANUP', 'CONFIGURE', 'ACTIVATE'):
            assert probe.change_state('/sim_node', getattr(Transition, f'TRANSITION_{transition}'))
        probe.wait_for(lambda: any(each.clock.sec < before for each in clock[heard:]))


def test_missing_mujoco_gives_an_install_hint(processes: ProcessGroup, tmp_path: Path) -> None:
    (tmp_path / 'mujoco.py').write_text("raise ImportError('no', name='mujoco')\n")
    environment = dict(processes.environment or {})
    path = [str(tmp_path), environment.get('PYTHONPATH', '')]
    processes.environment = environment | {'PYTHONPATH': ':'.join(filter(None, path))}
    process = start(processes)
    assert process.wait() == EXIT_CONFIGURATION
    assert 'cannot start: nothing can be simulated here: mujoco is missing' in process.output
    assert '-m pip install mujoco' in process.output
    assert 'Traceback' not in process.output


@pytest.mark.parametrize(
    ('parameters', 'problem'),
    [
        ({'starts': [1.0, 1.0, 0.0, 4.45, 1.0, 0.0]}, 'b begins at 4.45, 1, within 0.2 m of a'),
        ({'localization': 'amcl'}, 'localization is amcl, which needs a map_frame'),
    ],
    ids=['starts', 'amcl'],
)
def test_invalid_sim_parameters_exit_with_a_configuration_error(
    processes: ProcessGroup, parameters: dict[str, Any], problem: str
) -> None:
    process = start(processes, camera_rate=0.0, **parameters)
    assert process.wait() == EXIT_CONFIGURATION
    assert problem in process.output


# -- on one world; these come last, since it runs until the module ends ----------------------------


@pytest.fixture(scope='module')
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Process]:
    """A sim_node. One test drives robot a, and another sends goals to robot b."""
    with shared_processes(tmp_path_factory.mktemp('world')) as group:
        yield start(
            group, map_frame='map', navigator='cmd_vel_in', camera_rate=0.0, real_time_factor=4.0
        )


def test_follow_path_drives_and_the_last_caller_wins(world: Process) -> None:
    with NodeProbe('/team/b') as probe:
        commands, feedback = probe.collect(TwistStamped, 'cmd_vel_in'), []
        controller = ActionClient(probe.node, FollowPath, 'follow_path')
        navigator = ActionClient(probe.node, NavigateToPose, 'navigate_to_pose')

        def send(client, goal):
            accepted = probe.wait_for(client.send_goal_async(goal, feedback.append).result)
            return accepted.get_result_async()

        def follow(steps, frame='map', **ids):
            goal = FollowPath.Goal(**ids)
            goal.path.header.frame_id = frame
            goal.path.poses = [PoseStamped() for _ in range(steps)]
            for step, each in enumerate(goal.path.poses):
                each.pose.position.x, each.pose.position.y = 7.0 + 0.1 * step, 6.5
            return send(controller, goal)

        def end(result):
            probe.wait_for(result.done)
            return result.result().status, result.result().result.error_code

        far = NavigateToPose.Goal()
        far.pose.header.frame_id = 'map'
        far.pose.pose.position.x, far.pose.pose.position.y = 9.0, 1.0
        wait_until_matched(probe, controller, navigator)
        navigating = send(navigator, far)
        assert end(follow(0)) == (6, 103)
        assert end(navigating) == (6, 0)
        assert end(follow(9, 'elsewhere')) == (6, 102)
        assert end(follow(9, controller_id='other')) == (6, 101)
        feedback.clear()
        # No base subscribes to the commands, so the robot makes no progress.
        assert end(follow(9)) == (6, 105)
        probe.wait_for(lambda: commands and any(hasattr(x.feedback, 'speed') for x in feedback))


def test_base_accepts_both_types_of_velocity(world: Process) -> None:
    with NodeProbe('/') as probe:
        odometry = probe.collect(Odometry, '/a/odom')
        stamped, plain = TwistStamped(), Twist()
        stamped.twist.angular.z, plain.angular.z = 1.0, -1.0
        for command, sign in ((stamped, 1), (plain, -1)):
            with NodeProbe('/a') as driver:
                wheels = driver.publisher(type(command), 'cmd_vel')
                driver.wait_for_subscriber(wheels)
                deadline = time.monotonic() + WAIT_S
                while not (odometry and sign * odometry[-1].twist.twist.angular.z > 0.5):
                    assert time.monotonic() < deadline, f'the base ignores {command}'
                    wheels.publish(command)
                    probe.turn(0.1)


def test_late_subscriber_receives_static_sensor_transforms(world: Process) -> None:
    with NodeProbe('/') as probe:
        clock = probe.collect(Clock, '/clock', qos_profile_sensor_data)
        probe.wait_for(lambda: clock)
        latched = QoSProfile(depth=10, durability=DurabilityPolicy.TRANSIENT_LOCAL)
        told = probe.collect(TFMessage, '/tf_static', latched)
        probe.wait_for(lambda: told)
        frames = [(each.header.frame_id, each.child_frame_id) for each in told[0].transforms]
        assert frames == [
            (f'{robot}/{parent}', f'{robot}/{child}')
            for robot in 'ab'
            for parent, child in (
                ('base_link', 'lidar'),
                ('base_link', 'camera'),
                ('camera', 'camera_optical'),
            )
        ]
