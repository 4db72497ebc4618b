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
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.client.cli.silence import SILENCE_S, silence_hint
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.link.port import link_settings, open_carrier
from swarm_consensus.core.radio.link.search import described
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm

if TYPE_CHECKING:
    from swarm_consensus.cli._support.frame_listener import FrameListener

_FRAMES_PER_TAKE = 1000
_WAIT_S = 0.2


class LinkFrames:
    """
    A listener that reports the problems of its link, and silence, on stderr.

    In a swarm with keys, it decrypts the frames if this machine has a key that may read them.

    :param member: the member whose key to use; '' chooses one.
    :raises ValueError: the link cannot be opened, or a key file is invalid; the message says why.
    """

    def __init__(self, swarm: Swarm, member: str = '') -> None:
        names = [robot.name for robot in swarm.robots]
        values = {**swarm.robots[0].consensus, 'swarm': swarm.name, 'robots': names}
        self._listener = _listener_for(swarm, member) if swarm.keys_folder else None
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
        is_silent = not frames
        if self._listener is not None:
            now_ns = time.monotonic_ns()
            frames = self._listener.decrypt(frames, now_ns)
            self._link.send(self._listener.due_requests(now_ns))
            problems += tuple(map(_unanswered, self.unanswered()))
        if not is_silent:
            self._silent_since_s = None
        elif self._silent_since_s and time.monotonic() - self._silent_since_s > SILENCE_S:
            problems += (f'no robot is heard; {self._hint}',)
        for problem in problems:
            if problem not in self._reported:
                _report(problem)
        self._reported = problems
        return frames

    def unanswered(self) -> list[str]:
        """Return the robots that are heard, but do not send the key of their frames."""
        return [] if self._listener is None else self._listener.unanswered(time.monotonic_ns())


def _listener_for(swarm: Swarm, member: str) -> FrameListener | None:
    # Imported late, because a swarm without keys needs no cryptography.
    from swarm_consensus.cli._support.frame_listener import FrameListener, reading_keys

    try:
        keys = reading_keys(swarm, member)
    except KeysError as error:
        raise ValueError(str(error)) from None
    if keys is None:
        _report(
            'the frames stay encrypted: reading them needs the key of a robot, or of a role with '
            f'the right `back_up` such as operator, in {swarm.keys_folder}'
        )
        return None
    return FrameListener(swarm.name, keys)


def _unanswered(robot: str) -> str:
    return f'{robot} does not send the key of its frames: it may not accept our key'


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
