"""The parameters of consensus_node for the tally."""

from __future__ import annotations

from typing import Annotated, ClassVar

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings


class TallySettings(FeatureSettings):
    """Limits of the tally."""

    prefix: ClassVar[str] = 'tally_'

    amount_max: Annotated[int, Option(1, 1_000_000)] = 100
    """Largest amount that one request may add to the tally."""
