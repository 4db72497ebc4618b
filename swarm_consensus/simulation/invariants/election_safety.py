"""A term has at most one leader, and a robot votes at most once per term (Raft paper, 5.2)."""

from __future__ import annotations

from swarm_consensus.core.raft.messages import Message, VoteReply
from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant


class ElectionSafety(Invariant):
    """Invariant that records the leader and the votes of each term."""

    name = 'election safety'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        self._leaders: dict[int, str] = {}
        self._votes: dict[tuple[str, int], str] = {}

    def looked(self, robot: RobotFacts) -> None:
        """Check that no other robot has been leader in this term."""
        if robot.leading:
            other = self._leaders.setdefault(robot.leading, robot.name)
            if other != robot.name:
                self.broken(f'{other} and {robot.name} both lead term {robot.leading}')

    def told(self, robot: RobotFacts, receiver: str, message: Message) -> None:
        """Check that a robot votes for only one candidate per term, across reboots."""
        if not isinstance(message, VoteReply) or message.voter != robot.name:
            # Peers echo a booting robot's own earlier messages back to it
            # (core/membership/past.py).
            return
        if message.granted and not message.pre:
            other = self._votes.setdefault((robot.name, message.term), receiver)
            if other != receiver:
                self.broken(
                    f'{robot.name} votes for {other} and for {receiver} in term {message.term}'
                )
