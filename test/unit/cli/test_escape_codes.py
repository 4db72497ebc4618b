"""Escape codes in names, labels and values are kept from the terminal; our own colours are not."""

from __future__ import annotations

import io
from pathlib import Path
import sys

import pytest
import rich.console
import rich.live

from swarm_consensus.cli._support.console import Console
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.cli.main import main
from swarm_consensus.core.client.cli.printing import escaped_output, print_bytes


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_check_escapes_a_label(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text('swarm: a\nrobots: 1\nsubjects: {sign: {labels: ["\\e[2Jx", b]}}\n')
    main(['check', str(file)])
    printed = ''.join(capsys.readouterr())
    assert '\x1b' not in printed and '\\x1b[2Jx' in printed


def test_an_error_escapes_an_argument(capsys: pytest.CaptureFixture[str]) -> None:
    main(['replay', 'missing\x1b[2J\x9b\r\u202e.mcap'])
    assert 'missing\\x1b[2J\\x9b\\r\\u202e.mcap' in capsys.readouterr().err


def test_own_colour_codes_are_not_escaped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv('NO_COLOR', raising=False)
    monkeypatch.setattr(sys, 'stdout', terminal := Terminal())
    with escaped_output():
        rich.console.Console(color_system='standard').print('a', style='red')
        Console([]).say('b')
    assert terminal.getvalue() == '\x1b[31ma\x1b[0m\n\x1b[1mswarm\x1b[0m | b\n'


def test_live_display_cursor_codes_are_not_escaped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv('TERM', 'xterm')
    monkeypatch.setattr(sys, 'stdout', terminal := Terminal())
    with escaped_output(), rich.live.Live(console=live_console(sys.stdout)) as live:
        live.update('a', refresh=True)
        live.update('b', refresh=True)
    assert '\x1b[2Kb' in terminal.getvalue() and '\\x1b' not in terminal.getvalue()


def test_node_output_is_escaped_except_for_its_log_colour(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv('NO_COLOR', raising=False)
    terminal, pipe = Terminal(), io.StringIO()
    for stream in (terminal, pipe):
        Console(['r/x'], stream).line('r/x', '\x1b[33m[WARN] mode\x1b[8m\x1b[2J\x1b[0m')
    assert terminal.getvalue().endswith('| \x1b[33m[WARN] mode\\x1b[8m\\x1b[2J\x1b[0m\n')
    assert pipe.getvalue() == 'r/x   | [WARN] mode\\x1b[8m\\x1b[2J\n'


def test_stored_value_is_escaped_on_a_terminal_but_raw_in_a_pipe(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    terminal, pipe = Terminal(), io.TextIOWrapper(data := io.BytesIO())
    for stream in (terminal, pipe):
        monkeypatch.setattr(sys, 'stdout', stream)
        with escaped_output():
            print_bytes(b'a\n\x1b[2J\xff')
    assert terminal.getvalue() == 'a\n\\x1b[2J\\xff\n'
    assert data.getvalue() == b'a\n\x1b[2J\xff'
