"""Soak test runner that runs many seeds in parallel."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, as_completed
from contextlib import contextmanager
from dataclasses import field
from functools import partial
import multiprocessing

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.values import value
from swarm_consensus.simulation.adversary import arena
from swarm_consensus.simulation.cameras.run import CameraRun
from swarm_consensus.simulation.lost_disks.run import DiskRun
from swarm_consensus.simulation.plan import draw
from swarm_consensus.simulation.storm import Storm
from swarm_consensus.simulation.zones.run import ZoneRun

# Seeds per worker task, to amortize the dispatch overhead.
CHUNK = 8


@value
class SeedOutcome:
    """
    The result of one seed.

    :param error: the failure message; '' on success.
    :param totals: named counters to sum over all seeds.
    """

    seed: int
    error: str
    totals: dict[str, int] = field(default_factory=dict)


def outcome_of(seed: int, wifi: bool = False) -> SeedOutcome:
    """Run a seed of the storm."""
    try:
        report = Storm(seed, plan=draw(seed, wifi)).run()
    except Exception as error:  # noqa: BLE001 - whatever a seed breaks is its finding
        return SeedOutcome(seed, f'{type(error).__name__}: {error}')
    totals = {
        'entries committed': report.committed,
        'operations of clients': report.operations,
        'crashes': report.crashes,
        'steps of robots': report.steps,
    }
    return SeedOutcome(seed, '', totals)


def agreed_outcome_of(seed: int, wifi: bool = False) -> SeedOutcome:
    """Simulate the agreement protocol against the adversary, with one seed."""
    report, error, _ = arena.run_seed(seed, wifi=wifi)
    if report is None:
        return SeedOutcome(seed, f'{type(error).__name__}: {error}')
    totals = {
        'epochs agreed': report.plan.epochs,
        'robots that lied': len(report.plan.liars),
        'reboots': report.reboots,
        'messages delivered': report.steps,
    }
    return SeedOutcome(seed, '', totals)


def cameras_outcome_of(seed: int, smallest: bool = False) -> SeedOutcome:
    """Run a seed with live cameras."""
    return _outcome_of_run(seed, partial(CameraRun, smallest=smallest))


def disks_outcome_of(seed: int) -> SeedOutcome:
    """Run a seed with lost disks."""
    return _outcome_of_run(seed, DiskRun)


def zones_outcome_of(seed: int) -> SeedOutcome:
    """Run a seed with zones."""
    return _outcome_of_run(seed, ZoneRun)


def _outcome_of_run(seed: int, kind: Callable[[int], CameraRun | DiskRun | ZoneRun]) -> SeedOutcome:
    try:
        report = kind(seed).run()
    except Exception as error:  # noqa: BLE001 - any exception is a failure of the seed
        return SeedOutcome(seed, f'{type(error).__name__}: {error}')
    return SeedOutcome(seed, '', report.totals)


@contextmanager
def soak(
    first: int, count: int, jobs: int, run: Callable[[int], SeedOutcome]
) -> Iterator[Iterator[SeedOutcome]]:
    """
    Run the seeds `first` to `first + count - 1`.

    :param jobs: number of processes.
    :param run: module-level function that runs a seed.
    :returns: a context manager that yields the outcomes in completion order and stops the processes
        on exit. It raises `BrokenProcessPool` if a process is killed externally.
    """
    end = first + count
    spawn = multiprocessing.get_context('spawn')
    with ProcessPoolExecutor(jobs, mp_context=spawn) as pool:
        chunks = [
            pool.submit(_outcomes, run, range(begin, min(begin + CHUNK, end)))
            for begin in range(first, end, CHUNK)
        ]
        try:
            yield (outcome for chunk in as_completed(chunks) for outcome in chunk.result())
        finally:
            pool.shutdown(wait=False, cancel_futures=True)


def _outcomes(run: Callable[[int], SeedOutcome], seeds: range) -> list[SeedOutcome]:
    with tamed_garbage_collector():
        return [run(seed) for seed in seeds]
