"""
Checks that an incoming frame must pass before it reaches a protocol (docs/wire.md, 'The guard').

The checks run from cheapest to most expensive, and every drop is counted. Data from a peer never
raises. No state is updated until the whole frame has decoded; otherwise a garbage frame with a huge
sequence number or incarnation would lock out the real sender. Without keys, a forged frame that
decodes can still do that. With keys, unsigned frames are neither trusted nor remembered, and they
are not charged to the allowance of the sender that they name (pacing/allowances.py).
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import TYPE_CHECKING, Generic

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.radio.pacing.allowances import (
    FRAME_WORK,
    MALFORMED_BYTES_PER_WORK,
    SIGNATURE_WORK,
    Allowances,
    batch_work,
)
from swarm_consensus.core.radio.replay_windows import BootWindows, StationWindows
from swarm_consensus.core.radio.wire.codec import Codec, MessageT
from swarm_consensus.core.radio.wire.compression import MARK, Decompressor
from swarm_consensus.core.radio.wire.errors import MalformedError, OversizeError
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    MAC_BYTES,
    SIGNATURE_BYTES,
    STATION_INCARNATION,
    VERSION,
    Frame,
    FrameCounters,
    FrameHeader,
    TrafficClass,
    batch_bytes_max,
    is_encrypted,
)

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring
    from swarm_consensus.core.radio.keys.macs import Macs
    from swarm_consensus.core.radio.keys.signing import Verifier

_CLASSES = len(TrafficClass)
_MARK = bytes((MARK,))
_AGREEMENT = TrafficClass.AGREEMENT
_OVER_LIMIT = 'the sender has exceeded its limit'
# Same as the limit for text in a message (core/radio/wire/schema.py).
NAME_CHARACTERS_MAX = 256
# Bounds the state for stations, whose names any sender can invent in a swarm without keys.
STATIONS_MAX = 128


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
_ACCEPTED = FrameVerdict.ACCEPTED
_NOT_FOR_US = FrameVerdict.NOT_FOR_US
_SAME = Contact.SAME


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
    :param frame: the frame itself if it is accepted and the swarm has keys. A frame of the class
        AGREEMENT is always signed and can be kept as evidence; others may only have a MAC.
    :param vouched: False if the frame is for another robot and its signature was not checked, so
        even its header cannot be trusted.
    :param incarnation: the sender's incarnation; 0 unless accepted.
    :param direct: whether it arrived as a single direct frame.
    :param broadcast: whether it arrived as a single frame for all robots. A batch that arrived in
        pieces is neither.
    :param station: whether the header names a station; also set if the frame is rejected.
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
    broadcast: bool = False
    station: bool = False


class Guard(Generic[MessageT]):
    """
    Validator of one robot's incoming frames.

    :param robot: this robot's id.
    :param nonce: this robot's nonce for the current boot.
    :param swarm: hash of this robot's swarm name, with its generation; None accepts no robot.
    :param robots: ids of all robots of the swarm; may include this robot.
    :param frame_bytes_max: maximum accepted batch size.
    :param counters: counters to update; shared with the outbox.
    :param verifier: signature verifier; None if the swarm has no keys and frames are unsigned.
    :param guests_max: maximum number of unlisted robots that may participate; in a swarm with keys,
        they need a key.
    :param macs: checks the MACs of direct frames; None accepts only signatures.
    :param allowances: limits per sender; None sets no limits.
    :param stations: whether to accept the frames of stations; otherwise they count as strangers.
    :param station_swarm: the `swarm` in the frames of stations, if it differs from that of robots.
    """

    def __init__(
        self,
        *,
        robot: str,
        nonce: int,
        swarm: int | None,
        robots: Iterable[str],
        codec: Codec[MessageT],
        frame_bytes_max: int,
        counters: FrameCounters,
        verifier: Verifier | None = None,
        guests_max: int = 0,
        macs: Macs | None = None,
        allowances: Allowances | None = None,
        stations: bool = False,
        station_swarm: int | None = None,
    ) -> None:
        self.counters = counters
        self._direct = DIRECT_MARK + robot
        self._for_us = (robot, self._direct)
        self._guests_max = guests_max
        self._robot = robot
        self._nonce = nonce
        self._swarm = swarm
        self._station_swarm = station_swarm
        self._codec = codec
        self._verifier = verifier
        self._keyring = None if verifier is None else verifier.keyring
        # The key under which each name's replay state was collected, as of this keyring version.
        self._keys: dict[str, bytes] = {}
        self._keys_version = -1
        self._macs = macs
        self._allowances = allowances
        self._serves_stations = stations
        self._stations = StationWindows(STATIONS_MAX, self.forget)
        self._frame_bytes_max = frame_bytes_max
        self._decompressor = Decompressor(frame_bytes_max)
        self._agreement_bytes_max = batch_bytes_max(TrafficClass.AGREEMENT, frame_bytes_max)
        self._peers: dict[str, BootWindows] = {}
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
        """Discard the state of a guest robot or station, freeing its slot."""
        if robot not in self._robots:
            self._peers.pop(robot, None)
            if self._allowances is not None:
                self._allowances.forget(robot)

    def incarnation(self, robot: str) -> int | None:
        """Return a robot's newest known incarnation, or None before its first accepted frame."""
        peer = self._peers.get(robot)
        return None if peer is None or peer.incarnation < 0 else peer.incarnation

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
        if not right_swarm and (own_name or not self._is_from_station(header)):
            return self._drop(FrameVerdict.FOREIGN)
        if own_name:
            return self._on_impostor(header, batch, signature)
        if self._keyring is not None and self._keyring.version != self._keys_version:
            self._reset_rekeyed_peers(self._keyring)
        if self._is_station(header):
            if not self._admits_station(header):
                return replace(self._drop(FrameVerdict.STRANGER), station=True)
            return replace(self._check(header, batch, signature, True), station=True)
        if header.sender not in self._robots and not self._admits(header.sender):
            return self._drop(FrameVerdict.STRANGER)
        return self._check(header, batch, signature, False)

    def signed_by_robot(self, header: FrameHeader, batch: bytes, signature: bytes) -> bool:
        """Return whether a robot has signed a frame that was dropped; True without keys."""
        is_robot = self._keyring is None or self._keyring.is_robot(header.sender)
        return is_robot and self.signed_by_member(header, batch, signature)

    def signed_by_member(self, header: FrameHeader, batch: bytes, signature: bytes) -> bool:
        """Like `signed_by_robot`, for a robot or a station."""
        verifier = self._verifier
        allowances = self._allowances
        if verifier is None:
            return True
        if len(signature) != SIGNATURE_BYTES or not verifier.has_key(header.sender):
            return False
        if allowances is not None and not allowances.may_verify(header.sender):
            return False
        valid = verifier.verify_frame(header, batch, signature)
        if allowances is not None:
            allowances.charge_unproven(header.sender, len(batch))
        return valid

    def _is_from_station(self, header: FrameHeader) -> bool:
        """Return whether a frame is from a station, which knows nothing of generations."""
        ours = header.version == VERSION and header.swarm == self._station_swarm
        return ours and self._is_station(header)

    def _check(
        self, header: FrameHeader, batch: bytes, signature: bytes, station: bool
    ) -> Receipt[MessageT]:
        """Check a frame that names a permitted sender."""
        # Compare with the smallest limit first, which almost all frames are below.
        size = len(batch)
        if size > self._agreement_bytes_max and size > self._bytes_max(header.traffic_class):
            return self._drop(FrameVerdict.OVERSIZE)
        if header.to and header.to not in self._for_us:
            return self._on_overheard(header, batch, signature)
        if not 0 <= header.traffic_class < _CLASSES or header.sequence < 1:
            return self._drop(
                FrameVerdict.MALFORMED, 'traffic class or sequence number out of range'
            )
        peer = self._stations.get(header) if station else self._peers.get(header.sender)
        if peer is not None and peer.is_replay(header):
            return self._drop(FrameVerdict.REPLAYED)
        if self._allowances is not None and not self._allowances.admits(header, station):
            return self._drop(FrameVerdict.OVERSIZE, _OVER_LIMIT)
        witness = None
        work = FRAME_WORK
        if self._verifier is not None:
            if len(signature) == MAC_BYTES:
                if not self._has_mac(header, batch, signature):
                    return self._drop(FrameVerdict.FORGED)
            elif refused := self._verify(self._verifier, header, batch, signature):
                return refused
            else:
                work += SIGNATURE_WORK
            witness = Frame(header, batch, signature)
        elif signature and is_encrypted(signature):
            return self._drop(FrameVerdict.MALFORMED, 'it is encrypted, and we have no keys')
        try:
            messages = self._decode_and_charge(header, batch, station, work)
        except OversizeError as error:
            return self._drop(FrameVerdict.OVERSIZE, str(error))
        except MalformedError as error:
            return self._drop(FrameVerdict.MALFORMED, str(error))
        if station:
            peer = self._stations.get_or_create(header)
        return self._accept(peer, header, messages, witness)

    def receive_reassembled(self, header: FrameHeader, whole: bytes) -> Receipt[MessageT]:
        """
        Check a batch reassembled from pieces (`Framer.sign_batch`).

        One frame can complete hundreds of batches, so each needs its sender's allowance.

        :param header: header of an accepted frame that carried one of the pieces.
        :raises MalformedError: the batch or its signature is invalid.
        """
        if self._allowances is not None and not self._allowances.admits(header, False):
            return Receipt(FrameVerdict.OVERSIZE, reason=_OVER_LIMIT)
        batch = whole
        witness = None
        if self._verifier is not None:
            self._charge(header, False, SIGNATURE_WORK)
            batch = whole[:-SIGNATURE_BYTES]
            witness = Frame(replace(header, to='', sequence=0), batch, whole[-SIGNATURE_BYTES:])
            if not self._verifier.verify_frame(*witness):
                raise MalformedError('the signature of a batch in pieces is invalid')
        messages = self._decode_and_charge(header, batch, False, FRAME_WORK)
        return Receipt(
            _ACCEPTED, header.sender, messages, _SAME, frame=witness, incarnation=header.incarnation
        )

    def _has_mac(self, header: FrameHeader, batch: bytes, mac: bytes) -> bool:
        # With a MAC, a robot could contradict itself in an agreement and leave no proof.
        if self._macs is None or header.to != self._direct or header.traffic_class == _AGREEMENT:
            return False
        return self._macs.is_valid(header, batch, mac)

    def _verify(
        self,
        verifier: Verifier,
        header: FrameHeader,
        batch: bytes,
        signature: bytes,
        replayable: bool = False,
    ) -> Receipt[MessageT] | None:
        """
        Check the signature of a frame; return None if it is valid, else the counted rejection.

        :param replayable: whether no replay window covers the frame, so that anybody may repeat it.
        """
        allowances = self._allowances
        if len(signature) != SIGNATURE_BYTES or not verifier.has_key(header.sender):
            return self._drop(FrameVerdict.FORGED)
        if allowances is not None and not allowances.may_verify(header.sender):
            return self._drop(FrameVerdict.OVERSIZE, 'too many forged frames have this name')
        valid = verifier.verify_frame(header, batch, signature)
        if allowances is not None and (replayable or not valid):
            allowances.charge_unproven(header.sender, len(batch))
        return None if valid else self._drop(FrameVerdict.FORGED)

    def _decode_and_charge(
        self, header: FrameHeader, batch: bytes, station: bool, work: int
    ) -> tuple[MessageT, ...]:
        """Decode an authentic batch, and charge that and `work` to its sender."""
        try:
            batch = self._decompress(header, batch)
            messages = self._codec.decode_batch(batch, self._robot)
        except MalformedError:
            # Without keys the sender is unverified, so a malformed frame is not charged to it.
            if self._verifier is not None:
                self._charge(header, station, work + len(batch) // MALFORMED_BYTES_PER_WORK)
            raise
        self._charge(header, station, work + batch_work(len(batch), messages))
        return messages

    def _charge(self, header: FrameHeader, station: bool, work: int) -> None:
        if self._allowances is not None:
            self._allowances.charge(header, station, work)

    def _decompress(self, header: FrameHeader, batch: bytes) -> bytes:
        if batch[:1] != _MARK:
            return batch
        if header.traffic_class == _AGREEMENT:
            raise MalformedError('batches of the class AGREEMENT are never compressed')
        return self._decompressor.decompress(batch)

    def _reset_rekeyed_peers(self, keyring: Keyring) -> None:
        """Restart the replay state of each robot that has another key; its boots start anew."""
        self._keys_version = keyring.version
        for name, holder in keyring.holders.items():
            if self._keys.get(name, holder.key) != holder.key and name in self._peers:
                self._peers[name] = BootWindows(-1, 0)
            self._keys[name] = holder.key

    def _is_station(self, header: FrameHeader) -> bool:
        if self._keyring is not None and header.sender in self._keyring.holders:
            return self._keyring.is_station(header.sender)
        return header.incarnation == STATION_INCARNATION and header.sender not in self._robots

    def _admits_station(self, header: FrameHeader) -> bool:
        if not self._serves_stations or header.incarnation != STATION_INCARNATION:
            return False
        if self._verifier is not None:
            return self._verifier.has_key(header.sender)
        return 0 < len(header.sender) <= NAME_CHARACTERS_MAX

    def _admits(self, sender: str) -> bool:
        """Return whether an unlisted robot may participate."""
        if not self._guests_max or not 0 < len(sender) <= NAME_CHARACTERS_MAX:
            return False
        if self._verifier is not None and not self._verifier.has_key(sender):
            return False
        if sender in self._peers:
            return True
        return sum(robot not in self._robots for robot in self._peers) < self._guests_max

    def _bytes_max(self, traffic_class: int) -> int:
        if traffic_class == TrafficClass.AGREEMENT:
            return self._agreement_bytes_max
        return self._frame_bytes_max

    def count_unreadable(self, size: int) -> None:
        """Count a received payload without a readable header; `size` is in bytes."""
        self.counters.received += 1
        self.counters.received_bytes += size
        self.counters.malformed += 1

    def _accept(
        self,
        peer: BootWindows | None,
        header: FrameHeader,
        messages: tuple[MessageT, ...],
        witness: Frame | None,
    ) -> Receipt[MessageT]:
        contact = _SAME
        if peer is None or header.incarnation > peer.incarnation:
            contact = Contact.FIRST if peer is None else Contact.REBOOTED
            peer = BootWindows(header.incarnation, header.nonce)
            self._peers[header.sender] = peer
        peer.windows[header.traffic_class].mark_used(header.sequence)
        self.counters.accepted += 1
        return Receipt(
            _ACCEPTED,
            header.sender,
            messages,
            contact,
            frame=witness,
            incarnation=header.incarnation,
            direct=header.to[:1] == DIRECT_MARK,
            broadcast=not header.to,
        )

    def _on_overheard(
        self, header: FrameHeader, batch: bytes, signature: bytes
    ) -> Receipt[MessageT]:
        # Most traffic is addressed to other robots. Only name probes among it matter, so only their
        # signatures are checked.
        verifier = self._verifier
        vouched = verifier is None or header.to == header.sender
        if vouched and verifier is not None:
            if refused := self._verify(verifier, header, batch, signature, replayable=True):
                return refused
        self.counters.not_for_us += 1
        return Receipt(_NOT_FOR_US, vouched=vouched)

    def _on_impostor(
        self, header: FrameHeader, batch: bytes, signature: bytes
    ) -> Receipt[MessageT]:
        if self._verifier is not None:
            if len(batch) > self._bytes_max(header.traffic_class):
                return self._drop(FrameVerdict.OVERSIZE)
            if len(signature) == MAC_BYTES and header.to[:1] == DIRECT_MARK:
                # A MAC is for its receiver only. A duplicate name also shows in broadcasts.
                self.counters.not_for_us += 1
                return Receipt(_NOT_FOR_US, vouched=False)
            if refused := self._verify(self._verifier, header, batch, signature, replayable=True):
                return refused
        self.counters.impostor += 1
        claims: tuple[MessageT, ...] = ()
        if len(batch) <= self._frame_bytes_max:
            try:
                claims = self._codec.decode_batch(self._decompress(header, batch), self._robot)
            except MalformedError as error:
                return Receipt(FrameVerdict.IMPOSTOR, reason=str(error))
        return Receipt(FrameVerdict.IMPOSTOR, claims=claims)

    def _drop(self, verdict: FrameVerdict, reason: str = '') -> Receipt[MessageT]:
        name = verdict.value
        setattr(self.counters, name, getattr(self.counters, name) + 1)
        return Receipt(verdict, reason=reason)
