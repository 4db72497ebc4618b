"""
The newest events of tasks and missions. Every robot has the same ones, with the same ids.

An id has the event's number, and a part of the log's digest. The latter tells an event from
another one of that number after a restore, or in a swarm that was set up again.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from enum import IntEnum
from itertools import islice
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.protocol.bounds import MESSAGE_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.itinerary import LoadState

# Part of the state machine, so identical on every robot.
EVENTS_MAX = 20_000
BYTES_MAX = 2 << 20
# The size of an event without its texts.
_EVENT_BYTES = 24

EVENT_ID_PATTERN = '^(0|[0-9]{1,18}-[0-9a-f]{8})$'
NOT_RECORDED = 'earlier changes were not recorded'
RESTORED = 'the swarm was restored or recovered, so changes may have been undone'
DROPPED = 'earlier events are no longer kept'
UNKNOWN_ID = 'the last event is not in the log of this swarm, so changes may have been undone'


class JournalKind(IntEnum):
    """The subject of an event; the numbers are stored."""

    GAP = 0
    TASK = 1
    MISSION = 2


@value
class JournalRow:
    """
    One event; it is stored, so its fields never change.

    :param index: log index of the change.
    :param check: the first 32 bits of the log's digest at that index.
    :param status: a `TaskStatus` or `MissionStatus`.
    :param load: the state of a transport's load; otherwise None.
    :param awaits: the step that needs a confirmation, or the signals for which a mission waits.
    """

    kind: JournalKind
    index: int
    check: Uint32
    reason: Annotated[str, Bounds(length_max=MESSAGE_CHARACTERS_MAX)]
    name: str = ''
    status: int = 0
    robots: tuple[str, ...] = ()
    load: LoadState | None = None
    awaits: tuple[str, ...] = ()

    @property
    def size(self) -> int:
        """The bytes that count towards `BYTES_MAX`."""
        texts = (self.name, self.reason, *self.robots, *self.awaits)
        return _EVENT_BYTES + len(' '.join(texts).encode())


class WorkJournal:
    """
    A bounded sequence of events. It is empty until its first use, and then begins with a gap.

    :ivar first: the number of the oldest row.
    """

    def __init__(self, first: int = 1, rows: Iterable[JournalRow] = ()) -> None:
        self.first = first
        self.rows = deque(rows)
        self._bytes = sum(row.size for row in self.rows)

    @property
    def last_id(self) -> str:
        """The id of the newest event."""
        return self._id(len(self.rows) - 1) if self.rows else '0'

    def append(self, row: JournalRow) -> None:
        """Add an event, and drop the oldest ones beyond the limits."""
        self.rows.append(row)
        self._bytes += row.size
        while len(self.rows) > EVENTS_MAX or self._bytes > BYTES_MAX:
            self._bytes -= self.rows.popleft().size
            self.first += 1

    def after(self, event_id: str, count_max: int) -> list[tuple[str, JournalRow]]:
        """Return the ids and events after an id. If that is not kept, the first one is a gap."""
        start, gap = self._resume(event_id)
        end = min(start + count_max, len(self.rows))
        found = [(self._id(position), self.rows[position]) for position in range(start, end)]
        if gap and found:
            # The gap replaces an event, and so has an id after which a reader can resume.
            first_id, row = found[0]
            found[0] = first_id, JournalRow(JournalKind.GAP, row.index, row.check, gap)
        return found

    def _resume(self, event_id: str) -> tuple[int, str]:
        """Return the position at which a reader continues, and the reason if that is a gap."""
        position = int(event_id.partition('-')[0]) - self.first
        if position < 0:
            return 0, DROPPED if self.first > 1 else ''
        if position < len(self.rows) and self._id(position) == event_id:
            return position + 1, ''
        # The reader already has the events before the restore that has undone its last one.
        earlier = enumerate(islice(self.rows, position + 1))
        return max(
            (at for at, row in earlier if row.kind is JournalKind.GAP), default=0
        ), UNKNOWN_ID

    def _id(self, position: int) -> str:
        return f'{self.first + position}-{self.rows[position].check:08x}'
