"""
Scheduling of a robot's track pages within its bandwidth budget.

New tracks are sent immediately, removed and relabelled ones within `news_s`. Moved tracks are sent
on the first page once the peers' prediction would be wrong (send-on-delta). Refined estimates are
sent occasionally. If the budget runs out, pages wait, and those with significant changes go first.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.map.estimates import LOST_MS, STALE_MS, STEADY_S
from swarm_consensus.features.mapping.objects.map.pages import (
    LENGTH_M,
    ODDS_STEP,
    PAGES_MAX,
    TRACKS_PER_PAGE,
    Denial,
    FramePlacement,
    MapPage,
    TrackReport,
    page,
)

TRACKS_MAX = (PAGES_MAX - 1) * TRACKS_PER_PAGE
# Approximate wire sizes of a page (including signature and frame), a track and a denial.
PAGE_BYTES, TRACK_BYTES, DENIAL_BYTES = 180, 32, 6
# Minimum changes worth sending: track and denial log-odds in eighths, and deviation in steps.
ODDS_CHANGE, DENIAL_CHANGE, DEVIATION_CHANGE = 3, 16, 5
# New tracks bypass `news_s` only while this fraction of the budget is left, so that a flood of them
# cannot crowd out moved tracks, poses and denials.
RESERVE_SHARE = 0.5


@dataclass(frozen=True, slots=True)
class PublisherSettings:
    """
    Rate limits and thresholds for sending pages.

    :param bytes_per_s: average send budget of one robot; up to one second's worth accumulates.
    :param news_s: minimum interval between versions of a page with significant changes, other than
        new tracks.
    :param moving_s: minimum interval between first pages while objects move.
    :param steady_s: minimum interval between versions of a page whose estimates are only refined.
    :param repeated_s: maximum interval between versions of a page, since a silent robot counts as
        gone.
    :param pose_s: minimum interval between poses of a moving robot.
    :param tolerance: maximum position error at the peers, in m.
    """

    bytes_per_s: float = 10_000.0
    news_s: float = 0.2
    moving_s: float = 0.1
    steady_s: float = 5.0
    repeated_s: float = 900.0
    pose_s: float = 0.5
    tolerance: float = 0.03


@dataclass(slots=True)
class _Said:
    """The last sent version of a page, and its send time."""

    page: MapPage
    sent_ns: int


class Publisher:
    """
    The pages of one robot.

    :ivar left_out: number of tracks omitted because all pages are full.
    """

    def __init__(self, settings: PublisherSettings) -> None:
        self._settings = settings
        self._slots: dict[int, int] = {}
        self._free = list(range(TRACKS_MAX - 1, -1, -1))
        self._said: dict[int, _Said] = {}
        self._credit = settings.bytes_per_s
        self._now_ns = 0
        self.left_out = 0

    def due(
        self,
        now_ns: int,
        stamp_ns: int,
        labels: tuple[str, ...],
        tracks: Sequence[TrackReport],
        pose: tuple[int, ...] = (),
        denied: tuple[Denial, ...] = (),
        placed: tuple[FramePlacement, ...] = (),
    ) -> list[tuple[int, MapPage]]:
        """
        Return the pages to send now, with their numbers.

        :param stamp_ns: time to which the tracks are predicted.
        :param labels: label names that the tracks index.
        """
        settings = self._settings
        passed = max(now_ns - self._now_ns, 0) / SECOND
        self._credit = min(self._credit + passed * settings.bytes_per_s, settings.bytes_per_s)
        self._now_ns = now_ns
        pages = self._placed(tracks)
        has_reserve = self._credit >= RESERVE_SHARE * settings.bytes_per_s
        due = []
        # Tracks that the peers expect elsewhere, on pages that are not yet due.
        moved: dict[int, list[TrackReport]] = {}
        for number in sorted(pages.keys() | (self._said.keys() - {0})):
            said = self._said.get(number)
            added, news, better, away = _changes(
                said, stamp_ns, labels, pages.get(number, []), settings.tolerance
            )
            if placed and said is not None:
                # The map checks the stale tracks of a robot that has only odometry (drift.py).
                better |= _stale(said.page.tracks) != _stale(pages.get(number, []))
            since = math.inf if said is None else (now_ns - said.sent_ns) / SECOND
            if (
                (added and has_reserve)
                or (news and since >= settings.news_s)
                or ((better or away) and since >= settings.steady_s)
                or (number in pages and since >= settings.repeated_s)
            ):
                due.append((not news, -since, number))
            elif away:
                moved[number] = away
        while sum(map(len, moved.values())) > TRACKS_PER_PAGE:
            number = max(moved, key=lambda each: len(moved[each]))
            due.append((True, 0.0, number))
            del moved[number]
        result = []
        for _, _, number in sorted(due):
            made = page(stamp_ns, labels, pages.get(number, []))
            if self._paid(made):
                result.append((number, self._keep(number, made, now_ns)))
        astray = [track for number in sorted(moved) for track in moved[number]]
        first = self._first(
            now_ns, stamp_ns, labels, astray, MapPage(0, pose=pose, denied=denied, placed=placed)
        )
        return [(0, first), *result] if first is not None else result

    def renamed(self, number: int, ids: Mapping[int, tuple[int, ...]]) -> MapPage:
        """Update the track IDs of a page that is about to be sent, and return it."""
        said = self._said[number]
        tracks = tuple([replace(each, ids=ids[each.number]) for each in said.page.tracks])
        said.page = replace(said.page, tracks=tracks)
        return said.page

    def _placed(self, tracks: Sequence[TrackReport]) -> dict[int, list[TrackReport]]:
        """Return the tracks grouped by page; each track keeps its slot."""
        present = {track.number for track in tracks}
        gone = self._slots.keys() - present
        if gone:
            self._free += [self._slots.pop(number) for number in gone]
            self._free.sort(reverse=True)
        pages: dict[int, list[TrackReport]] = {}
        self.left_out = 0
        for track in tracks:
            if track.number not in self._slots:
                if not self._free:
                    self.left_out += 1
                    continue
                self._slots[track.number] = self._free.pop()
            number = 1 + self._slots[track.number] // TRACKS_PER_PAGE
            pages.setdefault(number, []).append(track)
        return pages

    def _first(
        self,
        now_ns: int,
        stamp_ns: int,
        labels: tuple[str, ...],
        moved: list[TrackReport],
        rest: MapPage,
    ) -> MapPage | None:
        """Return the first page if it is due; `rest` holds its fields other than tracks."""
        pose, denied = rest.pose, rest.denied
        said = self._said.get(0)
        since = math.inf if said is None else (now_ns - said.sent_ns) / SECOND
        before = MapPage(0) if said is None else said.page
        if since < self._settings.moving_s:
            return None
        away = len(pose) != len(before.pose) or bool(
            pose and math.dist(pose[:3], before.pose[:3]) * LENGTH_M > self._settings.tolerance
        )
        denials = {each.object: each.evidence for each in before.denied}
        changed = denials.keys() != {each.object for each in denied} or any(
            abs(each.evidence - denials[each.object]) >= DENIAL_CHANGE for each in denied
        )
        changed |= rest.placed != before.placed
        # Check for a stale state that no newer version of the track's own page has replaced.
        wrong = bool(_astray(before, stamp_ns, moved, self._settings.tolerance)) or any(
            self._page_of(track.number).stamp_us < before.stamp_us
            for track in before.tracks
            if track.number in self._slots and all(track.number != each.number for each in moved)
        )
        if not (
            wrong
            or (away and since >= self._settings.pose_s)
            or (changed and since >= self._settings.news_s)
            or ((denied or pose) and since >= self._settings.steady_s)
        ):
            return None
        made = page(stamp_ns, labels, moved)
        made = replace(rest, stamp_us=made.stamp_us, labels=made.labels, tracks=made.tracks)
        return self._keep(0, made, now_ns) if self._paid(made) else None

    def _page_of(self, track: int) -> MapPage:
        """Return the last sent version of the page that holds a track."""
        return self._said[1 + self._slots[track] // TRACKS_PER_PAGE].page

    def _paid(self, made: MapPage) -> bool:
        """Deduct a page's cost from the budget; return False if it has to wait."""
        cost = PAGE_BYTES + TRACK_BYTES * len(made.tracks) + DENIAL_BYTES * len(made.denied)
        if self._credit < min(cost, self._settings.bytes_per_s):
            return False
        self._credit -= cost
        return True

    def _keep(self, number: int, made: MapPage, now_ns: int) -> MapPage:
        self._said[number] = _Said(made, now_ns)
        return made


