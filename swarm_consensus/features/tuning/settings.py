"""The parameters of consensus_node for the tuning of policies."""

from __future__ import annotations

from swarm_consensus.core.settings.consensus import FeatureSettings

# The temperature of a node that `model_temperatures` does not list.
NO_TEMPERATURE = 1.0


class TuningSettings(FeatureSettings):
    """The subjects that may be tuned, and the temperatures that give a confidence its meaning."""

    tune_despite_liars: bool = False
    """Let `swarm tune` change `agreed` subjects even if that level tolerates lying robots. The log
    does not, so a liar could then change their policies too."""
    model_temperatures: tuple[str, ...] = ()
    """Inference nodes of this robot whose `temperature` is not 1, as `<node>/<temperature>`.
    `swarm tune` compares them with its file."""

    def __post_init__(self) -> None:
        try:
            self.temperatures_by_node()
        except ValueError:
            raise ValueError('model_temperatures must list `<node>/<temperature>`') from None

    def temperatures_by_node(self) -> dict[str, float]:
        """Return the temperature with which each listed node was started."""
        entries = (entry.partition('/') for entry in self.model_temperatures)
        return {node: float(temperature) for node, _, temperature in entries}
