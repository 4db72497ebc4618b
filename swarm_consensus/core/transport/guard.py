"""
Checks that an incoming frame must pass before it reaches a protocol (docs/wire.md, 'The guard').

The checks run from cheapest to most expensive, and every drop is counted. Data from a peer never
raises. No state is updated until the whole frame has decoded; otherwise a garbage frame with a huge
sequence number or incarnation would lock out the real sender. Without keys, a forged frame that
decodes can still do that. With keys, unsigned frames are neither trusted nor remembered.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import TYPE_CHECKING, Generic

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.transport.codec import Codec, MessageT
from swarm_consensus.core.transport.compression import MARK, Expander
from swarm_consensus.core.transport.errors import MalformedError, OversizeError
from swarm_consensus.core.transport.frame import (
    DIRECT_MARK,
    FORMAT_MARK,
    SIGNATURE_BYTES,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
    TrafficClass,
    batch_bytes_max,
)

WINDOW = 1024
_MASK = (1 << WINDOW) - 1


class ReplayWindow:
    """
    A window that distinguishes fresh sequence numbers from used ones.

    Numbers may arrive with gaps and in any order. A number WINDOW or more below the largest counts
    as used, since it is outside the window.
    """

    __slots__ = ('_bits', 'top')

    def __init__(self) -> None:
        self.top = 0  # largest number marked; 0 if none
        self._bits = 0  # bit i: top - i was marked

    def fresh(self, sequence: int) -> bool:
        """Return whether a number, starting at 1, is still unused, without marking it."""
        if sequence > self.top:
            return True
        behind = self.top - sequence
        return behind < WINDOW and sequence > 0 and not self._bits >> behind & 1

    def mark(self, sequence: int) -> None:
        """Mark a fresh number as used; call only after all checks, as it moves the window."""
        ahead = sequence - self.top
        if ahead >= WINDOW:
            self._bits = 1
            self.top = sequence
        elif ahead > 0:
            self._bits = (self._bits << ahead | 1) & _MASK
            self.top = sequence
        else:
            self._bits |= 1 << -ahead


if TYPE_CHECKING:
    from swarm_consensus.core.transport.signing import Verifier

_CLASSES = len(TrafficClass)
_MARK = bytes((MARK,))
# Same as the limit for text in a message (core/transport/schema.py).
NAME_CHARACTERS_MAX = 256


class FrameVerdict(Enum):
    """The outcome of checking a frame; the value names the incremented counter, if any."""

    ACCEPTED = 'accepted'
    OWN = ''
    FOREIGN = 'foreign'
    IMPOSTOR = 'impostor'
    STRANGER = 'stranger'
    OVERSIZE = 'oversize'
    NOT_FOR_US = 'not_for_us'
    REPLAYED = 'replayed'
    FORGED = 'forged'
    MALFORMED = 'malformed'


class Contact(Enum):
    """The relation of an accepted frame to earlier frames from the same robot."""

    FIRST = 'first'  # first frame since this robot started
    SAME = 'same'  # from the already known boot
    REBOOTED = 'rebooted'  # from a later boot than the known one


# Cached because Enum member lookup is slow and this runs for every frame.
_ACCEPTED, _NOT_FOR_US, _SAME = FrameVerdict.ACCEPTED, FrameVerdict.NOT_FOR_US, Contact.SAME


@value
class Receipt(Generic[MessageT]):
    """
    The outcome for one frame.

    :param sender: robot id; '' unless accepted.
    :param messages: messages for this robot, in order; empty unless accepted, and possibly even
        then.
    :param contact: None unless accepted.
    :param claims: decoded messages that another robot sent under our name, if the verdict is
        IMPOSTOR; used only to resolve the name conflict, never by the protocols.
    :param reason: human-readable, length-limited reason for a malformed frame.
    :param frame: the frame itself if it is accepted and signed, to keep as evidence; None if the
        swarm has no keys, since an unsigned frame proves nothing.
    :param vouched: False if the frame is for another robot and its signature was not checked, so
        even its header cannot be trusted.
    :param incarnation: the sender's incarnation; 0 unless accepted.
    :param direct: whether it arrived as a single direct frame.
    """

    verdict: FrameVerdict
    sender: str = ''
    messages: tuple[MessageT, ...] = ()
    contact: Contact | None = None
    claims: tuple[MessageT, ...] = ()
    reason: str = ''
    frame: Frame | None = None
    vouched: bool = True
    incarnation: int = 0
    direct: bool = False


class _Peer:
    """Replay protection state of one peer: its newest boot and the frames seen from it."""

    __slots__ = ('incarnation', 'nonce', 'windows')

    def __init__(self, incarnation: int, nonce: int) -> None:
        self.incarnation = incarnation
        self.nonce = nonce
        # One window per class: snapshot frames may wait behind thousands of heartbeats and would
        # fall out of a shared window.
        self.windows = tuple(ReplayWindow() for _ in range(_CLASSES))


class Guard(Generic[MessageT]):
    """
    Validator of one robot's incoming frames.

    :param robot: this robot's id.
    :param nonce: this robot's nonce for the current boot.
    :param swarm: hash of this robot's swarm name.
    :param robots: ids of all robots of the swarm; may include this robot.
    :param frame_bytes_max: maximum accepted batch size.
    :param counters: counters to update; shared with the outbox.
    :param verifier: signature verifier; None if the swarm has no keys and frames are unsigned.
    :param guests_max: maximum number of unlisted robots that may participate; in a swarm with keys,
        they need a key.
    :param format_max: newest format that this robot supports.
    """

    def __init__(
        self,
        *,
        robot: str,
        nonce: int,
        swarm: int,
        robots: Iterable[str],
        codec: Codec[MessageT],
        frame_bytes_max: int,
        counters: FrameCounters,
        verifier: Verifier | None = None,
        guests_max: int = 0,
        format_max: int = 1,
    ) -> None:
        self.counters = counters
        self._for_us = {robot, *(f'{FORMAT_MARK}{each}' for each in range(2, format_max + 1))}
        self._for_us.add(DIRECT_MARK + robot)
        self._guests_max = guests_max
        self._robot = robot
        self._nonce = nonce
        self._swarm = swarm
        self._codec = codec
        self._verifier = verifier
        self._frame_bytes_max = frame_bytes_max
        self._expander = Expander(frame_bytes_max)
        self._agreement_bytes_max = batch_bytes_max(TrafficClass.AGREEMENT, frame_bytes_max)
        self._peers: dict[str, _Peer] = {}
        self._robots: frozenset[str] = frozenset()
        self.set_robots(robots)

    def set_robots(self, robots: Iterable[str]) -> None:
        """
        Replace the robots of the swarm.

        The state of a removed robot is kept, so its old frames cannot be replayed if it returns.
        """
        self._robots = frozenset(robots) - {self._robot}

    @property
    def robots(self) -> frozenset[str]:
        """Return the other robots of the swarm."""
        return self._robots

    def forget(self, robot: str) -> None:
        """Discard the state of a guest robot, freeing its slot."""
        if robot not in self._robots:
            self._peers.pop(robot, None)

    def incarnation(self, robot: str) -> int | None:
        """Return a robot's newest known incarnation, or None before its first accepted frame."""
        peer = self._peers.get(robot)
        return None if peer is None else peer.incarnation

    def receive(
        self, header: FrameHeader, batch: bytes, signature: bytes = b''
    ) -> Receipt[MessageT]:
        """Check and count one frame; never raises on invalid content."""
        own_name = header.sender == self._robot
        right_swarm = header.version == VERSION and header.swarm == self._swarm
        if right_swarm and own_name and header.nonce == self._nonce:
            return Receipt(FrameVerdict.OWN)
        self.counters.received += 1
        self.counters.received_bytes += len(batch)
        if not right_swarm:
            return self._drop(FrameVerdict.FOREIGN)
        if own_name:
            return self._impostor(header, batch, signature)
        if header.sender not in self._robots and not self._admits(header.sender):
            return self._drop(FrameVerdict.STRANGER)
        # Compare with the smallest limit first, which almost all frames are below.
        size = len(batch)
        if size > self._agreement_bytes_max and size > self._bytes_max(header.traffic_class):
            return self._drop(FrameVerdict.OVERSIZE)
        if header.to and header.to not in self._for_us:
            return self._overheard(header, batch, signature)
        if not 0 <= header.traffic_class < _CLASSES or header.sequence < 1:
            return self._drop(
                FrameVerdict.MALFORMED, 'traffic class or sequence number out of range'
            )
        peer = self._peers.get(header.sender)
        if peer is not None and self._used(peer, header):
            return self._drop(FrameVerdict.REPLAYED)
        witness = None
        if self._verifier is not None:
            if not self._verifier.signed(header, batch, signature):
                return self._drop(FrameVerdict.FORGED)
            witness = Frame(header, batch, signature)
        try:
            messages = self._decode(header, batch)
        except OversizeError as error:
            return self._drop(FrameVerdict.OVERSIZE, str(error))
        except MalformedError as error:
            return self._drop(FrameVerdict.MALFORMED, str(error))
        return self._accept(peer, header, messages, witness)

    def assembled(self, header: FrameHeader, whole: bytes) -> Receipt[MessageT]:
        """
        Check a batch reassembled from pieces (`Framer.whole`).

        :param header: header of an accepted frame that carried one of the pieces.
        :raises MalformedError: the batch or its signature is invalid.
        """
        batch, witness = whole, None
        if self._verifier is not None:
            batch = whole[:-SIGNATURE_BYTES]
            witness = Frame(replace(header, to='', sequence=0), batch, whole[-SIGNATURE_BYTES:])
            if not self._verifier.signed(*witness):
                raise MalformedError('the signature of a batch in pieces is invalid')
        messages = self._decode(header, batch)
        return Receipt(
            _ACCEPTED, header.sender, messages, _SAME, frame=witness, incarnation=header.incarnation
        )

    def _decode(self, header: FrameHeader, batch: bytes) -> tuple[MessageT, ...]:
        if batch[:1] == _MARK:
            if header.traffic_class == TrafficClass.AGREEMENT:
                raise MalformedError('batches of the class AGREEMENT are never compressed')
            batch = self._expander.expand(batch)
        return self._codec.decode_batch(batch, self._robot)

    def _admits(self, sender: str) -> bool:
        """Return whether an unlisted robot may participate."""
        if not self._guests_max or not 0 < len(sender) <= NAME_CHARACTERS_MAX:
            return False
        if self._verifier is not None and not self._verifier.knows(sender):
            return False
        if sender in self._peers:
            return True
        return sum(robot not in self._robots for robot in self._peers) < self._guests_max

    def _bytes_max(self, traffic_class: int) -> int:
        if traffic_class == TrafficClass.AGREEMENT:
            return self._agreement_bytes_max
        return self._frame_bytes_max

    def unreadable(self, size: int) -> None:
        """Count a received payload without a readable header; `size` is in bytes."""
        self.counters.received += 1
        self.counters.received_bytes += size
        self.counters.malformed += 1

    def _used(self, peer: _Peer, header: FrameHeader) -> bool:
        if header.incarnation != peer.incarnation:
            return header.incarnation < peer.incarnation
        # A boot has one nonce, so this is another robot with the same name, or a forgery.
        if header.nonce != peer.nonce:
            return True
        return not peer.windows[header.traffic_class].fresh(header.sequence)

    def _accept(
        self,
        peer: _Peer | None,
        header: FrameHeader,
        messages: tuple[MessageT, ...],
        witness: Frame | None,
    ) -> Receipt[MessageT]:
        contact = _SAME
        if peer is None or header.incarnation > peer.incarnation:
            contact = Contact.FIRST if peer is None else Contact.REBOOTED
            peer = self._peers[header.sender] = _Peer(header.incarnation, header.nonce)
        peer.windows[header.traffic_class].mark(header.sequence)
        self.counters.accepted += 1
        return Receipt(
            _ACCEPTED,
            header.sender,
            messages,
            contact,
            frame=witness,
            incarnation=header.incarnation,
            direct=header.to[:1] == DIRECT_MARK,
        )

    def _overheard(self, header: FrameHeader, batch: bytes, signature: bytes) -> Receipt[MessageT]:
        # Most traffic is addressed to other robots. Only name probes among it matter, so only their
        # signatures are checked.
        verifier = self._verifier
        vouched = verifier is None or header.to == header.sender
        if vouched and verifier is not None and not verifier.signed(header, batch, signature):
            return self._drop(FrameVerdict.FORGED)
        self.counters.not_for_us += 1
        return Receipt(_NOT_FOR_US, vouched=vouched)

    def _impostor(self, header: FrameHeader, batch: bytes, signature: bytes) -> Receipt[MessageT]:
        if self._verifier is not None:
            if len(batch) > self._bytes_max(header.traffic_class):
                return self._drop(FrameVerdict.OVERSIZE)
            if not self._verifier.signed(header, batch, signature):
                return self._drop(FrameVerdict.FORGED)
        self.counters.impostor += 1
        claims: tuple[MessageT, ...] = ()
        if len(batch) <= self._frame_bytes_max:
            try:
                claims = self._decode(header, batch)
            except MalformedError as error:
                return Receipt(FrameVerdict.IMPOSTOR, reason=str(error))
        return Receipt(FrameVerdict.IMPOSTOR, claims=claims)

    def _drop(self, verdict: FrameVerdict, reason: str = '') -> Receipt[MessageT]:
        name = verdict.value
        setattr(self.counters, name, getattr(self.counters, name) + 1)
        return Receipt(verdict, reason=reason)
