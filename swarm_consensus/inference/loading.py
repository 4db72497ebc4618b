"""Loads a model according to its declared task."""

from __future__ import annotations

from typing import TYPE_CHECKING, Union

from swarm_consensus.inference.model import Model
from swarm_consensus.inference.spec import Spec, Task

if TYPE_CHECKING:
    from swarm_consensus.inference.detection.detector import Detector

Network = Union[Model, 'Detector']


def load(spec: Spec, content: bytes | None = None) -> Network:
    """
    Load a classifier or a detector.

    :param content: as for `Model`.
    :raises ModelError: describes the problem and which parameter to change.
    """
    if spec.task is Task.CLASSIFICATION:
        return Model(spec, content)
    from swarm_consensus.inference.detection.detector import Detector

    return Detector(spec, content)
