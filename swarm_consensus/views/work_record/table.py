"""Merges the entries of several robots, and turns them into rows. It does no I/O."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
import math
from statistics import median_high

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.fleet.work_record.entries import (
    RELEASE_STOP,
    AnyEntry,
    ControlEntry,
    FindingEntry,
    GapEntry,
    MissionStatusEntry,
    OrderEntry,
    RequesterEntry,
    StopEntry,
)
from swarm_consensus.views.work_record.documents import HistoryRow

_ENDS = frozenset(status.name for status in TaskStatus if status.ended)


def utc(time_s: float) -> datetime:
    """Return a time since 1970 as a date, in whole milliseconds."""
    return datetime.fromtimestamp(round(time_s, 3), UTC)


@dataclass(slots=True, eq=False)
class MergedEntry:
    """
    An entry with the times at which robots have recorded it.

    :param times_s: by the robots that were in time.
    :param late_s: the earliest time of the others.
    """

    entry: AnyEntry
    times_s: dict[str, float] = field(default_factory=dict)
    late_s: float = math.inf

    @property
    def is_late(self) -> bool:
        """Whether no robot was in time, so that `time_s` is only an upper limit."""
        return not self.times_s

    @property
    def is_change(self) -> bool:
        """Whether it is a change of the fleet's state, and so has no other time of its own."""
        return isinstance(self.entry, OrderEntry | MissionStatusEntry | ControlEntry)

    @property
    def time_s(self) -> float:
        """The median; of two times the later one, since a clock that was never set is behind."""
        return median_high(self.times_s.values()) if self.times_s else self.late_s


class EntryTable:
    """The entries that were read so far."""

    def __init__(self) -> None:
        self._entries: dict[object, MergedEntry] = {}
        self._by_index: dict[int, list[MergedEntry]] = defaultdict(list)
        # By the log index of a change, or the name of a stop.
        self._requesters: dict[int | str, RequesterEntry] = {}

    def __len__(self) -> int:
        return len(self._entries)

    def add(self, robot: str, time_s: float, entry: AnyEntry) -> MergedEntry:
        """Add one robot's record of an entry."""
        identity = _identity(entry)
        merged = self._entries.get(identity)
        if merged is None:
            merged = self._entries[identity] = MergedEntry(entry)
            if isinstance(entry, RequesterEntry):
                self._add_requester(entry)
            elif not isinstance(entry, GapEntry | StopEntry):
                self._by_index[entry.index].append(merged)
        if entry.late:
            merged.late_s = min(merged.late_s, time_s)
        else:
            merged.times_s.setdefault(robot, time_s)
        return merged

    def _add_requester(self, entry: RequesterEntry) -> None:
        change = entry.stop or entry.change
        known = self._requesters.get(change)
        if known is None or not known.asked_by:
            self._requesters[change] = entry

    def at(self, index: int) -> list[MergedEntry]:
        """Return the changes of a log index."""
        return self._by_index.get(index, [])

    def order_at(self, index: int, name: str, added: int = 0) -> MergedEntry | None:
        """Return the change of a task at a log index; `added` tells two tasks of one name apart."""
        for merged in reversed(self.at(index)):
            entry = merged.entry
            if isinstance(entry, OrderEntry) and entry.name == name and added in (0, entry.added):
                return merged
        return None

    def row(self, merged: MergedEntry) -> HistoryRow | None:
        """Return the row of an event, or of an order as of a change; None for other entries."""
        time = utc(merged.time_s)
        match entry := merged.entry:
            case OrderEntry():
                return self._order_row(merged, entry)
            case MissionStatusEntry():
                row = HistoryRow(time=time, kind='mission', name=entry.name, status=entry.status)
                row.asked_by = entry.asked_by
                row.reason = entry.reason
            case ControlEntry() if entry.action == RELEASE_STOP:
                row = HistoryRow(time=time, kind='stop', name=entry.name, status='RELEASED')
            case ControlEntry():
                row = HistoryRow(time=time, kind='control', name=entry.name, status=entry.action)
                row.at = entry.at
                row.reason = entry.reason
            case StopEntry():
                row = HistoryRow(time=time, kind='stop', name=entry.name, status='STOPPED')
            case FindingEntry():
                return _finding_row(time, entry, is_late=merged.is_late)
            case _:
                return None
        row.late = merged.is_late
        row.index = entry.index
        self._name_requester(row, entry.name if isinstance(entry, StopEntry) else entry.index)
        return row

    def _order_row(self, last: MergedEntry, entry: OrderEntry) -> HistoryRow:
        row = HistoryRow(
            time=utc(last.time_s),
            kind='order',
            name=entry.name,
            status=entry.status,
            at=entry.at,
            to=entry.to,
            robots=entry.robots,
            reason=entry.reason,
            late=last.is_late,
            index=entry.index,
        )
        if entry.status in _ENDS:
            row.ended_at = row.time
        if first := self.order_at(entry.added, entry.name, entry.added):
            assert isinstance(first.entry, OrderEntry)
            row.ordered_at = utc(first.time_s)
            row.asked_by = first.entry.asked_by
            # A person may have moved the load since.
            row.at = first.entry.at
            row.late |= first.is_late
        changes = list(self._changes(last))
        # If a change is missing, it may have been the first start.
        if changes[-1][0] is first:
            starts = [merged for merged, each in changes if each.status == TaskStatus.STARTED.name]
            if starts:
                row.started_at = utc(starts[-1].time_s)
                row.late |= starts[-1].is_late
        self._name_requester(row, entry.added)
        return row

    def _changes(self, merged: MergedEntry | None) -> Iterator[tuple[MergedEntry, OrderEntry]]:
        """Yield a change of an order and the earlier ones, up to the first that is unknown."""
        while merged is not None and isinstance(entry := merged.entry, OrderEntry):
            yield merged, entry
            has_previous = 0 < entry.previous < entry.index
            merged = (
                self.order_at(entry.previous, entry.name, entry.added) if has_previous else None
            )

    def _name_requester(self, row: HistoryRow, change: int | str) -> None:
        if not row.asked_by and (requester := self._requesters.get(change)):
            row.asked_by = requester.asked_by
            row.through = requester.through


def _finding_row(time: datetime, entry: FindingEntry, *, is_late: bool) -> HistoryRow:
    seen = utc(entry.seen_ms / MS_PER_S)
    return HistoryRow(
        time=time,
        kind='finding',
        name=entry.code,
        status='CLEARED' if entry.cleared else 'RAISED',
        robots=(entry.robot,) if entry.robot else (),
        started_at=None if entry.cleared else seen,
        ended_at=seen if entry.cleared else None,
        late=is_late,
        reason=entry.text,
        index=entry.index,
    )


def _identity(entry: AnyEntry) -> object:
    """Return a key that is the same for the records of all robots, whatever their release."""
    match entry:
        case StopEntry():
            return entry.name
        case FindingEntry():
            # A robot repeats a note if it does not learn that the log has it.
            return entry.code, entry.robot, entry.cleared, entry.seen_ms, entry.text
        case OrderEntry():
            detail: object = entry.name, entry.added
        case MissionStatusEntry():
            detail = entry.name, entry.status
        case ControlEntry():
            detail = entry.name, entry.action
        case RequesterEntry():
            detail = entry.change, entry.stop, entry.asked_by
        case GapEntry():
            detail = None
    return entry.generation, entry.index, type(entry), detail
