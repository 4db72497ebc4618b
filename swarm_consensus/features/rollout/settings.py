"""The parameters of consensus_node for pushed model files."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings

BYTES_PER_SECOND = 200_000


class RolloutSettings(FeatureSettings):
    """The inference nodes of this robot, and how fast it fetches their files."""

    model_runners: tuple[str, ...] = ()
    """Inference nodes of this robot that take part in `swarm models push`, as `<node>/<model>`."""
    push_bytes_per_second: Annotated[int, Option(1_000, 1_000_000_000, 'bytes/s')] = (
        BYTES_PER_SECOND
    )
    """Highest rate at which this robot fetches a pushed file. A higher one delays decisions."""

    def models_by_node(self) -> dict[str, str]:
        """Return the name of each node's model."""
        entries = (entry.partition('/') for entry in self.model_runners)
        return {node: model for node, _, model in entries}
