"""The figures of one robot for one hour, and the keys in which they are stored."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
import json

# `<CLOCKS><robot>` has the robot's wall clock, and `<HOURS><robot>/<hour since 1970>` its figures.
CLOCKS, HOURS = 'shift_log/clocks/', 'shift_log/hours/'
# A robot keeps this many whole hours and the present one, each with its worst places.
HOURS_KEPT, PLACES_KEPT = 24, 16
HOUR_S, PERIOD_S, HOURS_DEFAULT = 3600, 60, 8
# Clocks that differ by at most this much agree.
TOLERANCE_S = 150
ACTIVITIES = 'working', 'waiting', 'queueing', 'charging', 'idle', 'unavailable'
WORKING, WAITING, QUEUEING, CHARGING, IDLE, UNAVAILABLE = ACTIVITIES
NUMBER_MAX = 10**11


@dataclass
class ShiftFigures:
    """
    Counts in whole seconds.

    :param first: the start of the counted time, in s since 1970; `last` is its end.
    :param seconds: the time of each activity.
    :param counts: how often each activity began, and the tasks that were `done` or `failed`.
    :param longest: the longest uninterrupted time of each activity.
    :param places: the time spent WAITING in each square metre, by its centre.
    """

    first: int = NUMBER_MAX
    last: int = 0
    seconds: Counter[str] = field(default_factory=Counter)
    counts: Counter[str] = field(default_factory=Counter)
    longest: Counter[str] = field(default_factory=Counter)
    places: Counter[tuple[int, int]] = field(default_factory=Counter)

    def add(self, other: ShiftFigures) -> None:
        """Add the figures of another time or robot."""
        self.first, self.last = min(self.first, other.first), max(self.last, other.last)
        self.seconds += other.seconds
        self.counts += other.counts
        self.longest |= other.longest
        self.places += other.places

    def encoded(self) -> bytes:
        """Return the value of the key."""
        places = [(*place, time_s) for place, time_s in self.places.most_common(PLACES_KEPT)]
        return json.dumps({**vars(self), 'places': places}, separators=(',', ':')).encode()

    @classmethod
    def decoded(cls, value: bytes) -> ShiftFigures | None:
        """Return None for an invalid value."""
        try:
            data = json.loads(value)
            seconds, counts, longest = (
                Counter({name: _number(each) for name, each in data[part].items()})
                for part in ('seconds', 'counts', 'longest')
            )
            places = Counter(
                {
                    (_number(x, -NUMBER_MAX), _number(y, -NUMBER_MAX)): _number(time_s)
                    for x, y, time_s in data['places']
                }
            )
            first, last = _number(data['first']), _number(data['last'])
        except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
            return None
        return cls(first, last, seconds, counts, longest, places)


def _number(given: object, least: int = 0) -> int:
    if not isinstance(given, int) or not least <= given <= NUMBER_MAX:
        raise ValueError(given)
    return given
