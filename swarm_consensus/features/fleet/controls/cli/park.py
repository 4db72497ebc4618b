"""Send all robots to the nearest parking spots, or release them; no safety function."""

from __future__ import annotations

import argparse
import sys
from typing import Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped

GROUP = 'operate'
MANUAL = 'controls.md#park-all'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    either = parser.add_mutually_exclusive_group()
    either.add_argument('--why', default='', help='reason to show')
    either.add_argument('--release', action='store_true', help='let the robots work again')
    add_robot_arguments(parser, timeout=5.0, positional_file=True)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""

    async def release(client: Any) -> int:
        outcome = await client.controls.release(timeout=arguments.timeout)
        if outcome.status.answered and outcome.reason:
            print(escaped(f'warning: {outcome.reason}'), file=sys.stderr)
        return exit_code(outcome)

    async def park(client: Any) -> int:
        return exit_code(await client.controls.park_all(arguments.why, timeout=arguments.timeout))

    if arguments.release:
        return ask(arguments, release, done='The robots are released.')
    return ask(
        arguments, park, done='All robots are told to park; `swarm robots` shows which have.'
    )
