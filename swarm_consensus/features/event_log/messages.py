"""Runtime inputs and outputs of replicated streams."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.event_log.protocol.holders import SwarmView
from swarm_consensus.features.event_log.protocol.messages import Letter, StreamMessage


@value
class StreamLetters(FeatureInput):
    """Messages from this robot's event log to its peers."""

    letters: tuple[Letter, ...]


@value
class StreamMessageReceived(FeatureOutput):
    """A peer's message for this robot's event log."""

    sender: str
    message: StreamMessage


@value
class SwarmSeen(FeatureOutput):
    """Notification that the set of live robots or possible replica holders has changed."""

    view: SwarmView
