"""Add to the tally, and print the total."""

from __future__ import annotations

import argparse
import sys
from typing import Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('amount', type=int, help='amount to add')
    add_robot_arguments(parser, timeout=5.0)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    return add_amount(arguments, arguments.amount)


def add_amount(arguments: argparse.Namespace, amount: int) -> int:
    """Add at the robot that the arguments select, and return the exit code."""

    async def add(client: Any) -> int:
        change = await client.tally.add(amount, timeout=arguments.timeout)
        print(change.reason, file=sys.stdout if change.done else sys.stderr)
        return 0 if change.done else 1

    return ask(arguments, add)
