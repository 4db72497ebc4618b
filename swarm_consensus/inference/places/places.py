"""
Five methods for converting image boxes to 3D positions with a covariance.

Each method is a relation that gives an object's distance. Each uncertain input is varied by one
standard deviation in both directions, and the resulting displacements form the covariance. Errors
thus pass through the same geometry as the positions.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import field
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.places.clouds import thinned
from swarm_consensus.inference.places.occlusion import DepthReading, examine, surroundings
from swarm_consensus.inference.places.overlaps import Distances, Flags, Overlaps
from swarm_consensus.inference.places.sighting import CameraView, Sighting
from swarm_consensus.inference.places.surfaces import (
    DepthPicture,
    Samples,
    depth_in,
    depth_in_cloud,
    distance_in_scan,
    samples_in,
)

# Ratio of an object's thickness to its width, and its standard deviation.
THICKNESS = 0.95
THICKNESS_NOISE = 0.3
# Edge error as a fraction of the box side; larger boxes are off by more pixels.
EDGE_SHARE = 0.02
# An object this close to the image border may extend beyond it, by this fraction of its side.
BORDER_PX = 1.5
CUT_SHARE = 0.4
# A box at the border is only a strip of its object if it covers less than this share of the image.
STRIP_SHARE = 0.2
# Larger relative errors are no longer ellipsoidal: near the horizon the distance goes to infinity.
DISTANCE_ERROR_MAX = 0.3
# Minimum position uncertainty; no calibration is more accurate.
FLOOR_M = 0.005
# Tolerance for the aspect ratio of a depth image: drivers round sizes to a multiple of 4 or 8.
ASPECT_SHARE = 0.02
# A box edge lies within this many standard deviations of the object's edge.
EDGE_DEVIATIONS = 2.5


@value
class Noise:
    """
    Standard deviations of the inputs to a position estimate.

    :param box_px: error of each box edge, in pixels.
    :param depth: depth image error at 1 m, in m; it grows with the square of the distance.
    :param range_m: lidar range error.
    :param ground_m: error of the camera height above the ground.
    :param camera_turn: camera orientation error about each axis, in rad.
    :param size: relative height variation among objects with the same label.
    """

    box_px: float = 2.0
    depth: float = 0.0025
    range_m: float = 0.02
    ground_m: float = 0.01
    camera_turn: float = 0.01
    size: float = 0.08


@value
class Place:
    """
    Position and size of an object, in the frame of the view.

    :param position: centre of the object, shape (3,).
    :param covariance: shape (3, 3), m2.
    :param size: extent along x, y and z.
    """

    position: Floats
    covariance: Floats
    size: Floats


# Result for one box: its position, or the reason why it is unknown.
Answer = Place | PerceptionError


@value
class Measure:
    """
    One method's measurement of the object in a box.

    :param thickness: how far the object extends towards the camera where it was measured, in
        widths.
    :param hidden: edges of the box at which the measurements show a nearer object, shape (4,).
    """

    value: float
    deviation: float
    thickness: float = THICKNESS
    hidden: Flags = field(default_factory=lambda: np.zeros(4, np.bool_))


# Maps a sighting and measured values to distances along `ahead`.
Relation = Callable[[Sighting, Floats], Floats]
# Maps a box index and the box to the near side of its object.
Read = Callable[[int, Floats], DepthReading]


def from_depth(
    view: CameraView, boxes: Floats, picture: DepthPicture, noise: Noise
) -> list[Answer]:
    """
    Locate objects using a depth image of the camera's view, at any resolution.

    :raises PerceptionError: the depth image has a different aspect ratio, and thus a different
        view.
    """
    camera = view.camera
    height, width = picture.items.shape
    scale = np.array([width / camera.width, height / camera.height] * 2)
    if abs(scale[0] / scale[1] - 1.0) > ASPECT_SHARE:
        raise PerceptionError(
            'bad_depth',
            f'the depth image has {width} x {height} pixels and the camera {camera.width} x '
            f'{camera.height}, which is another aspect ratio: take the depth that is registered to '
            'this camera (depth_registered, aligned_depth_to_color)',
        )

    distances = Distances(
        boxes * scale,
        camera.focal[0] * scale[0],
        lambda box, before: depth_in(picture, box, before),
    )
    error_px = max(EDGE_DEVIATIONS * noise.box_px, 1.0 / scale[0])
    slopes = _slopes(view, boxes)

    def read(number: int, box: Floats) -> DepthReading:
        found = samples_in(picture, surroundings(box, error_px) * scale)
        x = found.x / scale[0]
        y = found.y / scale[1]
        corner, across, up = slopes[number]
        slope = corner + across * (x - box[0]) + up * (box[3] - y)
        samples = Samples(x, y, found.distance, found.distance * slope)
        return examine(samples, box, distances.distance_of(number), camera.focal[0], error_px)

    return _from_depths(view, boxes, read, noise)


def from_cloud(view: CameraView, boxes: Floats, points: Floats, noise: Noise) -> list[Answer]:
    """Locate objects using a point cloud; `points` is (n, 3) in the frame of the view."""
    camera = view.camera
    to_camera = view.pose.inverse()
    ahead = points @ to_camera.rotation[2] + to_camera.translation[2] > 0
    points = thinned(points[ahead])
    optical = to_camera.apply(points)
    x, y = camera.pixels(optical).T + 0.5
    image = np.array([0.0, 0.0, camera.width, camera.height])
    samples = Samples(x, y, optical[:, 2], points[:, 2]).within(image)
    distances = Distances(
        boxes, camera.focal[0], lambda box, before: depth_in_cloud(samples, box, before)
    )
    read = _lidar_reader(view, samples, distances, noise)
    # A cloud may come from a depth camera or a lidar, so include both errors.
    return _from_depths(view, boxes, read, noise, noise.range_m)


def _lidar_reader(view: CameraView, samples: Samples, distances: Distances, noise: Noise) -> Read:
    """Return the reader for a separate sensor, whose points shift with a misaligned camera."""
    focal = view.camera.focal[0]
    error_px = EDGE_DEVIATIONS * math.hypot(noise.box_px, noise.camera_turn * focal)

    def read(number: int, box: Floats) -> DepthReading:
        around = samples.within(surroundings(box, error_px))
        return examine(around, box, distances.distance_of(number), focal, error_px)

    return read


def _from_depths(
    view: CameraView, boxes: Floats, read: Read, noise: Noise, range_m: float = 0.0
) -> list[Answer]:
    """
    Locate objects from distances along the optical axis.

    :param range_m: the part of the standard deviation that does not grow with the distance.
    """
    # Depth is measured along the optical axis, but an object may be off-axis.
    along = view.camera.rays((boxes[:, :2] + boxes[:, 2:]) / 2 - 0.5)[:, 2].tolist()

    def measure(number: int, box: Floats) -> Measure:
        reading = read(number, box)
        depth = reading.distance
        deviation = math.hypot(noise.depth * depth * depth, range_m, reading.doubt / along[number])
        thickness = THICKNESS * reading.breadth
        return Measure(depth / along[number], deviation, thickness, reading.hidden)

    def distance(seen: Sighting, near_side: Floats) -> Floats:
        ahead = np.einsum('ij,ij->i', seen.middle, seen.ahead)
        return np.asarray(ahead * near_side / (1 - seen.near))

    return _locate(view, boxes, measure, distance, noise)


def _slopes(view: CameraView, boxes: Floats) -> Floats:
    """
    Return the height per metre of depth, linearized over each box; undistorting samples is slow.

    :returns: its value at the lower left corner, and its change per pixel to the right and upwards.
    """
    rays = view.camera.rays(boxes[:, [0, 3, 2, 3, 0, 1]].reshape(-1, 2) - 0.5)
    with np.errstate(all='ignore'):
        slopes = (rays @ view.pose.rotation[2] / rays[:, 2]).reshape(-1, 3)
        slopes[:, 1:] = (slopes[:, 1:] - slopes[:, :1]) / (boxes[:, 2:] - boxes[:, :2])
    return np.asarray(slopes)


def from_scan(view: CameraView, boxes: Floats, points: Floats, noise: Noise) -> list[Answer]:
    """Locate objects using scan returns; `points` is (n, 3) in the frame of the view."""
    pixels = view.camera.pixels(view.pose.inverse().apply(points)) + 0.5
    level = np.hypot(*(points - view.pose.translation)[:, :2].T)
    distances = Distances(
        boxes,
        view.camera.focal[0],
        lambda box, before: distance_in_scan(pixels, level, box, before),
    )
    read = _lidar_reader(view, Samples(pixels[:, 0], pixels[:, 1], level), distances, noise)

    def measure(number: int, box: Floats) -> Measure:
        reading = read(number, box)
        deviation = math.hypot(noise.range_m, reading.doubt)
        return Measure(reading.distance, deviation, THICKNESS * reading.breadth, reading.hidden)

    def distance(seen: Sighting, near_side: Floats) -> Floats:
        distances: Floats = np.where(seen.steep, np.nan, near_side / (1 - seen.near))
        return distances

    return _locate(view, boxes, measure, distance, noise)


def from_ground(
    view: CameraView, boxes: Floats, ground_z: float, noise: Noise, rounded: Collection[int] = ()
) -> list[Answer]:
    """
    Locate objects that stand on the plane z = `ground_z` of the view.

    :param rounded: indices of objects that touch the plane only below their centre, like balls.
    """
    height = float(view.pose.translation[2]) - ground_z

    hidden = Overlaps(boxes).hidden

    def measure(number: int, box: Floats) -> Measure:
        if height <= 0:
            raise PerceptionError(
                'no_ground',
                f'the camera is {-height:.2f} m below the ground: check places_ground and the '
                'frames',
            )
        if box[3] > view.camera.height - BORDER_PX:
            raise PerceptionError(
                'cut_off',
                'the box touches the bottom edge of the image, so its ground contact is not '
                'visible',
            )
        if hidden[number, 3]:
            raise PerceptionError('cut_off', 'a nearer object occludes the bottom of this one')
        return Measure(height, noise.ground_m, 0.0 if number in rounded else THICKNESS)

    def distance(seen: Sighting, above: Floats) -> Floats:
        drop = np.where(seen.low < 0, -seen.low, np.nan)
        # Seen from above, the far side is the one on the ground.
        near = np.where(seen.steep, -seen.near, seen.near)
        return np.asarray(above / np.where(seen.steep, 1.0, drop) / (1 - near))

    return _locate(view, boxes, measure, distance, noise)


def from_size(
    view: CameraView, boxes: Floats, heights: Sequence[float], noise: Noise
) -> list[Answer]:
    """Locate objects from their known heights in m; NaN means unknown."""
    hidden = Overlaps(boxes).hidden

    def measure(number: int, box: Floats) -> Measure:
        tall = heights[number]
        if not tall > 0:
            raise PerceptionError('no_size', 'no height is given for this label')
        if box[1] < BORDER_PX or box[3] > view.camera.height - BORDER_PX:
            raise PerceptionError('cut_off', 'the box touches the top or bottom edge of the image')
        if hidden[number, [1, 3]].any():
            raise PerceptionError(
                'cut_off', 'a nearer object occludes the top or bottom of this one'
            )
        return Measure(tall, noise.size * tall)

    def distance(seen: Sighting, tall: Floats) -> Floats:
        low, high = seen.vertical_extent()
        return np.where(seen.steep, np.nan, tall / (high - low))

    return _locate(view, boxes, measure, distance, noise)


def _locate(
    view: CameraView,
    boxes: Floats,
    measure: Callable[[int, Floats], Measure],
    relation: Relation,
    noise: Noise,
) -> list[Answer]:
    answers: dict[int, Answer] = {}
    measured = {}
    for number, box in enumerate(boxes):
        try:
            _check_box(view, box)
            _check_not_a_strip(view, box)
            measured[number] = measure(number, box)
        except PerceptionError as error:
            answers[number] = error
    if measured:
        which = list(measured)
        hidden = Overlaps(boxes).hidden[which] | [each.hidden for each in measured.values()]
        found = _vary(
            view,
            boxes=boxes[which],
            hidden=hidden,
            measured=[*measured.values()],
            relation=relation,
            noise=noise,
        )
        answers.update(zip(measured, found, strict=True))
    return [answers[number] for number in range(len(boxes))]


def _check_box(view: CameraView, box: Floats) -> None:
    x_min, y_min, x_max, y_max = box
    # The check is written so that NaN fails it.
    if not (0 <= x_min < x_max <= view.camera.width and 0 <= y_min < y_max <= view.camera.height):
        raise PerceptionError(
            'bad_box',
            f'the box {np.round(box, 1).tolist()} is outside the image of {view.camera.width} x '
            f'{view.camera.height} pixels',
        )


def _at_border(view: CameraView, boxes: Floats) -> Flags:
    """Return the edges of boxes (..., 4) beyond which the image ends."""
    size = np.array([view.camera.width, view.camera.height] * 2)
    return np.asarray(np.minimum(boxes, size - boxes) < BORDER_PX)


def _check_not_a_strip(view: CameraView, box: Floats) -> None:
    """
    Refuse an object of which most may be outside the image.

    A strip does not show how large the rest is. It would be located at the rim of the object, with
    the small error of a small object, and become a second track.
    """
    left, top, right, bottom = box.tolist()
    for low, high, size in ((left, right, view.camera.width), (top, bottom, view.camera.height)):
        if min(low, size - high) < BORDER_PX and (high - low) / size < STRIP_SHARE:
            raise PerceptionError('cut_off', 'only a narrow strip of the object is in the image')


def _vary(
    view: CameraView,
    boxes: Floats,
    hidden: Flags,
    measured: Sequence[Measure],
    relation: Relation,
    noise: Noise,
) -> list[Answer]:
    """
    Locate boxes, then repeat with each error applied to estimate the covariance.

    :param hidden: box edges hidden by a nearer object, shape (n, 4).
    :param measured: measurement of each box.
    """
    sides = np.tile(boxes[:, 2:] - boxes[:, :2], 2)
    edges = np.hypot(noise.box_px, EDGE_SHARE * sides)
    cut = hidden | _at_border(view, boxes)
    edges = np.where(cut, np.hypot(edges, CUT_SHARE * sides), edges)
    others = np.tile([THICKNESS_NOISE, *[noise.camera_turn] * 3], (len(boxes), 1))
    values, of_values, thickness = np.array(
        [(each.value, each.deviation, each.thickness) for each in measured]
    ).T
    deviations = np.concatenate([edges, others, of_values[:, None]], axis=1)
    count = deviations.shape[1]
    signs = np.concatenate([np.zeros((1, count)), np.eye(count), -np.eye(count)])
    errors = (deviations[:, None] * signs).reshape(-1, count)
    base = np.repeat(np.column_stack([boxes, values, thickness]), len(signs), axis=0)
    seen = Sighting(
        view,
        base[:, :4] + errors[:, :4],
        base[:, 5] + errors[:, 4],
        errors[:, 5:8],
        variations=len(signs),
    )
    with np.errstate(all='ignore'):
        distances = relation(seen, base[:, 4] + errors[:, 8])
        places = seen.centre(distances).reshape(len(boxes), -1, 3)
        sizes = seen.size(distances)[:: len(signs)]
    moves = (places[:, 1 : count + 1] - places[:, count + 1 :]) / 2
    covariances = moves.transpose(0, 2, 1) @ moves + np.eye(3) * FLOOR_M**2
    usable = np.isfinite(places).all(axis=(1, 2)) & (
        distances.reshape(len(boxes), -1).min(axis=1) > 0
    )
    return [
        _checked(Place(places[number, 0], covariances[number], sizes[number]), seen.origin)
        if usable[number]
        else PerceptionError('no_place', _no_place(seen, number * len(signs)))
        for number in range(len(boxes))
    ]


def _checked(place: Place, origin: Floats) -> Answer:
    away = float(np.linalg.norm(place.position - origin))
    error = float(np.trace(place.covariance)) ** 0.5
    if error > DISTANCE_ERROR_MAX * away:
        return PerceptionError(
            'too_uncertain', f'the position is uncertain by {error:.2g} m at {away:.2g} m'
        )
    return place


def _no_place(seen: Sighting, row: int) -> str:
    if not np.isfinite(seen.middle[row]).all():
        return 'the box is outside the calibrated area of the image'
    if seen.steep[row]:
        return (
            'the camera looks up or down too steeply: only the methods depth and ground work at '
            'this angle'
        )
    return 'the bottom of the box is at or above the horizon, so its ray misses the ground'
