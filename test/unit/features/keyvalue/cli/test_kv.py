"""`swarm kv`: its arguments, and how keys and changes are printed."""

from __future__ import annotations

import argparse
import asyncio
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarm_consensus.features.keyvalue import cli as kv
from swarm_consensus.features.keyvalue.protocol.operations import Item


def parsed(*words: str) -> argparse.Namespace:
    """Parse the arguments of `swarm kv`."""
    parser = argparse.ArgumentParser()
    kv.add_arguments(parser)
    return parser.parse_args(list(words))


def test_kv_arguments_have_neutral_defaults() -> None:
    arguments = parsed('put', 'k', 'v', '--robot', 'r')
    assert (arguments.action, arguments.key, arguments.value) == ('put', 'k', 'v')
    assert (arguments.lease, arguments.if_version, arguments.if_value) == (0, -1, None)
    assert parsed('list', '--robot', 'r').prefix == ''
    assert not parsed('get', 'k', '--robot', 'r').local


@pytest.mark.parametrize(
    'words',
    [
        (),
        ('get', '--robot', 'r'),
        ('put', 'k', 'v', '--robot', 'r', '--if-version', 'x'),
        ('fly', '--robot', 'r'),
    ],
)
def test_wrong_usage_is_exit_code_2(
    words: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as caught:
        parsed(*words)
    assert caught.value.code == 2
    assert 'usage:' in capsys.readouterr().err


def test_kv_put_takes_value_from_argument_or_file(tmp_path: Path) -> None:
    """Exactly one of the value and `--file` must be given."""
    path = tmp_path / 'value'
    path.write_bytes(b'\0\xff')
    assert kv.value_of(parsed('put', 'k', 'é', '--robot', 'r')) == 'é'.encode()
    assert kv.value_of(parsed('put', 'k', '', '--robot', 'r')) == b''
    assert kv.value_of(parsed('put', 'k', '--file', str(path), '--robot', 'r')) == b'\0\xff'
    for words in (('put', 'k'), ('put', 'k', 'v', '--file', str(path))):
        with pytest.raises(ValueError, match='give the value or --file'):
            kv.value_of(parsed(*words, '--robot', 'r'))
    with pytest.raises(ValueError, match='No such file'):
        kv.value_of(parsed('put', 'k', '--file', str(tmp_path / 'no'), '--robot', 'r'))


@pytest.mark.parametrize(
    ('value', 'text'),
    [(b'stop', 'stop'), (b'', ''), (b'a\nb', "'a\\nb'"), (b'\xff\0', '<2 bytes>')],
)
def test_value_is_printed_on_one_line(value: bytes, text: str) -> None:
    assert kv.shown(value) == text


def test_a_key_is_shown_with_its_version_and_lease() -> None:
    assert kv.row(Item('a', b'x', 3, 1, 9, 7)).split() == ['v3', 'lease', '7', 'a', 'x']
    assert kv.row(Item('a', b'x', 3, 1, 9, 0)).split() == ['v3', '-', 'a', 'x']


def test_list_escapes_control_characters_in_keys_and_continues(
    capsys: pytest.CaptureFixture[str],
) -> None:
    async def read(*_: Any, **__: Any) -> Any:
        items = (Item('a\x1b[2J\nb', b'x', 1, 1, 1, 0), Item('c', b'y', 1, 2, 2, 0))
        return SimpleNamespace(items=items, more=False, raise_for_status=lambda: None)

    client: Any = SimpleNamespace(range=read)
    assert asyncio.run(kv._QUESTIONS['list'](parsed('list', '--robot', 'r'), client)) == 0
    first, second = capsys.readouterr().out.splitlines()
    assert first.split()[2:] == [r'a\x1b[2J\nb', 'x'] and second.split()[2:] == ['c', 'y']
