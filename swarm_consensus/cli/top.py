"""Show the running swarm in the terminal: robots, detectors, network, subjects, decisions, work."""

from __future__ import annotations

import argparse
import os
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.cli.asking import add_file_arguments
from swarm_consensus.core.cli.arguments import seconds
from swarm_consensus.core.cli.silence import silence_hint
from swarm_consensus.views.text import NO_ROBOT, render
from swarm_consensus.views.values import SwarmView

if TYPE_CHECKING:
    from swarm_consensus.views.live.listener import Listener

GROUP = 'watch'

# Minimum and maximum time to listen; robots report their status once per second.
LISTEN_S, LISTEN_MAX_S = 3.0, 10.0
# Robots in these states are not expected to report.
AWAY = ('left', 'dead')
# Width to use when the output is not a terminal.
WIDTH = 140


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    parser.add_argument(
        '--swarm', default='', help='name of the swarm (default: the first one discovered)'
    )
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


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not 0.05 <= arguments.period <= 60.0:
        print(f'--period is {arguments.period:g} s, give 0.05 to 60', file=sys.stderr)
        return 2
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    from rich.console import Console, Group
    from rich.live import Live
    from rich.text import Text

    from swarm_consensus.views.live.listener import Listener

    console, hint = Console(), silence_hint(arguments.described)
    with Listener(arguments.swarm) as listener:
        if arguments.once or not console.is_terminal:
            snapshot = _listen(listener)
            if not snapshot.swarm:
                there = ', '.join(snapshot.other_swarms)
                others = f'there are: {there}' if there else hint
                print(f'{NO_ROBOT}; {others}', file=sys.stderr)
                return 1
            if not console.is_terminal:
                console = Console(width=WIDTH)
            console.print(render(snapshot))
            return 0
        with Live(console=console, screen=True, auto_refresh=False) as live:
            while True:
                snapshot = listener.look()
                below = () if snapshot.swarm else (Text(hint),)
                live.update(Group(render(snapshot), *below), refresh=True)
                time.sleep(arguments.period)


def _listen(listener: Listener) -> SwarmView:
    """Return a snapshot once all expected robots have reported, or after a timeout."""
    begun = time.monotonic()
    while True:
        snapshot = listener.look()
        listened = time.monotonic() - begun
        missing = not (snapshot.robots or snapshot.other_swarms) or any(
            not row.heard and row.state not in AWAY for row in snapshot.robots
        )
        if listened >= LISTEN_S and (not missing or listened >= LISTEN_MAX_S):
            return snapshot
        time.sleep(0.1)
