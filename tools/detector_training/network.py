"""
The detector network and its ONNX export in YOLOv8 layout: [1, 4 + labels, cells].

Each 8 x 8 pixel cell predicts the offset to an object's centre, the object's size and a score per
label, as in YOLOX (Ge et al., 2021). Nearby objects fill the image, so layers with 16 x 16 pixel
cells provide a wider receptive field.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from onnx import TensorProto, checker, helper, numpy_helper, save
import torch
from torch import Tensor, nn

CELL, STRIDE = 8, 16
# Initial prediction of an untrained cell: box side in pixels, and a low objectness logit.
SIDE, UNLIKELY = 32.0, -4.0
CONTRAST = 40.0
OPSET, IR_VERSION = 17, 9


def _layer(
    inputs: int, outputs: int, side: int = 3, *, stride: int = 1, dilation: int = 1
) -> nn.Sequential:
    """Return a convolution with batch normalization and a ReLU."""
    padding = (dilation * (side - 1) + 2 - stride) // 2
    return nn.Sequential(
        nn.Conv2d(inputs, outputs, side, stride, padding, dilation, bias=False),
        nn.BatchNorm2d(outputs),
        nn.ReLU(inplace=True),
    )


class Network(nn.Module):
    """
    Detector for RGB images (n, 3, height, width), 0..1, with sides divisible by STRIDE.

    :param labels: number of labels.
    """

    def __init__(self, labels: int) -> None:
        super().__init__()
        # A fixed, saturating Laplace filter: the edge between two faces of a crate can be faint.
        self.contrast = nn.Conv2d(3, 3, 3, padding=1, groups=3).requires_grad_(False)
        self.contrast.weight.fill_(-CONTRAST / 8)[..., 1, 1] = CONTRAST
        self.contrast.bias.zero_()
        self.fine = nn.Sequential(
            _layer(6, 16, 4, stride=2),
            _layer(16, 32, stride=2),
            _layer(32, 48, stride=2),
            _layer(48, 48),
        )
        self.down = nn.Sequential(_layer(48, 64, stride=2))
        self.residuals = nn.ModuleList(
            nn.Sequential(_layer(64, 64, dilation=dilation), _layer(64, 64))
            for dilation in (1, 2, 3)
        )
        self.last = nn.Sequential(_layer(112, 48, 1), _layer(48, 48))
        self.answer = nn.Conv2d(48, 5 + labels, 1)
        nn.init.zeros_(self.answer.weight[:4])
        nn.init.constant_(self.answer.bias[4:5], UNLIKELY)

    def forward(self, pictures: Tensor) -> Tensor:
        """Return each cell's box, objectness and label logits, shape (n, 5 + labels, cells)."""
        fine = self.fine(torch.cat([pictures, self.contrast(pictures).tanh()], 1))
        wide = self.down(fine)
        for residual in self.residuals:
            wide = wide + residual(wide)
        wide = nn.functional.interpolate(wide, scale_factor=2.0)
        answer: Tensor = self.answer(self.last(torch.cat([fine, wide], 1)))
        return answer.flatten(2)


