"""
Object map over real DDS: an object seen by one robot is in all maps under one ID, which survives a
full restart. Robots without a map frame localize themselves.
"""

from __future__ import annotations

import math
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile, qos_profile_sensor_data
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.cli.main import main
from swarm_consensus.client import SwarmClient
from swarm_consensus.core.base.geometry.rigid import Transform, matrix
from swarm_consensus.msg import ObjectMap
from swarm_consensus.views.live.listener import Listener

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)

# Distance in front of the robot, in m.
PLACES = {'cup': 2.0, 'jug': 4.0}


@pytest.mark.soak
def test_object_seen_by_one_robot_appears_in_all_maps(
    processes: ProcessGroup, ros_environment: dict[str, str], capsys: pytest.CaptureFixture[str]
) -> None:
    swarm = RobotProcesses(processes, 3, {'objects': True})
    swarm.start_all()
    with NodeProbe('/robot_1') as probe:
        tf = probe.publisher(TFMessage, '/tf')
        detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)
        maps: dict[str, list[Any]] = {
            robot: probe.collect(Detection3DArray, f'/{robot}/objects')
            for robot in ('robot_1', 'robot_2', 'robot_3')
        }
        for publisher in (tf, detections):
            probe.wait_for_subscriber(publisher)

        def all_have(*labels: str) -> bool:
            """Publish these detections at robot_1, and return whether all maps contain them."""
            stamp = probe.node.get_clock().now().to_msg()
            step = TransformStamped(child_frame_id='robot_1/base_link')
            step.header.frame_id, step.header.stamp = 'map', stamp
            step.transform.translation.x = 1.0
            tf.publish(TFMessage(transforms=[step]))
            message = Detection3DArray()
            for label in labels:
                found = ObjectHypothesisWithPose()
                found.hypothesis.class_id, found.hypothesis.score = label, 0.9
                found.pose.pose.position.x = PLACES[label]
                message.detections.append(Detection3D(results=[found]))
            message.header.frame_id, message.header.stamp = 'robot_1/base_link', stamp
            detections.publish(message)
            probe.turn(0.1)
            return all(told and len(told[-1].detections) == len(labels) for told in maps.values())

        assert probe.wait_for(lambda: all_have('cup'))
        newest = [told[-1] for told in maps.values()]
        assert {message.header.frame_id for message in newest} == {'map'}
        assert len({message.detections[0].id for message in newest}) == 1
        (cup,) = newest[2].detections
        assert abs(cup.bbox.center.position.x - 3.0) < 0.05
        assert cup.results[0].hypothesis.class_id == 'cup'
        # A late subscriber still gets the map, although there are no new detections.
        as_detections = probe.collect(Detection3DArray, '/robot_2/objects')
        probe.wait_for(lambda: as_detections and as_detections[-1].detections[0].id == cup.id)
        late = probe.collect(ObjectMap, '/robot_2/object_map', LATCHED)
        probe.wait_for(lambda: late and late[-1].objects)
        assert late[-1].header.frame_id == 'map'
        (same,) = late[-1].objects
        assert (same.id, same.labels, same.voters) == (cup.id, ['cup'], ['robot_1'])
        assert abs(same.x - 3.0) < 0.05

        client = SwarmClient(probe.node, robot='robot_3')
        changes = client.objects.changes()
        reading = client.objects()
        probe.wait_for(reading.done)
        found = reading.result().raise_for_status().find(cup.id)
        assert found is not None and found.voters == ('robot_1',)
        appeared = probe.node.executor.create_task(changes.__anext__())
        probe.wait_for(appeared.done)
        assert appeared.result().object.label == 'cup'
        logged = probe.node.executor.create_task(client.log('objects').__anext__())
        probe.wait_for(logged.done)
        assert (logged.result().key, logged.result().value['event']) == (cup.id, 'appeared')
        client.close()
        with Listener('test_swarm') as listener:
            probe.wait_for(lambda: [each.id for each in listener.look().objects] == [cup.id])
        assert main(['objects', '--robot', 'robot_3', '--timeout', str(WAIT_S)]) == 0
        assert capsys.readouterr().out.splitlines()[1].startswith(f'{cup.id}  cup ')

        add = ['tasks', 'add', 'fetch', '--robot', 'robot_3', '--timeout', str(WAIT_S), '--at']
        assert main([*add, 'object_99']) == 1
        assert capsys.readouterr().err == (
            f"REFUSED: there is no 'object_99' in the map of objects, but {cup.id}\n"
        )
        assert main([*add, cup.id]) == 0
        other = SwarmClient(probe.node, robot='robot_2')

        def listed() -> Any:
            listing = other.tasks.list()
            probe.wait_for(listing.done)
            return listing.result().tasks

        # robot_2 may apply the task later than robot_3.
        (fetch,) = probe.wait_for(listed)
        assert abs(fetch.x - 3.0) < 0.3

        probe.wait_for(lambda: all_have('cup', 'jug'))
        before = {each.results[0].hypothesis.class_id: each.id for each in newest_of(maps)}
        # Give each robot at least a second to persist its objects.
        for _ in range(25):
            all_have('cup', 'jug')
        swarm.kill(swarm.names)
        for told in maps.values():
            told.clear()
        swarm.start_all()
        probe.wait_for(lambda: all_have('jug'))
        assert [each.id for each in newest_of(maps)] == [before['jug']] != ['object_1']


