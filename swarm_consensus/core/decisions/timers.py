"""One timer for each of many subjects."""

from __future__ import annotations

import heapq

# The heap is rebuilt when it has twice as many entries as there are timers, plus this many.
_SLACK = 64


class SubjectTimers:
    """Timers by subject. Setting one replaces the subject's previous timer."""

    def __init__(self) -> None:
        self._due_ns: dict[str, int] = {}
        # Also holds replaced and cancelled timers, which are skipped when they reach the top.
        self._heap: list[tuple[int, str]] = []

    @property
    def due_ns(self) -> int | None:
        """Return the time of the first timer, or None if there is none."""
        while self._heap:
            due_ns, subject = self._heap[0]
            if self._due_ns.get(subject) == due_ns:
                return due_ns
            heapq.heappop(self._heap)
        return None

    def set(self, subject: str, due_ns: int) -> None:
        """Start the timer of a subject."""
        if self._due_ns.get(subject) == due_ns:
            return
        self._due_ns[subject] = due_ns
        heapq.heappush(self._heap, (due_ns, subject))
        if len(self._heap) > 2 * len(self._due_ns) + _SLACK:
            self._heap = [(time_ns, name) for name, time_ns in self._due_ns.items()]
            heapq.heapify(self._heap)

    def set_earlier(self, subject: str, due_ns: int) -> None:
        """Start the timer of a subject, unless it is already due sooner."""
        self.set(subject, min(due_ns, self._due_ns.get(subject, due_ns)))

    def cancel(self, subject: str) -> None:
        """Stop the timer of a subject, if it has one."""
        self._due_ns.pop(subject, None)

    def take_due(self, now_ns: int) -> list[str]:
        """Remove the timers that are due, and return their subjects."""
        subjects = []
        while (due_ns := self.due_ns) is not None and due_ns <= now_ns:
            _, subject = heapq.heappop(self._heap)
            del self._due_ns[subject]
            subjects.append(subject)
        return subjects
