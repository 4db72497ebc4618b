"""
Rewrites cron lines and time zones, so that all robots read them alike.

Versions of croniter differ on ranges: some take `6-6` for all values, or refuse `22-2`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import cache
import re
from typing import NamedTuple
from zoneinfo import available_timezones


class _Field(NamedTuple):
    """A field of a cron line; `names` are those of its values from `low` on."""

    title: str
    low: int
    high: int
    names: str = ''

    @property
    def size(self) -> int:
        return self.high - self.low + 1


_WEEKDAY = _Field('day of the week', 0, 6, 'sun mon tue wed thu fri sat')
_FIELDS = (
    _Field('minute', 0, 59),
    _Field('hour', 0, 23),
    _Field('day of the month', 1, 31),
    _Field('month', 1, 12, 'jan feb mar apr may jun jul aug sep oct nov dec'),
    _WEEKDAY,
)
# Sunday is both 0 and this.
_SUNDAY = 7
_MACROS = {
    '@hourly': '0 * * * *',
    '@daily': '0 0 * * *',
    '@midnight': '0 0 * * *',
    '@weekly': '0 0 * * 0',
    '@monthly': '0 0 1 * *',
    '@yearly': '0 0 1 1 *',
    '@annually': '0 0 1 1 *',
}
_RANGE = re.compile(r'(\w+)(?:-(\w+))?(?:/(0*[1-9]\d*))?', re.ASCII)


def normalized(cron: str) -> str:
    """
    Return the line for the log: without a macro, and without ranges of one value.

    Other lines are kept, since robots compare the line of their file with the stored one.
    """
    cron = _MACROS.get(cron.strip().lower(), cron)
    return _with_lists(cron, lambda values: len(values) == 1)


def without_ranges(cron: str) -> str:
    """Return the line for croniter, which has a list for each range."""
    return _with_lists(cron, lambda values: True)


def zone_name(given: str) -> str:
    """Return the name of a time zone in its proper case; an unknown one stays as it is."""
    return 'UTC' if given.upper() == 'UTC' else _zones().get(given.lower(), given)


def surprises(cron: str, time_zone: str) -> Iterator[str]:
    """Yield what is valid, but probably not meant."""
    for field, text in zip(_FIELDS, cron.split(), strict=False):
        for step in re.findall(r'/([0-9]{1,9})', text):
            if int(step) > field.size:
                yield (
                    f'the step /{step} exceeds the {field.size} values of the {field.title}, so '
                    'only the first value counts; use `every` for such an interval'
                )
    if time_zone.lower() == 'localtime':
        yield (
            'the time zone `localtime` is that of whichever robot leads; name a zone such as '
            'Europe/Berlin'
        )


@cache
def _zones() -> dict[str, str]:
    return {name.lower(): name for name in available_timezones()}


def _with_lists(cron: str, applies: Callable[[list[int]], bool]) -> str:
    texts = cron.split()
    if len(texts) != len(_FIELDS):
        return cron
    rewritten = []
    for field, text in zip(_FIELDS, texts, strict=True):
        items: list[str] = []
        for item in text.split(','):
            values = _values(field, item)
            items += map(str, values) if values and applies(values) else [item]
        rewritten.append(','.join(items))
    return cron if rewritten == texts else ' '.join(rewritten)


def _values(field: _Field, item: str) -> list[int]:
    """Return the values of a range; none for any other item, which is left to croniter."""
    match = _RANGE.fullmatch(item)
    if match is None or match[1] == item:
        return []
    first = _number(field, match[1])
    last = field.high if match[2] is None else _number(field, match[2])
    if first is None or last is None:
        return []
    if last < first:
        last += field.size
    counted = range(first, last + 1, int(match[3] or 1))
    return [field.low + (each - field.low) % field.size for each in counted]


def _number(field: _Field, text: str) -> int | None:
    names = field.names.split()
    if text.lower() in names:
        return field.low + names.index(text.lower())
    high = _SUNDAY if field is _WEEKDAY else field.high
    return int(text) if text.isdigit() and field.low <= int(text) <= high else None
