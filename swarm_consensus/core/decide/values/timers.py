"""One timer for each of many subjects."""

from __future__ import annotations

import heapq

# The heap is rebuilt when it has twice as many entries as there are timers, plus this many.
_SLACK = 64


class SubjectTimers:
    """
    Timers by subject. Setting one replaces the subject's previous timer.

    :ivar due_ns: the time of the first timer, or None. It is read far more often than it changes.
    """

    def __init__(self) -> None:
        self._due_ns: dict[str, int] = {}
        # Also holds replaced and cancelled timers, which are skipped when they reach the top.
        self._heap: list[tuple[int, str]] = []
        self.due_ns: int | None = None

    def set(self, subject: str, due_ns: int) -> None:
        """Start the timer of a subject."""
        before_ns = self._due_ns.get(subject)
        if before_ns == due_ns:
            return
        self._due_ns[subject] = due_ns
        heapq.heappush(self._heap, (due_ns, subject))
        if len(self._heap) > 2 * len(self._due_ns) + _SLACK:
            self._heap = [(time_ns, name) for name, time_ns in self._due_ns.items()]
            heapq.heapify(self._heap)
        if self.due_ns is None or due_ns < self.due_ns:
            self.due_ns = due_ns
        if before_ns is not None:
            self._find_first()

    def set_earlier(self, subject: str, due_ns: int) -> None:
        """Start the timer of a subject, unless it is already due sooner."""
        self.set(subject, min(due_ns, self._due_ns.get(subject, due_ns)))

    def cancel(self, subject: str) -> None:
        """Stop the timer of a subject, if it has one."""
        if self._due_ns.pop(subject, None) is not None:
            self._find_first()

    def take_due(self, now_ns: int) -> list[str]:
        """Remove the timers that are due, and return their subjects."""
        subjects = []
        while self.due_ns is not None and self.due_ns <= now_ns:
            _, subject = heapq.heappop(self._heap)
            del self._due_ns[subject]
            subjects.append(subject)
            self._find_first()
        return subjects

    def _find_first(self) -> None:
        """Drop the outdated entries from the top of the heap, and update `due_ns`."""
        heap = self._heap
        while heap and self._due_ns.get(heap[0][1]) != heap[0][0]:
            heapq.heappop(heap)
        self.due_ns = heap[0][0] if heap else None
