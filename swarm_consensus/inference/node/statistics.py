"""Frame counters and timing statistics for diagnostics."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from swarm_consensus.core.base.values import value


@dataclass(slots=True)
class Counters:
    """
    Frame counts since the node was configured. Each frame received while the node was active is
    either in progress or counted in one of `superseded`, `malformed`, `failed`, `non_finite`,
    `invalid`, `blind`, `unchanged` and `published`.

    :param received: frames that arrived, including those that were replaced in DDS.
    :param lost: frames that were lost on the way (see `SequenceGaps`).
    :param superseded: frames replaced by a newer one before the model was free.
    :param malformed: frames that could not be decoded or do not fit the model.
    :param failed: frames for which onnxruntime raised an error.
    :param non_finite: frames whose output contained NaN or infinity.
    :param invalid: frames whose output was not of the declared kind.
    :param published: frames for which a belief was published.
    :param blind: frames that `blind_camera: drop` has dropped.
    :param unchanged: images that did not need the model (cpu/still_scene.py).
    :param unstamped: frames without a stamp, for which the arrival time was used.
    """

    received: int = 0
    lost: int = 0
    superseded: int = 0
    malformed: int = 0
    failed: int = 0
    non_finite: int = 0
    invalid: int = 0
    published: int = 0
    unstamped: int = 0
    blind: int = 0
    unchanged: int = 0


@value
class Quantiles:
    """Quantiles of durations in seconds; NaN if there are no samples."""

    p50: float
    p99: float
    largest: float


class DurationWindow:
    """
    Ring buffer of the last `size` durations. One thread writes and another reads without a lock;
    the reader may see one newer value, which is harmless for a quantile.
    """

    def __init__(self, size: int = 512) -> None:
        self._values = np.zeros(size)
        self._count = 0

    def add(self, seconds: float) -> None:
        """Add a duration, replacing the oldest one if the window is full."""
        self._values[self._count % self._values.size] = seconds
        self._count += 1

    def quantiles(self) -> Quantiles:
        """Return the quantiles of the durations in the window."""
        held = self._values[: min(self._count, self._values.size)].copy()
        if held.size == 0:
            return Quantiles(np.nan, np.nan, np.nan)
        p50, p99 = np.quantile(held, (0.5, 0.99))
        return Quantiles(float(p50), float(p99), float(held.max()))
