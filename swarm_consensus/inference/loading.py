"""Loads a model according to its declared task."""

from __future__ import annotations

from typing import TYPE_CHECKING, Union

from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.inference.spec import ModelTask, Spec

if TYPE_CHECKING:
    from swarm_consensus.inference.detection.detector import Detector

Network = Union[LoadedModel, Regressor, 'Detector']


def load(spec: Spec, content: bytes | None = None) -> Network:
    """
    Load a classifier, a regression or a detector.

    :param content: as for `LoadedModel`.
    :raises ModelError: describes the problem and which parameter to change.
    """
    if spec.task is ModelTask.CLASSIFICATION:
        return LoadedModel(spec, content)
    if spec.task is ModelTask.REGRESSION:
        return Regressor(spec, content)
    from swarm_consensus.inference.detection.detector import Detector

    return Detector(spec, content)
