"""
Compression of batches with zstd (RFC 8878), when it saves enough space.

A plain batch starts with a MessagePack array and a compressed one with the zstd magic number, so
the first byte distinguishes them. The signature covers the bytes on the wire. A peer cannot make a
receiver allocate more than the maximum batch size: the frame must declare its content size, which
is checked first.
"""

from __future__ import annotations

import zstandard

from swarm_consensus.core.radio.wire.errors import MalformedError, OversizeError
from swarm_consensus.core.radio.wire.frame import TrafficClass

# First byte of the zstd magic number 28 b5 2f fd; no MessagePack array starts with it.
MARK = 0x28
# The fastest standard level, tens of microseconds per frame; higher levels gain little.
_LEVEL = 1
# Compression must save at least 1 / _GAIN of the size to be worth the receivers' work.
_GAIN = 8
# Maximum number of batches skipped after a failed attempt; the pause doubles each time.
_PAUSE_MAX = 64
# Maximum window size that a zstd frame may request; its content is smaller.
WINDOW_BYTES_MAX = 1 << 20
# Largest frame_bytes_max allowed for a swarm, used by tools that only inspect frames.
BATCH_BYTES_MAX = 1_000_000


class Compressor:
    """
    Compressor for one sender's batches, which backs off per class when it does not help.

    :param bytes_min: smaller batches are not compressed.
    """

    def __init__(self, bytes_min: int) -> None:
        self.bytes_min = bytes_min
        self._zstd = zstandard.ZstdCompressor(level=_LEVEL, write_checksum=False)
        # Per class: batches to skip before the next attempt, and the length of the last pause.
        self._pause = [0] * len(TrafficClass)
        self._pauses = [0] * len(TrafficClass)

    def compress(self, traffic_class: TrafficClass, batch: bytes) -> bytes:
        """Return the compressed batch, or the original if the saving is too small."""
        # Agreement frames may be needed as proof of a contradiction, and are mostly hashes.
        if traffic_class is TrafficClass.AGREEMENT or len(batch) < self.bytes_min:
            return batch
        if self._pause[traffic_class]:
            self._pause[traffic_class] -= 1
            return batch
        compressed = self._zstd.compress(batch)
        if len(compressed) <= len(batch) - len(batch) // _GAIN:
            self._pauses[traffic_class] = 0
            return compressed
        pause = min(2 * self._pauses[traffic_class] or 1, _PAUSE_MAX)
        self._pause[traffic_class] = pause
        self._pauses[traffic_class] = pause
        return batch


class Decompressor:
    """
    Decompressor for the batches of peers.

    :param bytes_max: maximum decompressed size, which also bounds the memory used.
    """

    def __init__(self, bytes_max: int = BATCH_BYTES_MAX) -> None:
        self._bytes_max = bytes_max
        self._zstd = zstandard.ZstdDecompressor(max_window_size=WINDOW_BYTES_MAX)

    def decompress(self, batch: bytes) -> bytes:
        """
        Return the decompressed batch, or the batch itself if it is not compressed.

        :raises OversizeError: the declared size exceeds the limit.
        :raises MalformedError: the compressed batch is otherwise invalid.
        """
        if not batch or batch[0] != MARK:
            return batch
        try:
            frame = zstandard.get_frame_parameters(batch)
            size = frame.content_size
            if size == zstandard.CONTENTSIZE_UNKNOWN or frame.dict_id:
                raise MalformedError(
                    'a compressed batch must declare its size, and use no dictionary'
                )
            if size > self._bytes_max or frame.window_size > WINDOW_BYTES_MAX:
                raise OversizeError(
                    f'a compressed batch of {size} bytes, and {self._bytes_max} are allowed'
                )
            return self._zstd.decompress(batch, allow_extra_data=False)
        except zstandard.ZstdError as error:
            raise MalformedError(str(error)) from error
