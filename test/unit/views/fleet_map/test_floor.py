"""Floor plans from grids, walls and Nav2's map files."""

from __future__ import annotations

import io
import math
from pathlib import Path

import numpy as np
from PIL import Image
import pytest
import yaml

from swarm_consensus.core.base.geometry.occupancy import grid_of_walls
from swarm_consensus.views.fleet_map.floor import (
    SIDE_MAX,
    UNKNOWN_ALPHA,
    FloorPlan,
    floor_of_grid,
    floor_of_walls,
    read_map_file,
)

WALL, FREE, UNKNOWN = 255, 0, UNKNOWN_ALPHA
DESCRIPTION = {
    'image': 'floor.pgm',
    'resolution': 0.5,
    'origin': [-1, 2, 0.25],
    'negate': 0,
    'occupied_thresh': 0.65,
    'free_thresh': 0.196,
}


def opacity(floor: FloorPlan) -> list[list[int]]:
    """Return the rows of the image, from the top."""
    return np.asarray(Image.open(io.BytesIO(floor.png)).convert('RGBA'))[..., 3].tolist()


def map_file(directory: Path, **changes: object) -> Path:
    (directory / 'floor.pgm').write_bytes(b'P5\n# map_saver\n3 2\n255\n\x00\xcd\xfe\xfe\x32\x80')
    content = {key: each for key, each in (DESCRIPTION | changes).items() if each is not None}
    (directory / 'floor.yaml').write_text(yaml.safe_dump(content))
    return directory / 'floor.yaml'


def test_rotated_grid_keeps_its_position_when_the_unknown_border_is_cropped():
    cells = np.full((5, 6), -1, np.int8)
    cells[1:3, 2:5] = [[100, 0, 0], [0, -1, 0]]
    floor = floor_of_grid(cells, 0.5, (10.0, 20.0, math.pi / 2))
    assert opacity(floor) == [[FREE, UNKNOWN, FREE], [WALL, FREE, FREE]]
    assert floor.origin == pytest.approx((9.5, 21.0, math.pi / 2))
    assert (floor.width_m, floor.height_m) == (1.5, 1.0)
    assert floor.item()['id'] != floor_of_grid(cells, 0.5, (10.0, 20.0, 0.0)).item()['id']


def test_large_grid_is_downsampled_and_keeps_thin_walls():
    cells = np.zeros((3, 3 * SIDE_MAX), np.int8)
    cells[1, 301] = 100
    floor = floor_of_grid(cells, 1.0, (0.0, 0.0, 0.0))
    assert np.flatnonzero(opacity(floor)).tolist() == [100]
    assert (floor.width_m, floor.height_m) == (3 * SIDE_MAX, 3)


def test_walls_are_rasterized_into_every_cell_they_touch():
    cells, cell_m = grid_of_walls([(-5, 0.05, 0.06, 0.075), (-3, 0, -2, 1)], (0, 0, 0.1, 0.1))
    assert cell_m == 0.025 and np.argwhere(cells).tolist() == [[2, 0], [2, 1], [2, 2]]
    floor = floor_of_walls([(1, 2, 5, 2.1), (1, 2, 1.1, 4)])
    assert (*floor.origin, floor.width_m, floor.height_m) == pytest.approx((1, 2, 0, 4, 2))


@pytest.mark.parametrize(
    ('changes', 'rows'),
    [
        ({}, [[WALL, UNKNOWN, FREE], [FREE, WALL, UNKNOWN]]),
        ({'negate': 1}, [[FREE, WALL, WALL], [WALL, UNKNOWN, UNKNOWN]]),
        ({'free_thresh': 0.25, 'occupied_thresh': 0.4}, [[WALL, FREE, FREE], [FREE, WALL, WALL]]),
        ({'mode': 'scale'}, [[WALL, FREE, FREE], [FREE, WALL, 170]]),
        ({'mode': 'raw'}, [[FREE, UNKNOWN], [UNKNOWN, 127]]),
    ],
)
def test_map_file_is_read_like_nav2_map_server(tmp_path, changes, rows):
    floor = read_map_file(map_file(tmp_path, **changes))
    assert opacity(floor) == rows
    assert (floor.origin, floor.height_m) == ((-1, 2, 0), 1)


@pytest.mark.parametrize(
    'pixels',
    [
        np.array([[0, 0x8000, 0xFF00]], np.uint16),
        np.array([[[60, 0, 30, 255], [255, 255, 255, 0], [255, 250, 240, 255]]], np.uint8),
    ],
)
def test_a_png_may_have_16_bits_or_colour_and_transparency(tmp_path, pixels):
    Image.fromarray(pixels).save(tmp_path / 'floor.png')
    assert opacity(read_map_file(map_file(tmp_path, image='floor.png'))) == [[WALL, UNKNOWN, FREE]]


@pytest.mark.parametrize(
    ('changes', 'reason'),
    [
        ({'resolution': None}, 'missing required field `resolution`'),
        ({'resolution': 0}, 'resolution is 0'),
        ({'origin': [0, 0]}, '`origin`'),
        ({'origin': [0, math.nan, 0]}, 'origin is not finite'),
        ({'free_thresh': 0.7}, 'must not be above'),
        ({'occupied_thresh': 65}, '`occupied_thresh`'),
        ({'mode': 'binary'}, '`mode`'),
        ({'image': 'none.pgm'}, 'none.pgm: No such file'),
        ({'image': 'floor.yaml'}, 'cannot read the map image'),
        ({'image': 'grey.pgm'}, 'no free or occupied cell'),
    ],
)
def test_an_invalid_map_file_names_the_cause(tmp_path, changes, reason):
    (tmp_path / 'grey.pgm').write_bytes(b'P5 1 1 255 \x80')
    with pytest.raises(ValueError, match=f'cannot use the map .*floor.yaml: .*{reason}'):
        read_map_file(map_file(tmp_path, **changes))


def test_wrong_map_file_type_or_missing_image_gives_a_clear_error(tmp_path):
    path = map_file(tmp_path)
    with pytest.raises(ValueError, match='give the YAML file'):
        read_map_file(tmp_path / 'floor.pgm')
    with pytest.raises(ValueError, match='No such file'):
        read_map_file(tmp_path / 'none.yaml')
    (tmp_path / 'floor.pgm').write_bytes(b'P5\n3 2\n255\n\x00')
    with pytest.raises(ValueError, match='cannot read the map image'):
        read_map_file(path)
    path.write_text('origin: [0')
    with pytest.raises(ValueError, match='invalid YAML'):
        read_map_file(path)
