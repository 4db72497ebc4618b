"""Recoverable errors about sensors, transforms and models, which are counted and reported."""

from __future__ import annotations

from collections import Counter


class PerceptionError(Exception):
    """
    External input is unusable; the message explains the fix.

    :param counter: name of the diagnostics counter.
    """

    def __init__(self, counter: str, text: str) -> None:
        super().__init__(text)
        self.counter = counter


class Problems:
    """
    Counts and reasons of rejected input.

    :ivar counts: number of rejected detections, transforms or images, by counter.
    :ivar reasons: latest error message, by counter.
    """

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self.reasons: dict[str, str] = {}

    def add(self, error: PerceptionError, count: int = 1) -> None:
        """Count rejected input."""
        self.counts[error.counter] += count
        self.reasons[error.counter] = str(error)


class ParametersError(ValueError):
    """Model parameters, their description or a blob are invalid; the message says why."""
