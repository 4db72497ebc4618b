"""
Decrypts incoming frames, and requests the frame keys that are missing.

Most frames do not carry their key. A receiver that lacks it holds the frame, and sends a request
with its own key attached, so that one round trip serves both directions. There is no timer: the
sender's next unreadable frame repeats a lost request.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.keys.cipher import Cipher, decrypt, receiver_of
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    KEY_GRANT,
    KEY_REQUEST,
    SEAL_BYTES,
    Frame,
    FrameCounters,
    carries_only_key,
    is_encrypted,
)

# The wait before a request is repeated doubles, since a sender with other keys never answers.
REQUEST_NS_MIN, REQUEST_NS_MAX = 20 * MILLISECOND, SECOND
# Anybody can replay a request, so a member is answered at most this often.
GRANT_NS = 20 * MILLISECOND
# Limits of the held frames of one sender. Anybody can send them. A larger frame holds pieces, which
# are sent again.
HELD_FRAMES_MAX = 16
HELD_BYTES_MAX = 2_000
HELD_NS_MAX = SECOND
# A sender counts as unreadable for this long after its last held frame.
UNREADABLE_NS = 5 * SECOND

# A frame for the guard, and the time for which it was held.
Released = tuple[Frame, int]


@dataclass(slots=True)
class _Peer:
    """The exchange with one member. Each held frame has the time at which it was received."""

    held: deque[tuple[Frame, int]] = field(default_factory=deque)
    request_at_ns: int = 0
    request_wait_ns: int = REQUEST_NS_MIN
    grant_at_ns: int = 0


class Decryptor:
    """
    The first stage for one member's incoming frames.

    :param send: sends a request or a grant, given the header's `to`, the batch and the seal.
    :param counters: count a held frame that is discarded as `not_for_us`.
    :param listens: whether to decrypt the frames between other members too. A listener has no
        inbox, so its requests and their answers are no direct frames.
    """

    def __init__(
        self,
        cipher: Cipher,
        send: Callable[[str, bytes, bytes], None],
        counters: FrameCounters,
        listens: bool = False,
    ) -> None:
        self._cipher = cipher
        self._send = send
        self._counters = counters
        self._listens = listens
        # Only members with a valid key get an entry.
        self._peers: dict[str, _Peer] = {}

    def receive(self, frame: Frame, now_ns: int, waited_ns: int = 0) -> Sequence[Released]:
        """
        Return the frames for the guard: this one unless it is held, and those that it releases.

        A frame that is damaged or not for this member stays encrypted, and the guard counts it.

        :param waited_ns: how long the frame has already waited.
        """
        header, _, seal = frame
        cipher = self._cipher
        sender = header.sender
        if not is_encrypted(seal):
            return ((frame, waited_ns),)
        receiver = receiver_of(header)
        if carries_only_key(frame):
            return self._on_exchange(frame, now_ns) if receiver == cipher.name else ()
        if receiver not in ('', cipher.name) and not self._listens:
            return ((frame, waited_ns),)
        key = cipher.frame_key(sender, seal)
        if key is not None:
            return ((decrypt(frame, key), waited_ns),)
        if receiver == cipher.name and len(seal) > SEAL_BYTES:
            if not cipher.learn(sender, seal):
                return ((frame, waited_ns),)
            return [*self._release(sender, now_ns), *self.receive(frame, now_ns, waited_ns)]
        keyring = cipher.keyring
        if not keyring.is_robot(sender) or (receiver and not keyring.is_robot(receiver)):
            return ((frame, waited_ns),)
        self._hold(frame, now_ns - waited_ns)
        self._request(sender, now_ns)
        return ()

    def unreadable_senders(self, now_ns: int) -> list[str]:
        """Return the robots under whose name frames arrive that wait for a key."""
        since_ns = now_ns - UNREADABLE_NS
        peers = self._peers.items()
        return [name for name, peer in peers if peer.held and peer.held[-1][1] >= since_ns]

    def _hold(self, frame: Frame, received_ns: int) -> None:
        held = self._peers.setdefault(frame.header.sender, _Peer()).held
        if len(frame.batch) > HELD_BYTES_MAX:
            self._discard(frame)
            return
        held.append((frame, received_ns))
        if len(held) > HELD_FRAMES_MAX:
            self._discard(held.popleft()[0])

    def _request(self, sender: str, now_ns: int) -> None:
        peer = self._peers[sender]
        if now_ns < peer.request_at_ns:
            return
        peer.request_at_ns = now_ns + peer.request_wait_ns
        peer.request_wait_ns = min(2 * peer.request_wait_ns, REQUEST_NS_MAX)
        to = sender if self._listens else DIRECT_MARK + sender
        self._send(to, KEY_REQUEST, self._cipher.shared_seal(sender))

    def _on_exchange(self, frame: Frame, now_ns: int) -> Sequence[Released]:
        """Take the key of a request or a grant, and answer a request."""
        header, box, seal = frame
        sender = header.sender
        if not self._cipher.learn(sender, seal):
            return ((frame, 0),)
        peer = self._peers.setdefault(sender, _Peer())
        wants_grant = box == KEY_REQUEST and not self._listens and self._cipher.is_reader(sender)
        if wants_grant and now_ns >= peer.grant_at_ns:
            peer.grant_at_ns = now_ns + GRANT_NS
            to = DIRECT_MARK + sender if header.to.startswith(DIRECT_MARK) else sender
            self._send(to, KEY_GRANT, self._cipher.shared_seal(sender))
        return self._release(sender, now_ns)

    def _release(self, sender: str, now_ns: int) -> list[Released]:
        """Return the held frames of a sender whose key has arrived, unless they are too old."""
        peer = self._peers.get(sender)
        if peer is None:
            return []
        peer.request_wait_ns = REQUEST_NS_MIN
        released = []
        for _ in range(len(peer.held)):
            frame, received_ns = peer.held.popleft()
            key = self._cipher.frame_key(sender, frame.signature)
            if now_ns - received_ns > HELD_NS_MAX:
                self._discard(frame)
            elif key is None:
                peer.held.append((frame, received_ns))
            else:
                released.append((decrypt(frame, key), now_ns - received_ns))
        return released

    def _discard(self, frame: Frame) -> None:
        self._counters.received += 1
        self._counters.received_bytes += len(frame.batch)
        self._counters.not_for_us += 1
