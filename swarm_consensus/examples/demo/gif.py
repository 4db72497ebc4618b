"""Writes the animations of the demos."""

from __future__ import annotations

from collections.abc import Sequence
import math
from pathlib import Path

from PIL import Image

FRAME_MS, LAST_FRAME_MS = 80, 2500


def save_gif(frames: Sequence[Image.Image], path: Path, frames_max: int) -> None:
    """Write a GIF. All frames share the last one's palette, so only changed pixels are stored."""
    chosen = frames[:: -math.ceil(len(frames) / frames_max)][::-1]
    palette = chosen[-1].quantize(255, Image.Quantize.MAXCOVERAGE)
    first, *rest = (each.quantize(palette=palette, dither=Image.Dither.NONE) for each in chosen)
    durations = [FRAME_MS] * len(rest) + [LAST_FRAME_MS]
    path.parent.mkdir(parents=True, exist_ok=True)
    first.save(path, 'GIF', save_all=True, append_images=rest, duration=durations, loop=0)
