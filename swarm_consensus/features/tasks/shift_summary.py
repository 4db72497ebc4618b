"""The summary of a shift from the robots' stored figures, for the dashboard and the terminal."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import value
from swarm_consensus.features.tasks.protocol.execution.shift_figures import (
    ACTIVITIES,
    HOUR_S,
    HOURS,
    HOURS_DEFAULT,
    QUEUEING,
    TOLERANCE_S,
    WAITING,
    ShiftFigures,
)

if TYPE_CHECKING:
    from swarm_consensus.features.site.locations import Location

PLACES_SHOWN = 5
SHARES = *ACTIVITIES, 'unknown'


@value
class ShiftRobot:
    """One robot, or all; `shares` are the fractions of its time, in the order of SHARES."""

    robot: str
    done: int
    failed: int
    shares: tuple[float, ...]


@value
class ShiftSummary:
    """
    The figures from `start_s` to `end_s`, in s since 1970.

    :param hours: the start of each hour, its tasks done, and its fraction of unknown time.
    :param waits: for WAITING and QUEUEING, the name, the number, the total and the longest in s.
    :param places: x, y, the time waited in s, and a description; the worst first.
    """

    start_s: int = 0
    end_s: int = 0
    total: ShiftRobot | None = None
    per_hour: float = 0.0
    robots: tuple[ShiftRobot, ...] = ()
    hours: tuple[tuple[int, int, float], ...] = ()
    waits: tuple[tuple[str, int, int, int], ...] = ()
    places: tuple[tuple[int, int, int, str], ...] = ()
    notes: tuple[str, ...] = ()

    def lines(self) -> list[str]:
        """Return the summary as text; times are in UTC."""
        notes = [f'note      {each}' for each in self.notes]
        if self.total is None:
            return notes
        width = max(9, *[len(each.robot) for each in self.robots])
        return [
            f'shift     {_date(self.start_s)} to {_date(self.end_s)} UTC',
            f'tasks     {self.total.done} done, {self.per_hour:.1f} per hour; '
            f'{self.total.failed} failed attempts',
            *(
                f'          {_date(start_s)[-5:]} {done:5}'
                + f'  ({unknown:.0%} of the time is unknown)' * (unknown >= 0.01)
                for start_s, done, unknown in self.hours
            ),
            *(
                f'{name:9} {time_s} s {"in traffic" if name == WAITING else "for a charger"}'
                + f', {time_s / max(count, 1):.0f} s on average, at most {most_s} s' * bool(count)
                for name, count, time_s, most_s in self.waits
            ),
            *(
                f'{"" if rank else "places":9} {time_s} s at {x}, {y} {near}'.rstrip()
                for rank, (x, y, time_s, near) in enumerate(self.places[:PLACES_SHOWN])
            ),
            *notes,
            '',
            f'{"robot":{width}}  done  {"  ".join(SHARES)}',
            *(
                f'{row.robot:{width}} {row.done:5}'
                + ''.join(f'{v:{len(k) + 2}.0%}' for k, v in zip(SHARES, row.shares, strict=True))
                for row in (*self.robots, self.total)
            ),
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
    by_robot = defaultdict(ShiftFigures, {name: ShiftFigures() for name in robots})
    by_hour: dict[int, ShiftFigures] = defaultdict(ShiftFigures)
    outside: dict[str, int] = {}
    total, oldest, notes = ShiftFigures(), int(now_s) // HOUR_S - hours, []
    for key, stored in items:
        robot, _, hour = key.removeprefix(HOURS).rpartition('/')
        figures = ShiftFigures.decoded(stored)
        if figures is None or not hour.isdecimal():
            notes.append(f'the key {key!r} is invalid')
        elif int(hour) < oldest or max(figures.last, int(hour) * HOUR_S) > now_s + TOLERANCE_S:
            outside[robot] = max(outside.get(robot, 0), figures.last)
        else:
            for each in (by_robot[robot], by_hour[int(hour)], total):
                each.add(figures)
    notes += [
        f'{robot} has figures until {_date(last_s)} UTC, outside this period; if it ran in it, '
        'its clock or that of this computer is wrong'
        for robot, last_s in outside.items()
        if last_s > now_s or not (robot in by_robot and by_robot[robot].seconds)
    ]
    if not total.seconds:
        why = 'no figures: nav_worker stores them once a minute, if the swarm has a site'
        return ShiftSummary(notes=(why, *notes))
    # The time since a robot's last write is not unknown before its next write is overdue.
    ends = {k: v.last if now_s - v.last < TOLERANCE_S else int(now_s) for k, v in by_robot.items()}
    start_s, end_s = total.first, max(ends.values())

    def span_s(names: Iterable[str], first_s: int = 0, last_s: int = end_s) -> int:
        return sum(max(0, min(ends[each], last_s) - max(start_s, first_s)) for each in names)

    def row(name: str, figures: ShiftFigures, period_s: int) -> ShiftRobot:
        times_s = [figures.seconds[each] for each in ACTIVITIES]
        times_s.append(max(0, period_s - sum(times_s)) if any(times_s) else 1)
        shares = tuple(each / sum(times_s) for each in times_s)
        return ShiftRobot(name, figures.counts['done'], figures.counts['failed'], shares)

    def hour_row(hour: int) -> tuple[int, int, float]:
        # A write at the turn of the hour moves up to half a minute to the other hour.
        period_s = span_s(ends, hour * HOUR_S + 30, (hour + 1) * HOUR_S - 30)
        found = row('', by_hour[hour], period_s)
        return hour * HOUR_S, found.done, found.shares[-1]

    def near(x: int, y: int) -> str:
        ways = [(math.dist((x, y), each.point), each.name) for each in locations]
        return '({:.0f} m from {})'.format(*min(ways)) if ways else ''

    last_hour = max(*by_hour, (end_s - TOLERANCE_S) // HOUR_S)
    return ShiftSummary(
        start_s,
        end_s,
        row('all', total, span_s(ends)),
        total.counts['done'] * HOUR_S / max(1, span_s(ends) / len(ends)),
        tuple(row(name, by_robot[name], span_s([name])) for name in sorted(ends, key=_natural)),
        tuple(map(hour_row, range(min(by_hour), last_hour + 1))),
        tuple(
            (x, total.counts[x], total.seconds[x], total.longest[x]) for x in (WAITING, QUEUEING)
        ),
        tuple((x, y, time_s, near(x, y)) for (x, y), time_s in total.places.most_common(200)),
        tuple(notes),
    )


def _natural(name: str) -> tuple[int, str]:
    return len(name), name


def _date(time_s: int) -> str:
    return f'{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d %H:%M}'
