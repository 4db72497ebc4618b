"""`swarm report` packs a running swarm or one that is down, and none of the planted secrets."""

from __future__ import annotations

import json
from pathlib import Path
import re
import sys
import zipfile

import pytest
from swarm_testing.commands import swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
import yaml

from swarm_consensus.core.ros.processes.stacks import save_stacks

# The judges are never started, so their endpoint is not contacted.
FILE = """\
# PLANTED_comment
swarm: ward
robots:
  - robot_1
  - name: robot_2
    judges:
      - subject: door
        question: Is the door open?
        endpoint: http://127.0.0.1:9/v1
        key_variable: DOOR_ACCESS
        request: '{"key": "PLANTED_field", "api_key": "PLANTED_request", "top_p": 1}'
      - subject: gate
        question: Is the gate open?
        endpoint: http://127.0.0.1:9/v1
        key_file: api.txt
network: {transport: udp}
storage: {folder: storage}
keys: {folder: keys}
consensus: {memory: true, voters_max: 1}
memories: {note: {shared: false, private_area: [71.256789, 2, 73, 4]}}
subjects:
  door: {labels: [open, closed], deadline: 60 s, evidence_age_max: 30 s}
  gate: {labels: [open, closed], deadline: 60 s, evidence_age_max: 30 s}
"""
LOG = """\
an ordinary line
connecting to https://anna:PLANTED_password@example.org/v1?code=PLANTED_query
the endpoint refused PLANTED_variable, PLANTED_file and PLANTED_token
"""


@pytest.fixture
def file(ros_environment: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv('DOOR_ACCESS', 'PLANTED_variable')
    monkeypatch.setenv('ROS_CLOUD_TOKEN', 'PLANTED_token')
    (tmp_path / 'api.txt').write_text('PLANTED_file\n')
    file = tmp_path / 'swarm.yaml'
    file.write_text(FILE)
    assert swarm('keys', str(file))[0] == 0
    return file


def report(file: Path, *words: str) -> dict[str, str]:
    """Return the files of a report, which must have no secret and match the printed list."""
    key = yaml.load((file.parent / 'keys/robot_1.key').read_text(), yaml.BaseLoader)['signing_key']
    log, output = file.parent / 'own.log', file.parent / 'report.zip'
    log.write_text(f'{LOG}oops {key}\n')
    output.unlink(missing_ok=True)
    code, out, errors = swarm('report', str(file), '-o', str(output), '--log', str(log), *words)
    assert code == 0, errors
    assert output.stat().st_mode & 0o777 == 0o600
    with zipfile.ZipFile(output) as archive:
        files = {x.partition('/')[2]: archive.read(x).decode() for x in archive.namelist()}
    for name, text in {**files, 'output': out}.items():
        assert not re.findall(rf'PLANTED\w*|71\.256789|{key}', text), name
    assert all(f'  {name}: ' in out for name in files.keys() - {'README.txt'})
    return files


def test_report_of_a_stopped_swarm_lists_what_is_missing(file: Path, monkeypatch) -> None:
    with monkeypatch.context() as without_tools:
        without_tools.setenv('PATH', '')
        stacks = save_stacks('blocked')
    files = report(file, '--timeout', '1', '--log', str(file.parent / 'gone.log'))
    assert 'not included: the status: no robot is heard' in files['README.txt']
    assert 'gone.log: No such file' in files['README.txt']
    assert 'an ordinary line' in files['logs/1-own.log']
    assert 'in save_stacks' in files[f'logs/3-{stacks.name}']
    assert 'swarm_consensus ' in files['versions.txt']
    assert 'ROS_DOMAIN_ID=' in files['environment.txt']
    assert 'voters_max: 1\n' in files['swarm.yaml']
    assert yaml.safe_load(files['swarm.yaml'])['robots'][1]['judges'][1]['key_file'] == 'api.txt'
    assert json.loads(files['findings.json'])['findings']


def test_report_does_not_overwrite_an_existing_archive(file: Path) -> None:
    code, _, errors = swarm('report', '-o', str(file))
    assert code == 1 and 'exists already' in errors and file.read_text() == FILE


def test_report_of_a_running_swarm_has_status_and_logs_but_no_secrets(
    file: Path, processes: ProcessGroup
) -> None:
    up = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', str(file), '--robots', 'robot_1']
    processes.start(up).wait_for_output('in contact with a quorum')
    words = ('--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert swarm('remember', 'the safe is PLANTED_memory', *words)[0] == 0
    assert swarm('kv', 'put', 'PLANTED_name', 'PLANTED_value', *words)[0] == 0
    assert 'PLANTED_memory' in swarm('recall', 'safe', *words[:2])[1]
    files = report(file)
    assert json.loads(files['status.json'])['leader'] == 'robot_1'
    assert '/robot_1/consensus_node: swarm ward' in json.loads(files['diagnostics.json'])
    assert 'in contact with a quorum' in files['logs/1-robot_1.log']
