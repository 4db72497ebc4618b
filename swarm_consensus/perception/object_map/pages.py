"""
What a robot tells the others of its tracks: pages, of which the newest of each number counts.

A track stays on the page that it was first put on, and is gone when a newer page comes without it.
So pages may be lost, late or repeated; none of them refers to another one. The first page is small
and leaves often: it says where the robot is, which tracks have moved since their own page left, and
which objects of others the robot has looked for in vain.

Numbers are small integers, so that a track takes some 30 bytes on the wire.
"""

from __future__ import annotations

import math
from typing import Annotated, Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.errors import PerceptionError
from swarm_consensus.perception.tracker import Tracks
from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.values import value

Floats = NDArray[np.float64]

PAGES_MAX = 33
TRACKS_PER_PAGE = 16
DENIED_MAX = 256
ALIASES_MAX = 8
LABELS_PER_TRACK = 3
ID_MAX = 2**31 - 1
LENGTH_M = 1e-3
SIZE_M = 1e-2
LENGTH_MAX = 2**31 - 1
_FAR = Bounds(minimum=-LENGTH_MAX - 1, maximum=LENGTH_MAX)
# Coordinates reach as far as those of tasks, well beyond UTM and ECEF. A float64 resolves 0.1 um
# there.
COORDINATE_MAX = 10**12
COORDINATE_MAX_M = COORDINATE_MAX * LENGTH_M
# Angles are in steps of 1e-6 rad: with more, a place 50 m away would be centimetres off.
ANGLE_RAD = 1e-6
# Standard deviations are 1 mm times a power: steps of 6 %, up to 1.6 km.
DEVIATION_STEP, DEVIATION_MAX = 0.06, 238
# All else that says how far off a place or velocity may be goes as far, in mm and mm/s: with more,
# beside a small deviation, a covariance has no inverse.
SPREAD_MAX = 1_600_000
# Log-odds and log-shares, in steps of 1/8.
ODDS_STEP, ODDS_MAX = 0.125, 120
SHARE_MAX = 100

Length = Annotated[int, _FAR]
Coordinate = Annotated[int, Bounds(minimum=-COORDINATE_MAX, maximum=COORDINATE_MAX)]
Deviation = Annotated[int, Bounds(maximum=DEVIATION_MAX)]
ObjectId = Annotated[int, Bounds(minimum=1, maximum=ID_MAX)]


@value
class TrackReport:
    """
    One track, as of the stamp of its page.

    :param number: of the track, never used again by its robot in this boot.
    :param seen_ms: how long ago it was last detected.
    :param position: x, y, z in mm.
    :param deviations: diagonal of the Cholesky factor of the covariance, as steps.
    :param skews: the rest of that factor, row by row, in mm.
    :param size: along each axis in cm; empty: not known.
    :param velocity: along x, y, z in mm/s, with its standard deviation; empty: it is at rest.
    :param existence: log-odds in eighths, from 0: even.
    :param labels: places in the labels of the page, each with its negative log-probability in
        eighths; the likeliest first.
    :param ids: of the object that it is; behind it those by which this was known before.
    """

    number: int
    seen_ms: int
    position: tuple[Coordinate, Coordinate, Coordinate]
    deviations: tuple[Deviation, Deviation, Deviation]
    skews: tuple[Length, Length, Length]
    size: Annotated[tuple[Length, ...], Bounds(length_max=3)]
    velocity: Annotated[tuple[Length, ...], Bounds(length_max=4)]
    existence: Annotated[int, Bounds(maximum=ODDS_MAX)]
    labels: Annotated[
        tuple[tuple[int, Annotated[int, Bounds(maximum=SHARE_MAX)]], ...],
        Bounds(length_max=LABELS_PER_TRACK),
    ]
    ids: Annotated[tuple[ObjectId, ...], Bounds(length_max=1 + ALIASES_MAX)]


