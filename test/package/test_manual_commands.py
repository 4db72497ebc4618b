"""
The commands in README and docs are valid.

Each kind of command has a function that finds it in a page, and one that checks it. The last tests
show that the former miss nothing, and that the latter reject mistakes.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterator
from functools import cache
import importlib
import importlib.util
from pathlib import Path
import re
import shlex
from typing import Any
from unittest.mock import patch

import pytest
from swarm_testing.executables import EXECUTABLES
from swarm_testing.launch_files import ARGUMENTS
from swarm_testing.manual import PAGES, ROOT, cases, shell_commands, shell_lines, spans
import yaml

from swarm_consensus.cli._support.verbs import verb_modules
from swarm_consensus.cli.main import main
from swarm_consensus.core.client.cli.arguments import Parser

# Options of ROS and its tools.
OPTIONS_OF_OTHERS = {'--ros-args', '--disable-rosout-logs', '--clock'}
SENT_MESSAGE = re.compile(r'ros2 (topic pub|action send_goal|service call) ')
MESSAGE_AND_FIELDS = re.compile(r""".* (\w+)/(msg|action|srv)/(\w+) (['"])(.+)\4""")


def mentions(page: Path, pattern: str) -> list[str]:
    """Return the matches in the page's shell lines, including their comments, and in its spans."""
    return [
        found for text in shell_lines(page) + spans(page) for found in re.findall(pattern, text)
    ]


def swarm_commands(page: Path) -> list[str]:
    commands = [command.removeprefix('sudo ') for command in shell_commands(page)]
    # Pipes, redirections and `&` are no arguments.
    return [re.split(r' [|>] | &$', each)[0] for each in commands if each.startswith('swarm ')]


def check_swarm_command(command: str) -> None:
    """Parse the command as `swarm` does, without running its verb."""
    _, verb, *arguments = shlex.split(command)
    assert verb in verb_modules()
    with (
        patch('swarm_consensus.cli._support.swarm_file.run_with_file', return_value=0),
        patch(f'{verb_modules()[verb]}.run', return_value=0),
    ):
        try:
            code = main([verb, *arguments])
        except SystemExit as error:
            code = error.code
    assert code == 0


@pytest.mark.parametrize('command', cases(swarm_commands))
def test_documented_command_parses(command: str) -> None:
    check_swarm_command(command)


@cache
def parser_of(verb: str) -> argparse.ArgumentParser:
    parser = Parser(prog=f'swarm {verb}')
    importlib.import_module(verb_modules()[verb]).add_arguments(parser)
    return parser


def options_of(parser: argparse.ArgumentParser) -> Iterator[str]:
    for action in parser._actions:
        yield from action.option_strings
        if isinstance(action, argparse._SubParsersAction):
            for below in action.choices.values():
                yield from options_of(below)


def actions_of(parser: argparse.ArgumentParser) -> set[str]:
    return {
        name
        for action in parser._actions
        if isinstance(action, argparse._SubParsersAction)
        for name in action.choices
    }


def swarm_spans(page: Path) -> list[str]:
    """Return the commands in sentences, which may omit required arguments."""
    return [span for span in spans(page) if re.match(r'swarm (?!<verb>|--version)', span)]


def check_swarm_span(span: str) -> None:
    _, verb, *arguments = span.split()
    assert verb in verb_modules()
    parser = parser_of(verb)
    given = {word.partition('=')[0] for word in arguments if word.startswith('-')}
    assert given <= set(options_of(parser))
    if arguments and (actions := actions_of(parser)):
        assert set(arguments[0].strip('[]').split('|')) <= actions


@pytest.mark.parametrize('span', cases(swarm_spans))
def test_command_in_the_text_exists(span: str) -> None:
    check_swarm_span(span)


def lone_options(page: Path) -> list[str]:
    named = [span.split()[0] for span in spans(page) if span.startswith('--')]
    return [option for option in named if option not in OPTIONS_OF_OTHERS]


@cache
def all_options() -> set[str]:
    return {option for verb in verb_modules() for option in options_of(parser_of(verb))}


def check_option(option: str) -> None:
    assert option in all_options()


@pytest.mark.parametrize('option', cases(lone_options))
def test_option_in_the_text_exists(option: str) -> None:
    check_option(option)


def make_targets(page: Path) -> list[str]:
    return mentions(page, r'\bmake ([a-z][a-z-]*)')


def check_make_target(target: str) -> None:
    assert target in re.findall(r'^([a-z-]+):', (ROOT / 'Makefile').read_text(), re.MULTILINE)


@pytest.mark.parametrize('target', cases(make_targets))
def test_documented_make_target_exists(target: str) -> None:
    check_make_target(target)


def launches(page: Path) -> list[str]:
    return mentions(page, r'ros2 launch swarm_consensus (.+)')


def check_launch(launch: str) -> None:
    file = launch.split()[0]
    assert (ROOT / 'launch' / file).is_file()
    _, names = ARGUMENTS[file.removesuffix('.launch.py')]
    declared = set(names.split())
    if file == 'nav2_gated.launch.py':
        declared |= {'map', 'params_file'}  # declared by Nav2's bringup
    assert set(re.findall(r'(\w+):=', launch)) <= declared


@pytest.mark.parametrize('launch', cases(launches))
def test_documented_launch_file_and_its_arguments_exist(launch: str) -> None:
    check_launch(launch)


def executables(page: Path) -> list[str]:
    return mentions(page, r'ros2 run swarm_consensus (\w+)')


def check_executable(name: str) -> None:
    assert name in EXECUTABLES


@pytest.mark.parametrize('name', cases(executables))
def test_documented_executable_is_installed(name: str) -> None:
    check_executable(name)


def modules(page: Path) -> list[str]:
    return mentions(page, r'python3? -m (swarm_consensus[\w.]*)')


def check_module(name: str) -> None:
    assert importlib.util.find_spec(name) is not None


@pytest.mark.parametrize('name', cases(modules))
def test_documented_module_exists(name: str) -> None:
    check_module(name)


def selections(page: Path) -> list[str]:
    """Return the benchmarks and fuzz targets that the page selects; `name` is a placeholder."""
    return mentions(page, r'(?:fuzz )?\bONLY=(?!name\b)\w+')


def check_selection(selection: str) -> None:
    directory = 'tools/fuzz/targets' if selection.startswith('fuzz ') else 'bench'
    assert list((ROOT / directory).rglob(f'{selection.partition("=")[2]}.py'))


@pytest.mark.parametrize('selection', cases(selections))
def test_documented_benchmark_or_fuzz_target_exists(selection: str) -> None:
    check_selection(selection)


def sent_messages(page: Path) -> list[str]:
    return [command for command in shell_commands(page) if SENT_MESSAGE.match(command)]


def check_sent_message(command: str) -> None:
    parts = MESSAGE_AND_FIELDS.fullmatch(command)
    assert parts, 'the command must end with a type and its quoted fields'
    package, kind, name, _, fields = parts.groups()
    interface = getattr(importlib.import_module(f'{package}.{kind}'), name, None)
    assert interface, f'{package} has no {name}'
    if kind == 'action':
        interface = interface.Goal
    elif kind == 'srv':
        interface = interface.Request
    fill(interface(), yaml.safe_load(fields))


def fill(message: object, fields: dict[str, Any]) -> None:
    for name, value in fields.items():
        assert hasattr(message, name), f'{type(message).__name__} has no field {name}'
        if isinstance(value, dict):
            fill(getattr(message, name), value)
        else:
            setattr(message, name, type(getattr(message, name))(value))


@pytest.mark.parametrize('command', cases(sent_messages))
def test_documented_ros2_command_sends_a_valid_message(command: str) -> None:
    check_sent_message(command)


def test_every_message_that_the_manual_sends_is_found() -> None:
    """The plain count would differ if a command were in a block that the extraction skips."""
    for page in PAGES:
        assert len(sent_messages(page)) == len(SENT_MESSAGE.findall(page.read_text())), page


WRONG_PAGE = """\
Run `swarm dcide sign`, `swarm kv fetch a` or `swarm top --onec`, also with `--jsno`.
See `ONLY=rafts`, `fuzz ONLY=raft_disk` and `ros2 run swarm_consensus viewer`.

- In a list:

  ```sh
  swarm decide --robot robot_1     # the subject is missing
  cd depot && sudo swarm up swarm.yaml \\
      --robot-names robot_1
  swarm dcide sign | less
  ```

```console
$ swarm kv put goal --robot
swarm depot, term 1
```

```sh
make dmeo
python -m swarm_consensus.examples.missing
ros2 launch swarm_consensus swam.launch.py
ros2 launch swarm_consensus swarm.launch.py file:=swarm.yaml
ros2 topic pub /cmd_vel geometry_msgs/msg/Twist '{linear: {w: 0.4}}'
ros2 topic pub /cmd_vel geometry_msgs/msg/Twits '{linear: {x: 0.4}}'
ros2 topic pub /cmd_vel geometry_msgs/msg/Twist {linear:1}
ros2 service call /reset std_srvs/srv/SetBool "{value: true}"
ros2 action send_goal /go nav2_msgs/action/NavigateToPose \\
  '{position: {x: 1.0}}'
```
"""


@pytest.mark.parametrize(
    ('find', 'check', 'count'),
    [
        (swarm_commands, check_swarm_command, 4),
        (swarm_spans, check_swarm_span, 3),
        (lone_options, check_option, 1),
        (make_targets, check_make_target, 1),
        (launches, check_launch, 2),
        (executables, check_executable, 1),
        (modules, check_module, 1),
        (selections, check_selection, 2),
        (sent_messages, check_sent_message, 5),
    ],
)
def test_wrong_commands_are_found_and_rejected(
    find: Callable[[Path], list[str]], check: Callable[[str], None], count: int, tmp_path: Path
) -> None:
    page = tmp_path / 'wrong.md'
    page.write_text(WRONG_PAGE)
    found = find(page)
    assert len(found) == count, found
    for command in found:
        with pytest.raises(AssertionError):
            check(command)
