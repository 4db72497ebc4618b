"""`swarm sim --gazebo` with the real server, bridge and nodes."""

import asyncio
import itertools
import math
import os
from pathlib import Path
import re
import shutil
import signal

from geometry_msgs.msg import PoseWithCovarianceStamped, Twist
from nav_msgs.msg import Odometry
from PIL import Image as Gif
import pytest
from rclpy.qos import qos_profile_sensor_data
from rosgraph_msgs.msg import Clock
from sensor_msgs.msg import Image
from swarm_testing import gazebo
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.readme import readme_command, recipe

from swarm_consensus.client import Status, SwarmClient, TaskStatus
from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.ros.node.simulated_radio import LINKS_QOS
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.msg import RadioLinks
from swarm_consensus.simulation.embedded.arena import draw

# The robot starts in front of the one object, a crate.
SEED, START = 22, (3.0, 1.0, 1.4)
HEAD = 'swarm: depot\nstorage: {folder: state}\nnetwork: {transport: udp}\n'
RATES = 'camera_rate: 2, scan_rate: 5, clock_rate: 25'


def seconds(stamp):
    return stamp.sec + stamp.nanosec / 1e9


def place(odometry):
    return odometry.pose.pose.position.x, odometry.pose.pose.position.y


async def objects():
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm:
        found = await swarm.objects()
        return found.objects if found else ()


async def carry_out(name, x, y):
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm, asyncio.timeout(WAIT_S):
        await swarm.tasks.add(name, x, y, timeout=60.0)
        while True:
            for task in (await swarm.tasks.list(prefix=name, ended=True)).tasks:
                if task.status.ended:
                    return task.status
            await asyncio.sleep(0.3)


def test_gazebo_robot_finds_an_object_and_drives_to_it(processes, tmp_path):
    file = tmp_path / 'swarm.yaml'
    simulation = f'seed: {SEED}, objects: 1, starts: {list(START)}, {RATES}'
    file.write_text(f'{HEAD}robots: 1\nsimulation: {{{simulation}}}\n')
    (crate,) = draw(SEED, ('robot_1',), 1, [START]).things
    there = crate.x_m, crate.y_m
    run = gazebo.start(processes, file, '--tasks')
    with NodeProbe('/') as probe:
        truth = probe.collect(Odometry, '/robot_1/ground_truth')
        clock = probe.collect(Clock, '/clock', qos_profile_sensor_data)
        probe.wait_for(lambda: 'robot_1 drives to object_' in run.output)
        found = [each for each in asyncio.run(objects()) if each.label == 'crate']
        assert any(math.dist(each.position[:2], there) < 0.15 for each in found)
        probe.wait_for(lambda: 'robot_1 has visited object_' in run.output)
    assert min(math.dist(place(each), there) for each in truth) < 1.0 < math.dist(START[:2], there)
    assert 1 < len(clock) <= 25 * seconds(clock[-1].clock) + 1
    assert run.interrupt() == 0
    assert 'frame_id' not in run.output and 'Traceback' not in run.output


