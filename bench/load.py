"""
Load generator that runs in the leader's process, and its control commands.

A fixed number of proposals is kept in flight: each completion starts the next. Our node and the
Python peer use the same generator. A process reads one command per line from standard input and
replies with one line of JSON.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable
import json
import sys
import threading
import time
from typing import Any

from bench.rows import percentile

WARM_UP_S = 0.5
PATIENCE_S = 30.0
VALUE = bytes(range(100))
KEYS = 1_000  # number of keys that the proposals cycle through


class Load:
    """
    Keeps proposals in flight and records their latencies.

    :param propose: starts the proposal with the given number; `ended` must be called on completion.
    """

    def __init__(self, propose: Callable[[int], None]) -> None:
        self._propose = propose
        self._lock = threading.Lock()
        self._count = 0
        self._asked: dict[int, float] = {}
        self._latencies = array('d')
        self._from = self._to = 0.0
        self._refused = ''
        self._idle = threading.Event()

    def measure(self, outstanding: int, span_s: float) -> dict[str, Any]:
        """
        Run for `span_s` after a warm-up, and return the latencies and the rate.

        :raises RuntimeError: a proposal was not committed or timed out.
        """
        self._from = time.perf_counter() + WARM_UP_S
        self._to = self._from + span_s
        self._run(outstanding, WARM_UP_S + span_s + PATIENCE_S)
        return {
            'p50_ms': percentile(self._latencies, 50) * 1e3,
            'p99_ms': percentile(self._latencies, 99) * 1e3,
            'rate': len(self._latencies) / span_s,
        }

    def _run(self, outstanding: int, deadline_s: float) -> None:
        self._latencies = array('d')
        self._idle.clear()
        for _ in range(outstanding):
            self._next()
        if not self._idle.wait(deadline_s):
            raise RuntimeError(f'{len(self._asked)} proposals did not end')
        if self._refused:
            raise RuntimeError(f'a proposal was not committed: {self._refused}')

    def ended(self, number: int, refused: str = '') -> None:
        """Record an outcome from any thread; `refused` is the reason if it was not committed."""
        now = time.perf_counter()
        with self._lock:
            asked = self._asked.pop(number)
            if self._from <= now < self._to:
                self._latencies.append(now - asked)
            self._refused = self._refused or refused
            if now >= self._to or self._refused:
                if not self._asked:
                    self._idle.set()
                return
        self._next()

    def _next(self) -> None:
        with self._lock:
            self._count += 1
            number = self._count
            self._asked[number] = time.perf_counter()
        self._propose(number)


def serve(load: Load, leads: Callable[[], bool]) -> None:
    """
    Answer commands until the standard input closes.

    :param leads: returns whether this process is the leader and all its peers are connected.
    """
    for line in sys.stdin:
        command = json.loads(line)
        if command['do'] == 'leads':
            answer: dict[str, Any] = {'leads': leads()}
        else:
            try:
                answer = load.measure(command['outstanding'], command['span_s'])
            except RuntimeError as error:
                answer = {'error': str(error)}
        print(json.dumps(answer), flush=True)
