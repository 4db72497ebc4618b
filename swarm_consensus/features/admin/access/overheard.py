"""Reads changes of keys from a broadcast that the guard has not accepted."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.keys.keyring import Keyring
from swarm_consensus.core.radio.keys.signing import Verifier
from swarm_consensus.core.radio.links import PACKET_BYTES
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.compression import MARK, Decompressor
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import is_encrypted
from swarm_consensus.features.admin.access.history.messages import KeyNews
from swarm_consensus.features.admin.access.manifest import KEY_NEWS

# Other kinds are skipped, so an unknown sender reaches no other decoder.
_NEWS: Codec[KeyNews] = Codec({KEY_NEWS: KeyNews})


class NewsReader:
    """Decoder of small, unauthenticated batches."""

    def __init__(self) -> None:
        self._expander = Decompressor(2 * PACKET_BYTES)

    def read(self, frame: FrameArrived) -> Iterator[KeyNews]:
        """Yield the KeyNews of a frame; a malformed frame has none."""
        batch = frame.batch
        if frame.header.to or len(batch) > PACKET_BYTES or is_encrypted(frame.signature):
            return
        try:
            if batch[:1] == bytes((MARK,)):
                batch = self._expander.decompress(batch)
            messages = _NEWS.decode_batch(batch)
        except MalformedError:
            return
        yield from (message for message in messages if isinstance(message, KeyNews))


def sent_by_robot(frame: FrameArrived, keyring: Keyring) -> bool:
    """Return whether a robot of a keyring has signed a frame."""
    header = frame.header
    return keyring.is_robot(header.sender) and Verifier(keyring).verify_frame(
        header, frame.batch, frame.signature
    )
