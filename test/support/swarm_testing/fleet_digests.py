"""
Short runs of whole fleets, for `behaviour.py`.

A digest covers every frame and write, and each second the robots' true poses and their findings.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples.demo.shift.run import ShiftFault, UnattendedShift
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.shift import TransportShift
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import resized
from swarm_consensus.simulation.trace import Trace
from swarm_testing.simulations.search import Searchers, scripted

WORLDS = Path(__file__).parents[3] / 'worlds'


def _file(world: str, robots: int, **simulation: object) -> Swarm:
    file = resized(load_swarm(WORLDS / world / 'swarm.yaml'), robots)
    return file.with_sections(simulation={**file.simulation, **simulation})


def _transports(file: Swarm, trace: Trace, loss: float = 0.0) -> TransportShift:
    shift = TransportShift(file, site_settings(file).load(), loss)
    shift.swarm.world.observer = trace
    return shift


def _run(swarm: InProcessSwarm, fleet: KinematicFleet, seconds: int, trace: Trace) -> None:
    for _ in range(seconds):
        swarm.run(1.0)
        poses = [tuple(robot.body.at) for robot in fleet.robots.values()]
        findings = [(each.code, each.text) for each in fleet.findings()]
        trace.noted(swarm.world.now_ns, f'{poses} {findings}')


def door(trace: Trace) -> None:
    """Four robots with right of way share one door."""
    shift = _transports(_file('two_rooms', 4), trace)
    _run(shift.swarm, shift.fleet, 70, trace)


def outage(trace: Trace) -> None:
    """A robot with right of way is switched off and on, on a lossy radio."""
    shift = _transports(_file('two_rooms', 3, seed=2), trace, loss=0.1)
    _run(shift.swarm, shift.fleet, 20, trace)
    shift.fleet.power_off('robot_2')
    _run(shift.swarm, shift.fleet, 20, trace)
    shift.fleet.power_on('robot_2')
    _run(shift.swarm, shift.fleet, 25, trace)


def aisles(trace: Trace) -> None:
    """Three robots drive without right of way."""
    shift = _transports(_file('warehouse', 3), trace)
    _run(shift.swarm, shift.fleet, 70, trace)


def schedules(trace: Trace) -> None:
    """Four robots with low batteries work on schedules, through a kill of the leader."""
    shift = UnattendedShift(_file('shift', 4, battery_start=0.27), [(60.0, ShiftFault.LEADER)])
    shift.swarm.world.observer = trace
    _run(shift.swarm, shift.fleet, 180, trace)


def search(trace: Trace) -> None:
    """Two robots search four rooms, and take a second look at an uncertain object."""
    detector = scripted((3, 3, lambda _: {'crate': 0.4}), (9, 8, lambda _: {'ball': 0.95}))
    with TemporaryDirectory() as directory:
        searchers = Searchers(Path(directory), detector, 2, 'second_look: true', right_of_way=True)
        searchers.swarm.world.observer = trace
        searchers.start()
        _run(searchers.simulation, searchers.fleet, 70, trace)


RUNS: dict[str, Callable[[Trace], None]] = {
    each.__name__: each for each in (door, outage, aisles, schedules, search)
}
