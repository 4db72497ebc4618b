"""Draws the plots of the result pages from the stored results."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter

from bench.evaluation.page import number
from bench.evaluation.results import LATENCIES, RATES, ROOT, SYSTEMS, Results
from bench.lossy_write.writes import TIMEOUT_S

# Okabe and Ito's colours, which colour-blind readers can tell apart.
BLUE, ORANGE, GREEN, GREY = '#0072b2', '#e69f00', '#009e73', '#999999'
KINDS = (('processes', BLUE), ('simulated', ORANGE))


def draw_all(results: Results) -> None:
    """Write each plot, with the caveats of its parts."""
    for name, draw, size, parts in (
        ('docs/performance/loss', _loss, (11, 4), ('lossy_write',)),
        ('docs/performance/fleet', _fleet, (11, 3.5), ('fleet', 'fleet_simulated')),
        ('docs/performance/recovery', _recovery, (9, 4.4), ('recovery', 'recovery_simulated')),
        ('docs/performance/accuracy', _accuracy, (8, 3.2), ('accuracy',)),
        ('bench/results/peers', _peers, (11, 3.8), ('appends', 'raft_disk', 'raft_dds')),
        ('bench/results/levels', _levels, (11, 3.5), ('levels',)),
    ):
        figure = Figure(figsize=size, layout='constrained')
        if all(results.rows(part) for part in parts):
            draw(figure, results)
            notes = sorted({caveat for part in parts for caveat in results.caveats(part)})
        else:
            notes = [f'{part} was not measured' for part in parts if not results.rows(part)]
        if notes:
            figure.suptitle(', '.join(notes), color='firebrick')
        for axes in figure.axes:
            axes.spines[['top', 'right']].set_visible(False)
        figure.savefig(ROOT / f'{name}.png', dpi=90)


def _plain_ticks(axis: Any, subs: Sequence[int] = (1, 2, 5)) -> None:
    """Label a logarithmic axis with ordinary numbers."""
    axis.set_major_locator(LogLocator(subs=subs))
    axis.set_major_formatter(FuncFormatter(lambda value, _: number(value)))
    axis.set_minor_formatter(NullFormatter())


def _peers(figure: Figure, results: Results) -> None:
    titles = ('latency in ms, p50 (lower is better)', 'writes a second (higher is better)')
    for axes, figures, title in zip(figure.subplots(1, 2), (LATENCIES, RATES), titles, strict=True):
        for place, each in enumerate(figures):
            row = results.row(each)
            if row is None:
                continue
            bars = axes.barh(place - 0.2, row['value'], 0.38, color=BLUE)
            axes.bar_label(bars, [f'{number(row["value"])}  this package'], padding=3, fontsize=9)
            if 'peer' in row:
                bars = axes.barh(place + 0.2, row['peer_value'], 0.38, color=GREY)
                label = f'{number(row["peer_value"])}  {row["peer"]}'
                axes.bar_label(bars, [label], padding=3, fontsize=9)
        axes.set_yticks(range(len(figures)), [each.text.replace(': ', ':\n') for each in figures])
        axes.invert_yaxis()
        axes.margins(x=0.6)
        axes.locator_params(axis='x', nbins=4)
        axes.set_title(title)


def _plot(axes: Any, curve: dict[float, Any], *style: str, **options: Any) -> None:
    axes.plot(list(curve), [each['value'] for each in curve.values()], *style, **options)


def _loss(figure: Figure, results: Results) -> None:
    curves = results.curves('lossy_write')
    styles = (('o-', BLUE), ('s-', ORANGE), ('s--', GREEN), ('^:', GREY))
    for axes, rank in zip(figure.subplots(1, 3, sharey=True), (50, 95, 99), strict=True):
        for system, (style, color) in zip(SYSTEMS, styles, strict=True):
            curve = curves[f'{system}, p{rank}']
            losses = [f'{loss} %' for loss in curve]
            axes.plot(
                losses, [x['value'] for x in curve.values()], style, color=color, label=system
            )
        axes.axhline(1e3 * TIMEOUT_S, color='firebrick', linewidth=0.8, label='timeout')
        axes.set(yscale='log', xlabel='packet loss', title=f'write on a follower, p{rank}')
        _plain_ticks(axes.yaxis, subs=(1, 3))
        axes.grid(alpha=0.3)
    figure.axes[0].set_ylabel('ms (lower is better)')
    figure.axes[0].legend(loc=(0.03, 0.55))


def _fleet(figure: Figure, results: Results) -> None:
    real, simulated = results.curves('fleet'), results.curves('fleet_simulated')
    for axes, series in zip(
        figure.subplots(1, 3), ('put, p50', 'traffic of the swarm', 'CPU of a robot'), strict=True
    ):
        for curves, (kind, color) in zip((real, simulated), KINDS, strict=True):
            _plot(axes, curves[series], 'o-', color=color, label=kind)
        sizes = sorted({*real[series], *simulated[series]})
        axes.set(xscale='log', xlabel='robots', title=series)
        if series == 'traffic of the swarm':
            # On a linear axis, growth in proportion to the fleet would look exponential.
            axes.set_yscale('log')
            _plain_ticks(axes.yaxis)
        else:
            axes.set_ylim(0, axes.get_ylim()[1] * 1.05)
        axes.set_ylabel(next(iter(real[series].values()))['unit'])
        axes.set_xticks(sizes, map(str, sizes))
        axes.set_xticks([], minor=True)
        axes.grid(alpha=0.3)
    figure.axes[1].legend()


def _levels(figure: Figure, results: Results) -> None:
    curves = results.curves('levels')
    panels = {'p50': 'ms', 'p95': 'ms', 'answered': '% within 5 s'}
    for axes, (series, unit) in zip(figure.subplots(1, 3), panels.items(), strict=True):
        for level, style, color in (
            ('fused', 'o-', GREEN),
            ('agreed', 's--', ORANGE),
            ('committed', '^:', BLUE),
        ):
            _plot(axes, curves[f'{level}, {series}'], style, color=color, label=level)
            if wifi := curves[f'{level} like Wi-Fi, {series}']:
                _plot(axes, wifi, '*', color=color, markersize=11, label=f'{level}, like Wi-Fi')
        axes.set(xlabel='packet loss in %, simulated', ylabel=unit)
        axes.grid(alpha=0.3)
        if series == 'answered':
            axes.set(ylim=(0, 105), title='answered on all five robots')
            axes.legend()
        else:
            axes.set(yscale='log', title=f'belief to answer on all, {series}')
            _plain_ticks(axes.yaxis, subs=(1, 3))


def _recovery(figure: Figure, results: Results) -> None:
    axes = figure.subplots()
    for part, (kind, color) in zip(('recovery', 'recovery_simulated'), KINDS, strict=True):
        rows = results.rows(part)
        names, medians = [x['name'] for x in rows], [x['value'] for x in rows]
        axes.barh(names, medians, 0.6, color=color, alpha=0.6, label=f'{kind}, median')
        for row in rows:
            axes.plot(row['samples'], [row['name']] * len(row['samples']), '|', color='black')
    axes.invert_yaxis()
    axes.set_xlabel('seconds until a write succeeds (lines: single trials)')
    axes.grid(axis='x', alpha=0.3)
    axes.legend(loc='lower right')


def _accuracy(figure: Figure, results: Results) -> None:
    axes = figure.subplots()
    colors = {'swarm': BLUE, 'central computer': ORANGE}
    for row in results.rows('accuracy'):
        name, value, (low, high) = row['name'], row['value'], row['interval']
        # Rounding can put a bound on the wrong side of a share of exactly 100 %.
        error = [[max(0, value - low)], [max(0, high - value)]]
        axes.barh(name, value, xerr=error, color=colors.get(name, GREY), capsize=3)
        axes.text(1, name, f'{value:.1f} %', va='center', color='white', weight='bold')
    axes.invert_yaxis()
    axes.set(xlim=(0, 100), xlabel='signs read correctly in %, with 95 % confidence')
