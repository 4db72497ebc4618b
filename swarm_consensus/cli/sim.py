"""Simulate a camera search or the robots of a swarm.yaml."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
import math
import os
from pathlib import Path
import statistics
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.cli._support.dashboard_flag import (
    add_dashboard_flag,
    dashboard_command,
    dashboard_port,
)
from swarm_consensus.core.cli.arguments import file_name, seconds

if TYPE_CHECKING:
    from swarm_consensus.core.processes.child_process import ProcessCommand
    from swarm_consensus.core.settings.swarm import Swarm
    from swarm_consensus.examples.demo.search.mission import Search
    from swarm_consensus.features.site.site import Site
    from swarm_consensus.simulation.fleet.fleet import KinematicFleet
    from swarm_consensus.simulation.in_process import InProcessSwarm

GROUP = 'try'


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
        '--animation', type=Path, help='with --shift, or --gazebo and no file: record this GIF'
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
    from swarm_consensus.core.settings.problems import SwarmFileError
    from swarm_consensus.core.transport.errors import KeysError

    limit_s = arguments.seconds
    if limit_s is not None and not 0.0 < limit_s <= 86_400.0:
        print(f'--seconds is {limit_s:g}, give up to 86400', file=sys.stderr)
        return 2
    try:
        if arguments.shift:
            others = 'ros gazebo loss split objects moving'
            _refuse(arguments, others, 'cannot be combined with --shift')
        if arguments.gazebo:
            return _gazebo(arguments)
        _refuse(arguments, 'gui logs world model bridge', 'requires --gazebo')
        if not arguments.shift:
            _refuse(arguments, 'animation', 'requires --gazebo or --shift')
        if arguments.ros:
            return _ros(arguments)
        if arguments.factor is not None and not arguments.dashboard:
            raise ValueError(
                '--factor requires --ros, --gazebo or --dashboard: other runs are not paced'
            )
        if arguments.tasks:
            raise ValueError('--tasks requires --ros or --gazebo: the search has its own tasks')
        if arguments.shift:
            return _shift(arguments)
        if arguments.file is None:
            return _search(arguments)
        return _file(arguments)
    except (SwarmFileError, KeysError, ValueError, FileNotFoundError) as error:
        print(error, file=sys.stderr)
        return 2
    except TimeoutError as error:
        print(error, file=sys.stderr)
        return 1


def _seed(arguments: argparse.Namespace) -> int:
    return 1 if arguments.seed is None else int(arguments.seed)


def _refuse(arguments: argparse.Namespace, names: str, reason: str) -> None:
    for name in names.split():
        if getattr(arguments, name):
            raise ValueError(f'--{name} {reason}')


def _swarm(arguments: argparse.Namespace, file: str | Path) -> Swarm:
    """Load a swarm file and apply the command-line overrides."""
    from swarm_consensus.core.settings.swarm_file import load_swarm
    from swarm_consensus.core.settings.value_check import check_value
    from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS
    from swarm_consensus.simulation.robot_settings import resized

    swarm = load_swarm(file)
    if arguments.robots is not None:
        swarm = resized(swarm, arguments.robots)
    asked = {
        'seed': arguments.seed,
        'objects': arguments.objects,
        'real_time_factor': arguments.factor,
    }
    changes = {
        parameter.name: check_value(parameter, asked[parameter.name])
        for parameter in SIMULATION_PARAMETERS
        if asked.get(parameter.name) is not None
    }
    return swarm.with_sections(simulation={**swarm.simulation, **changes})


def _dashboard(arguments: argparse.Namespace, swarm: Swarm) -> list[ProcessCommand]:
    """Return the dashboard's process if the flag is given, and print its address."""
    if not arguments.dashboard:
        return []
    command, address = dashboard_command(swarm.name)
    print(address, flush=True)
    return [command]


