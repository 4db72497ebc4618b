"""Encrypted frames: `swarm echo` and `swarm record` read them only with a key that may."""

from __future__ import annotations

import io
import shutil
import sys

from mcap.reader import make_reader
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR
from swarm_testing.polling import wait_until
from swarm_testing.smoke_swarms import run_command

SWARM = [sys.executable, '-m', 'swarm_consensus.cli.main']


def _file_with_key(swarm_file, directory, name):
    """Return a copy of the swarm's file, on a machine that has only one key."""
    keys = directory / name / 'keys'
    keys.mkdir(parents=True, mode=0o700)
    shutil.copy(swarm_file.parent / 'keys' / f'{name}.key', keys)
    copy = directory / name / 'swarm.yaml'
    copy.write_text(swarm_file.read_text().replace(str(swarm_file.parent / 'keys'), str(keys)))
    return str(copy)


def _is_recorded(recording, text):
    content = recording.read_bytes()
    messages = make_reader(io.BytesIO(content)).iter_messages() if content else ()
    return any(text in message.data for _, _, message in messages)


def test_only_the_operator_reads_a_write_in_the_frames(group, swarm_file, tmp_path):
    operator = _file_with_key(swarm_file, tmp_path, OPERATOR)
    observer = _file_with_key(swarm_file, tmp_path, OBSERVER)
    recording = tmp_path / 'run.mcap'
    reading = group.start([*SWARM, 'echo', operator], 'echo_operator')
    refused = group.start([*SWARM, 'echo', observer], 'echo_observer')
    recorder = group.start([*SWARM, 'record', operator, '-o', str(recording)], 'record')
    recorder.wait_for_output('recording into')
    refused.wait_for_output('  encrypted')

    def reads_a_write():
        run_command('swarm kv put listened sesame4711 --robot robot_1')
        return 'sesame4711' in reading.output and _is_recorded(recording, b'sesame4711')

    wait_until(reads_a_write)
    reading.interrupt()
    refused.interrupt()
    assert recorder.interrupt() == 0
    assert 'the frames stay encrypted' in refused.output
    assert 'sesame4711' not in refused.output and 'Presence' not in refused.output
