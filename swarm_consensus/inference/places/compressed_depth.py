"""
Decoders for the non-PNG encodings of the `compressedDepth` transport.

RVL is from A. D. Wilson, "Fast Lossless Depth Image Compression" (2017). Pixels alternate between
runs of zeros and runs of measurements. Each length, and each difference between two measurements,
is written in nibbles of 3 bits and a continuation flag.
"""

from __future__ import annotations

import struct

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.surfaces import DepthPicture

# Format and two quantization parameters, which precede the PNG or RVL data.
HEADER = struct.Struct('<iff')
RVL_SIZE = struct.Struct('<II')
# Size limit, because a tiny message can claim any image size.
PIXELS_MAX = 20_000_000
NIBBLES_MAX = 11  # nibbles in a 32-bit number


def dequantize(items: NDArray[np.uint16], header: bytes) -> DepthPicture:
    """
    Return the depth of a 32FC1 image, which is sent as 16-bit inverse depth.

    :raises PerceptionError: the header has no usable parameters.
    """
    _, scale, offset = HEADER.unpack(header)
    if not (0.0 < scale < np.inf and np.isfinite(offset)):
        raise _bad(f'32FC1 with invalid quantization parameters {scale} and {offset}')
    with np.errstate(all='ignore'):
        depth = np.float32(scale) / (items - np.float32(offset))
    return DepthPicture(np.where(items > 0, depth, np.float32(0.0)), 1.0)


def decode_rvl(data: bytes) -> NDArray[np.uint16]:
    """
    Decode a size header and RVL data into pixels of shape (height, width).

    :raises PerceptionError: the data is truncated or does not fit the size.
    """
    if len(data) < RVL_SIZE.size:
        raise _bad('the RVL data is truncated')
    width, height = RVL_SIZE.unpack_from(data)
    count = width * height
    if not 0 < count <= PIXELS_MAX:
        raise _bad(f'an RVL image of {width} x {height} pixels is empty or too large')
    numbers = _numbers(data[RVL_SIZE.size :])
    starts = []
    at = 0
    done = 0
    while done < count and at + 2 <= numbers.size:
        starts.append(at)
        measured = numbers.item(at + 1)
        done += numbers.item(at) + measured
        at += 2 + measured
    if done != count or at > numbers.size:
        raise _bad(f'the RVL data does not have {width} x {height} pixels')
    lengths = (np.array(starts)[:, None] + (0, 1)).ravel()
    zigzag = np.delete(numbers[:at], lengths)
    is_measured = np.repeat(np.tile([False, True], len(starts)), numbers[lengths])
    items = np.zeros(count, np.uint16)
    items[is_measured] = np.cumsum((zigzag >> 1) ^ -(zigzag & 1))
    return items.reshape(height, width)


def _numbers(data: bytes) -> NDArray[np.int64]:
    """Decode the numbers packed in little-endian words, highest nibble first."""
    octets = np.frombuffer(data, '<u4', len(data) // 4).astype('>u4').view(np.uint8)
    nibbles = np.stack([octets >> 4, octets & 15], axis=1).ravel()
    ends = np.flatnonzero(nibbles < 8)
    sizes = np.diff(ends, prepend=-1)
    if sizes.max(initial=0) > NIBBLES_MAX:
        raise _bad('the RVL data has a number of more than 32 bits')
    # The last nibble of a number has its highest bits, and most numbers have one or two.
    numbers = nibbles[ends].astype(np.int64)
    longer = np.flatnonzero(sizes > 1)
    for back in range(1, NIBBLES_MAX):
        numbers[longer] = numbers[longer] << 3 | nibbles[ends[longer] - back] & 7
        longer = longer[sizes[longer] > back + 1]
    return numbers


def _bad(text: str) -> PerceptionError:
    return PerceptionError('bad_depth', f'invalid compressed depth: {text}')
