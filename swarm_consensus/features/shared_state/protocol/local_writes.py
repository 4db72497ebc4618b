"""
Local writes to a replica: each change is validated, applied and queued for sending.

A write replaces the live writes that this replica has seen in its slot. It gets the next dot under
the replica's name, which is created with the first write.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Iterable
import itertools
from random import Random

from swarm_consensus.features.shared_state.protocol.clock import HybridClock
from swarm_consensus.features.shared_state.protocol.config import ReplicaConfig
from swarm_consensus.features.shared_state.protocol.context import Dot
from swarm_consensus.features.shared_state.protocol.counts import count_of, level_of_total
from swarm_consensus.features.shared_state.protocol.effects import Image, Own
from swarm_consensus.features.shared_state.protocol.ids import (
    BOOT_MAX,
    age_of,
    boot_of,
    level_of,
    replica_id,
    robot_of,
)
from swarm_consensus.features.shared_state.protocol.kinds import (
    COUNT_MAX,
    ITEM_BYTES_MAX,
    KEY_CHARACTERS_MAX,
    LEVEL_BYTES,
    REQUEST,
    SETS,
    SharedKind,
    Write,
    newest_of_each,
    pack_sums,
    unpack_sums,
)
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.shared_state.protocol.state import (
    WRITE_OVERHEAD_BYTES,
    ReplicaState,
    size_of,
)


class WriteRefusedError(ValueError):
    """The write is invalid; the message says what to change."""


class LocalWrites(ABC):
    """
    The user-facing part of `Replica`.

    :ivar state: the CRDT state; modify it only through this class's methods.
    """

    def __init__(
        self, config: ReplicaConfig, boot: int, random: Random, image: Image | None
    ) -> None:
        self.config = config
        self._boot = boot
        self._random = random
        self._clock = HybridClock(config.ahead_ms_max)
        if image is None:
            self.state = ReplicaState()
            self._own: dict[str, Own] = {}
        else:
            self.state = ReplicaState(image.metadata.context, image.writes)
            self._own = {own.name: own for own in image.metadata.own}
        # An abandoned name is never reused, even if its successor is settled.
        self._taken_name = next(reversed(self._own), '')
        # Peers that may have seen dots under an earlier boot's name that this store lacks.
        self._unsure = set(config.others) if self._own else set()
        # Local writes and removals not yet sent; removals are None.
        self._said: dict[Dot, Write | None] = {}
        self._heard_level: int | None = None
        # This robot's counter requests under all of its names, oldest first, and whether the state
        # may have others that are not in this queue.
        self._counted: deque[Dot] = deque()
        self._must_recount = image is not None
        # The (key, ID) of requests that were counted by several replicas.
        self._doubled: set[tuple[str, bytes]] = set()
        kept = () if image is None else image.writes
        self._look_for_doubled((write[0], write[2]) for write in kept if write[1] == REQUEST)

    @abstractmethod
    def _changed_here(self) -> None:
        """Mark the state to be persisted before sending, and schedule a digest."""

    @property
    def name(self) -> str:
        """Return this replica's writer name, or '' if it has none for this boot yet."""
        return '' if self._unsure else self._last_name

    @property
    def _last_name(self) -> str:
        return self._taken_name if self._taken_name in self._own else ''

    @property
    def level(self) -> int:
        """Return the level of this replica's settled history."""
        return self.state.context.level

    def apply(self, operation: SharedOperation, now_ms: int, request_id: str = '') -> bool:
        """
        Apply a user's operation.

        :param now_ms: the robot's clock in milliseconds; may run backward.
        :param request_id: see `increment`.
        :returns: False if there was nothing to remove.
        :raises WriteRefusedError: the operation is invalid; nothing was changed.
        """
        key, content = operation.key, operation.content
        if operation.action is Action.PUT:
            self.put(key, content, now_ms)
        elif operation.action is Action.ASSIGN:
            self.assign(key, content)
        elif operation.action is Action.ADD:
            self.add(key, content)
        elif operation.action is Action.GROW:
            self.add(key, content, SharedKind.GROW_SET)
        elif operation.action is Action.INCREMENT:
            self.increment(key, operation.amount, request_id)
        elif operation.action is Action.DISCARD:
            return self.discard(key, content)
        else:
            return self.remove(key)
        return True

    def put(self, key: str, value: bytes, now_ms: int) -> None:
        """
        Set a last-writer-wins register.

        :param now_ms: the robot's clock in milliseconds; may run backward.
        :raises WriteRefusedError: the key or value is out of bounds, or the state is full.
        """
        self._check(key, value=value)
        self._write(key, SharedKind.REGISTER, b'', self._clock.now(now_ms), value)

    def assign(self, key: str, value: bytes) -> None:
        """Set a multi-value register, replacing all seen values; raises like `put`."""
        self._check(key, value=value)
        self._write(key, SharedKind.MULTI, b'', 0, value)

    def add(self, key: str, item: bytes, kind: SharedKind = SharedKind.ADD_SET) -> None:
        """
        Add an element to an add-wins or a grow-only set.

        Adding an existing element is still a new write, so it survives concurrent removals.
        """
        if kind not in SETS:
            raise WriteRefusedError(f'{kind.name} is no set')
        self._check(key, item=item)
        self._write(key, kind, item, 0, b'')

    def discard(self, key: str, item: bytes) -> bool:
        """Remove an element from an add-wins set; return whether it was present."""
        self._check(key, item=item)
        return self._take_away(self.state.slot(key, SharedKind.ADD_SET, item))

    def increment(self, key: str, amount: int, request_id: str = '') -> None:
        """
        Add a possibly negative amount to a counter; raises like `put`.

        :param request_id: each ID is counted once across all replicas; '' disables deduplication.
        """
        request = request_id.encode()
        self._check(key, item=request)
        if request and self.state.slot(key, REQUEST, request):
            return
        change = max(0, amount), max(0, -amount)
        sums, mine = self._added(key, *change)
        if max(sums) > COUNT_MAX:
            raise WriteRefusedError(f'the counter would leave the range of {COUNT_MAX} steps')
        # Replace only this replica's previous write; the other replicas' sums remain.
        self._add_up_settled(key)
        self._write(key, SharedKind.COUNTER, b'', 0, pack_sums(*sums), mine)
        if request:
            self._make(key, REQUEST, request, 0, pack_sums(*change), [])
            self._forget_requests()

    def _add_up_settled(self, key: str) -> None:
        """
        Replace this robot's settled writes of a counter with their total.

        Only an increment does this, because any write undoes a concurrent removal of the counter.
        """
        robot = self.config.robot
        state = self.state
        names = [w[3] for w in state.slot(key, SharedKind.COUNTER) if robot_of(w[3]) == robot]
        if not names or (oldest := min(map(level_of, names))) >= self.level:
            return
        # All of this robot's names below this level are settled.
        level = min(
            [self.level, *(level_of(n) for n in state.context.rows if robot_of(n) == robot)]
        )
        if oldest >= level:
            return
        own = [w for w in state.writes_of(key, SharedKind.COUNTER) if robot_of(w[3]) == robot]
        old = [write for write in own if write[2] or level_of(write[3]) < level]
        total = count_of(old)
        if abs(total) <= COUNT_MAX and max(map(level_of_total, old)) <= level:
            sums = pack_sums(max(0, total), max(0, -total))
            self._make(key, SharedKind.COUNTER, level.to_bytes(LEVEL_BYTES, 'big'), 0, sums, old)

    def _recount_requests(self) -> None:
        """Find the requests of earlier names, and evict those that exceed their robot's share."""
        self._must_recount = False
        config = self.config
        state = self.state
        self._counted.clear()
        listed = set(config.others)
        departed: list[Write] = []
        for name in sorted(state.writers(), key=age_of):
            requests = [write for write in state.writes_by(name) if write[1] == REQUEST]
            if robot_of(name) == config.robot:
                self._counted.extend((name, write[4]) for write in requests)
            elif robot_of(name) not in listed and name not in state.context.rows:
                departed += requests
        # Guests and removed robots may never return to evict theirs, so they have one share in all.
        self._take_away(departed[: -config.requests_max])
        self._forget_requests()

    def _forget_requests(self) -> None:
        """Evict all but the newest requests of this robot."""
        for _ in range(len(self._counted) - self.config.requests_max):
            dot = self._counted.popleft()
            write = self.state.write_at(*dot)
            if write is None:
                continue
            if len(self.state.slot(write[0], REQUEST, write[2])) > 1:
                # Keep it: another robot still needs it to detect and revert its duplicate.
                self._counted.append(dot)
            else:
                self._take_away([write])

    def _look_for_doubled(self, requests: Iterable[tuple[str, bytes]]) -> None:
        """Record which requests (key, ID) were counted by several replicas."""
        for key, request in requests:
            if len(self.state.slot(key, REQUEST, request)) > 1:
                self._doubled.add((key, request))

    def _take_back(self) -> None:
        """Revert increments that a replica with a smaller name has also counted."""
        doubled, self._doubled = self._doubled, set()
        for key, request in sorted(doubled):
            writes = sorted(self.state.slot(key, REQUEST, request), key=lambda each: each[3])
            for write in writes[1:]:
                if robot_of(write[3]) != self.config.robot:
                    continue
                self._take_away([write])
                counters = self.state.writes_of(key, SharedKind.COUNTER)
                # If the counter was removed meanwhile, the increment was removed with it.
                if any(robot_of(each[3]) == self.config.robot for each in counters):
                    up, down = unpack_sums(write[6])
                    sums, mine = self._added(key, down, up)
                    value = pack_sums(*[min(each, COUNT_MAX) for each in sums])
                    self._make(key, SharedKind.COUNTER, b'', 0, value, mine)

    def _added(self, key: str, up: int, down: int) -> tuple[tuple[int, int], list[Write]]:
        """Return this replica's increased sums and the writes that they replace."""
        mine = [w for w in self.state.slot(key, SharedKind.COUNTER) if w[3] == self.name]
        for write in newest_of_each(mine):
            before = unpack_sums(write[6])
            up, down = up + before[0], down + before[1]
        return (up, down), mine

    def remove(self, key: str) -> bool:
        """
        Remove everything seen under a key, or below it if it ends with '/'.

        Concurrent writes survive. If another replica concurrently increments a counter, that
        replica's entire contribution survives.

        :returns: whether anything was removed.
        """
        self._check(key)
        keys = [key]
        if key.endswith('/'):
            below = self.state.keys_from(key)
            keys = list(itertools.takewhile(lambda each: each.startswith(key), below))
        return self._take_away([write for each in keys for write in self.state.writes_under(each)])

    def _check(self, key: str, item: bytes = b'', value: bytes = b'') -> None:
        if not 1 <= len(key) <= KEY_CHARACTERS_MAX:
            raise WriteRefusedError(f'the key has {len(key)} characters; 1 to {KEY_CHARACTERS_MAX}')
        try:
            key.encode()
        except UnicodeEncodeError:
            raise WriteRefusedError(f'the key {key!r} cannot be encoded as UTF-8') from None
        if len(item) > ITEM_BYTES_MAX:
            raise WriteRefusedError(f'the element has {len(item)} bytes; {ITEM_BYTES_MAX} at most')
        if len(value) > self.config.value_bytes_max:
            raise WriteRefusedError(
                f'the value has {len(value)} bytes; {self.config.value_bytes_max} at most'
            )

    def _write(
        self,
        key: str,
        kind: SharedKind,
        item: bytes,
        time: int,
        value: bytes,
        replaced: list[Write] | None = None,
    ) -> None:
        old = self.state.slot(key, kind, item) if replaced is None else replaced
        grows = len(key) + len(item) + len(value) + WRITE_OVERHEAD_BYTES - size_of(old)
        if grows > 0 and self.state.size + grows > self.config.bytes_max:
            raise WriteRefusedError(
                f'the shared state has {self.state.size} bytes, {self.config.bytes_max} at most; '
                'remove keys'
            )
        self._make(key, kind, item, time, value, old)

    def _make(
        self, key: str, kind: int, item: bytes, time: int, value: bytes, old: list[Write]
    ) -> None:
        name = self.name or self._rename()
        write = self.state.write(name, key, kind, item, time, value, old)
        for each in old:
            self._said[each[3], each[4]] = None
        self._said[name, write[4]] = write
        if kind == REQUEST:
            self._counted.append((name, write[4]))
        self._own[name] = Own(name, write[4], self._own[name].heard)
        self._changed_here()

    def _take_away(self, writes: list[Write]) -> bool:
        self.state.remove(writes)
        for write in writes:
            self._said[write[3], write[4]] = None
        if writes:
            self._changed_here()
        return bool(writes)

    def _rename(self) -> str:
        """Create a name that is newer than all known names of this robot."""
        rows, robot = self.state.context.rows, self.config.robot
        boots = [boot_of(writer) + 1 for writer in rows if robot_of(writer) == robot]
        level = max(self.level, self._heard_level or 0)
        # Cap the boot number, so that a name forged by a peer cannot exhaust the range.
        boot = min(max([self._boot, *boots]), BOOT_MAX)
        name = replica_id(self.config.robot, level, boot, self._random.getrandbits(63))
        self._own[name] = Own(name, 0, 0)
        self._taken_name = name
        self._unsure.clear()
        self._changed_here()
        return name

    def _write_again(self, writes: list[Write]) -> None:
        """Reissue writes of settled names under the current name."""
        newest = {(w[0], w[1], w[2], w[3]): w for w in writes}
        for key, kind, item, _writer, _sequence, time, value in newest.values():
            if kind != SharedKind.COUNTER or item:
                self._make(key, kind, item, time, value, [])
                continue
            sums, mine = self._added(key, *unpack_sums(value))
            up, down = (min(each, COUNT_MAX) for each in sums)
            self._make(key, kind, item, time, pack_sums(up, down), mine)
