"""Say what is wrong with a swarm or its machines, and how to fix it."""

from __future__ import annotations

import argparse

from swarm_consensus.cli._support.examining import add_examining_arguments, examine
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.printing import print_json
from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.health.finding_kinds import SWARM_OPEN
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.operations.finding_kinds import FILE_INVALID

GROUP = 'operate'
MANUAL = 'doctor.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_examining_arguments(parser)
    parser.add_argument('--json', action='store_true', help='print the result as JSON')
    parser.add_argument(
        '--ignore',
        action='append',
        default=[],
        metavar='CODE',
        help='leave out the findings with this code; may be repeated',
    )
    parser.set_defaults(print_file_error_as_json=_print_file_error)


def _print_file_error(error: SwarmFileError) -> None:
    findings = [
        FILE_INVALID.finding(each.located(error.file), severity=Severity.ERROR).to_json()
        for each in error.problems
    ]
    gap = 'the swarm: its swarm.yaml cannot be used'
    print_json(json_text({'swarm': '', 'heard': [], 'findings': findings, 'unexamined': [gap]}))


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    result = examine(arguments).ignoring(arguments.ignore)
    if arguments.json:
        print_json(json_text(result.to_json()))
    else:
        from swarm_consensus.operations.doctor.text import diagnosis_lines

        print('\n'.join(diagnosis_lines(result)))
    # A swarm is open only by choice, and a doctor that always fails is of no use in a script.
    return 1 if any(each.code != SWARM_OPEN.code for each in result.findings) else 0
