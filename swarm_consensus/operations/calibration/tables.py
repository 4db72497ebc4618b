"""Reads CSV files as spreadsheets save them: with any usual delimiter, and title rows."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
import csv
import math
from pathlib import Path
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.labels import abridged
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.label_names import loose
from swarm_consensus.operations.calibration.limits import (
    CELLS_MAX,
    COLUMNS_MAX,
    TABLE_BYTES_MAX,
    read_lines,
    require_at_most,
)

# The headings that each column may have, in order of preference.
HEADINGS = {
    'file': ('file', 'filename', 'file name', 'path', 'image', 'photo'),
    'label': ('true label', 'truth', 'label', 'class'),
    'thing': ('thing', 'instance', 'subject'),
    'robot': ('robot',),
    'time': ('time', 'time s', 'seconds', 't', 'stamp', 'timestamp'),
    'start': ('start', 'begin', 'from'),
    'end': ('end', 'stop', 'to', 'until'),
}
_DELIMITERS = ',;\t|'
# The header must be among so many first lines.
_HEADER_LINE_MAX = 50
# Seconds, with or without their unit; or m:ss, or h:mm:ss. All may have decimals.
_SECONDS = re.compile(r'(\d+\.?\d*(?:e[+-]?\d{1,2})?|\.\d+) ?s?')
_CLOCK_TIME = re.compile(r'(?:(\d{1,3}):(?=[0-5]\d:))?(\d{1,4}):([0-5]\d(?:\.\d+)?)')


@value
class CsvRow:
    """One row, with a cell for each heading; `place` names its file and line."""

    place: str
    cells: tuple[str, ...]

    def required(self, column: int) -> str:
        """Return a cell; raise CalibrationError if it is empty."""
        if not self.cells[column]:
            raise CalibrationError(f'{self.place}: column {column + 1} is empty')
        return self.cells[column]

    def number(self, column: int) -> float:
        """Return a number, which may have a decimal comma or a percent sign."""
        text = self.required(column)
        problem = f'{self.place}: "{text}" in column {column + 1} is not a number'
        try:
            number = float(text.removesuffix('%').replace(',', '.'))
        except ValueError:
            raise CalibrationError(problem) from None
        if not math.isfinite(number):
            raise CalibrationError(problem)
        return number / 100 if text.endswith('%') else number

    def time_s(self, column: int) -> float:
        """Return a time that is written in seconds, as m:ss or as h:mm:ss."""
        text = self.required(column)
        plain = text.replace(',', '.').lower()
        if seconds := _SECONDS.fullmatch(plain):
            return float(seconds[1])
        if clock := _CLOCK_TIME.fullmatch(plain):
            hours, minutes, rest_s = map(float, clock.groups('0'))
            return 3600 * hours + 60 * minutes + rest_s
        raise CalibrationError(
            f'{self.place}: "{text}" in column {column + 1} is not a time; write seconds from the '
            'start, such as 75.5, or minutes and seconds, such as 1:15.5'
        )

    def period_s(self, columns: Mapping[str, int]) -> tuple[float, float]:
        """Return the times in the columns `start` and `end`."""
        start_s = self.time_s(columns['start'])
        end_s = self.time_s(columns['end'])
        if end_s <= start_s:
            raise CalibrationError(f'{self.place}: the end must be after the start')
        return start_s, end_s


@value
class CsvTable:
    """A table; `columns` has the index of each key of HEADINGS that is present."""

    headings: tuple[str, ...]
    columns: dict[str, int]
    rows: tuple[CsvRow, ...]

    def labelled_rows(self, note: Note) -> list[CsvRow]:
        """Return the rows with a label, and report the others; at least one is required."""
        column = self.columns['label']
        if not any(row.cells[column] for row in self.rows):
            raise CalibrationError(f'the column "{self.headings[column]}" of the table is empty')
        if empty := [row.place for row in self.rows if not row.cells[column]]:
            note(f'Skipped, as the label is empty: {abridged(empty)}')
        return [row for row in self.rows if row.cells[column]]

    def labels_by_thing(self, note: Note) -> dict[str, str]:
        """Return the label of each thing; raise CalibrationError if one has two."""
        labels: dict[str, str] = {}
        for row in self.labelled_rows(note):
            thing = row.required(self.columns['thing'])
            label = row.cells[self.columns['label']]
            if loose(labels.setdefault(thing, label)) != loose(label):
                raise CalibrationError(
                    f'{row.place}: "{thing}" is "{label}" here, and "{labels[thing]}" above'
                )
        return labels


def read_table(path: Path, *layouts: Sequence[str]) -> CsvTable:
    """
    Read the rows below the first one that has all columns of one of the layouts.

    :raises CalibrationError: there is no such row, or the file is malformed or too large.
    :raises OSError: the file cannot be read.
    """
    lines = read_lines(path, TABLE_BYTES_MAX, ' (in a spreadsheet, as "CSV UTF-8")')
    for delimiter in _DELIMITERS:
        require_at_most(path, sum(line.count(delimiter) for line in lines), CELLS_MAX, 'cells')
    try:
        for number, line in enumerate(lines[:_HEADER_LINE_MAX], 1):
            for delimiter in _DELIMITERS:
                cells = next(csv.reader([line], delimiter=delimiter, skipinitialspace=True))
                require_at_most(path, len(cells), COLUMNS_MAX, 'columns')
                headings = tuple(cell.strip() for cell in cells)
                columns = _columns(headings)
                if len(headings) > 1 and any(columns.keys() >= set(keys) for keys in layouts):
                    rows = _rows(path, lines, number, delimiter, headings)
                    return CsvTable(headings, columns, tuple(rows))
    except csv.Error as error:
        raise CalibrationError(f'{path} is not a valid CSV file: {error}') from error
    wanted = ' or '.join(f'`{",".join(keys)}`' for keys in layouts)
    raise CalibrationError(f'{path} must be a CSV file whose header has the columns {wanted}')


def _columns(headings: Sequence[str]) -> dict[str, int]:
    given = [loose(heading) for heading in headings]
    columns = {}
    for key, names in HEADINGS.items():
        if present := [name for name in names if name in given]:
            columns[key] = given.index(present[0])
    return columns


def _rows(
    path: Path, lines: list[str], header_line: int, delimiter: str, headings: tuple[str, ...]
) -> Iterator[CsvRow]:
    width = len(headings)
    reader = csv.reader(lines[header_line:], delimiter=delimiter, skipinitialspace=True)
    rows = 0
    for raw in reader:
        place = f'{path.name}:{header_line + reader.line_num}'
        cells = tuple(cell.strip() for cell in raw)
        if any(cells[width:]):
            raise CalibrationError(
                f'{place}: {len(cells)} cells for {width} columns; quote cells with {delimiter!r}'
            )
        if any(cells) and cells != headings:
            rows += 1
            # A short row is filled up, so a small file can describe a huge table.
            require_at_most(path, rows * width, CELLS_MAX, 'cells')
            yield CsvRow(place, (cells + ('',) * width)[:width])
