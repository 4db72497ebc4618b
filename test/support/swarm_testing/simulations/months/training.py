"""The shared model of one boot: the node's worker on its real directory, without its thread."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from pathlib import Path

import numpy as np

from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.features.models import messages
from swarm_consensus.features.models.node.worker import Candidate, ModelWorker, SharedModel
from swarm_consensus.features.models.protocol.merge import Rule
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.inference.parameter_file import arrays_to_bytes
from swarm_consensus.inference.parameters.architecture import Architecture, Tensor

MODEL = SharedModel(
    'grasp',
    Architecture([Tensor('weights', (1000,))]),
    np.zeros(1000, np.float32),
    Encoding.FLOAT16,
    Rule(),
    merge_at=0,
)
TrainingOutput = (
    messages.ModelJob | messages.ModelReady | messages.ModelChunksUsed | messages.ModelApplied
)


class ModelTraining:
    """
    Carries out the runtime's outputs as `ModelServices` does.

    :ivar candidates: the merged versions that wait for their proposal.
    :ivar revision: that of the parameters which this robot runs; None before the first.
    """

    def __init__(
        self, robot: str, folder: Path, incarnation: int, disk: RobotDisk, put: Callable, failed
    ) -> None:
        self.worker = ModelWorker(robot, (MODEL,), failed)
        self.worker.open(folder / 'models', incarnation, disk)
        self.worker.begin(put)
        self.candidates: deque[Candidate] = deque()
        self.revision: int | None = None

    def hear(self, output: TrainingOutput) -> None:
        match output:
            case messages.ModelJob():
                self.candidates.extend(filter(None, [self.worker.make(output)]))
            case messages.ModelReady():
                self.worker.ready(output)
                self.revision = output.ready.revision
            case messages.ModelChunksUsed():
                self.worker.clean_up(output.chunks)
            case messages.ModelApplied():
                self.worker.applied(output.model, output.version)

    def contribute(self, seed: int) -> None:
        weights = np.random.default_rng(seed).random(MODEL.initial.size, np.float32)
        self.worker.contribute(MODEL.name, arrays_to_bytes({'weights': weights}), '', 1.0)
