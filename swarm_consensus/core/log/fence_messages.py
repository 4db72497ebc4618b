"""The one message that passes between the generations of a swarm."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.generation import Generation


@value
class GenerationNews:
    """
    Response to a frame of another generation. It travels in a frame with the `recovery_hash`.

    :param nonce: low 63 bits of that frame's nonce, so that the response is valid for one boot.
    :param member: whether the sender takes part in the generation; otherwise it is fenced by it.
    """

    nonce: int
    generation: Generation
    member: bool
