"""
Totality: every honest robot finishes every epoch.

A robot must not be left waiting with nothing in flight. With a common coin, the number of rounds is
small against any adversary: 40 tosses fail to end an agreement with probability 2^-40. Local coins
may take long against an adversary that knows them, so they only have to finish soon after the
adversary becomes `tired`.
"""

from __future__ import annotations

from swarm_consensus.simulation.adversary.checks.check import CheckedSwarm, PropertyCheck

RANDOM_ROUNDS_MAX = 40
# One round in three is random (features/agreed/protocol/coin.py).
ROUNDS_MAX = 3 * RANDOM_ROUNDS_MAX
STEPS_PER_CUBE = 2_000


class Totality(PropertyCheck):
    """Check that bounds the number of rounds and steps."""

    name = 'totality'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._steps_max = STEPS_PER_CUBE * swarm.robots**3

    def moved(self, steps: int, rounds: int) -> None:
        """Check the round and step limits."""
        if self.swarm.common and rounds > ROUNDS_MAX:
            self.broken(f'an agreement is in round {rounds}')
        if steps > self._steps_max:
            self.broken(f'after {steps} steps and {rounds} rounds there is no end')

    def stuck(self, robots: list[int], epoch: int) -> None:
        """Fail because the robots are deadlocked."""
        self.broken(f'robots {robots} wait in epoch {epoch}, and nothing is in flight')
