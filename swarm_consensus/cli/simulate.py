"""Test the protocols: run random swarms with injected faults in virtual time."""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures.process import BrokenProcessPool
from functools import partial
import os
import sys
from typing import Any

from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.base.values import value
from swarm_consensus.simulation import report as storm_report
from swarm_consensus.simulation.adversary import arena
from swarm_consensus.simulation.adversary import report as agreed_report
from swarm_consensus.simulation.cameras import report as cameras_report
from swarm_consensus.simulation.cameras import run as cameras_run
from swarm_consensus.simulation.failures import failure_text
from swarm_consensus.simulation.lost_disks import report as disks_report
from swarm_consensus.simulation.lost_disks import run as disks_run
from swarm_consensus.simulation.soak import (
    SeedOutcome,
    agreed_outcome_of,
    cameras_outcome_of,
    disks_outcome_of,
    outcome_of,
    soak,
    zones_outcome_of,
)
from swarm_consensus.simulation.storm import run_seed
from swarm_consensus.simulation.zones import run as zones_run

GROUP = 'develop'
MANUAL = 'development.md#simulation'

TRACE_LINES_MAX = 10_000_000


@value
class _Kind:
    """A kind of simulation: the functions that run a seed and report on it."""

    run_seed: Callable[..., tuple[Any, Exception | None, Any]]
    outcome_of: Callable[..., SeedOutcome]
    description: Callable[[Any], str]
    command: Callable[..., str]
    failure_heading: Callable[..., str] = lambda seed, **options: ''

    def having(self, **options: bool) -> _Kind:
        """Return the same simulation with options that all its functions of a seed take."""
        return _Kind(
            partial(self.run_seed, **options),
            partial(self.outcome_of, **options),
            self.description,
            partial(self.command, **options),
            partial(self.failure_heading, **options),
        )


_STORM = _Kind(run_seed, outcome_of, storm_report.description, storm_report.command)
_AGREED = _Kind(arena.run_seed, agreed_outcome_of, agreed_report.description, agreed_report.command)
_CAMERAS = _Kind(
    cameras_run.run_seed,
    cameras_outcome_of,
    cameras_report.description,
    cameras_report.command,
    cameras_report.failure_heading,
)
_DISKS = _Kind(disks_run.run_seed, disks_outcome_of, disks_report.description, disks_report.command)
_ZONES = _Kind(zones_run.run_seed, zones_outcome_of, disks_report.description, zones_run.command)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        '--agreed', action='store_true', help='test the leaderless agreement instead of the log'
    )
    parser.add_argument(
        '--cameras', action='store_true', help='test decisions on live cameras, at all levels'
    )
    parser.add_argument(
        '--smallest-file',
        action='store_true',
        help='with --cameras: use a file without policy keys, and robots that hang',
    )
    parser.add_argument(
        '--disks', action='store_true', help='test emptied disks, and robots that never start'
    )
    parser.add_argument(
        '--zones', action='store_true', help='test zones, with moving robots and poor poses'
    )
    parser.add_argument(
        '--wifi', action='store_true', help='use a radio with loss bursts, long delays and roaming'
    )
    parser.add_argument('--seed', type=int, help='run only this seed; the run is reproducible')
    parser.add_argument('--trace', action='store_true', help='with --seed: print every event')
    parser.add_argument(
        '--seeds', type=int, default=300, help='number of seeds to run (default: 300)'
    )
    parser.add_argument('--base', type=int, default=1, help='first seed (default: 1)')
    parser.add_argument(
        '--jobs',
        type=int,
        default=os.cpu_count() or 1,
        help='number of processes (default: one per core)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    kind = _AGREED if arguments.agreed else _STORM
    if arguments.cameras:
        if arguments.agreed or arguments.wifi:
            print('--cameras cannot be combined with --agreed or --wifi', file=sys.stderr)
            return 2
        kind = _CAMERAS.having(smallest=arguments.smallest_file)
    elif arguments.smallest_file:
        print('--smallest-file needs --cameras', file=sys.stderr)
        return 2
    if arguments.disks:
        if arguments.agreed or arguments.wifi or arguments.cameras:
            print('--disks cannot be combined with --agreed, --cameras or --wifi', file=sys.stderr)
            return 2
        kind = _DISKS
    if arguments.zones:
        if kind is not _STORM or arguments.wifi:
            print('--zones cannot be combined with another kind of simulation', file=sys.stderr)
            return 2
        kind = _ZONES
    if arguments.wifi:
        kind = kind.having(wifi=True)
    if arguments.seed is None:
        return _many(kind, arguments.base, arguments.seeds, arguments.jobs)
    report, error, trace = kind.run_seed(arguments.seed, TRACE_LINES_MAX if arguments.trace else 0)
    if trace.lines:
        print('\n'.join(trace.lines))
    if report is not None:
        print(kind.description(report))
        return 0
    assert error is not None  # a run yields either a report or an error
    if arguments.trace:
        print(f'{type(error).__name__}: {error}', file=sys.stderr)
    else:
        failure = failure_text(arguments.seed, error, kind.run_seed, kind.command(arguments.seed))
        print(kind.failure_heading(arguments.seed) + failure, file=sys.stderr)
    return 1


def _many(kind: _Kind, first: int, count: int, jobs: int) -> int:
    """Run many seeds with a progress bar and return the exit code."""
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeRemainingColumn

    failed: list[SeedOutcome] = []
    totals: Counter[str] = Counter()
    done = 0
    console = live_console(sys.stderr)
    try:
        with (
            soak(first, count, jobs, kind.outcome_of) as outcomes,
            Progress(
                'seeds', BarColumn(), MofNCompleteColumn(), TimeRemainingColumn(), console=console
            ) as progress,
        ):
            task = progress.add_task('seeds', total=count)
            for outcome in outcomes:
                done += 1
                progress.advance(task)
                totals.update(outcome.totals)
                if outcome.error:
                    failed.append(outcome)
                    # Print failures immediately, while the other seeds are still running.
                    text = f'seed {outcome.seed}: {outcome.error[:400]}'
                    progress.console.print(text, markup=False, highlight=False)
    except BrokenProcessPool:
        print(
            f'{count - done} seeds were not run: one of the processes was killed, perhaps because '
            'memory was short. Try fewer: --jobs 1',
            file=sys.stderr,
        )
    print(f'{done} seeds from {first}: {len(failed)} failed; {_listed(totals.items())}')
    for outcome in sorted(failed, key=lambda outcome: outcome.seed):
        print(f'replay: {kind.command(outcome.seed)}')
    return 1 if failed or done < count else 0


def _listed(totals: Iterable[tuple[str, int]]) -> str:
    return ', '.join(f'{total} {name}' for name, total in totals)
