"""
Any text in any argument of any verb is stored unchanged or refused clearly, by a real robot.

The arguments come from the parsers, so a new one is tested without a change here.
"""

from __future__ import annotations

import argparse
from contextlib import redirect_stderr, redirect_stdout
import io
from itertools import count
import json
from random import Random
import re
import signal

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.seeds import BASE, TIMES, rest_in_soak
from swarm_testing.unicode_robot import ROBOT, STREAM, unicode_robot
from swarm_testing.unicode_texts import blank_texts, invalid_texts, mixed_text
from swarm_testing.unicode_verbs import COMMANDS, NEW, arguments_by_command, valid_arguments

from swarm_consensus.cli.main import main
from swarm_consensus.core.client.cli.printing import escaped

NUMBERS = count()
# These arguments get only invalid text: with valid text, the command runs for seconds or until
# Ctrl-C, or looks up a host.
ONLY_INVALID = {
    'dashboard': {'swarm', 'host'},
    'decide': {'subject'},
    'demo': {'output'},
    'doctor': {'swarm_file'},
    'echo': {'swarm', 'sender'},
    'kv watch': {'prefix'},
    'report': {'swarm_file', 'file'},
    'state watch': {'prefix'},
    'top': {'swarm'},
}
STORED = {
    'kv put': 'key',
    'log append': 'text',
    'missions begin': 'mission',
    'remember': 'text',
    'state add': 'element',
    'state put': 'value',
    'tasks add': 'task',
}
# Raw messages from codecs, the operating system and rclpy do not count as an explanation.
UNCLEAR = re.compile(r'codec|null byte|Traceback|incompatible|Invalid \w+ name')
OBEYED_BY_TERMINALS = re.compile('[\x00-\x06\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]')


@pytest.fixture(scope='module')
def arguments() -> dict[str, list[argparse.Action]]:
    return arguments_by_command()


def swarm(*words: str) -> tuple[int, str, str]:
    """Run a command with strict UTF-8 output, and return its exit code, output and errors."""
    out = io.TextIOWrapper(io.BytesIO(), 'utf-8', newline='')
    errors = io.TextIOWrapper(io.BytesIO(), 'utf-8', 'backslashreplace', newline='')
    numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    handlers = {number: signal.getsignal(number) for number in numbers}
    try:
        with redirect_stdout(out), redirect_stderr(errors):
            code = main(words)
    except SystemExit as ending:
        code = ending.code
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
    return code, *(each.detach().getvalue().decode() for each in (out, errors))


def ask(*words: str) -> str:
    """Run a command that must succeed."""
    code, out, errors = swarm(*words, '--robot', ROBOT, '--timeout', str(WAIT_S))
    assert code == 0, errors
    return out


def words_of(command: str, actions: list[argparse.Action], given: dict[str, str]) -> list[str]:
    options, positionals = [], []
    for action in actions:
        # The search for any robot would take a second in each command.
        is_needed = action.required or 'SWARM_ROBOT' in (action.help or '')
        default = ROBOT if action.dest == 'robot' and is_needed else None
        value = given.get(action.dest, default)
        if value is not None and action.option_strings:
            options.append(f'{action.option_strings[-1]}={value}')
        elif value is not None:
            positionals.append(value)
    return [*command.split(), *options, *positionals]


def assert_stored(command: str, given: dict[str, str], out: str) -> None:
    """Read back what a successful command has stored, with another command."""
    if command == 'kv put':
        assert ask('kv', 'get', given['key']) == given['value']
    elif command == 'state put':
        assert ask('state', 'get', given['key'], '--raw') == given['value']
    elif command == 'state add':
        ask('state', 'remove', given['key'], f'--element={given["element"]}')
    elif command == 'log append' and 'shared' not in given:
        offset = out.split()[-1]
        record = json.loads(ask('log', 'read', given['stream'], '--offset', offset, '--json'))
        assert (record['value'], record.get('key', '')) == (given['text'], given['key'])
    elif command == 'tasks add':
        assert escaped(given['task']) in ask('tasks', 'list', given['task'])
    elif command == 'missions begin':
        shown = ask('missions', 'show', given['mission'])
        assert escaped(f'{given["mission"]}  {given["name"]}') in shown
    elif command == 'remember':
        assert escaped(given['text']) in ask('recall')


@pytest.fixture(scope='module')
def robot(tmp_path_factory):
    with unicode_robot(tmp_path_factory.mktemp('unicode')) as process:
        ask('kv', 'put', 'known', 'value')
        ask('log', 'append', STREAM, 'first')
        ask('missions', 'begin', 'ended', 'echo')
        ask('missions', 'begin', 'listening', 'listen')
        yield process


def texts_for(command: str, action: argparse.Action, seed: int) -> list[str]:
    """Draw only a few texts, because each command must first discover the robot."""
    random = Random(f'{seed} {command} {action.dest}')
    drawn = invalid_texts(random)
    if action.dest not in ONLY_INVALID.get(command, ()):
        drawn.append(mixed_text(random))
        # For an option, a blank text usually means its default.
        if not action.option_strings and command != 'sim':
            drawn += blank_texts(random)
    return drawn


def attempt(command: str, actions: list[argparse.Action], dest: str, text: str) -> None:
    """Run a command with a text, and check its refusal or what it has stored."""
    given = {
        name: f'name_{next(NUMBERS)}' if value == NEW else value
        for name, value in valid_arguments(command, actions).items()
    } | {dest: text}
    code, out, errors = swarm(*words_of(command, actions, given))
    assert not UNCLEAR.search(errors), errors
    assert not OBEYED_BY_TERMINALS.search(out + errors)
    if code:
        assert code in (1, 2) and (out + errors).strip()
    else:
        assert_stored(command, given, out)


@pytest.fixture
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / 'swarm.yaml').write_text('swarm: unicode\nrobots: 1\n')


@pytest.mark.seeds
@pytest.mark.parametrize('seed', range(BASE, BASE + TIMES))
def test_verbs_store_or_reject_sample_unicode_texts(robot, arguments, directory, seed):
    """Every argument gets invalid text, and the commands that store text get valid text."""
    random = Random(seed)
    for command, actions in arguments.items():
        for action in actions:
            for text in invalid_texts(random):
                attempt(command, actions, action.dest, text)
    for command, dest in STORED.items():
        attempt(command, arguments[command], dest, mixed_text(random))


@pytest.mark.seeds
@pytest.mark.parametrize('command', rest_in_soak({**STORED, **COMMANDS}, kept=len(STORED)))
@pytest.mark.parametrize('seed', range(BASE, BASE + TIMES))
def test_verbs_store_or_reject_every_unicode_text(robot, arguments, directory, seed, command):
    for action in arguments[command]:
        for text in texts_for(command, action, seed):
            print(f'{action.dest}={text!a}')
            attempt(command, arguments[command], action.dest, text)
    assert robot.alive and 'Traceback' not in robot.output


def test_robot_still_works_after_unicode_input(robot):
    ask('kv', 'put', 'afterwards', 'value')
    assert ask('kv', 'get', 'afterwards') == 'value'
