"""
Tells a frozen camera from a still scene.

A sensor's noise changes every image, so a repeat of one is no new observation. A video codec
removes that noise, and repeats a still scene for seconds. Its changes become faint and sparse
first, and a stream that has *settled* in this way may repeat. A printed clock changes a few rows
even of a frozen image, so such a change does not show that the camera works.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import Any

import numpy as np
from numpy.typing import NDArray

# A camera is frozen after this time without a sign of life.
FROZEN_S = 3.0
# The repeats of a settled stream count for the first time, and it is frozen after the second.
# Beliefs outlast the first by `evidence_age_max`, so a codec may pause for 8 s.
SETTLED_LIVE_S = 5.0
SETTLED_FROZEN_S = 10.0
# Printed text covers at most this share of the rows, usually at the top or the bottom.
TEXT_SHARE = 1 / 6
# A codec changes a still scene by at most this, of 255.
FAINT_MAX = 48
# Noise changes more than this share of the values.
SPARSE_SHARE_MAX = 0.4
# Of a row, about this many values are compared to see whether a stream has settled.
COMPARED_VALUES = 128

_Rows = NDArray[np.uint8]


class Novelty(Enum):
    """What an image adds to those before it."""

    LIVE = auto()  # it has changed, or a codec repeats a still scene
    TEXT_ONLY = auto()  # only a few rows have changed, as under a clock
    REPEAT = auto()
    FROZEN = auto()


class Stillness:
    """Follows the images of one camera."""

    def __init__(self) -> None:
        # The last image that showed that the camera works, and its time.
        self._live: _Rows = np.empty((0, 0), np.uint8)
        self._live_s = 0.0
        self._previous = self._live
        self._has_settled = False

    def update(self, sampled_rows: NDArray[Any], now_s: float) -> Novelty:
        """Judge the next image by evenly spaced rows of it, which must not change afterwards."""
        # Bytes are compared, since NaN differs from itself.
        rows = np.ascontiguousarray(sampled_rows).reshape(len(sampled_rows), -1).view(np.uint8)
        previous = self._previous
        self._previous = rows
        if rows.shape != self._live.shape:
            self._has_settled = False
        elif _shows_life(rows, self._live):
            self._follow_settling(rows)
        else:
            return self._during_pause(np.array_equal(rows, previous), now_s)
        self._live = rows
        self._live_s = now_s
        return Novelty.LIVE

    def _during_pause(self, is_copy: bool, now_s: float) -> Novelty:
        pause_s = now_s - self._live_s
        if pause_s >= (SETTLED_FROZEN_S if self._has_settled else FROZEN_S):
            return Novelty.FROZEN
        if self._has_settled and pause_s < SETTLED_LIVE_S:
            return Novelty.LIVE
        return Novelty.REPEAT if is_copy else Novelty.TEXT_ONLY

    def _follow_settling(self, rows: _Rows) -> None:
        # An odd step that is no multiple of 3 reaches all channels.
        step = rows.shape[1] // COMPARED_VALUES // 6 * 6 + 1
        middle = _middle(len(rows))
        steps = _differences(rows[middle, ::step], self._live[middle, ::step])
        if steps.max() > FAINT_MAX:
            self._has_settled = False
        elif np.count_nonzero(steps) <= SPARSE_SHARE_MAX * steps.size:
            self._has_settled = True


def _shows_life(rows: _Rows, before: _Rows) -> bool:
    """Return whether printed text cannot explain the change: it is too tall, or too faint."""
    changed = (rows != before).any(axis=1)
    if np.count_nonzero(changed) > TEXT_SHARE * len(rows):
        return True
    middle = _middle(len(rows))
    inner = changed[middle]
    steps = _differences(rows[middle][inner], before[middle][inner])
    return bool(0 < steps.max(initial=0) <= FAINT_MAX)


def _middle(count: int) -> slice:
    margin = round(TEXT_SHARE * count)
    return slice(margin, count - margin)


def _differences(one: _Rows, other: _Rows) -> _Rows:
    return np.maximum(one, other) - np.minimum(one, other)
