"""
Pages in which a robot reports its tracks; the newest version of each page wins.

A track stays on the page it was first assigned to, and is removed when a newer version lacks it.
Pages never refer to each other, so they may be lost, late or duplicated. The first page is small
and sent often: it holds the robot's pose, the tracks that moved since their own page was sent, and
the peers' objects that the robot failed to detect.

Values are small integers, so a track takes about 30 bytes on the wire.
"""

from __future__ import annotations

import math
from typing import Annotated, Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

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
# Same coordinate range as for tasks, well beyond UTM and ECEF. A float64 resolves 0.1 um there.
COORDINATE_MAX = 10**12
COORDINATE_MAX_M = COORDINATE_MAX * LENGTH_M
# Angles use steps of 1e-6 rad; coarser steps would shift a position 50 m away by centimetres.
ANGLE_RAD = 1e-6
# Standard deviations are 1 mm times a power: steps of 6 %, up to 1.6 km.
DEVIATION_STEP, DEVIATION_MAX = 0.06, 238
# Same limit for all other uncertainty terms, in mm and mm/s: larger values combined with a small
# deviation make a covariance singular.
SPREAD_MAX = 1_600_000
# Log-odds and log-probabilities, in steps of 1/8.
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

    :param number: track number, unique for its robot within one boot.
    :param seen_ms: how long ago it was last detected.
    :param position: x, y, z in mm.
    :param deviations: diagonal of the Cholesky factor of the covariance, as steps.
    :param skews: the rest of that factor, row by row, in mm.
    :param size: size along each axis in cm; empty if unknown.
    :param velocity: x, y, z velocity in mm/s and its standard deviation; empty if at rest.
    :param existence: existence log-odds in eighths; the minimum 0 means even odds.
    :param labels: indices into the page's labels, each with its negative log-probability in
        eighths, most likely first.
    :param ids: object ID, followed by its former IDs.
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

    :param looked_ms: time since the robot last observed that position.
    :param evidence: log-odds that the object is absent, in eighths.
    """

    object: ObjectId
    looked_ms: int
    evidence: Annotated[int, Bounds(maximum=ODDS_MAX)]


@value
class FramePlacement:
    """
    Placement of a robot's own frame in the common frame of robots without a map.

    :param founded_us: creation time of the common frame; together with `founder`, the robot that
        created it, it names the frame.
    :param since_us: time since which this robot has been localized in that frame.
    :param shift: x and y of the origin, in mm.
    :param heading: heading, in steps of ANGLE_RAD.
    :param deviation: standard deviation of the shift at the objects' location, in mm.
    :param turn_deviation: standard deviation of the heading.
    """

    founded_us: int
    founder: str
    since_us: int
    shift: tuple[Coordinate, Coordinate]
    heading: Length
    deviation: Length
    turn_deviation: Length


@value
class MapPage:
    """
    One page of a robot's report.

    :param stamp_us: time to which the tracks are predicted, on the detection clock.
    :param labels: labels used by the tracks on this page.
    :param tracks: tracks assigned to this page; on the first page, newer states of tracks from
        other pages.
    :param pose: robot's x, y, z in mm and heading in mrad; empty if unknown. First page only, like
        `denied` and `placed`.
    :param frame: 0 if the tracks are in the shared map frame; otherwise the number of the robot's
        own frame, which increases when it loses its localization.
    :param placed: placement of that frame in the common frame; empty if not yet known.
    """

    stamp_us: int
    labels: Annotated[tuple[str, ...], Bounds(length_max=TRACKS_PER_PAGE * LABELS_PER_TRACK)] = ()
    tracks: Annotated[tuple[TrackReport, ...], Bounds(length_max=TRACKS_PER_PAGE)] = ()
    pose: Annotated[tuple[Coordinate, ...], Bounds(length_max=4)] = ()
    denied: Annotated[tuple[Denial, ...], Bounds(length_max=DENIED_MAX)] = ()
    frame: int = 0
    placed: Annotated[tuple[FramePlacement, ...], Bounds(length_max=1)] = ()


def is_wide(page: MapPage) -> bool:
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
    Convert tracks to reports; labels index `tracks.labels` until they are put on a page.

    :param tracks: tracks, all of which must be `in_range`.
    :param ids: object IDs of each track.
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
            # Unlikely labels are omitted; the remaining probability covers them.
            tuple([each for each in zip(labels, row[17:], strict=True) if each[1] < SHARE_MAX]),
            taken_for,
        )
        for number, seen_ms, row, moves, labels, taken_for in zip(
            tracks.numbers.tolist(), seen, rows, moving, best.tolist(), ids, strict=True
        )
    ]


def page(stamp_ns: int, labels: tuple[str, ...], tracks: list[TrackReport]) -> MapPage:
    """Return a page of tracks with only the labels that they use."""
    named = sorted({place for track in tracks for place, _ in track.labels})
    place_of = {place: new for new, place in enumerate(named)}
    return MapPage(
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


def check(page: MapPage, now_ns: int, ahead_max_s: float) -> None:
    """
    Validate the constraints that the field types do not express.

    :raises PerceptionError: the page is invalid.
    """
    ahead = page.stamp_us / 1e6 - now_ns / 1e9
    if ahead > ahead_max_s:
        raise PerceptionError('future', f'a page is stamped {ahead:.3g} s ahead of this robot')
    for track in page.tracks:
        if any(place >= len(page.labels) for place, _ in track.labels):
            raise PerceptionError('label', f'track {track.number} names a label that it lacks')
        if len(track.velocity) not in (0, 4):
            raise PerceptionError('velocity', f'track {track.number} has an incomplete velocity')
        if any(abs(spread) > SPREAD_MAX for spread in (*track.skews, *track.velocity[3:])):
            raise PerceptionError(
                'covariance', f'track {track.number} has too large a position uncertainty'
            )
    if len({track.number for track in page.tracks}) < len(page.tracks):
        raise PerceptionError('number', 'a page has a track twice')
    if any(len(track.size) not in (0, 3) for track in page.tracks):
        raise PerceptionError('size', 'the size of a track is not along x, y and z')
    if len(page.pose) not in (0, 4):
        raise PerceptionError('pose', 'a pose is not x, y, z and heading')
