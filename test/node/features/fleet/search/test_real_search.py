"""Searches and questions on real robots: from the sensors to the verbs, tools and stations."""

import asyncio
from contextlib import ExitStack, closing
import getpass
import json
import os

from geometry_msgs.msg import TransformStamped
import numpy as np
from PIL import Image as Pillow
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import CameraInfo, Image, LaserScan
from swarm_testing.bare_station import BareStation, CallFailedError
from swarm_testing.commands import swarm
from swarm_testing.doctor_fleet import meanwhile
from swarm_testing.keyed_swarm import swarm_keys, write_keys_section
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until, until_decided
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.client import SearchPhase, Status, SwarmClient
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.agents.assistant.tools import SwarmTools
from swarm_consensus.srv import ChangeSearch

SWARM = """
swarm: lookout
robots: 1
site: {map: floor.yaml, locations: {near: [0, -1], far: [4, 1]}}
consensus:
  objects: true
  tracks_camera_info: [camera_info]
  second_look: true
  second_look_camera: image
  second_look_timeout: 10
"""


@pytest.fixture(autouse=True)
def floor(tmp_path):
    Pillow.new('L', (80, 40), 254).save(tmp_path / 'floor.png')
    (tmp_path / 'floor.yaml').write_text(
        '{image: floor.png, resolution: 0.1, origin: [-2, -2, 0], negate: 0, '
        'occupied_thresh: 0.65, free_thresh: 0.2}'
    )


def with_sensors(work, *, scan):
    """Run a coroutine while robot_1 faces a red object at 2, -0.6 that may be a cup."""
    base, camera = (TransformStamped(child_frame_id=each) for each in ('base_link', 'optical'))
    base.header.frame_id, camera.header.frame_id = 'map', 'base_link'
    turn, camera.transform.translation.z = camera.transform.rotation, 0.3
    turn.x, turn.y, turn.z, turn.w = -0.5, 0.5, -0.5, 0.5
    info = CameraInfo(width=160, height=120, distortion_model='plumb_bob', d=[0.0] * 5)
    info.k = [100.0, 0.0, 80.0, 0.0, 100.0, 60.0, 0.0, 0.0, 1.0]
    pixels = np.zeros((120, 160, 3), np.uint8)
    pixels[45:75, 95:125, 0] = 255
    results = [ObjectHypothesisWithPose(), ObjectHypothesisWithPose()]
    for each, label, score in zip(results, ('cup', 'jug'), (0.3, 0.29), strict=True):
        each.hypothesis.class_id, each.hypothesis.score = label, score
        each.pose.pose.position.x, each.pose.pose.position.z = 0.6, 2.0
    messages = {
        'camera_info': info,
        'image': Image(width=160, height=120, step=480, encoding='rgb8', data=pixels.tobytes()),
        'detections_3d': Detection3DArray(detections=[Detection3D(results=results)]),
    }
    if scan:
        # An obstacle that is not on the floor plan hides everything to the left.
        rays = LaserScan(angle_max=1.0, angle_increment=0.01, range_max=9.0, ranges=[0.5] * 101)
        messages = {'scan': rays} | messages
    with NodeProbe('/robot_1') as probe:
        tf = probe.publisher(TFMessage, '/tf')
        out = {k: probe.publisher(type(v), k, qos_profile_sensor_data) for k, v in messages.items()}

        def publish():
            stamp = base.header.stamp = camera.header.stamp = probe.node.get_clock().now().to_msg()
            tf.publish(TFMessage(transforms=[base, camera]))
            for topic, message in messages.items():
                message.header.frame_id = 'base_link' if topic == 'scan' else 'optical'
                message.header.stamp = stamp
                out[topic].publish(message)

        meanwhile(probe, publish, lambda: asyncio.run(work))


async def verb(line, code=0):
    words = *line.split(), '--robot', 'robot_1', '--timeout', str(WAIT_S)
    found, out, error = await asyncio.to_thread(swarm, *words)
    assert found == code, (out, error)
    return error if code == 1 else out


async def scanned_search(calls):
    """Return a cancelled search that has seen floor. A lost scan spoils one, which it notes."""
    name = (await verb('search -1,-1,3,1 --for cup --no-wait')).strip()
    await until(lambda: calls.list(name), lambda x: x.searches and x.searches[0].share)
    await verb(f'search --cancel {name}')
    return (await calls.wait(name, timeout=WAIT_S)).raise_for_status().search