@pytest.mark.soak
def test_custom_gazebo_world_handles_wheel_slip_reset_and_crashes(processes, tmp_path, repository):
    world = shutil.copy(repository / 'worlds' / 'search.sdf', tmp_path / 'my world.sdf')
    file = tmp_path / 'swarm.yaml'
    simulation = f'seed: 4, starts: [0, -0.5, 1.57], {RATES}'
    file.write_text(f'{HEAD}robots: 1\nworker: nav2\nsimulation: {{{simulation}}}\n')
    run = gazebo.start(processes, file, '--world', world)
    run.wait_for_output('simulation.seed has no effect with the world')
    with NodeProbe('/') as probe:
        truth = probe.collect(Odometry, '/robot_1/ground_truth')
        wheels = probe.collect(Odometry, '/robot_1/odom')
        links = probe.collect(RadioLinks, '/radio_links', LINKS_QOS)
        frames = TransformBuffer()
        subscribe = lambda *arguments: probe.node.create_subscription(*arguments, raw=True)
        feed_transforms(frames, subscribe, Problems(), lambda _: None)
        command = probe.publisher(Twist, '/robot_1/cmd_vel')
        probe.wait_for(lambda: truth and wheels and links and 'ready after' in run.output)

        def drive(speed, until):
            twist = Twist()
            twist.linear.x = speed
            probe.wait_for(lambda: command.publish(twist) or until())

        # Drive backwards into the inner wall, where the wheels slip.
        drive(math.nan, lambda: 'the velocity is not finite' in run.output)
        drive(-50.0, lambda: place(wheels[-1])[0] < -2.5)
        drive(0.0, lambda: all(abs(each.twist.twist.linear.x) < 1e-3 for each in wheels[-20:]))
        # The gate holds a robot while another node publishes to its base.
        probe.node.destroy_publisher(command)
        speeds = [(seconds(each.header.stamp), each.twist.twist.linear.x) for each in wheels]
        assert min(speed for _, speed in speeds) == pytest.approx(-0.8, abs=0.02)
        assert max(abs(b - a) / (t - s) for (s, a), (t, b) in itertools.pairwise(speeds)) < 2.2
        stamp_ns = round(seconds(truth[-10].header.stamp) * 1e9)
        localized = frames.lookup('map', 'robot_1/base_link', stamp_ns).translation[:2]
        assert math.dist(localized, place(truth[-10])) < 0.01 and -1.6 < localized[1] < -1.2

        def camera_is_subscribed():
            info = gazebo.gz('topic', '-i', '-t', '/robot_1/camera/image_raw', run=run)
            return 'Subscribers [' in info

        assert not camera_is_subscribed()
        images = probe.collect(Image, '/robot_1/camera/image_raw')
        probe.wait_for(lambda: images and camera_is_subscribed())
        assert (images[0].width, images[0].header.frame_id) == (160, 'robot_1/camera_optical')

        types = '--reqtype', 'gz.msgs.WorldControl', '--reptype', 'gz.msgs.Boolean'
        request = '--timeout', '30000', '--req', 'reset: {all: true}'
        gazebo.gz('service', '-s', '/world/search/control', *types, *request, run=run)
        probe.wait_for(lambda: 'the world was reset' in run.output)
        probe.wait_for(lambda: math.dist(place(truth[-1]), (0.0, -0.5)) < 0.02)

        os.kill(gazebo.pids(run, 'gazebo_bridge')[0], signal.SIGKILL)
        probe.wait_for(lambda: len(gazebo.pids(run, 'gazebo_bridge')) == 2)
        images.clear()
        probe.wait_for(lambda: len(images) > 2)
        assert asyncio.run(carry_out('behind_the_wall', -0.8, -2.5)) is TaskStatus.DONE
        probe.wait_for(lambda: math.dist(place(truth[-1]), (-0.8, -2.5)) < 0.3)
    os.kill(gazebo.pids(run, 'gazebo')[0], signal.SIGKILL)
    assert run.wait() == 1 and 'gazebo died (SIGKILL); not restarted' in run.output


@pytest.mark.soak
def test_amcl_in_gazebo_updates_after_motion_and_restarts_with_the_world(
    processes, tmp_path, repository
):
    file = tmp_path / 'swarm.yaml'
    simulation = f'localization: amcl, map_frame: map, starts: [0, -0.5, 1.57], {RATES}'
    file.write_text(f'{HEAD}robots: 1\nsimulation: {{{simulation}}}\n')
    run = gazebo.start(processes, file, '--world', repository / 'worlds' / 'search.sdf')
    with NodeProbe('/robot_1') as probe:
        updates = probe.collect(PoseWithCovarianceStamped, 'amcl_pose', latched_qos(1))
        frames = TransformBuffer()
        subscribe = lambda *arguments: probe.node.create_subscription(*arguments, raw=True)
        feed_transforms(frames, subscribe, Problems(), lambda _: None)
        command = probe.publisher(Twist, 'cmd_vel')

        def ahead_s():
            odometry_ns = frames.newest_ns(['robot_1/base_link'])
            correction_ns = frames.newest_ns(['robot_1/odom'])
            return (correction_ns - odometry_ns) / 1e9 if odometry_ns and correction_ns else 0.0

        probe.wait_for(lambda: updates and ahead_s() > 0.5)
        assert [each.pose.covariance[0] for each in updates] == [0.0]
        turn = Twist()
        turn.angular.z = 0.5
        probe.wait_for(lambda: command.publish(turn) or updates[-1].pose.covariance[0] > 0.2**2)
        assert 0.001 < math.dist(place(updates[-1]), (0.0, -0.5)) < 0.5
        command.publish(Twist())

        updates.clear()
        types = '--reqtype', 'gz.msgs.WorldControl', '--reptype', 'gz.msgs.Boolean'
        request = '--timeout', '30000', '--req', 'reset: {all: true}'
        gazebo.gz('service', '-s', '/world/search/control', *types, *request, run=run)
        probe.wait_for(lambda: any(each.pose.covariance[0] == 0.0 for each in updates))
    assert run.interrupt() == 0
    assert 'Traceback' not in run.output


