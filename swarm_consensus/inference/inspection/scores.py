"""Follows the scores of a model backwards through its graph, to the activations that give them."""

from __future__ import annotations

from collections.abc import Iterable
import functools

import numpy as np
import onnx

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.inspection.graph import TRANSPARENT, ModelGraph

_ACTIVATIONS = ('Sigmoid', 'Softmax', 'QLinearSigmoid', 'QLinearSoftmax')
# Operators whose results are some of the values of their first input.
_SELECTING = TRANSPARENT | {
    *('Clip', 'Compress', 'Expand', 'Gather', 'GatherElements', 'GatherND', 'MaxPool', 'Pad'),
    *('ReduceMax', 'Slice', 'Split', 'Tile', 'TopK'),
}
# The same for all of their inputs.
_JOINING = ('Concat', 'Max', 'QLinearConcat', 'ScatterElements', 'ScatterND', 'Where')


@value
class ScorePath:
    """
    The way from an activation to an output.

    :param logits: the name of the activation's input.
    :param step: the coarsest quantisation on the way; 0 if there is none.
    :param ceiling: the highest score that this quantisation can hold.
    """

    logits: str
    step: float = 0.0
    ceiling: float = 1.0


def score_paths(graph: ModelGraph, outputs: Iterable[str]) -> list[ScorePath]:
    """Return the paths that end in these outputs; none if the graph hides them, as in a Loop."""

    @functools.cache
    def paths_to(name: str) -> frozenset[ScorePath]:
        node = graph.source(name)
        if node is None or not node.input:
            return frozenset()
        if node.op_type in _ACTIVATIONS:
            return frozenset([ScorePath(node.input[0])])
        if node.op_type in _JOINING:
            return frozenset().union(*map(paths_to, node.input))
        if node.op_type == 'Mul':
            # An objectness times a class score is a score, but a SiLU or a decoded box is not.
            first, second = map(paths_to, node.input)
            return first | second if first and second else frozenset()
        if node.op_type not in _SELECTING or name in node.output[1:] and node.op_type != 'Split':
            return frozenset()
        paths = paths_to(node.input[0])
        if node.op_type != 'DequantizeLinear':
            return paths
        return frozenset(_quantised(path, graph, node) for path in paths)

    try:
        found = frozenset().union(*map(paths_to, outputs))
    except RecursionError:
        # The walk gives up on a chain of hundreds of selections, as it does on a Loop.
        return []
    return sorted(found, key=lambda path: path.logits)


def _quantised(path: ScorePath, graph: ModelGraph, node: onnx.NodeProto) -> ScorePath:
    scale = graph.small_constant(node.input[1])
    if scale is None:
        return path
    step = float(scale.max())
    zero = graph.small_constant(node.input[2]) if len(node.input) > 2 else None
    ceiling = path.ceiling
    if zero is not None and zero.dtype.kind in 'iu':
        ceiling = min(ceiling, step * (np.iinfo(zero.dtype).max - int(zero.min())))
    return ScorePath(path.logits, max(path.step, step), ceiling)