@value
class Denial:
    """
    An object that the robot should have seen, and did not.

    :param looked_ms: how long ago it last looked.
    :param evidence: that nothing is there: log-odds in eighths.
    """

    object: ObjectId
    looked_ms: int
    evidence: Annotated[int, Bounds(maximum=ODDS_MAX)]


@value
class Placement:
    """
    Where the own frame of a robot is in the frame that robots without a map have found together.

    :param founded_us: when that frame was found, and `founder`, by which robot: both are its name.
    :param since_us: since when this robot has known where it is there.
    :param shift: of the origin, along x and y in mm.
    :param heading: in steps of ANGLE_RAD.
    :param deviation: standard deviation in mm of the shift, where the objects are.
    :param turn_deviation: of the heading.
    """

    founded_us: int
    founder: str
    since_us: int
    shift: tuple[Coordinate, Coordinate]
    heading: Length
    deviation: Length
    turn_deviation: Length


@value
class Page:
    """
    A page of one robot.

    :param stamp_us: time to which the tracks are predicted, by the clock of detections.
    :param labels: that the tracks of this page name.
    :param tracks: those that have a place on this page; on the first page newer states of tracks
        on others.
    :param pose: of the robot: x, y, z in mm, heading in mrad; empty where it is not known. On the
        first page, like `denied` and `placed`.
    :param frame: 0: the tracks are in the map that all robots have. Else the number of the frame
        of this robot alone; a greater one comes when the robot has lost its way.
    :param placed: where that frame is in the common one; empty: the robot does not know it yet.
    """

    stamp_us: int
    labels: Annotated[tuple[str, ...], Bounds(length_max=TRACKS_PER_PAGE * LABELS_PER_TRACK)] = ()
    tracks: Annotated[tuple[TrackReport, ...], Bounds(length_max=TRACKS_PER_PAGE)] = ()
    pose: Annotated[tuple[Coordinate, ...], Bounds(length_max=4)] = ()
    denied: Annotated[tuple[Denial, ...], Bounds(length_max=DENIED_MAX)] = ()
    frame: int = 0
    placed: Annotated[tuple[Placement, ...], Bounds(length_max=1)] = ()


def is_wide(page: Page) -> bool:
    """Return whether a coordinate of a page needs more than 32 bits: beyond 2,147 km."""
    places = (
        page.pose,
        *(track.position for track in page.tracks),
        *(placed.shift for placed in page.placed),
    )
    return not all(-LENGTH_MAX - 1 <= each <= LENGTH_MAX for place in places for each in place)


def in_range(tracks: Tracks) -> NDArray[np.bool_]:
    """Return which tracks a page can hold without clipping. A track with a NaN is not in range."""
    variances = np.diagonal(tracks.covariances, axis1=1, axis2=2)
    return np.asarray(
        (np.abs(tracks.states[:, :3]) <= COORDINATE_MAX_M).all(axis=1)
        & (np.abs(tracks.states[:, 3:]) <= LENGTH_MAX * LENGTH_M).all(axis=1)
        & (np.abs(tracks.sizes) <= LENGTH_MAX * SIZE_M).all(axis=1)
        & (variances <= (LENGTH_M * math.exp(DEVIATION_STEP * DEVIATION_MAX)) ** 2).all(axis=1)
    )


