"""The frames on the link of a swarm.yaml, for verbs that only listen."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import repeat
import sys
import threading
import time

from swarm_consensus.core.cli.printing import escaped
from swarm_consensus.core.cli.silence import SILENCE_S, silence_hint
from swarm_consensus.core.link.port import link_settings, open_carrier
from swarm_consensus.core.link.search import described
from swarm_consensus.core.runtime_types.events import FrameArrived
from swarm_consensus.core.settings.swarm import Swarm

_FRAMES_PER_TAKE = 1000
_WAIT_S = 0.2


class LinkFrames:
    """
    A listener that reports the problems of its link, and silence, on stderr.

    :raises ValueError: the link cannot be opened; the message says why.
    """

    def __init__(self, swarm: Swarm) -> None:
        names = [robot.name for robot in swarm.robots]
        values = {**swarm.robots[0].consensus, 'swarm': swarm.name, 'robots': names}
        self._link = open_carrier(replace(link_settings(values, 'listener'), network=swarm.network))
        self._hint = silence_hint(swarm)
        self._silent_since_s: float | None = time.monotonic()
        self._reported: tuple[str, ...] = ()
        _report(f'listening on {described(swarm.network)}')

    def close(self) -> None:
        """Leave the link."""
        self._link.destroy()

    def take(self) -> list[FrameArrived]:
        """Wait briefly for frames and return them; their signatures are not checked."""
        self._link.wait(_WAIT_S)
        frames = [x for x in self._link.take(_FRAMES_PER_TAKE) if isinstance(x, FrameArrived)]
        problems = self._link.problems()
        if frames:
            self._silent_since_s = None
        elif self._silent_since_s and time.monotonic() - self._silent_since_s > SILENCE_S:
            problems += (f'no robot is heard; {self._hint}',)
        for problem in problems:
            if problem not in self._reported:
                _report(problem)
        self._reported = problems
        return frames


@contextmanager
def collecting(frames: LinkFrames) -> Iterator[Callable[[], list[tuple[int, FrameArrived]]]]:
    """Listen in a thread; yields a function that returns the new frames, with their times."""
    arrived: deque[tuple[int, FrameArrived]] = deque()
    done = threading.Event()

    def collect() -> None:
        while not done.is_set():
            taken = frames.take()
            arrived.extend(zip(repeat(time.time_ns()), taken))

    thread = threading.Thread(target=collect, name='frames', daemon=True)
    thread.start()
    try:
        yield lambda: [arrived.popleft() for _ in range(len(arrived))]
    finally:
        done.set()
        thread.join()
        frames.close()


def _report(text: str) -> None:
    print(escaped(text), file=sys.stderr, flush=True)
