"""A map in UTM coordinates over real DDS: from detections to the client, tasks and memories."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
import threading

from geometry_msgs.msg import TransformStamped
import pytest
from rclpy.qos import qos_profile_sensor_data
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.cli.main import main
from swarm_consensus.client import SwarmClient

EAST, NORTH, AHEAD = 691_234.567, 9_334_567.891, 3.0


@contextmanager
def seeing(lefts: Sequence[float]) -> Iterator[None]:
    """Make robot_1 detect a cone at each left offset in `lefts`; the list may grow."""
    done = threading.Event()

    def publish() -> None:
        while not done.wait(0.1):
            step, message = TransformStamped(child_frame_id='base_link'), Detection3DArray()
            step.header.stamp = message.header.stamp = probe.node.get_clock().now().to_msg()
            step.header.frame_id, message.header.frame_id = 'map', 'base_link'
            step.transform.translation.x, step.transform.translation.y = EAST, NORTH
            for left in tuple(lefts):
                found = ObjectHypothesisWithPose()
                found.hypothesis.class_id, found.hypothesis.score = 'cone', 0.9
                found.pose.pose.position.x, found.pose.pose.position.y = AHEAD, left
                message.detections.append(Detection3D(results=[found]))
            tf.publish(TFMessage(transforms=[step]))
            detections.publish(message)

    with NodeProbe('/robot_1') as probe:
        tf = probe.publisher(TFMessage, '/tf')
        detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)
        thread = threading.Thread(target=publish)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


def test_utm_positions_of_objects_and_tasks_are_exact_to_the_millimetre(processes, capsys):
    swarm = RobotProcesses(processes, 2, {'objects': True, 'memory': True})
    swarm.start_all()
    lefts: list[float] = []

    async def use() -> None:
        async with SwarmClient.connect('robot_2', timeout=WAIT_S) as client:
            assert (await client.tasks.add('first', EAST, NORTH)).done
            lefts.append(0.0)
            async for change in client.objects.changes():
                if change.kind.name != 'APPEARED':
                    continue
                added = await client.tasks.add(f'fetch_{len(lefts)}', at=change.id)
                assert added.done, added.reason
                expected = pytest.approx((EAST + AHEAD, NORTH + lefts[-1]), abs=1e-3, rel=0)
                assert change.object.position[:2] == expected
                tasks = {each.task: each for each in (await client.tasks.list()).tasks}
                task = tasks[f'fetch_{len(lefts)}']
                assert (task.x, task.y) == expected
                if len(lefts) == 4:
                    break
                lefts.append(1.5 * len(lefts))
            near = (EAST + AHEAD, NORTH)
            while not (
                (found := await client.memory.recall(near=near, within=0.001)) and found.memories
            ):
                await asyncio.sleep(0.2)
            assert found.memories[0].place == pytest.approx(near, abs=1e-3, rel=0)

    with seeing(lefts):
        asyncio.run(asyncio.wait_for(use(), WAIT_S))
    assert main(['objects', '--robot', 'robot_2', '--timeout', str(WAIT_S)]) == 0
    assert ' 691237.567  9334567.891 ' in capsys.readouterr().out
