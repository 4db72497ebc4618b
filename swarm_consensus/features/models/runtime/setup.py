"""Configuration of a shared model."""

from __future__ import annotations

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.merge import Rule
from swarm_consensus.inference.parameters.architecture import Architecture


@value
class ModelSetup:
    """
    Configuration of one model that the robots share.

    :param architecture: architecture of the model's parameters.
    :param initial: parameters from the model file, whose chunks are already stored.
    :param rule: merge rule for new versions.
    :param merge_at: number of contributions at which the leader merges automatically; 0 disables
        it.
    """

    name: str
    architecture: Architecture
    initial: Blob
    rule: Rule = Rule()
    merge_at: int = 0
