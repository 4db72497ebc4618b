"""The interactive screen of `swarm top`: snapshots and keys in, lines out."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from rich.console import Console
from rich.text import Text

from swarm_consensus.views.robot_reports import RobotDetails
from swarm_consensus.views.text import headline, styled
from swarm_consensus.views.top import listings
from swarm_consensus.views.top.layout import HEADER_LINES, extent, shares, table_lines, title_line
from swarm_consensus.views.top.listings import Listing, ListingRow, cell_text
from swarm_consensus.views.top.pages import PAGES, robot_page
from swarm_consensus.views.values import SwarmView

_HEADLINE_LINES_MAX = 2
_LABEL_WIDTH = 12
# Rows of each table on the page of a robot.
_RELATED_ROWS_MAX = 20
# The rows of these tables are robots, and open the robot's page.
_ROBOT_TABLES = ('robots', 'traffic')
_PAGE_KEYS = {str(number): page for number, page in enumerate(PAGES, 1)}


@dataclass(slots=True)
class _Cursor:
    """
    The selected row.

    :param table: title of its table.
    :param key: key of the row, which the cursor follows; None keeps it at the top of the table.
    :param first: index of the first row that is shown.
    """

    table: str = ''
    key: str | None = None
    index: int = 0
    first: int = 0


@dataclass(frozen=True, slots=True)
class _Opened:
    """A row whose details are shown, and the cursor to return to."""

    table: str
    key: str
    cursor: _Cursor


class TopScreen:
    """
    The state of the screen: page, filter, cursor and opened row.

    :param details_of: returns the details of a robot; it is called only while that robot is open.
    """

    def __init__(
        self, console: Console, view: SwarmView, details_of: Callable[[str], RobotDetails]
    ) -> None:
        self.ended = False
        self._details_of = details_of
        self._console = console
        self._view = view
        self._hint = ''
        self._page = 'overview'
        self._filter = ''
        self._typing = False
        self._cursor = _Cursor()
        self._opened: _Opened | None = None
        self._rows_shown = 1
        self._unfiltered_rows = 0
        self._tables: list[Listing] | None = None

    def update(self, view: SwarmView, hint: str = '') -> None:
        """Show a newer snapshot; `hint` says what to check while it has no swarm."""
        self._view, self._hint, self._tables = view, hint, None

    # -- keys --------------------------------------------------------------------------------------

    def press(self, key: str) -> None:
        """Handle a character, or a key by its name such as `down`; unknown keys do nothing."""
        if self._typing and (len(key) == 1 or key in ('backspace', 'enter', 'escape')):
            self._type(key)
        elif key == 'q':
            self.ended = True
        elif key in _PAGE_KEYS:
            self._page, self._opened = _PAGE_KEYS[key], None
            self._set_filter('')
        elif key == 'escape' and self._opened is not None:
            self._cursor, self._opened = self._opened.cursor, None
        elif key == 'escape':
            self._set_filter('')
        elif self._opened is not None:
            self._cursor.first = self._moved(key, self._cursor.first)
        elif key == '/':
            self._typing = True
        elif tables := self._listed():
            self._navigate(key, tables)

    def _type(self, key: str) -> None:
        self._typing = key not in ('enter', 'escape')
        if key != 'enter':
            edited = {'escape': '', 'backspace': self._filter[:-1]}
            self._set_filter(edited.get(key, self._filter + key))

    def _set_filter(self, text: str) -> None:
        self._filter, self._cursor, self._tables = text, _Cursor(), None

    def _navigate(self, key: str, tables: list[Listing]) -> None:
        table, cursor = self._locate(tables), self._cursor
        if key == 'tab':
            titles = [each.title for each in tables]
            self._cursor = _Cursor(titles[(titles.index(table.title) + 1) % len(titles)])
        elif key == 'enter':
            self._opened = _Opened(table.title, table.rows[cursor.index].key, cursor)
            self._cursor = _Cursor()
        else:
            cursor.index = min(self._moved(key, cursor.index), len(table.rows) - 1)
            cursor.table = table.title
            cursor.key = table.rows[cursor.index].key if cursor.index else None

    def _moved(self, key: str, index: int) -> int:
        """Return the index after a key; the caller limits it to the last row."""
        page, far = max(1, self._rows_shown), 1 << 30
        steps = {'up': -1, 'k': -1, 'down': 1, 'j': 1, 'page up': -page, 'page down': page}
        steps |= {'home': -index, 'g': -index, 'end': far, 'G': far}
        return max(0, index + steps.get(key, 0))

    # -- rows --------------------------------------------------------------------------------------

    def _listed(self) -> list[Listing]:
        """Return the tables of the page that have rows which match the filter."""
        if self._tables is None:
            tables = PAGES[self._page](self._view)
            self._unfiltered_rows = sum(len(each.rows) for each in tables)
            if words := self._filter.casefold().split():
                tables = [_filtered(each, words) for each in tables]
            self._tables = [each for each in tables if each.rows]
        return self._tables

    def _locate(self, tables: list[Listing]) -> Listing:
        """Return the table with the cursor, and move the cursor to where its row is now."""
        table = next((each for each in tables if each.title == self._cursor.table), None)
        if table is None:
            table, self._cursor = tables[0], _Cursor()
        cursor = self._cursor
        found = (index for index, row in enumerate(table.rows) if row.key == cursor.key)
        cursor.index = next(found, min(cursor.index, len(table.rows) - 1))
        return table

    # -- drawing -----------------------------------------------------------------------------------

    def lines(self) -> list[Text]:
        """Return exactly as many lines as the console has, none wider than it."""
        width, height = self._console.size
        top = [*self._headline(width), self._tabs(width)]
        space = max(0, height - len(top) - 1)
        if not self._view.swarm:
            body = self._wrapped(styled(self._hint), width)
        elif self._opened is not None:
            body = self._details(self._opened, width, space)
        else:
            body = self._page_lines(width, space)
        if _lost(self._view):
            for line in body:
                line.stylize('dim')
        lines = [*top, *(body + [Text()] * space)[:space], self._footer()][:height]
        for line in lines:
            line.truncate(width, overflow='ellipsis')
        return lines

    def _wrapped(self, text: Text, width: int) -> list[Text]:
        return list(text.wrap(self._console, max(1, width), overflow='fold', no_wrap=False))

    def _headline(self, width: int) -> list[Text]:
        view = self._view
        text = headline(view)
        if _lost(view):
            silence_s = min(row.age_s for row in view.robots if row.age_s >= 0)
            text = f'LOST: no robot of {view.swarm} heard for {silence_s:.0f} s; this data is old'
        elif view.stops:
            text = f'STOP ACTIVE: {text}'
        style = 'bold green' if view.has_quorum and not view.alarms else 'bold red'
        lines = self._wrapped(styled(text, f'{style} reverse' if _lost(view) else style), width)
        # The rest stays in the last line, which is then cut with an ellipsis.
        last = _HEADLINE_LINES_MAX - 1
        return lines[:last] + [Text('').join(lines[last:])] * (len(lines) > last)

    def _tabs(self, width: int) -> Text:
        tabs = [
            Text(f'[{key} {page}]', 'reverse') if page == self._page else Text(f'{key} {page}')
            for key, page in _PAGE_KEYS.items()
        ]
        line = Text(' ').join(tabs)
        return line if line.cell_len <= width else Text(f'[{self._page}] 1-{len(tabs)} views')

    def _footer(self) -> Text:
        if self._typing:
            return styled(f'enter keep  esc clear  /{self._filter}_', 'bold')
        if self._opened is not None:
            return Text('q quit  esc back  up/down scroll')
        keys = 'q quit  up/down move  tab next table  enter open'
        if self._filter:
            return Text.assemble(styled(f'/{self._filter}', 'reverse'), f'  esc clear  {keys}')
        return Text(f'{keys}  / filter')

    def _remarks(self) -> list[Text]:
        """Return the lines above the tables, which qualify or replace them."""
        lines = []
        if self._page == 'work':
            lines += [styled(line, 'red') for line in listings.work_problem(self._view)]
        matching = sum(len(each.rows) for each in self._listed())
        if self._filter:
            lines.append(Text(f'{matching} of {self._unfiltered_rows} rows match', 'bold'))
        elif self._page == 'overview' and all(each.title != 'findings' for each in self._listed()):
            lines.append(Text('findings: none reported'))
        elif not matching and not lines:
            lines.append(Text(f'{self._page}: none reported'))
        return lines

    def _page_lines(self, width: int, space: int) -> list[Text]:
        lines, tables = self._remarks(), self._listed()
        if not tables:
            return lines
        focused, cursor = self._locate(tables), self._cursor
        space -= len(lines)
        if space < (HEADER_LINES + 1) * len(tables):
            others = [f'{each.title} {len(each.rows)}' for each in tables if each is not focused]
            lines.append(Text(f'not shown (tab): {", ".join(others)}'))
            tables, space = [focused], space - 1
        counts = shares([len(each.rows) for each in tables], space - HEADER_LINES * len(tables))
        for table, count in zip(tables, counts, strict=True):
            if table is focused:
                first = min(cursor.first, cursor.index, len(table.rows) - count)
                cursor.first, self._rows_shown = max(first, cursor.index - count + 1), count
                lines += table_lines(table, cursor.first, count, width, cursor.index)
            else:
                lines += table_lines(table, 0, count, width, None)
        return lines

    def _details(self, opened: _Opened, width: int, space: int) -> list[Text]:
        """Return every cell of the opened row in full, and for a robot the rows about it."""
        tables = [each for each in PAGES[self._page](self._view) if each.title == opened.table]
        row = next((row for each in tables for row in each.rows if row.key == opened.key), None)
        if row is None:
            return [Text(f'this row is no longer among the {opened.table}')]
        cells, related = row.cells, []
        if opened.table in _ROBOT_TABLES:
            details = self._details_of(row.key)
            cells = cells | {'version': details.version or 'not reported'}
            related = [*robot_page(self._view, row.key), listings.warnings(details)]
        lines = []
        for name, cell in cells.items():
            if name and cell:
                wrapped = self._wrapped(cell_text(cell), width - _LABEL_WIDTH)
                for index, line in enumerate(wrapped):
                    label = ('' if index else name).ljust(_LABEL_WIDTH)
                    lines.append(Text.assemble((label, 'bold'), line))
        for table in related:
            if table.rows:
                lines += table_lines(table, 0, _RELATED_ROWS_MAX, width, None)
        count = self._rows_shown = max(0, min(len(lines), space - 1))
        first = self._cursor.first = min(self._cursor.first, len(lines) - count)
        title = 'details'
        if count < len(lines):
            title += f': lines {extent(first, count, len(lines))}'
        return [title_line(title, width, 'bold'), *lines[first : first + count]]


def _lost(view: SwarmView) -> bool:
    return bool(view.swarm) and not any(row.heard for row in view.robots)


def _filtered(listing: Listing, words: list[str]) -> Listing:
    """Return the rows that contain all words."""

    def matches(row: ListingRow) -> bool:
        text = ' '.join(map(str, row.cells.values())).casefold()
        return all(word in text for word in words)

    return replace(listing, rows=list(filter(matches, listing.rows)))
