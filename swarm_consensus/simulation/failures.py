"""Failure report for a seed: the error, the last trace lines and the replay command."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Protocol

LINES_MAX = 60


class Lines(Protocol):
    """The trace of a run."""

    @property
    def lines(self) -> Iterable[str]:
        """Return the last lines of the trace."""


# A function that runs a seed and keeps the given number of trace lines.
RunSeed = Callable[[int, int], tuple[Any, Exception | None, Lines]]


def failure_text(seed: int, error: Exception, run_seed: RunSeed, command: str) -> str:
    """
    Return the failure report for a seed.

    The run is repeated to collect the trace, because it is several times faster without one.

    :param command: command that replays the seed.
    """
    _, again, trace = run_seed(seed, LINES_MAX)
    lines = [f'seed {seed}: the last events', *trace.lines]
    if repr(again) != repr(error):
        lines.append(f'and the second run ended differently: {again!r}')
    lines += [f'seed {seed}: {type(error).__name__}: {error}', f'replay: {command}']
    return '\n'.join(lines)
