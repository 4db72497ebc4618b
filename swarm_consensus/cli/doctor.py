"""Say what is wrong with a swarm or this machine, and how to fix it."""

from __future__ import annotations

import argparse
import os
import time
from typing import TYPE_CHECKING

from swarm_consensus.cli.asking import add_file_arguments
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.cli.arguments import seconds
from swarm_consensus.core.cli.printing import print_json

if TYPE_CHECKING:
    from swarm_consensus.operations.doctor.diagnosis import Diagnosis

# With the start and the end of the process, the command takes at most 15 s.
TIMEOUT_S = 11.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    parser.add_argument(
        '--swarm', default='', help='name of the swarm (default: the first one discovered)'
    )
    parser.add_argument(
        '--timeout',
        type=seconds,
        default=TIMEOUT_S,
        help='how long to wait for robots, in seconds (default: %(default)s)',
    )
    parser.add_argument('--json', action='store_true', help='print the result as JSON')
    parser.set_defaults(waits_for_station=False, began_s=time.monotonic())


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.operations.doctor.diagnosis import diagnose

    result: Diagnosis = diagnose(
        arguments.described, arguments.swarm, arguments.began_s + arguments.timeout
    )
    if arguments.json:
        findings = [each.to_json() for each in result.findings]
        print_json(json_text({'findings': findings, 'unexamined': list(result.unexamined)}))
    else:
        for each in result.findings:
            print(f'{each.severity} {each.code}: {", ".join(each.robots)}: {each}')
        for line in result.unexamined:
            print(f'not examined: {line}')
    return 1 if result.findings else 0
