"""Acknowledge a finding about past events, such as a failed mission."""

from __future__ import annotations

import argparse
from typing import Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask, exit_code

GROUP = 'operate'
MANUAL = 'doctor.md#work'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('code', help='code of the finding, such as mission-failed or tasks-failed')
    add_robot_arguments(parser, timeout=5.0)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""

    async def acknowledge(client: Any) -> int:
        return exit_code(await client.acknowledge(arguments.code, timeout=arguments.timeout))

    return ask(arguments, acknowledge, done=f'Acknowledged {arguments.code}.', names_robot=True)
