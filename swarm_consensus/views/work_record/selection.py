"""Filters and pages the rows of a period."""

from __future__ import annotations

from collections.abc import Collection

from msgspec.structs import replace

from swarm_consensus.views.work_record.documents import HistoryRow, WorkHistory


def filtered(history: WorkHistory, kinds: Collection[str], text: str = '') -> WorkHistory:
    """Keep the rows of some kinds that contain a text, in any case."""
    wanted = text.casefold()
    rows = [row for row in history.items if row.kind in kinds and wanted in _words(row)]
    return replace(history, items=rows)


def page_of(history: WorkHistory, after: str, count_max: int) -> WorkHistory:
    """Keep the newest rows that follow `next` of an earlier page."""
    rows = [row for row in history.items if row.position < after] if after else history.items
    page = rows[:count_max]
    return replace(history, items=page, next=page[-1].position if len(rows) > len(page) else '')


def _words(row: HistoryRow) -> str:
    texts = (row.name, row.status, row.asked_by, row.through, row.reason, ', '.join(row.robots))
    # The page shows OUT_OF_SERVICE as "out of service", and both places in one cell.
    shown = (row.status.replace('_', ' '), ' → '.join(filter(None, (row.at, row.to))))
    return '\n'.join((*texts, *shown)).casefold()
