"""Tests of creating, protecting and comparing access tokens."""

from __future__ import annotations

from pathlib import Path
import stat

import pytest

from swarm_consensus.views.live.access import Access, AccessError, token_from

TOKEN = 'correct horse battery'


@pytest.mark.parametrize(
    ('authorization', 'allowed'),
    [
        (f'Bearer {TOKEN}', True),
        (f'Bearer {TOKEN}x', False),
        (f'Bearer {TOKEN[:-1]}', False),
        (TOKEN, False),
        (f'Basic {TOKEN}', False),
        ('Bearer ', False),
        ('', False),
        ('Bearer \udcff', False),
    ],
)
def test_access_requires_the_correct_token(authorization: str, allowed: bool) -> None:
    assert Access(TOKEN).allows(authorization) is allowed


@pytest.mark.parametrize('authorization', ['', 'Bearer ', 'Bearer x'])
def test_access_without_a_token_is_read_only(authorization: str) -> None:
    assert Access().read_only
    assert not Access().allows(authorization)


def test_short_token_is_rejected() -> None:
    with pytest.raises(AccessError, match='has 15 characters, give it 16'):
        Access('x' * 15)


def test_token_file_is_created_once_and_reused(tmp_path: Path) -> None:
    path = tmp_path / 'token'
    token = token_from(path)
    assert len(token) >= 32 and token_from(path) == token
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert token_from(tmp_path / 'other') != token


def test_token_file_readable_by_others_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / 'token'
    path.write_text(TOKEN)
    path.chmod(0o640)
    with pytest.raises(AccessError, match=f'chmod 600 {path}'):
        token_from(path)


@pytest.mark.parametrize(
    ('content', 'why'), [(b' \n', 'contains no token'), (b'\xff', 'not UTF-8 text')]
)
def test_a_file_without_a_token_is_refused(tmp_path: Path, content: bytes, why: str) -> None:
    path = tmp_path / 'token'
    path.write_bytes(content)
    path.chmod(0o600)
    with pytest.raises(AccessError, match=why):
        token_from(path)
