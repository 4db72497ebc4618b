"""Check the site of a swarm.yaml, and draw it as a PNG."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys

from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings

GROUP = 'set up'
MANUAL = 'site.md#check-it'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '--robot', default='', help='draw the graph of this robot, if it has a size of its own'
    )
    parser.add_argument(
        '--output',
        type=file_name,
        default='site.png',
        metavar='FILE',
        help='the drawing; it replaces only an earlier drawing (default: %(default)s)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    from swarm_consensus.features.fleet.site.drawing import write_drawing
    from swarm_consensus.features.fleet.site.loading import examined_site
    from swarm_consensus.features.fleet.site.summary import site_summary

    try:
        swarm = load_swarm(arguments.file, robots=())
        settings = site_settings(swarm)
        if not settings.map:
            raise ValueError('has no `site`; add `site: {map: <Nav2 map file>}`')
        if arguments.robot and arguments.robot not in (each.name for each in swarm.robots):
            raise ValueError(f'has no robot "{arguments.robot}"')
        site, problems = examined_site(settings.source())
    except SwarmFileError as error:
        print(error, file=sys.stderr)
        return 2
    except ValueError as error:
        print(f'{arguments.file}: {error}', file=sys.stderr)
        return 2
    print('\n'.join(site_summary(site, swarm)))
    for problem in problems:
        print(f'{arguments.file}: {problem}', file=sys.stderr)
    try:
        write_drawing(site.for_robot(arguments.robot), Path(arguments.output).expanduser())
    except OSError as error:
        print(f'cannot write {arguments.output}: {error.strerror or error}', file=sys.stderr)
        return 1
    print(f'Wrote {arguments.output}')
    return 2 if problems else 0
