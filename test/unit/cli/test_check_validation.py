"""`swarm check` reports what the nodes refuse, and names the nodes."""

from __future__ import annotations

from pathlib import Path
import sys

import pytest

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
        (JUDGE + 'key_variable: NOT_SET}]', 'key_variable names is empty'),
        ('velocity_gate: {enabled: true, silence: 0.1 s}', 'velocity_gate: silence is 0.1 s'),
        ('worker: {type: nav2, works: [pick]}', "nav_worker: works: 'pick': write <capability>="),
        ('worker: {type: nav2, battery_charged: 0.1, battery_reserve: 0.2}', 'is below battery'),
        ('simulation: {starts: [1, 2, 3]}', 'sim_node: starts has 3 numbers'),
    ],
)
def test_settings_that_a_node_refuses_are_reported_once(
    section: str, problem: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / 'm.onnx').touch()
    file = tmp_path / 'swarm.yaml'
    file.write_text(
        'swarm: team\nrobots: 3\nsubjects:\n'
        f'  sign: {{labels: [stop, go], deadline: 600, evidence_age_max: 0}}\n{section}\n'
    )
    assert main(['check', str(file)]) == 2
    errors = capsys.readouterr().err
    assert problem in errors
    assert errors.endswith('\n1 problem\n')


def test_sharing_a_model_without_onnx_is_reported(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / 'm.onnx').touch()
    file = tmp_path / 'swarm.yaml'
    file.write_text(f'swarm: team\nrobots: 1\n{DETECTOR}exchange: signs}}]\n')
    monkeypatch.setitem(sys.modules, 'onnx', None)
    assert main(['check', str(file)]) == 2
    assert 'consensus_node: sharing a model needs onnx' in capsys.readouterr().err
