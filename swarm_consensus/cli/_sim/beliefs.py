"""`swarm sim FILE` without a site: the robots decide on synthetic beliefs, in this process."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import statistics

from swarm_consensus.cli._sim.dashboard import served_dashboard
from swarm_consensus.cli._sim.options import seed_of
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import RobotSettings
from swarm_consensus.simulation.synthetic_beliefs import watch

DEFAULT_DURATION_S = 30.0


def run(arguments: argparse.Namespace, swarm: Swarm, settings: Sequence[RobotSettings]) -> int:
    """Run the robots and print their results; return 1 if they contradict each other."""
    SimulationSettings.from_values(swarm.simulation).check_no_crowd()
    robots = InProcessSwarm(settings, seed_of(arguments), loss=arguments.loss or 0.0)
    with served_dashboard(arguments, robots), tamed_garbage_collector():
        report = watch(
            robots,
            settings[0].config.policies,
            seed=seed_of(arguments),
            seconds=DEFAULT_DURATION_S if arguments.seconds is None else arguments.seconds,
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
        latency_ms = MS_PER_S * statistics.median(report.latencies_s)
        print(f'latency   {latency_ms:.0f} ms from first sight to decision (median)')
    if report.contradictions:
        print(f'FAULT: robots reported different answers on {report.contradictions} objects')
    return 1 if report.contradictions else 0
