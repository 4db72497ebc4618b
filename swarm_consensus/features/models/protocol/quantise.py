"""
Quantization of parameter updates, with error feedback.

Error feedback adds the error of one update to the next, so the sum of the sent updates stays within
one quantization step of the exact sum (Seide et al., Interspeech 2014, section 3; Karimireddy et
al., ICML 2019, algorithm 2). The update (the difference from the current parameters) is quantized
rather than the parameters, because its values, and hence the step, are small.
"""

from __future__ import annotations

from enum import Enum

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.inference.parameters.architecture import Vector

# Number of INT8 values that share a scale, so an outlier coarsens only its own block.
BLOCK = 256
LEVELS = 127
INT8_MAX = np.float32(3e38)


class Encoding(Enum):
    """Wire encoding of an update, little-endian. The values are stored in manifests."""

    FLOAT32 = 1
    FLOAT16 = 2
    INT8 = 3  # one float32 scale per BLOCK values; all scales first, then one byte per value

    def size(self, count: int) -> int:
        """Return the encoded size of `count` values in bytes."""
        if self is Encoding.INT8:
            return 4 * -(-count // BLOCK) + count
        return count * (4 if self is Encoding.FLOAT32 else 2)


def encode(update: Vector, encoding: Encoding) -> bytes:
    """
    Encode an update, clipping values that are out of range.

    :param update: shape (count,), finite.
    """
    if encoding is Encoding.FLOAT32:
        return update.astype('<f4').tobytes()
    if encoding is Encoding.FLOAT16:
        largest = np.finfo(np.float16).max
        halves: NDArray[np.float16] = np.clip(update, -largest, largest).astype('<f2')
        return halves.tobytes()
    # Clip below the float32 maximum, so that a rounded-up scale times LEVELS stays finite.
    blocks = _blocks(np.clip(update, -INT8_MAX, INT8_MAX))
    scales: Vector = (np.abs(blocks).max(axis=1) / np.float32(LEVELS)).astype('<f4')
    # A block whose step underflows float32 is sent as zeros.
    steps = np.where(scales > 0, scales, np.float32(1))[:, None]
    levels: NDArray[np.int8] = np.clip(np.rint(blocks / steps), -LEVELS, LEVELS).astype(np.int8)
    levels[scales == 0] = 0
    return scales.tobytes() + levels.reshape(-1)[: update.size].tobytes()


def decode(data: bytes, encoding: Encoding, count: int) -> Vector:
    """
    Decode an update, with bit-identical results on every robot.

    :returns: shape (count,), finite.
    :raises ParametersError: the data is invalid for the encoding.
    """
    if len(data) != encoding.size(count):
        raise ParametersError(
            f'{len(data)} bytes, and {count} numbers as {encoding.name} are {encoding.size(count)}'
        )
    vector: Vector
    if encoding is Encoding.FLOAT32:
        vector = np.frombuffer(data, '<f4').astype(np.float32)
    elif encoding is Encoding.FLOAT16:
        vector = np.frombuffer(data, '<f2').astype(np.float32)
    else:
        scales = np.frombuffer(data, '<f4', -(-count // BLOCK)).astype(np.float32)
        levels = np.frombuffer(data, np.int8, offset=scales.nbytes).astype(np.float32)
        with np.errstate(over='ignore', invalid='ignore'):
            vector = (_blocks(levels) * scales[:, None]).reshape(-1)[:count]
    if not np.isfinite(vector).all():
        raise ParametersError('the update holds a number that is not finite')
    return vector


def _blocks(vector: Vector) -> Vector:
    """Reshape a vector into rows of BLOCK values, zero-padding the last."""
    rows = -(-vector.size // BLOCK)
    padded = np.zeros(rows * BLOCK, np.float32)
    padded[: vector.size] = vector
    return padded.reshape(rows, BLOCK)


class ErrorFeedback:
    """
    Quantization error of this robot's updates that is still to be sent.

    An update's error counts only once the update is part of the current parameters. If the update
    was superseded or never merged, its error is discarded with it.

    :param count: number of values in an update.
    """

    def __init__(self, count: int) -> None:
        self._residual: NDArray[np.float32] = np.zeros(count, np.float32)
        self._open: tuple[int, Vector] | None = None

    @property
    def residual(self) -> Vector:
        """Return the error to add to the next update, shape (count,)."""
        return self._residual

    def compress(self, version: int, update: Vector, encoding: Encoding) -> bytes:
        """
        Encode an update plus the residual of earlier updates.

        :param version: version of the resulting contribution.
        :param update: shape (count,).
        """
        wanted = (update + self._residual).astype(np.float32)
        data = encode(wanted, encoding)
        self._open = version, wanted - decode(data, encoding, wanted.size)
        return data

    def applied(self, version: int) -> None:
        """Record that a version's update is now part of the current parameters."""
        if self._open is not None and self._open[0] == version:
            self._residual = self._open[1]
            self._open = None
