"""Simulate a camera search or the robots of a swarm.yaml."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys

from swarm_consensus.cli._sim.options import refuse_flags
from swarm_consensus.cli._support.dashboard_flag import add_dashboard_flag
from swarm_consensus.core.client.cli.arguments import file_name, seconds

GROUP = 'try'
MANUAL = 'simulation.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        'file',
        type=file_name,
        nargs='?',
        help='run the robots of this swarm.yaml (default: a search with cameras)',
    )
    parser.add_argument(
        '--robots', type=int, help='number of robots (default: as in the file, or 5)'
    )
    parser.add_argument(
        '--ros',
        action='store_true',
        help='run the nodes of the file in a world with walls, lidars and cameras, until Ctrl-C',
    )
    parser.add_argument(
        '--gazebo',
        action='store_true',
        help='like --ros, but in Gazebo; without a file, three robots search and the leader is '
        'killed, and then one robot gets the same time',
    )
    add_dashboard_flag(parser)
    parser.add_argument(
        '--logs', action='store_true', help='with --gazebo and no file: print the logs of the nodes'
    )
    parser.add_argument('--gui', action='store_true', help="with --gazebo: open Gazebo's window")
    for name, what in (('world', 'SDF world'), ('model', 'SDF robot'), ('bridge', 'bridge YAML')):
        parser.add_argument(
            f'--{name}', type=file_name, default='', help=f'with FILE --gazebo: your own {what}'
        )
    parser.add_argument(
        '--shift',
        action='store_true',
        help='run the schedules of the file with faults, with and without right of way',
    )
    parser.add_argument(
        '--corner',
        action='store_true',
        help='a robot slows for an obstacle that only another robot sees; also with --gazebo',
    )
    parser.add_argument(
        '--animation',
        type=Path,
        help='with --shift, --corner, or --gazebo and no file: record this GIF',
    )
    parser.add_argument(
        '--factor',
        type=float,
        help='with --ros, --gazebo or --dashboard: real-time factor '
        '(default: as in the file, or 1)',
    )
    parser.add_argument(
        '--tasks',
        action='store_true',
        help='with --ros or --gazebo: the robots find objects, share a map, and drive to each',
    )
    parser.add_argument('--loss', type=float, help='fraction of frames lost, 0..1 (default: 0)')
    parser.add_argument(
        '--split', action='store_true', help='temporarily partition the swarm into two halves'
    )
    parser.add_argument('--seed', type=int, help='random seed (default: 1)')
    parser.add_argument(
        '--seconds',
        type=seconds,
        help='virtual run time with a file (default: 30, 300 with a site, 3600 with --shift), or '
        'time limit of a search (default: 240)',
    )
    parser.add_argument('--objects', type=int, help='number of objects (default: 8)')
    parser.add_argument(
        '--moving', type=int, help='number of objects that are moved occasionally (default: 0)'
    )
    parser.add_argument(
        '--output',
        type=Path,
        default=Path('build/sim'),
        help='directory for the image of a search (default: build/sim)',
    )
    parser.add_argument(
        '--headless', action='store_true', help='no effect: there is no window without --gui'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 0 unless the robots contradict each other or fail to finish."""
    from swarm_consensus.core.radio.wire.errors import KeysError
    from swarm_consensus.core.settings.problems import SwarmFileError

    limit_s = arguments.seconds
    if limit_s is not None and not 0.0 < limit_s <= 86_400.0:
        print(f'--seconds is {limit_s:g}, give up to 86400', file=sys.stderr)
        return 2
    try:
        _check_flags(arguments)
        return _run_mode(arguments)
    except (SwarmFileError, KeysError, ValueError, FileNotFoundError) as error:
        print(error, file=sys.stderr)
        return 2
    except TimeoutError as error:
        print(error, file=sys.stderr)
        return 1


def _check_flags(arguments: argparse.Namespace) -> None:
    """Raise ValueError for a flag that belongs to another mode; the modes check the rest."""
    if arguments.shift:
        others = 'ros gazebo loss split objects moving'
        refuse_flags(arguments, others, 'cannot be combined with --shift')
    if arguments.gazebo:
        return
    refuse_flags(arguments, 'gui logs world model bridge', 'requires --gazebo')
    if not (arguments.shift or arguments.corner):
        refuse_flags(arguments, 'animation', 'requires --gazebo or --shift, or --corner')
    if arguments.ros:
        return
    if arguments.factor is not None and not arguments.dashboard:
        raise ValueError(
            '--factor requires --ros, --gazebo or --dashboard: other runs are not paced'
        )
    if arguments.tasks:
        raise ValueError('--tasks requires --ros or --gazebo: the search has its own tasks')


def _run_mode(arguments: argparse.Namespace) -> int:
    """Import and run the mode that the flags select; each needs other slow or optional packages."""
    if arguments.corner:
        from swarm_consensus.cli._sim import corner

        return corner.run(arguments)
    if arguments.gazebo:
        from swarm_consensus.cli._sim import gazebo

        return gazebo.run(arguments)
    if arguments.ros:
        from swarm_consensus.cli._sim import ros

        return ros.run(arguments)
    if arguments.shift:
        from swarm_consensus.cli._sim import shift

        return shift.run(arguments)
    if arguments.file is None:
        from swarm_consensus.cli._sim import search

        return search.run(arguments)
    return _run_file(arguments)


def _run_file(arguments: argparse.Namespace) -> int:
    """Run a file in this process: with transports if it has a site, and else with beliefs."""
    from swarm_consensus.core.settings.swarm_file import load_swarm
    from swarm_consensus.features.fleet.site.settings import SiteSettings
    from swarm_consensus.simulation.robot_settings import resized, settings_of

    swarm = load_swarm(arguments.file)
    if arguments.robots is not None:
        swarm = resized(swarm, arguments.robots)
    settings = settings_of(swarm)
    if site := settings[0].config.of(SiteSettings).site:
        from swarm_consensus.cli._sim import transports

        return transports.run(arguments, site)
    from swarm_consensus.cli._sim import beliefs

    return beliefs.run(arguments, swarm, settings)