def reports(tracks: Tracks, ids: list[tuple[int, ...]], stamp_ns: int) -> list[TrackReport]:
    """
    Return what to say of tracks; labels are places in `tracks.labels` until they are on a page.

    :param tracks: all of them `in_range`.
    :param ids: of each track.
    :param stamp_ns: time to which they are predicted.
    """
    factor = np.asarray(np.linalg.cholesky(tracks.covariances[:, :3, :3]), np.float64)
    diagonal = np.diagonal(factor, axis1=1, axis2=2)
    steps = np.log(np.maximum(diagonal / LENGTH_M, 1.0)) / DEVIATION_STEP
    spread = np.sqrt(np.trace(tracks.covariances[:, 3:, 3:], axis1=1, axis2=2) / 3.0)
    existence = tracks.existence.clip(0.5, 1.0 - 1e-9)
    best = np.argsort(-tracks.log_beliefs, axis=1, kind='stable')[:, :LABELS_PER_TRACK]
    shares = tracks.log_beliefs[np.arange(len(best))[:, None], best] / -ODDS_STEP
    # One table is rounded much faster than an array for each field.
    table = np.column_stack(
        (
            tracks.states / LENGTH_M,
            spread / LENGTH_M,
            factor[:, (1, 2, 2), (0, 0, 1)] / LENGTH_M,
            steps,
            tracks.sizes / SIZE_M,
            np.minimum(np.log(existence / (1.0 - existence)) / ODDS_STEP, ODDS_MAX),
            shares.clip(0, SHARE_MAX),
        )
    )
    whole = np.rint(table).astype(np.int64)
    rows: list[Any] = list(map(tuple, whole.tolist()))
    seen = np.maximum((stamp_ns - tracks.last_seen_ns) // 1_000_000, 0).tolist()
    moving = (tracks.moving > 0.5).tolist()
    return [
        TrackReport(
            number,
            seen_ms,
            row[0:3],
            row[10:13],
            row[7:10],
            row[13:16] if row[13:16] != (0, 0, 0) else (),
            row[3:7] if moves else (),
            row[16],
            # What is said of unlikely labels is in what is left over.
            tuple([each for each in zip(labels, row[17:], strict=True) if each[1] < SHARE_MAX]),
            taken_for,
        )
        for number, seen_ms, row, moves, labels, taken_for in zip(
            tracks.numbers.tolist(), seen, rows, moving, best.tolist(), ids, strict=True
        )
    ]


def page(stamp_ns: int, labels: tuple[str, ...], tracks: list[TrackReport]) -> Page:
    """Return a page of tracks, with just the labels that they name."""
    named = sorted({place for track in tracks for place, _ in track.labels})
    place_of = {place: new for new, place in enumerate(named)}
    return Page(
        stamp_ns // 1000,
        tuple(labels[place] for place in named),
        tuple(_relabelled(track, place_of) for track in tracks),
    )


def _relabelled(track: TrackReport, place_of: dict[int, int]) -> TrackReport:
    return TrackReport(
        track.number,
        track.seen_ms,
        track.position,
        track.deviations,
        track.skews,
        track.size,
        track.velocity,
        track.existence,
        tuple((place_of[place], share) for place, share in track.labels),
        track.ids,
    )


def check(page: Page, now_ns: int, ahead_max_s: float) -> None:
    """
    Check what the types do not say.

    :raises PerceptionError: the page cannot be used.
    """
    ahead = page.stamp_us / 1e6 - now_ns / 1e9
    if ahead > ahead_max_s:
        raise PerceptionError('future', f'a page is stamped {ahead:.3g} s ahead of this robot')
    for track in page.tracks:
        if any(place >= len(page.labels) for place, _ in track.labels):
            raise PerceptionError('label', f'track {track.number} names a label that it lacks')
        if len(track.velocity) not in (0, 4):
            raise PerceptionError('velocity', f'track {track.number} has half a velocity')
        if any(abs(spread) > SPREAD_MAX for spread in (*track.skews, *track.velocity[3:])):
            raise PerceptionError('covariance', f'track {track.number} may be anywhere')
    if len({track.number for track in page.tracks}) < len(page.tracks):
        raise PerceptionError('number', 'a page has a track twice')
    if any(len(track.size) not in (0, 3) for track in page.tracks):
        raise PerceptionError('size', 'the size of a track is not along x, y and z')
    if len(page.pose) not in (0, 4):
        raise PerceptionError('pose', 'a pose is not x, y, z and heading')
