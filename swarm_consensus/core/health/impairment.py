"""Measures how long a problem with intermittent symptoms has lasted."""

from __future__ import annotations

from collections.abc import Collection


class Impairment:
    """
    A period in which the radio keeps losing or queueing frames.

    It lasts from its first symptom to its latest, so a single burst stays short however long the
    average loss remembers it.

    :param quiet_ns: time without a symptom that ends the period.
    """

    def __init__(self, quiet_ns: int) -> None:
        self._quiet_ns = quiet_ns
        self._first_ns: int | None = None
        self._latest_ns = 0

    @property
    def duration_ns(self) -> int:
        """The length of the current period; 0 if there is none."""
        return 0 if self._first_ns is None else self._latest_ns - self._first_ns

    def update(self, symptoms_ns: Collection[int], now_ns: int) -> None:
        """Begin, extend or end the period, given the times of symptoms."""
        self._latest_ns = max([self._latest_ns, *symptoms_ns])
        if now_ns - self._latest_ns > self._quiet_ns:
            self._first_ns = None
        elif self._first_ns is None and symptoms_ns:
            self._first_ns = self._latest_ns
