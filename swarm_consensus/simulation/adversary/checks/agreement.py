"""Agreement: all honest robots finish an epoch with the same vector, even across reboots."""

from __future__ import annotations

from swarm_consensus.simulation.adversary.checks.check import CheckedSwarm, PropertyCheck, Vector


class AgreementCheck(PropertyCheck):
    """Check that compares each vector with the first one of its epoch."""

    name = 'agreement'

    def __init__(self, swarm: CheckedSwarm) -> None:
        super().__init__(swarm)
        self._first: dict[int, tuple[int, Vector]] = {}

    def settled(self, robot: int, epoch: int, vector: Vector) -> None:
        """Compare the vector with the results of the other robots."""
        first, expected = self._first.setdefault(epoch, (robot, vector))
        if vector != expected:
            differs = [
                place
                for place, (one, other) in enumerate(zip(vector, expected, strict=True))
                if one != other
            ]
            self.broken(f'epoch {epoch}: robots {first} and {robot} differ about {differs}')
