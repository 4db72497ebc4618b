"""Three real robots store memories and answer queries jointly over DDS."""

from __future__ import annotations

import asyncio
import io
import time

from geometry_msgs.msg import TransformStamped
import numpy as np
from PIL import Image as Picture
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import CameraInfo, Image
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.cli.main import main
from swarm_consensus.client import MemoryList, Status, SwarmClient

BAD_NOTES = (
    ('', {}, 'text is empty'),
    ('x', {'relations': [('on', 'shelf')]}, 'needs about'),
    ('x', {'about': 'x', 'relations': [('above', 'shelf')]}, 'is not a relation'),
    ('x', {'confidence': float('nan')}, 'give 0 to 1'),
    ('x', {'picture': b'GIF89a'}, 'not a JPEG'),
)
BAD_QUESTIONS = (
    ({'steps': 'above(x)'}, "'above(x)' is no step"),
    ({'robots': ['robot_9']}, 'there is no robot'),
    ({'since': 9.0, 'until': 5.0}, 'later than'),
)


@pytest.fixture
def swarm(processes: ProcessGroup) -> RobotProcesses:
    parameters = {
        'memory': True,
        'memory_kinds': ['secret'],
        'memory.secret.shared': False,
        'objects': True,
        'tracks_camera_info': ['camera_info'],
        'memory_camera': 'image',
    }
    robots = RobotProcesses(processes, 3, parameters)
    robots.start_all()
    return robots


def test_recall_merges_results_across_robots_and_hides_private_memories(
    swarm, probe, capsys, tmp_path
):
    async def everything() -> None:
        async with SwarmClient.connect('robot_1') as one, SwarmClient.connect('robot_2') as two:

            async def recall(*text: str, **how: object) -> MemoryList:
                return (await one.memory.recall(*text, timeout=WAIT_S, **how)).raise_for_status()

            started = time.time()
            for client, text, place in ((one, 'red box', (1, 2)), (two, 'red door', (8, 2))):
                told = await client.memory.remember(text, place=place, timeout=WAIT_S)
                assert told.done, told
            await two.memory.remember('dock', about='dock_1', place=(8.5, 2.0), timeout=WAIT_S)
            await two.memory.remember('the red key is under the mat', kind='secret', timeout=WAIT_S)
            # Each robot answers alone until it knows that all peers support the query.
            end = time.monotonic() + WAIT_S
            while (found := await recall('"dock"')).share < 1.0 or not found.memories:
                assert time.monotonic() < end
                await asyncio.sleep(0.1)
            found = await recall('red box')
            assert [(each.text, each.robot) for each in found.memories] == [
                ('red box', 'robot_1'),
                ('red door', 'robot_2'),
            ]
            assert found.silent == ()
            assert found.by_words == ('robot_1', 'robot_2', 'robot_3')
            assert found.memories[0].place == (1.0, 2.0)
            assert found.memories[0].time >= started - 1.0
            for near in ('dock_1', 'the dock', (8, 2)):
                found = await recall('red', near=near, within=1.0)
                assert [each.text for each in found.memories] == ['red door']
            refused = await one.memory.recall(near='nowhere', timeout=WAIT_S)
            assert refused.status is Status.REFUSED
            assert "where 'nowhere' is" in refused.reason
            for text, how, reason in BAD_NOTES:
                refused = await one.memory.remember(text, **how, timeout=WAIT_S)
                assert refused.status is Status.REFUSED and reason in refused.reason
            for how, reason in BAD_QUESTIONS:
                refused = await one.memory.recall(**how, timeout=WAIT_S)
                assert refused.status is Status.REFUSED and reason in refused.reason
            while 'robot_3' not in (await recall('red')).skipped:
                assert time.monotonic() < end
                await asyncio.sleep(0.1)
            # A decision is stored as a memory automatically, and only once.
            await one.propose('target', 'north_gate', timeout=WAIT_S)
            while not (found := await recall('north gate')).memories:
                assert time.monotonic() < end
                await asyncio.sleep(0.1)
            assert [each.text for each in found.memories] == ['target: north gate']

    asyncio.run(everything())
    assert main(['recall', 'door', '--robot', 'robot_1', '--since', '1h', '--timeout', '60']) == 0
    assert 'red door  at 8.0, 2.0  (robot_2)' in capsys.readouterr().out

    def said(*words: str) -> str:
        assert main([*words, '--timeout', str(WAIT_S)]) == 0
        return capsys.readouterr().out

    cup = show_a_red_cup(probe)
    Picture.new('RGB', (900, 600), 'green').save(tmp_path / 'tea.png')
    said(
        *('remember', 'tea', '--robot', 'robot_3', '--about', 'tea_1', '--confidence', '0.7'),
        *('--relation', f'in({cup})', '--picture', str(tmp_path / 'tea.png')),
    )
    asking = ('recall', '--robot', 'robot_3', '--pictures', str(tmp_path))
    tea, file, things = said(*asking, '--step', 'seen_by(robot_1)', '--step', 'in').splitlines()
    assert f'tea  (robot_3)  in {cup}, 70 % sure' in tea and things == 'leads to tea_1'
    with Picture.open(file.strip()) as picture:
        assert picture.size == (160, 107)


