"""
Layout of a model's parameters: an ordered list of tensors and its hash.

Robots exchange parameters as one float32 vector, with the tensors concatenated in architecture
order, each row-major. On robots with the same architecture, a vector index refers to the same
parameter.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import hashlib
import json
import math
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from swarm_consensus.core.base.blobs import cut
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value

Vector = NDArray[np.float32]

# Tensor types that can be exchanged; float64 is rounded to float32 for transfer.
DTYPES = ('float16', 'float32', 'float64')
TENSORS_MAX = 4096
NAME_CHARACTERS_MAX = 1024
RANK_MAX = 16
# Limits one model's vector to 64 MiB.
PARAMETERS_MAX = 1 << 24


@value
class Tensor:
    """
    One tensor of a model.

    :param shape: dimensions; () for a scalar.
    :param dtype: the tensor's type in the model, one of `DTYPES`.
    :raises ParametersError: the name, shape or dtype cannot be exchanged.
    """

    name: str
    shape: tuple[int, ...]
    dtype: str = 'float32'

    def __post_init__(self) -> None:
        if not 0 < len(self.name) <= NAME_CHARACTERS_MAX:
            raise ParametersError(
                f'a tensor has a name of {len(self.name)} characters: 1 to {NAME_CHARACTERS_MAX} '
                'can be exchanged'
            )
        if self.dtype not in DTYPES:
            raise ParametersError(
                f'tensor {self.name!r} is {self.dtype}: one of {", ".join(DTYPES)} can be exchanged'
            )
        if len(self.shape) > RANK_MAX or not all(0 < side <= PARAMETERS_MAX for side in self.shape):
            raise ParametersError(
                f'tensor {self.name!r} has shape {list(self.shape)}: at most {RANK_MAX} axes, none '
                f'of them empty or longer than {PARAMETERS_MAX}'
            )

    @property
    def count(self) -> int:
        """Return the number of elements."""
        return math.prod(self.shape)


class Architecture:
    """
    The tensors of a model, in order.

    :ivar hash: hex SHA-256 of the names, types and shapes; equal exactly when those are.
    :ivar count: total number of elements in all tensors.
    :raises ParametersError: there are no tensors, too many tensors or elements, or duplicate names.
    """

    __slots__ = ('count', 'hash', 'tensors')

    def __init__(self, tensors: Sequence[Tensor]) -> None:
        self.tensors = tuple(tensors)
        if not 0 < len(self.tensors) <= TENSORS_MAX:
            raise ParametersError(
                f'the model has {len(self.tensors)} floating-point tensors: 1 to {TENSORS_MAX} '
                'can be exchanged'
            )
        if len({tensor.name for tensor in self.tensors}) < len(self.tensors):
            raise ParametersError('the model has two tensors with the same name')
        self.count = sum(tensor.count for tensor in self.tensors)
        if self.count > PARAMETERS_MAX:
            raise ParametersError(
                f'the model has {self.count} parameters: at most {PARAMETERS_MAX} can be exchanged'
            )
        # Canonical JSON without whitespace; a list of lists is unambiguous.
        rows = [[tensor.name, tensor.dtype, list(tensor.shape)] for tensor in self.tensors]
        text = json.dumps(rows, ensure_ascii=True, separators=(',', ':'))
        self.hash = hashlib.sha256(b'swarm_consensus/architecture/1' + text.encode()).hexdigest()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Architecture) and self.tensors == other.tensors

    def __hash__(self) -> int:
        return hash(self.hash)

    def __repr__(self) -> str:
        return f'Architecture({len(self.tensors)} tensors, {self.count} parameters, {self.hash})'

    def flatten(self, arrays: Mapping[str, ArrayLike], base: Vector | None = None) -> Vector:
        """
        Concatenate arrays into one vector.

        :param arrays: one array per tensor, with the tensor's shape.
        :param base: shape (count,), supplies tensors that have no array; if None, every tensor
            needs one.
        :returns: shape (count,).
        :raises ParametersError: a name is missing or unknown, a shape is wrong, or a value is not a
            finite float32.
        """
        unknown = sorted(set(arrays) - {tensor.name for tensor in self.tensors})
        if unknown:
            raise ParametersError(
                f'the model has no tensor {unknown[0]!r}; it has '
                f'{", ".join(repr(tensor.name) for tensor in self.tensors[:8])}'
            )
        vector: Vector = np.empty(self.count, np.float32)
        at = 0
        for tensor in self.tensors:
            place = slice(at, at + tensor.count)
            at += tensor.count
            if tensor.name in arrays:
                vector[place] = _values(tensor, arrays[tensor.name])
            elif base is not None:
                vector[place] = base[place]
            else:
                raise ParametersError(
                    f'no array for tensor {tensor.name!r} of shape {list(tensor.shape)}'
                )
        return vector

    def split(self, vector: Vector) -> dict[str, NDArray[Any]]:
        """
        Split a vector into tensors by name, each with its own shape and type.

        :raises ParametersError: the vector has the wrong length.
        """
        self.check(vector)
        arrays: dict[str, NDArray[Any]] = {}
        at = 0
        for tensor in self.tensors:
            values = vector[at : at + tensor.count].reshape(tensor.shape)
            if tensor.dtype == 'float16':
                largest = np.finfo(np.float16).max
                values = np.clip(values, -largest, largest)
            arrays[tensor.name] = values.astype(tensor.dtype)
            at += tensor.count
        return arrays

    def check(self, vector: Vector) -> None:
        """
        Check that a vector is valid for this architecture.

        :raises ParametersError: the length is wrong, or a value is not finite.
        """
        if vector.shape != (self.count,):
            raise ParametersError(
                f'got {vector.size} numbers, but the architecture {self.hash[:12]} has {self.count}'
            )
        if not np.isfinite(vector).all():
            raise ParametersError('the parameters hold a number that is not finite')


def _values(tensor: Tensor, array: ArrayLike) -> Vector:
    values = np.asarray(array)
    if values.shape != tensor.shape:
        raise ParametersError(
            f'the array for tensor {tensor.name!r} has shape {list(values.shape)}, and the model '
            f'has {list(tensor.shape)}'
        )
    if values.dtype.kind not in 'fiu':
        raise ParametersError(f'tensor {tensor.name!r} has unsupported type {values.dtype}')
    with np.errstate(over='ignore'):
        single = values.astype(np.float32).reshape(-1)
    if not np.isfinite(single).all():
        raise ParametersError(
            f'the array for tensor {tensor.name!r} holds a number that is not finite as float32'
        )
    return single


def to_bytes(vector: Vector) -> bytes:
    """Return a vector's canonical encoding: consecutive little-endian float32 values."""
    return np.ascontiguousarray(vector, '<f4').tobytes()


def from_bytes(data: bytes) -> Vector:
    """
    Decode a vector from its canonical encoding.

    :raises ParametersError: the length is not a multiple of the float32 size.
    """
    if len(data) % 4:
        raise ParametersError(f'{len(data)} bytes are not a float32 vector')
    return np.frombuffer(data, '<f4').astype(np.float32)


def digest(vector: Vector) -> str:
    """Return the parameters' ID: the hex root hash of their canonical encoding's blob."""
    return cut(to_bytes(vector))[0].root.hex()
