"""Reads a graph on demand, so that most nodes never import the package onnx."""

from __future__ import annotations

from importlib.util import find_spec
import os
from pathlib import Path
from typing import TYPE_CHECKING

from swarm_consensus.inference.errors import ModelError

if TYPE_CHECKING:
    from swarm_consensus.inference.inspection.graph import ModelGraph


def read_graph(path: Path, content: bytes | None = None) -> ModelGraph | None:
    """Return the graph of a model, or None if it cannot be read as ONNX."""
    # Reading from a pipe would block forever.
    if find_spec('onnx') is None or not os.path.isfile(path):
        return None
    from swarm_consensus.inference.inspection.graph import ModelGraph

    try:
        return ModelGraph(path, content)
    except ModelError:
        # onnxruntime also loads its own format.
        return None
