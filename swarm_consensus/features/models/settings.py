"""The parameters of consensus_node for shared models."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings


class ModelSettings(FeatureSettings):
    """The models that the robots share, and how updates are merged."""

    models: tuple[str, ...] = ()
    """Names of the models whose parameters the robots share."""
    model_files: tuple[str, ...] = ()
    """Paths of their ONNX files, in the same order."""
    model_trials: tuple[str, ...] = ()
    """Inference nodes of this robot that test new parameters before they are proposed, as
    `<model>/<node>`. Empty: none."""
    model_encoding: Literal['float32', 'float16', 'int8'] = 'float16'
    """Number format in which robots send updates of parameters. The rounding error is added to the
    next update."""
    model_merge: Annotated[Literal['weighted_mean', 'trimmed_mean'], Option(compared=True)] = (
        'weighted_mean'
    )
    """How contributions are merged: `weighted_mean`, or `trimmed_mean`, which leaves out the
    `model_trim` largest and smallest values of each number."""
    model_trim: Annotated[int, Option(0, 100, 'robots', compared=True)] = 0
    """With `trimmed_mean`: how many contributions to leave out at each end. This many poisoned
    contributions are tolerated."""
    model_merge_at: Annotated[int, Option(0, 256, 'robots')] = 0
    """Number of contributions at which the leader merges automatically. 0: only on request."""
