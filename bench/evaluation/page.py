"""Writes the text of docs/performance.md from the stored results."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
import textwrap

from bench.evaluation.results import ABSOLUTE, BESIDE_PEERS, PARTS, RELATIVE, Results, Row

# The page is written by hand between these headings.
BY_HAND, GOALS = '## Longer benchmarks\n', '## Goals\n'
MISSING = '**not measured**'
WIFI = '[like Wi-Fi](simulation.md#a-radio-like-wi-fi)'
WIDTH = 120
# How the figures of ABSOLUTE are measured.
METHODS = (
    """**Decision.** Each robot gets a belief, and all publish the `committed` decision.""",
    """**Demo.** Each seed has 200 signs. An unclear sign misses the policy's confidence, and always
    waits for the 0.5 s deadline.""",
    """**Object.** The time runs from the confirming image, without inference, until all robots have
    the object. A round has 147 objects, detected at 10 Hz.""",
    """**Memory.** The proportional set size that `swarm up` with a small classifier would have
    alone on its computer.""",
    """**Disk.** The pages dirtied in 90 s of decisions, puts and tasks, without the file system's
    journal and the device's write amplification.""",
)


def rewritten(page: str, results: Results) -> str:
    """Return the page with its generated parts replaced."""
    for heading in (BY_HAND, GOALS):
        if heading not in page:
            raise ValueError(f'the page lacks the heading {heading.strip()!r}')
    sections = (_head, _peers, _cost, _fleet, _levels, _recovery, _accuracy)
    blocks = [block for section in sections for block in section(results)]
    blocks += [page[page.index(BY_HAND) : page.index(GOALS)].rstrip(), *_goals(results)]
    return '\n\n'.join(block for block in blocks if block) + '\n'


def number(value: float) -> str:
    """Format a value with three significant digits, or as a whole number if it has more."""
    return f'{value:,.0f}' if abs(value) >= 100 else f'{value:.3g}'


def _amount(value: float, unit: str) -> str:
    return f'{number(value)} {unit}'.replace(' 1/s', '/s').strip()


def _text(text: str, indent: str = '') -> str:
    """Return a paragraph, wrapped."""
    words = ' '.join(text.split())
    return textwrap.fill(
        words, WIDTH, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )


def _list(items: Iterable[str]) -> str:
    return '\n'.join(_text(f'- {each}', indent='  ') for each in items)


def _table(head: Sequence[str], lines: Iterable[Sequence[str]]) -> str:
    return '\n'.join(f'| {" | ".join(line)} |' for line in (head, ['---'] * len(head), *lines))


def _sources(results: Results) -> str:
    """Return when and where the parts were measured, with links to their data."""
    groups = defaultdict(list)
    for part in PARTS:
        if circumstances := results.circumstances(part):
            groups[circumstances].append(f'[{part}](performance/{part}.json)')
    return _text(' '.join(f'Data of {", ".join(links)}: {text}.' for text, links in groups.items()))


def _caveats(results: Results, parts: Iterable[str]) -> str:
    """Return a warning for each part whose times are unreliable."""
    return '\n'.join(
        f'**The times of `{part}` are unreliable: {", ".join(caveats)}.**'
        for part in dict.fromkeys(parts)
        if (caveats := results.caveats(part))
    )


def _head(results: Results) -> Iterator[str]:
    yield '# Performance'
    yield _text("""
        [`make evaluation`](development.md#benchmarks) measures these figures. All robots and
        compared programs share one machine, and use loopback or a simulated radio. Nothing was
        measured on Wi-Fi or on a robot's own computer.""")
    if problems := results.problems():
        yield '**This evaluation is incomplete:**'
        yield '\n'.join(f'- `{part}` {problem}.' for part, problem in problems.items())


def _value(row: Row | None) -> str:
    return MISSING if row is None else _amount(row['value'], row['unit'])


def _peer(row: Row | None) -> str:
    if row is None or 'peer' not in row:
        return ''
    return f'{row["peer"]}: {_amount(row["peer_value"], row["unit"])}'


def _peers(results: Results) -> Iterator[str]:
    rows = {each.text: results.row(each) for each in BESIDE_PEERS}
    yield '## Beside etcd and PySyncObj'
    yield _table(
        ('figure', 'this package', 'peer'),
        ((text, _value(row), _peer(row)) for text, row in rows.items()),
    )
    yield '![Latency and throughput beside etcd and PySyncObj](performance/peers.png)'
    yield _text("""
        Values have 100 bytes, and latencies are p50. Each figure is the median of three rounds,
        with the peer in the same run. Program and log use three real processes.""")
    methods = (
        """A **program** asks the leader from asyncio, with `SwarmClient` or the library aetcd.
        etcd is [faster](#goals) with a hand-built gRPC client, which costs almost nothing.""",
        """The **log** rows favour this package over etcd: its load starts inside the leader, while
        etcd is called by the hand-built client. PySyncObj is also loaded inside its leader, in its
        better batching mode.""",
        """An **append** is on two robots' disks. Redis has a replica, syncs each write, and is
        asked with `WAIT`.""",
    )
    yield _list(methods)
    yield _caveats(results, (each.part for each in BESIDE_PEERS))


def _cost(results: Results) -> Iterator[str]:
    def cell(row: Row | None) -> str:
        return f'{_value(row)} ({peer})' if (peer := _peer(row)) else _value(row)

    yield '## Latency and cost'
    yield _table(('figure', 'measured'), ((x.text, cell(results.row(x))) for x in ABSOLUTE))
    yield 'Robots are real processes, and figures are medians of three rounds or seeds.'
    yield _list(METHODS)
    yield _caveats(results, (each.part for each in ABSOLUTE))


