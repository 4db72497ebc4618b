"""
The tracks reported by all robots, as arrays.

Robots that hold the same pages have the same arrays: robots are sorted by name, tracks by number,
and all are predicted to the newest stamp.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.pages import (
    DEVIATION_STEP,
    LENGTH_M,
    ODDS_STEP,
    SIZE_M,
    Denial,
    FramePlacement,
    MapPage,
    TrackReport,
)

Integers = NDArray[np.int64]
Flags = NDArray[np.bool_]

# Decay time of a velocity; an older track stays at the position this predicts.
STEADY_S = 3.0
US = 1_000_000
# A track counts as lost after this long without a detection.
LOST_MS = 1_000
# It counts as stale after this long.
STALE_MS = 30_000
# Placement of a robot whose tracks are in the shared `map` frame; older than any frame that robots
# create.
IN_MAP = FramePlacement(0, '', 0, (0, 0), 0, 0, 0)


@dataclass(frozen=True, slots=True)
class Estimates:
    """
    Tracks of some robots.

    :param robots: sorted robot names.
    :param owners: index into `robots`, [tracks].
    :param stamps_us: time to which each track is predicted.
    :param seen_us: time of each track's last detection.
    :param lost: whether the last detection was long before the track's latest report.
    :param stale: whether a track had no detection for `STALE_MS` before its latest report. An old
        `seen_us` does not show this, because a detection that changes nothing is not reported.
    :param positions: [tracks, 3], in m.
    :param covariances: [tracks, 3, 3].
    :param sizes: size along each axis, [tracks, 3]; 0 if unknown.
    :param velocities: [tracks, 3]; 0 for stationary tracks.
    :param speed_deviations: standard deviation of each component of the velocity.
    :param log_odds: log-odds that the object exists.
    :param labels: sorted label names.
    :param beliefs: label probabilities, with all other labels in the last column: [tracks, labels +
        1].
    :param ids: object ID that the robot claims for each track, followed by its aliases.
    """

    robots: tuple[str, ...]
    owners: Integers
    numbers: Integers
    stamps_us: Integers
    seen_us: Integers
    lost: Flags
    stale: Flags
    positions: Floats
    covariances: Floats
    sizes: Floats
    velocities: Floats
    speed_deviations: Floats
    log_odds: Floats
    labels: tuple[str, ...]
    beliefs: Floats
    ids: tuple[tuple[int, ...], ...]

    def __len__(self) -> int:
        return len(self.numbers)

    @property
    def astray(self) -> Flags:
        """Return which tracks were lost while moving."""
        return self.lost & (self.speed_deviations > 0.0)

    def take(self, which: Integers | Flags) -> Estimates:
        """Return the selected tracks."""
        chosen = np.arange(len(self))[which]
        return replace(
            self,
            **{name: getattr(self, name)[chosen] for name in _ARRAYS},
            ids=tuple([self.ids[place] for place in chosen.tolist()]),
        )

    def predicted(self, stamp_us: int) -> Estimates:
        """Return the tracks predicted to a given time."""
        steps = np.maximum(stamp_us - self.stamps_us, 0) / US
        way = STEADY_S * (1.0 - np.exp(-steps / STEADY_S))
        covariances = self.covariances.copy()
        growth = (way * self.speed_deviations) ** 2
        for axis in range(3):
            covariances[:, axis, axis] += growth
        return replace(
            self,
            stamps_us=np.maximum(self.stamps_us, stamp_us),
            positions=self.positions + way[:, None] * self.velocities,
            covariances=covariances,
        )


_ARRAYS = (
    *('owners', 'numbers', 'stamps_us', 'seen_us', 'lost', 'stale', 'positions', 'covariances'),
    *('velocities', 'speed_deviations', 'sizes', 'log_odds', 'beliefs'),
)

# The columns of `_Reported.table`.
_NUMBER, _STAMP, _SEEN, _EXISTENCE = range(4)
_POSITION, _DEVIATIONS, _SKEWS, _SIZE, _VELOCITY = (slice(at, at + 3) for at in range(4, 19, 3))
_SPEED_DEVIATION = 19
_COLUMNS = 20


@dataclass(frozen=True, slots=True)
class _Reported:
    """
    One robot's tracks in the integer units of its pages, for batch conversion.

    :param table: a row for each track, [tracks, _COLUMNS].
    :param shares: probability of each label, with a final column of zeros.
    """

    table: Integers
    labels: tuple[str, ...]
    shares: Floats
    ids: tuple[tuple[int, ...], ...]


def _reported(rows: Sequence[tuple[MapPage, TrackReport]], labels: tuple[str, ...]) -> _Reported:
    """Convert (page, track) pairs to a table, in the given order."""
    columns = {name: column for column, name in enumerate(labels)}
    shares = np.zeros((len(rows), len(labels) + 1))
    for row, (page, track) in enumerate(rows):
        for place, share in track.labels:
            shares[row, columns[page.labels[place]]] = math.exp(-ODDS_STEP * share)
    table = [
        (
            track.number,
            page.stamp_us,
            track.seen_ms,
            track.existence,
            *track.position,
            *track.deviations,
            *track.skews,
            *(track.size or (0, 0, 0)),
            *(track.velocity or (0, 0, 0, 0)),
        )
        for page, track in rows
    ]
    ids = tuple([track.ids for _, track in rows])
    return _Reported(np.array(table, np.int64).reshape(-1, _COLUMNS), labels, shares, ids)


def _settled(pages: Mapping[int, MapPage]) -> _Reported:
    """Return one robot's tracks as reported on their own pages."""
    own = [page for number, page in pages.items() if number and page.tracks]
    rows = [(page, track) for page in own for track in page.tracks]
    rows.sort(key=lambda row: row[1].number)
    return _reported(rows, tuple(sorted({name for page in own for name in page.labels})))


