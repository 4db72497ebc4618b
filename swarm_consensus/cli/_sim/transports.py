"""`swarm sim FILE` with a site: the robots carry out transports, in this process."""

from __future__ import annotations

import argparse
import time

from swarm_consensus.cli._sim.dashboard import served_dashboard
from swarm_consensus.cli._sim.options import refuse_flags, swarm_with_overrides
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.features.site.site import Site
from swarm_consensus.simulation.fleet.shift import TransportShift

DEFAULT_DURATION_S = 300.0
# The exit code of a shell command that Ctrl-C has ended.
_EXIT_INTERRUPTED = 130


def run(arguments: argparse.Namespace, site: Site) -> int:
    """Run the fleet and print its results; return 0 if transports ended and none failed."""
    refuse_flags(arguments, 'objects moving', 'has no effect on a site without --ros or --gazebo')
    swarm = swarm_with_overrides(arguments, arguments.file)
    # The number of robots in a first file is a guess, unlike that of --robots.
    is_guess = arguments.robots is None
    shift = TransportShift(swarm, site, loss=arguments.loss or 0.0, may_leave_out=is_guess)
    robots = shift.swarm
    # `--split` partitions the swarm during the second third of the run.
    third_s = (arguments.seconds or DEFAULT_DURATION_S) / 3
    half = len(robots.robots) // 2
    interrupted = False
    began_s = time.perf_counter()
    with served_dashboard(arguments, robots, fleet=shift.fleet), tamed_garbage_collector():
        try:
            robots.run(third_s)
            if arguments.split:
                robots.radio.split([robots.robots[:half], robots.robots[half:]])
            robots.run(third_s)
            robots.radio.heal()
            robots.run(third_s)
        except KeyboardInterrupt:
            interrupted = True
    real_s = time.perf_counter() - began_s
    print(
        f'{len(robots.robots)} robots of {swarm.name}, {robots.now_s:.1f} s in {real_s:.1f} s: '
        f'{robots.now_s / real_s:.1f} times real time'
    )
    print(*shift.lines(), sep='\n')
    if interrupted:
        return _EXIT_INTERRUPTED
    return 0 if shift.done and not shift.failed else 1