def _ros(arguments: argparse.Namespace) -> int:
    from swarm_consensus.cli.up import run_nodes
    from swarm_consensus.core.processes.run_directory import run_directory
    from swarm_consensus.examples.demo.gazebo_search.plan import tour_command
    from swarm_consensus.simulation.embedded.physics import missing
    from swarm_consensus.simulation.node.parameters import SimulationSettings
    from swarm_consensus.simulation.node.search_site import with_search
    from swarm_consensus.simulation.node.settings import arena_from
    from swarm_consensus.simulation.node.simulated import simulated, with_tasks_at_objects

    if arguments.file is None:
        raise ValueError('--ros starts the robots of a swarm.yaml: name it')
    reason = 'cannot be combined with --ros, where walls and distance determine connectivity'
    _refuse(arguments, 'loss seconds split', reason)
    swarm = _swarm(arguments, arguments.file)
    specs = simulated(with_tasks_at_objects(swarm) if arguments.tasks else swarm)
    values = specs[0].parameters
    # Validate now: the node would report errors only after the robots have started.
    arena = arena_from(values)
    problem = missing(render=SimulationSettings.from_values(values).camera_rate != 0.0)
    if problem:
        raise ValueError(problem)
    with run_directory() as directory:
        if arguments.tasks:
            specs[1:] = simulated(with_search(with_tasks_at_objects(swarm), arena, directory))[1:]
        tour = [tour_command(swarm)] if arguments.tasks else []
        return run_nodes(swarm, specs, programs=[*tour, *_dashboard(arguments, swarm)])


def _gazebo(arguments: argparse.Namespace) -> int:
    from swarm_consensus.cli.up import run_nodes
    from swarm_consensus.core.processes.run_directory import run_directory
    from swarm_consensus.examples.demo.gazebo_search import plan as search
    from swarm_consensus.simulation.gazebo import installation
    from swarm_consensus.simulation.gazebo.plan import GazeboOptions, prepare
    from swarm_consensus.simulation.robot_settings import resized

    _refuse(arguments, 'ros loss split moving', 'cannot be combined with --gazebo')
    if arguments.file is None:
        _refuse(arguments, 'world model bridge', 'needs a swarm.yaml, such as config/search.yaml')
    else:
        _refuse(arguments, 'seconds animation', 'is for the search: --gazebo without a file')
    swarm = _swarm(arguments, arguments.file or search.search_file())
    options = GazeboOptions(arguments.world, arguments.model, arguments.bridge, arguments.gui)
    with run_directory() as directory:
        common = swarm, (gazebo := installation.find()), options, directory
        if arguments.file is None:
            limit_s = arguments.seconds or search.LIMIT_S
            plan = search.prepare_search(*common, limit_s, arguments.animation)
        else:
            plan = search.prepare_tour(*common) if arguments.tasks else prepare(*common)
        print('\n'.join(plan.notes), flush=True)
        programs = [*plan.programs, *_dashboard(arguments, swarm)]
        demo = '' if arguments.file or arguments.logs else search.REFEREE
        environment = dict(os.environ)
        code = run_nodes(swarm, plan.nodes, programs=programs, demo=demo)
        # Only a search that was not interrupted has a result.
        result = directory / search.RESULT_FILE
        if code or len(swarm.robots) == 1 or not result.exists():
            return code
        # The first run has exported the paths of DDS profiles that no longer exist.
        os.environ.clear()
        os.environ.update(environment)
        with run_directory() as second:
            swarm = resized(swarm, 1)
            plan = search.prepare_search(swarm, gazebo, options, second, compare=result)
            return run_nodes(swarm, plan.nodes, programs=plan.programs, demo=demo)


@contextmanager
def _watched(
    arguments: argparse.Namespace,
    swarm: InProcessSwarm,
    search: Search | None = None,
    fleet: KinematicFleet | None = None,
) -> Iterator[None]:
    """Serve a dashboard for an in-process swarm if the flag is given, and print its address."""
    if not arguments.dashboard:
        yield
        return
    factor = 1.0 if arguments.factor is None else arguments.factor
    if not 0.01 <= factor < math.inf:
        raise ValueError(f'--factor is {factor:g}, give a number from 0.01 up')
    port = dashboard_port()
    from swarm_consensus.cli._support.simulation_dashboard import (
        fleet_survey,
        search_scene,
        watched_simulation,
    )
    from swarm_consensus.views.console.scene import SimulationScene

    survey = SimulationScene if search is None else partial(search_scene, search)
    with watched_simulation(
        swarm, port, factor, fleet_survey(fleet) if fleet else survey
    ) as address:
        print(f'dashboard: {address} (read only; it ends with the run)', flush=True)
        yield