def _renewed(known: _Reported, first: MapPage) -> _Reported:
    """Return one robot's tracks, updated with the newer states on its first page."""
    numbers, stamps = known.table[:, _NUMBER].tolist(), known.table[:, _STAMP].tolist()
    places = {number: row for row, number in enumerate(numbers)}
    rows = [
        (first, track)
        for track in first.tracks
        if track.number in places and stamps[places[track.number]] <= first.stamp_us
    ]
    if not rows:
        return known
    newer = _reported(rows, tuple(sorted({*known.labels, *first.labels})))
    which = [places[track.number] for _, track in rows]
    table, shares = known.table.copy(), _widened(known.labels, known.shares, newer.labels).copy()
    table[which], shares[which] = newer.table, newer.shares
    ids = list(known.ids)
    for row, taken_for in zip(which, newer.ids, strict=True):
        ids[row] = taken_for
    return _Reported(table, newer.labels, shares, tuple(ids))


def _estimates(robots: tuple[str, ...], parts: Sequence[_Reported]) -> Estimates:
    """Convert the reports, one per robot, to estimates."""
    labels, beliefs = _common_labels([(part.labels, part.shares) for part in parts])
    beliefs[:, -1] = np.maximum(1.0 - beliefs.sum(axis=1), 0.0)
    beliefs /= np.maximum(beliefs.sum(axis=1, keepdims=True), 1e-9)
    table = np.concatenate([part.table for part in parts])
    stamps, seen = table[:, _STAMP], table[:, _SEEN]
    return Estimates(
        robots,
        np.repeat(np.arange(len(parts)), [len(part.ids) for part in parts]),
        table[:, _NUMBER],
        stamps,
        stamps - 1000 * seen,
        seen > LOST_MS,
        seen > STALE_MS,
        table[:, _POSITION] * LENGTH_M,
        _covariances(table[:, _DEVIATIONS], table[:, _SKEWS] * LENGTH_M),
        table[:, _SIZE] * SIZE_M,
        table[:, _VELOCITY] * LENGTH_M,
        table[:, _SPEED_DEVIATION] * LENGTH_M,
        table[:, _EXISTENCE] * ODDS_STEP,
        labels,
        beliefs,
        tuple(chain.from_iterable(part.ids for part in parts)),
    )


def _covariances(steps: Integers, skews: Floats) -> Floats:
    factor = np.zeros((len(steps), 3, 3))
    diagonal = LENGTH_M * np.exp(DEVIATION_STEP * steps)
    factor[:, (0, 1, 2), (0, 1, 2)] = diagonal
    factor[:, (1, 2, 2), (0, 0, 1)] = skews
    return np.asarray(factor @ factor.swapaxes(1, 2))


def joined(parts: list[Estimates]) -> Estimates:
    """Concatenate the tracks of several robots, given in name order."""
    labels, beliefs = _common_labels([(part.labels, part.beliefs) for part in parts])
    arrays = {
        name: np.concatenate([getattr(part, name) for part in parts])
        for name in _ARRAYS
        if name not in ('owners', 'beliefs')
    }
    return Estimates(
        robots=tuple(part.robots[0] for part in parts),
        owners=np.repeat(np.arange(len(parts)), [len(part) for part in parts]),
        labels=labels,
        beliefs=beliefs,
        ids=tuple(ids for part in parts for ids in part.ids),
        **arrays,
    )


