"""The output of `swarm up` as JSON, and its log file."""

from __future__ import annotations

from datetime import datetime
import io
import json
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st
import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

from swarm_consensus.cli._support import console as console_module
from swarm_consensus.cli._support.console import Console, DemoConsole, JsonConsole, log_variables
from swarm_consensus.core.ros.processes import log_file
from swarm_consensus.core.ros.processes.log_file import LogFile, log_files

TRACEBACK = [
    'Traceback (most recent call last):',
    '  File "a.py", line 1',
    'KeyError: 1',
    '',
    'During handling of the above exception, another exception occurred:',
    '',
    'Traceback (most recent call last):',
    'ValueError: no',
]


def records(stream: io.StringIO) -> list[tuple[str, ...]]:
    found = [json.loads(line) for line in stream.getvalue().splitlines()]
    assert all(datetime.fromisoformat(each.pop('time')).tzinfo for each in found)
    return [tuple(each.values()) for each in found]


def test_traceback_becomes_a_single_json_record(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(console_module, '_RECORD_WAIT_S', WAIT_S)
    console = JsonConsole(stream := io.StringIO())
    console.line('a/x', '[INFO] started')
    console.line('view', '[INFO] two')
    for line in TRACEBACK:
        console.line('a/x', line)
    console.line('view', '  lines')
    console.line('view', 'printed')
    console.say('a/x died', 'error', 'a/x')
    console.say('ending all')
    console.flush()
    assert records(stream) == [
        ('info', 'a', 'x', 'started'),
        ('info', None, 'view', 'two\n  lines'),
        ('error', 'a', 'x', '\n'.join(TRACEBACK)),
        ('error', 'a', 'x', 'a/x died'),
        ('info', None, 'swarm', 'ending all'),
        ('unknown', None, 'view', 'printed'),
    ]


def test_json_record_is_flushed_without_waiting_for_the_next() -> None:
    JsonConsole(stream := io.StringIO()).line('a/x', '[WARN] alone')
    wait_until(lambda: stream.getvalue().endswith('\n'))
    assert records(stream) == [('warn', 'a', 'x', 'alone')]


@pytest.mark.slow
@given(st.lists(st.text()))
def test_arbitrary_node_output_becomes_printable_json(lines: list[str]) -> None:
    console = JsonConsole(stream := io.StringIO())
    for line in lines:
        console.line('a/x', line)
    console.flush()
    assert all(line.isprintable() for line in stream.getvalue().split('\n'))
    assert len(records(stream)) <= len(lines)


def test_only_json_mode_overrides_the_user_log_format(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(name := 'RCUTILS_CONSOLE_OUTPUT_FORMAT', '{message}')
    assert name in log_variables('json') and name not in log_variables('text')


def test_log_file_rotation_keeps_the_newest_lines(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv('ROS_LOG_DIR', str(tmp_path))
    monkeypatch.setattr(log_file, 'BYTES_MAX', 100)
    console = Console(['a/x'], io.StringIO(), file=LogFile('team', 'a'))
    for number in range(10, 21):
        console.line('a/x', str(number))
    kept = ''.join(path.read_text() for path in log_files('team')).splitlines()
    assert [line.partition('Z ')[2] for line in kept] == [f'a/x | {n}' for n in range(16, 21)]


def test_an_unwritable_file_is_reported_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / 'file').touch()
    monkeypatch.setenv('ROS_LOG_DIR', str(tmp_path / 'file'))
    console = Console([], stream := io.StringIO(), file=LogFile('team', 'a'))
    console.say('one')
    console.say('two')
    assert stream.getvalue().count('misses lines: Not a directory') == 1
    assert stream.getvalue().endswith('two\n')


def test_demo_prints_its_result_and_warnings_and_node_logs_only_on_failure(capsys) -> None:
    console = DemoConsole(['robot_1/node', 'search'], 'search', file=None)
    console.line('robot_1/node', '[INFO] started')
    console.say('robot_1/node died', 'warn')
    console.line('search', '8 objects')
    console.say('all ended')
    assert capsys.readouterr().out == 'swarm        | robot_1/node died\n8 objects\n'
    console.failed()
    assert capsys.readouterr().out == 'robot_1/node | [INFO] started\nswarm        | all ended\n'
