"""Tests of `swarm simulate`: one seed with a trace, and several with a progress bar."""

from __future__ import annotations

import os

import pytest

from swarm_consensus.cli import simulate
from swarm_consensus.cli.main import main
from swarm_consensus.simulation.adversary.checks import Validity
from swarm_consensus.simulation.cameras.history import BeliefHistory
from swarm_consensus.simulation.checks.invariants import LogMatching


@pytest.mark.slow
def test_simulate_prints_summary_and_trace_of_a_seed(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['simulate', '--seed', '9', '--trace']) == 0
    said = capsys.readouterr().out
    assert 'seed 9: held.' in said
    assert 'all is healed' in said and 'AppendEntries' in said


@pytest.mark.slow
@pytest.mark.soak
def test_simulate_counts_results_of_several_seeds(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['simulate', '--seeds', '3', '--base', '8', '--jobs', '2']) == 0
    assert '3 seeds from 8: 0 failed' in capsys.readouterr().out


def test_simulate_failure_prints_trace_and_replay_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(LogMatching, 'wrote', lambda rule, robot, persist: rule.broken('made up'))
    assert main(['simulate', '--seed', '9']) == 1
    said = capsys.readouterr().err
    assert 'log matching: made up' in said
    assert 'swarm simulate --seed 9 --trace' in said
    assert ' ms  r' in said


@pytest.mark.slow
def test_simulate_agreed_prints_summary_and_trace_of_a_seed(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert main(['simulate', '--agreed', '--seed', '9', '--trace']) == 0
    said = capsys.readouterr().out
    assert 'seed 9: held.' in said and 'network: ' in said
    assert 'Statement' in said and 'ends epoch 1' in said


@pytest.mark.slow
def test_simulate_agreed_counts_results_of_several_seeds(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert main(['simulate', '--agreed', '--seeds', '3', '--base', '8', '--jobs', '2']) == 0
    said = capsys.readouterr().out
    assert '3 seeds from 8: 0 failed' in said and 'epochs agreed' in said


@pytest.mark.slow
def test_simulate_agreed_failure_prints_the_replay_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        Validity, 'settled', lambda check, robot, epoch, vector: check.broken('made up')
    )
    assert main(['simulate', '--agreed', '--seed', '9']) == 1
    said = capsys.readouterr().err
    assert 'validity: made up' in said
    assert 'swarm simulate --agreed --seed 9 --trace' in said
    assert 'step ' in said


@pytest.mark.slow
@pytest.mark.parametrize(('mode', 'text'), [([], 'roams for'), (['--agreed'], 'network: wifi')])
def test_simulate_wifi_uses_that_radio(
    capsys: pytest.CaptureFixture[str], mode: list[str], text: str
) -> None:
    assert main(['simulate', *mode, '--wifi', '--seed', '9', '--trace']) == 0
    assert text in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize('flags', ['--wifi', '--agreed --wifi'])
def test_simulate_wifi_failure_prints_the_flag_in_the_replay_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, flags: str
) -> None:
    monkeypatch.setattr(LogMatching, 'wrote', lambda rule, *_: rule.broken('made up'))
    monkeypatch.setattr(Validity, 'settled', lambda check, *_: check.broken('made up'))
    assert main(['simulate', *flags.split(), '--seed', '9']) == 1
    assert f'swarm simulate {flags} --seed 9 --trace' in capsys.readouterr().err


@pytest.mark.slow
def test_simulate_cameras_counts_the_checked_answers(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['simulate', '--cameras', '--seeds', '1', '--base', '29', '--jobs', '1']) == 0
    said = capsys.readouterr().out
    assert '1 seeds from 29: 0 failed' in said and 'steady answers' in said


@pytest.mark.slow
def test_simulate_cameras_failure_prints_the_policy_and_the_replay_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(BeliefHistory, 'confidence_max', lambda *_, **__: 0.0)
    assert main(['simulate', '--cameras', '--seed', '29']) == 1
    said = capsys.readouterr().err
    assert 'InvariantBroken: age' in said and 'committed, log_linear' in said
    assert 'swarm simulate --cameras --seed 29 --trace' in said


def test_simulate_smallest_file_failure_prints_its_replay_command(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(BeliefHistory, 'confidence_max', lambda *_, **__: 0.0)
    assert main(['simulate', '--cameras', '--smallest-file', '--seed', '8']) == 1
    said = capsys.readouterr().err
    assert 'robot_1' in said and 'ended differently' not in said
    assert 'swarm simulate --cameras --smallest-file --seed 8 --trace' in said


def test_simulate_smallest_file_needs_cameras(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['simulate', '--smallest-file']) == 2
    assert 'needs --cameras' in capsys.readouterr().err


@pytest.mark.parametrize('flag', ['--agreed', '--wifi'])
def test_simulate_cameras_refuses_other_modes(
    capsys: pytest.CaptureFixture[str], flag: str
) -> None:
    assert main(['simulate', '--cameras', flag]) == 2
    assert 'cannot be combined' in capsys.readouterr().err


@pytest.mark.slow
def test_simulate_reports_a_killed_worker_process(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    storm = simulate._STORM
    ends_its_process = simulate._Kind(storm.run_seed, os._exit, storm.description, storm.command)
    monkeypatch.setattr(simulate, '_STORM', ends_its_process)
    assert main(['simulate', '--seeds', '20', '--jobs', '1']) == 1
    said = capsys.readouterr()
    assert said.out.startswith('0 seeds from 1')
    assert '20 seeds were not run: one of the processes was killed' in said.err
