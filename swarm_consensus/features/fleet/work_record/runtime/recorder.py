"""
Turns the applied log into the entries of this robot's stream.

An entry's number follows from its log index, so the event log drops the entries that a boot applies
again. Only the event log reads the wall clock.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Command
from swarm_consensus.core.log.state.commands import AnyCommand, KeyValueCommand
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.storage.generation import stored_generation
from swarm_consensus.features.event_log.messages import JsonRecords
from swarm_consensus.features.event_log.settings import WORK_RECORD
from swarm_consensus.features.fleet.missions.protocol.state import with_missions
from swarm_consensus.features.fleet.work_record.entries import AnyEntry, GapEntry, Note, StopEntry
from swarm_consensus.features.fleet.work_record.manifest import NOTES_KEY
from swarm_consensus.features.fleet.work_record.messages import RecordRequest
from swarm_consensus.features.fleet.work_record.runtime.changes import WorkChanges

if TYPE_CHECKING:
    from swarm_consensus.features.keyvalue.protocol.operations import Put

# An entry is late if the robot was not up to date with a leader within this time.
LATE_NS = 5 * SECOND
# Each log index gets this many record numbers, which is more than any command needs.
NUMBERS_PER_INDEX = 1 << 20

_NOTES = msgspec.json.Decoder(list[Note])


class WorkRecorder(Feature):
    """Runtime feature that feeds the stream `work_record`."""

    needs_disk = False

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_missions(core.state)
        self._generation = stored_generation(core.boot.records).generation.number
        self._changes = WorkChanges(self._state)
        self._stops: tuple[str, ...] = ()
        # When this robot last had every committed entry; None before the first time in this boot.
        self._current_ns: int | None = None

    def handle(self, request: RecordRequest, now_ns: int, outputs: list[Output]) -> None:
        """Note a gap, which the event log drops if it has the snapshot's newest change."""
        newest = max((record.changed_index for record in self._state.tasks.records()), default=0)
        if newest:
            self._record_once([GapEntry()], newest, now_ns, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Note that the entries up to the snapshot were skipped."""
        self._changes = WorkChanges(self._state)
        self._record_once([GapEntry()], self._state.index, now_ns, outputs)

    def inspect_command(
        self, command: AnyCommand, applied: Applied, now_ns: int, outputs: list[Output]
    ) -> None:
        """Record what a command has changed."""
        entries: Sequence[AnyEntry] = ()
        if type(command) is KeyValueCommand:
            if command.put is not None and command.put.key == NOTES_KEY and applied.fresh:
                entries = self._notes(command.put, outputs)
            elif command.revoke is not None:
                entries = self._changes.entries(command, applied)
        elif type(command) is not Command:
            entries = self._changes.entries(command, applied)
        if entries:
            self._record_once(entries, self._state.index, now_ns, outputs)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Record new stops, and note whether this robot is up to date."""
        core = self._core
        if core.interlock.stop_names is not self._stops:
            new = [name for name in core.interlock.stop_names if name not in self._stops]
            self._stops = core.interlock.stop_names
            if new:
                stops = [StopEntry(name=name) for name in new]
                outputs.append(
                    JsonRecords(WORK_RECORD, self._encoded(stops, self._state.index, now_ns))
                )
        if ticked and core.raft.has_quorum and self._state.index >= core.raft.leader_commit:
            self._current_ns = now_ns

    def _notes(self, put: Put, outputs: list[Output]) -> list[Note]:
        try:
            return _NOTES.decode(put.value)
        except msgspec.DecodeError as error:
            text = f'the notes of log entry {self._state.index} are not recorded: {error}'
            outputs.append(Notice(text, warning=True))
            return []

    def _record_once(
        self, entries: Sequence[AnyEntry], index: int, now_ns: int, outputs: list[Output]
    ) -> None:
        records = self._encoded(entries, index, now_ns)
        producer = f'log/{self._generation}'
        outputs.append(JsonRecords(WORK_RECORD, records, producer, index * NUMBERS_PER_INDEX))

    def _encoded(self, entries: Sequence[AnyEntry], index: int, now_ns: int) -> tuple[bytes, ...]:
        is_late = self._current_ns is None or now_ns - self._current_ns > LATE_NS
        for entry in entries:
            entry.index = index
            entry.generation = self._generation
            entry.late = is_late
        return tuple(map(msgspec.json.encode, entries))