def _changes(
    said: _Said | None,
    stamp_ns: int,
    labels: tuple[str, ...],
    tracks: list[TrackReport],
    tolerance: float,
) -> tuple[bool, bool, bool, list[TrackReport]]:
    """Return whether a page has new tracks, significant changes or refinements; and what moved."""
    if said is None:
        return bool(tracks), bool(tracks), False, []
    before = {track.number: track for track in said.page.tracks}
    news = before.keys() != {track.number for track in tracks}
    # Only tracks that were sent can move: on the first page, a new track would lack its object ID.
    sent = [track for track in tracks if track.number in before]
    better = False
    for track in sent:
        old = before[track.number]
        news |= old.ids != track.ids
        news |= _name(said.page.labels, old) != _name(labels, track)
        # A drop in certainty is sent immediately, an increase later.
        if old.existence != track.existence or old.labels != track.labels:
            change = _certainty(track) - _certainty(old)
            news |= change <= -2 * ODDS_CHANGE
            better |= abs(change) >= ODDS_CHANGE
        better |= old.deviations != track.deviations and any(
            abs(one - other) >= DEVIATION_CHANGE
            for one, other in zip(old.deviations, track.deviations, strict=True)
        )
    return len(sent) < len(tracks), news, better, _astray(said.page, stamp_ns, sent, tolerance)


