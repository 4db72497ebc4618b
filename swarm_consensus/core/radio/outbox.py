"""
The outbox, which packs messages into as few frames as possible.

A message is encoded when it is queued, so its producer learns immediately if it is too large for a
frame. Direct messages for the same receivers share a batch, which links.py sends to each of them.
Any other frame reaches every robot: each message names its receivers, and if there is only one, so
does the header, letting the others drop the frame unread.

Frames are built one at a time in traffic class order, as late as possible. Messages that exceed the
byte budget (pacing/budget.py) wait in their class, where a newer message may replace an older one.
The least urgent classes may linger: the first message is sent immediately, and those that follow
shortly after are batched.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Generic

from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.pacing.budget import Budget, least_wire_bytes
from swarm_consensus.core.radio.wire.codec import Codec, MessageT, array_header
from swarm_consensus.core.radio.wire.compression import Compressor
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    KEYED_BYTES,
    ClassTraffic,
    Frame,
    FrameCounters,
    TrafficClass,
    batch_bytes_max,
)

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.cipher import Cipher
    from swarm_consensus.core.radio.keys.macs import Macs
    from swarm_consensus.core.radio.keys.signing import Signer

HEADER_BYTES = len(array_header(16))  # maximum size of a batch header
# Queue limit of a class, in seconds of the budget; older messages would be stale.
QUEUE_SECONDS = 2
_NEVER = 2**62
# Maximum factor by which well-compressing batches are enlarged.
SHRINK_MAX = 8
# Builds frames from (class, batch, the header's `to`, receivers if the batch is direct, urgent,
# clear).
Route = Callable[[TrafficClass, bytes, str, tuple[str, ...], bool, bool], list[Frame]]


class FrameKind(Enum):
    """The kind of frame in which a message is sent."""

    BROADCAST = 'broadcast'  # reaches all robots; the message names its receivers
    DIRECT = 'direct'  # one copy for each receiver
    SINGLE = 'single'  # a direct frame for this message alone, which is never split into pieces


class EnqueueResult(Enum):
    """The result of offering a message to the outbox."""

    QUEUED = 'queued'
    REPLACED = 'replaced'  # replaced an older message with the same key
    OVERSIZE = 'oversize'  # too large for any frame
    FULL = 'full'  # the class's queue is full; retry after a flush
    INVALID = 'invalid'  # a field is out of bounds

    @property
    def taken(self) -> bool:
        """Whether the message was queued."""
        return self in _TAKEN


# Cached because Enum member lookup is slow and this runs for every message.
_QUEUED = EnqueueResult.QUEUED
_REPLACED = EnqueueResult.REPLACED
_BROADCAST = FrameKind.BROADCAST
_DIRECT = FrameKind.DIRECT
_SINGLE = FrameKind.SINGLE
_TAKEN = (_QUEUED, _REPLACED)


@dataclass(slots=True)
class ClassCounters:
    """
    Message counters of one class; offered == sent + coalesced + dropped + waiting.

    :param coalesced: messages replaced by a newer one before being sent.
    :param dropped: messages refused because they were too large or the queue was full.
    :param waiting: messages not sent yet.
    :param frames: number of frames sent.
    :param plain_bytes: size of the sent batches before compression.
    :param bytes: size of the sent batches after compression.
    """

    offered: int = 0
    sent: int = 0
    coalesced: int = 0
    dropped: int = 0
    waiting: int = 0
    frames: int = 0
    plain_bytes: int = 0
    bytes: int = 0


@value
class _Waiting:
    to: tuple[str, ...]
    data: bytes
    kind: type
    delivery: FrameKind
    urgent: bool
    clear: bool


@dataclass(slots=True)
class _Pack:
    """
    The messages selected for the next frame of a class.

    :param to: the only receiver; '' if there are several receivers.
    :param size: total size of the parts in bytes.
    :param receivers: receivers of a direct batch.
    :param clear: whether the messages leave unencrypted.
    :param batch: the batch as sent on the wire; empty until it is built.
    """

    slots: list[object]
    parts: list[bytes]
    to: str
    size: int
    receivers: tuple[str, ...] = ()
    clear: bool = False
    batch: bytes = b''


class Outbox(Generic[MessageT]):
    """
    Packs the messages of one boot of one robot into frames.

    :param robot: this robot's id.
    :param swarm: hash of this robot's swarm name.
    :param incarnation: incarnation of this boot.
    :param nonce: nonce of this boot.
    :param frame_bytes_max: maximum batch size.
    :param counters: counters to update; shared with the guard.
    :param class_bytes_max: maximum bytes queued per class, so that a slow radio cannot exhaust
        memory and classes do not compete for space. A budget lowers it to what can be sent in
        QUEUE_SECONDS.
    :param class_messages_max: maximum number of messages queued per class.
    :param signer: signs every frame; None if the swarm has no keys.
    :param budget: byte budget; None sends everything immediately.
    :param compressor: batch compressor; None disables compression.
    :param linger_ns: per class, how long after a frame the next one waits for more messages.
    :ivar route: builds the frames of a batch; by default a single frame.
    :ivar packet_bytes: the largest batch that is broadcast in one packet. A larger one reaches only
        the known peers, so messages of different kinds are not joined beyond it.
    """

    def __init__(
        self,
        *,
        robot: str,
        swarm: int,
        incarnation: int,
        nonce: int,
        codec: Codec[MessageT],
        frame_bytes_max: int,
        counters: FrameCounters,
        class_bytes_max: int = 4 << 20,
        class_messages_max: int = 16_384,
        signer: Signer | None = None,
        macs: Macs | None = None,
        cipher: Cipher | None = None,
        route: Route | None = None,
        budget: Budget | None = None,
        compressor: Compressor | None = None,
        linger_ns: Mapping[TrafficClass, int] | None = None,
    ) -> None:
        self.counters = counters
        self.classes = {traffic_class: ClassCounters() for traffic_class in TrafficClass}
        self.budget = budget
        framer = Framer(
            robot,
            swarm,
            incarnation,
            nonce,
            signer=signer,
            counters=counters,
            macs=macs,
            cipher=cipher,
        )
        self.framer = framer
        self.route: Route = route or (lambda kind, batch, to, *_: [framer.frame(kind, to, batch)])
        self.packet_bytes = frame_bytes_max
        self._codec = codec
        self._compressor = compressor
        # Smaller batches are not compressed.
        self._compress_min = _NEVER if compressor is None else compressor.bytes_min
        self._bytes_max = {c: batch_bytes_max(c, frame_bytes_max) for c in TrafficClass}
        # Maximum wire size of a batch with more than one message.
        self._together = dict(self._bytes_max)
        self._class_bytes_max = dict.fromkeys(TrafficClass, class_bytes_max)
        if budget is not None:
            queue_bytes = budget.rate * QUEUE_SECONDS
            for c, bytes_max in self._bytes_max.items():
                self._together[c] = min(bytes_max, budget.frame_bytes)
                self._class_bytes_max[c] = min(class_bytes_max, max(queue_bytes, bytes_max))
        self._class_messages_max = class_messages_max
        self._linger_ns = {c: ns for c, ns in (linger_ns or {}).items() if ns > 0}
        # With a budget: each class's next pack, cached until a message is offered, and its minimum
        # compression ratio.
        self._ready: dict[TrafficClass, _Pack] = {}
        self._shrinks = dict.fromkeys(TrafficClass, 1)
        # Time at which each lingering class last sent a frame.
        self._left_ns: dict[TrafficClass, int] = {}
        # Messages are sent in insertion order; those without a key get a unique placeholder.
        self._queues: dict[TrafficClass, dict[object, _Waiting]] = {c: {} for c in TrafficClass}
        self._waiting_bytes = dict.fromkeys(TrafficClass, 0)
        self._waiting = 0
        # Time at which to check the queues again; None if they are empty or only wait for `flush`.
        self.due_ns: int | None = None

    def offer(
        self,
        message: MessageT,
        to: Sequence[str] = (),
        traffic_class: TrafficClass = TrafficClass.LOG,
        key: object = None,
        delivery: FrameKind = _BROADCAST,
        urgent: bool = False,
        clear: bool = False,
    ) -> EnqueueResult:
        """
        Queue a message.

        :param to: receivers; empty means all robots.
        :param key: while this message is queued, a later one with an equal key in the same class
            replaces it (for example, a newer belief about a subject).
        :param urgent: whether the loss of its batch is worth a fast repair.
        :param clear: whether it leaves unencrypted, in a batch of only such messages.
        :returns: whether the message was queued, or why not.
        :raises EncodeError: the message exceeds the bounds that every robot checks.
        """
        data = self._codec.encode(message, to if delivery is _BROADCAST else ())
        count = self.classes[traffic_class]
        count.offered += 1
        if len(data) + HEADER_BYTES > self._bytes_max[traffic_class]:
            count.dropped += 1
            self.counters.refused_to_send += 1
            return EnqueueResult.OVERSIZE
        queue = self._queues[traffic_class]
        slot = object() if key is None else key
        older = queue.get(slot)
        waiting_bytes = self._waiting_bytes[traffic_class] + len(data)
        if older is not None:
            waiting_bytes -= len(older.data)
        elif len(queue) >= self._class_messages_max:
            count.dropped += 1
            return EnqueueResult.FULL
        if waiting_bytes > self._class_bytes_max[traffic_class]:
            count.dropped += 1
            return EnqueueResult.FULL
        self._waiting_bytes[traffic_class] = waiting_bytes
        if self._ready:
            self._ready.pop(traffic_class, None)
        queue[slot] = _Waiting(tuple(to), data, type(message), delivery, urgent, clear)
        if older is None:
            self._waiting += 1
            count.waiting += 1
            return _QUEUED
        count.coalesced += 1
        return _REPLACED

    def skip_linger(self, traffic_class: TrafficClass) -> None:
        """Let the next frame of a class leave without the batching delay."""
        self._left_ns.pop(traffic_class, None)

    def waiting(self, traffic_class: TrafficClass) -> int:
        """Return the number of queued messages of a class."""
        return len(self._queues[traffic_class])

    def has_single(self, traffic_class: TrafficClass) -> bool:
        """Return whether a message with the delivery SINGLE is queued in a class."""
        return any(each.delivery is _SINGLE for each in self._queues[traffic_class].values())

    def waiting_bytes(self, traffic_class: TrafficClass) -> int:
        """Return the size in bytes of a class's queued messages."""
        return self._waiting_bytes[traffic_class]

    def pressure(self, traffic_class: TrafficClass, now_ns: int) -> float:
        """
        Return the backpressure on a class, from 0.0 (none) to 1.0.

        Periodic senders should lengthen their period accordingly, and producers should create fewer
        messages.
        """
        return 0.0 if self.budget is None else self.budget.pressure(traffic_class, now_ns)

    def traffic(self, now_ns: int) -> tuple[ClassTraffic, ...]:
        """Return the counters of all classes, in class order."""
        return tuple(
            ClassTraffic(
                traffic_class=traffic_class,
                offered=count.offered,
                sent=count.sent,
                coalesced=count.coalesced,
                dropped=count.dropped,
                waiting=count.waiting,
                waiting_bytes=self._waiting_bytes[traffic_class],
                frames=count.frames,
                plain_bytes=count.plain_bytes,
                bytes=count.bytes,
                pressure=self.pressure(traffic_class, now_ns),
            )
            for traffic_class, count in self.classes.items()
        )

    def flush(self, now_ns: int = 0, held: Collection[TrafficClass] = ()) -> list[Frame]:
        """
        Return the frames that may be sent now, in class order.

        Other messages stay queued; `due_ns` is the time to call again.

        :param now_ns: current time; used only with a budget or a lingering class.
        :param held: classes that have to wait.
        """
        # Fast path: this is called several times per step, usually with empty queues.
        if not self._waiting:
            return []
        if self.budget is not None:
            return self._flush_within_budget(self.budget, now_ns, held)
        frames: list[Frame] = []
        self.due_ns = None
        for traffic_class, queue in self._queues.items():
            if (
                queue
                and traffic_class not in held
                and not self._is_lingering(traffic_class, now_ns)
            ):
                room = self._together[traffic_class]
                while queue:
                    pack = self._pack(traffic_class, room)
                    frames += self._send(traffic_class, pack, now_ns)
        return frames

    def _flush_within_budget(
        self, budget: Budget, now_ns: int, held: Collection[TrafficClass]
    ) -> list[Frame]:
        """Return the frames that fit in the budget."""
        frames: list[Frame] = []
        self.due_ns = None
        costs = {
            traffic_class: self._next_cost(budget, traffic_class)
            for traffic_class, queue in self._queues.items()
            if queue and traffic_class not in held and not self._is_lingering(traffic_class, now_ns)
        }
        while (chosen := budget.choose_class(costs, now_ns)) is not None:
            frames += self._send(chosen, self._ready.pop(chosen), now_ns)
            budget.spend(chosen, costs[chosen], now_ns)
            if self._queues[chosen]:
                costs[chosen] = self._next_cost(budget, chosen)
            else:
                del costs[chosen]
        budget.set_waiting(costs, now_ns)
        if costs:
            self._schedule_flush(budget.due_ns(costs, now_ns))
        return frames

    def _next_cost(self, budget: Budget, traffic_class: TrafficClass) -> int:
        """Prepare the next frame of a class and return what `bytes_per_second` counts for it."""
        pack = self._ready.get(traffic_class)
        if pack is None:
            pack = self._prepare_pack(traffic_class)
            self._ready[traffic_class] = pack
        cost = least_wire_bytes(
            len(self.framer.robot.encode()),
            len(pack.to.encode()),
            len(pack.batch),
            KEYED_BYTES if self.framer.has_keys else 0,
        )
        # The smallest permitted burst has no room for the encryption of the largest batch.
        return min(cost, budget.burst)

    def _prepare_pack(self, traffic_class: TrafficClass) -> _Pack:
        """Return a pack that fills the budget's target frame size after compression."""
        wanted = self._together[traffic_class]
        bytes_max = self._bytes_max[traffic_class]
        while True:
            shrink = self._shrinks[traffic_class]
            pack = self._pack(traffic_class, min(bytes_max, wanted * shrink))
            pack.batch = self._encode_pack(traffic_class, pack)
            size = len(pack.batch)
            if shrink > 1 and size > wanted and len(pack.parts) > 1:
                self._shrinks[traffic_class] = shrink // 2
                continue
            if shrink < SHRINK_MAX and pack.size > wanted * shrink // 2 and 2 * size < wanted:
                # Twice as much would have fit.
                self._shrinks[traffic_class] = shrink * 2
            return pack

    def _encode_pack(self, traffic_class: TrafficClass, pack: _Pack) -> bytes:
        """Return the batch for a pack, compressed if that is worthwhile."""
        batch = self._codec.join(pack.parts)
        if len(batch) >= self._compress_min and self._compressor is not None:
            return self._compressor.compress(traffic_class, batch)
        return batch

    def _is_lingering(self, traffic_class: TrafficClass, now_ns: int) -> bool:
        """Return whether a class is waiting for more messages to batch."""
        linger_ns = self._linger_ns.get(traffic_class)
        if linger_ns is None or traffic_class not in self._left_ns:
            return False
        until_ns = self._left_ns[traffic_class] + linger_ns
        if now_ns >= until_ns:
            return False
        if self._waiting_bytes[traffic_class] + HEADER_BYTES >= self._together[traffic_class]:
            return False
        self._schedule_flush(until_ns)
        return True

    def _schedule_flush(self, at_ns: int) -> None:
        self.due_ns = at_ns if self.due_ns is None else min(self.due_ns, at_ns)

    def _pack(self, traffic_class: TrafficClass, room: int) -> _Pack:
        """
        Select the messages for the next frame of a class whose queue is not empty.

        :param room: maximum size of a batch with several messages.
        """
        room -= HEADER_BYTES
        packet_room = self.packet_bytes - HEADER_BYTES
        count_max = self._codec.limits.batch_messages_max
        slots: list[object] = []
        parts: list[bytes] = []
        receivers: set[tuple[str, ...]] = set()
        size = 0
        delivery = None
        clear = False
        first: tuple[str, ...] = ()
        kind = None
        for slot, waiting in self._queues[traffic_class].items():
            if delivery is None:
                delivery = waiting.delivery
                clear = waiting.clear
            if waiting.delivery is not delivery or waiting.clear is not clear:
                continue
            if delivery is _SINGLE:
                to = DIRECT_MARK + waiting.to[0]
                return _Pack([slot], [waiting.data], to, len(waiting.data), clear=clear)
            first = first or waiting.to
            if delivery is _DIRECT and waiting.to != first:
                if set(first).isdisjoint(waiting.to):
                    continue
                # A receiver gets its messages in order.
                break
            length = len(waiting.data)
            # Always include the first message, whatever its size.
            if parts and (size + length > room or len(parts) == count_max):
                break
            if size + length > packet_room and delivery is _BROADCAST and waiting.kind is not kind:
                if parts and traffic_class is not TrafficClass.AGREEMENT:
                    break
            kind = waiting.kind
            size += length
            slots.append(slot)
            parts.append(waiting.data)
            receivers.add(waiting.to)
        only = receivers.pop() if len(receivers) == 1 else ()
        whom = only[0] if len(only) == 1 else ''
        return _Pack(slots, parts, whom, size, only if delivery is _DIRECT else (), clear)

    def _send(self, traffic_class: TrafficClass, pack: _Pack, now_ns: int) -> list[Frame]:
        """Remove a pack from its queue, and return its frames."""
        queue = self._queues[traffic_class]
        urgent = False
        for slot in pack.slots:
            urgent |= queue.pop(slot).urgent
        sent = len(pack.parts)
        self._waiting -= sent
        self._waiting_bytes[traffic_class] -= pack.size
        if traffic_class in self._linger_ns:
            self._left_ns[traffic_class] = now_ns
        batch = pack.batch or self._encode_pack(traffic_class, pack)
        count = self.classes[traffic_class]
        count.plain_bytes += pack.size + len(array_header(sent))
        count.sent += sent
        count.waiting -= sent
        count.frames += 1
        count.bytes += len(batch)
        return self.route(traffic_class, batch, pack.to, pack.receivers, urgent, pack.clear)
