"""Numbers and signs the frames of one boot of a robot."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from swarm_consensus.core.transport.frame import (
    SIGNATURE_BYTES,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
)

if TYPE_CHECKING:
    from swarm_consensus.core.transport.signing import Signer


@dataclass(slots=True)
class Framer:
    """
    Builder that wraps batches in numbered, signed frames.

    :param signer: None if the swarm has no keys.
    """

    robot: str
    swarm: int
    incarnation: int
    nonce: int
    signer: Signer | None
    counters: FrameCounters
    _sequence: int = 0

    @property
    def signature_bytes(self) -> int:
        """Return the size of a signature."""
        return 0 if self.signer is None else SIGNATURE_BYTES

    def frame(self, traffic_class: int, to: str, batch: bytes) -> Frame:
        """Return the next frame, and count it."""
        self._sequence += 1
        self.counters.sent += 1
        self.counters.sent_bytes += len(batch)
        header = self._header(traffic_class, to, self._sequence)
        return Frame(header, batch, b'' if self.signer is None else self.signer.sign(header, batch))

    def whole(self, traffic_class: int, batch: bytes) -> bytes:
        """
        Return a batch followed by its signature, to be sent in pieces.

        The signature makes the reassembled batch usable as proof. It covers sequence number 0,
        which no guard accepts in a frame, so the batch cannot be replayed as one.
        """
        if self.signer is None:
            return batch
        return batch + self.signer.sign(self._header(traffic_class, '', 0), batch)

    def _header(self, kind: int, to: str, sequence: int) -> FrameHeader:
        return FrameHeader(
            VERSION, kind, self.swarm, self.robot, to, self.incarnation, self.nonce, sequence
        )
