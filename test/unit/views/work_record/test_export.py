"""The CSV file, the filters, the pages and the periods of the record of work."""

import csv
import io
import re

from hypothesis import given, strategies
import pytest

from swarm_consensus.views.work_record.csv_export import csv_file
from swarm_consensus.views.work_record.documents import (
    HistoryGap,
    HistoryRow,
    OrderTotals,
    WorkHistory,
)
from swarm_consensus.views.work_record.period import parse_period
from swarm_consensus.views.work_record.selection import filtered, page_of
from swarm_consensus.views.work_record.table import utc

MAY_1_S = 1_777_593_600


def row(name='a', kind='order', **fields):
    return HistoryRow(time=utc(MAY_1_S), kind=kind, name=name, status='DONE', **fields)


def history(*rows, gaps=()):
    rows = sorted(rows, key=lambda each: each.position, reverse=True)
    return WorkHistory(items=rows, totals=OrderTotals(), gaps=gaps, kept_since=None, read_from=[])


def cells(content, **dialect):
    text = csv_file(content).decode('utf-8-sig')
    return list(csv.reader(io.StringIO(text, newline=''), **dialect))


def test_csv_has_the_gaps_first_and_keeps_ordinary_text():
    gap = HistoryGap(None, utc(MAY_1_S), 'not kept')
    order = row('Küche, "2"', robots=('r1', 'r2'), ended_at=utc(MAY_1_S), reason='a-b\nc')
    columns, *lines = cells(history(order, gaps=[gap]))
    first, second = (dict(zip(columns, line, strict=True)) for line in lines)
    assert (first['kind'], first['ended_at']) == ('gap', '2026-05-01T00:00:00Z')
    assert (second['name'], second['robots'], second['reason']) == (order.name, 'r1 r2', 'a-b\nc')


@given(strategies.text('=+-@＝;,"\' \t\r\nx1(', max_size=8), strategies.sampled_from(',;\t'))  # noqa: RUF001
def test_no_text_becomes_a_formula_with_any_separator(text, delimiter):
    hostile = row(text, asked_by=text, at=text, robots=(text,), reason=text)
    for line in cells(history(hostile), delimiter=delimiter):
        assert not any(re.match(r'\s*[=+\-@＝]', cell) for cell in line), line  # noqa: RUF001


def test_pages_list_each_row_once_although_their_times_are_equal():
    whole = history(*(row('no-quorum', 'finding', robots=(f'r{n}',)) for n in range(7)))
    pages = [page_of(whole, '', 3)]
    while pages[-1].next:
        pages.append(page_of(whole, pages[-1].next, 3))
    assert [each for page in pages for each in page.items] == whole.items and len(pages) == 3


def test_filter_takes_kinds_and_a_text_in_any_case():
    whole = history(row('a', to='Ward'), row('b'), row('ward', 'control'))
    assert [each.name for each in filtered(whole, ['order'], 'WARD').items] == ['a']


@pytest.mark.parametrize('text', ['Out of service', 'OUT_OF_SERVICE', 'dock → ward'])
def test_filter_finds_a_status_and_places_as_the_page_shows_them(text):
    control = row('r1', 'control', at='dock', to='ward')
    control.status = 'OUT_OF_SERVICE'
    assert filtered(history(control, row('r2', 'control')), ['control'], text).items == [control]


@pytest.mark.parametrize(
    'since', ['2026-05-01', '2026-05-01T02:00:00+02:00', '2026-05-01T02:00:00 02:00', str(MAY_1_S)]
)
def test_period_takes_a_date_a_time_with_offset_or_seconds(since):
    assert parse_period(since, '', 0) == (MAY_1_S, None)


@pytest.mark.parametrize(
    ('since', 'until', 'advice'),
    [
        ('yesterday', '', 'give a time such as'),
        ('nan', '', 'give a time such as'),
        ('2026-05-01T06:00', '', 'add its offset'),
        ('2026-05-01', '2026-05-01', 'give the next'),
    ],
)
def test_invalid_period_says_what_to_give(since, until, advice):
    with pytest.raises(ValueError, match=advice):
        parse_period(since, until, 0)
