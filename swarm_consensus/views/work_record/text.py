"""The rows of a period for a terminal, in local time."""

from __future__ import annotations

from datetime import datetime

from swarm_consensus.views.work_record.documents import HistoryRow, WorkHistory


def row_lines(history: WorkHistory) -> list[str]:
    """Return a line for each row, oldest first."""
    name_width = max((len(row.name) for row in history.items), default=0)
    status_width = max((len(row.status) for row in history.items), default=0)
    return [
        f'{_local(row.time)}  {row.kind:7}  {row.name:{name_width}}  {row.status:{status_width}}  '
        f'{_details(row)}'.rstrip()
        for row in reversed(history.items)
    ]


def summary_lines(history: WorkHistory) -> list[str]:
    """Return the totals, the sources and the gaps."""
    totals = history.totals
    kept = f'kept since {_local(history.kept_since)}' if history.kept_since else 'empty'
    lines = [
        f'{totals.done} done, {totals.failed} failed, {totals.cancelled} cancelled, '
        f'{totals.expired} expired; the record of {", ".join(history.read_from)} is {kept}'
    ]
    for gap in history.gaps:
        since = f' from {_local(gap.since)}' if gap.since else ''
        until = f' until {_local(gap.until)}' if gap.until else ''
        lines.append(f'gap{since}{until}: {gap.reason}')
    return lines


def _details(row: HistoryRow) -> str:
    times = (('ordered', row.ordered_at), ('started', row.started_at))
    parts = [
        ' to '.join(filter(None, (row.at, row.to))),
        ', '.join(row.robots),
        row.asked_by and f'asked by {row.asked_by}',
        row.through and f'through {row.through}',
        *(f'{what} {_local(time, day_of=row.time)}' for what, time in times if time),
        'its times may be too late' if row.late else '',
        row.reason,
    ]
    return '; '.join(filter(None, parts))


def _local(time: datetime, day_of: datetime | None = None) -> str:
    """Format a time, without its date if that is the same as in `day_of`."""
    local = time.astimezone()
    is_same_day = day_of is not None and day_of.astimezone().date() == local.date()
    return f'{local:%H:%M:%S}' if is_same_day else f'{local:%Y-%m-%d %H:%M:%S}'
