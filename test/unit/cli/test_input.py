"""Verbs reject oversized files and standard input without reading them completely."""

from __future__ import annotations

import argparse
import io
from pathlib import Path
import sys

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.features.event_log.cli.log import kafka_target
from swarm_consensus.features.keyvalue import cli as kv
from swarm_consensus.views.live.access import AccessError, token_from


def sparse_file(directory: Path, size: int) -> Path:
    path = directory / 'large'
    with path.open('wb') as file:
        file.truncate(size)
    return path


def test_oversized_value_file_is_rejected_with_its_size(tmp_path: Path) -> None:
    arguments = argparse.Namespace(value=None, file=sparse_file(tmp_path, 500_000))
    assert kv.value_of(arguments) == bytes(500_000)
    sparse_file(tmp_path, 500_001)
    with pytest.raises(ValueError, match='large has 500,001 bytes, and the limit is value_bytes_m'):
        kv.value_of(arguments)


def test_oversized_stdin_is_rejected_without_reading_it_all(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    arguments = argparse.Namespace(value='-', file=None)
    monkeypatch.setattr(sys, 'stdin', io.TextIOWrapper(io.BytesIO(bytes(500_000))))
    assert kv.value_of(arguments) == bytes(500_000)
    monkeypatch.setattr(sys, 'stdin', io.TextIOWrapper(io.BytesIO(bytes(5_000_000))))
    with pytest.raises(ValueError, match='standard input has more than 500,000 bytes'):
        kv.value_of(arguments)
    assert sys.stdin.buffer.tell() < 1_000_000


def test_a_large_image_file_is_refused(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = sparse_file(tmp_path, 500_000_001)
    with pytest.raises(SystemExit):
        main(['remember', 'x', '--robot', 'r', '--picture', str(path)])
    assert 'has 500,000,001 bytes, and the limit is 500,000,000' in capsys.readouterr().err


def test_large_kafka_settings_are_refused(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match='has 2,000,000 bytes, and the limit is 1,000,000'):
        kafka_target('kafka://localhost:9092/orders', sparse_file(tmp_path, 2_000_000))


def test_a_large_token_file_is_refused(tmp_path: Path) -> None:
    path = sparse_file(tmp_path, 2_000_000)
    path.chmod(0o600)
    with pytest.raises(AccessError, match='has more than 1,000,000 characters'):
        token_from(path)
