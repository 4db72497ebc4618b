"""Recording wrappers for a runtime's clock, storage and transport."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
import hashlib

from swarm_consensus.core.loop.recording.rounded import may_be_rounded
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.wrapper import Arguments, StorageWrapper

HASH_BYTES = 8
# A sent frame: traffic class, receiver, sequence number, hash of batch and signature.
Sent = tuple[int, str, int, bytes]


def sent(frame: Frame) -> Sent:
    """Return the fingerprint that identifies a frame in a recording."""
    header, batch, signature = frame
    digest = hashlib.blake2b(batch + signature, digest_size=HASH_BYTES).digest()
    return int(header.traffic_class), header.to, header.sequence, digest


@dataclass(slots=True)
class Tape:
    """
    Clock readings, disk writes and sent frames of one runtime call.

    :param times: clock readings, in ns.
    :param writes: number of disk writes.
    :param full: zero-based indexes of the writes that the disk rejected.
    :param slow: indexes of the writes during which the robot sent heartbeats, once per occurrence.
    :param messages: the encoded messages that have floats; see rounded.py.
    """

    times: list[int] = field(default_factory=list)
    writes: int = 0
    full: list[int] = field(default_factory=list)
    slow: list[int] = field(default_factory=list)
    sent: list[Sent] = field(default_factory=list)
    messages: list[bytes] = field(default_factory=list)

    def note_message(self, message: bytes) -> bytes:
        """Keep an encoded message if a replay may need it, and return it unchanged."""
        if may_be_rounded(message):
            self.messages.append(message)
        return message

    def clear(self) -> None:
        """Reset the tape for the next call."""
        self.times.clear()
        self.full.clear()
        self.slow.clear()
        self.sent.clear()
        self.messages.clear()
        self.writes = 0


class TapedClock:
    """Clock wrapper that records each reading."""

    def __init__(self, clock: Clock, tape: Tape) -> None:
        self._clock = clock
        self._tape = tape

    def now_ns(self) -> int:
        """Return the time."""
        now_ns = self._clock.now_ns()
        self._tape.times.append(now_ns)
        return now_ns


class TapedTransport:
    """Transport wrapper that records the sent frames."""

    def __init__(self, transport: Transport, tape: Tape) -> None:
        self._transport = transport
        self._tape = tape

    def send(self, frames: Sequence[Frame]) -> None:
        """Record and send frames."""
        self._tape.sent += [sent(frame) for frame in frames]
        self._transport.send(frames)


class TapedStorage(StorageWrapper):
    """Storage wrapper that records rejected writes."""

    def __init__(self, storage: Storage, tape: Tape) -> None:
        super().__init__(storage)
        self._tape = tape

    def _around(self, write: Callable[[*Arguments], None], *arguments: *Arguments) -> None:
        self._tape.writes += 1
        try:
            write(*arguments)
        except StorageFull:
            self._tape.full.append(self._tape.writes - 1)
            raise
