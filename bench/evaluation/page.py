"""Writes the text of docs/performance.md from the stored results."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
import textwrap

from bench.evaluation.results import ABSOLUTE, GOALS, LATENCIES, PARTS, RATES, Figure, Results, Row

# The page is written by hand from this heading on.
BY_HAND = '## Longer benchmarks\n'
MISSING = '**not measured**'
WIDTH = 120
# How the figures of the goals are measured.
METHODS = (
    """**Key-value store.** An asyncio program asks the leader of three robots, or of three etcd
    members; median of three rounds. aetcd is an ordinary client library. The hand-built client
    costs almost nothing, and shows what the server can do.""",
    """**Append.** Two robots have the 100 bytes on disk. Redis Streams has a replica, syncs each
    write, and is asked with `WAIT`. Median of three rounds.""",
    """**Decision.** Each robot gets a belief, and all publish the `committed` decision; median of
    three rounds. The ping-pong is a round trip between two rclpy processes.""",
    """**Demo.** 200 signs; median of three seeds. An unclear sign misses the policy's confidence,
    and waits for its deadline of 0.5 s whether or not a robot has died.""",
    """**Object.** Detections arrive at 10 Hz, without the model's time. Median of three
    rounds, each with 147 objects.""",
    """**Memory.** A whole robot is `swarm up` with a small classifier. The figure is the
    proportional set size that it would have alone on its computer. Median of three rounds.""",
    """**Disk.** The kernel counts the pages that the process dirties for decisions, puts and tasks.
    That omits the journal of the file system and the write amplification of the device. Median of
    three rounds of 90 s.""",
)


def rewritten(page: str, results: Results) -> str:
    """Return the page with its generated part replaced."""
    if BY_HAND not in page:
        raise ValueError(f'the page lacks the heading {BY_HAND.strip()!r}')
    sections = (_head, _goals, _peers, _fleet, _levels, _recovery, _accuracy)
    blocks = [block for section in sections for block in section(results) if block]
    return '\n\n'.join([*blocks, page[page.index(BY_HAND) :]])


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


def _table(head: Sequence[str], lines: Iterable[Sequence[str]]) -> str:
    return '\n'.join(f'| {" | ".join(line)} |' for line in (head, ['---'] * len(head), *lines))


def _sources(results: Results, parts: Iterable[str]) -> str:
    """Return when and where the parts were measured, with links to their data."""
    groups = defaultdict(list)
    for part in dict.fromkeys(parts):
        if circumstances := results.circumstances(part):
            caveats = ''.join(f', **{each}**' for each in results.caveats(part))
            groups[circumstances + caveats].append(f'[{part}](performance/{part}.json)')
    return _text(' '.join(f'Data of {", ".join(links)}: {text}.' for text, links in groups.items()))


def _head(results: Results) -> Iterator[str]:
    yield '# Performance'
    yield _text("""
        [`make evaluation`](development.md#benchmarks) writes this page, down to
        [Longer benchmarks](#longer-benchmarks). All robots and all compared programs share one
        machine, and talk over loopback or a simulated radio. Nothing was measured on Wi-Fi or on a
        robot's own computer. A `+` after a commit means that files differed from it.""")
    if doubtful := [part for part in PARTS if results.caveats(part)]:
        yield _text(f"""
            **{len(doubtful)} of {len(PARTS)} parts had a short run or a busy machine, so their
            times are unreliable.** They are marked below. A short run has one round, and so fewer
            samples than its method says.""")
    if problems := results.problems():
        yield '**This evaluation is incomplete:**'
        yield '\n'.join(f'- `{part}` {problem}.' for part, problem in problems.items())


def _value(row: Row | None) -> str:
    if row is None:
        return MISSING
    text = _amount(row['value'], row['unit'])
    if 'peer' in row:
        peer = _amount(row['peer_value'], row['unit'])
        text += f', {number(row["ratio"])} times the {peer} of {row["peer"]}'
    return text


def _judged(results: Results, figure: Figure) -> list[str]:
    row = results.row(figure)
    if row is None or row['goal'] is None:
        return [figure.text, _value(row), '', '']
    bound = 'at most' if row['better'] == 'lower' else 'at least'
    goal = f'{bound} {_amount(row["goal"], row["unit"])}'
    return [figure.text, _value(row), goal, 'yes' if row['holds'] else '**no**']


def _judged_table(results: Results, figures: Iterable[Figure]) -> str:
    head = ('figure', 'measured', 'goal', 'holds')
    return _table(head, (_judged(results, each) for each in figures))


def _goals(results: Results) -> Iterator[str]:
    yield '## Goals'
    yield _judged_table(results, GOALS)
    yield 'Absolute values of the same runs:'
    yield _judged_table(results, ABSOLUTE)
    yield 'All robots are real processes. Both sides of a ratio are measured in the same run.'
    yield '\n'.join(_text(f'- {each}', indent='  ') for each in METHODS)
    yield _sources(results, (each.part for each in GOALS))


def _peers(results: Results) -> Iterator[str]:
    yield '## Beside etcd and PySyncObj'
    yield '![Latency and throughput beside etcd and PySyncObj](performance/peers.png)'
    figures = (*LATENCIES, *RATES)
    yield _judged_table(results, figures)
    yield _text("""
        Each cluster has three real processes, and values have 100 bytes. Latencies are p50, and
        each figure is the median of three rounds. The goals of the "log" rows are multiples of the
        peer's value. A "program" uses `SwarmClient` or aetcd. The "log" rows favour this package
        over etcd: its load starts inside the leader's process, while etcd is called over gRPC by
        the hand-built client. The load of PySyncObj starts inside its leader too, and the better
        of its two batching modes counts.""")
    yield _sources(results, (each.part for each in figures))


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
        A program puts 100 bytes at the leader ten times a second, for 12 s. At most five robots
        vote. **Real** robots are processes of `swarm up` that share the cores and the disk. The
        kernel counts their packets with headers, including DDS discovery and the program's own.
        **Simulated** robots run the same protocols in one process, on a shared radio of 20 Mbit/s
        with a delay of 0.25 to 1 ms. Their latency omits all computing and the disk, and their
        traffic and CPU time omit DDS.""")
    yield _sources(results, ('fleet', 'fleet_simulated'))


def _levels(results: Results) -> Iterator[str]:
    levels = ('fused', 'agreed', 'committed')
    cells = [
        _curve_lines(results, 'levels', [f'{level}, {each}' for each in ('p50', 'p95', 'answered')])
        for level in levels
    ]
    yield '## The three levels against loss'
    yield '![Time to a decision and share of answers against packet loss](performance/levels.png)'
    yield _table(
        ('loss', *(f'`{level}`: p50, p95, answered' for level in levels)),
        ([f'{loss} %', *(', '.join(each[loss]) for each in cells)] for loss in cells[0]),
    )
    yield _text("""
        Five **simulated** robots on the same radio each get one belief about a new subject, four
        times a second; 60 subjects for each of three seeds. The policy is the default, without
        keys. A subject is answered if all five robots have an answer within 5 s. The times are
        those of the answered subjects, until the last robot's first answer. The levels
        [promise different things](choosing.md#levels).""")
    yield _sources(results, ('levels',))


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
        Five robots have default settings. From the event on, a follower gets a new write every
        50 ms, and the time runs until one succeeds. Real robots are under a load of up to 50
        proposals a second, of which no acknowledged one may be lost. Their starts include Python's
        imports and DDS discovery. Simulated splits and outages last 10 s.""")
    yield _sources(results, ('recovery', 'recovery_simulated'))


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
    yield _sources(results, ('accuracy',))
