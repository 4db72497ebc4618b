"""Effects of a bidder step."""

from __future__ import annotations

from swarm_consensus.features.tasks.protocol.allocation.messages import Message
from swarm_consensus.protocols.values import value


@value
class AllocationSend:
    """
    A message to send.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message
