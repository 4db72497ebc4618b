"""Frame decoder for observers, which also reassembles batches sent in pieces."""

from __future__ import annotations

from collections.abc import Iterator
import sys
from typing import Any

from swarm_consensus.core.radio.pieces import BatchPiece, IncomingLane
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.compression import Decompressor
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass, batch_of, direct_receiver

_EXPANDER = Decompressor()


class FrameReader:
    """A decoder that reads frames in the order they were sent."""

    def __init__(self) -> None:
        self._lanes: dict[tuple[str, int, str, int], IncomingLane] = {}

    def messages(self, frame: Frame) -> Iterator[tuple[str, Any]]:
        """
        Yield (receivers, message); receivers are separated by commas, and '' means all.

        The piece that completes a batch is followed by the messages of that batch.
        """
        header, batch, signature = frame
        direct = direct_receiver(header)
        for item in MESSAGES.inspect_batch(_EXPANDER.decompress(batch)):
            yield ','.join(item.to) or direct, item.message
            if type(item.message) is BatchPiece:
                key = header.sender, header.nonce, direct, header.traffic_class
                if key not in self._lanes:
                    self._lanes[key] = IncomingLane(TrafficClass(header.traffic_class), sys.maxsize)
                for whole in self._lanes[key].receive(item.message):
                    yield from self.messages(Frame(header, batch_of(whole, bool(signature))))