def show_a_red_cup(probe) -> str:
    """Show robot_1 a cup until robot_2 can recall its image, and return its ID."""
    step = TransformStamped(child_frame_id='optical')
    turn = step.transform.rotation
    turn.x, turn.y, turn.z, turn.w = -0.5, 0.5, -0.5, 0.5
    info = CameraInfo(width=160, height=120, distortion_model='plumb_bob', d=[0.0] * 5)
    info.k = [100.0, 0.0, 80.0, 0.0, 100.0, 60.0, 0.0, 0.0, 1.0]
    pixels = np.zeros((120, 160, 3), np.uint8)
    pixels[45:75, 95:125, 0] = 255
    image = Image(width=160, height=120, step=480, encoding='rgb8', data=pixels.tobytes())
    cup = ObjectHypothesisWithPose()
    cup.hypothesis.class_id, cup.hypothesis.score = 'cup', 0.9
    cup.pose.pose.position.x, cup.pose.pose.position.z = 0.6, 2.0
    detections = Detection3DArray(detections=[Detection3D(results=[cup])])
    tf = probe.publisher(TFMessage, '/tf')
    messages = {'camera_info': info, 'image': image, 'detections_3d': detections}
    sensors = [
        (probe.publisher(type(message), f'/robot_1/{topic}', qos_profile_sensor_data), message)
        for topic, message in messages.items()
    ]
    client = SwarmClient(probe.node, robot='robot_2')
    asked = [client.memory.recall('cup', timeout=WAIT_S)]

    def has_picture() -> bool:
        stamp = probe.node.get_clock().now().to_msg()
        step.header.frame_id, step.header.stamp = 'map', stamp
        tf.publish(TFMessage(transforms=[step]))
        for publisher, message in sensors:
            message.header.frame_id, message.header.stamp = 'optical', stamp
            publisher.publish(message)
        probe.turn(0.1)
        if asked[-1].done():
            if any(each.picture for each in asked[-1].result().memories):
                return True
            asked.append(client.memory.recall('cup', pictures=True, timeout=WAIT_S))
        return False

    probe.wait_for(has_picture)
    client.close()
    seen = next(each for each in asked[-1].result().memories if each.picture)
    assert seen.relations == (('seen_by', 'robot_1'),)
    assert seen.place == pytest.approx((2.0, -0.6), abs=0.05)
    # The cup covers a twentieth of the image, but much of the crop.
    assert (np.asarray(Picture.open(io.BytesIO(seen.picture)))[..., 0] > 128).mean() > 0.4
    return seen.about
