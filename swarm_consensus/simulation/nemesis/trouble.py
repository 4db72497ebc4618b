"""Base class of the fault sources."""

from __future__ import annotations

from collections.abc import Callable, Collection
from random import Random

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World


class Trouble:
    """
    A source of faults, independent of all others.

    :param world: the world in which to inject faults.
    :param random: a separate random stream, so that other sources do not affect this one.
    :ivar quiet: whether other sources must pause.
    """

    def __init__(self, world: World, random: Random) -> None:
        self.world = world
        self.random = random
        self.healed = False
        self.quiet = False

    def strike(self) -> None:
        """Inject a fault now and schedule its end, if it has one."""
        raise NotImplementedError

    def heal(self) -> None:
        """Heal all remaining faults permanently and disable scheduled actions."""
        self.healed = True

    def note(self, text: str) -> None:
        """Add a note to the trace."""
        self.world.observer.noted(self.world.now_ns, text)

    def later(self, delay_ns: int, action: Callable[[], None]) -> None:
        """Schedule an action after a delay; it is skipped if the faults are healed by then."""

        def act() -> None:
            if not self.healed:
                action()

        self.world.at(self.world.now_ns + delay_ns, act)

    def milliseconds(self, low: int, high: int) -> int:
        """Return a random time between two numbers of milliseconds, in nanoseconds."""
        return self.random.randint(low * MILLISECOND, high * MILLISECOND)

    def leaders(self) -> list[str]:
        """Return the robots that believe they are leader."""
        found = []
        for robot in self.world.robots:
            runtime = self.world.runtime(robot)
            if runtime is not None and Probe(runtime).look()[0] is Role.LEADER:
                found.append(robot)
        return found

    def keeps_quorum(self, without: Collection[str]) -> bool:
        """Return whether, in every robot's view, the voters keep a quorum without these."""
        for robot in self.world.robots:
            runtime = self.world.runtime(robot)
            if runtime is None:
                continue
            membership = Probe(runtime).membership
            for half in (membership.voters, membership.outgoing):
                whole = [voter for voter in half if voter not in without]
                if half and 2 * len(whole) <= len(half):
                    return False
        return True

    def victim(self) -> str:
        """Return a random robot, up or down, with a bias towards leaders."""
        leaders = self.leaders()
        if leaders and self.random.random() < 0.5:
            return self.random.choice(leaders)
        return self.random.choice(self.world.robots)
