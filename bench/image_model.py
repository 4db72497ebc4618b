"""
A detector with realistic cost and random weights, using the layers of full-width MobileNet (Howard
et al., 2017, table 1). It needs 4.7 billion multiplications per 640 x 640 image, like a small YOLO.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

# Output channels and stride of each depthwise-separable block.
BLOCKS = (
    *((64, 1), (128, 2), (128, 1), (256, 2), (256, 1), (512, 2)),
    *((512, 1),) * 5,
    *((1024, 2), (1024, 1)),
)

DETECTOR_SIDE = 640
CANDIDATES = 8400  # one per cell of 8, 16 and 32 pixels
DETECTOR_LABELS = 80


class _Network:
    """Builder that collects ONNX nodes and weights layer by layer."""

    def __init__(self) -> None:
        self.rng = np.random.default_rng(0)
        self.nodes: list[Any] = []
        self.weights: list[Any] = []

    def weight(self, values: NDArray[Any], name: str) -> str:
        """Add a constant and return its name."""
        from onnx import numpy_helper

        self.weights.append(numpy_helper.from_array(values, name))
        return name

    def node(self, kind: str, inputs: list[str], **attributes: Any) -> str:
        """Add a node and return the name of its output."""
        from onnx import helper

        output = f'{kind.lower()}_{len(self.nodes)}'
        self.nodes.append(helper.make_node(kind, inputs, [output], **attributes))
        return output

    def convolve(
        self, source: str, inputs: int, outputs: int, side: int, stride: int, groups: int
    ) -> str:
        """Add a convolution layer with bias and ReLU."""
        number = len(self.nodes)
        shape = (outputs, inputs // groups, side, side)
        spread = np.sqrt(2 / (inputs // groups * side * side))
        kernel = (self.rng.normal(size=shape) * spread).astype(np.float32)
        parameters = [
            self.weight(kernel, f'kernel_{number}'),
            self.weight(np.zeros(outputs, np.float32), f'bias_{number}'),
        ]
        convolved = self.node(
            'Conv',
            [source, *parameters],
            strides=[stride, stride],
            pads=[side // 2] * 4,
            group=groups,
        )
        return self.node('Relu', [convolved])

    def backbone(self) -> list[tuple[str, int]]:
        """Add MobileNet; return the last layer of each size, with its channels."""
        channels = 32
        last = self.convolve('picture', 3, channels, 3, 2, 1)
        levels = []
        for outputs, stride in BLOCKS:
            if stride == 2:
                levels.append((last, channels))
            last = self.convolve(last, channels, channels, 3, stride, channels)
            last = self.convolve(last, channels, outputs, 1, 1, 1)
            channels = outputs
        return [*levels, (last, channels)]

    def save(self, path: Path, side: int, output: str, shape: list[int | str]) -> Path:
        """Write the network as ONNX."""
        import onnx
        from onnx import TensorProto, helper

        batch = shape[0]
        graph = helper.make_graph(
            self.nodes,
            'mobilenet',
            [helper.make_tensor_value_info('picture', TensorProto.FLOAT, [batch, 3, side, side])],
            [helper.make_tensor_value_info(output, TensorProto.FLOAT, shape)],
            self.weights,
        )
        onnx.save(
            helper.make_model(graph, opset_imports=[helper.make_opsetid('', 17)], ir_version=9),
            str(path),
        )
        return path


def save_detector(path: Path) -> Path:
    """Write the detector, in the layout of YOLOv8, as ONNX and return its path."""
    from onnx import helper

    network = _Network()
    columns = 4 + DETECTOR_LABELS
    levels = []
    for last, channels in network.backbone()[-3:]:
        level = network.convolve(last, channels, columns, 1, 1, 1)
        shape = network.weight(np.array([1, columns, -1], np.int64), f'shape_{len(levels)}')
        levels.append(network.node('Reshape', [level, shape]))
    answer = network.node('Concat', levels, axis=2)
    # Random weights detect nothing realistic, so replace the output with a street scene. A trace
    # of the network remains, because a constant model is refused.
    none = network.node('Mul', [answer, network.weight(np.float32([1e-6]), 'none')])
    parameters = [none, network.weight(street(), 'street')]
    network.nodes.append(helper.make_node('Add', parameters, ['output0']))
    return network.save(path, DETECTOR_SIDE, 'output0', [1, columns, CANDIDATES])


def street() -> NDArray[np.float32]:
    """Return the detector output for an image with 50 objects, each found by 15 cells."""
    rng = np.random.default_rng(0)
    answer = (rng.random((1, 4 + DETECTOR_LABELS, CANDIDATES)) * 0.1).astype(np.float32)
    answer[0, :2] = rng.random((2, CANDIDATES)) * DETECTOR_SIDE
    answer[0, 2:4] = 20 + rng.random((2, CANDIDATES)) * 50
    for _ in range(50):
        cells = rng.integers(0, CANDIDATES, 15)
        box = np.append(40 + rng.random(2) * 560, 20 + rng.random(2) * 80)
        answer[0, :4, cells] = box + rng.normal(size=(15, 4)) * 2
        answer[0, 4 + rng.integers(DETECTOR_LABELS), cells] = 0.3 + rng.random(15) * 0.6
    return answer