def test_robot_reports_seen_floor_and_asks_a_person_about_a_weak_detection(processes, tmp_path):
    robots = RobotProcesses.from_text(processes, tmp_path, SWARM)
    robots.start_all()

    async def use():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            calls = client.search
            await until(calls.list, lambda x: x.questions)
            search = await until(lambda: scanned_search(calls), lambda x: not x.notes)
            assert search.phase is SearchPhase.CANCELLED and search.area == pytest.approx(8.0)
            # Without the obstacle, over half of the area is in view.
            assert 0 < search.share < 0.35 and search.gaps

            listed = await until(calls.list, lambda x: any(y.pictured for y in x.questions))
            name = next(each.name for each in listed.questions if each.pictured)
            robots['robot_1'].wait_for_output('is there a cup at 2.0, -0.6?')
            row, file = (await verb(f'questions {name} --save {tmp_path}/images')).splitlines()
            assert 'ASKING' in row and 'images from robot_1' in row
            with Pillow.open(file, formats=['JPEG']) as image:
                assert (np.asarray(image)[..., 0] > 128).mean() > 0.2
            await verb(f'questions {name} --answer mug')
            assert f'{getpass.getuser()} answered: mug' in await verb('questions --all')
            await until(client.objects, lambda x: any(y.label == 'mug' for y in x.objects))

    with_sensors(use(), scan=True)


@pytest.mark.soak
def test_verbs_tools_and_retries_on_a_robot_without_a_scan(processes, tmp_path):
    robots = RobotProcesses.from_text(processes, tmp_path, SWARM)
    robots.start_all()

    async def use():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            calls, tools = client.search, SwarmTools(client)
            question = (await until(calls.list, lambda x: x.questions)).questions[0].name
            for label in ('jug', 'mug', 'jug'):
                await until_decided(
                    lambda x=label: calls.answer(question, x, operator='ada', request_id=x)
                )
            assert 'ada answered: mug' in await verb(f'questions {question}')
            for _ in range(2):
                name = (await until_decided(lambda: calls.start('mug', request_id='start'))).name
                await until_decided(lambda x=name: calls.cancel(x, request_id='cancel'))
            assert json.loads(await verb('search --list --json'))['phase'] == 'CANCELLED'

            name = (await tools.start_search('mug', ['near', 'far']))['name']
            await until(
                lambda: calls.list(name), lambda x: any(y.found and y.share for y in x.searches)
            )
            (search,) = (await tools.read_searches(name))['searches']
            assert search['area'] == 8.0 and 'robot_1 had no scan' in search['notes'][0]
            assert 'mug at 2.0, -0.6' in await verb('search --list')
            assert (await calls.wait(name, timeout=0.0)).status is Status.UNKNOWN
            assert (await calls.wait('missing')).status is Status.REFUSED

            assert 'TIMED_OUT' in await verb('search near,far --for mug --limit 1s', 4)
            assert 'did you mean "far"' in await verb('search near,farr --for mug', 1)
            assert 'the area has no floor' in await verb('search 20,20,30,30 --for mug', 1)
            assert 'no such' in await verb('questions question_99 --nothing', 1)
            await verb(f'questions {question} --nothing')
            await until(client.objects, lambda x: x.status.answered and not x.objects)

    with_sensors(use(), scan=False)
    assert '/scan' not in robots['robot_1'].output


def test_station_needs_rights_and_answers_under_the_name_of_its_key(processes, tmp_path):
    members = ['robot_1'], {'olga': 'operator', 'otto': 'observer'}, {}
    domain = os.environ['ROS_DOMAIN_ID']
    network = f'network: {{link: private, discovery: localhost, domain_id: {domain}}}\n'
    keys = write_keys_section(tmp_path, 'lookout', *members)
    RobotProcesses.from_text(processes, tmp_path, SWARM + network + keys).start_all()
    described = load_swarm(tmp_path / 'swarm.yaml')

    async def use(olga, otto):
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            name = (await until(client.search.list, lambda x: x.questions)).questions[0].name
        olga.wait_for_robot()
        otto.wait_for_robot()
        answer = {'operation': ChangeSearch.Request.ANSWER, 'name': name, 'operator_name': 'otto'}
        for right, service, fields in (
            ('look', 'list_searches', {'name': name, 'images': True}),
            ('start_search', 'change_search', {'timeout': WAIT_S}),
            ('answer_question', 'change_search', {'timeout': WAIT_S, **answer}),
        ):
            with pytest.raises(CallFailedError, match=f'lacks the right `{right}'):
                otto.ask(service, **fields)
            assert olga.ask(service, **fields).status == Status.DECIDED
        assert otto.ask('list_searches', name=name).questions[0].operator_name == 'olga'

    with ExitStack() as stack:
        stations = (BareStation(described, x, swarm_keys(*members)[x]) for x in members[1])
        with_sensors(use(*(stack.enter_context(closing(x)) for x in stations)), scan=False)
