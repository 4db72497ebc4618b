"""The figures of one robot for one hour, and the keys in which they are stored."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
import json

# The key `<CLOCKS><robot>` has the robot's wall clock.
CLOCKS = 'shift_log/clocks/'
# The key `<HOURS><robot>/<hour since 1970>` has its figures.
HOURS = 'shift_log/hours/'
# A robot keeps this many whole hours, and the present one.
HOURS_KEPT = 24
# The hours before the present one that a summary covers by default.
HOURS_DEFAULT = 8
# An hour keeps only its worst places, so that its value stays small.
PLACES_KEPT = 16
# Clocks that differ by at most this much agree.
TOLERANCE_S = 150
# A stored value with a larger number is invalid.
NUMBER_MAX = 10**11

# What a robot does. It is WAITING in traffic, QUEUEING for a charger, or waits for a PERSON.
WORKING = 'working'
WAITING = 'waiting'
QUEUEING = 'queueing'
CHARGING = 'charging'
IDLE = 'idle'
UNAVAILABLE = 'unavailable'
PERSON = 'person'
ACTIVITIES = WORKING, WAITING, QUEUEING, CHARGING, IDLE, UNAVAILABLE, PERSON

# How a worker's attempt at a task has ended. The order may still end otherwise.
DONE = 'done'
FAILED = 'failed'


@dataclass
class ShiftFigures:
    """
    Counts in whole seconds.

    :param first_s: the start of the counted time, since 1970. Its default is neutral in `add`.
    :param last_s: the end of the counted time.
    :param seconds: the time of each activity.
    :param counts: how often each activity began, and the tasks that were DONE or FAILED.
    :param longest: the longest uninterrupted time of each activity.
    :param places: the time spent WAITING in each square metre, by its centre.
    """

    first_s: int = NUMBER_MAX
    last_s: int = 0
    seconds: Counter[str] = field(default_factory=Counter)
    counts: Counter[str] = field(default_factory=Counter)
    longest: Counter[str] = field(default_factory=Counter)
    places: Counter[tuple[int, int]] = field(default_factory=Counter)

    def add(self, other: ShiftFigures) -> None:
        """Add the figures of another time or robot."""
        self.first_s = min(self.first_s, other.first_s)
        self.last_s = max(self.last_s, other.last_s)
        self.seconds += other.seconds
        self.counts += other.counts
        self.longest |= other.longest
        self.places += other.places

    def encoded(self) -> bytes:
        """Return the value of the key."""
        places = [(*place, time_s) for place, time_s in self.places.most_common(PLACES_KEPT)]
        data = {
            'first': self.first_s,
            'last': self.last_s,
            'seconds': self.seconds,
            'counts': self.counts,
            'longest': self.longest,
            'places': places,
        }
        return json.dumps(data, separators=(',', ':')).encode()

    @classmethod
    def decoded(cls, value: bytes) -> ShiftFigures | None:
        """Return None for an invalid value."""
        try:
            data = json.loads(value)
            places = {
                (_number(x_m, -NUMBER_MAX), _number(y_m, -NUMBER_MAX)): _number(time_s)
                for x_m, y_m, time_s in data['places']
            }
            return cls(
                first_s=_number(data['first']),
                last_s=_number(data['last']),
                seconds=_counter(data['seconds']),
                counts=_counter(data['counts']),
                longest=_counter(data['longest']),
                places=Counter(places),
            )
        except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
            return None


def _counter(numbers: dict[str, object]) -> Counter[str]:
    return Counter({name: _number(number) for name, number in numbers.items()})


def _number(number: object, least: int = 0) -> int:
    if not isinstance(number, int) or not least <= number <= NUMBER_MAX:
        raise ValueError(number)
    return number
