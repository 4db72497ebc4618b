"""Fits tables into a given number of lines and columns, and says what does not fit."""

from __future__ import annotations

from collections.abc import Sequence

from rich.cells import cell_len
from rich.text import Text

from swarm_consensus.views.top.listings import Listing, cell_text

# The lines above the rows of a table: its title and the names of its columns.
HEADER_LINES = 2
_GAP = 2
# A column is not cut below this width to make room for the columns after it.
_WIDTH_KEPT = 20
_WIDTHS_KEPT = {'state': 32, 'finding': 80, 'doing': 40, 'sends': 60, 'reason': 40}


def shares(wanted: Sequence[int], available: int) -> list[int]:
    """Divide lines equally; what a short table does not need goes to the longer ones."""
    given = [0] * len(wanted)
    for done, index in enumerate(sorted(range(len(wanted)), key=wanted.__getitem__)):
        given[index] = min(wanted[index], max(0, available) // (len(wanted) - done))
        available -= given[index]
    return given


def title_line(title: str, width: int, style: str = '') -> Text:
    """Return a horizontal rule with a title."""
    rule = '\N{BOX DRAWINGS LIGHT HORIZONTAL}'
    rest = rule * (width - cell_len(title) - 3)
    return Text.assemble((f'{rule} ', 'dim'), (title, style), (f' {rest}', 'dim'))


def extent(first: int, shown: int, total: int) -> str:
    """Describe which rows are shown; `first` counts from 0."""
    if shown == total:
        return str(total)
    part = f'{first + 1}-{first + shown} of {total}'
    return f'{part}, {total - shown} not shown' if shown else f'{total} not shown'


def table_lines(
    listing: Listing, first: int, count: int, width: int, selected: int | None
) -> list[Text]:
    """
    Return the header and `count` rows of a table, beginning with the row `first`.

    Columns that are empty in these rows are omitted.

    :param selected: index of the row with the cursor; None if another table has it.
    """
    rows = listing.rows[first : first + count]
    columns = [name for name in listing.columns if any(row.cells.get(name) for row in rows)]
    cells = [[cell_text(row.cells.get(name, '')) for name in columns] for row in rows]
    names = [Text(name) for name in columns]
    needed = [max(cell.cell_len for cell in column) for column in zip(names, *cells, strict=True)]
    widths = _widths(columns, needed, width - _GAP)
    title = f'{listing.title}: {extent(first, len(rows), len(listing.rows) + listing.unlisted)}'
    if hidden := len(needed) - len(widths):
        title += f' (+{hidden} column{"s" * (hidden > 1)})'
    lines = [title_line(title, width, 'bold'), _line(' ', names, widths, 'bold')]
    for index, (row, content) in enumerate(zip(rows, cells, strict=True), first):
        mark, style = ('>', f'{row.style} reverse') if index == selected else (' ', row.style)
        lines.append(_line(mark, content, widths, style.strip()))
    return lines


def _widths(columns: Sequence[str], needed: Sequence[int], available: int) -> list[int]:
    """Return the widths of the leading columns that fit."""
    widths: list[int] = []
    for name, need in zip(columns, needed, strict=True):
        if widths and available < min(need, _WIDTH_KEPT // 2):
            break
        widths.append(max(1, min(need, _WIDTHS_KEPT.get(name, _WIDTH_KEPT), available)))
        available -= widths[-1] + _GAP
    missing = [need - width for need, width in zip(needed, widths, strict=False)]
    extra = shares(missing, available + _GAP)
    return [width + more for width, more in zip(widths, extra, strict=True)]


def _line(mark: str, cells: Sequence[Text], widths: Sequence[int], style: str) -> Text:
    line = Text(mark, style)
    for index, (cell, width) in enumerate(zip(cells, widths, strict=False)):
        cut = cell.copy()
        cut.truncate(width, overflow='ellipsis', pad=True)
        line.append(' ' * (_GAP if index else 1)).append(cut)
    return line
