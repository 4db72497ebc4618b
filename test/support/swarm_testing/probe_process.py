"""
A `SwarmProbe` in a separate process, for probes on a different host than the test.

Fast DDS looks up its host's addresses once per process, so a process cannot be on two hosts.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import Future
import os
from typing import Any

from swarm_testing.host_worker import host_worker
from swarm_testing.patience import WAIT_S
from swarm_testing.swarm_probe import SwarmProbe

# Longer than any wait of a probe.
ANSWER_S = 2 * WAIT_S

# Set only in the probe's process.
_probe: SwarmProbe | None = None


def _open(robots: Sequence[str], name: str) -> None:
    global _probe
    _probe = SwarmProbe(robots, name)


def _run(function: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
    assert _probe is not None, 'the probe is closed'
    return function(_probe, *arguments)


def _close() -> None:
    global _probe
    if _probe is not None:
        _probe.__exit__(None, None, None)
        _probe = None


class ProbeProcess:
    """
    A probe process that runs in the network namespace of the thread that creates it.

    :param robots: as for `SwarmProbe`.
    :param name: node name.
    """

    def __init__(self, robots: Sequence[str], name: str) -> None:
        self._pool = host_worker(os.environ)
        self._opened = self._pool.submit(_open, list(robots), name)

    def run(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """
        Run `function(probe, *arguments)` in the probe process; return its result or re-raise.

        :param function: a function from a module under test/support, so that the process can import
            it.
        """
        return self.begin(function, *arguments).result(ANSWER_S)

    def begin(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Like `run`, but return a future so that several probes can work concurrently."""
        self._opened.result(ANSWER_S)
        return self._pool.submit(_run, function, arguments)

    def close(self) -> None:
        """Stop the probe and its process."""
        self._pool.submit(_close)
        self._pool.shutdown()
