"""The rows of a period as CSV (RFC 4180) for a spreadsheet."""

from __future__ import annotations

import csv
from datetime import datetime
import io
import re

from swarm_consensus.views.work_record.documents import HistoryRow, WorkHistory

CSV_TYPE = 'text/csv'
COLUMNS = HistoryRow.__struct_fields__
# Without a byte order mark, Excel reads the file in the local code page.
_BYTE_ORDER_MARK = '\ufeff'
# The start of a formula, also in full width. A spreadsheet may trim white space, and may begin a
# cell after a semicolon, tab or line break, depending on its language.
_FORMULA = re.compile(r'(^|[;\t\r\n])(?=[\s"]*[=+\-@＝＋－＠])')  # noqa: RUF001


def csv_file(history: WorkHistory) -> bytes:
    """Return the gaps, and then the rows, oldest first. Times are in UTC."""
    text = io.StringIO()
    writer = csv.DictWriter(text, COLUMNS)
    writer.writeheader()
    for gap in history.gaps:
        limits = {'started_at': _cell(gap.since), 'ended_at': _cell(gap.until)}
        writer.writerow({'kind': 'gap', 'reason': gap.reason, **limits})
    for row in reversed(history.items):
        writer.writerow({column: _cell(getattr(row, column)) for column in COLUMNS})
    return (_BYTE_ORDER_MARK + text.getvalue()).encode()


def _cell(content: str | tuple[str, ...] | datetime | int | None) -> str:
    match content:
        case None | False:
            return ''
        case True:
            return 'yes'
        case int():
            return str(content)
        case datetime():
            return f'{content:%Y-%m-%dT%H:%M:%S}Z'
        case tuple():
            return _cell(' '.join(content))
    return _FORMULA.sub(r"\1'", content)
