"""
When one robot tells the others of its tracks, and of which, so that it stays within its bytes.

What is new, gone or something else leaves at once; what has moved, on the first page, as soon as
the others would be wrong about it (send-on-delta); what is only known better, now and then. Where
the bytes do not suffice, pages wait, those with news before others.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
import math

from swarm_consensus.perception.object_map.estimates import LOST_MS, STEADY_S
from swarm_consensus.perception.object_map.pages import (
    LENGTH_M,
    ODDS_STEP,
    PAGES_MAX,
    TRACKS_PER_PAGE,
    Denial,
    Page,
    Placement,
    TrackReport,
    page,
)

SECOND = 1_000_000_000
TRACKS_MAX = (PAGES_MAX - 1) * TRACKS_PER_PAGE
# What a page and a track take on the wire, roughly, signature and frame included.
PAGE_BYTES, TRACK_BYTES, DENIAL_BYTES = 180, 32, 6
# The least changes that are sent: of the log-odds of a track and of a denial in eighths, and of a
# deviation in steps.
ODDS_CHANGE, DENIAL_CHANGE, DEVIATION_CHANGE = 3, 16, 5


@dataclass(frozen=True, slots=True)
class PublisherSettings:
    """
    How often to tell what.

    :param bytes_per_s: that one robot may say on average; it may save up for a second.
    :param news_s: least time between two versions of a page with news.
    :param moving_s: least time between two of the first page while things move.
    :param steady_s: least time between two of a page on which things are only known better.
    :param repeated_s: most time between two versions of a page: a robot that says nothing is gone.
    :param pose_s: least time between two poses of a robot that moves.
    :param tolerance: how far a place may be off at the others, in m.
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
    """A page as the others have it, and when it left."""

    page: Page
    sent_ns: int


class Publisher:
    """
    The pages of one robot.

    :ivar left_out: tracks that have no place, as there are too many.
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
        placed: tuple[Placement, ...] = (),
    ) -> list[tuple[int, Page]]:
        """
        Return the pages to tell now, with their numbers.

        :param stamp_ns: time to which the tracks are predicted.
        :param labels: in which the tracks name places.
        """
        settings = self._settings
        passed = max(now_ns - self._now_ns, 0) / SECOND
        self._credit = min(self._credit + passed * settings.bytes_per_s, settings.bytes_per_s)
        self._now_ns = now_ns
        pages = self._placed(tracks)
        due = []
        # Tracks that the others expect elsewhere, on pages that wait.
        moved: dict[int, list[TrackReport]] = {}
        for number in sorted(pages.keys() | (self._said.keys() - {0})):
            said = self._said.get(number)
            news, better, away = _changes(
                said, stamp_ns, labels, pages.get(number, []), settings.tolerance
            )
            since = math.inf if said is None else (now_ns - said.sent_ns) / SECOND
            if (
                (news and since >= settings.news_s)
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
            now_ns, stamp_ns, labels, astray, Page(0, pose=pose, denied=denied, placed=placed)
        )
        return [(0, first), *result] if first is not None else result

    def renamed(self, number: int, ids: Mapping[int, tuple[int, ...]]) -> Page:
        """Return a page that is just due, with other ids of its tracks."""
        said = self._said[number]
        tracks = tuple([replace(each, ids=ids[each.number]) for each in said.page.tracks])
        said.page = replace(said.page, tracks=tracks)
        return said.page

    def _placed(self, tracks: Sequence[TrackReport]) -> dict[int, list[TrackReport]]:
        """Return the tracks by page; each keeps the place that it has."""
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
        rest: Page,
    ) -> Page | None:
        """Return the first page, if it is time for it; `rest` has all that is no track."""
        pose, denied = rest.pose, rest.denied
        said = self._said.get(0)
        since = math.inf if said is None else (now_ns - said.sent_ns) / SECOND
        before = Page(0) if said is None else said.page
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
        # A state that is not true any more, and that no newer page of the track has replaced.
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

    def _page_of(self, track: int) -> Page:
        """Return the page, as the others have it, on which a track has its place."""
        return self._said[1 + self._slots[track] // TRACKS_PER_PAGE].page

    def _paid(self, made: Page) -> bool:
        """Take what a page costs from what may be said; False: it has to wait."""
        cost = PAGE_BYTES + TRACK_BYTES * len(made.tracks) + DENIAL_BYTES * len(made.denied)
        if self._credit < min(cost, self._settings.bytes_per_s):
            return False
        self._credit -= cost
        return True

    def _keep(self, number: int, made: Page, now_ns: int) -> Page:
        self._said[number] = _Said(made, now_ns)
        return made


def _changes(
    said: _Said | None,
    stamp_ns: int,
    labels: tuple[str, ...],
    tracks: list[TrackReport],
    tolerance: float,
) -> tuple[bool, bool, list[TrackReport]]:
    """Return whether a page has news, whether it is better known, and what is elsewhere by now."""
    if said is None:
        return bool(tracks), False, []
    before = {track.number: track for track in said.page.tracks}
    news = before.keys() != {track.number for track in tracks}
    better = False
    for track in tracks:
        old = before.get(track.number)
        if old is None:
            continue
        news |= old.ids != track.ids
        news |= _name(said.page.labels, old) != _name(labels, track)
        # Lost certainty is sent at once, and gained certainty later.
        if old.existence != track.existence or old.labels != track.labels:
            change = _certainty(track) - _certainty(old)
            news |= change <= -2 * ODDS_CHANGE
            better |= abs(change) >= ODDS_CHANGE
        better |= old.deviations != track.deviations and any(
            abs(one - other) >= DEVIATION_CHANGE
            for one, other in zip(old.deviations, track.deviations, strict=True)
        )
    return news, better, _astray(said.page, stamp_ns, tracks, tolerance)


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
    said: Page, stamp_ns: int, tracks: list[TrackReport], tolerance: float
) -> list[TrackReport]:
    """Return the tracks that others expect elsewhere by a page, or not at all, or take for seen."""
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
        # Who has lost a thing that moves leaves it to whoever sees it.
        lost = bool(track.velocity) and (track.seen_ms > LOST_MS) != (old.seen_ms > LOST_MS)
        if lost or math.dist(expected, track.position) * LENGTH_M > tolerance:
            found.append(track)
    return found
