"""
Log participants: the robots listed in swarm.yaml, plus admitted guests.

With `membership: open`, an unlisted robot joins as a guest. A log membership change can promote it
to a full member or demote it again, without restarting any robot.
"""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.reasons import GUEST
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.messages import MESSAGE_TYPES, VoteRequest
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.loop.values.config import RuntimeConfig

_OF_RAFT = frozenset(MESSAGE_TYPES)


def members_command(
    config: RuntimeConfig, member: str, *, add: Collection[str] = (), remove: Collection[str] = ()
) -> str:
    """Return the shell command that asks `member` to add or remove log members."""
    command = f'swarm members --robot {member}'
    if config.members_commands and member in config.robots:
        command = config.members_commands[config.robots.index(member)]
    for option, robots in (('add', add), ('remove', remove)):
        if robots:
            command += f' --{option} {" ".join(robots)}'
    return f'`{command}`'


class LogMembers:
    """
    One robot's view of the log members.

    :ivar halt_reason: why the log is halted; '' if it is not.
    """

    def __init__(self, config: RuntimeConfig, raft: Raft) -> None:
        self._config = config
        self._is_named = not config.guest
        self._raft = raft
        self._file = frozenset(config.robots)
        self._membership: Membership | None = None
        self._robots = self._file
        self.halt_reason = ''

    @property
    def robots(self) -> frozenset[str]:
        """Return all log members, plus the robots in swarm.yaml that are not admitted yet."""
        if self._config.open_membership and self._raft.membership is not self._membership:
            self._membership = self._raft.membership
            self._robots = self._file.union(self._membership.robots)
        return self._robots

    def filter_members(self, robots: tuple[str, ...]) -> tuple[str, ...]:
        """Return the subset of `robots` that takes part in the log."""
        if not self._config.open_membership:
            return robots
        members = self.robots
        return tuple(robot for robot in robots if robot in members)

    @property
    def is_guest(self) -> bool:
        """Return whether this robot is a guest that does not take part in the log."""
        return not self._is_named and self._config.robot not in self.robots

    @property
    def unavailable_reason(self) -> str:
        """Return why this robot serves no log requests, as a guest or in a halt; '' if it does."""
        if self._is_named or not self.is_guest:
            return self.halt_reason
        config = self._config
        command = members_command(config, config.robots[0], add=(config.robot,))
        return GUEST.format(swarm=config.swarm, command=command)

    def admit_message(self, sender: str, message: object, *, log_guests: bool) -> bool:
        """
        Return whether to accept a message if the sender or this robot is not in swarm.yaml.

        A lagging robot does not know yet who was admitted, and an admitted robot learns of it from
        the leader's first message, so Raft filters its own messages. However, robots with an empty
        log never elect a leader together with a guest, since no log has admitted it.

        :param log_guests: whether admitted guests exchange messages of this type.
        """
        if type(message) in _OF_RAFT:
            if isinstance(message, VoteRequest) and not self._raft.last_index:
                return False
            self._raft.add_known_robot(sender)
            return True
        return log_guests and {sender, self._config.robot} <= self.robots
