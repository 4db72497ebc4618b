"""`swarm sim FILE` with a site: the robots carry out transports, in this process."""

from __future__ import annotations

import argparse
import sys
import time

from swarm_consensus.cli._sim.dashboard import served_dashboard
from swarm_consensus.cli._sim.options import refuse_flags, swarm_with_overrides
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.simulation.fleet.advice import RunFigures, comparison_lines
from swarm_consensus.simulation.fleet.shift import TransportShift

DEFAULT_DURATION_S = 300.0
# The exit code of a shell command that Ctrl-C has ended.
_EXIT_INTERRUPTED = 130


def run(arguments: argparse.Namespace, site: Site) -> int:
    """Run the fleet and print its results; return 0 if transports ended and none failed."""
    refuse_flags(arguments, 'objects moving', 'has no effect on a site without --ros or --gazebo')
    swarm = swarm_with_overrides(arguments, arguments.file)
    shift = _new_shift(arguments, swarm, site)
    robots = shift.swarm
    began_s = time.perf_counter()
    with served_dashboard(arguments, robots, fleet=shift.fleet):
        is_complete = _run_shift(arguments, shift)
    real_s = time.perf_counter() - began_s
    print(
        f'{len(robots.robots)} robots of {swarm.name}, {robots.now_s:.1f} s in {real_s:.1f} s: '
        f'{robots.now_s / real_s:.1f} times real time'
    )
    print(*shift.lines(), sep='\n', flush=True)
    figures = shift.figures()
    if is_complete and figures.invites_comparison:
        is_complete = _compare(arguments, swarm, site, figures)
    if not is_complete:
        return _EXIT_INTERRUPTED
    return 0 if shift.done and not shift.failed else 1


def _new_shift(arguments: argparse.Namespace, swarm: Swarm, site: Site) -> TransportShift:
    # The number of robots in a first file is a guess, unlike that of --robots.
    is_guess = arguments.robots is None
    return TransportShift(swarm, site, loss=arguments.loss or 0.0, may_leave_out=is_guess)


def _run_shift(arguments: argparse.Namespace, shift: TransportShift) -> bool:
    """Run for the whole duration; return False if Ctrl-C has ended the run."""
    robots = shift.swarm
    # `--split` partitions the swarm during the second third of the run.
    third_s = (arguments.seconds or DEFAULT_DURATION_S) / 3
    half = len(robots.robots) // 2
    with tamed_garbage_collector():
        try:
            robots.run(third_s)
            if arguments.split:
                robots.radio.split([robots.robots[:half], robots.robots[half:]])
            robots.run(third_s)
            robots.radio.heal()
            robots.run(third_s)
        except KeyboardInterrupt:
            return False
    return True


def _compare(arguments: argparse.Namespace, swarm: Swarm, site: Site, own: RunFigures) -> bool:
    """Repeat the run with right of way switched over; return False if Ctrl-C has ended it."""
    way = 'without' if own.right_of_way else 'with'
    print(f"\nThe robots were in each other's way, so the run is repeated {way} right of way.")
    sys.stdout.flush()
    switched = swarm.with_sections(site={**swarm.site, 'right_of_way': not own.right_of_way})
    shift = _new_shift(arguments, switched, site)
    if not _run_shift(arguments, shift):
        return False
    print(*comparison_lines(own, shift.figures()), sep='\n')
    return True
