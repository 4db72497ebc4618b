"""
Who takes part in the log: the robots that swarm.yaml names, and guests that were let in.

With `membership: open` a robot that no file names joins as a guest. A change of the membership of
the log makes it a member like any other, and can make it a guest again, while all robots run.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from swarm_consensus.protocols import allocation
from swarm_consensus.protocols.raft import MESSAGE_TYPES, Membership, Raft, VoteRequest
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.runtime.leadership_messages import HandoverReply, HandoverRequest
from swarm_consensus.runtime.model_messages import MODEL_MESSAGES

# The format with which a robot that no file names may hold the log.
GUESTS_IN_LOG_FORMAT = 10

_OF_RAFT = frozenset(MESSAGE_TYPES)
_OF_MEMBERS: frozenset[type[Any]] = frozenset(
    {*allocation.MESSAGE_TYPES, *MODEL_MESSAGES, HandoverRequest, HandoverReply}
)


def members_command(
    config: RuntimeConfig, member: str, *, add: Collection[str] = (), remove: Collection[str] = ()
) -> str:
    """Return what to type so that robots are let into the log, or let go; `member` answers it."""
    command = f'swarm members --robot {member}'
    if config.members_commands and member in config.robots:
        command = config.members_commands[config.robots.index(member)]
    for option, robots in (('add', add), ('remove', remove)):
        if robots:
            command += f' --{option} {" ".join(robots)}'
    return f'`{command}`'


class LogMembers:
    """The members of the log, as one robot knows them."""

    def __init__(self, config: RuntimeConfig, raft: Raft) -> None:
        self._config = config
        self._is_named = not config.guest
        self._raft = raft
        self._file = frozenset(config.robots)
        self._membership: Membership | None = None
        self._robots = self._file

    @property
    def robots(self) -> frozenset[str]:
        """Return all robots that take part, and those of swarm.yaml that are yet to be let in."""
        if self._config.open_membership and self._raft.membership is not self._membership:
            self._membership = self._raft.membership
            self._robots = self._file.union(self._membership.robots)
        return self._robots

    def among(self, robots: tuple[str, ...]) -> tuple[str, ...]:
        """Return those of some robots that take part."""
        if not self._config.open_membership:
            return robots
        members = self.robots
        return tuple(robot for robot in robots if robot in members)

    @property
    def guest(self) -> bool:
        """Return whether this robot takes no part."""
        return not self._is_named and self._config.robot not in self.robots

    @property
    def guest_reason(self) -> str:
        """Return why this robot cannot serve what is decided in the log; '' where it can."""
        if self._is_named or not self.guest:
            return ''
        config = self._config
        return (
            f"this robot is a guest of swarm '{config.swarm}' and takes part at the level fused "
            'only; ask one of the others, or let it into the log: '
            f'{members_command(config, config.robots[0], add=(config.robot,))}'
        )

    def hear(self, sender: str, message: object) -> bool:
        """
        Return whether a message is taken in where the sender or this robot is not in swarm.yaml.

        A robot that lags behind does not know yet who was let in, and one that is let in learns it
        by the first message of a leader. So the log itself says what it takes in; but robots that
        have none never elect a leader together with a guest, as no log has let it in.
        """
        if type(message) in _OF_RAFT:
            if isinstance(message, VoteRequest) and not self._raft.last_index:
                return False
            self._raft.meet(sender)
            return True
        return type(message) in _OF_MEMBERS and {sender, self._config.robot} <= self.robots
