"""Numbers, signs and encrypts the frames of one boot of a robot."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
    TrafficClass,
)

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.cipher import Cipher
    from swarm_consensus.core.radio.keys.macs import Macs
    from swarm_consensus.core.radio.keys.signing import Signer

_AGREEMENT = TrafficClass.AGREEMENT


@dataclass(slots=True)
class Framer:
    """
    Builder that wraps batches in numbered, signed frames.

    :param signer: None if the swarm has no keys.
    :param macs: authenticates direct frames instead of the signer; None signs all frames.
    :param cipher: encrypts the frames; None if the swarm has no keys.
    """

    robot: str
    swarm: int
    incarnation: int
    nonce: int
    signer: Signer | None
    counters: FrameCounters
    macs: Macs | None = None
    cipher: Cipher | None = None
    _sequence: int = 0

    @property
    def has_keys(self) -> bool:
        """Return whether the frames are signed."""
        return self.signer is not None

    def frame(
        self,
        traffic_class: int,
        to: str,
        batch: bytes,
        swarm: int | None = None,
        *,
        clear: bool = False,
    ) -> Frame:
        """
        Return the next frame, and count it.

        :param swarm: replaces `self.swarm`, for a receiver outside this robot's generation.
        :param clear: whether the frame is only signed, so that anybody can read it.
        """
        header = self._next_header(traffic_class, to, batch)
        if swarm is not None:
            header = replace(header, swarm=swarm)
        if self.signer is None:
            return Frame(header, batch)
        if clear:
            return Frame(header, batch, self.signer.sign(header, batch))
        frame = Frame(header, batch, self._mac(header, batch) or self.signer.sign(header, batch))
        return frame if self.cipher is None else self.cipher.encrypt(frame)

    def key_frame(self, to: str, batch: bytes, seal: bytes) -> Frame:
        """Return the next frame as a request for a frame key, or as its answer."""
        return Frame(self._next_header(TrafficClass.ELECTION, to, batch), batch, seal)

    def sign_batch(self, traffic_class: int, batch: bytes) -> bytes:
        """
        Return a batch followed by its signature, to be sent in pieces.

        The signature makes the reassembled batch usable as proof. It covers sequence number 0,
        which no guard accepts in a frame, so the batch cannot be replayed as one.
        """
        if self.signer is None:
            return batch
        boot = self.incarnation, self.nonce
        header = FrameHeader(VERSION, traffic_class, self.swarm, self.robot, '', *boot, 0)
        return batch + self.signer.sign(header, batch)

    def _mac(self, header: FrameHeader, batch: bytes) -> bytes | None:
        """Return the MAC of a frame, or None if it needs a signature."""
        if self.macs is None or header.to[:1] != DIRECT_MARK or header.traffic_class == _AGREEMENT:
            return None
        return self.macs.create(header, batch)

    def _next_header(self, traffic_class: int, to: str, batch: bytes) -> FrameHeader:
        self._sequence += 1
        self.counters.sent += 1
        self.counters.sent_bytes += len(batch)
        return FrameHeader(
            version=VERSION,
            traffic_class=traffic_class,
            swarm=self.swarm,
            sender=self.robot,
            to=to,
            incarnation=self.incarnation,
            nonce=self.nonce,
            sequence=self._sequence,
        )
