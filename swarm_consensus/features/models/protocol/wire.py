"""Peer messages for model sharing."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.messages import Message

NAME_CHARACTERS_MAX = 128
MANIFEST_BYTES_MAX = 1024


@value
class ContributionNotification:
    """
    Announcement of the sender's latest contribution to a model.

    :param manifest: the result of `Manifest.encoded`.
    """

    model: Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
    manifest: Annotated[bytes, Bounds(length_max=MANIFEST_BYTES_MAX)]


ModelMessage = Message | ContributionNotification
