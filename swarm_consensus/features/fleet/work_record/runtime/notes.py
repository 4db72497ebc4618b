"""
Proposes the facts that only this robot knows: who has asked for a change, and its findings.

They are puts to `NOTES_KEY`, from which every robot records them. One put is in flight at a time.
A note of a requester may reach the log twice, and the reader drops the duplicate. A put of findings
expects the version of the key that this robot has seen, so it applies only if it is still needed.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice

import msgspec

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.proposals import Request
from swarm_consensus.core.log.state.commands import AnyCommand, KeyValueCommand
from swarm_consensus.core.log.state.replicated import Applied, Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.work_record.entries import FindingEntry, Note, RequesterEntry
from swarm_consensus.features.fleet.work_record.manifest import NOTES_KEY, OPEN_FINDINGS_KEY
from swarm_consensus.features.fleet.work_record.messages import (
    FindingsUpdate,
    FlushRequest,
    FlushResponse,
    NotesInput,
    RequesterUpdate,
    StationCallUpdate,
)
from swarm_consensus.features.fleet.work_record.runtime.changes import is_requested
from swarm_consensus.features.fleet.work_record.runtime.finding_notes import FindingNotes
from swarm_consensus.features.fleet.work_record.runtime.requesters import Requesters
from swarm_consensus.features.keyvalue.protocol.operations import (
    Expected,
    Put,
    Result,
    ResultStatus,
)
from swarm_consensus.features.keyvalue.runtime import KEY_VALUE
from swarm_consensus.features.stop.runtime.feature import StopObservers

# The pause between two puts; it doubles while they fail.
PAUSE_NS = 250 * MILLISECOND
PAUSE_NS_MAX = 8 * SECOND
# Notes of requesters that wait for the log.
QUEUE_MAX = 10_000
# A robot notes this many findings at once, and then one in each period.
FINDINGS_BURST = 60
FINDING_PERIOD_NS = 10 * SECOND
# Robots often get a finding together. Each waits at random, up to this time for each robot.
SPREAD_NS = 100 * MILLISECOND

_NOTES = msgspec.json.Decoder(list[Note])


class WorkNotes(Feature):
    """Runtime feature that proposes notes; its first input loads it."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._random = core.random_for('work_record')
        self._requesters = Requesters(core.config.robot)
        self._findings = FindingNotes(core.config.robot)
        self._queue: deque[RequesterEntry] = deque()
        self._dropped = 0
        self._flushes: list[int] = []
        self._has_work = False
        self._is_in_flight = False
        self._pause = Backoff(PAUSE_NS, PAUSE_NS_MAX)
        self._put_ns = -PAUSE_NS
        # When the findings are next compared with the log; None while nothing has changed.
        self._compare_ns: int | None = None
        # When the missing notes of findings are proposed; None while none is missing.
        self._findings_ns: int | None = None
        # The allowance for findings is full from this time on.
        self._refilled_ns = 0
        self._is_restored = False
        core.proposals.observers.append(self._on_proposed)
        core.shared(StopObservers).append(self._requesters.on_stop)

    def handle(self, request: NotesInput, now_ns: int, outputs: list[Output]) -> None:
        """Take an input of the node."""
        if not self._is_restored:
            self.on_snapshot_installed(now_ns, outputs)
        if isinstance(request, RequesterUpdate):
            self._requesters.on_named(request, now_ns)
        elif isinstance(request, StationCallUpdate):
            self._requesters.on_station_call(request)
        elif isinstance(request, FindingsUpdate):
            self._findings.observe(request, now_ns)
            self._compare_ns = now_ns
        elif isinstance(request, FlushRequest):
            self._flushes.append(request.key)

    def dropped(self) -> Mapping[str, int]:
        """Return the number of requesters that the queue had no room for."""
        return {'REQUESTER_NOTES': self._dropped} if self._dropped else {}

    # -- the log -----------------------------------------------------------------------------------

    def _on_proposed(self, request: Request, command: AnyCommand, now_ns: int) -> None:
        if type(command) is not KeyValueCommand and is_requested(command):
            self._requesters.on_proposed(command.request_id, bool(request.request_id), now_ns)

    def inspect_command(
        self, command: AnyCommand, applied: Applied, now_ns: int, outputs: list[Output]
    ) -> None:
        """Follow this robot's changes, and the notes of all robots."""
        if type(command) is not KeyValueCommand:
            index = self._state.index
            self._requesters.on_applied(command.request_id, index, applied.fresh, now_ns)
        elif command.put is not None and applied.fresh:
            if command.put.key in (NOTES_KEY, OPEN_FINDINGS_KEY):
                self._read(command.put.key, now_ns, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Restore the open findings."""
        self._is_restored = True
        self._read(OPEN_FINDINGS_KEY, now_ns, outputs)
        self._read(NOTES_KEY, now_ns, outputs)

    def _read(self, key: str, now_ns: int, outputs: list[Output]) -> None:
        item = self._state.keyvalue.get(key)
        if item is None:
            return
        noted = self._findings.noted
        index_before = noted.index
        try:
            if key == OPEN_FINDINGS_KEY:
                noted.restore(item.value)
            elif item.modified_index > noted.index:
                for note in _NOTES.decode(item.value):
                    if isinstance(note, FindingEntry):
                        self._findings.on_noted(note, item.modified_index)
        except msgspec.DecodeError as error:
            outputs.append(Notice(f"the key '{key}' is unreadable: {error}", warning=True))
        if noted.index != index_before:
            self._compare_ns = now_ns

    def _has_had_work(self) -> bool:
        """Return whether the swarm has ever had a task, a mission, a control or a stop."""
        if not self._has_work:
            state = self._state
            controls = state.controls
            self._has_work = bool(
                state.keyvalue.get(NOTES_KEY)
                or state.missions_used
                or state.tasks.records()
                or (controls.parked or controls.orders)
            )
        return self._has_work

    # -- proposing ---------------------------------------------------------------------------------

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Propose the next put, if one is due."""
        if ticked or self._flushes:
            self._requesters.expire(None if self._flushes else now_ns)
        if self._requesters.ready:
            self._enqueue(outputs)
        if self._compare_ns is not None and self._compare_ns <= now_ns:
            self._compare(now_ns)
        is_due = self._findings_ns is not None and self._findings_ns <= now_ns
        may_propose = (is_due or self._queue) and self._is_ready()
        if may_propose and (self._flushes or now_ns >= self._put_ns + self._pause.delay):
            if is_due and not self._flushes:
                self._propose_findings(now_ns)
            if self._queue and not self._is_in_flight:
                self._propose_requesters(now_ns)
        if self._flushes and not (self._queue and self._is_in_flight):
            outputs += map(FlushResponse, self._flushes)
            self._flushes.clear()

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the ticks until a timer ends, or a put may be proposed."""
        times = [self._requesters.due_ns, self._compare_ns]
        if self._is_ready():
            pause_ns = self._put_ns + self._pause.delay
            times.append(pause_ns if self._queue else None)
            times.append(None if self._findings_ns is None else max(self._findings_ns, pause_ns))
        due_ns = min((each for each in times if each is not None), default=None)
        return ticks_until(due_ns, now_ns, self._core.config.tick_ns)

    def _is_ready(self) -> bool:
        core = self._core
        return not self._is_in_flight and core.raft.has_quorum and not core.log_members.is_guest

    def _enqueue(self, outputs: list[Output]) -> None:
        ready = self._requesters.ready
        room = QUEUE_MAX - len(self._queue)
        if len(ready) > room:
            if not self._dropped:
                text = 'the record of work lacks some requesters: too many wait for the log'
                outputs.append(Notice(text, warning=True))
            self._dropped += len(ready) - room
        self._queue += ready[:room]
        ready.clear()

    def _propose_requesters(self, now_ns: int) -> None:
        value, count = self._batch(self._queue)

        def done() -> None:
            for _ in range(count):
                self._queue.popleft()

        self._propose(Put(NOTES_KEY, value), now_ns, done)

    def _compare(self, now_ns: int) -> None:
        """Plan a put if the log lacks notes of findings."""
        findings = self._findings
        findings.advance(now_ns)
        has_work = self._has_had_work()
        if not (has_work and self._is_leader):
            findings.forget_cleared(own=not has_work)
        self._compare_ns = findings.due_ns
        if findings.is_active:
            # Poll each second: no input reports a new leader, a lost robot or a first task.
            self._compare_ns = min(self._compare_ns or now_ns + SECOND, now_ns + SECOND)
        if has_work and self._findings_ns is None:
            if self._needs_checkpoint or next(self._missing(now_ns), None) is not None:
                spread_ns = SPREAD_NS * len(self._core.raft.membership.robots)
                self._findings_ns = now_ns + self._random.randint(0, spread_ns)

    @property
    def _is_leader(self) -> bool:
        return self._core.raft.leader == self._core.config.robot

    @property
    def _needs_checkpoint(self) -> bool:
        noted = self._findings.noted
        return self._is_leader and noted.stored_index < noted.index

    def _missing(self, now_ns: int) -> Iterator[FindingEntry]:
        """Yield the missing notes of findings, as far as the allowance reaches."""
        owed = max(0, -(-(self._refilled_ns - now_ns) // FINDING_PERIOD_NS))
        missing = self._findings.missing(self._is_leader, self._core.members.alive(now_ns))
        return islice(missing, max(0, FINDINGS_BURST - owed))

    def _propose_findings(self, now_ns: int) -> None:
        self._findings_ns = None
        self._compare_ns = now_ns
        self._findings.advance(now_ns)
        value, count = self._batch(self._missing(now_ns))

        def done() -> None:
            self._refilled_ns = max(self._refilled_ns, now_ns) + count * FINDING_PERIOD_NS

        if count:
            item = self._state.keyvalue.get(NOTES_KEY)
            expected = Expected(version=0 if item is None else item.version)
            self._propose(Put(NOTES_KEY, value, expected=expected), now_ns, done)
        elif self._needs_checkpoint:
            checkpoint = self._findings.noted.checkpoint()
            self._propose(Put(OPEN_FINDINGS_KEY, checkpoint), now_ns, lambda: None)

    def _batch(self, notes: Iterable[Note]) -> tuple[bytes, int]:
        """Return the first notes that fit a value, or else the first alone, and their number."""
        room = self._core.config.value_bytes_max - 1
        encoded: list[bytes] = []
        for data in map(msgspec.json.encode, notes):
            room -= len(data) + 1
            if room < 0 and encoded:
                break
            encoded.append(data)
        return b'[%b]' % b','.join(encoded), len(encoded)

    def _propose(self, put: Put, now_ns: int, done: Callable[[], None]) -> None:
        def ended(outcome: Outcome | None) -> None:
            self._is_in_flight = False
            status = outcome.status if isinstance(outcome, Result) else None
            if status is ResultStatus.DONE:
                self._pause.reset()
                done()
            elif status is not ResultStatus.CONFLICT:
                self._pause.double()

        self._is_in_flight = True
        self._put_ns = now_ns
        self._core.proposals.propose(KEY_VALUE, put, ended)
