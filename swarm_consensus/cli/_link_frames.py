"""The frames on the link of a swarm.yaml, for verbs that only listen."""

from __future__ import annotations

from dataclasses import replace
import sys
import time

from swarm_consensus.core.cli.printing import escaped
from swarm_consensus.core.cli.silence import SILENCE_S
from swarm_consensus.core.link.port import link_settings, open_carrier
from swarm_consensus.core.link.search import described
from swarm_consensus.core.runtime.events import FrameArrived
from swarm_consensus.core.settings.swarm import Swarm

_FRAMES_PER_TAKE = 1000


class LinkFrames:
    """
    A listener that reports the problems of its link, and silence, on stderr.

    :raises ValueError: the link cannot be opened; the message says why.
    """

    def __init__(self, swarm: Swarm) -> None:
        names = [robot.name for robot in swarm.robots]
        values = {**swarm.robots[0].consensus, 'swarm': swarm.name, 'robots': names}
        self._link = open_carrier(replace(link_settings(values, 'listener'), network=swarm.network))
        self._name = described(swarm.network)
        self._silent_since_s: float | None = time.monotonic()
        self._reported: tuple[str, ...] = ()
        _report(f'listening on {self._name}')

    def close(self) -> None:
        """Leave the link."""
        self._link.destroy()

    def take(self, timeout_s: float) -> list[FrameArrived]:
        """Wait for frames and return them; their signatures are not checked."""
        self._link.wait(timeout_s)
        frames = [x for x in self._link.take(_FRAMES_PER_TAKE) if isinstance(x, FrameArrived)]
        problems = self._link.problems()
        if frames:
            self._silent_since_s = None
        elif self._silent_since_s and time.monotonic() - self._silent_since_s > SILENCE_S:
            problems += (f'no robot is heard on {self._name}',)
        for problem in problems:
            if problem not in self._reported:
                _report(problem)
        self._reported = problems
        return frames


def _report(text: str) -> None:
    print(escaped(text), file=sys.stderr, flush=True)
