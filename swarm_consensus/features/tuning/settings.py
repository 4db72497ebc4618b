"""The parameters of consensus_node for the tuning of policies and models."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.fitted_keys import FittedKeys
from swarm_consensus.core.settings.consensus import FeatureSettings


@value
class NodeCalibration:
    """
    What a swarm.yaml says about a classifier, or a detector with `detect`.

    :param model: the name under which its file is pushed; '' if the node has no model.
    :param fingerprint: hash of the file's name and the settings under which `fitted` holds.
    :param fitted: the keys that have an effect on this node, with defaults.
    """

    node: str
    model: str
    fingerprint: str
    subjects: tuple[str, ...]
    fitted: FittedKeys


def calibrations_by_node(entries: Iterable[str]) -> dict[str, NodeCalibration]:
    """Parse `model_calibrations`; raise ValueError if an entry is invalid."""
    try:
        nodes = [msgspec.json.decode(entry, type=NodeCalibration) for entry in entries]
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(f'model_calibrations is invalid: {error}') from None
    if problems := [node.fitted.problem for node in nodes if node.fitted.problem]:
        raise ValueError(f'model_calibrations is invalid: {problems[0]}')
    return {node.node: node for node in nodes}


class TuningSettings(FeatureSettings):
    """The subjects that may be tuned, and the model keys that give a confidence its meaning."""

    tune_despite_liars: bool = False
    """Let `swarm tune` change `agreed` subjects even if that level tolerates lying robots. The log
    does not, so a liar could then change their policies too."""
    model_calibrations: tuple[str, ...] = ()
    """The keys that `swarm calibrate` fits, of each node of this robot, as JSON. `swarm tune`
    compares them with its file."""

    def __post_init__(self) -> None:
        calibrations_by_node(self.model_calibrations)
