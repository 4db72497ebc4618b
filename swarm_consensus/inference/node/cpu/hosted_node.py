"""inference_node for the process of consensus_node (`processes.shared` in swarm.yaml)."""

from __future__ import annotations

from collections.abc import Callable

import onnxruntime

from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.inference.node.inference_node import InferenceNode

# Older ONNX Runtimes hold Python's global lock while loading a model, which stops the heartbeats.
ONNXRUNTIME_MIN = (1, 31)


class HostedInferenceNode(InferenceNode):
    """An inference_node that shares the interpreter and DDS participant of consensus_node."""

    def configure(self) -> None:
        if tuple(map(int, onnxruntime.__version__.split('.')[:2])) < ONNXRUNTIME_MIN:
            raise StartError(
                f'onnxruntime {onnxruntime.__version__} would block consensus_node while it loads '
                f'a model: install {".".join(map(str, ONNXRUNTIME_MIN))} or later, or set '
                '`processes: {shared: false}`'
            )
        super().configure()

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> None:
        """Leave this to consensus_node, since only a new process gets new addresses."""
