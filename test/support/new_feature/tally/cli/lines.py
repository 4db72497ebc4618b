"""Add the number of lines in a file to the tally."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys

from swarm_consensus.core.client.cli.asking import add_robot_arguments
from swarm_consensus.core.client.cli.input import read_file
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.features.tally.cli.add import add_amount

GROUP = 'operate'
_FILE_LIMIT = SizeLimit(1_000_000)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=Path, help='a list with one item on each line')
    add_robot_arguments(parser, timeout=5.0)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        lines = read_file(arguments.file, _FILE_LIMIT).splitlines()
    except ValueError as error:
        print(error, file=sys.stderr)
        return 2
    return add_amount(arguments, len(lines))
