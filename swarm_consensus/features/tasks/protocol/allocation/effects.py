"""Effects of a bidder step."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.tasks.protocol.allocation.messages import Message


@value
class AllocationSend:
    """
    A message to send.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message