def _verdict(row: Row | None) -> tuple[str, str]:
    """Return the goal of a row, and whether it holds."""
    if row is None:
        return '', MISSING
    bound = 'at most' if row['better'] == 'lower' else 'at least'
    return f'{bound} {_amount(row["goal"], row["unit"])}', 'yes' if row['holds'] else '**no**'


def _goals(results: Results) -> Iterator[str]:
    above = {each.text: results.row(each) for each in (*BESIDE_PEERS, *ABSOLUTE)}
    ratios = {each.text: results.row(each) for each in RELATIVE}
    yield GOALS.strip()
    yield _text("""
        These are the project's own targets for the figures above. Those of the "log" rows are
        multiples of the peer's value, and that of `consensus_node` is 1.25 times a bare node.""")
    yield _table(
        ('figure', 'goal', 'holds'),
        ((text, *_verdict(x)) for text, x in above.items() if x is None or x['goal'] is not None),
    )
    yield _text("""
        Ratios to etcd are medians of per-round ratios. The ping-pong is a round trip between two
        rclpy processes.""")
    yield _table(
        ('ratio', 'measured', 'goal', 'holds'),
        ((text, _value(row), *_verdict(row)) for text, row in ratios.items()),
    )
    yield _caveats(results, (each.part for each in RELATIVE))
    if lossy := [x for x in results.rows('levels') if x['goal'] is not None]:
        yield _table(
            ('five simulated robots', 'measured', 'goal', 'holds'),
            ((x['name'], _value(x), *_verdict(x)) for x in lossy),
        )
    yield _sources(results)


def _curve_lines(results: Results, part: str, series: Sequence[str]) -> dict[float, list[str]]:
    """Return the cells of the series, by x."""
    curves = results.curves(part)
    xs = sorted({x for curve in curves.values() for x in curve})
    return {x: [_value(curves[name].get(x)) for name in series] for x in xs}


def _fleet(results: Results) -> Iterator[str]:
    series = ('put, p50', 'put, p95', 'traffic of the swarm', 'CPU of a robot')
    yield '## Fleet size'
    yield '![Latency, traffic and CPU time against the number of robots](performance/fleet.png)'
    yield _table(
        ('robots', *series),
        (
            [f'{robots} {kind}', *cells]
            for part, kind in (('fleet', 'real'), ('fleet_simulated', 'simulated'))
            for robots, cells in _curve_lines(results, part, series).items()
        ),
    )
    yield _text("""
        A program puts 100 bytes at the leader at 10 Hz for 12 s. At most five robots vote. **Real**
        robots are `swarm up` processes; the kernel counts their traffic with headers, DDS discovery
        and the program's packets. **Simulated** robots run the same protocols in one process, on a
        shared 20 Mbit/s radio with 0.25 to 1 ms delay. Their figures omit DDS, and their latency
        omits computing and the disk.""")
    yield _caveats(results, ('fleet', 'fleet_simulated'))


def _levels(results: Results) -> Iterator[str]:
    levels = ('fused', 'agreed', 'committed')
    curves = results.curves('levels')

    def cell(name: str, loss: float) -> str:
        return ', '.join(
            _value(curves[f'{name}, {each}'].get(loss)) for each in ('p50', 'p95', 'answered')
        )

    yield '## The three levels against loss'
    yield '![Time to a decision and share of answers against packet loss](performance/levels.png)'
    yield _table(
        ('loss', *(f'`{level}`: p50, p95, answered' for level in levels)),
        (
            [f'{loss} %{label}', *(cell(level + radio, loss) for level in levels)]
            for radio, label in (('', ''), (' like Wi-Fi', f', {WIFI}, without roaming'))
            for loss in curves[f'fused{radio}, answered']
        ),
    )
    yield _text("""
        Five **simulated** robots on that radio each get a belief about a new subject at 4 Hz, for
        60 subjects and three seeds, with the default policy and no keys. A subject is answered, and
        timed, when all five have an answer within 5 s. The levels
        [promise different things](choosing.md#levels).""")
    yield _caveats(results, ('levels',))


def _recovery(results: Results) -> Iterator[str]:
    yield '## Recovery'
    yield '![Time until a write succeeds after each fault](performance/recovery.png)'
    yield _table(
        ('event', 'robots', 'median', 'longest', 'trials'),
        (
            (x['name'], kind, _value(x), _amount(max(x['samples']), 's'), str(len(x['samples'])))
            for part, kind in (('recovery', 'real'), ('recovery_simulated', 'simulated'))
            for x in results.rows(part)
        ),
    )
    yield _text("""
        After the event, a follower among five default robots gets a write every 50 ms until one
        succeeds. Real robots also handle up to 50 proposals a second, and must lose no acknowledged
        one. Their starts include Python's imports and DDS discovery. Simulated splits and outages
        last 10 s.""")
    yield _caveats(results, ('recovery', 'recovery_simulated'))


def _accuracy(results: Results) -> Iterator[str]:
    yield '## Accuracy'
    yield '![Accuracy of single robots, a central computer and the swarm](performance/accuracy.png)'
    yield _table(
        ('reader', 'right', '95 % confidence', 'signs'),
        (
            (x['name'], _value(x), '{:.0f} to {:.0f} %'.format(*x['interval']), str(x['signs']))
            for x in results.rows('accuracy')
        ),
    )
    yield _text("""
        The scenario of `make demo`: five real robots read held-out handwritten digits, each
        through a different simulated poor camera. The leader is killed half-way, and misses the
        signs until it is back. The central computer fuses the beliefs of all running robots.""")
    yield _caveats(results, ('accuracy',))
