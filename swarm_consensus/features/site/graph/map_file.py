"""Reads a map file of Nav2's map_server: a YAML file that names an image."""

from __future__ import annotations

import math
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple
import warnings

import msgspec
import numpy as np
from numpy.typing import NDArray
from PIL import Image
import yaml

from swarm_consensus.core.geometry.occupancy import FREE, OCCUPIED, UNKNOWN
from swarm_consensus.core.geometry.types import Pose

# Reading takes up to 16 bytes for each cell.
CELLS_MAX = 64_000_000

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
    """The cells of a map with the bottom row first, and the pose of its lower left corner."""

    cells: NDArray[np.int8]
    resolution_m: float
    origin: Pose


def read_map_cells(path: Path) -> MapCells:
    """
    Return the content of a map file.

    :raises ValueError: the file or its image is missing or invalid.
    """
    try:
        described = _read_description(path)
        cells = _read_cells(path.parent / described.image, described)
        if (cells == UNKNOWN).all():
            raise ValueError('the map has no free or occupied cell')
        return MapCells(cells, described.resolution, described.origin)
    except ValueError as error:
        raise ValueError(f'cannot use the map {path}: {error}') from None


def _read_description(path: Path) -> _Description:
    try:
        content = yaml.safe_load(path.read_bytes())
    except OSError as error:
        raise ValueError(error.strerror) from None
    except yaml.MarkedYAMLError as error:
        raise ValueError(f'invalid YAML: {error}') from None
    except yaml.YAMLError:
        content = None
    if not isinstance(content, dict):
        raise ValueError('give the YAML file that has `image`, `resolution` and `origin`')
    try:
        # Lax conversion accepts `negate: 0`, and `5e-2`, which PyYAML reads as text.
        described = msgspec.convert(content, _Description, strict=False)
    except msgspec.ValidationError as error:
        raise ValueError(str(error).replace('`$.', '`')) from None
    if described.free_thresh >= described.occupied_thresh:
        raise ValueError('`free_thresh` must be below `occupied_thresh`')
    if not 0.0 < described.resolution < math.inf:
        raise ValueError(f'the resolution is {described.resolution:g}, but must be positive')
    if not all(map(math.isfinite, described.origin)):
        raise ValueError('the origin is not finite')
    return described


def _read_cells(path: Path, described: _Description) -> NDArray[np.int8]:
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
    except (OSError, ValueError, SyntaxError, Image.DecompressionBombError) as error:
        reason = getattr(error, 'strerror', None) or error
        raise ValueError(f'cannot read the map image {path}: {reason}') from None
    cells: NDArray[np.int8] = _values(described)[shades.astype(np.uint8)]
    cells[~opaque] = UNKNOWN
    return cells[::-1]


def _shades_and_opacity(image: Image.Image) -> tuple[NDArray[Any], NDArray[np.bool_] | np.bool_]:
    """Return the shade of each pixel from 0 to 255, and which pixels are fully opaque."""
    if image.mode.startswith('I'):
        # Pillow would clip 16-bit values instead of scaling them.
        return np.asarray(image) >> 8, np.True_
    if image.mode == 'L' and 'transparency' not in image.info:
        return np.asarray(image), np.True_
    pixels = np.asarray(image.convert('RGBA'))
    colors = pixels[..., :3]
    alpha = pixels[..., 3]
    return colors.sum(axis=2, dtype=np.uint16) // 3, alpha == 255


def _values(described: _Description) -> NDArray[np.int8]:
    """Return the cell value of each of the 256 shades."""
    shades = np.arange(256)
    if described.mode == 'raw':
        return np.where(shades <= OCCUPIED, shades, UNKNOWN).astype(np.int8)
    occupancy = shades / 255 if described.negate else 1 - shades / 255
    low = described.free_thresh
    high = described.occupied_thresh
    scaled = np.rint(OCCUPIED * (occupancy - low) / (high - low))
    between = scaled if described.mode == 'scale' else UNKNOWN
    return np.select([occupancy > high, occupancy < low], [OCCUPIED, FREE], between).astype(np.int8)
