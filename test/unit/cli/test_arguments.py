"""Verbs accept negative coordinates and quantities with units."""

from __future__ import annotations

import argparse
import importlib
import shlex

import pytest

from swarm_consensus.cli.main import main, verb_modules


@pytest.mark.parametrize(
    ('line', 'expected'),
    [
        ('remember oil --robot r --at -3.5,4', {'at': (-3.5, 4.0)}),
        ('remember oil --robot r --at "(-3 m, 40 cm)"', {'at': (-3.0, 0.4)}),
        ('recall --robot r --near -.5,-4 --within 50cm', {'near': (-0.5, -4.0), 'within': 0.5}),
        ('recall --robot r --near "door, left"', {'near': 'door, left'}),
        ('tasks add t -1e1 -2m --robot r --deadline-in 1h30min', {'y': -2, 'deadline_in': 5400}),
        ('kv get k --robot r --timeout 500ms', {'timeout': 0.5}),
        ('up swarm.yaml --stop-timeout 1m', {'stop_timeout': 60.0}),
        ('record -o run.mcap --seconds "2 hours"', {'seconds': 7200.0}),
    ],
)
def test_negative_coordinates_and_units_are_parsed(
    line: str, expected: dict[str, object], monkeypatch: pytest.MonkeyPatch
) -> None:
    words = shlex.split(line)
    given: list[argparse.Namespace] = []
    verb = importlib.import_module(verb_modules()[words[0]])
    monkeypatch.setattr(verb, 'run', lambda arguments: given.append(arguments) or 0)
    assert main(words) == 0
    assert {name: getattr(given[0], name) for name in expected} == expected


@pytest.mark.parametrize(
    ('text', 'hint'), [('1:30', 'may be 1h30min or 1min30s'), ('1,5', 'write it like 1.5')]
)
def test_invalid_duration_gives_a_hint(
    text: str, hint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit):
        main(['top', '--period', text])
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize(
    ('line', 'name'),
    [('check ~/x', 'file'), ('echo ~/x', 'file'), ('record --output=~/x', 'output')],
)
def test_path_arguments_expand_tilde(line, name, monkeypatch):
    monkeypatch.setenv('HOME', '/home/me')
    words, given = line.split(), []
    verb = importlib.import_module(verb_modules()[words[0]])
    monkeypatch.setattr(verb, 'run', lambda arguments: given.append(arguments) or 0)
    assert main(words) == 0
    assert str(getattr(given[0], name)) == '/home/me/x'
