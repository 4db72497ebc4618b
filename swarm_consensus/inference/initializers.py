"""
Reading and replacing the parameters of an ONNX model.

The parameters are the graph's floating-point initializers. Integer initializers (shapes, axes,
indices) and those of subgraphs are left unchanged.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import onnx
from onnx import numpy_helper

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.inference.errors import ModelError, describe_error
from swarm_consensus.inference.parameters.architecture import DTYPES, Architecture, Tensor, Vector

_TYPES = {onnx.helper.np_dtype_to_tensor_dtype(np.dtype(name)): name for name in DTYPES}


class ModelTemplate:
    """
    A model file split into graph and parameters; not thread-safe.

    :param path: path of the ONNX file; external weight files are also read.
    :ivar architecture: names, shapes and types of the parameters, in graph order.
    :ivar vector: parameter values, shape (architecture.count,).
    :raises ModelError: the file cannot be read, or has no parameters that can be exchanged.
    """

    def __init__(self, path: Path) -> None:
        try:
            self._model = onnx.load(str(path))
        except Exception as error:  # noqa: BLE001 -- it raises what protobuf raises
            raise ModelError(f'model {path} cannot be parsed: {describe_error(error)}') from error
        # Skip empty tensors.
        self._initializers = [
            initializer
            for initializer in self._model.graph.initializer
            if initializer.data_type in _TYPES and all(initializer.dims)
        ]
        try:
            self.architecture = Architecture(
                [
                    Tensor(initializer.name, tuple(initializer.dims), _TYPES[initializer.data_type])
                    for initializer in self._initializers
                ]
            )
            self.vector: Vector = self.architecture.flatten(
                {
                    initializer.name: numpy_helper.to_array(initializer)
                    for initializer in self._initializers
                }
            )
        except ParametersError as error:
            raise ModelError(f'model {path}: {error}') from error

    def build(self, vector: Vector) -> bytes:
        """
        Return the serialized ONNX model with the given parameters.

        :raises ParametersError: the parameters do not fit the architecture.
        """
        arrays = self.architecture.split(vector)
        for initializer in self._initializers:
            initializer.CopyFrom(
                numpy_helper.from_array(arrays[initializer.name], initializer.name)
            )
        content: bytes = self._model.SerializeToString(deterministic=True)
        return content