def _search(arguments: argparse.Namespace) -> int:
    from swarm_consensus.simulation.embedded.physics import missing

    problem = missing()
    if problem:
        print(problem, file=sys.stderr)
        return 2
    from rich.console import Console

    from swarm_consensus.examples.demo.search import report
    from swarm_consensus.examples.demo.search.mission import Search, SearchOptions

    options = SearchOptions(
        robots=5 if arguments.robots is None else arguments.robots,
        objects=8 if arguments.objects is None else arguments.objects,
        moving=arguments.moving or 0,
        seed=_seed(arguments),
        loss=arguments.loss or 0.0,
        split=arguments.split,
        limit_s=240.0 if arguments.seconds is None else arguments.seconds,
    )
    console = Console()
    with (
        Search(options, lambda text: console.print(text, highlight=False)) as search,
        _watched(arguments, search.swarm, search),
    ):
        outcome = search.run()
    picture = arguments.output / 'search.png'
    report.draw(outcome, picture)
    console.print(report.table(outcome))
    for line in report.lines(outcome):
        console.print(line, highlight=False, soft_wrap=True)
    console.print(f'picture: {picture}', highlight=False, soft_wrap=True)
    return 0 if outcome.complete and not outcome.contradictions else 1


def _file(arguments: argparse.Namespace) -> int:
    from swarm_consensus.core.base.garbage import tamed_garbage_collector
    from swarm_consensus.core.settings.swarm_file import load_swarm
    from swarm_consensus.features.site.settings import SiteSettings
    from swarm_consensus.simulation.in_process import InProcessSwarm
    from swarm_consensus.simulation.robot_settings import resized, settings_of
    from swarm_consensus.simulation.synthetic_beliefs import watch

    swarm = load_swarm(arguments.file)
    if arguments.robots is not None:
        swarm = resized(swarm, arguments.robots)
    settings = settings_of(swarm)
    if site := settings[0].config.of(SiteSettings).site:
        return _transports(arguments, site)
    robots = InProcessSwarm(settings, _seed(arguments), loss=arguments.loss or 0.0)
    with _watched(arguments, robots), tamed_garbage_collector():
        report = watch(
            robots,
            settings[0].config.policies,
            seed=_seed(arguments),
            seconds=30.0 if arguments.seconds is None else arguments.seconds,
            split=arguments.split,
        )
    print(
        f'{report.robots} robots of {swarm.name}, {report.virtual_s:.1f} s in '
        f'{report.real_s:.1f} s: {report.factor:.1f} times real time; '
        f'{report.leader or "nobody"} leads'
    )
    print(f'objects   {report.objects}, decided {report.decided}, right {report.right}')
    print(f'alone     {report.alone:.1%} of the beliefs of single robots are right')
    print(f'central   {report.central:.1%} of the objects, by a central server with all beliefs')
    if report.latencies_s:
        latency_ms = 1e3 * statistics.median(report.latencies_s)
        print(f'latency   {latency_ms:.0f} ms from first sight to decision (median)')
    if report.contradictions:
        print(f'FAULT: robots reported different answers on {report.contradictions} objects')
    return 1 if report.contradictions else 0


def _shift(arguments: argparse.Namespace) -> int:
    from swarm_consensus.examples.demo.shift.comparison import compare

    if arguments.file is None:
        raise ValueError('--shift runs a swarm.yaml: name it, such as worlds/shift/swarm.yaml')
    return compare(
        _swarm(arguments, arguments.file),
        arguments.seconds or 3600.0,
        arguments.animation,
        lambda shift: _watched(arguments, shift.swarm, fleet=shift.fleet),
    )


def _transports(arguments: argparse.Namespace, site: Site) -> int:
    from swarm_consensus.core.base.garbage import tamed_garbage_collector
    from swarm_consensus.simulation.fleet.shift import TransportShift

    _refuse(arguments, 'objects moving', 'has no effect on a site without --ros or --gazebo')
    swarm = _swarm(arguments, arguments.file)
    shift = TransportShift(swarm, site, loss=arguments.loss or 0.0)
    robots, seconds, began_s = shift.swarm, arguments.seconds or 300.0, time.perf_counter()
    half, code = len(robots.robots) // 2, 0
    with _watched(arguments, robots, fleet=shift.fleet), tamed_garbage_collector():
        try:
            robots.run(seconds / 3)
            if arguments.split:
                robots.radio.split([robots.robots[:half], robots.robots[half:]])
            robots.run(seconds / 3)
            robots.radio.heal()
            robots.run(seconds / 3)
        except KeyboardInterrupt:
            code = 130
    real_s = time.perf_counter() - began_s
    print(
        f'{len(robots.robots)} robots of {swarm.name}, {robots.now_s:.1f} s in {real_s:.1f} s: '
        f'{robots.now_s / real_s:.1f} times real time'
    )
    print(*shift.lines(), sep='\n')
    return code or (0 if shift.done and not shift.failed else 1)
