"""`swarm log read --json` prints valid JSON for every record."""

from __future__ import annotations

import argparse
import asyncio
import io
import math
import sys

import msgspec
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import Image, LaserScan
from std_msgs.msg import ByteMultiArray

from swarm_consensus.cli.main import main
from swarm_consensus.client import LogRecord
from swarm_consensus.features.event_log.cli import log


def record(data, encoding=''):
    if isinstance(data, bytes):
        return LogRecord(0, 0, 0, data, '', '', encoding, '')
    kind = f'{type(data).__module__.partition(".")[0]}/msg/{type(data).__name__}'
    return LogRecord(0, 0, 0, serialize_message(data), '', '', 'cdr', kind)


def printed(one, *options, encoding='utf-8'):
    """Return the output for a record, read by a strict parser."""

    async def records():
        yield one

    parser = argparse.ArgumentParser()
    log.add_arguments(parser)
    arguments = parser.parse_args(['read', 'orders', '--robot', 'r', '--json', *options])
    output = io.TextIOWrapper(io.BytesIO(), encoding, 'backslashreplace')
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, 'stdout', output)
        asyncio.run(log._print(arguments, records()))
    return msgspec.json.decode(output.buffer.getvalue())


@pytest.mark.parametrize('encoding', ['utf-8', 'ascii', 'latin-1'])
def test_text_round_trips_in_every_output_encoding(encoding):
    text = '12\xa0kg Öl \x7f\x9b\U000e0041 \U0001f916'
    assert printed(record(text.encode()), encoding=encoding)['value'] == text


def test_inf_and_nan_are_null():
    scan = printed(record(LaserScan(range_max=math.inf, ranges=[1.0, math.nan])))['value']
    assert (scan['range_max'], scan['ranges']) == (None, [1.0, None])
    assert printed(record(b'{"a": -Infinity}', 'json'))['value'] == {'a': None}


def test_base64_flag_encodes_byte_arrays():
    image = record(Image(data=b'\xff\x00'))
    assert printed(image)['value']['data'] == [255, 0]
    assert printed(image, '--base64')['value']['data'] == '/wA='
    octets = record(ByteMultiArray(data=[b'\xff', b'\x00']))
    assert printed(octets, '--base64')['value']['data'] == '/wA='
    assert printed(record(b'\xff\x00'), '--base64')['value'] == '/wA='
    assert printed(record(b'\xff\x00'))['base64'] == '/wA='


def test_base64_needs_json(capsys):
    assert main(['log', 'read', 'orders', '--robot', 'r', '--base64']) == 1
    assert capsys.readouterr().err == '--base64 needs --json\n'
