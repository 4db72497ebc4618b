"""The parameters of consensus_node for the key-value store."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings


class KeyValueSettings(FeatureSettings):
    """The change events of the key-value store."""

    key_events_depth: Annotated[int, Option(0, 10_000, 'messages')] = 1000
    """How many past changes a late subscriber of `key_events` gets, and how far a slow one may fall
    behind. 0: disables the topic."""
