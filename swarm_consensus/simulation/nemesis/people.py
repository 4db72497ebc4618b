"""Operator actions during a run: leadership transfers and voter changes."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.members.messages import TransferRequest, VoterChangeRequest
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World


class Transfers(Trouble):
    """Requests to a random robot to transfer leadership to a given or arbitrary target."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        self._key = 0

    def strike(self) -> None:
        """Request a leadership transfer."""
        self._key += 1
        robot = self.victim()
        target = self.random.choice(['', *self.world.robots])
        self.note(f'{robot} is asked that {target or "any other"} leads')
        self.world.put(robot, TransferRequest(self._key, target, 500 * MILLISECOND))


class Changes(Trouble):
    """Requests to a random robot for a random membership; healing re-adds all robots."""

    def __init__(self, world: World, random: Random) -> None:
        super().__init__(world, random)
        self._key = 0

    def strike(self) -> None:
        """Request random voters and learners, removing all other robots."""
        robots = list(self.world.robots)
        self.random.shuffle(robots)
        voters = self.random.randint(1, len(robots))
        learners = self.random.randint(voters, len(robots))
        self._ask(self.victim(), robots[:voters], robots[voters:learners])

    def heal(self) -> None:
        """Add all robots back, since removed ones would never receive the final state."""
        super().heal()
        self._take_all_in()

    def _take_all_in(self) -> None:
        robots = list(self.world.robots)
        for leader in self.leaders():
            runtime = self.world.runtime(leader)
            assert runtime is not None
            membership = Probe(runtime).membership
            out = [robot for robot in robots if robot not in membership.robots]
            if out:
                self._ask(leader, list(membership.voters), [*membership.learners, *out])
        # Keep retrying: the leader may change, and another change may be in progress.
        self.world.at(self.world.now_ns + SECOND // 2, self._take_all_in)

    def _ask(self, robot: str, voters: list[str], learners: list[str]) -> None:
        self._key += 1
        self.note(f'{robot} is asked for voters {voters}, learners {learners}')
        self.world.put(
            robot, VoterChangeRequest(self._key, tuple(voters), tuple(learners), 500 * MILLISECOND)
        )
