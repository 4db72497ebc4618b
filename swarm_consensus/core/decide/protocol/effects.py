"""The only effect of these protocols: an outgoing message."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.protocol.messages import Message


@value
class FusionSend:
    """
    A message to send.

    :param to: recipients among the neighbours; () for all.
    :param key: a later message with the same key replaces this one if it is still queued; ''
        disables this.
    """

    message: Message
    key: str = ''
    to: tuple[str, ...] = ()
