"""
The shared state at one robot: its replica, its users, its records, and its robots that are gone.

What a user writes is answered when it is durable here; it leaves for the others only then. It waits
for nobody else, so a robot that is cut off goes on. While the disk is full nothing can be written
here, and what came from others is kept when there is room again.

That robots are gone is settled by the replicated log (protocols/crdt/settlement.py): the leader
puts the record into the committed key-value store, under SETTLED_KEY, if the one of the level
before stands there. Where there is no quorum nobody is settled, and nothing else waits for it.
"""

from __future__ import annotations

from collections import deque
from typing import get_args

from swarm_consensus.decision.types import Status
from swarm_consensus.protocols import crdt
from swarm_consensus.protocols.keyvalue import Expected, Put
from swarm_consensus.protocols.raft import Role
from swarm_consensus.runtime.config import MILLISECOND, SECOND, RuntimeConfig
from swarm_consensus.runtime.core import Core
from swarm_consensus.runtime.events import Notice, Output
from swarm_consensus.runtime.features import Feature
from swarm_consensus.runtime.keyvalue_events import KeyValueRequest
from swarm_consensus.runtime.keyvalue_requests import KEY_VALUE
from swarm_consensus.runtime.shared_events import (
    SharedInput,
    SharedReadRequest,
    SharedReadResponse,
    SharedRequest,
    SharedResponse,
    SharedWatchAck,
    SharedWatchRequest,
)
from swarm_consensus.runtime.shared_records import SETTLEMENTS, records_of, restored, split_records
from swarm_consensus.runtime.shared_watches import SharedWatches
from swarm_consensus.storage import StorageFull
from swarm_consensus.transport.errors import EncodeError, MalformedError
from swarm_consensus.transport.frame import TrafficClass
from swarm_consensus.transport.guard import Receipt

SHARED_MESSAGES = crdt.MESSAGE_TYPES
# Where the record of the newest level stands in the committed key-value store; its version is the
# level.
SETTLED_KEY = 'swarm_consensus/shared_state/settled'
# Key of the request by which this robot proposes a record; those of users are not negative.
PROPOSAL = -1
REQUEST_ID_CHARACTERS_MAX = 256
# From this format on robots tell each other which requests to counters they have done, of so many
# in the whole swarm.
REQUESTS_FORMAT = 9
REQUESTS_MAX = 2048
# Writes that wait at this robot; one more is refused.
WAITING_MAX = 4096
# Most that one answer to a read holds; the reader goes on behind the last key.
READ_COUNT_MAX = 10_000
READ_BYTES_MAX = 1_000_000
# How long the end of an answer is waited for, or longer where digests are farther apart.
PULL_TIMEOUT_NS = SECOND // 2
# Room in a frame for what goes with a message.
FRAME_OVERHEAD_BYTES = 2_000
# A robot that is gone is settled when nothing new came from it between two looks, which are so many
# digests apart.
LOOK_DIGESTS = 20
# Keys that a notice names.
NAMED_MAX = 10


