"""
Distance to an object's near side, from a depth image, lidar scan or point cloud.

A box also contains background, and sometimes foreground. The measurements in the box are therefore
split at gaps, and the nearest cluster of significant size is the object.
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, Union

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.values import value

Buffer = Union[bytes, bytearray, memoryview, 'array[int]']

# Central fraction of the box in which the object's near side is searched.
INNER_SHARE = 0.5
INNER_RAYS_MIN = 4
# Number of samples per axis in a box.
SAMPLES = 24
# Samples per axis for a box and its surroundings, where thin parts also matter.
SAMPLES_AROUND = 48
# Minimum gap between two surfaces: a constant plus a fraction of the distance.
GAP_M = 0.05
GAP_SHARE = 0.05
# A smaller fraction of the measurements is treated as a cable or twig in the foreground.
SLIVER = 0.25
# Minimum fraction of valid pixels in a box; the rest may be out of range or too bright.
MEASURED_MIN = 0.05
# Detector boxes may be too small by this many pixels.
MARGIN_PX = 3.0

# Item type and metres per unit, by encoding (REP-118).
DEPTH_ENCODINGS = {'16UC1': ('u2', 1e-3), 'mono16': ('u2', 1e-3), '32FC1': ('f4', 1.0)}


@value
class DepthPicture:
    """
    A depth image: raw distances along the optical axis.

    :param items: shape (height, width); 0 and NaN mean no measurement.
    :param unit: metres per unit.
    """

    items: NDArray[Any]
    unit: float


@value
class Surface:
    """
    The side of an object that faces the camera.

    :param box: its bounding box in the image.
    :param near: its distance in m; `far` is the distance of its edges.
    """

    box: Floats
    near: float
    far: float


@value
class Samples:
    """
    Measurements at some pixels of the camera, each of shape (n,).

    :param height: z in a level frame; None for a scan, which has a single height.
    """

    x: Floats
    y: Floats
    distance: Floats
    height: Floats | None = None

    def within(self, box: Floats) -> Samples:
        """Return the samples inside a box."""
        which = np.flatnonzero(_within(self.x, self.y, box))
        height = None if self.height is None else self.height[which]
        return Samples(self.x[which], self.y[which], self.distance[which], height)


def view_depth(
    data: Buffer, *, encoding: str, height: int, width: int, step: int, is_bigendian: bool
) -> DepthPicture:
    """
    Return a zero-copy view of a depth sensor_msgs/Image.

    :raises PerceptionError: it is not a depth image, or its sizes are inconsistent.
    """
    if encoding not in DEPTH_ENCODINGS:
        raise PerceptionError(
            'bad_depth',
            f'a depth image in {encoding[:40]!r}: 16UC1 (mm) and 32FC1 (m) are known; is this '
            'the topic of the depth?',
        )
    kind, unit = DEPTH_ENCODINGS[encoding]
    dtype = np.dtype(('>' if is_bigendian else '<') + kind)
    size = memoryview(data).nbytes
    if not (height and width) or step % dtype.itemsize or step < width * dtype.itemsize:
        raise PerceptionError(
            'bad_depth',
            f'a depth image of {width} x {height} pixels cannot have rows of {step} bytes',
        )
    if size < height * step:
        raise PerceptionError(
            'bad_depth', f'a depth image of {size} bytes where {height * step} are expected'
        )
    items = np.frombuffer(data, dtype, count=height * step // dtype.itemsize)
    return DepthPicture(items.reshape(height, -1)[:, :width], unit)


def depth_in(picture: DepthPicture, box: Floats, before: Sequence[Surface] = ()) -> float:
    """
    Return the distance in m along the optical axis to the object in a box.

    :param before: surfaces of the objects in front of it.
    :raises PerceptionError: the box contains no usable measurement.
    """
    height, width = picture.items.shape
    # Try the centre first, then the whole box if the centre is occluded or empty.
    for share in (INNER_SHARE, 1.0):
        x = _inner(box[0], box[2], width, share)
        y = _inner(box[1], box[3], height, share)
        found = picture.items[y, x].astype(np.float64) * picture.unit
        left = _left(_centres(x), _centres(y)[:, None], found, before)
        measured = found[left & np.isfinite(found) & (found > 0)]
        if measured.size >= (SLIVER if before else MEASURED_MIN) * found.size:
            return nearest_surface(measured)
    if before:
        raise PerceptionError('hidden', 'a nearer object occludes this one')
    raise PerceptionError('no_depth', 'the depth image has no measurement in the box')


def samples_in(picture: DepthPicture, box: Floats) -> Samples:
    """Return the measurements on a grid over a box, which may extend beyond the image."""
    height, width = picture.items.shape
    x = _inner(max(box[0], 0), box[2], width, 1.0, SAMPLES_AROUND)
    y = _inner(max(box[1], 0), box[3], height, 1.0, SAMPLES_AROUND)
    found = picture.items[y, x].astype(np.float64) * picture.unit
    across = np.empty(found.shape)
    down = np.empty(found.shape)
    across[:] = _centres(x)
    down[:] = _centres(y)[:, None]
    measured = np.isfinite(found) & (found > 0)
    return Samples(across[measured], down[measured], found[measured])


def depth_in_cloud(samples: Samples, box: Floats, before: Sequence[Surface] = ()) -> float:
    """Return the distance as `depth_in` does, but from a point cloud."""
    margin = np.tile(box[2:] - box[:2], 2) * (1, 1, -1, -1) * (1 - INNER_SHARE) / 2
    for part, least in ((box + margin, INNER_RAYS_MIN), (box, 1)):
        found = samples.within(part)
        left = found.distance[_left(found.x, found.y, found.distance, before)]
        if left.size >= max(least, SLIVER * found.distance.size):
            return nearest_surface(left)
    if found.distance.size:
        raise PerceptionError('hidden', 'a nearer object occludes this one')
    raise PerceptionError('no_range', 'the point cloud has no point in the box')


def points_of_scan(
    ranges: Floats, angle_min: float, angle_increment: float, range_min: float, range_max: float
) -> Floats:
    """
    Return the points of a sensor_msgs/LaserScan in its own frame, shape (n, 3).

    :raises PerceptionError: the scan's angles or limits are invalid.
    """
    if not (np.isfinite([angle_min, angle_increment]).all() and angle_increment):
        raise PerceptionError(
            'bad_scan', f'invalid scan angles: start {angle_min}, increment {angle_increment}'
        )
    # A driver that does not set range_max sends 0.
    limit = range_max if range_max > range_min else np.inf
    met = np.isfinite(ranges) & (ranges >= max(range_min, 0.0)) & (ranges <= limit) & (ranges > 0)
    angles = angle_min + angle_increment * np.flatnonzero(met)
    distances = ranges[met]
    return np.stack(
        [distances * np.cos(angles), distances * np.sin(angles), np.zeros_like(distances)], axis=1
    )


def distance_in_scan(
    pixels: Floats, level: Floats, box: Floats, before: Sequence[Surface] = ()
) -> float:
    """
    Return the horizontal distance in m from the camera to the scanned object in a box.

    :param pixels: image coordinates of the scan points, shape (n, 2); NaN if not visible.
    :param level: their horizontal distances from the camera, shape (n,).
    :param before: surfaces of the objects in front of it.
    :raises PerceptionError: no ray hit the object.
    """
    x, y = pixels.T
    inside = _within(x, y, box)
    count = np.count_nonzero(inside)
    inside &= _left(x, y, level, before)
    if np.count_nonzero(inside) < SLIVER * count:
        raise PerceptionError('hidden', 'a nearer object occludes this one')
    margin = (box[2] - box[0]) * (1 - INNER_SHARE) / 2
    inner = inside & (x > box[0] + margin) & (x < box[2] - margin)
    # Only one or two rays hit a narrow object, and not always in its centre.
    inside = inner if np.count_nonzero(inner) >= INNER_RAYS_MIN else inside
    if not inside.any():
        raise PerceptionError(
            'no_range', 'no ray of the scan hit the object: it is too narrow, too low or too high'
        )
    return nearest_surface(level[inside])


def nearest_surface(distances: Floats) -> float:
    """Return the median of the nearest significant cluster of distances."""
    ordered = np.sort(distances)
    gaps = np.flatnonzero(ordered[1:] - ordered[:-1] > GAP_M + GAP_SHARE * ordered[:-1]) + 1
    ends = [0, *gaps.tolist(), ordered.size]
    parts = [(last - first, first) for first, last in pairwise(ends)]
    size, first = next((part for part in parts if part[0] >= SLIVER * ordered.size), max(parts))
    return float((ordered[first + (size - 1) // 2] + ordered[first + size // 2]) / 2)


def _within(x: Floats, y: Floats, box: Floats) -> NDArray[np.bool_]:
    return np.asarray((x > box[0]) & (x < box[2]) & (y > box[1]) & (y < box[3]))


def _left(x: Floats, y: Floats, distances: Floats, before: Sequence[Surface]) -> NDArray[np.bool_]:
    """Return which measurements do not belong to any of the objects in front."""
    left = np.ones(distances.shape, np.bool_)
    for each in before:
        gap = GAP_M + GAP_SHARE * each.near
        left &= ~(
            _within(x, y, each.box + (-MARGIN_PX, -MARGIN_PX, MARGIN_PX, MARGIN_PX))
            & (distances > each.near - gap)
            & (distances < each.far + gap)
        )
    return left


def _centres(pixels: slice) -> Floats:
    return np.arange(pixels.start + 0.5, pixels.stop, pixels.step, dtype=np.float64)


def _inner(low: float, high: float, size: int, share: float, count: int = SAMPLES) -> slice:
    """Return the pixels around the middle of a side, at most `count` of them."""
    margin = (high - low) * (1 - share) / 2
    first = min(max(int(low + margin), 0), size - 1)
    last = min(max(int(np.ceil(high - margin)), first + 1), size)
    return slice(first, last, -(-(last - first) // count))
