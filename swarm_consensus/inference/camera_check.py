"""
Recognizes images that show nothing: dark, covered, saturated, garbled, or frozen.

It reads a fixed grid of pixels, so its cost hardly grows with the image. A cover that lets much
light through looks like a plain wall, and is found only if the check `needs_detail`.
"""

from __future__ import annotations

from enum import Enum

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.images.stillness import Novelty, Stillness
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.spec import Color

# The grid has this many blocks a side. The mean of a block's samples has little sensor noise.
BLOCKS = 16
BLOCK_SAMPLES = 3
SAMPLES = BLOCKS * BLOCK_SAMPLES
# Levels of brightness, from 0 to 255.
DARK_MAX = 14.0
COVERED_MAX = 64.0
SATURATED_MIN = 245.0
# A covered lens has no step between neighbouring blocks beyond this, plus that of its noise.
EDGE_MIN = 5.0
# This many blocks may be exceptions, such as hot pixels or a printed time.
OUTLIERS = 4
# In a row of random bytes, pixels that are two columns apart differ by this on average.
GARBAGE_STEP_MIN = 40.0
# Pure noise has a larger median step than this in each region of a grid.
SMOOTH_STEP_MAX = 20.0
NOISE_REGIONS = 8
# Delay before a fault is reported, so that auto-exposure has time to settle.
LASTING_S = 1.5

_LUMA = {
    Color.RGB: np.array([0.299, 0.587, 0.114], np.float32),
    Color.BGR: np.array([0.114, 0.587, 0.299], np.float32),
    Color.GRAY: np.ones(1, np.float32),
}


class CameraFault(Enum):
    """Why an image shows nothing; the values follow "the camera"."""

    DARK = 'is dark or covered'
    COVERED = 'is covered'
    SATURATED = 'is saturated'
    FEATURELESS = 'shows no detail'
    GARBLED = 'sends random bytes instead of images'
    FROZEN = 'is frozen on one image'


class CameraCheck:
    """
    Checks the images of one camera.

    :param may_repeat: whether equal images are normal, as from a simulator without noise.
    :param needs_detail: whether a plain image at any brightness, and pure noise, are faults.
    :ivar lasting_fault: the fault to report, or None.
    :ivar novelty: what the last image added to those before it.
    """

    def __init__(self, may_repeat: bool = False, *, needs_detail: bool = False) -> None:
        self._needs_detail = needs_detail
        self.lasting_fault: CameraFault | None = None
        self.novelty = Novelty.LIVE
        self._may_repeat = may_repeat
        self._stillness = Stillness()
        self._faulty_since_s: float | None = None

    @property
    def is_repeat(self) -> bool:
        """Return whether the last image was a copy that is no new observation."""
        return self.novelty in (Novelty.REPEAT, Novelty.FROZEN)

    def check(self, pixels: Pixels, now_s: float) -> CameraFault | None:
        """Return the fault of the next image, or None. One below 48 pixels a side has none."""
        fault = None
        self.novelty = Novelty.LIVE
        if min(pixels.geometry.height, pixels.geometry.width) >= SAMPLES:
            fault = self._fault(pixels, now_s)
        if fault is None:
            self._faulty_since_s = None
        elif self._faulty_since_s is None:
            self._faulty_since_s = now_s
        lasts = self._faulty_since_s is not None and now_s - self._faulty_since_s >= LASTING_S
        self.lasting_fault = fault if lasts or fault is CameraFault.FROZEN else None
        return fault

    def _fault(self, pixels: Pixels, now_s: float) -> CameraFault | None:
        shape = pixels.geometry
        centres = (np.arange(SAMPLES) + 0.5) / SAMPLES / shape.reduction
        rows = pixels.rows((centres * shape.height).astype(np.intp))
        columns = (centres * shape.width).astype(np.intp)
        samples = rows.take(columns, axis=1)[..., : shape.color.channels]
        # JPEG removes the noise from a plain wall, whose images are then equal.
        if not self._may_repeat and (samples != samples[0, 0]).any():
            self.novelty = self._stillness.update(rows, now_s)
        fault = None
        # Depth and thermal images have no fixed range of brightness.
        if samples.dtype == np.uint8:
            fault = _exposure_fault(samples @ _LUMA[shape.color], self._needs_detail)
            beside = rows.take(columns + 2, axis=1, mode='clip')[..., : shape.color.channels]
            if _is_garbage(samples, beside, self._needs_detail):
                fault = CameraFault.GARBLED
        elif self._needs_detail and len(np.unique(samples)) == 1:
            fault = CameraFault.FEATURELESS
        return fault or (CameraFault.FROZEN if self.novelty is Novelty.FROZEN else None)


def _is_garbage(samples: NDArray[np.uint8], beside: NDArray[np.uint8], needs_detail: bool) -> bool:
    """Return whether the image is noise, or rows of noise above a filling, as a JPEG file gives."""
    steps = np.abs(samples.astype(np.int16) - beside)
    row_steps = steps.reshape(SAMPLES, -1).mean(axis=1)
    is_noise = row_steps >= GARBAGE_STEP_MIN
    is_filling = row_steps == 0
    if not is_noise.any() or np.count_nonzero(~(is_noise | is_filling)) > OUTLIERS:
        return False
    if is_filling[-1] and is_noise[:2].any():
        return True
    # A fine texture is like noise too, but leaves a smooth region somewhere.
    side = SAMPLES // NOISE_REGIONS
    region_steps = np.median(steps.reshape(NOISE_REGIONS, side, NOISE_REGIONS, -1), axis=(1, 3))
    return needs_detail and bool(region_steps.min() > SMOOTH_STEP_MAX)


def _exposure_fault(luma: NDArray[np.float32], needs_detail: bool) -> CameraFault | None:
    blocks = luma.reshape(BLOCKS, BLOCK_SAMPLES, BLOCKS, BLOCK_SAMPLES).mean(axis=(1, 3))
    levels = np.sort(blocks, axis=None)
    if levels[OUTLIERS] >= SATURATED_MIN:
        return CameraFault.SATURATED
    brightest = levels[-1 - OUTLIERS]
    if brightest <= DARK_MAX:
        return CameraFault.DARK
    if brightest > COVERED_MAX and not needs_detail:
        return None
    steps = np.sort(np.abs([np.diff(blocks), np.diff(blocks.T)]), axis=None)
    noise = np.median(np.abs(np.diff(luma)))
    if steps[-1 - OUTLIERS] >= EDGE_MIN + noise:
        return None
    return CameraFault.FEATURELESS if brightest > COVERED_MAX else CameraFault.COVERED
