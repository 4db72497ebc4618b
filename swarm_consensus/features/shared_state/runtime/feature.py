"""
Shared state on one robot: the replica, local requests, persistence and departed robots.

A local write is acknowledged, and sent to peers, only once it is persisted here. It does not wait
for any peer, so a disconnected robot keeps working. While the disk is full, local writes are
refused, and peers' writes are persisted once space is available.

Departed robots are settled through the replicated log
(features/shared_state/protocol/settlement.py): the leader puts the record into the committed
key-value store under SETTLED_KEY, provided that the key holds the previous level. Without a quorum
no robot is settled, but nothing else is blocked.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable

from swarm_consensus.core.base.reasons import DISK_FULL, EXPIRED, TOO_MANY_WAIT
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Expected, Put
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE
from swarm_consensus.features.shared_state.messages import (
    SharedInput,
    SharedKeyChange,
    SharedNotification,
    SharedReadRequest,
    SharedReadResponse,
    SharedRequest,
    SharedResponse,
    SharedWatchAck,
    SharedWatchRequest,
)
from swarm_consensus.features.shared_state.protocol.effects import ReplicaEffects
from swarm_consensus.features.shared_state.protocol.kinds import Write as CrdtWrite
from swarm_consensus.features.shared_state.protocol.local_writes import WriteRefusedError
from swarm_consensus.features.shared_state.protocol.messages import Message, Pull, StateDigest
from swarm_consensus.features.shared_state.protocol.operations import SharedItem
from swarm_consensus.features.shared_state.protocol.replica import Replica
from swarm_consensus.features.shared_state.protocol.settlement import Settlement
from swarm_consensus.features.shared_state.protocol.state import items_at, page
from swarm_consensus.features.shared_state.runtime.records import SETTLEMENTS, records_of, restored
from swarm_consensus.features.shared_state.runtime.standby import SETTLED_KEY, replica_config
from swarm_consensus.features.shared_state.settings import SharedStateSettings

WATCHES_MAX = 256
# Maximum number of unacknowledged events per watch.
UNTAKEN_MAX = 1_000

# Request key of this robot's settlement proposal; user request keys are never negative.
PROPOSAL = -1
REQUEST_ID_CHARACTERS_MAX = 256
# Maximum number of pending writes; further writes are refused.
WAITING_MAX = 4096
# Limits of one read response; the reader continues after the last key.
READ_COUNT_MAX = 10_000
READ_BYTES_MAX = 1_000_000
# Maximum number of keys listed in a notice.
NAMED_MAX = 10


class _Watch:
    """One watch and its unreported keys, without duplicates and oldest first."""

    __slots__ = ('keys', 'prefix', 'untaken')

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.keys: dict[str, None] = {}
        self.untaken = 0


class SharedWatches:
    """
    Registry of the shared state watches.

    A watch tracks keys rather than changes, and reports a key's current value when it has capacity.
    A slow subscriber therefore misses intermediate values but never the latest one, and a watch
    uses no more memory than the state itself.
    """

    def __init__(self) -> None:
        self._watches: dict[int, _Watch] = {}
        self._news = False

    def add(self, key: int, prefix: str) -> bool:
        """Add a watch; return False if there are too many."""
        if len(self._watches) >= WATCHES_MAX and key not in self._watches:
            return False
        self._watches[key] = _Watch(prefix)
        return True

    def cancel(self, key: int) -> None:
        """Remove the watch with this key, if any."""
        self._watches.pop(key, None)

    def taken(self, key: int, count: int) -> None:
        """Record the acknowledgement of `count` events."""
        watch = self._watches.get(key)
        if watch is not None:
            watch.untaken = max(0, watch.untaken - max(0, count))
            self._news = True

    def changed(self, keys: Iterable[str]) -> None:
        """Record changed keys."""
        for watch in self._watches.values():
            for key in keys:
                if key.startswith(watch.prefix):
                    # A key that is already queued keeps its position.
                    watch.keys[key] = None
            self._news = True

    def take(self, read: Callable[[str], tuple[SharedItem, ...]]) -> list[SharedNotification]:
        """Return the notifications to send now."""
        if not self._news:
            return []
        self._news = False
        told = []
        for key, watch in self._watches.items():
            room = UNTAKEN_MAX - watch.untaken
            names = list(watch.keys)[:room]
            if names:
                for name in names:
                    del watch.keys[name]
                watch.untaken += len(names)
                told.append(
                    SharedNotification(key, tuple(SharedKeyChange(n, read(n)) for n in names))
                )
        return told


class SharedFeature(Feature):
    """Runtime feature for the shared state."""

    needs_disk = False

    def __init__(self, core: Core) -> None:
        self._config = config = core.config
        self._raft = core.raft
        self._state = core.state
        self._members = core.members
        self._sender = core.sender
        self._proposals = core.proposals
        self._storage = core.storage
        # Origin of the timestamps that order concurrent writes: milliseconds since 1970, if the
        # clock was correct.
        self._origin_ms = core.boot.incarnation - core.boot.time_ns // MILLISECOND
        image, self._requests = restored(core.boot.records)
        self.replica = Replica(
            replica_config(config), core.boot.incarnation, core.random_for('shared'), image
        )
        self._watches = SharedWatches()
        # Writes waiting for the replica to become ready, and applied writes that are not persisted
        # yet.
        self._early: deque[tuple[SharedRequest, int]] = deque()
        self._waiting: dict[int, tuple[int, bool]] = {}
        self._held: ReplicaEffects | None = None
        # Whether anything has happened since the effects were last taken.
        self._has_work = True
        self._version = 0
        self._look_ns = self._look_period_ns = 0
        self._looked: Settlement | None = None

    def resume(self, ticks: int, look_ns: int, look_period_ns: int) -> None:
        """Take over the timers that `SharedStandby` has kept since boot."""
        self.replica.pass_time(ticks)
        self._look_ns, self._look_period_ns = look_ns, look_period_ns

    @property
    def held(self) -> bool:
        """Return whether writes are blocked because the disk is full."""
        return self._held is not None

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until a timer may be due."""
        if self._held is not None or self._early or self._waiting:
            return 1
        return self.replica.ticks_until_due

    def dropped(self) -> dict[str, int]:
        """Return the number of dropped messages by reason."""
        return {f'SHARED_{name}': count for name, count in self.replica.dropped.items()}

    # -- users ------------------------------------------------------------------------------------

    def handle(self, request: SharedInput, now_ns: int, outputs: list[Output]) -> None:
        """Process a request; reads are answered immediately."""
        self._has_work = True
        if isinstance(request, SharedRequest):
            self._change(
                request, self._sender.overload_reason(TrafficClass.BELIEF), now_ns, outputs
            )
        elif isinstance(request, SharedReadRequest):
            outputs.append(self._read(request))
        elif isinstance(request, SharedWatchRequest):
            if not self._watches.add(request.key, request.prefix):
                outputs.append(Notice('too many watches of the shared state', warning=True))
        elif isinstance(request, SharedWatchAck):
            self._watches.taken(request.key, request.count)
        else:
            self._watches.cancel(request.key)

    def _change(
        self, request: SharedRequest, overloaded: str, now_ns: int, outputs: list[Output]
    ) -> None:
        reason = overloaded
        found = self._requests.outcome(request.request_id)
        if request.timeout_ns <= 0:
            reason = 'the timeout must be greater than 0 s'
        elif len(request.request_id) > REQUEST_ID_CHARACTERS_MAX:
            reason = f'the request id has more than {REQUEST_ID_CHARACTERS_MAX} characters'
        elif found is not None:
            # Duplicate request; the original write may not be persisted yet.
            self._waiting[request.key] = (now_ns + request.timeout_ns, found)
            return
        elif self._requests.has_expired(request.request_id):
            reason = EXPIRED
        elif self._held is not None:
            reason = DISK_FULL
        elif len(self._early) + len(self._waiting) >= WAITING_MAX:
            reason = TOO_MANY_WAIT
        if reason:
            outputs.append(SharedResponse(request.key, Status.REFUSED, reason))
        elif self._early or not self.replica.ready:
            self._early.append((request, now_ns + request.timeout_ns))
        else:
            self._do(request, now_ns + request.timeout_ns, now_ns, outputs)

    def _do(
        self, request: SharedRequest, deadline_ns: int, now_ns: int, outputs: list[Output]
    ) -> None:
        requests, request_id = self._requests, request.request_id
        if requests.outcome(request_id) is not None or requests.has_expired(request_id):
            self._change(request, '', now_ns, outputs)
            return
        try:
            now_ms = self._milliseconds(now_ns)
            found = self.replica.apply(request.operation, now_ms, request_id)
        except WriteRefusedError as error:
            outputs.append(SharedResponse(request.key, Status.REFUSED, str(error)))
            return
        if request_id:
            requests.done(request_id, found)
        self._waiting[request.key] = (deadline_ns, found)

    def _read(self, request: SharedReadRequest) -> SharedReadResponse:
        state = self.replica.state
        if request.name:
            return SharedReadResponse(request.key, items_at(state, request.name))
        count_max = min(request.count_max, READ_COUNT_MAX)
        items, more = page(state, request.prefix, request.after, count_max, READ_BYTES_MAX)
        return SharedReadResponse(request.key, items, more)

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Expire the requests whose deadline has passed."""
        if not self._early and not self._waiting:
            return
        while self._early and self._early[0][1] <= now_ns:
            request, _ = self._early.popleft()
            reason = 'this robot has not synchronized the shared state yet'
            outputs.append(SharedResponse(request.key, Status.REFUSED, reason))
        late = [key for key, (deadline_ns, _) in self._waiting.items() if deadline_ns <= now_ns]
        for key in late:
            del self._waiting[key]
            reason = f'{DISK_FULL}; it may yet be done'
            outputs.append(SharedResponse(key, Status.UNKNOWN, reason))

    def _milliseconds(self, now_ns: int) -> int:
        return self._origin_ms + now_ns // MILLISECOND

    # -- peers -------------------------------------------------------------------------------------

    def receive(
        self, receipt: Receipt[object], message: Message, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a shared state message from a peer."""
        if isinstance(message, Pull) and self._sender.has_backlog(TrafficClass.BULK):
            # Earlier answers are still waiting for the byte budget; the peer will pull again.
            self.replica.dropped['BUSY'] += 1
        elif self._held is None:
            self._has_work = True
            self.replica.receive(receipt.sender, message, self._milliseconds(now_ns))

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance the timers by `ticks`.

        :param ticks_max: maximum number of ticks to catch up on after a pause.
        """
        if self._held is not None or self.replica.pass_time(min(ticks, ticks_max)) or self._early:
            self._has_work = True

    def on_peer_reconnected(self) -> None:
        """Schedule an early comparison with the peers because a robot has reconnected."""
        self._has_work = True
        self.replica.on_peer_reconnected()

    # -- effects -----------------------------------------------------------------------------------

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Execute the replica's effects in the required order."""
        if not self._has_work and self._held is None:
            return
        self._has_work = False
        while self._early and self.replica.ready and self._held is None:
            request, deadline_ns = self._early.popleft()
            self._do(request, deadline_ns, now_ns, outputs)
        while True:
            effects = self._held or self.replica.take_effects()
            if effects is None:
                break
            if not self._keep(effects, outputs):
                return
            for send in effects.send:
                if send.to:
                    self._sender.offer(send.message, (send.to,), in_class=TrafficClass.BULK)
                elif isinstance(send.message, StateDigest):
                    self._sender.gossip_later(send.message)
                else:
                    self._sender.offer(send.message)
            if effects.changed:
                self._watches.changed(effects.changed)
            _tell_lost(effects, outputs)
        for key, (_, found) in self._waiting.items():
            outputs.append(SharedResponse(key, Status.DECIDED, '', found))
        self._waiting.clear()
        outputs += self._watches.take(lambda key: items_at(self.replica.state, key))

    def _keep(self, effects: ReplicaEffects, outputs: list[Output]) -> bool:
        """Persist the effects before anything is sent; return whether that succeeded."""
        if effects.keep is not None:
            try:
                records = records_of(effects.keep)
                self._storage.write_records((*records, *self._requests.unkept))
                self._requests.kept()
            except StorageFull as error:
                if self._held is None:
                    outputs.append(Notice(f'the shared state has stopped: {error}', warning=True))
                self._held = effects
                return False
        if self._held is not None:
            outputs.append(Notice('disk space is available again; the shared state resumes'))
            self._held = None
        return True

    # -- departed robots ---------------------------------------------------------------------------

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Apply committed settlements, and propose one for departed robots."""
        item = self._state.keyvalue.get(SETTLED_KEY)
        if item is not None and item.version != self._version:
            self._version = item.version
            self._has_work = True
            try:
                self.replica.settled(SETTLEMENTS.decode(item.value))
            except MalformedError:
                self.replica.dropped['SETTLEMENT_UNREADABLE'] += 1
        if now_ns < self._look_ns:
            return
        self._look_ns = now_ns + self._look_period_ns
        # Only the leader needs to propose.
        leads = self._raft.role is Role.LEADER
        if not leads or self._held is not None or not self.replica.used:
            return
        retire_ns = self._config.of(SharedStateSettings).retire_ns

        def is_gone(robot: str) -> bool:
            if self._sender.overlay.large and robot in self._members.alive(now_ns):
                return False
            silence_ns, _ = self._members.silence(robot, now_ns)
            if robot not in self._config.robots:
                # Without open membership an unlisted robot is gone; so is an unseen or forgotten
                # guest.
                if not self._config.open_membership or silence_ns < 0:
                    return True
            return 0 < retire_ns < silence_ns

        record = self.replica.propose(is_gone)
        looked, self._looked = self._looked, record
        if record is None or record != looked or record.level != self._version + 1:
            return
        try:
            content = SETTLEMENTS.encode(record)
        except EncodeError:
            content = None
        if content is None or len(content) > self._config.value_bytes_max:
            self.replica.dropped['SETTLEMENT_TOO_LARGE'] += 1
            return
        put = Put(SETTLED_KEY, content, expected=Expected(version=self._version))
        request = KeyValueRequest(PROPOSAL, put, '', self._look_period_ns)
        self._proposals.request(KEY_VALUE, request, now_ns, outputs)


def _tell_lost(effects: ReplicaEffects, outputs: list[Output]) -> None:
    """Warn the operator about discarded writes."""
    if effects.lost:
        text = (
            f'this robot was away for so long that {len(effects.lost)} of its last writes to the '
            'shared state cannot be distinguished from removed ones and were discarded: '
            f'{_named(effects.lost)}. Repeat the writes that are still needed'
        )
        outputs.append(Notice(text, warning=True))
    if effects.void:
        text = (
            f'{len(effects.void)} writes of departed robots had reached only this robot and were '
            f'discarded: {_named(effects.void)}'
        )
        outputs.append(Notice(text, warning=True))


def _named(writes: tuple[CrdtWrite, ...]) -> str:
    names = sorted({write[0] for write in writes})
    more = f' and {len(names) - NAMED_MAX} more keys' if len(names) > NAMED_MAX else ''
    return ', '.join(names[:NAMED_MAX]) + more
