"""
Start the robots of a swarm.yaml as processes, and restart nodes that die or hang.

This process stays small: a fork reads and validates the file, and another child checks readiness.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from functools import partial
import math
from pathlib import Path
import sys
from typing import TYPE_CHECKING

from swarm_consensus.cli._support.console import LOG_FORMATS
from swarm_consensus.cli._support.run_plan import RefusedRun, RunPlan
from swarm_consensus.cli._support.swarm_run import READY_TIMEOUT_S, STOP_TIMEOUT_S, SwarmRun
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.in_child import in_child
from swarm_consensus.core.ros.processes.run_directory import run_directory

if TYPE_CHECKING:
    from swarm_consensus.core.base.node_spec import NodeSpec
    from swarm_consensus.core.settings.swarm import Swarm

GROUP = 'set up'

LOG_LEVELS = ('debug', 'info', 'warn', 'error', 'fatal')


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument('--robots', help='comma-separated list of robots to run (default: all)')
    parser.add_argument(
        '--guests',
        help='comma-separated list of guests (robots not in the file; needs `membership: open`); '
        'without --robots, only the guests run',
    )
    parser.add_argument(
        '--view', action='store_true', help='also run view_node, for RViz and Foxglove'
    )
    add_log_arguments(parser)
    parser.add_argument(
        '--respawn',
        action=argparse.BooleanOptionalAction,
        default=True,
        help='restart nodes that die, after at most 10 s (default: yes)',
    )
    parser.add_argument(
        '--fail-fast',
        action='store_true',
        help='end all nodes when no consensus_node is left; the exit code is 2 if a restart would '
        'not help',
    )
    parser.add_argument(
        '--use-sim-time', action='store_true', help='use simulated time from /clock'
    )
    parser.add_argument(
        '--ready-timeout',
        metavar='SECONDS',
        type=seconds,
        default=READY_TIMEOUT_S,
        help='report robots that are not ready after this time (default: 30; 0: do not wait)',
    )
    parser.add_argument(
        '--stop-timeout',
        metavar='SECONDS',
        type=seconds,
        default=STOP_TIMEOUT_S,
        help='on shutdown, kill nodes that still run after this time; raise it for slow disks '
        f'(default: {STOP_TIMEOUT_S:g})',
    )


def add_log_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the options for the output of `run_nodes`."""
    parser.add_argument(
        '--log-level', choices=LOG_LEVELS, default='', help='log level of the nodes'
    )
    parser.add_argument(
        '--log-format',
        choices=LOG_FORMATS,
        default='text',
        help='lines with the time, one JSON object per line, or plain lines without the time '
        '(default: text)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not 0.0 < arguments.stop_timeout < math.inf:
        print(f'--stop-timeout is {arguments.stop_timeout:g} s, give more than 0', file=sys.stderr)
        return 2
    with run_directory() as folder:
        try:
            plan = in_child(partial(_plan, arguments, folder))
        except ChildProcessError as error:
            plan = RefusedRun(f'{arguments.file} could not be checked: {error}', 1)
        if isinstance(plan, RefusedRun):
            return _refuse(plan)
        return SwarmRun(
            plan,
            log_format=arguments.log_format,
            respawn=arguments.respawn,
            fail_fast=arguments.fail_fast,
            ready_timeout=arguments.ready_timeout,
            stop_timeout=arguments.stop_timeout,
        ).run()


def _plan(arguments: argparse.Namespace, folder: Path) -> RunPlan | RefusedRun:
    """Read and validate the file; only the fork imports the code for that."""
    from swarm_consensus.cli._support.planning import plan_run
    from swarm_consensus.core.ros.processes.compose import compose
    from swarm_consensus.core.settings.problems import SwarmFileError
    from swarm_consensus.core.settings.swarm_file import load_swarm
    from swarm_consensus.views.view_spec import compose_view

    guests = _names(arguments.guests) or []
    robots = _names(arguments.robots)
    if robots is None and guests:
        robots = []
    try:
        swarm = load_swarm(arguments.file, robots=robots, guests=guests)
    except SwarmFileError as error:
        return RefusedRun(str(error), 2)
    specs = [
        spec
        for spec in compose(swarm, use_sim_time=arguments.use_sim_time)
        if robots is None or spec.robot in (*robots, *guests)
    ]
    if arguments.view:
        specs.append(compose_view(swarm, use_sim_time=arguments.use_sim_time))
    return plan_run(
        swarm,
        specs,
        folder,
        log_level=arguments.log_level,
        log_format=arguments.log_format,
        respawn=arguments.respawn,
    )


def run_nodes(
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    *,
    log_level: str = '',
    log_format: str = 'text',
    ready_timeout: float = READY_TIMEOUT_S,
    programs: Sequence[ProcessCommand] = (),
    demo: str = '',
) -> int:
    """
    Run nodes for another verb, until a signal arrives or all have exited; return the exit code.

    The parameters are those of `plan_run` and `SwarmRun`.
    """
    from swarm_consensus.cli._support.planning import plan_run

    with run_directory() as folder:
        plan = plan_run(
            swarm, specs, folder, log_level=log_level, log_format=log_format, programs=programs
        )
        if isinstance(plan, RefusedRun):
            return _refuse(plan)
        return SwarmRun(plan, log_format=log_format, ready_timeout=ready_timeout, demo=demo).run()


def _refuse(refused: RefusedRun) -> int:
    print(refused.text, file=sys.stderr)
    return refused.exit_code


def _names(joined: str | None) -> list[str] | None:
    return None if joined is None else [name.strip() for name in joined.split(',')]
