"""
Fetching of blobs from peers, and serving of locally stored chunks.

A blob is traversed from its root, so every chunk is verified against an already trusted hash,
regardless of the sender. Stored chunks are never requested again, even after a reboot or for
another blob. Each peer has a window of in-flight chunks that grows by one per full window received
and is halved on a timeout (AIMD; Chiu and Jain 1989), so bulk traffic backs off when the radio is
congested.

Time is in ticks. This module does no I/O; it looks up stored chunks through callbacks. Memory is
bounded by the active blobs and their nodes, because chunks are passed to the caller as they arrive.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from random import Random

from swarm_consensus.core.base.blobs import Blob, BlobPart, Read
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.effects import (
    Arrived,
    ExchangeEffects,
    ExchangeSend,
    KeepChunk,
    MalformedBlob,
    Serve,
    TransferCounters,
)
from swarm_consensus.features.models.protocol.messages import (
    HASHES_MAX,
    Chunk,
    ChunksNotHeld,
    ChunksWanted,
    Message,
)

WINDOW_FIRST = 4.0
# Maximum backoff factor; a chunk's timeout doubles with each retry.
PATIENCE_MAX = 64
# After skipping this many chunks that cannot be requested, defer the rest to the next tick.
PASSED_OVER_MAX = 256
_NOTHING = ExchangeEffects()


class Serving:
    """
    Queue of chunks to send.

    :param per_robot_max: maximum number of queued chunks per robot; the robot requests dropped ones
        again.
    :param robots_max: maximum number of robots with queued chunks.
    """

    def __init__(self, per_robot_max: int, robots_max: int) -> None:
        self._per_robot_max = per_robot_max
        self._robots_max = robots_max
        # Queued hashes by robot; both levels are in serving order.
        self._queues: OrderedDict[str, OrderedDict[bytes, None]] = OrderedDict()

    def __bool__(self) -> bool:
        return bool(self._queues)

    def add(self, robot: str, chunk: bytes) -> bool:
        """Queue a chunk unless it is already queued; return False if the queue is full."""
        queue = self._queues.get(robot)
        if queue is None:
            if len(self._queues) >= self._robots_max:
                return False
            queue = self._queues[robot] = OrderedDict()
        if chunk not in queue and len(queue) >= self._per_robot_max:
            return False
        queue[chunk] = None
        return True

    def take(self, count_max: int) -> list[Serve]:
        """Dequeue the chunks to send now, round-robin across robots."""
        taken: list[Serve] = []
        while self._queues and len(taken) < count_max:
            robot, queue = self._queues.popitem(last=False)
            taken.append(Serve(robot, queue.popitem(last=False)[0]))
            if queue:
                self._queues[robot] = queue
        return taken


@value
class TransferConfig:
    """
    Limits and timeouts of blob transfers.

    :param answer_ticks: timeout after which a chunk is requested again.
    :param lacking_ticks: delay before a robot that lacked a chunk may be asked again.
    :param window_max: maximum number of in-flight chunks per robot, at most HASHES_MAX.
    :param serve_per_tick: total number of chunks sent per tick.
    :param waiting_max: maximum number of pending blobs; further requests are refused.
    :param active_max: maximum number of blobs fetched concurrently; the rest wait in request order.
    :param served_per_robot_max: maximum number of chunks queued for one robot.
    :param served_robots_max: maximum number of robots with queued chunks.
    :raises ValueError: the window is too large for one request message.
    """

    answer_ticks: int = 25
    lacking_ticks: int = 50
    window_max: int = 32
    serve_per_tick: int = 4
    waiting_max: int = 1024
    active_max: int = 8
    served_per_robot_max: int = 128
    served_robots_max: int = 256

    def __post_init__(self) -> None:
        if self.window_max > HASHES_MAX:
            raise ValueError(f'window_max is {self.window_max}, must be at most {HASHES_MAX}')


@dataclass(slots=True)
class _Want:
    """
    A missing chunk.

    :ivar users: the blobs that contain the chunk, and its part in each. The part differs only in an
        inconsistent blob.
    :ivar asked: all robots asked so far; their late responses are accepted.
    :ivar lacking: robots that lack the chunk or sent wrong data, each with an expiry tick.
    :ivar denied: all robots that have ever been in `lacking`.
    :ivar holder: robot with a request in flight; '' if there is none.
    :ivar due: tick at which the request times out, or before which no request is sent.
    """

    users: dict[Blob, BlobPart] = field(default_factory=dict)
    asked: set[str] = field(default_factory=set)
    lacking: dict[str, int] = field(default_factory=dict)
    denied: set[str] = field(default_factory=set)
    holder: str = ''
    due: int = 0
    attempts: int = 0


@dataclass(slots=True)
class _Fetch:
    """A requested blob; `missing` is the number of its chunks in the wants."""

    sources: frozenset[str]
    active: bool = False
    missing: int = 0


@dataclass(slots=True)
class _Peer:
    """Request window for one peer."""

    window: float = WINDOW_FIRST
    under_way: int = 0

    def halve_window(self) -> None:
        self.window = max(1.0, self.window / 2)


class BlobTransfer:
    """
    State machine for one robot's blob transfers.

    :param random: breaks ties between equally suitable robots.
    :param held: returns whether a chunk is stored locally.
    :param read: returns the bytes of a stored chunk; used for nodes only.
    """

    def __init__(
        self, config: TransferConfig, random: Random, held: Callable[[bytes], bool], read: Read
    ) -> None:
        self._config = config
        self._random = random
        self._held = held
        self._read = read
        self.counters = TransferCounters()
        self._now = 0
        self._in_flight_max: int | None = None
        self._fetches: OrderedDict[Blob, _Fetch] = OrderedDict()
        self._wants: dict[bytes, _Want] = {}
        self._under_way: dict[bytes, _Want] = {}
        self._peers: dict[str, _Peer] = {}
        self._serving = Serving(config.served_per_robot_max, config.served_robots_max)
        # Chunks received in this batch and not yet stored.
        self._fresh: dict[bytes, bytes] = {}
        self._send: list[ExchangeSend] = []
        self._serve: list[Serve] = []
        self._tell: list[Arrived | MalformedBlob] = []

    @property
    def idle(self) -> bool:
        """Whether there is nothing to fetch or send."""
        return not self._fetches and not self._serving

    @property
    def wanted(self) -> Collection[Blob]:
        """Return the blobs that have not arrived yet."""
        return self._fetches.keys()

    def denied_chunk(self, blob: Blob, robots: Collection[str]) -> bytes | None:
        """
        Return a blob's oldest missing chunk if each of the robots has said that it lacks it.

        That chunk is requested again first, so it does not stay the oldest once a robot has it.
        """
        for chunk, want in self._wants.items():
            if blob in want.users:
                return chunk if want.denied.issuperset(robots) else None
        return None

    # -- requests ----------------------------------------------------------------------------------

    def want(self, blob: Blob, sources: Collection[str]) -> bool:
        """
        Fetch a blob; Arrived reports completion, immediately if it is already stored.

        :param sources: robots expected to hold the blob; they are asked first.
        :returns: False if too many blobs are pending.
        """
        fetch = self._fetches.get(blob)
        if fetch is not None:
            fetch.sources |= frozenset(sources)
            return True
        if len(self._fetches) >= self._config.waiting_max:
            return False
        self._fetches[blob] = _Fetch(frozenset(sources))
        self._activate()
        return True

    def forget(self, blob: Blob) -> None:
        """Stop fetching a blob; chunks already received stay stored."""
        if self._fetches.pop(blob, None) is None:
            return
        for chunk, want in tuple(self._wants.items()):
            want.users.pop(blob, None)
            if not want.users:
                self._release(chunk, want)
                del self._wants[chunk]
        self._activate()

    def _activate(self) -> None:
        """Start pending fetches up to the concurrency limit."""
        while True:
            waiting = [each for each in self._fetches.items() if not each[1].active]
            if not waiting or len(self._fetches) - len(waiting) >= self._config.active_max:
                return
            blob, fetch = waiting[0]
            fetch.active = True
            self._walk(blob, fetch, blob.root_part)

    def _walk(self, blob: Blob, fetch: _Fetch, top: BlobPart) -> None:
        """Find the missing chunks below a part, and finish the blob if it is complete."""
        parts = [top]
        while parts:
            part = parts.pop()
            if not self._has(part.hash):
                self._add(blob, fetch, part)
            elif part.height:
                data = self._fresh.get(part.hash) or self._read(part.hash)
                if data is None or len(data) != part.chunk_bytes or not part.matches_hash(data):
                    self._give_up(blob)
                    return
                # Push in reverse order, because the stack pops the last part first.
                parts.extend(reversed(list(part.children(data))))
        if not fetch.missing:
            del self._fetches[blob]
            self._tell.append(Arrived(blob))

    def _has(self, chunk: bytes) -> bool:
        return chunk in self._fresh or self._held(chunk)

    def _add(self, blob: Blob, fetch: _Fetch, part: BlobPart) -> None:
        want = self._wants.setdefault(part.hash, _Want())
        if blob not in want.users:
            want.users[blob] = part
            fetch.missing += 1

    def _give_up(self, blob: Blob) -> None:
        self.counters.malformed += 1
        self._tell.append(MalformedBlob(blob))
        self.forget(blob)

    # -- incoming messages -------------------------------------------------------------------------

    def receive(self, sender: str, message: Message) -> None:
        """Process a message from another robot."""
        if isinstance(message, ChunksWanted):
            self._asked(sender, message)
        elif isinstance(message, Chunk):
            self._came(sender, message)
        else:
            for chunk in message.hashes:
                want = self._wants.get(chunk)
                if want is not None and sender in want.asked:
                    self._lacks(chunk, want, sender)

    def _asked(self, sender: str, message: ChunksWanted) -> None:
        not_held = []
        for chunk in message.hashes:
            if not self._held(chunk):
                not_held.append(chunk)
            elif not self._serving.add(sender, chunk):
                self.counters.not_served += 1
        if not_held:
            self._send.append(ExchangeSend(sender, ChunksNotHeld(tuple(not_held))))

    def _came(self, sender: str, message: Chunk) -> None:
        want = self._wants.get(message.hash)
        if want is None or sender not in want.asked:
            self.counters.unasked += 1
            return
        if not any(part.matches_hash(message.data) for part in want.users.values()):
            self.counters.wrong_hash += 1
            count = self.counters.by_robot
            count[sender] = count.get(sender, 0) + 1
            self._lacks(message.hash, want, sender)
            return
        if want.holder == sender:
            peer = self._peers[sender]
            peer.window = min(peer.window + 1.0 / peer.window, self._config.window_max)
        self._release(message.hash, want)
        del self._wants[message.hash]
        self.counters.received += 1
        self._fresh[message.hash] = message.data
        for blob, part in want.users.items():
            fetch = self._fetches[blob]
            fetch.missing -= 1
            if part.matches_hash(message.data) and len(message.data) == part.chunk_bytes:
                self._walk(blob, fetch, part)
            else:
                # The chunk matches its hash but is invalid at this position in the blob.
                self._give_up(blob)
        self._activate()

    def _lacks(self, chunk: bytes, want: _Want, robot: str) -> None:
        want.denied.add(robot)
        want.lacking[robot] = self._now + self._config.lacking_ticks
        if want.holder == robot:
            if self._in_flight_max is not None:
                # The few requests must not all go to robots that lack the blob.
                self._peers[robot].halve_window()
            self._release(chunk, want)

    def _release(self, chunk: bytes, want: _Want) -> None:
        """Record that a chunk is no longer in flight."""
        if want.holder:
            self._peers[want.holder].under_way -= 1
            del self._under_way[chunk]
            want.holder = ''
            want.due = 0

    # -- time -------------------------------------------------------------------------------------

    def tick(
        self,
        ticks: int,
        alive: Collection[str],
        may_serve: bool = True,
        in_flight_max: int | None = None,
    ) -> None:
        """
        Advance time, request missing chunks and serve requested ones.

        :param ticks: ticks since the last call.
        :param alive: the other robots that are alive.
        :param may_serve: whether the radio has capacity for chunks.
        :param in_flight_max: limit on the requested chunks, over all robots.
        """
        self._now += ticks
        self._in_flight_max = in_flight_max
        if self._serving and may_serve:
            served = self._serving.take(self._config.serve_per_tick * ticks)
            self.counters.served += len(served)
            self._serve += served
        if not self._wants:
            return
        for name in tuple(self._peers):
            if name not in alive and not self._peers[name].under_way:
                del self._peers[name]
        self._expire(alive)
        self._ask(alive)

    def _expire(self, alive: Collection[str]) -> None:
        for chunk, want in tuple(self._under_way.items()):
            if want.due <= self._now or want.holder not in alive:
                self.counters.timeouts += 1
                self._peers[want.holder].halve_window()
                want.attempts += 1
                self._release(chunk, want)

    def _ask(self, alive: Collection[str]) -> None:
        others = sorted(alive)
        room = {
            name: int(self._peers.setdefault(name, _Peer()).window) - self._peers[name].under_way
            for name in others
        }
        asked: dict[str, list[bytes]] = {}
        free = sum(max(0, each) for each in room.values())
        if self._in_flight_max is not None:
            free = min(free, max(0, self._in_flight_max - len(self._under_way)))
        passed_over = 0
        for chunk, want in self._wants.items():
            if not free:
                break
            if want.due > self._now:
                continue
            name = self._choose(want, others, room)
            if not name:
                if all(name in want.lacking for name in others):
                    # Recheck later rather than on every tick: there may be thousands of such
                    # chunks.
                    want.due = self._now + self._config.answer_ticks
                passed_over += 1
                if passed_over == PASSED_OVER_MAX:
                    break
                continue
            room[name] -= 1
            free -= 1
            self._peers[name].under_way += 1
            self._under_way[chunk] = want
            want.holder = name
            want.asked.add(name)
            patience = min(2**want.attempts, PATIENCE_MAX)
            want.due = self._now + patience * self._config.answer_ticks
            asked.setdefault(name, []).append(chunk)
        self._send += [
            ExchangeSend(name, ChunksWanted(tuple(each))) for name, each in asked.items()
        ]

    def _choose(self, want: _Want, others: list[str], room: dict[str, int]) -> str:
        """Return the robot to ask for a chunk, or '' if none is available now."""
        for name, until in tuple(want.lacking.items()):
            if until <= self._now:
                del want.lacking[name]
        able = [name for name in others if room[name] > 0 and name not in want.lacking]
        if not able:
            return ''
        # In a large swarm, `lacking` expires before all robots were asked.
        able = [name for name in able if name not in want.denied] or able
        sources = frozenset[str]().union(*(self._fetches[blob].sources for blob in want.users))
        # Prefer the blob's sources; after timeouts, use the peer with the most free window.
        known = [name for name in able if name in sources]
        if known and want.attempts < 2:
            able = known
        most = max(room[name] for name in able)
        return self._random.choice([name for name in able if room[name] == most])

    # -- output ------------------------------------------------------------------------------------

    def take(self) -> ExchangeEffects:
        """Return the pending batch; the chunks in `keep` are then assumed to be stored."""
        if not (self._fresh or self._send or self._serve or self._tell):
            return _NOTHING
        batch = ExchangeEffects(
            tuple(KeepChunk(chunk, data) for chunk, data in self._fresh.items()),
            tuple(self._send),
            tuple(self._serve),
            tuple(self._tell),
        )
        self._fresh = {}
        self._send = []
        self._serve = []
        self._tell = []
        return batch
