"""
The recent results of a detector, as values of its status on /diagnostics.

Viewers use this summary instead of `detections`, whose traffic grows with the frame rate.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
import threading
import time

from swarm_consensus.core.base.confidence import format_confidence

RESULTS_AVERAGED = 10
LABELS_SHOWN = 8


class RecentResults:
    """Thread-safe record of a detector's rate and latest result."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._times_s: deque[float] = deque(maxlen=RESULTS_AVERAGED)
        self._newest: tuple[Sequence[str], Sequence[float]] = ((), ())

    def add(self, labels: Sequence[str], scores: Sequence[float]) -> None:
        """Record the label and score of each detection in one image."""
        with self._lock:
            self._times_s.append(time.monotonic())
            self._newest = labels, scores

    def diagnostic_values(self) -> dict[str, str]:
        """Return the available values for the diagnostic status."""
        with self._lock:
            times_s = list(self._times_s)
            (labels, scores) = self._newest
        if not times_s:
            return {}
        values = {
            'result_age_s': f'{time.monotonic() - times_s[-1]:.1f}',
            'last_detections': summary(labels, scores),
        }
        if times_s[-1] > times_s[0]:
            values['rate_hz'] = f'{(len(times_s) - 1) / (times_s[-1] - times_s[0]):.3g}'
        return values


def summary(labels: Sequence[str], scores: Sequence[float]) -> str:
    """Return each label with its count and its best score, as in `2 cat 0.99, couch 0.87`."""
    by_label: dict[str, list[float]] = {}
    for label, score in sorted(zip(labels, scores, strict=True), key=lambda pair: -pair[1]):
        by_label.setdefault(label, []).append(score)
    parts = [
        f'{len(found)} {label} {format_confidence(found[0])}'
        if len(found) > 1
        else f'{label} {format_confidence(found[0])}'
        for label, found in by_label.items()
    ]
    if len(parts) > LABELS_SHOWN:
        parts[LABELS_SHOWN:] = [f'{len(parts) - LABELS_SHOWN} more labels']
    return ', '.join(parts) or 'nothing'
