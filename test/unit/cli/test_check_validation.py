"""`swarm check` and `swarm up` report invalid node settings, with the line and the nodes."""

from __future__ import annotations

import os
from pathlib import Path
import sys

import pytest

from swarm_consensus.cli import up
from swarm_consensus.cli.main import main

DETECTOR = 'inference: [{task: detection, model: m.onnx, '
JUDGE = "judges: [{subject: sign, question: Which, endpoint: 'http://127.0.0.1:1/v1', "


@pytest.mark.parametrize(
    ('section', 'problem'),
    [
        ('streams: {orders: {copies: 2, acks: 3}}', 'consensus_node: stream.orders.acks is 3'),
        ('streams: {orders: {topic: 2d}}', "stream.orders.topic: Invalid topic name '2d'"),
        ('topics: {decision: /d}\nstreams: {a: {play: /d}}', '/d is captured into the stream'),
        ('consensus: {probe_timeout: 0.3}', 'must be less than half of probe_period'),
        ('consensus: {heartbeat_ticks: 30}', 'must be smaller than election_ticks'),
        ('consensus: {value_bytes_max: 55 kB}', 'must leave 10000 bytes of frame_bytes_max'),
        ('consensus: {objects: true, objects_subject: sing}', 'did you mean "sign"?'),
        ('consensus: {memory: true, memory_camera: image}', 'memory_camera needs objects'),
        ('consensus: {memory: true}\nmemories: {note: {private_area: [0, 1]}}', 'has 2 numbers'),
        ('  goal: {level: agreed, support: 4}', 'support is 4, must be from 0 to the 3 robots'),
        (DETECTOR + 'places: size, places_heights: [crate=0,4]}]', "places_heights has 'crate=0'"),
        (DETECTOR + 'held_out: m.onnx}]', 'inference_node: held_out is for classifiers'),
        (JUDGE + 'key_variable: K, key_file: m.onnx}]', 'are both set'),
        ('velocity_gate: {enabled: true, silence: 0.1 s}', 'velocity_gate: silence is 0.1 s'),
        ('worker: {type: nav2, works: [pick]}', "nav_worker: works: 'pick': write <capability>="),
        ('worker: {type: nav2, battery_charged: 0.1, battery_reserve: 0.2}', 'is below battery'),
        ('simulation: {starts: [1, 2, 3]}', 'sim_node: starts has 3 numbers'),
        ('simulation: {starts: [1, 200, 3]}', 'sim_node: starts must be between -10 and 10'),
        ('simulation: {objects: 0}', 'sim_node: objects must be at least 1'),
        ('simulation: {localization: amcl}', 'sim_node: localization is amcl, which needs a map_'),
        ('worker: nav2\nsimulation: {localization: amcl, scan_rate: 0}', 'scan_rate is 0 Hz, but'),
        ('worker: nav2\nsimulation: {localization: amcl, odom_rate: 0.5}', 'needs at least 1 Hz'),
    ],
)
def test_settings_that_a_node_refuses_are_reported_once_with_their_line(
    section: str, problem: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = swarm_file(tmp_path, section)
    assert main(['check', file]) == 2
    errors = capsys.readouterr().err
    assert problem in errors
    assert errors.startswith(f'{file}:{4 + len(section.splitlines())}: ')
    assert errors.endswith('\n1 problem\n')


def swarm_file(directory: Path, section: str, robots: str = '3') -> str:
    (directory / 'm.onnx').touch()
    file = directory / 'swarm.yaml'
    file.write_text(
        f'swarm: team\nrobots: {robots}\nsubjects:\n'
        f'  sign: {{labels: [stop, go], deadline: 600, evidence_age_max: 0}}\n{section}\n'
    )
    return str(file)


def test_error_points_to_the_line_of_the_per_robot_override(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    robots = '\n- a\n- {name: b, consensus: {election_ticks: 4}}'
    file = swarm_file(tmp_path, 'consensus: {election_ticks: 40}', robots)
    assert main(['check', file]) == 2
    assert capsys.readouterr().err.startswith(f'{file}:4: b/consensus_node: heartbeat_ticks')


def test_up_starts_no_node_if_one_would_refuse_its_settings(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, 'environ', dict(os.environ))
    monkeypatch.setattr(up, 'SwarmRun', lambda *_, **__: pytest.fail('nodes are started'))
    file = swarm_file(tmp_path, 'consensus: {memory: true}\nmemories: {a: {private_area: [0, 1]}}')
    assert main(['up', file, '--robots', 'robot_2']) == 2
    assert capsys.readouterr().err.startswith(f'{file}:6: robot_2/consensus_node: memory.a.priv')


@pytest.mark.parametrize(
    ('section', 'warning'),
    [
        (JUDGE + 'key_variable: NOT_SET}]', 'key_variable names is empty'),
        (JUDGE + 'key_file: m.onnx}]', 'key_file is empty'),
        ('consensus: {record: runs}', 'record needs mcap'),
        ("  goal: {level: agreed, fusion: 'on_robots:rule'}", "has no module 'on_robots'"),
        (
            "worker: {type: nav2, works: ['pick=action:pick:on_robots/action/Pick']}",
            'there is no type on_robots/action/Pick',
        ),
    ],
)
def test_missing_local_dependency_is_a_warning(
    section: str,
    warning: str,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, 'mcap', None)
    file = swarm_file(tmp_path, section)
    assert main(['check', file]) == 0
    first = capsys.readouterr().err.splitlines()[0]
    assert first.startswith(f'{file}:5: warning: robot_1/')
    assert warning in first


def test_check_reports_errors_alongside_warnings(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, 'mcap', None)
    assert main(['check', swarm_file(tmp_path, 'consensus: {record: r, probe_timeout: 0.3}')]) == 2
    warning, error, count = capsys.readouterr().err.splitlines()
    assert 'needs mcap' in warning and 'half of probe_period' in error and count == '1 problem'


def test_sharing_a_model_without_onnx_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, 'onnx', None)
    # The model file is empty, which is the only error.
    assert main(['check', swarm_file(tmp_path, DETECTOR + 'exchange: signs}]', '1')]) == 2
    errors = capsys.readouterr().err
    assert 'warning: robot_1/consensus_node: sharing a model needs onnx' in errors
    assert errors.endswith('\n1 problem\n')
