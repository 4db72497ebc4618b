"""
The newest samples of some fields of a topic, as the input of a model. Needs no ROS.

A model was trained on evenly spaced samples at one rate. So a window is never filled or resampled:
one with a gap, or at another rate, is not used.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.fields.paths import field_path
from swarm_consensus.inference.fields.validity import FieldError

RATE_ERROR_MAX = 0.1
# An interval is a gap if it exceeds both of these: drivers send in bursts, and lose single samples.
GAP_PERIODS_MIN = 2.5
GAP_PART_MIN = 0.025
# A new window is due after this part of its length, and at least so often.
HOP_PART = 0.125
HOP_S_MAX = 0.5
SAMPLES_MIN = 3
_FLOAT32_MAX = float(np.finfo(np.float32).max)


def is_fields_first(shape: Sequence[int], fields: int) -> bool:
    """
    Return whether a model's input has a row for each field, and not one for each sample.

    :raises ModelError: it has no room for a window of so many fields.
    """
    axes = [axis for axis in shape if axis != 1]
    length = math.prod(axes)
    is_flat = len(axes) == 1 and length % fields == 0
    if not (is_flat or (len(axes) == 2 and fields in axes)) or length < SAMPLES_MIN * fields:
        raise ModelError(
            f'fields has {fields} entries, but the input of the model has shape {list(shape)}: a '
            f'window needs [samples, {fields}] or [{fields}, samples], with {SAMPLES_MIN} or more'
        )
    return not is_flat and axes[1] != fields


class SampleWindow:
    """
    Collects the samples of one topic.

    :param samples: how many the model takes for `window_s`.
    :ivar problem: why the newest samples give no window; '' if they do, or are still too few.
    """

    def __init__(self, fields: Sequence[str], window_s: float, samples: int) -> None:
        self._paths = [field_path(text) for text in fields]
        self._samples = samples
        self._window_ns = window_s * SECOND
        self._period_ns = self._window_ns / samples
        self._hop_ns = min(HOP_PART * window_s, HOP_S_MAX) * SECOND
        self._stamps_ns: deque[int] = deque(maxlen=samples)
        self._rows: deque[list[float]] = deque(maxlen=samples)
        self._due_ns = 0.0
        self._since_check = 0
        self.problem = ''

    def sample_of(self, message: Any) -> list[float]:
        """Return the fields of a message; raise FieldError."""
        row = [path.number(message) for path in self._paths]
        for path, number in zip(self._paths, row, strict=True):
            if not abs(number) <= _FLOAT32_MAX:
                raise FieldError(f'{path.text} is not finite: it is {number:g}')
        return row

    def add(self, message: Any, stamp_ns: int) -> NDArray[np.float32] | None:
        """Take a message; return a window of shape (samples, fields) if a valid one is due."""
        try:
            row = self.sample_of(message)
        except FieldError as error:
            # If the next samples are invalid too, they leave a gap.
            self.problem = str(error)
            return None
        if self._stamps_ns and stamp_ns < self._stamps_ns[-1]:
            self._restart('the stamps go back: does the topic have two publishers?')
        self._stamps_ns.append(stamp_ns)
        self._rows.append(row)
        self._since_check += 1
        is_full = len(self._rows) == self._samples
        is_long = stamp_ns - self._stamps_ns[0] > (1 + RATE_ERROR_MAX) * self._window_ns
        # The count makes a check due even if the stamps stand still.
        is_due = stamp_ns >= self._due_ns or self._since_check >= self._samples
        if not (is_due and (is_full or is_long)):
            return None
        self._due_ns = stamp_ns + self._hop_ns
        self._since_check = 0
        self.problem = self._timing_problem()
        return np.array(self._rows, np.float32) if is_full and not self.problem else None

    def _restart(self, problem: str) -> None:
        self._stamps_ns.clear()
        self._rows.clear()
        self._due_ns = 0.0
        self.problem = problem

    def _timing_problem(self) -> str:
        intervals_ns = np.diff(self._stamps_ns)
        gap_ns = max(GAP_PERIODS_MIN * self._period_ns, GAP_PART_MIN * self._window_ns)
        is_gap = intervals_ns > gap_ns
        # If most intervals are gaps, the topic is slow.
        has_gap = 0 < 2 * is_gap.sum() < len(intervals_ns)
        if has_gap:
            return f'the samples have a gap: it is {intervals_ns.max() / SECOND:.2g} s long'
        mean_ns = float(intervals_ns.mean())
        if is_gap.any() or abs(mean_ns - self._period_ns) > RATE_ERROR_MAX * self._period_ns:
            rate = f'{SECOND / mean_ns:.3g} Hz' if mean_ns else 'one stamp'
            return (
                f'the samples have the wrong rate: they have {rate}, but the model takes '
                f'{self._samples} in {self._window_ns / SECOND:g} s, which is '
                f'{SECOND / self._period_ns:.3g} Hz'
            )
        return ''
