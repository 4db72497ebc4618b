"""The commands of the README, for the tests that run them."""

from __future__ import annotations

import os
from pathlib import Path
import re
import shlex
import subprocess
import sys

from swarm_testing.manual import README, ROOT, shell_commands, spans
from swarm_testing.patience import WAIT_S

BIN = Path(sys.executable).parent
# These make a target use the environment of the tests, which its set-up would otherwise change.
WITHOUT_SET_UP = (f'--file={ROOT / "Makefile"}', f'BIN={BIN}', 'SET_UP=:')
# An inline span is a command if it has a program and arguments, or sets a variable of make.
_COMMAND_SPAN = re.compile(r'(make|swarm|ros2|colcon|source|pip|python3?) .+|[A-Z_]+=.+')


def commands_of(page: Path) -> set[str]:
    """Return the commands in the blocks and sentences of a page."""
    return {*shell_commands(page), *filter(_COMMAND_SPAN.fullmatch, spans(page))}


def readme_command(printed: str) -> list[str]:
    """Return the words of a command that the caller runs; it then counts as tested."""
    assert printed in commands_of(README), f'the README does not show `{printed}`'
    program, *arguments = shlex.split(printed)
    return [str(BIN / program) if program == 'swarm' else program, *arguments]


def recipe(make: list[str]) -> list[str]:
    """Return the last program that a command of make starts, so that a test can add options."""
    script = subprocess.check_output(
        [*make, *WITHOUT_SET_UP, '--dry-run'],
        cwd=ROOT,
        # The variables and flags of the make that runs the tests must not apply.
        env={'PATH': os.environ['PATH']},
        text=True,
        timeout=WAIT_S,
    )
    lines = script.replace('\\\n', ' ').splitlines()
    return shlex.split([line for line in lines if line.startswith(str(BIN))][-1])