def test_robot_without_a_map_frame_reports_why_objects_are_not_shared(
    processes: ProcessGroup,
) -> None:
    swarm = RobotProcesses(processes, 1, {'objects': True})
    swarm.start_all()
    with NodeProbe('/robot_1') as probe:
        tf = probe.publisher(TFMessage, '/tf')
        detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)

        def is_said() -> bool:
            stamp = probe.node.get_clock().now().to_msg()
            tf.publish(transform('odom', 'base_link', stamp, (0.0, 0.0, 0.0)))
            message = Detection3DArray()
            message.header.frame_id, message.header.stamp = 'base_link', stamp
            found = ObjectHypothesisWithPose()
            found.hypothesis.class_id, found.hypothesis.score = 'cup', 0.9
            found.pose.pose.position.x = PLACES['cup']
            message.detections.append(Detection3D(results=[found]))
            detections.publish(message)
            probe.turn(0.1)
            return '/tf has no `map` above `odom`' in processes.report()

        probe.wait_for(is_said)


# Object positions around the origin, in m; the layout has no symmetry.
THINGS = {
    (2.0, 0.3): 'cup', (1.1, 2.2): 'jug', (-0.8, 1.9): 'cup', (-2.4, 0.2): 'box',
    (-1.5, -1.7): 'jug', (0.4, -2.3): 'box', (2.3, -1.4): 'jug', (3.1, 1.6): 'box',
}  # fmt: skip
# True poses and odometry poses of the robots: x, y and heading.
STANDS = {'robot_1': (0.2, 0.1, 0.5), 'robot_2': (-0.3, 0.4, -1.2)}
ODOMETRY = {'robot_1': (5.0, 1.0, 2.0), 'robot_2': (-2.0, 3.0, 0.3)}


def transform(parent: str, child: str, stamp: Any, pose: tuple[float, ...]) -> TFMessage:
    x, y, heading = pose
    step = TransformStamped(child_frame_id=child)
    step.header.frame_id, step.header.stamp = parent, stamp
    step.transform.translation.x, step.transform.translation.y = x, y
    step.transform.rotation.z = math.sin(heading / 2.0)
    step.transform.rotation.w = math.cos(heading / 2.0)
    return TFMessage(transforms=[step])


def pose_of(message: TFMessage) -> Transform:
    """Return the only transform in a message."""
    at = message.transforms[0].transform
    turn = matrix((at.rotation.x, at.rotation.y, at.rotation.z, at.rotation.w))
    return Transform(turn, np.array([at.translation.x, at.translation.y, at.translation.z]))