def replica_config(config: RuntimeConfig) -> crdt.ReplicaConfig:
    """Return the settings of the replica."""
    digest_ticks = max(1, config.shared_digest_ns // config.tick_ns)
    return crdt.ReplicaConfig(
        robot=config.robot,
        others=tuple(robot for robot in config.robots if robot != config.robot),
        digest_ticks=digest_ticks,
        pull_ticks=max(1, digest_ticks // 5),
        pull_timeout_ticks=max(digest_ticks, PULL_TIMEOUT_NS // config.tick_ns),
        flush_ticks=max(1, digest_ticks // 2),
        listen_ticks=2 * digest_ticks,
        value_bytes_max=config.value_bytes_max,
        bytes_max=config.shared_bytes_max,
        message_bytes_max=config.frame_bytes_max - FRAME_OVERHEAD_BYTES,
        ahead_ms_max=max(1, config.shared_ahead_ns // MILLISECOND),
        requests_max=max(1, REQUESTS_MAX // len(config.robots)),
    )


class SharedFeature(Feature):
    """The part of a robot for the shared state."""

    requests = get_args(SharedInput)
    messages = SHARED_MESSAGES
    needs_disk = False

    def __init__(self, core: Core) -> None:
        self._config = config = core.config
        self._raft = core.raft
        self._state = core.state
        self._members = core.members
        self._sender = core.sender
        self._proposals = core.proposals
        self._storage = core.storage
        # Milliseconds since 1970 where the clock was right, and so the beginning of the time by
        # which concurrent writes are ordered.
        self._origin_ms = core.incarnation - core.now_ns // MILLISECOND
        _, records = split_records(core.records)
        image, self._requests = restored(records)
        self.replica = crdt.Replica(
            replica_config(config), core.incarnation, core.random_for('shared'), image
        )
        self._watches = SharedWatches()
        # Writes that wait until the replica is ready, and those done that are not durable yet.
        self._early: deque[tuple[SharedRequest, int]] = deque()
        self._waiting: dict[int, tuple[int, bool]] = {}
        self._held: crdt.Effects | None = None
        # Whether anything has happened since the effects were last looked at.
        self._stirred = True
        self._version = 0
        self._look_period_ns = LOOK_DIGESTS * config.shared_digest_ns
        self._look_ns = core.now_ns + self._look_period_ns
        self._looked: crdt.Settlement | None = None

    @property
    def held(self) -> bool:
        """Return whether the disk is full and nothing can be written here."""
        return self._held is not None

    def idle_ticks(self, now_ns: int) -> int:
        """Return after how many ticks, at least 1, something could be due by time alone."""
        if self._held is not None or self._early or self._waiting:
            return 1
        return self.replica.idle_ticks

    def dropped(self) -> dict[str, int]:
        """Return how many messages were not taken in, by the reason."""
        return {f'SHARED_{name}': count for name, count in self.replica.dropped.items()}

    # -- users ------------------------------------------------------------------------------------

    def handle(self, request: SharedInput, now_ns: int, outputs: list[Output]) -> None:
        """Take a request in; what is only read is answered at once."""
        self._stirred = True
        if isinstance(request, SharedRequest):
            self._change(request, self._sender.overloaded(TrafficClass.BELIEF), now_ns, outputs)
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
            # Asked again; what it did may not be durable yet.
            self._waiting[request.key] = (now_ns + request.timeout_ns, found)
            return
        elif self._held is not None:
            reason = 'the disk of this robot is full'
        elif len(self._early) + len(self._waiting) >= WAITING_MAX:
            reason = 'too many requests wait at this robot; try again later'
        if reason:
            outputs.append(SharedResponse(request.key, Status.REFUSED, reason))
        elif self._early or not self.replica.ready:
            self._early.append((request, now_ns + request.timeout_ns))
        else:
            self._do(request, now_ns + request.timeout_ns, now_ns, outputs)

    def _do(
        self, request: SharedRequest, deadline_ns: int, now_ns: int, outputs: list[Output]
    ) -> None:
        if self._requests.outcome(request.request_id) is not None:
            self._change(request, '', now_ns, outputs)
            return
        known = self._state.format >= REQUESTS_FORMAT
        request_id = request.request_id if known else ''
        try:
            now_ms = self._milliseconds(now_ns)
            found = self.replica.apply(request.operation, now_ms, request_id)
        except crdt.RefusedError as error:
            outputs.append(SharedResponse(request.key, Status.REFUSED, str(error)))
            return
        if request.request_id:
            self._requests.done(request.request_id, found)
        self._waiting[request.key] = (deadline_ns, found)

    def _read(self, request: SharedReadRequest) -> SharedReadResponse:
        state = self.replica.state
        if request.name:
            return SharedReadResponse(request.key, crdt.items_at(state, request.name))
        count_max = min(request.count_max, READ_COUNT_MAX)
        items, more = crdt.page(state, request.prefix, request.after, count_max, READ_BYTES_MAX)
        return SharedReadResponse(request.key, items, more)

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """End the requests whose deadline has passed."""
        if not self._early and not self._waiting:
            return
        while self._early and self._early[0][1] <= now_ns:
            request, _ = self._early.popleft()
            reason = 'this robot has not heard yet how the shared state stands'
            outputs.append(SharedResponse(request.key, Status.REFUSED, reason))
        late = [key for key, (deadline_ns, _) in self._waiting.items() if deadline_ns <= now_ns]
        for key in late:
            del self._waiting[key]
            reason = 'the disk of this robot is full; it may yet be done'
            outputs.append(SharedResponse(key, Status.UNKNOWN, reason))

    def _milliseconds(self, now_ns: int) -> int:
        return self._origin_ms + now_ns // MILLISECOND

    # -- the others -------------------------------------------------------------------------------

    def receive(
        self, receipt: Receipt[object], message: crdt.Message, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take in a message of the shared state."""
        if isinstance(message, crdt.Pull) and self._sender.waits(TrafficClass.BULK):
            # Answers wait for the byte budget; who lacks something asks again.
            self.replica.dropped['BUSY'] += 1
        elif self._held is None:
            self._stirred = True
            self.replica.receive(receipt.sender, message, self._milliseconds(now_ns))

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Let ticks pass.

        :param ticks_max: most that are made up for after a pause.
        """
        if self._held is not None or self.replica.pass_time(min(ticks, ticks_max)) or self._early:
            self._stirred = True

    def look_around(self) -> None:
        """Compare with the others soon: a robot was away."""
        self._stirred = True
        self.replica.look_around()

    # -- what follows -----------------------------------------------------------------------------

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Carry out what the replica wants, in the order that its effects ask for."""
        if not self._stirred and self._held is None:
            return
        self._stirred = False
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
                elif isinstance(send.message, crdt.Digest):
                    self._sender.gossip_later(send.message)
                else:
                    self._sender.offer(send.message)
            if effects.changed:
                self._watches.changed(effects.changed)
            _tell_lost(effects, outputs)
        for key, (_, found) in self._waiting.items():
            outputs.append(SharedResponse(key, Status.DECIDED, '', found))
        self._waiting.clear()
        outputs += self._watches.take(lambda key: crdt.items_at(self.replica.state, key))

    def _keep(self, effects: crdt.Effects, outputs: list[Output]) -> bool:
        """Make durable what must be before anything leaves; returns whether it is."""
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
            outputs.append(Notice('there is room on the disk; the shared state goes on'))
            self._held = None
        return True

    # -- robots that are gone ---------------------------------------------------------------------

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Take over what the log has settled, and propose to settle robots that are gone."""
        item = self._state.keyvalue.get(SETTLED_KEY)
        if item is not None and item.version != self._version:
            self._version = item.version
            self._stirred = True
            try:
                self.replica.settled(SETTLEMENTS.decode(item.value))
            except MalformedError:
                self.replica.dropped['SETTLEMENT_UNREADABLE'] += 1
        if now_ns < self._look_ns:
            return
        self._look_ns = now_ns + self._look_period_ns
        # One robot is enough to propose.
        leads = self._raft.role is Role.LEADER
        if not leads or self._held is not None or not self.replica.used:
            return
        retire_ns = self._config.shared_retire_ns

        def is_gone(robot: str) -> bool:
            if self._sender.overlay.large and robot in self._members.alive(now_ns):
                return False
            silence_ns, _ = self._members.silence(robot, now_ns)
            if robot not in self._config.robots:
                # A guest that was never heard here, or is forgotten, or no guest at all.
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


def _tell_lost(effects: crdt.Effects, outputs: list[Output]) -> None:
    """Tell people what was given up."""
    if effects.lost:
        text = (
            f'this robot was away for so long that {len(effects.lost)} of its last writes to the '
            f'shared state cannot be told from removed ones and were given up: '
            f'{_named(effects.lost)}. Write again what is still wanted'
        )
        outputs.append(Notice(text, warning=True))
    if effects.void:
        text = (
            f'{len(effects.void)} writes of robots that are gone had reached this one alone, and '
            f'were given up: {_named(effects.void)}'
        )
        outputs.append(Notice(text, warning=True))


def _named(writes: tuple[crdt.Write, ...]) -> str:
    names = sorted({write[0] for write in writes})
    more = f' and {len(names) - NAMED_MAX} more keys' if len(names) > NAMED_MAX else ''
    return ', '.join(names[:NAMED_MAX]) + more
