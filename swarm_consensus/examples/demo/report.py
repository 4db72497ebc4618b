"""Final report of the demo: a short table and a PNG plot."""

from __future__ import annotations

from pathlib import Path
from statistics import fmean

import numpy as np
from rich.table import Table

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.examples.demo.score import share, wilson
from swarm_consensus.examples.demo.show import SLOW_S, DemoOutcome
from swarm_consensus.examples.demo.views import view_of

CAVEAT = (
    'Here each camera has its own noise, which fusion removes. Robots that share their '
    'mistakes gain only a few points: see docs/performance.md.'
)


def rows(outcome: DemoOutcome) -> list[tuple[str, str, str]]:
    """Return (name, value, remark) for each row of the summary table."""
    score = outcome.score
    result = []
    for index, robot in enumerate(score.robots):
        counts = score.robot(robot)
        result.append((f'{robot} alone', f'{share(counts):.1%}', view_of(index).describe()))
    right, shown = score.swarm
    gap = share(score.swarm) - share(score.central)
    result.append(('central fusion', f'{share(score.central):.1%}', 'of the same evidence'))
    result.append(
        ('the swarm', f'{share(score.swarm):.1%}', f'{right} of {shown}; {gap:+.1%} to central')
    )
    if score.confidences:
        correct, decided = score.confident
        stated = format_confidence_percent(fmean(score.confidences))
        remark = f'{correct} of {decided}; mean confidence {stated}'
        result.append(('DECIDED is right', f'{share(score.confident):.1%}', remark))
    latencies = np.asarray(score.latencies) * 1e3
    if len(latencies):
        result.append(
            (
                'sign to decision',
                f'{np.percentile(latencies, 50):.0f} ms',
                f'p99 {np.percentile(latencies, 99):.0f} ms with the kill, on all robots',
            )
        )
    if outcome.killed is not None:
        back = 'not back' if outcome.returned is None else f'back at sign {outcome.returned[0]}'
        result.append(
            (
                'leader killed',
                f'{outcome.failover:.2f} s',
                f'longest decision after it; {outcome.killed[1]} at sign {outcome.killed[0]}, '
                f'{back}',
            )
        )
        slow = f'decisions over {SLOW_S * 1e3:.0f} ms after the kill'
        result.append(('slow decisions', str(outcome.slow_after_kill), slow))
    if (live := outcome.live) is not None and not live.faults:
        # The first sign is not a change, and includes the start of the nodes.
        longest_s = max(live.followed_s[1:])
        result.append(('live sign changed', f'{longest_s:.2f} s', 'longest time to follow it'))
        result.append(('lenses covered', f'{live.expired_s:.2f} s', 'until the decision expired'))
    result.append(('log', f'{len(outcome.log)} decisions', f'digest {outcome.digest}'))
    return result


def table(outcome: DemoOutcome) -> Table:
    """Return the summary table."""
    result = Table(title='Results', title_justify='left', caption=CAVEAT, caption_justify='left')
    for name, justify in (('', 'left'), ('', 'right'), ('', 'left')):
        result.add_column(name, justify=justify)  # type: ignore[arg-type]
    result.show_header = False
    for line in rows(outcome):
        result.add_row(*line)
    return result


def plot(outcome: DemoOutcome, path: Path) -> None:
    """
    Draw accuracies with their confidence intervals, and the latency of each sign.

    :param path: path of the PNG file.
    """
    import matplotlib

    matplotlib.use('Agg')
    from matplotlib import pyplot

    score = outcome.score
    names = [*score.robots, 'central', 'swarm']
    counts = [score.robot(robot) for robot in score.robots] + [score.central, score.swarm]
    figure, (left, right) = pyplot.subplots(1, 2, figsize=(11, 4.2))
    values = np.array([share(c) for c in counts])
    bounds = np.array([wilson(c) for c in counts])
    # Rounding can put a bound on the wrong side of a share of exactly 0 or 1.
    errors = np.stack([values - bounds[:, 0], bounds[:, 1] - values]).clip(min=0.0)
    colors = ['#8da0cb'] * len(score.robots) + ['#a6a6a6', '#1b9e77']
    left.bar(names, values * 100, yerr=errors * 100, color=colors, capsize=3)
    left.set_ylim(0, 100)
    left.set_ylabel('right, % (bars: 95 % confidence)')
    left.set_title('Who reads the signs')
    left.tick_params(axis='x', rotation=30)
    decided = [sign for sign in score.signs if sign.decided]
    right.semilogy([s.number for s in decided], [s.latency * 1e3 for s in decided], '.', ms=4)
    right.axhline(100, color='#d95f02', lw=0.8, ls=':', label='100 ms')
    for event, text, color in (
        (outcome.killed, 'leader killed -9', '#d62728'),
        (outcome.returned, 'back', '#2ca02c'),
    ):
        if event is not None:
            right.axvline(event[0] - 0.5, color=color, lw=1.2, label=f'{text}: {event[1]}')
    right.set_xlabel('sign')
    right.set_ylabel('sign shown to decision on all robots, ms')
    right.set_title('How long it took')
    right.set_ylim(top=right.get_ylim()[1] * 4)  # room for the legend
    right.legend(fontsize=8, loc='upper left')
    figure.tight_layout()
    figure.savefig(path, dpi=120)
    pyplot.close(figure)
