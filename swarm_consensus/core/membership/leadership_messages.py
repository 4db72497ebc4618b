"""Peer messages for leadership transfer."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class HandoverRequest:
    """
    Request that the leader transfer leadership.

    :param target: the new leader; '' selects the most suitable robot.
    """

    origin: str
    request_id: str
    target: str

    @property
    def sender(self) -> str:
        """Robot that sent this message."""
        return self.origin


@value
class HandoverReply:
    """
    Result of a HandoverRequest.

    :param done: whether the target is now the leader.
    :param reason: why the transfer failed; '' on success.
    """

    leader: str
    request_id: str
    done: bool
    reason: str

    @property
    def sender(self) -> str:
        """Robot that sent this message."""
        return self.leader
