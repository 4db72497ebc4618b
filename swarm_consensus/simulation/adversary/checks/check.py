"""Base class of the checks, and the swarm data available to them."""

from __future__ import annotations

from typing import NoReturn

from swarm_consensus.core.base.values import value
from swarm_consensus.features.agreed.protocol.messages import InstanceMessage, Statement
from swarm_consensus.simulation.checks.facts import InvariantBroken

Vector = tuple[bytes | None, ...]


@value
class CheckedSwarm:
    """
    The swarm properties available to a check.

    :param robots: number of robots, n.
    :param faults: number of tolerated faults, f.
    :param honest: robots that follow the protocol.
    :param common: whether a common coin is used.
    """

    robots: int
    faults: int
    honest: frozenset[int]
    common: bool


class PropertyCheck:
    """Base class of the checks; its hooks do nothing."""

    name = ''

    def __init__(self, swarm: CheckedSwarm) -> None:
        self.swarm = swarm

    def broken(self, text: str) -> NoReturn:
        """Raise InvariantBroken for this check."""
        raise InvariantBroken(self.name, text)

    def put_in(self, robot: int, epoch: int, value: bytes) -> None:
        """Handle the input of an honest robot, as soon as it is durable."""

    def wrote(self, robot: int, statement: Statement, held: dict[int, bytes]) -> None:
        """Handle a statement that an honest robot persisted before sending it."""

    def said(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Handle a message sent by an honest robot."""

    def accused(self, robot: int, by: int) -> None:
        """Handle an honest robot accusing another robot of lying."""

    def settled(self, robot: int, epoch: int, vector: Vector) -> None:
        """Handle an honest robot finishing an epoch; called again after each reboot."""

    def moved(self, steps: int, rounds: int) -> None:
        """Handle the step count and the round count of the longest agreement."""

    def stuck(self, robots: list[int], epoch: int) -> None:
        """Handle robots still waiting in an epoch although nothing is in flight."""
