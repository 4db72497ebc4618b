"""Write a Foxglove layout for the robots of a swarm.yaml."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys

from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.printing import print_json
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.views.foxglove import foxglove_json

GROUP = 'watch'
MANUAL = 'views.md#in-foxglove'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '-o', '--output', type=Path, help='output .json file (default: standard output)'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        # The robots' models need not be present on the viewer's machine.
        text = foxglove_json(load_swarm(arguments.file, robots=[]))
        if arguments.output is None:
            print_json(text.rstrip('\n'))
        else:
            arguments.output.write_text(text, encoding='utf-8')
    except (SwarmFileError, OSError) as error:
        print(error, file=sys.stderr)
        return 2
    return 0
