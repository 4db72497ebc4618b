"""
The summary of a shift, for the dashboard and the terminal.

The robots' time comes from their stored figures, and the ends of orders from the record of work.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
import math
from typing import TYPE_CHECKING, NamedTuple

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import HOUR_S, MINUTE_S
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.shift.orders import EndedOrder, OrderCounts
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import (
    ACTIVITIES,
    CHARGING,
    DONE,
    FAILED,
    HOURS,
    HOURS_DEFAULT,
    IDLE,
    PERSON,
    QUEUEING,
    TOLERANCE_S,
    UNAVAILABLE,
    WAITING,
    WORKING,
    ShiftFigures,
)

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.locations import Location

# The text lists only the worst places, and the dashboard draws more.
PLACES_SHOWN = 5
PLACES_MAX = 200
# A write at the turn of the hour moves up to this much time to the other hour.
HOUR_EDGE_S = 30
UNKNOWN = 'unknown'
# These seven are released as an array of /api/shift.
SHARES = WORKING, WAITING, QUEUEING, CHARGING, IDLE, UNAVAILABLE, UNKNOWN
_WAIT_CAUSES = {WAITING: 'in traffic', QUEUEING: 'for a charger', PERSON: 'for a person'}
_NO_FIGURES = 'no figures: nav_worker stores them once a minute, if the swarm has a site'
_OTHER_ENDS = 'failed', 'cancelled', 'expired'


@value
class ShiftRobot:
    """
    One robot, or all.

    :param done: the orders that are done; without `orders`, the workers' own count.
    :param failed: the failed attempts.
    :param shares: the fractions of its time, in the order of SHARES.
    :param person: the part of the share UNAVAILABLE in which it has waited for a person.
    :param orders: None without a record of work.
    """

    robot: str
    done: int
    failed: int
    shares: tuple[float, ...]
    person: float
    orders: OrderCounts | None

    @property
    def shown_shares(self) -> dict[str, float]:
        """The shares by name, with the waits for a person apart."""
        shares = dict(zip(SHARES, self.shares, strict=True))
        return shares | {UNAVAILABLE: shares[UNAVAILABLE] - self.person, PERSON: self.person}


# The dashboard receives these three rows as JSON arrays, in the order of their fields.


class ShiftHour(NamedTuple):
    """The tasks that were done in an hour, and the fraction of its time without figures."""

    start_s: int
    done: int
    unknown: float


class ShiftWaits(NamedTuple):
    """All waits of one kind; `activity` is WAITING, QUEUEING or PERSON."""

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

    :param total: the sum of all robots; None if there are neither figures nor ended orders.
    :param places: the worst first.
    :param orders_by_hour: one for each of `hours`; None without a record of work.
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
    orders_by_hour: tuple[OrderCounts | None, ...] = ()

    def lines(self) -> list[str]:
        """Return the summary as text; times are in UTC."""
        notes = [f'note      {each}' for each in self.notes]
        if self.total is None:
            return notes
        return [
            f'shift     {_date(self.start_s)} to {_date(self.end_s)} UTC',
            f'tasks     {self.total.done} done, {self.per_hour:.1f} per hour'
            f'{_other_ends(self.total.orders)}; {self.total.failed} failed attempts',
            *map(_hour_line, self.hours, self.orders_by_hour),
            *map(_waits_line, self.waits),
            *_place_lines(self.places[:PLACES_SHOWN]),
            *notes,
            '',
            *_robot_table([*self.robots, self.total]),
        ]


def earliest_start_s(now_s: float, hours: int) -> int:
    """Return the start of the hour that lies `hours` before the present one."""
    return (int(now_s) // HOUR_S - hours) * HOUR_S


def summarize_shift(
    items: Iterable[tuple[str, bytes]],
    now_s: float,
    robots: Iterable[str] = (),
    locations: Sequence[Location] = (),
    hours: int = HOURS_DEFAULT,
    orders: Iterable[EndedOrder] | None = None,
) -> ShiftSummary:
    """
    Summarize the present hour and the `hours` before it, from the first figure or order on.

    :param items: the keys below HOURS, with their values.
    :param robots: the robots that are listed even without figures.
    :param orders: those that have ended since `earliest_start_s`; None without a record of work.
    """
    sums = _Sums(robots, now_s, earliest_start_s(now_s, hours), orders)
    for key, stored in items:
        sums.add(key, stored)
    total = sums.total
    if not (total.seconds or sums.orders):
        return ShiftSummary(notes=tuple(sums.notes()))

    period = _Period(sums.start_s, sums.by_robot, now_s)
    # Orders may have ended after the workers last stored their figures.
    end_s = period.end_s if orders is None else max(period.end_s, sums.orders_end_s)
    names = sorted(sums.by_robot, key=_natural)
    robot_time_s = period.robot_time_s(names)
    all_robots = _robot_row('all', total, robot_time_s, sums.counts(sums.orders))
    counted_s = robot_time_s / len(names) if orders is None else end_s - period.start_s
    last_hour = max(*sums.by_hour, (period.end_s - TOLERANCE_S) // HOUR_S)
    by_hour = {hour: sums.of_hour(hour) for hour in range(min(sums.by_hour), last_hour + 1)}
    return ShiftSummary(
        start_s=period.start_s,
        end_s=end_s,
        total=all_robots,
        per_hour=all_robots.done * HOUR_S / max(MINUTE_S, counted_s),
        robots=tuple(
            _robot_row(name, sums.by_robot[name], period.robot_time_s([name]), sums.of_robot(name))
            for name in names
        ),
        hours=tuple(_hour_row(hour, sums.by_hour[hour], period, by_hour[hour]) for hour in by_hour),
        orders_by_hour=tuple(by_hour.values()),
        waits=tuple(_waits_row(activity, total) for activity in _WAIT_CAUSES),
        places=tuple(
            ShiftPlace(x_m, y_m, waited_s, _nearest_location((x_m, y_m), locations))
            for (x_m, y_m), waited_s in total.places.most_common(PLACES_MAX)
        ),
        notes=tuple(sums.notes()),
    )


class _Sums:
    """Adds up the stored figures and the orders from `since_s` until now."""

    def __init__(
        self, robots: Iterable[str], now_s: float, since_s: int, orders: Iterable[EndedOrder] | None
    ) -> None:
        self.total = ShiftFigures()
        self.by_robot = defaultdict(ShiftFigures, {name: ShiftFigures() for name in robots})
        self.by_hour: dict[int, ShiftFigures] = defaultdict(ShiftFigures)
        self._now_s = now_s
        self._since_s = since_s
        self._invalid_keys: list[str] = []
        # For each robot with figures outside the period, the end of the latest of them.
        self._outside_s: dict[str, int] = {}
        self._has_record = orders is not None
        self.orders: list[EndedOrder] = []
        self._future_orders = 0
        for order in orders or ():
            self._add_order(order)

    def _add_order(self, order: EndedOrder) -> None:
        if order.ended_s > self._now_s + TOLERANCE_S:
            self._future_orders += 1
            return
        self.orders.append(order)
        # Its hour and its robots are listed even without figures.
        self.by_hour.setdefault(int(order.ended_s) // HOUR_S, ShiftFigures())
        for robot in order.robots:
            self.by_robot.setdefault(robot, ShiftFigures())

    def add(self, key: str, stored: bytes) -> None:
        robot, _, hour_text = key.removeprefix(HOURS).rpartition('/')
        figures = ShiftFigures.decoded(stored)
        if figures is None or not hour_text.isdecimal():
            self._invalid_keys.append(key)
            return
        hour = int(hour_text)
        is_in_future = max(figures.last_s, hour * HOUR_S) > self._now_s + TOLERANCE_S
        if hour * HOUR_S < self._since_s or is_in_future:
            self._outside_s[robot] = max(self._outside_s.get(robot, 0), figures.last_s)
            return
        self.by_robot[robot].add(figures)
        self.by_hour[hour].add(figures)
        self.total.add(figures)

    @property
    def start_s(self) -> int:
        """The time of the first figure or order."""
        ordered_s = [int(min(order.ordered_s, order.ended_s)) for order in self.orders]
        start_s = min([self.total.first_s, *ordered_s])
        # The figures of an hour may begin just before it, but no order of that time was read.
        return max(self._since_s, start_s) if self._has_record else start_s

    @property
    def orders_end_s(self) -> int:
        """The present time, or just after the last end if a robot's clock is ahead."""
        return max([int(self._now_s), *(int(order.ended_s) + 1 for order in self.orders)])

    def counts(self, orders: Iterable[EndedOrder]) -> OrderCounts | None:
        return OrderCounts.of(orders) if self._has_record else None

    def of_robot(self, robot: str) -> OrderCounts | None:
        return self.counts(order for order in self.orders if robot in order.robots)

    def of_hour(self, hour: int) -> OrderCounts | None:
        return self.counts(order for order in self.orders if order.ended_s // HOUR_S == hour)

    def notes(self) -> list[str]:
        notes = [] if self.total.seconds else [_NO_FIGURES]
        notes += [f'the key {key!r} is invalid' for key in self._invalid_keys]
        if self._future_orders:
            notes.append(
                f'orders that end in the future are left out ({self._future_orders}); '
                'the clock of a robot or that of this computer is wrong'
            )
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
        self.end_s = max(self._ends_s.values(), default=int(now_s))

    def robot_time_s(self, robots: Iterable[str]) -> int:
        """Return the sum of the times of some robots."""
        return sum(max(0, self._ends_s[robot] - self.start_s) for robot in robots)

    def robot_time_between_s(self, first_s: int, last_s: int) -> int:
        """Return the sum of the times of all robots within an interval."""
        first_s = max(self.start_s, first_s)
        return sum(max(0, min(end_s, last_s) - first_s) for end_s in self._ends_s.values())


def _shares(figures: ShiftFigures, expected_s: int) -> dict[str, float]:
    """Return the fraction of each activity; the expected time without figures is unknown."""
    times_s = {activity: figures.seconds[activity] for activity in ACTIVITIES}
    known_s = sum(times_s.values())
    # Without any figures, the whole time is unknown, however short it is.
    times_s[UNKNOWN] = max(0, expected_s - known_s) if known_s else 1
    return {share: time_s / (known_s + times_s[UNKNOWN]) for share, time_s in times_s.items()}


def _robot_row(
    name: str, figures: ShiftFigures, expected_s: int, orders: OrderCounts | None
) -> ShiftRobot:
    shares = _shares(figures, expected_s)
    shares[UNAVAILABLE] += shares[PERSON]
    return ShiftRobot(
        name,
        done=figures.counts[DONE] if orders is None else orders.done,
        failed=figures.counts[FAILED],
        shares=tuple(shares[each] for each in SHARES),
        person=shares[PERSON],
        orders=orders,
    )


def _hour_row(
    hour: int, figures: ShiftFigures, period: _Period, orders: OrderCounts | None
) -> ShiftHour:
    start_s = hour * HOUR_S
    expected_s = period.robot_time_between_s(start_s + HOUR_EDGE_S, start_s + HOUR_S - HOUR_EDGE_S)
    row = _robot_row('all', figures, expected_s, orders)
    return ShiftHour(start_s, row.done, unknown=row.shares[SHARES.index(UNKNOWN)])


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


def _other_ends(orders: OrderCounts | None) -> str:
    return ''.join(f', {getattr(orders, end)} {end}' for end in _OTHER_ENDS) if orders else ''


def _hour_line(hour: ShiftHour, orders: OrderCounts | None) -> str:
    start = datetime.fromtimestamp(hour.start_s, UTC)
    line = f'          {start:%H:%M} {hour.done:5} done{_other_ends(orders)}'
    if hour.unknown >= 0.01:
        line += f'  ({hour.unknown:.0%} of the time is unknown)'
    return line


def _waits_line(waits: ShiftWaits) -> str:
    title = WAITING if waits.activity == PERSON else waits.activity
    line = f'{title:9} {waits.total_s} s {_WAIT_CAUSES[waits.activity]}'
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
    ends = _OTHER_ENDS if rows[-1].orders else ()
    lines = [f'{"robot":{width}}  done  {"  ".join((*SHARES, PERSON, *ends))}']
    for row in rows:
        shares = row.shown_shares.items()
        cells = ''.join(f'{share:{len(title) + 2}.0%}' for title, share in shares)
        cells += ''.join(f'{getattr(row.orders, end):{len(end) + 2}}' for end in ends)
        lines.append(f'{row.robot:{width}} {row.done:5}{cells}')
    return lines


def _date(time_s: int) -> str:
    return f'{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M}'
