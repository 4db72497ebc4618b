"""
The last minutes of an answer or of a robot's belief, as far as this observer has seen them.

Times are on the observer's clock. A period without reports is kept as such, never filled in.
"""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value

WINDOW_NS = 300 * SECOND
# A line that changes more often covers a shorter time.
SPANS_MAX = 100


class SpanState(Enum):
    """What was known during a span."""

    # A belief, or a DECIDED answer.
    KNOWN = 'known'
    GUESS = 'guess'
    WITHDRAWN = 'withdrawn'
    # Nothing was reported, or the answer was only the last known one.
    OUTAGE = 'outage'


@value
class Span:
    """
    A state that lasts until the next span begins.

    :param text: the label, or the cause of an outage. Numbers have none.
    """

    begin_ns: int
    state: SpanState
    text: str = ''


@value
class Timeline:
    """
    The spans of one line up to `end_ns`, oldest first.

    :param robot: '' for the swarm's answer; a robot's further cameras have their names after `@`.
    """

    robot: str
    spans: tuple[Span, ...]
    end_ns: int


class SpanRecorder:
    """
    Records one line.

    :param silence_ns: a longer time without a report is an outage.
    """

    __slots__ = ('_reported_ns', '_silence_ns', '_spans')

    def __init__(self, silence_ns: int) -> None:
        self._silence_ns = silence_ns
        self._spans: tuple[Span, ...] = ()
        self._reported_ns = 0

    def add(self, state: SpanState, text: str, now_ns: int) -> None:
        """Add a report."""
        spans = self._spans_until(now_ns)
        if not spans or (spans[-1].state, spans[-1].text) != (state, text):
            spans = (*spans[1 - SPANS_MAX :], Span(now_ns, state, text))
        self._spans = spans
        self._reported_ns = now_ns

    def look(self, robot: str, now_ns: int) -> Timeline:
        """Return the line; its first spans may be older than the window."""
        return Timeline(robot, self._spans_until(now_ns), now_ns)

    def _spans_until(self, now_ns: int) -> tuple[Span, ...]:
        if self._spans and now_ns - self._reported_ns > self._silence_ns:
            return (*self._spans, Span(self._reported_ns, SpanState.OUTAGE, 'no report'))
        return self._spans


def spans_in_window(line: Timeline) -> list[tuple[float, str, str]]:
    """Return the age in s at which each span of the window began, its state and its text."""
    begins_ns = [max(span.begin_ns, line.end_ns - WINDOW_NS) for span in line.spans]
    ends_ns = [*(span.begin_ns for span in line.spans[1:]), line.end_ns]
    return [
        (round((line.end_ns - begin_ns) / SECOND, 2), span.state.value, span.text)
        for span, begin_ns, end_ns in zip(line.spans, begins_ns, ends_ns, strict=False)
        if end_ns >= begin_ns
    ]