def _common_labels(
    parts: Sequence[tuple[tuple[str, ...], Floats]],
) -> tuple[tuple[str, ...], Floats]:
    """Return the union of all labels, and each track's beliefs over them."""
    labels = tuple(sorted({name for own, _ in parts for name in own}))
    return labels, np.concatenate([_widened(own, beliefs, labels) for own, beliefs in parts])


def _widened(own: tuple[str, ...], beliefs: Floats, labels: tuple[str, ...]) -> Floats:
    """Expand beliefs to a larger label set, keeping the column for all other labels."""
    if own == labels:
        return beliefs
    columns = {name: column for column, name in enumerate(labels)}
    wide = np.zeros((len(beliefs), len(labels) + 1))
    wide[:, [*(columns[name] for name in own), len(labels)]] = beliefs
    return wide


class TeamTracks:
    """
    The newest pages of all robots, this one included.

    :ivar version: counter that increases with each change.
    """

    def __init__(self) -> None:
        self._pages: dict[str, dict[int, MapPage]] = {}
        # Boot number and frame number of each robot's tracks.
        self._boots: dict[str, tuple[int, int]] = {}
        # Tracks by robot: as on their own pages, and updated from the first page.
        self._settled: dict[str, _Reported] = {}
        self._parts: dict[str, _Reported] = {}
        self.version = 0

    def put(self, robot: str, boot: int, number: int, page: MapPage) -> bool:
        """
        Store a page, which must be the newest for its robot, boot and number.

        :returns: whether it was accepted; a page from an earlier boot or frame is not.
        """
        begun = boot, page.frame
        if begun < self._boots.get(robot, (0, 0)):
            return False
        if begun > self._boots.get(robot, (0, 0)):
            self._boots[robot] = begun
            self._pages[robot] = {}
            self._settled.pop(robot, None)
        self._pages.setdefault(robot, {})[number] = page
        if number:
            self._settled.pop(robot, None)
        self._parts.pop(robot, None)
        self.version += 1
        return True

    def forget(self, robot: str) -> None:
        """Drop all pages of a robot."""
        if self._pages.pop(robot, None) is not None:
            self._parts.pop(robot, None)
            self._settled.pop(robot, None)
            self.version += 1

    def silent(self, since_us: int) -> list[str]:
        """Return the robots whose newest page is stamped before a given time."""
        return [
            name
            for name, pages in self._pages.items()
            if max(page.stamp_us for page in pages.values()) < since_us
        ]

    @property
    def robots(self) -> tuple[str, ...]:
        """Return the sorted names of the robots that have pages."""
        return tuple(sorted(self._pages))

    def first_pages(self) -> dict[str, MapPage]:
        """Return the first page of each robot that has one, sorted by robot name."""
        return {name: self._pages[name][0] for name in self.robots if 0 in self._pages[name]}

    def placements(self) -> dict[str, FramePlacement | None]:
        """Return each robot's reported frame placement; None if it is unknown."""
        found: dict[str, FramePlacement | None] = {}
        for name, pages in self._pages.items():
            placed = pages[0].placed if 0 in pages else ()
            found[name] = IN_MAP if not self.frame(name) else placed[0] if placed else None
        return found

    def frame(self, robot: str) -> int:
        """Return the frame number of a robot's tracks; 0 for the map or an unknown robot."""
        return self._boots.get(robot, (0, 0))[1]

    def denied(self) -> dict[int, list[tuple[str, int, Denial]]]:
        """Return (robot, last observation time, denial) entries by object ID."""
        found: dict[int, list[tuple[str, int, Denial]]] = {}
        for name, page in self.first_pages().items():
            for denial in page.denied:
                looked = page.stamp_us - 1000 * denial.looked_ms
                found.setdefault(denial.object, []).append((name, looked, denial))
        return found

    def estimates(self) -> Estimates | None:
        """Return all tracks predicted to the newest stamp, or None without any pages."""
        for name, pages in self._pages.items():
            if name not in self._parts:
                if name not in self._settled:
                    self._settled[name] = _settled(pages)
                known = self._settled[name]
                self._parts[name] = _renewed(known, pages[0]) if 0 in pages else known
        if not self._parts:
            return None
        newest = max(page.stamp_us for pages in self._pages.values() for page in pages.values())
        robots = self.robots
        return _estimates(robots, [self._parts[name] for name in robots]).predicted(newest)
