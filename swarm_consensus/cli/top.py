"""Show the running swarm in the terminal: robots, detectors, network, subjects, decisions, work."""

from __future__ import annotations

import argparse
from contextlib import suppress
import io
import os
import signal
import sys
import time
from typing import TYPE_CHECKING

import msgspec
from rich.console import Console, Group
from rich.live import Live

from swarm_consensus.cli._support.keyboard import keyboard
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.arguments import seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments, add_swarm_argument
from swarm_consensus.core.client.cli.printing import print_json
from swarm_consensus.core.client.cli.silence import silence_hint
from swarm_consensus.views.activities import activities
from swarm_consensus.views.text import NO_ROBOT
from swarm_consensus.views.top.report import render
from swarm_consensus.views.top.screen import TopScreen
from swarm_consensus.views.values import SwarmView

if TYPE_CHECKING:
    from swarm_consensus.views.live.listener import Listener

GROUP = 'watch'
MANUAL = 'views.md'

# Minimum and maximum time to listen; robots report their status once per second.
LISTEN_S, LISTEN_MAX_S = 3.0, 10.0
# Robots in these states are not expected to report.
AWAY = ('left', 'dead')
# Width to use when the output is not a terminal.
WIDTH = 140
# The longest time until the screen follows a new size of the terminal.
REDRAW_S = 0.5


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    add_swarm_argument(parser)
    parser.add_argument(
        '--period',
        type=seconds,
        default=0.5,
        help='refresh period in seconds (default: %(default)s)',
    )
    parser.add_argument(
        '--once',
        action='store_true',
        help=f'listen for {LISTEN_S:g} s ({LISTEN_MAX_S:g} s if a robot is missing), print once '
        'and exit; the default if the output is not a terminal',
    )
    parser.add_argument(
        '--json', action='store_true', help='like --once, but print the snapshot as JSON'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not 0.05 <= arguments.period <= 60.0:
        print(f'--period is {arguments.period:g} s, give 0.05 to 60', file=sys.stderr)
        return 2
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.views.live.listener import Listener

    console, hint = live_console(sys.stdout), silence_hint(arguments.described)
    terminal = sys.stdout.isatty()
    with Listener(arguments.swarm) as listener:
        if terminal and not (arguments.once or arguments.json or console.is_dumb_terminal):
            _watch(listener, console, hint, arguments.period)
            return 0
        snapshot = _listen(listener)
    if not snapshot.swarm:
        print(f'{NO_ROBOT}; {_advice(snapshot, hint)}', file=sys.stderr)
        return 1
    if arguments.json:
        doing = msgspec.to_builtins(activities(snapshot))
        print_json(json_text(msgspec.to_builtins(snapshot) | {'activities': doing}))
    else:
        (console if terminal else Console(width=WIDTH)).print(render(snapshot))
    return 0


def _advice(snapshot: SwarmView, hint: str) -> str:
    """Return what to check if no robot is heard."""
    return f'there are: {", ".join(snapshot.other_swarms)}' if snapshot.other_swarms else hint


def _watch(listener: Listener, console: Console, hint: str, period_s: float) -> None:
    """Show the interactive screen until the user quits."""
    # Exit by an exception, so that the terminal is restored.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if isinstance(console.file, io.TextIOWrapper):
        # Escapes for characters that the terminal cannot encode would make lines too long.
        console.file.reconfigure(errors='replace')
    screen, due_s = TopScreen(console, listener.look(), listener.details_of), 0.0
    with (
        suppress(EOFError),
        keyboard() as read_keys,
        Live(console=console, screen=True, auto_refresh=False) as live,
    ):
        while not screen.ended:
            if time.monotonic() >= due_s:
                snapshot = listener.look()
                screen.update(snapshot, _advice(snapshot, hint))
                due_s = time.monotonic() + period_s
            live.update(Group(*screen.lines()), refresh=True)
            for key in read_keys(min(REDRAW_S, max(0.0, due_s - time.monotonic()))):
                screen.press(key)


def _listen(listener: Listener) -> SwarmView:
    """Return a snapshot once all expected robots and their work are known, or after a timeout."""
    begun = time.monotonic()
    while True:
        snapshot = listener.look()
        listened = time.monotonic() - begun
        missing = not (snapshot.robots or snapshot.other_swarms) or any(
            not row.heard and row.state not in AWAY for row in snapshot.robots
        )
        unread = snapshot.swarm and not snapshot.work.robot
        if listened >= LISTEN_S and (not (missing or unread) or listened >= LISTEN_MAX_S):
            return snapshot
        time.sleep(0.1)
