"""The summary of a shift from the robots' stored figures, for the dashboard and the terminal."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
import math
from typing import TYPE_CHECKING, NamedTuple

from swarm_consensus.core.base.units import HOUR_S
from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.shift.protocol.figures import (
    ACTIVITIES,
    DONE,
    FAILED,
    HOURS,
    HOURS_DEFAULT,
    QUEUEING,
    TOLERANCE_S,
    WAITING,
    ShiftFigures,
)

if TYPE_CHECKING:
    from swarm_consensus.features.site.locations import Location

# The text lists only the worst places, and the dashboard draws more.
PLACES_SHOWN = 5
PLACES_MAX = 200
# A write at the turn of the hour moves up to this much time to the other hour.
HOUR_EDGE_S = 30
SHARES = *ACTIVITIES, 'unknown'


@value
class ShiftRobot:
    """One robot, or all; `shares` are the fractions of its time, in the order of SHARES."""

    robot: str
    done: int
    failed: int
    shares: tuple[float, ...]


# The dashboard receives these three rows as JSON arrays, in the order of their fields.


class ShiftHour(NamedTuple):
    """The tasks that were done in an hour, and the fraction of its time without figures."""

    start_s: int
    done: int
    unknown: float


class ShiftWaits(NamedTuple):
    """All waits of one kind; `activity` is WAITING or QUEUEING."""

    activity: str
    number: int
    total_s: int
    longest_s: int


class ShiftPlace(NamedTuple):
    """A square metre on which robots have waited; `near` names the nearest location, if any."""

    x_m: int
    y_m: int
    waited_s: int
    near: str


@value
class ShiftSummary:
    """
    The figures from `start_s` to `end_s`, in s since 1970.

    :param total: the sum of all robots; None if there are no figures.
    :param places: the worst first.
    """

    start_s: int = 0
    end_s: int = 0
    total: ShiftRobot | None = None
    per_hour: float = 0.0
    robots: tuple[ShiftRobot, ...] = ()
    hours: tuple[ShiftHour, ...] = ()
    waits: tuple[ShiftWaits, ...] = ()
    places: tuple[ShiftPlace, ...] = ()
    notes: tuple[str, ...] = ()

    def lines(self) -> list[str]:
        """Return the summary as text; times are in UTC."""
        notes = [f'note      {each}' for each in self.notes]
        if self.total is None:
            return notes
        return [
            f'shift     {_date(self.start_s)} to {_date(self.end_s)} UTC',
            f'tasks     {self.total.done} done, {self.per_hour:.1f} per hour; '
            f'{self.total.failed} failed attempts',
            *map(_hour_line, self.hours),
            *map(_waits_line, self.waits),
            *_place_lines(self.places[:PLACES_SHOWN]),
            *notes,
            '',
            *_robot_table([*self.robots, self.total]),
        ]


def summarize_shift(
    items: Iterable[tuple[str, bytes]],
    now_s: float,
    robots: Iterable[str] = (),
    locations: Sequence[Location] = (),
    hours: int = HOURS_DEFAULT,
) -> ShiftSummary:
    """
    Summarize the present hour and the `hours` before it, from the first figure on.

    :param items: the keys below HOURS, with their values.
    :param robots: the robots that are listed even without figures.
    """
    sums = _Sums(robots, now_s, oldest_hour=int(now_s) // HOUR_S - hours)
    for key, stored in items:
        sums.add(key, stored)
    total = sums.total
    if not total.seconds:
        why = 'no figures: nav_worker stores them once a minute, if the swarm has a site'
        return ShiftSummary(notes=(why, *sums.notes()))

    period = _Period(total.first_s, sums.by_robot, now_s)
    names = sorted(sums.by_robot, key=_natural)
    robot_time_s = period.robot_time_s(names)
    last_hour = max(*sums.by_hour, (period.end_s - TOLERANCE_S) // HOUR_S)
    hour_numbers = range(min(sums.by_hour), last_hour + 1)
    return ShiftSummary(
        start_s=period.start_s,
        end_s=period.end_s,
        total=_robot_row('all', total, robot_time_s),
        per_hour=total.counts[DONE] * HOUR_S / max(1, robot_time_s / len(names)),
        robots=tuple(
            _robot_row(name, sums.by_robot[name], period.robot_time_s([name])) for name in names
        ),
        hours=tuple(_hour_row(hour, sums.by_hour[hour], period) for hour in hour_numbers),
        waits=(_waits_row(WAITING, total), _waits_row(QUEUEING, total)),
        places=tuple(
            ShiftPlace(x_m, y_m, waited_s, _nearest_location((x_m, y_m), locations))
            for (x_m, y_m), waited_s in total.places.most_common(PLACES_MAX)
        ),
        notes=tuple(sums.notes()),
    )


class _Sums:
    """Adds up the stored figures from `oldest_hour` until now."""

    def __init__(self, robots: Iterable[str], now_s: float, oldest_hour: int) -> None:
        self.total = ShiftFigures()
        self.by_robot = defaultdict(ShiftFigures, {name: ShiftFigures() for name in robots})
        self.by_hour: dict[int, ShiftFigures] = defaultdict(ShiftFigures)
        self._now_s = now_s
        self._oldest_hour = oldest_hour
        self._invalid_keys: list[str] = []
        # For each robot with figures outside the period, the end of the latest of them.
        self._outside_s: dict[str, int] = {}

    def add(self, key: str, stored: bytes) -> None:
        robot, _, hour_text = key.removeprefix(HOURS).rpartition('/')
        figures = ShiftFigures.decoded(stored)
        if figures is None or not hour_text.isdecimal():
            self._invalid_keys.append(key)
            return
        hour = int(hour_text)
        is_in_future = max(figures.last_s, hour * HOUR_S) > self._now_s + TOLERANCE_S
        if hour < self._oldest_hour or is_in_future:
            self._outside_s[robot] = max(self._outside_s.get(robot, 0), figures.last_s)
            return
        self.by_robot[robot].add(figures)
        self.by_hour[hour].add(figures)
        self.total.add(figures)

    def notes(self) -> list[str]:
        notes = [f'the key {key!r} is invalid' for key in self._invalid_keys]
        for robot, last_s in self._outside_s.items():
            is_counted = robot in self.by_robot and bool(self.by_robot[robot].seconds)
            if last_s > self._now_s or not is_counted:
                notes.append(
                    f'{robot} has figures until {_date(last_s)} UTC, outside this period; '
                    'if it ran in it, its clock or that of this computer is wrong'
                )
        return notes


class _Period:
    """The time for which each robot should have figures."""

    def __init__(self, start_s: int, by_robot: Mapping[str, ShiftFigures], now_s: float) -> None:
        # The time since a robot's last write is not unknown before its next write is overdue.
        self._ends_s = {
            robot: figures.last_s if now_s - figures.last_s < TOLERANCE_S else int(now_s)
            for robot, figures in by_robot.items()
        }
        self.start_s = start_s
        self.end_s = max(self._ends_s.values())

    def robot_time_s(self, robots: Iterable[str]) -> int:
        """Return the sum of the times of some robots."""
        return sum(max(0, self._ends_s[robot] - self.start_s) for robot in robots)

    def robot_time_between_s(self, first_s: int, last_s: int) -> int:
        """Return the sum of the times of all robots within an interval."""
        first_s = max(self.start_s, first_s)
        return sum(max(0, min(end_s, last_s) - first_s) for end_s in self._ends_s.values())


def _shares(figures: ShiftFigures, expected_s: int) -> tuple[float, ...]:
    """Return the fractions of SHARES; the expected time without figures is unknown."""
    times_s = [figures.seconds[activity] for activity in ACTIVITIES]
    # Without any figures, the whole time is unknown, however short it is.
    unknown_s = max(0, expected_s - sum(times_s)) if any(times_s) else 1
    total_s = sum(times_s) + unknown_s
    return tuple(time_s / total_s for time_s in (*times_s, unknown_s))


def _robot_row(name: str, figures: ShiftFigures, expected_s: int) -> ShiftRobot:
    shares = _shares(figures, expected_s)
    return ShiftRobot(name, figures.counts[DONE], figures.counts[FAILED], shares)


def _hour_row(hour: int, figures: ShiftFigures, period: _Period) -> ShiftHour:
    start_s = hour * HOUR_S
    expected_s = period.robot_time_between_s(start_s + HOUR_EDGE_S, start_s + HOUR_S - HOUR_EDGE_S)
    *_, unknown = _shares(figures, expected_s)
    return ShiftHour(start_s, figures.counts[DONE], unknown)


def _waits_row(activity: str, figures: ShiftFigures) -> ShiftWaits:
    return ShiftWaits(
        activity,
        number=figures.counts[activity],
        total_s=figures.seconds[activity],
        longest_s=figures.longest[activity],
    )


def _nearest_location(place: Point, locations: Sequence[Location]) -> str:
    if not locations:
        return ''
    distance_m, name = min((math.dist(place, each.point), each.name) for each in locations)
    return f'({distance_m:.0f} m from {name})'


def _natural(name: str) -> tuple[int, str]:
    """Return a sort key that puts robot_2 before robot_10."""
    return len(name), name


# -- text ------------------------------------------------------------------------------------------


def _hour_line(hour: ShiftHour) -> str:
    line = f'          {datetime.fromtimestamp(hour.start_s, UTC):%H:%M} {hour.done:5}'
    if hour.unknown >= 0.01:
        line += f'  ({hour.unknown:.0%} of the time is unknown)'
    return line


def _waits_line(waits: ShiftWaits) -> str:
    cause = 'in traffic' if waits.activity == WAITING else 'for a charger'
    line = f'{waits.activity:9} {waits.total_s} s {cause}'
    if waits.number:
        line += f', {waits.total_s / waits.number:.0f} s on average, at most {waits.longest_s} s'
    return line


def _place_lines(places: Sequence[ShiftPlace]) -> list[str]:
    lines: list[str] = []
    for place in places:
        title = '' if lines else 'places'
        line = f'{title:9} {place.waited_s} s at {place.x_m}, {place.y_m} {place.near}'
        lines.append(line.rstrip())
    return lines


def _robot_table(rows: Sequence[ShiftRobot]) -> list[str]:
    width = max(9, *[len(row.robot) for row in rows])
    lines = [f'{"robot":{width}}  done  {"  ".join(SHARES)}']
    for row in rows:
        shares = zip(SHARES, row.shares, strict=True)
        cells = ''.join(f'{share:{len(title) + 2}.0%}' for title, share in shares)
        lines.append(f'{row.robot:{width}} {row.done:5}{cells}')
    return lines


def _date(time_s: int) -> str:
    return f'{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M}'