# The objects of worlds/search.sdf.
REAL = [(2.2, 1.4), (-1.9, 2.3), (2.6, -2.1), (-2.7, -1.6), (0.4, 3.2)]


@pytest.mark.soak
def test_repeated_false_detections_are_not_decided_as_objects(processes, tmp_path, repository):
    """The detector is that of release 0.2.0, which mistakes floor and walls for objects."""
    shutil.copy(Path(__file__).with_name('poor_detector.onnx'), tmp_path / 'poor.onnx')
    file = tmp_path / 'swarm.yaml'
    file.write_text(
        f'{HEAD}robots: 3\nconsensus: {{objects: true, election_ticks: 60}}\n'
        'inference:\n'
        '- {task: detection, model: poor.onnx, topic: camera/image_raw, places: depth}\n'
        'simulation: {map_frame: map, camera_rate: 3, scan_rate: 1, clock_rate: 25}\n'
    )
    run = gazebo.start(processes, file, '--world', repository / 'worlds' / 'search.sdf')
    with NodeProbe('/') as probe:
        clock = probe.collect(Clock, '/clock', qos_profile_sensor_data)
        commands = [probe.publisher(Twist, f'/robot_{number}/cmd_vel') for number in (1, 2, 3)]
        probe.wait_for(lambda: clock and 'ready after' in run.output)
        turn = Twist()
        turn.angular.z = 0.4
        end_s = seconds(clock[-1].clock) + 2 * math.tau / turn.angular.z
        while seconds(clock[-1].clock) < end_s:
            next_s = seconds(clock[-1].clock) + 0.5
            for each in commands:
                each.publish(turn)
            probe.wait_for(lambda next_s=next_s: seconds(clock[-1].clock) > next_s)
        found = asyncio.run(objects())
    false = [each for each in found if min(math.dist(each.position[:2], at) for at in REAL) > 0.3]
    decided = [each for each in false if each.status is Status.DECIDED]
    assert len(decided) <= 3 < len(false), decided


def score(run, row):
    """Return the numbers in a row of the search's table."""
    return map(int, re.findall(r'\d+', re.search(f'{row}(.*%.*)', run.output)[1]))


@pytest.mark.alone
def test_the_search_demo_reports_its_result_at_a_time_limit(processes, tmp_path):
    gazebo.require()
    demo = recipe(readme_command('make demo-gazebo'))
    options = ['--robots', '2', '--seconds', '12', '--animation', str(tmp_path / 'search.gif')]
    run = processes.start([*demo, *options], 'swarm sim')
    assert run.wait(2 * WAIT_S) == 1
    assert 'the search did not finish within 12 s' in run.output
    time_s, seen, *_ = score(run, 'swarm of 2')
    assert time_s >= 12 and 0 < seen < 80
    assert 'of 2 robots have the same map' in run.output
    # The demo holds back the logs of the nodes until it fails.
    assert run.output.index('did not finish') < run.output.index('[INFO]')
    assert not re.search('XMLPARSER|Traceback', run.output)
    assert Gif.open(tmp_path / 'search.gif').n_frames > 2


@pytest.mark.soak
@pytest.mark.alone
def test_the_search_finds_the_objects_although_the_leader_is_killed(processes, tmp_path):
    run = gazebo.start(processes, '--animation', tmp_path / 'search.gif')
    assert run.wait(7 * WAIT_S) == 0
    assert 'consensus_node died (SIGKILL)' in run.output
    time_s, seen, _, right, false = score(run, 'swarm of 3')
    alone_s, seen_alone, *_ = score(run, 'one robot')
    assert seen >= 80 and right >= 7 and false <= 1
    # One robot stops early only if it has finished.
    assert seen_alone >= (20 if alone_s >= time_s else 80)
    assert '3 of 3 robots have the same map' in run.output
    assert '[INFO]' not in run.output and 'all ended' not in run.output
    assert 'XMLPARSER' not in run.output
    assert Gif.open(tmp_path / 'search.gif').n_frames > 20
