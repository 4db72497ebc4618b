"""`swarm backup` of real robots under load, and `swarm restore` into empty directories."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
import itertools
import os
from pathlib import Path
import re
import signal
import sys

from geometry_msgs.msg import TransformStamped
import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from swarm_testing.commands import swarm
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, secret_of, write_keys_section
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until, wait_until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_processes import shared_processes
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

from swarm_consensus.client import MissionStatus, Status, SwarmClient

ROBOTS = ('r1', 'r2', 'r3')
SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']
PATIENT = ('--timeout', str(WAIT_S))
CAPTURES = 'storage/*/*/.backup/*'
EVERYTHING = """
swarm: depot
robots: [r1, r2, r3]
subjects: {{mode: {{labels: [day, night]}}}}
streams: {{orders: {{copies: 2}}}}
memories: {{code: {{shared: false}}}}
consensus:
  memory: true
  objects: true
  missions: ['swarm_testing.mission_code:until_told']
  activities: ['swarm_testing.mission_code:step']
  mission_lease: 3.0
inference: [{{subject: mode, model: {model}, input: tensor, exchange: net}}]
"""
# Distance in front of the robot, in m.
PLACES = {'cup': 2.0, 'jug': 4.0}


def object_ids(*labels: str) -> dict[str, str]:
    """Let r1 see objects until they are in the map of r2, and return their ids by label."""
    with NodeProbe('/r1') as probe:
        tf = probe.publisher(TFMessage, '/tf')
        detections = probe.publisher(Detection3DArray, 'detections_3d', qos_profile_sensor_data)
        maps = probe.collect(Detection3DArray, '/r2/objects')

        def is_mapped() -> bool:
            step, message = TransformStamped(child_frame_id='base_link'), Detection3DArray()
            step.header.frame_id, message.header.frame_id = 'map', 'base_link'
            step.header.stamp = message.header.stamp = probe.node.get_clock().now().to_msg()
            tf.publish(TFMessage(transforms=[step]))
            for label in labels:
                found = ObjectHypothesisWithPose()
                found.hypothesis.class_id, found.hypothesis.score = label, 0.9
                found.pose.pose.position.x = PLACES[label]
                message.detections.append(Detection3D(results=[found]))
            detections.publish(message)
            probe.turn(0.1)
            return bool(maps) and len(maps[-1].detections) == len(labels)

        probe.wait_for(is_mapped)
        return {each.results[0].hypothesis.class_id: each.id for each in maps[-1].detections}


async def write_forever(client, robot: str, acknowledged: set[tuple[str, str]]) -> None:
    for number in itertools.count():
        name = f'{robot}_{number}'
        writes = {
            'key': client.put(f'load/{name}', name),
            'shared': client.shared.put(name, name),
            'task': client.tasks.add(name, 1.0, 2.0),
            'record': client.log.append('orders', name.encode()),
            'memory': client.memory.remember(name, kind='code'),
        }
        for kind, result in zip(writes, await asyncio.gather(*writes.values()), strict=True):
            if result.status is Status.DECIDED:
                acknowledged.add((kind, name))
        await asyncio.sleep(0.05)


async def written(client, robot: str) -> set[tuple[str, str]]:
    """Return the writes of `write_forever` that a robot has."""
    keys = await client.range('load/', count_max=10_000)
    shared = await client.shared.list(count_max=10_000)
    tasks = await client.tasks.list(count_max=10_000)
    page = await client.log.read('orders', count_max=10_000)
    found = {('key', each.value.decode()) for each in keys.items}
    found |= {('shared', each.key) for each in shared.items}
    found |= {('task', each.task) for each in tasks.tasks}
    found |= {('record', each.data.decode()) for each in page.records}
    for number in itertools.count():
        name = f'{robot}_{number}'
        recalled = await client.memory.recall(f'"{name}"', robots=[robot])
        if name not in {each.text for each in recalled.memories}:
            return found
        found.add(('memory', name))


async def connected(stack: AsyncExitStack):
    return {x: await stack.enter_async_context(SwarmClient.connect(x)) for x in ROBOTS}


async def back_up_under_load(group, directory: Path) -> tuple[set[tuple[str, str]], str]:
    """Return the writes that were acknowledged before the backup, and the model in force."""
    async with AsyncExitStack() as stack:
        clients = await connected(stack)
        one, acknowledged = clients['r1'], set()
        (await one.propose('mode', 'night')).raise_for_status()
        goal = {'folder': str(directory), 'takes': 0.0}
        (await one.begin_mission('order', 'until_told', goal)).raise_for_status()
        base = await one.read_model('net')
        arrays = {name: array + 1 for name, array in dict(base.arrays).items()}
        await one.contribute('net', arrays, base=base.parameters_hash)
        (await one.merge('net')).decision.raise_for_status()
        load = [asyncio.create_task(write_forever(clients[x], x, acknowledged)) for x in ROBOTS]

        async def is_busy():
            history = (await one.mission('order')).history
            return len(acknowledged) > 300 and any(
                each.kind == 'ActivityCompleted' for each in history
            )

        await until(is_busy)
        model = (await one.read_model('net')).parameters_hash
        assert model != base.parameters_hash
        # In this process, the backup begins at once after the last acknowledged write.
        before = set(acknowledged)
        words = ('backup', str(directory / 'backup.tar'), '--robot', 'r2', *PATIENT)
        code, output, errors = await asyncio.to_thread(swarm, *words)
        assert code == 0 and output.endswith('\ncomplete\n'), errors
        assert len(acknowledged) > len(before), 'the swarm went on meanwhile'
        for task in load:
            task.cancel()
        (await one.put('after', 'the backup')).raise_for_status()
        return before, model


async def check_restored(acknowledged: set[tuple[str, str]], model: str) -> None:
    async with AsyncExitStack() as stack:
        clients = await connected(stack)
        for robot, client in clients.items():
            expected = {
                (kind, name)
                for kind, name in acknowledged
                if kind not in ('record', 'memory') or name.startswith(robot)
            }
            assert {kind for kind, _ in expected} == {'key', 'shared', 'task', 'record', 'memory'}
            assert expected - await written(client, robot) == set()
            (await client.log.append('orders', b'more')).raise_for_status()

            async def has_model(client=client):
                read = await client.read_model('net')
                assert not read.found or read.parameters_hash == model
                return read.found

            await until(has_model)
        one = clients['r1']
        assert not (await one.get('after')).raise_for_status().items
        assert (await one.read('mode')).decisions[0].choice == 'night'
        (await one.signal_mission('order', 'go', 7)).raise_for_status()
        run = await one.wait_mission('order', timeout=WAIT_S)
        assert (run.mission.status, run.mission.result) == (MissionStatus.COMPLETED, 7)


def test_a_backup_under_load_has_every_acknowledged_write(tmp_path):
    model = linear_model(tmp_path / 'net.onnx', [1, 6], np.ones((6, 2), np.float32))
    content, archive = EVERYTHING.format(model=model), tmp_path / 'backup.tar'
    with shared_processes(tmp_path) as group:
        old = RobotProcesses.from_text(group, tmp_path / 'old', content)
        old.start_all()
        old.wait_for_quorum()
        object_ids('cup')
        jug = object_ids('cup', 'jug')['jug']
        acknowledged, parameters = asyncio.run(back_up_under_load(group, tmp_path))
        assert archive.stat().st_mode & 0o777 == 0o600
        for robot in ROBOTS:
            old.kill([robot])

        new = RobotProcesses.from_text(group, tmp_path / 'new', content)
        file = ('--swarm-file', str(tmp_path / 'new/swarm.yaml'))
        data = bytearray(archive.read_bytes())
        data[len(data) // 2] ^= 1
        (tmp_path / 'damaged.tar').write_bytes(data)
        code, _, errors = swarm('restore', str(tmp_path / 'damaged.tar'), *file)
        assert code == 1 and 'damaged' in errors and not (tmp_path / 'new/storage').exists()
        for robot in ROBOTS:
            assert (
                swarm('restore', str(archive), *file, '--robots', robot, '--label', 'may')[0] == 0
            )
        new.start_all()
        new.wait_for_quorum()
        asyncio.run(check_restored(acknowledged, parameters))
        assert object_ids('jug') == {'jug': jug} and jug != 'object_1'
        assert len((tmp_path / 'runs').read_text().splitlines()) == 1, 'the step ran only once'
        assert not any('[ERROR]' in new[robot].output for robot in ROBOTS)


@pytest.mark.soak
def test_offline_robot_makes_the_backup_fail_or_incomplete(tmp_path):
    content = f'swarm: depot\nrobots: [r1, r2, r3]\nconsensus: {{record: {tmp_path}/recordings}}'
    archive = tmp_path / 'archives/backup.tar'
    archive.parent.mkdir()
    with shared_processes(tmp_path) as group:
        robots = RobotProcesses.from_text(group, tmp_path, content)
        robots.start_all(['r2', 'r3'])
        robots.wait_for_quorum()
        words = ('backup', str(archive), '--swarm-file', str(tmp_path / 'swarm.yaml'))
        waiting = group.start([*SWARM, *words, *PATIENT])
        wait_until(lambda: list(tmp_path.glob(CAPTURES)))
        os.kill(waiting.pid, signal.SIGTERM)
        assert waiting.wait() == 130 and not list(archive.parent.iterdir())
        code, _, errors = swarm(*words)
        assert code == 1 and 'r1: it is not reachable' in errors and '--allow-missing' in errors
        assert not list(archive.parent.iterdir())
        code, output, _ = swarm(*words, '--allow-missing')
        assert code == 3 and 'r1: MISSING' in output and 'INCOMPLETE' in output
        assert swarm(*words)[0] == 2, 'an archive is not replaced without --force'
        wait_until(lambda: not list(tmp_path.glob(CAPTURES)))

        assert robots['r3'].interrupt() == 0
        kept = archive.read_bytes()
        code, _, errors = swarm(*words, '--allow-missing', '--force', '--timeout', '3')
        assert code == 1 and re.search('r2: .*quorum', errors) and archive.read_bytes() == kept
        (recording,) = (tmp_path / 'recordings').glob('r3-*')
        assert 'the replay is identical' in swarm('replay', str(recording))[1]


def test_robots_of_the_old_swarm_do_not_mix_with_the_restored_ones(tmp_path):
    content, archive = 'swarm: depot\nrobots: [r1, r2, r3]', str(tmp_path / 'backup.tar')

    def ask(robot: str, *words: str) -> tuple[int, str, str]:
        return swarm(*words, '--robot', robot, '--timeout', str(WAIT_S))

    with shared_processes(tmp_path) as group:
        old = RobotProcesses.from_text(group, tmp_path / 'old', content)
        old.start_all()
        old.wait_for_quorum()
        assert ask('r1', 'kv', 'put', 'goal', 'before')[0] == 0
        assert ask('r1', 'backup', archive)[0] == 0
        assert ask('r1', 'kv', 'put', 'goal', 'after')[0] == 0
        assert ask('r1', 'state', 'put', 'note', 'after')[0] == 0
        old.kill(['r2'])
        old.kill(['r3'])
        new = RobotProcesses.from_text(group, tmp_path / 'new', content)
        assert swarm('restore', archive, '--swarm-file', str(tmp_path / 'new/swarm.yaml'))[0] == 0
        new.start_all(['r2', 'r3'])
        new.wait_for_quorum()
        new['r2'].wait_for_output('generation')
        assert 'before' in ask('r2', 'kv', 'list')[1]
        assert 'after' not in ask('r2', 'state', 'list')[1]
        assert swarm('kv', 'put', 'goal', 'old', '--robot', 'r1', '--timeout', '2')[0] == 1
        code, _, errors = ask('r2', 'backup', archive, '--force')
        assert code == 1 and 'r1: the robot belongs to another generation' in errors


@pytest.mark.parametrize('link', rest_in_soak(['zenoh', 'private']))
def test_backup_through_a_station_needs_permission_and_contains_no_keys(tmp_path, link):
    archive, payload = tmp_path / 'backup.tar', os.urandom(900_000)
    robots = ROBOTS[:2]
    with shared_processes(tmp_path) as group:
        network = f'link: {link}, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
        content = f'swarm: depot\nrobots: [r1, r2]\nnetwork: {{{network}}}\n'
        content += 'streams: {scans: {}}\n' + write_keys_section(tmp_path, 'depot', robots)

        def run(name: str, directory: str, *words: str) -> tuple[int, str]:
            file = str(tmp_path / directory / 'swarm.yaml')
            process = group.start([*SWARM, *words, '--swarm-file', file, '--as', name, *PATIENT])
            return process.wait(), process.output

        async def append() -> None:
            async with SwarmClient.connect('r2') as client:
                (await client.log.append('scans', payload)).raise_for_status()

        async def read() -> list[bytes]:
            async with SwarmClient.connect('r2') as client:
                return [each.data for each in (await client.log.read('scans')).records]

        old = RobotProcesses.from_text(group, tmp_path / 'old', content)
        old.start_all()
        old.wait_for_quorum()
        asyncio.run(append())
        assert run(OPERATOR, 'old', 'kv', 'put', 'goal', 'dock', '--robot', 'r1')[0] == 0
        code, output = run(OBSERVER, 'old', 'backup', str(archive))
        assert code == 1 and 'lacks the right `back_up`' in output and not archive.exists()
        code, output = run(OPERATOR, 'old', 'backup', str(archive))
        assert code == 0, output
        for secret in map(secret_of, (*robots, OPERATOR)):
            assert not re.search(
                re.escape(secret) + b'|' + secret.hex().encode(), archive.read_bytes()
            )
        for robot in robots:
            assert old[robot].interrupt() == 0

        new = RobotProcesses.from_text(group, tmp_path / 'new', content)
        file = str(tmp_path / 'new/swarm.yaml')
        assert swarm('restore', str(archive), '--swarm-file', file)[0] == 0
        new.start_all()
        new.wait_for_quorum()
        assert asyncio.run(read()) == [payload]
        code, output = run(OPERATOR, 'new', 'kv', 'get', 'goal', '--robot', 'r2')
        assert code == 0 and 'dock' in output
