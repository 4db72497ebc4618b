"""Reads a map file as Nav2 1.4 does: a YAML file that names an image."""

from __future__ import annotations

from collections.abc import Callable
import math
import os
from pathlib import Path, PureWindowsPath
from typing import Annotated, Any, Literal, NamedTuple
import warnings

import msgspec
import numpy as np
from numpy.typing import NDArray
from PIL import Image
import yaml

from swarm_consensus.core.base.geometry.occupancy import FREE, OCCUPIED, UNKNOWN
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text

# Reading takes up to 20 bytes for each cell.
CELLS_MAX = 64_000_000
# Map savers write unexplored cells in this shade. JPEG spreads it by this much.
GREY = 205
_JPEG_NOISE = 8
# The weights of red, green and blue in GraphicsMagick's brightness, in 1,024ths.
_BRIGHTNESS = (306, 601, 117)

_Share = Annotated[float, msgspec.Meta(ge=0.0, le=1.0)]


class _Description(msgspec.Struct):
    image: str
    resolution: float
    origin: tuple[float, float, float]
    negate: bool
    occupied_thresh: _Share
    free_thresh: _Share
    mode: Literal['trinary', 'scale', 'raw'] = 'trinary'


class MapCells(NamedTuple):
    """
    The cells of a map with the bottom row first, and the pose of its lower left corner.

    :param origin: its yaw is 0, because AMCL and Nav2's costmaps ignore that of the file.
    :param is_grey: the cells that have the shade of unexplored ones, whatever their value.
    """

    cells: NDArray[np.int8]
    resolution_m: float
    origin: Pose
    is_grey: NDArray[np.bool_]


def read_map_cells(
    path: Path, warn: Callable[[str], None] = lambda text: None, *, may_be_empty: bool = False
) -> MapCells:
    """
    Return the content of a map file.

    :param warn: is told what the file may not mean as it is read.
    :param may_be_empty: accept a map that has only unknown cells.
    :raises ValueError: the file or its image is missing or invalid.
    """
    try:
        described = _read_description(path)
        image = _image_path(path, described)
        cells, is_grey = _read_cells(image, described)
        if not may_be_empty and (cells == UNKNOWN).all():
            raise ValueError('the map has no free or occupied cell')
    except ValueError as error:
        raise ValueError(f'cannot use the map {path}: {error}') from None
    if image != path.parent / described.image:
        warn(f'{path.name} names the missing image {described.image}; {image.name} is used instead')
    x_m, y_m, yaw = described.origin
    if yaw:
        warn(
            f'the origin of {path.name} has a yaw of {yaw:g} rad, which Nav2 and the site ignore; '
            'RViz draws the map rotated, so set it to 0'
        )
    return MapCells(cells, described.resolution, (x_m, y_m, 0.0), is_grey)


def image_of(path: Path) -> Path | None:
    """Return the image of a map file; None if the file is invalid."""
    try:
        return _image_path(path, _read_description(path))
    except ValueError:
        return None


def _image_path(path: Path, described: _Description) -> Path:
    named = path.parent / described.image
    # Some map savers write the absolute path, which is wrong once the files have been copied.
    beside = path.parent / PureWindowsPath(described.image).name
    return beside if not os.path.exists(named) and os.path.isfile(beside) else named


def _read_description(path: Path) -> _Description:
    try:
        # Nav2's parser accepts tabs, and PyYAML does not.
        content = yaml.safe_load(decode_text(path.read_bytes(), path.name).replace('\t', ' '))
    except OSError as error:
        raise ValueError(error.strerror) from None
    except yaml.MarkedYAMLError as error:
        raise ValueError(f'invalid YAML: {error}') from None
    except NotUtf8Error:
        if path.suffix.lower() in ('.yaml', '.yml'):
            raise
        content = None  # Probably the map's image.
    except yaml.YAMLError:
        content = None
    if not isinstance(content, dict):
        raise ValueError('give the YAML file that has `image`, `resolution` and `origin`')
    if isinstance(content.get('mode'), str):
        content['mode'] = content['mode'].lower()
    try:
        # Lax conversion accepts `negate: 0`, and `5e-2`, which PyYAML reads as text.
        described = msgspec.convert(content, _Description, strict=False)
    except msgspec.ValidationError as error:
        raise ValueError(str(error).replace('`$.', '`')) from None
    if described.free_thresh > described.occupied_thresh:
        raise ValueError('`free_thresh` must not be above `occupied_thresh`')
    if not 0.0 < described.resolution < math.inf:
        raise ValueError(f'the resolution is {described.resolution:g}, but must be positive')
    if not all(map(math.isfinite, described.origin)):
        raise ValueError('the origin is not finite')
    return described


def _read_cells(path: Path, described: _Description) -> tuple[NDArray[np.int8], NDArray[np.bool_]]:
    """Return the values of the cells, and which of them are grey."""
    try:
        with warnings.catch_warnings():
            warnings.simplefilter('ignore', Image.DecompressionBombWarning)
            opened = Image.open(path)
        with opened as image:
            if image.width * image.height > CELLS_MAX:
                raise ValueError(
                    f'it has {image.width} x {image.height} cells, and the limit is '
                    f'{CELLS_MAX:,}; crop it or use a coarser resolution'
                )
            shades, opaque = _shades_and_opacity(image)
            noise = _JPEG_NOISE if image.format == 'JPEG' else 0
    except (OSError, ValueError, SyntaxError, Image.DecompressionBombError) as error:
        reason = getattr(error, 'strerror', None) or error
        raise ValueError(f'cannot read the map image {path}: {reason}') from None
    cells: NDArray[np.int8] = _values(described)[shades.astype(np.uint8)]
    if described.mode != 'raw':
        cells[~opaque] = UNKNOWN
    is_grey = (shades >= GREY - noise) & (shades <= GREY + noise)
    return cells[::-1], is_grey[::-1]


def _shades_and_opacity(image: Image.Image) -> tuple[NDArray[Any], NDArray[np.bool_] | np.bool_]:
    """Return the shade of each pixel from 0 to 255, and which pixels are fully opaque."""
    if image.mode.startswith('I'):
        # Pillow would clip 16-bit values instead of scaling them.
        return np.asarray(image) >> 8, np.True_
    if image.mode == 'L' and 'transparency' not in image.info:
        return np.asarray(image), np.True_
    pixels = np.asarray(image.convert('RGBA'))
    brightness = np.zeros(pixels.shape[:2], np.uint32)
    for channel, weight in enumerate(_BRIGHTNESS):
        brightness += pixels[..., channel].astype(np.uint32) * weight
    return brightness >> 10, pixels[..., 3] == 255


def _values(described: _Description) -> NDArray[np.int8]:
    """Return the cell value of each of the 256 shades."""
    shades = np.arange(256)
    if described.mode == 'raw':
        return np.where(shades <= OCCUPIED, shades, UNKNOWN).astype(np.int8)
    # Nav2 compares in single precision, which decides for a shade exactly at a threshold.
    share = shades.astype(np.float32) / np.float32(255)
    occupancy = share if described.negate else 1 - share
    low = np.float32(described.free_thresh)
    high = np.float32(described.occupied_thresh)
    between: Any = UNKNOWN
    if described.mode == 'scale' and high > low:
        between = np.floor(OCCUPIED * (occupancy - low) / (high - low) + 0.5)
    values = np.select([occupancy <= low, occupancy >= high], [FREE, OCCUPIED], between)
    return values.astype(np.int8)
