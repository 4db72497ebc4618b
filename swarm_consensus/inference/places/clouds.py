"""The points of a sensor_msgs/PointCloud2."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.surfaces import Buffer

# FLOAT32 and FLOAT64 of sensor_msgs/PointField. Integers would need a scale, which no field gives.
DATATYPES = {7: 'f4', 8: 'f8'}
# Limits the processing time per image. A VGA cloud keeps every fifth point.
POINTS_MAX = 60_000
# Larger coordinates mark "no return" and would overflow. UTM coordinates are smaller.
COORDINATE_MAX_M = 1e8


def points_of_cloud(
    data: Buffer,
    *,
    fields: Mapping[str, tuple[int, int]],
    height: int,
    width: int,
    point_step: int,
    row_step: int,
    is_bigendian: bool,
) -> Floats:
    """
    Return the valid points of a cloud in its own frame, shape (n, 3).

    :param fields: offset and datatype, by name.
    :raises PerceptionError: the cloud lacks x, y or z, or its sizes are inconsistent.
    """
    if not all(name in fields and fields[name][1] in DATATYPES for name in 'xyz'):
        raise _bad(f'x, y and z as FLOAT32 or FLOAT64 are missing in {list(fields)[:10]}')
    if not height * width:
        return np.zeros((0, 3))
    # Some drivers leave row_step at 0.
    row_step = row_step if height > 1 and row_step else width * point_step
    size = memoryview(data).nbytes
    if row_step < width * point_step or size < (height - 1) * row_step + width * point_step:
        raise _bad(
            f'{size} bytes for {width} x {height} points of {point_step} bytes, in rows of '
            f'{row_step} bytes'
        )
    columns = []
    for name in 'xyz':
        offset, datatype = fields[name]
        dtype = np.dtype(('>' if is_bigendian else '<') + DATATYPES[datatype])
        if offset + dtype.itemsize > point_step:
            raise _bad(f'{name} is at byte {offset} of a point of {point_step} bytes')
        columns.append(np.ndarray((height, width), dtype, data, offset, (row_step, point_step)))
    with np.errstate(invalid='ignore'):
        largest = np.abs(columns).max(axis=0)
        # Drivers mark a missing return with nan, or with the origin.
        points = np.stack([each[(largest > 0) & (largest < COORDINATE_MAX_M)] for each in columns])
    return np.asarray(points.T, np.float64)


def thinned(points: Floats) -> Floats:
    """Subsample to about POINTS_MAX points, randomly, as a stride can drop lidar rings."""
    if len(points) <= POINTS_MAX:
        return points
    return points[np.random.default_rng(0).random(len(points)) < POINTS_MAX / len(points)]


def _bad(text: str) -> PerceptionError:
    return PerceptionError('bad_cloud', f'invalid point cloud: {text}')
