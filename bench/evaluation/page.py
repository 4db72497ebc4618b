"""
Writes the tables of the result pages from the stored results.

The text of a page is written by hand. Each table stands between `<!--table:NAME-->` and
`<!--end-->`, and has a warning below it if its measurement is unreliable.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
import re

from bench.evaluation.results import (
    ABSOLUTE,
    CONTACTS,
    COSTS,
    DECISIONS,
    FLEETS,
    LATENCIES,
    PARTS,
    PERCEPTION,
    RATES,
    RELATIVE,
    REQUESTS,
    ROOT,
    SYSTEMS,
    TASKS,
    Figure,
    Results,
    Row,
)

PAGES = (ROOT / 'docs' / 'performance.md', ROOT / 'bench' / 'results' / 'consensus.md')
MISSING = '**not measured**'
_PLACE = re.compile(r'<!--table:(\w+)-->.*?<!--end-->', re.DOTALL)


def rewritten(page: str, results: Results) -> str:
    """Return the text of a page with its tables replaced."""

    def replacement(place: re.Match[str]) -> str:
        name = place[1]
        if name not in _TABLES:
            raise ValueError(f'no table named {name}; there are {", ".join(_TABLES)}')
        return '\n\n'.join((f'<!--table:{name}-->', *_TABLES[name](results), '<!--end-->'))

    return _PLACE.sub(replacement, page)


def number(value: float) -> str:
    """Format a value with three significant digits, or as a whole number if it has more."""
    return f'{value:,.0f}' if abs(value) >= 100 else f'{value:.3g}'


def _amount(value: float, unit: str) -> str:
    return f'{number(value)} {unit}'.replace(' 1/s', '/s').strip()


def _value(row: Row | None) -> str:
    return MISSING if row is None else _amount(row['value'], row['unit'])


def _bare(row: Row | None, field: str = 'value') -> str:
    """Return a number of a row without its unit."""
    return MISSING if row is None else number(row[field])


def _table(head: Sequence[str], lines: Iterable[Sequence[str]]) -> str:
    return '\n'.join(f'| {" | ".join(line)} |' for line in (head, ['---'] * len(head), *lines))


def _caveats(results: Results, *parts: str) -> Iterator[str]:
    """Yield a warning for each part whose figures are unreliable."""
    for part in dict.fromkeys(parts):
        if caveats := results.caveats(part):
            yield f'**The figures of `{part}` are unreliable: {", ".join(caveats)}.**'


def _problems(results: Results) -> Iterator[str]:
    if problems := results.problems():
        yield '**This evaluation is incomplete:**'
        yield '\n'.join(f'- `{part}` {problem}.' for part, problem in problems.items())


def _figures(figures: Sequence[Figure], results: Results) -> Iterator[str]:
    def cell(row: Row | None) -> str:
        if row is None or 'peer' not in row:
            return _value(row)
        return f'{_value(row)} ({row["peer"]}: {_amount(row["peer_value"], row["unit"])})'

    yield _table(('figure', 'measured'), ((x.text, cell(results.row(x))) for x in figures))
    yield from _caveats(results, *(each.part for each in figures))


def _loss(results: Results) -> Iterator[str]:
    curves = results.curves('lossy_write')

    def cell(system: str, loss: float) -> str:
        ranks = '; '.join(_bare(curves[f'{system}, p{rank}'][loss]) for rank in (50, 95, 99))
        failed = curves[f'{system}, failed'][loss]
        return f'{ranks} ({_value(failed)} failed)' if failed['value'] else ranks

    losses = curves[f'{SYSTEMS[0]}, failed']
    yield _table(
        ('loss', *SYSTEMS), ([f'{loss} %', *(cell(x, loss) for x in SYSTEMS)] for loss in losses)
    )
    yield from _caveats(results, 'lossy_write')


def _fleet(results: Results) -> Iterator[str]:
    series = ('put, p95', 'traffic of the swarm', 'CPU of a robot')
    lines: dict[float, list[str]] = {}
    # The plot has the simulation of the small fleets too.
    for part, kind in (('fleet', 'processes'), ('fleet_simulated', 'simulated')):
        curves = results.curves(part)
        for robots in curves[series[0]]:
            cells = [_bare(curves[name].get(robots)) for name in series]
            lines.setdefault(robots, [f'{robots} {kind}', *cells])
    head = ('robots', 'put, p95 in ms', 'all traffic in kB/s', 'CPU per robot in % of a core')
    yield _table(head, lines.values())
    yield from _caveats(results, 'fleet', 'fleet_simulated')


def _recovery(results: Results) -> Iterator[str]:
    yield _table(
        ('event', 'median in s', 'longest in s'),
        (
            (f'{row["name"]}{kind}', _bare(row), number(max(row['samples'])))
            for part, kind in (('recovery', ''), ('recovery_simulated', ' (simulated)'))
            for row in results.rows(part)
        ),
    )
    yield from _caveats(results, 'recovery', 'recovery_simulated')


def _accuracy(results: Results) -> Iterator[str]:
    yield _table(
        ('reader', 'correct in %', '95 % interval'),
        (
            (row['name'], _bare(row), '{:.0f} to {:.0f}'.format(*row['interval']))
            for row in results.rows('accuracy')
        ),
    )
    yield from _caveats(results, 'accuracy')


def _throughput(results: Results) -> Iterator[str]:
    def cell(figure: Figure) -> str:
        row = results.row(figure)
        return f'{_bare(row)} ({_bare(row, "peer_value")})'

    lines = zip(FLEETS, map(cell, TASKS), map(cell, CONTACTS), strict=True)
    yield _table(('fleet', 'tasks done', 'contacts'), lines)
    yield from _caveats(results, 'throughput')


def _levels(results: Results) -> Iterator[str]:
    levels = ('fused', 'agreed', 'committed')
    curves = results.curves('levels')

    def cell(name: str, loss: float) -> str:
        return ', '.join(
            _value(curves[f'{name}, {each}'].get(loss)) for each in ('p50', 'p95', 'answered')
        )

    yield _table(
        ('loss', *(f'`{level}`: p50, p95, answered' for level in levels)),
        (
            [f'{loss} %{radio}', *(cell(level + radio, loss) for level in levels)]
            for radio in ('', ' like Wi-Fi')
            for loss in curves[f'fused{radio}, answered']
        ),
    )
    yield from _caveats(results, 'levels')


def _verdict(row: Row | None) -> tuple[str, str]:
    """Return the goal of a row, and whether it holds."""
    if row is None:
        return '', MISSING
    bound = 'at most' if row['better'] == 'lower' else 'at least'
    return f'{bound} {_amount(row["goal"], row["unit"])}', 'yes' if row['holds'] else '**no**'


def _goals(results: Results) -> Iterator[str]:
    rows = {each.text: results.row(each) for each in ABSOLUTE}
    rows |= {each['name']: each for each in results.rows('levels') if each['unit'] != 'times'}
    yield _table(
        ('figure', 'goal', 'holds'),
        ((text, *_verdict(x)) for text, x in rows.items() if x is None or x['goal'] is not None),
    )


def _ratios(results: Results) -> Iterator[str]:
    rows = {each.text: results.row(each) for each in RELATIVE}
    rows |= {x['name']: x for x in results.rows('levels') if x['unit'] == 'times' and x['goal']}
    yield _table(
        ('ratio', 'measured', 'goal', 'holds'),
        ((text, _value(row), *_verdict(row)) for text, row in rows.items()),
    )
    yield from _caveats(results, *(each.part for each in RELATIVE))


def _sources(results: Results) -> Iterator[str]:
    links = defaultdict(list)
    for part in PARTS:
        if circumstances := results.circumstances(part):
            links[circumstances].append(f'[{part}](data/{part}.json)')
    yield _table(('measured', 'parts'), ((text, ', '.join(x)) for text, x in links.items()))


_TABLES: dict[str, Callable[[Results], Iterator[str]]] = {
    'problems': _problems,
    'latency': partial(_figures, (*DECISIONS, *REQUESTS)),
    'loss': _loss,
    'fleet': _fleet,
    'recovery': _recovery,
    'cost': partial(_figures, COSTS),
    'accuracy': _accuracy,
    'throughput': _throughput,
    'log': partial(_figures, (*LATENCIES, *RATES)),
    'perception': partial(_figures, PERCEPTION),
    'levels': _levels,
    'goals': _goals,
    'ratios': _ratios,
    'sources': _sources,
}
