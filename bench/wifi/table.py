"""
Swarms with default settings on one 802.11n access point of ns-3, with live cameras.

A time lasts until the last robot knows the decision, and is infinite if one never does. The
decisions of three seeds are pooled. Every run ends with a stop, and no robot may lose its quorum or
be called dead. The `overload` cases have ten times the beliefs, and every belief changes.

ROWS selects cases, SEEDS sets the number of seeds, and RADIO=fast uses the package's own model.
"""

from __future__ import annotations

from dataclasses import dataclass
import os
from statistics import mean
from typing import Any

from swarm_testing.wifi.figures import nearest_rank

from bench.rows import row
from bench.wifi.library import built_library
from bench.wifi.runs import run_all

SEEDS = 3
STOP_GOAL_MS = 250


@dataclass(frozen=True, slots=True)
class Case:
    """
    One workload and its goals.

    :param options: the command line of `python -m bench.wifi`.
    :param goal_ms: goal for the p95 of the timed decisions; None lets them go unanswered.
    """

    title: str
    options: str
    goal_ms: float | None = None
    airtime_goal_percent: float | None = None


# The costly cases come first, so that all cores are busy until the end.
CASES = {
    'hundred': Case(
        '100 robots with keys, committed, 10 Hz, 1 decision/s',
        '--robots 100 --decisions 1 --seconds 20 --keys',
        goal_ms=150,
    ),
    'overload_hundred': Case(
        '100 robots, 10 changing committed subjects at 10 Hz',
        '--robots 100 --scenes 10 --changing --decisions 1 --seconds 4 --drain 2',
    ),
    'all_stop': Case(
        '100 robots with keys, 10 changing committed subjects, all asked to stop at once',
        '--robots 100 --scenes 10 --changing --decisions 1 --seconds 1 --drain 1 '
        '--stop-origins 100 --stop-timeout 5 --recovery 9 --keys',
    ),
    'outage': Case(
        '100 robots with keys and cameras, after an outage of 10 s',
        '--robots 100 --decisions 0 --seconds 1 --outage 10 --recovery 6 --keys',
    ),
    'idle': Case(
        '100 idle robots with keys',
        '--robots 100 --hz 0 --decisions 0 --warm 4 --seconds 4 --settled --keys',
        airtime_goal_percent=15,
    ),
    'fifty': Case(
        '50 robots with keys, committed, 10 Hz, 4 decisions/s',
        '--robots 50 --decisions 4 --seconds 8.5 --keys',
        goal_ms=80,
    ),
    'overload_committed': Case(
        '50 robots, 10 changing committed subjects at 10 Hz',
        '--robots 50 --scenes 10 --changing --decisions 4 --seconds 4',
    ),
    'overload_fused': Case(
        '20 robots, 10 changing fused subjects at 30 Hz',
        '--robots 20 --scene-level fused --hz 30 --scenes 10 --changing --decisions 4 --seconds 4',
    ),
    'fused': Case(
        '20 robots beside a fused subject at 30 Hz',
        '--robots 20 --scene-level fused --hz 30 --decisions 4 --seconds 8.5',
        goal_ms=100,
        airtime_goal_percent=30,
    ),
    'dissent': Case(
        '5 robots with keys beside a subject on which they are split among 1,000 labels',
        '--robots 5 --dissenters 2 --hz 30 --decisions 3 --seconds 8 --keys',
        goal_ms=100,
        airtime_goal_percent=25,
    ),
    'video': Case(
        '5 robots beside a video stream',
        '--robots 5 --video 36 --decisions 2 --seconds 17',
        goal_ms=100,
    ),
    'overload_video': Case(
        '5 robots beside a video stream, 10 changing committed subjects',
        '--robots 5 --video 36 --scenes 10 --changing --decisions 2 --seconds 10',
    ),
    'agreed': Case(
        '20 robots, one agreed decision',
        '--robots 20 --level agreed --hz 0 --decisions 1 --seconds 1 --drain 3',
        goal_ms=1000,
    ),
}


def rows() -> list[dict[str, Any]]:
    """Measure the cases that ROWS names, or all."""
    names = [name for name in os.environ.get('ROWS', '').split(',') if name] or list(CASES)
    if unknown := [name for name in names if name not in CASES]:
        raise ValueError(f'unknown ROWS {", ".join(unknown)}; choose from {", ".join(CASES)}')
    radio = os.environ.get('RADIO') or 'ns3'
    seeds = range(1, int(os.environ.get('SEEDS') or SEEDS) + 1)
    if radio == 'ns3':
        built_library()
    runs = {
        f'{name}-{radio}-{seed}': (f'{CASES[name].options} --stop --radio {radio} --seed {seed}')
        for name in names
        for seed in seeds
    }
    results = run_all('bench.wifi', {name: options.split() for name, options in runs.items()})
    return [
        each
        for name in names
        for each in case_rows(
            CASES[name], radio, [results[f'{name}-{radio}-{seed}'] for seed in seeds]
        )
    ]


def case_rows(case: Case, radio: str, runs: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the rows of one case, from the figures of its seeds."""

    def figure(name: str) -> list[float]:
        return [run[name] for run in runs]

    times_ms = [time_ms for run in runs for time_ms in run['decisions_ms']]
    figures = [
        (f'p50 of {len(times_ms)} decisions', nearest_rank(times_ms, 50), 'ms', None),
        (f'p95 of {len(times_ms)} decisions', nearest_rank(times_ms, 95), 'ms', case.goal_ms),
        ('unanswered', mean(figure('unanswered_percent')), '%', None),
        ('airtime', mean(figure('airtime_percent')), '%', case.airtime_goal_percent),
        ('packets', mean(figure('packets_per_s')), '1/s', None),
        ('stop at all robots, worst seed', max(figure('stop_ms')), 'ms', STOP_GOAL_MS),
    ]
    if '--outage' in case.options:
        figures.append(('all lists complete, worst seed', max(figure('complete_s')), 's', 5))
        figures.append(('called dead', sum(figure('dead')), 'times', 0))
    else:
        absences = sum(figure('dead') + figure('not_alive'))
        figures.append(('quorum losses', sum(figure('quorum_losses')), 'times', 0))
        figures.append(('called dead or not alive', absences, 'times', 0))
    if '--recovery' in case.options:
        figures.append(('no more suspicions, worst seed', max(figure('calm_s')), 's', 10))
    if scenes_ms := [time_ms for time_ms in figure('scene_p95_ms') if time_ms is not None]:
        figures.append(('p95 to follow the scene, worst seed', max(scenes_ms), 'ms', None))
    return [
        row(f'{radio}, {case.title}: {name}', measured, unit, goal=goal)
        for name, measured, unit, goal in figures
        if measured is not None
    ]
