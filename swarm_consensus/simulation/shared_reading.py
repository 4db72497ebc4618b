"""
A codec that decodes each batch once for all its receivers in a process.

Real robots each decode their own frames. In one process, 99 of 100 robots would repeat the same
work; messages are immutable, so they can be shared.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Any

from swarm_consensus.core.runtime.wire import MESSAGE_KINDS
from swarm_consensus.core.transport.codec import BatchItem, Buffer, Codec

# Cache size; larger than the number of batches that can be in flight.
BATCHES_MAX = 1_000


class CachingCodec(Codec[Any]):
    """The message codec, with a cache of recently decoded batches."""

    def __init__(self) -> None:
        super().__init__(MESSAGE_KINDS)
        self._read: OrderedDict[bytes, tuple[BatchItem[Any], ...]] = OrderedDict()
        # Messages of the batches that contain only broadcasts.
        self._for_all: dict[bytes, tuple[Any, ...]] = {}

    def decode_batch(self, data: Buffer, receiver: str | None = None) -> tuple[Any, ...]:
        """Return the messages of a batch in their order, as `Codec` does."""
        if not isinstance(data, bytes):
            return super().decode_batch(data, receiver)
        messages = self._for_all.get(data)
        if messages is not None:
            return messages
        items = self._read.get(data)
        if items is None:
            items = self._read[data] = self.inspect_batch(data)
            if not any(item.to for item in items):
                self._for_all[data] = tuple(item.message for item in items)
            if len(self._read) > BATCHES_MAX:
                self._for_all.pop(self._read.popitem(last=False)[0], None)
        return tuple(
            [
                item.message
                for item in items
                if receiver is None or not item.to or receiver in item.to
            ]
        )