def test_robots_with_only_odometry_estimate_and_publish_the_map_transform(
    processes: ProcessGroup, ros_environment: dict[str, str], capsys: pytest.CaptureFixture[str]
) -> None:
    """The map transform is published only once known, and only if no other node publishes it."""
    swarm = RobotProcesses(processes, 2, {'map_from_objects': True})
    swarm.start_all()
    with NodeProbe('/robot_1') as probe:
        # Each robot publishes map -> odom on the topic that has its odometry.
        topics = {'robot_1': '/tf', 'robot_2': '/robot_2/tf'}
        tf = {name: probe.publisher(TFMessage, topic) for name, topic in topics.items()}
        found = {name: probe.collect(TFMessage, topic) for name, topic in topics.items()}
        maps = {name: probe.collect(ObjectMap, f'/{name}/object_map', LATCHED) for name in STANDS}
        states = probe.collect(DiagnosticArray, '/diagnostics')
        detections = {
            name: probe.publisher(
                Detection3DArray, f'/{name}/detections_3d', qos_profile_sensor_data
            )
            for name in STANDS
        }
        for publisher in (*tf.values(), *detections.values()):
            probe.wait_for_subscriber(publisher)

        def look() -> None:
            """Publish detections of all objects for both robots."""
            stamp = probe.node.get_clock().now().to_msg()
            for name, (x, y, heading) in STANDS.items():
                moved = transform(f'{name}/odom', f'{name}/base_link', stamp, ODOMETRY[name])
                tf[name].publish(moved)
                message = Detection3DArray()
                for (there_x, there_y), label in THINGS.items():
                    thing = ObjectHypothesisWithPose()
                    thing.hypothesis.class_id, thing.hypothesis.score = label, 0.9
                    away = math.hypot(there_x - x, there_y - y)
                    angle = math.atan2(there_y - y, there_x - x) - heading
                    thing.pose.pose.position.x = away * math.cos(angle)
                    thing.pose.pose.position.y = away * math.sin(angle)
                    message.detections.append(Detection3D(results=[thing]))
                message.header.frame_id, message.header.stamp = f'{name}/base_link', stamp
                detections[name].publish(message)
            probe.turn(0.1)

        def known() -> dict[str, Transform]:
            """Return the published map -> odom transform of each robot."""
            return {
                name: pose_of(each)
                for name, messages in found.items()
                for each in messages
                if each.transforms[0].child_frame_id == f'{name}/odom'
            }

        def have_all(count: int) -> bool:
            look()
            return all(told and len(told[-1].objects) == count for told in maps.values())

        # With detections, the robots could align before the first map arrives.
        probe.wait_for(lambda: all(maps.values()))
        probe.wait_for(lambda: have_all(0))
        assert not maps['robot_1'][-1].header.frame_id
        assert not known()
        assert main(['objects', '--robot', 'robot_2', '--timeout', str(WAIT_S)]) == 1
        assert capsys.readouterr().err.startswith('UNDECIDED: not aligned yet: ')

        def stand_as_in_truth() -> bool:
            """Return whether the transforms give the true relative pose of the robots."""
            found = known()
            if len(found) < 2:
                return False
            first, second = (
                found[name].after(pose_of(transform('', '', Time(), ODOMETRY[name])))
                for name in STANDS
            )
            true_first, true_second = (
                pose_of(transform('', '', Time(), stand)) for stand in STANDS.values()
            )
            apart = first.inverse().after(second)
            truth = true_first.inverse().after(true_second)
            near = np.abs(apart.translation - truth.translation).max() < 0.15
            return bool(near and np.abs(apart.rotation - truth.rotation).max() < 0.1)

        probe.wait_for(lambda: have_all(len(THINGS)) and stand_as_in_truth())
        assert {told[-1].header.frame_id for told in maps.values()} == {'map'}

        def is_told() -> bool:
            """Publish the transform of robot_2 as a localizer would, and check for the warning."""
            stamp = probe.node.get_clock().now().to_msg()
            tf['robot_2'].publish(transform('map', 'robot_2/odom', stamp, (0.0, 0.0, 0.0)))
            look()
            return any(
                'something else publishes map -> robot_2/odom' in value.value
                for message in states
                for status in message.status
                for value in status.values
            )

        probe.wait_for(is_told)


def newest_of(maps: dict[str, list[Any]]) -> list[Any]:
    return list(maps['robot_2'][-1].detections)