def centres(height: int, width: int) -> Tensor:
    """Return the cell centres of an image as x and y in pixels, shape (2, cells)."""
    rows, columns = torch.meshgrid(
        torch.arange(height // CELL), torch.arange(width // CELL), indexing='ij'
    )
    return (torch.stack([columns, rows]).flatten(1) + 0.5) * CELL


def write(network: Network, path: Path, size: tuple[int, int], labels: Sequence[str]) -> None:
    """
    Export a network as ONNX, with Ultralytics-style metadata.

    :param size: image height and width.
    """
    graph = _Graph()
    network.eval()
    edges = graph.node('Tanh', [graph.convolution(network.contrast, 'images')])
    fine = graph.layers(network.fine, graph.node('Concat', ['images', edges], axis=1))
    wide = graph.layers(network.down, fine)
    for residual in network.residuals:
        wide = graph.node('Add', [wide, graph.layers(residual, wide)])
    graph.constant('twice', np.asarray([1, 1, 2, 2], np.float32))
    wide = graph.node(
        'Resize', [wide, '', 'twice'], mode='nearest', nearest_mode='floor',
        coordinate_transformation_mode='asymmetric',
    )  # fmt: skip
    last = graph.layers(network.last, graph.node('Concat', [fine, wide], axis=1))
    answer = graph.convolution(network.answer, last)
    graph.constant('flat', np.asarray([1, 5 + len(labels), -1], np.int64))
    graph.constant('parts', np.asarray([2, 2, 1, len(labels)], np.int64))
    graph.constant('cell', np.float32(CELL))
    graph.constant('side', np.float32(SIDE))
    graph.constant('centres', centres(*size)[None].numpy())
    cells = graph.node('Reshape', [answer, 'flat'])
    graph.nodes.append(helper.make_node('Split', [cells, 'parts'], ['m', 's', 'o', 'c'], axis=1))
    middles = graph.node('Add', [graph.node('Mul', ['m', 'cell']), 'centres'])
    sizes = graph.node('Mul', [graph.node('Exp', ['s']), 'side'])
    objectness = _local_maxima(graph, graph.node('Sigmoid', ['o']), size)
    scores = graph.node('Mul', [objectness, graph.node('Softmax', ['c'], axis=1)])
    graph.nodes.append(helper.make_node('Concat', [middles, sizes, scores], ['output0'], axis=1))
    value_info = helper.make_tensor_value_info
    count = (size[0] // CELL) * (size[1] // CELL)
    model = helper.make_model(
        helper.make_graph(
            graph.nodes,
            'object_detector',
            [value_info('images', TensorProto.FLOAT, [1, 3, *size])],
            [value_info('output0', TensorProto.FLOAT, [1, 4 + len(labels), count])],
            graph.constants,
        ),
        opset_imports=[helper.make_opsetid('', OPSET)],
        ir_version=IR_VERSION,
    )
    helper.set_model_props(
        model,
        {
            'description': 'Finds the objects of the simulation of swarm_consensus',
            'license': 'Apache-2.0',
            'task': 'detect',
            'stride': str(STRIDE),
            'batch': '1',
            'imgsz': str(list(size)),
            'names': str(dict(enumerate(labels))),
        },
    )
    checker.check_model(model, full_check=True)
    save(model, str(path))


def _local_maxima(graph: _Graph, scores: str, size: tuple[int, int]) -> str:
    """
    Zero every cell that has a better neighbour (Zhou et al., 2019).

    Non-maximum suppression works per label, so it would keep two labels for one object.
    """
    graph.constant('grid', np.asarray([1, 1, size[0] // CELL, size[1] // CELL], np.int64))
    graph.constant('row', np.asarray([1, 1, -1], np.int64))
    grid = graph.node('Reshape', [scores, 'grid'])
    best = graph.node('MaxPool', [grid], kernel_shape=[3, 3], pads=[1] * 4)
    zero = graph.constant('zero', np.float32(0.0))
    kept = graph.node('Where', [graph.node('Less', [grid, best]), zero, grid])
    return graph.node('Reshape', [kept, 'row'])


class _Graph:
    """Builder for the nodes and constants of an ONNX graph; nodes are named by index."""

    def __init__(self) -> None:
        self.nodes: list[Any] = []
        self.constants: list[Any] = []

    def constant(self, name: str, values: Any) -> str:
        self.constants.append(numpy_helper.from_array(np.asarray(values), name))
        return name

    def node(self, kind: str, inputs: list[str], **attributes: Any) -> str:
        name = f'{kind.lower()}{len(self.nodes)}'
        self.nodes.append(helper.make_node(kind, inputs, [name], **attributes))
        return name

    def layers(self, layers: nn.Sequential, name: str) -> str:
        for convolution, normalization, _ in layers:
            fused = nn.utils.fusion.fuse_conv_bn_eval(convolution, normalization)
            name = self.node('Relu', [self.convolution(fused, name)])
        return name

    def convolution(self, layer: nn.Conv2d, name: str) -> str:
        number = len(self.nodes)
        return self.node(
            'Conv',
            [
                name,
                self.constant(f'weights{number}', layer.weight.detach().numpy()),
                self.constant(f'biases{number}', layer.bias.detach().numpy()),
            ],
            strides=list(layer.stride),
            pads=list(layer.padding) * 2,
            dilations=list(layer.dilation),
            group=layer.groups,
        )
