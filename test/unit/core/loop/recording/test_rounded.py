"""Tests of replays that round differently; test/package/test_arm.py uses another processor."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import re
from typing import Any

import msgspec
import numpy as np
import pytest
from swarm_testing.float_recordings import record

from swarm_consensus.cli.main import main
from swarm_consensus.core.decide.fusion.rules import RULES
from swarm_consensus.core.loop.recording.journal import JournalWriter, read_journal
from swarm_consensus.core.loop.recording.recorder import RecordedCall
from swarm_consensus.core.loop.recording.replay import replay
from swarm_consensus.core.loop.recording.rounded import RoundingFilter, may_be_rounded
from swarm_consensus.core.loop.recording.values import output_text
from swarm_consensus.core.ros.node.recording import runtime_factory


@pytest.fixture(scope='module')
def recordings(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp('recordings')
    record(folder, seed=1, robots=2, rounds=3)
    return folder


def change_exp(monkeypatch: pytest.MonkeyPatch, change: Callable[[Any], Any]) -> None:
    exp = np.exp
    monkeypatch.setattr(np, 'exp', lambda x: change(exp(x)))


def last_bit(numbers: Any) -> Any:
    return np.nextafter(numbers, np.ones_like(numbers))


def with_messages(source: Path, target: Path, messages: list[bytes]) -> Path:
    with JournalWriter(target, '/r1/recording') as journal:
        for call in read_journal(source):
            journal.write(0, [*call[:-1], messages] if call[0] == RecordedCall.STEP else call)
    return target


def test_same_processor_reports_no_rounding(recordings, capsys) -> None:
    assert main(['replay', '--quiet', str(recordings / 'r1.mcap')]) == 0
    assert capsys.readouterr().out.splitlines()[1:] == [
        '  the replay is identical, to the last frame'
    ]


def test_other_rounding_replays_to_the_end_and_is_reported(recordings, monkeypatch, capsys) -> None:
    change_exp(monkeypatch, last_bit)
    assert main(['replay', '--quiet', str(recordings)]) == 0
    report = capsys.readouterr().out
    assert report.count('differ only by rounding') == 2
    assert report.count('the replay is otherwise the same, to the last frame') == 2


def test_own_proposal_is_recognized_with_its_recorded_confidence(recordings, monkeypatch) -> None:
    """The log then has the recorded number, while the proposer remembers the replayed one."""
    fuse = RULES['log_linear']
    monkeypatch.setitem(RULES, 'log_linear', lambda *evidence: last_bit(fuse(*evidence)))
    results = [
        replay(path, runtime_factory, lambda step: step.outputs, rounding=RoundingFilter())
        for path in recordings.iterdir()
    ]
    assert [result.divergence for result in results] == [None, None]
    assert any(
        re.match(r'EvidenceNotification\(.*\bterm=[1-9].*\bexact=True', output_text(output))
        for result in results
        for output in result.extracted
    )


def test_frames_differ_without_the_recorded_messages(recordings, tmp_path, monkeypatch) -> None:
    change_exp(monkeypatch, last_bit)
    copies = [with_messages(path, tmp_path / path.name, []) for path in recordings.iterdir()]
    results = [replay(path, runtime_factory, rounding=RoundingFilter()) for path in copies]
    assert 'sends frames' in {result.divergence.what for result in results if result.divergence}


def test_real_difference_is_reported_with_both_platforms(recordings, monkeypatch, capsys) -> None:
    change_exp(monkeypatch, lambda numbers: numbers + 1e-5)
    monkeypatch.setattr('platform.machine', lambda: 'riscv64')
    assert main(['replay', '--quiet', str(recordings)]) == 1
    report = capsys.readouterr().out
    assert report.count('NOT THE SAME') == report.count('replayed on riscv64') == 2


def test_invalid_recorded_message_is_rejected(recordings, tmp_path, capsys) -> None:
    path = with_messages(recordings / 'r1.mcap', tmp_path / 'r1.mcap', [b'\xc1'])
    assert main(['replay', str(path)]) == 2
    assert 'is invalid' in capsys.readouterr().err


def test_message_is_replaced_once_and_only_for_rounding() -> None:
    recorded, rounded, changed = (msgspec.msgpack.encode([1, [x]]) for x in (0.3, 0.1 + 0.2, 0.31))
    rounding = RoundingFilter()
    rounding.begin([recorded])
    assert list(map(rounding.message, (changed, rounded, rounded))) == [changed, recorded, rounded]


@pytest.mark.parametrize(
    ('field', 'is_kept'),
    [([0.5], True), (b'{"x":1e-17}', True), (b'0.5', True), (b'[1]', False), (b'\x920.5', False)],
)
def test_only_messages_with_floats_are_recorded(field: object, is_kept: bool) -> None:
    assert may_be_rounded(msgspec.msgpack.encode([1, [field]])) is is_kept
