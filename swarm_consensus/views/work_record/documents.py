"""The record of work as users get it. The docstrings are part of the OpenAPI document."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from datetime import datetime
from typing import Annotated, Literal, get_args
import zlib

from msgspec import Struct

from swarm_consensus.features.fleet.dispatch.documents import about

RowKind = Literal['order', 'mission', 'control', 'stop', 'finding']
ROW_KINDS: tuple[RowKind, ...] = get_args(RowKind)


class HistoryRow(Struct, kw_only=True):
    """An order as it was at the end of the period, or an event. Unknown values are empty."""

    time: Annotated[datetime, about('Of the event; for an order, of its last change or its end.')]
    kind: RowKind
    name: str
    status: str
    asked_by: Annotated[str, about('As the caller has named itself, or a mission or schedule.')] = (
        ''
    )
    through: Annotated[str, about('The station that has signed the call, or the robot asked.')] = ''
    at: str = ''
    to: str = ''
    robots: tuple[str, ...] = ()
    ordered_at: datetime | None = None
    started_at: datetime | None = None
    ended_at: datetime | None = None
    late: Annotated[bool, about('No robot saw it in time, so its times may be too late.')] = False
    reason: str = ''
    index: Annotated[int, about('The log index of the change.')] = 0

    @property
    def position(self) -> str:
        """A text that orders the rows by time, and differs between any two."""
        check = zlib.crc32(ascii((self.name, self.status, self.robots, self.reason)).encode())
        return f'{self.time.timestamp():014.3f}-{self.index:015}-{check:08x}'


class HistoryGap(Struct):
    """A time for which rows may be missing or wrong; null is an unknown or open limit."""

    since: datetime | None
    until: datetime | None
    reason: str


class OrderTotals(Struct):
    """The orders that have ended in the period."""

    done: int = 0
    failed: int = 0
    cancelled: int = 0
    expired: int = 0

    @classmethod
    def of(cls, rows: Iterable[HistoryRow]) -> OrderTotals:
        """Count the ends among some rows."""
        ends = Counter(row.status.lower() for row in rows if row.kind == 'order' and row.ended_at)
        return cls(**ends)


class WorkHistory(Struct, kw_only=True):
    """The rows of a period, newest first."""

    items: list[HistoryRow]
    totals: Annotated[OrderTotals, about('Of the whole period, whatever the filter and page.')]
    gaps: Annotated[list[HistoryGap], about('If there are none, the period is complete.')]
    kept_since: Annotated[datetime | None, about('The oldest entry of the robots that were read.')]
    read_from: Annotated[list[str], about('The robots whose records were merged.')]
    next: Annotated[str, about('Pass it as `after` for the older rows; empty at the end.')] = ''
