"""
Checks that a refactoring preserves behaviour by comparing digests of simulated runs.

    PYTHONPATH=test/support .venv/bin/python -m swarm_testing.behaviour build/before --seeds 200

The first call writes the digests to the file, later ones compare with it. A digest covers every
frame, write and output with its time and robot, but not the names of Python classes and fields.
`fleet_digests.py` has the runs of whole fleets.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
import multiprocessing
from pathlib import Path
import re
import sys

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.simulation import storm
from swarm_consensus.simulation.trace import Trace
from swarm_testing import fleet_digests, mission_storm
from swarm_testing.simulations.allocation import storm as task_storm

# A task or mission run takes as long as twenty Raft log runs.
SELDOM = 40
TASKS_TROUBLED_NS = 5 * SECOND
_PYTHON_NAME = re.compile(r'\b[A-Za-z_]\w*(?=\()|(?<=<)\w+(?=\.)|(?<=[( ])[a-z_]\w*=')


class _NamelessTrace(Trace):
    def _take(self, now_ns: int, robot: str, verb: str, what: object) -> None:
        super()._take(now_ns, robot, _PYTHON_NAME.sub('', f'{verb}{what!r}'), '')


class _FleetTrace(_NamelessTrace):
    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Skip the outputs: those for the planner hold objects without a stable text."""


def _log(seed: int, trace: Trace) -> None:
    storm.Storm(seed, trace).run()


def _tasks(seed: int, trace: Trace) -> None:
    run = task_storm.Storm(seed, TASKS_TROUBLED_NS)
    run.world.observer = trace
    run.run()


def _missions(seed: int, trace: Trace) -> None:
    mission_storm.storm(seed, 3, trace).swarm.run(5)


KINDS: dict[str, Callable[[int, Trace], None]] = {
    'log': _log,
    'missions': _missions,
    'tasks': _tasks,
}


def fleet_digest(name: str) -> str:
    """Return a line with the digest of one run of a fleet."""
    trace = _FleetTrace()
    fleet_digests.RUNS[name](trace)
    return f'fleet {name} {trace.digest}'


def digest(kind: str, seed: int) -> str:
    """Return a line with the digest of one seed, and the error type if it failed."""
    trace = _NamelessTrace()
    try:
        KINDS[kind](seed, trace)
    except Exception as error:  # noqa: BLE001 - a seed that fails has to fail alike
        return f'{kind} {seed} {trace.digest} {type(error).__name__}'
    return f'{kind} {seed} {trace.digest}'


def main() -> int:
    """Write the digests, or compare them with the saved ones."""
    parser = argparse.ArgumentParser(description=__doc__.split('\n\n')[0])
    parser.add_argument('file', type=Path)
    parser.add_argument('--seeds', type=int, default=40)
    fleets = list(fleet_digests.RUNS)
    parser.add_argument('--fleets', nargs='*', choices=fleets, default=fleets)
    parser.add_argument('--jobs', type=int, default=2)
    arguments = parser.parse_args()
    seeds = range(1, arguments.seeds + 1)
    runs = [(kind, seed) for seed in seeds[::SELDOM] for kind in ('tasks', 'missions')]
    runs += [('log', seed) for seed in seeds]
    with multiprocessing.get_context('spawn').Pool(arguments.jobs) as pool:
        found = pool.starmap(digest, runs, chunksize=1)
        found += pool.map(fleet_digest, arguments.fleets, chunksize=1)
    if not arguments.file.exists():
        arguments.file.write_text('\n'.join(found) + '\n')
        print(f'wrote the digests of {len(found)} runs')
        return 0
    before = set(arguments.file.read_text().splitlines())
    other = [line for line in found if line not in before]
    print('\n'.join([*other, f'{len(found) - len(other)} of {len(found)} runs are the same']))
    return 1 if other else 0


if __name__ == '__main__':
    sys.exit(main())
