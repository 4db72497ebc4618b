"""Validation of the model parameters of consensus_node; needs no ROS."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.models.node.config import models_from, trials_from


def validate(
    values: Mapping[str, Any], config: RuntimeConfig, resolve: Callable[[str], str]
) -> None:
    """Raise ValueError if a model or a trial is invalid."""
    if values['record'] and values['models']:
        # The recording would not contain the model files.
        raise ValueError('record: a robot with models cannot be recorded; leave out one of them')
    models_from(values)
    trials_from(values)
