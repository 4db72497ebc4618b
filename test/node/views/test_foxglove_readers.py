"""Foxglove's MCAP and CDR readers, from npm, decode our files to the values that were written."""

from __future__ import annotations

import array
import asyncio
from collections.abc import Callable
import io
from itertools import count
import json
import math
from pathlib import Path
import shutil
import subprocess
import sys
from typing import Any

from mcap.reader import NonSeekingReader
import numpy as np
import pytest
from rclpy.serialization import deserialize_message, serialize_message
from rosidl_parser.definition import AbstractNestedType, AbstractString, Array, NamespacedType
from sensor_msgs.msg import LaserScan
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import SUPPORT, RobotProcesses
from swarm_testing.swarm_probe import LATCHED, SwarmProbe
from visualization_msgs.msg import MarkerArray

from swarm_consensus import msg
from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.definitions import message_type, type_name
from swarm_consensus.views.live.bag import Bag

pytestmark = [
    pytest.mark.slow,
    pytest.mark.network,
    pytest.mark.skipif(not (shutil.which('node') and shutil.which('npm')), reason='needs npm'),
]

# The readers, and then their dependencies.
PACKAGES = (
    '@mcap/core@2.2.2',
    '@foxglove/rosmsg@5.0.5',
    '@foxglove/rosmsg2-serialization@3.1.0',
    '@foxglove/wasm-zstd@1.0.1',
    '@foxglove/cdr@3.5.0',
    '@foxglove/crc@0.0.3',
    '@foxglove/message-definition@0.5.0',
    '@foxglove/rostime@1.1.3',
    'heap-js@2.7.3',
    'md5-typescript@1.0.5',
    'tslib@2.9.1',
)
ORDER = {'pallet': 7, 'to': 'Tür 3', 'weights': [0.5, None]}


def output_of(*command: object) -> str:
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def number_from(marked: dict[str, Any]) -> Any:
    """Restore the numbers that foxglove_reader.mjs writes as text."""
    if '$integer' in marked:
        return int(marked['$integer'])
    return plain(float(marked['$float'])) if '$float' in marked else marked


def plain(value: Any) -> Any:
    """Return a ROS message as dictionaries and lists; NaN is text, so that it equals itself."""
    if hasattr(value, 'get_fields_and_field_types'):
        return {name: plain(getattr(value, name)) for name in value.get_fields_and_field_types()}
    if isinstance(value, np.ndarray | array.array):
        value = value.tolist()
    if isinstance(value, list):
        return [plain(each) for each in value]
    return 'NaN' if isinstance(value, float) and math.isnan(value) else value


def read_with_ros(path: Path) -> list[list[Any]]:
    """Return the topic, time and value of each message, as Python's mcap and rclpy read them."""
    found = []
    with path.open('rb') as file:
        for schema, channel, message in NonSeekingReader(file).iter_messages(log_time_order=False):
            if channel.message_encoding == 'json':
                value = json.loads(message.data)
            else:
                value = plain(deserialize_message(message.data, message_type(schema.name)))
            found.append([channel.topic, message.log_time, value])
    return found


@pytest.fixture(scope='module')
def read(tmp_path_factory) -> Callable[..., dict[str, list[Any]]]:
    """Return a function that reads a file as Foxglove does, and returns its values by topic."""
    directory = tmp_path_factory.mktemp('npm')
    options = ('--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund')
    output_of('npm', 'install', *options, '--no-update-notifier', *PACKAGES)

    def read_file(path: Path, *, has_index: bool) -> dict[str, list[Any]]:
        script = SUPPORT / 'swarm_testing' / 'foxglove_reader.mjs'
        found = json.loads(output_of('node', script, directory, path), object_hook=number_from)
        assert found['in_order'] == read_with_ros(path)
        by_time = sorted(found['in_order'], key=lambda each: each[1])
        assert found['by_index'] == (by_time if has_index else None)
        values = {}
        for topic, _, value in found['in_order']:
            values.setdefault(topic, []).append(value)
        return values

    return read_file


