"""The demo: one shift with right of way, beside the same shift without it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
import multiprocessing
from pathlib import Path
import signal
import time

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MINUTE_S
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.examples.demo.shift.run import ShiftFault, ShiftResult, UnattendedShift
from swarm_consensus.simulation.fleet.time_use import TimeUse

# The faults, by the part of the shift that has passed.
FAULTS = (0.25, ShiftFault.LEADER), (0.45, ShiftFault.SPLIT), (0.7, ShiftFault.DEATH)
# The virtual time between two lines of progress.
PROGRESS_S = 120.0


def compare(
    file: Swarm,
    seconds: float,
    animation: Path | None,
    watched: Callable[[UnattendedShift], AbstractContextManager[None]],
) -> int:
    """
    Run both shifts, print their figures, and return 0 if the one with right of way went well.

    :raises ValueError: the file has no site or no schedule.
    """
    if not file.schedules:
        raise ValueError('a shift needs `schedules` for its work, as in worlds/shift/swarm.yaml')
    shift = _shift(file, seconds, right_of_way=True)
    began_s = time.perf_counter()
    if animation:
        from swarm_consensus.examples.demo.shift.animation import ShiftAnimation

        frames = ShiftAnimation(shift)
    # Only this process handles Ctrl-C; leaving the pool ends the other one.
    pool = multiprocessing.get_context('spawn').Pool(
        1, initializer=signal.signal, initargs=(signal.SIGINT, signal.SIG_IGN)
    )
    with pool, watched(shift), tamed_garbage_collector():
        other = pool.apply_async(_without_right_of_way, (file, seconds))
        _run_with_progress(shift, seconds)
        if animation:
            frames.save(animation)
        print('waiting for the same shift without right of way', flush=True)
        result = shift.result()
        result_without = other.get()
    work_min = seconds / MINUTE_S
    real_min = (time.perf_counter() - began_s) / MINUTE_S
    print(f'\n{len(file.robots)} robots, {work_min:.0f} min of work in {real_min:.1f} min\n')
    _print_table(result, result_without)
    return 0 if result.done and not result.faults else 1


def _run_with_progress(shift: UnattendedShift, seconds: float) -> None:
    while (left_s := seconds - shift.swarm.now_s) > 1e-6:
        printed = len(shift.events)
        shift.swarm.run(min(PROGRESS_S, left_s))
        for event in shift.events[printed:]:
            _print_progress(event.at_s, event.text)
        _print_progress(shift.swarm.now_s, f'{shift.done} tasks done')


def _print_progress(at_s: float, text: str) -> None:
    print(f'{at_s / MINUTE_S:3.0f} min  {text}', flush=True)


def _print_table(result: ShiftResult, result_without: ShiftResult) -> None:
    print(f'{"":34}{"right of way":>14}{"without":>14}')
    without = _column(result_without)
    for name, figure in _column(result).items():
        print(f'{name:34}{figure:>14}{without[name]:>14}')
    print('\ntime of the robots')
    for use in TimeUse:
        shares = [each.times.get(use, 0.0) for each in (result, result_without)]
        if any(shares):
            print(f'{use.value:34}' + ''.join(f'{share:14.1%}' for share in shares))
    for code, text in result.calls.items():
        print(f'finding {code}, {text}')


def _shift(file: Swarm, seconds: float, *, right_of_way: bool) -> UnattendedShift:
    file = file.with_sections(site={**file.site, 'right_of_way': right_of_way})
    return UnattendedShift(file, [(part * seconds, fault) for part, fault in FAULTS])


def _without_right_of_way(file: Swarm, seconds: float) -> ShiftResult:
    shift = _shift(file, seconds, right_of_way=False)
    with tamed_garbage_collector():
        shift.swarm.run(seconds)
    return shift.result()


def _column(result: ShiftResult) -> dict[str, object]:
    return {
        'tasks done': result.done,
        'tasks failed': result.failed,
        'occurrences begun': f'{result.begun} of {result.due}',
        'contacts': result.contacts,
        'charges': result.charges,
        'lowest battery': f'{result.lowest:.0%}',
        'empty batteries': result.empty,
        'robots idle in a passage': result.idle_in_passage,
        'findings that no fault explains': len(result.calls),
    }
