"""The dashboard of a simulation: a process beside the nodes, or a server in this process."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
import math
from typing import TYPE_CHECKING

from swarm_consensus.cli._support.dashboard_flag import dashboard_command, dashboard_port

if TYPE_CHECKING:
    from swarm_consensus.core.ros.processes.child_process import ProcessCommand
    from swarm_consensus.core.settings.swarm import Swarm
    from swarm_consensus.examples.demo.search.mission import Search
    from swarm_consensus.simulation.fleet.fleet import KinematicFleet
    from swarm_consensus.simulation.in_process import InProcessSwarm


def dashboard_programs(arguments: argparse.Namespace, swarm: Swarm) -> list[ProcessCommand]:
    """Return the dashboard's process if the flag is given, and print its address."""
    if not arguments.dashboard:
        return []
    command, address = dashboard_command(swarm.name)
    print(address, flush=True)
    return [command]


@contextmanager
def served_dashboard(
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