def filled(kind: type, numbers: count) -> Any:
    """Return a message in which no field has its default value, and no list is empty."""

    def value_of(field: Any) -> Any:
        if isinstance(field, AbstractNestedType):
            size = field.size if isinstance(field, Array) else 2
            return [value_of(field.value_type) for _ in range(size)]
        if isinstance(field, NamespacedType):
            return filled(message_type('/'.join(field.namespaced_name())), numbers)
        number = next(numbers) % 100 + 1
        if isinstance(field, AbstractString):
            return 'ü' + 'x' * (number % 8)  # varies the padding
        special = {'boolean': True, 'int64': -(2**60) - number, 'uint64': 2**63 + number}
        is_float = field.typename in ('float', 'double')
        return special.get(field.typename, number + 0.5 if is_float else number)

    names = kind.get_fields_and_field_types()
    return kind(**dict(zip(names, map(value_of, kind.SLOT_TYPES), strict=True)))


def test_every_message_type_is_decoded_from_a_growing_and_a_finished_recording(read, tmp_path):
    own = [getattr(msg, path.stem) for path in sorted((SUPPORT.parents[1] / 'msg').glob('*.msg'))]
    assert msg.Decision in own
    path, written = tmp_path / 'run.mcap', {}
    bag = Bag(path)
    for time_ns, kind in enumerate([*own, MarkerArray], start=1):
        topic, message = f'/{kind.__name__}', filled(kind, count())
        bag.write(topic, type_name(kind), serialize_message(message), time_ns)
        written[topic] = [plain(message)]
    bag.flush()
    growing = shutil.copy(path, tmp_path / 'growing.mcap')
    bag.close()
    assert read(growing, has_index=False) == written
    assert read(path, has_index=True) == written


def test_recordings_streams_and_exports_of_a_robot_are_decoded(read, processes, tmp_path):
    parameters = {
        'record': str(tmp_path / 'inputs'),
        'storage_folder': str(tmp_path / 'storage'),
        'streams': ['orders', 'scans'],
        'stream.scans.topic': 'scan',
    }
    robot = RobotProcesses(processes, 1, parameters).start('robot_1')
    recording = tmp_path / 'run.mcap'
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'record', '-o', str(recording)]
    recorder = processes.start(command, 'record')
    scan = LaserScan(range_max=12.5, ranges=[1.25, math.inf, math.nan])

    async def fill_streams() -> None:
        async with SwarmClient.connect('robot_1') as client:
            assert (await client.log.append('orders', ORDER, key='pallet_7')).done
            await until(lambda: client.log.read('scans', wait=0.5), lambda page: page.records)

    def is_recorded() -> bool:
        probe.turn(0.2)
        content = recording.read_bytes()
        if not content:
            return False
        messages = NonSeekingReader(io.BytesIO(content)).iter_messages()
        return any(channel.topic == '/robot_1/decision' for _, channel, _ in messages)

    with SwarmProbe(['robot_1']) as probe:
        probe.wait_until_ready()
        probe.node.create_publisher(LaserScan, '/robot_1/scan', LATCHED).publish(scan)
        probe.proposed(probe.propose('robot_1', 'goal', 'dock'))
        (decision,) = map(plain, probe.wait_for(lambda: probe.published('robot_1', 'goal')))
        asyncio.run(fill_streams())
        recorder.wait_for_output('recording into')
        probe.wait_for(is_recorded)
    assert recorder.interrupt() == 0
    assert read(recording, has_index=True)['/robot_1/decision'] == [decision]

    streams = {'orders': ORDER, 'scans': plain(scan), 'decisions': decision}
    for name, value in streams.items():
        export = tmp_path / f'{name}.mcap'
        asked = ('--robot', 'robot_1', '--timeout', str(WAIT_S))
        assert run_swarm('log', 'export', name, str(export), *asked)[0] == 0
        assert list(read(export, has_index=True).values()) == [[value]]
        (growing,) = (tmp_path / 'storage').rglob(f'streams/{name}/*.mcap')
        assert list(read(growing, has_index=False).values()) == [[value]]

    assert robot.interrupt() == 0
    (inputs,) = (tmp_path / 'inputs').glob('*.mcap')
    (calls,) = read(inputs, has_index=False).values()
    assert any(b'dock' in bytes(each['data']) for each in calls)
