"""The demo: one shift with right of way, beside the same shift without it."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
import multiprocessing
from pathlib import Path
import signal
import time

from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.examples.demo.shift.run import ShiftFault, ShiftResult, UnattendedShift

# The faults, by the part of the shift that has passed.
FAULTS = (0.25, ShiftFault.LEADER), (0.45, ShiftFault.SPLIT), (0.7, ShiftFault.DEATH)
PROGRESS_S = 300.0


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
    shift, began_s = _shift(file, seconds, True), time.perf_counter()
    if animation:
        from swarm_consensus.examples.demo.shift.animation import ShiftAnimation

        frames = ShiftAnimation(shift)
    # Only this process handles Ctrl-C; leaving the pool ends the other one.
    context, ignore = multiprocessing.get_context('spawn'), (signal.SIGINT, signal.SIG_IGN)
    with context.Pool(1, signal.signal, ignore) as pool, watched(shift), tamed_garbage_collector():
        other, shown = pool.apply_async(_without_right_of_way, (file, seconds)), 0
        while (left_s := seconds - shift.swarm.now_s) > 1e-6:
            shift.swarm.run(min(PROGRESS_S, left_s))
            lines = [*shift.events[shown:], (shift.swarm.now_s, f'{shift.done} tasks done')]
            shown = len(shift.events)
            print(*(f'{at_s / 60:3.0f} min  {text}' for at_s, text in lines), sep='\n', flush=True)
        if animation:
            frames.save(animation)
        print('waiting for the same shift without right of way', flush=True)
        ours, theirs = shift.result(), other.get()
    real_min = (time.perf_counter() - began_s) / 60
    print(f'\n{len(file.robots)} robots, {seconds / 60:.0f} min of work in {real_min:.1f} min\n')
    print(f'{"":34}{"right of way":>14}{"without":>14}')
    for (name, left), right in zip(_column(ours).items(), _column(theirs).values(), strict=True):
        print(f'{name:34}{left:>14}{right:>14}')
    for code, text in ours.calls.items():
        print(f'finding {code}, {text}')
    return 0 if ours.done and not ours.faults else 1


def _shift(file: Swarm, seconds: float, right_of_way: bool) -> UnattendedShift:
    file = file.with_sections(site={**file.site, 'right_of_way': right_of_way})
    return UnattendedShift(file, [(part * seconds, fault) for part, fault in FAULTS])


def _without_right_of_way(file: Swarm, seconds: float) -> ShiftResult:
    shift = _shift(file, seconds, False)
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
