"""Nodes in the process of consensus_node: which nodes they are, and whose output a line is."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.hosted import HostedNode, HostedOutput, SharedOutput, report
from swarm_consensus.core.ros.processes.in_child import in_child
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervision import ProcessEventKind
from swarm_consensus.core.settings.swarm_file import load_swarm

FILE = """\
swarm: team
robots: [{name: small, processes: {shared: true}}, large]
inference: [{subject: sign, model: m.onnx}, {name: second, subject: sign/b, model: m.onnx}]
velocity_gate: {enabled: true}
subjects: {sign: {labels: [stop, go]}}
"""
HOST, GUEST = 'a/consensus_node', 'a/inference_node'


def test_inference_nodes_share_a_process_which_is_that_of_consensus_only_if_configured(
    tmp_path: Path,
) -> None:
    (tmp_path / 'm.onnx').write_text('model')
    (tmp_path / 'swarm.yaml').write_text(FILE)
    specs = compose(load_swarm(tmp_path / 'swarm.yaml'))
    assert [command.labels for command in node_commands(specs, tmp_path)] == [
        ('small/consensus_node', 'small/inference_sign', 'small/second'),
        ('small/velocity_gate',),
        ('large/consensus_node',),
        ('large/_models', 'large/inference_sign', 'large/second'),
        ('large/velocity_gate',),
    ]


@pytest.fixture
def output(monkeypatch: pytest.MonkeyPatch) -> SharedOutput:
    shared = SharedOutput(HOST, [HostedNode(GUEST, 'inference_node', 'a.inference_node', ())])
    for name, text in shared.variables({}).items():
        monkeypatch.setenv(name, text)
    return shared


def test_multiline_log_message_is_attributed_to_its_logger(output: SharedOutput) -> None:
    lines = {
        '\x1b[33m<a.inference_node> [WARN] first': (GUEST, '\x1b[33m[WARN] first'),
        '  second\x1e\x1b[0m': (GUEST, '  second\x1b[0m'),
        'Fatal Python error': (HOST, 'Fatal Python error'),
        '': (HOST, ''),
        '<rcl> [INFO] of a library\x1e': (HOST, '[INFO] of a library'),
    }
    for line, wanted in lines.items():
        assert output.read(line) == [HostedOutput(*wanted)]


def test_hosted_node_report_is_recognized_by_token_inside_a_line(
    output: SharedOutput, capsys: pytest.CaptureFixture[str]
) -> None:
    report(GUEST, 'died', ProcessEventKind.DIED)
    line = capsys.readouterr().err.rstrip()
    event = HostedOutput(GUEST, 'died', ProcessEventKind.DIED)
    assert output.read(line) == [event]
    assert output.read(f'Trace{line}') == [HostedOutput(HOST, 'Trace'), event]
    assert [each.kind for each in output.read(line[1:]) + output.read(line[:-1])] == [None, None]


@pytest.mark.filterwarnings('ignore:.*fork:DeprecationWarning')
def test_in_child_returns_result_or_raises_with_exit_status() -> None:
    assert in_child(os.getppid) == os.getpid()
    with pytest.raises(ChildProcessError, match='exit code 1'):
        in_child(lambda: 1 / 0)
    with pytest.raises(ChildProcessError, match='signal 9'):
        in_child(lambda: os.kill(os.getpid(), 9))
