"""`swarm sim FILE --shift`: runs the schedules with faults, with and without right of way."""

from __future__ import annotations

import argparse

from swarm_consensus.cli._sim.dashboard import served_dashboard
from swarm_consensus.cli._sim.options import swarm_with_overrides
from swarm_consensus.core.base.units import HOUR_S
from swarm_consensus.examples.demo.shift.comparison import compare


def run(arguments: argparse.Namespace) -> int:
    """Run both shifts and print the comparison; return the exit code."""
    if arguments.file is None:
        raise ValueError('--shift runs a swarm.yaml: name it, such as worlds/shift/swarm.yaml')
    return compare(
        swarm_with_overrides(arguments, arguments.file),
        arguments.seconds or float(HOUR_S),
        arguments.animation,
        lambda shift: served_dashboard(arguments, shift.swarm, fleet=shift.fleet),
    )
