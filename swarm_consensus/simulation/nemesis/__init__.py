"""
The nemesis: fault sources, grouped into files by kind, selected and timed by the seed.

To add a source, subclass `Trouble` and add a line to SOURCES.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.simulation.nemesis.clocks import Drifts, Stalls
from swarm_consensus.simulation.nemesis.disks import FullDisks, Rots, SlowDisks
from swarm_consensus.simulation.nemesis.people import Changes, Transfers
from swarm_consensus.simulation.nemesis.power import Blackouts, Crashes, Flickers
from swarm_consensus.simulation.nemesis.radio import (
    Clogs,
    Congestion,
    Cuts,
    Gaps,
    SmallMtus,
    Weather,
    Wifi,
)
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.nemesis.undone import Rollbacks
from swarm_consensus.simulation.plan import Plan
from swarm_consensus.simulation.world import World

# Each source, the probability that a seed enables it, and its relative fault rate.
SOURCES: tuple[tuple[type[Trouble], float, float], ...] = (
    (Weather, 0.7, 1.0),
    (Cuts, 0.6, 1.0),
    (Clogs, 0.3, 1.0),
    (Gaps, 0.3, 0.5),
    (SmallMtus, 0.3, 0.5),
    (Congestion, 0.25, 0.5),
    (Stalls, 0.3, 0.7),
    (Drifts, 0.2, 0.5),
    (FullDisks, 0.2, 0.5),
    (SlowDisks, 0.2, 0.5),
    (Transfers, 0.4, 1.0),
    (Changes, 0.5, 0.7),
    (Rots, 0.6, 0.4),
    (Rollbacks, 1.0, 2.0),
    (Flickers, 0.2, 2.0),
    (Blackouts, 0.1, 0.2),
    (Crashes, 0.6, 1.0),
)
WIFI_SOURCE: tuple[type[Trouble], float, float] = (Wifi, 1.0, 0.3)


class Nemesis:
    """
    The fault injector of a run.

    :param seed: seed of the run.
    :param plan: plan of the run, which excludes some sources and sets the fault rate.
    """

    def __init__(self, seed: int, world: World, plan: Plan) -> None:
        self._world = world
        self._until_ns = 0
        self._vehemence = plan.vehemence
        self._troubles: list[tuple[Trouble, Random, float]] = []
        for source, likely, often in (*SOURCES, WIFI_SOURCE) if plan.wifi else SOURCES:
            # Each source has its own random stream, so adding one does not affect the others.
            random = Random(f'{seed}/{source.__name__}')
            if random.random() < likely and source.__name__ not in plan.absent:
                trouble = source(world, Random(random.getrandbits(64)))
                self._troubles.append((trouble, random, often))

    @property
    def names(self) -> tuple[str, ...]:
        """Return the names of the sources enabled for this seed."""
        return tuple(type(trouble).__name__ for trouble, _, _ in self._troubles)

    def begin(self, until_ns: int) -> None:
        """Inject faults repeatedly until the given time."""
        self._until_ns = until_ns
        for entry in self._troubles:
            self._plan(*entry)

    def _plan(self, trouble: Trouble, random: Random, often: float) -> None:
        pause_s = random.expovariate(self._vehemence * often)
        at_ns = self._world.now_ns + int(pause_s * SECOND)
        if at_ns >= self._until_ns:
            return

        def strike() -> None:
            if trouble.quiet or not any(other.quiet for other, _, _ in self._troubles):
                trouble.strike()
            self._plan(trouble, random, often)

        self._world.at(at_ns, strike)

    def heal(self) -> None:
        """Heal all faults and start the robots that are down."""
        self._world.observer.noted(self._world.now_ns, 'all is healed')
        self._world.network.heal()
        for trouble, _, _ in self._troubles:
            trouble.heal()
        for robot in self._world.robots:
            if not self._world.up(robot) and not self._world.start(robot):
                raise RuntimeError(f'{robot} does not boot from a disk that has room')
