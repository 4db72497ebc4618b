"""Check the site of a swarm.yaml, and draw it as a PNG."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys
from typing import Any

from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings

GROUP = 'set up'
MANUAL = 'site.md#check-it'


class _Store(argparse.Action):
    """Stores an argument, and has `swarm` reach the file's robots if they are to be asked."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        setattr(namespace, self.dest, True if self.nargs == 0 else values)
        namespace.swarm_file = namespace.file if namespace.running or namespace.station else None


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', action=_Store, type=file_name, help='path of the swarm.yaml')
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
    parser.add_argument(
        '--running',
        action=_Store,
        nargs=0,
        default=False,
        help='ask the running robots what their fixed cameras see of each zone',
    )
    parser.add_argument(
        '--as',
        action=_Store,
        dest='station',
        default='',
        metavar='NAME',
        help="name of the station's key for that, if this machine has several",
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    from swarm_consensus.features.fleet.site.drawing import write_drawing
    from swarm_consensus.features.fleet.site.loading import examined_site
    from swarm_consensus.features.fleet.site.summary import site_summary
    from swarm_consensus.features.fleet.site.zones import (
        NOT_SURVEYED,
        coverage_summary,
        file_zones,
        zone_summary,
    )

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
    zones = file_zones(swarm)
    lines = [line for zone in zones for line in zone_summary(zone, site.floor)]
    survey = None
    if zones and arguments.swarm_file is not None:
        # Imported late, since it needs ROS.
        from swarm_consensus.features.fleet.site.cli.cameras import survey_cameras

        survey = survey_cameras(zones, arguments.domains)
        lines += [line for zone in zones for line in coverage_summary(zone, survey)]
    elif zones:
        lines.append(NOT_SURVEYED)
    for line in lines:
        print(line)
    for problem in problems:
        print(f'{arguments.file}: {problem}', file=sys.stderr)
    try:
        path = Path(arguments.output).expanduser()
        write_drawing(site.for_robot(arguments.robot), path, zones, survey)
    except OSError as error:
        print(f'cannot write {arguments.output}: {error.strerror or error}', file=sys.stderr)
        return 1
    print(f'Wrote {arguments.output}')
    return 2 if problems else 0