def _stale(tracks: Sequence[TrackReport]) -> set[int]:
    """Return the numbers of the tracks that have not been detected for `STALE_MS`."""
    return {track.number for track in tracks if track.seen_ms > STALE_MS}


def _certainty(track: TrackReport) -> float:
    """Return the log-odds, in eighths, that a track is an object with its likeliest label."""
    if not track.labels:
        return track.existence
    best, *others = (math.exp(-ODDS_STEP * share) for _, share in track.labels)
    return math.log(best / (math.exp(-ODDS_STEP * track.existence) + sum(others))) / ODDS_STEP


def _name(labels: tuple[str, ...], track: TrackReport) -> str:
    """Return the likeliest label of a track."""
    return labels[track.labels[0][0]] if track.labels else ''


def _astray(
    said: MapPage, stamp_ns: int, tracks: list[TrackReport], tolerance: float
) -> list[TrackReport]:
    """Return the tracks that a sent page mispredicts, lacks, or wrongly marks as seen or lost."""
    before = {track.number: track for track in said.tracks}
    way = STEADY_S * (1.0 - math.exp(-max(stamp_ns / 1e9 - said.stamp_us / 1e6, 0.0) / STEADY_S))
    found = []
    for track in tracks:
        old = before.get(track.number)
        if old is None:
            found.append(track)
            continue
        expected: Sequence[float] = old.position
        if old.velocity:
            expected = [
                at + way * speed for at, speed in zip(expected, old.velocity[:3], strict=True)
            ]
        # Report a lost moving object, so that a robot that still sees it takes over.
        lost = bool(track.velocity) and (track.seen_ms > LOST_MS) != (old.seen_ms > LOST_MS)
        if lost or math.dist(expected, track.position) * LENGTH_M > tolerance:
            found.append(track)
    return found
