"""
Quantities in swarm.yaml and commands: `7 d`, `2 GB`, `1h30min`, `07:00`.

Conversion is exact. Ambiguous input is rejected with its possible meanings. Similar spellings are
not suggested, because a similar unit usually means a different amount.
"""

from __future__ import annotations

from datetime import datetime, time, timedelta
from decimal import Decimal, InvalidOperation
import re

# Per base unit: each unit's factor and its spellings. Messages show the first spelling.
_FAMILIES = {
    's': {
        '1': 's sec secs second seconds',
        '0.001': 'ms msec millisecond milliseconds',
        '0.000001': 'us \u00b5s \u03bcs microsecond microseconds',
        '60': 'min m mins minute minutes',
        '3600': 'h hr hrs hour hours',
        '86400': 'd day days',
        '604800': 'w week weeks',
        '31536000': 'y year years',
    },
    'bytes': {
        '1': 'bytes B byte',
        '1e3': 'kB kilobyte kilobytes',
        '1e6': 'MB megabyte megabytes',
        '1e9': 'GB gigabyte gigabytes',
        '1e12': 'TB terabyte terabytes',
        str(2**10): 'KiB Ki',
        str(2**20): 'MiB Mi',
        str(2**30): 'GiB Gi',
        str(2**40): 'TiB Ti',
    },
    'Hz': {'1': 'Hz', '1000': 'kHz'},
    'm': {'1': 'm meter meters metre metres', '0.01': 'cm', '0.001': 'mm', '1000': 'km'},
    'kg': {'1': 'kg', '0.001': 'g'},
}
# Case is ignored, except where it changes the meaning: mega or month, and bits.
_CASE_MATTERS = re.compile(r'M[sSmM]?|[KMGT]b')
_NUMBER = r'(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?'
_UNIT = r'[A-Za-z%\u00b5\u03bc][A-Za-z%/]*'
_TERM = re.compile(rf'({_NUMBER})\s*({_UNIT})\s*')
_CLOCK = re.compile(r'(\d{1,2}):([0-5]\d)(?::([0-5]\d))?')
_DIGITS_MAX = 30
_LENGTH_MAX = 100
# Smallest accepted Unix time (1973). Smaller numbers are probably durations without a unit.
_EPOCH_MIN_S = 10**8
# A ROS timestamp stores its seconds in 32 bits.
_EPOCH_MAX_S = 2**31 - 1


def read_quantity(text: str, unit: str) -> Decimal | None:
    """
    Parse a quantity, or return None if the text is not a number.

    :param unit: unit of the result and of a bare number; '' allows no unit.
    :raises ValueError: the unit is wrong or ambiguous. The message continues `NAME is "TEXT", `.
    """
    text = text.strip()
    if len(text) > _LENGTH_MAX:
        return None
    sign = -1 if text.startswith('-') else 1
    rest = text[1:] if text.startswith(('+', '-')) else text
    if re.fullmatch(_NUMBER, rest):
        return _decimal(text)
    is_duration = unit in ('s', 'ms')
    if is_duration and (clock := _CLOCK.fullmatch(rest)):
        first = int(clock[1])
        second = int(clock[2])
        if clock[3] is None:
            raise ValueError(f'which may be {first}h{second}min or {first}min{second}s; write one')
        rest = f'{first}h{second}min{clock[3]}s'
    terms = []
    while term := _TERM.match(rest):
        terms.append((_decimal(term[1]), term[2]))
        rest = rest[term.end() :]
    if is_duration and terms and re.fullmatch(_NUMBER, rest):
        raise ValueError(f'but {rest} has no unit; write it like 1h30min')
    if rest or not terms or (len(terms) > 1 and not is_duration):
        return None
    total = Decimal(0)
    previous = Decimal('inf')
    for number, written in terms:
        if number is None:
            return None
        factor = _factor(written, unit)
        if factor >= previous:
            raise ValueError('but each unit must be smaller than the one before, as in 1h30min')
        total = total + number * factor
        previous = factor
    return sign * total


def _factor(written: str, unit: str) -> Decimal:
    """Return the factor that converts the written unit to `unit`."""
    if not unit:
        raise ValueError(f'but has no unit; leave "{written}" out')
    family = _FAMILIES.get('s' if unit == 'ms' else unit, {'1': unit})
    factors = {name: Decimal(factor) for factor, names in family.items() for name in names.split()}
    alike = [name for name in factors if name.lower() == written.lower()]
    if written in factors or (alike and not _CASE_MATTERS.fullmatch(written)):
        return factors[alike[0]] / factors.get(unit, 1)
    if unit == 'bytes' and re.fullmatch('[kmgt]b?', written.lower()):
        prefix = written[0].upper()
        decimal = 'kB' if prefix == 'K' else f'{prefix}B'
        raise ValueError(
            f'which is ambiguous; write {decimal} (powers of 1000 bytes) or {prefix}iB (of 1024)'
        )
    if 'min' in factors and written == 'M':
        raise ValueError('which may be minutes or months; write min, or days such as 30 d')
    if 'min' in factors and written.lower() in ('mo', 'month', 'months'):
        raise ValueError('but months differ in length; write days, such as 30 d')
    shown = ', '.join(names.split()[0] for names in family.values())
    hint = f'; did you mean "{alike[0]}"?' if alike else ''
    raise ValueError(f'but its unit must be one of {shown} ({unit} where none is written){hint}')


def _decimal(text: str) -> Decimal | None:
    try:
        number = Decimal(text.replace('_', ''))
    except InvalidOperation:
        return None
    # Reject huge exponents: 1e999999 is a short text but a very long integer.
    return number if number.adjusted() <= _DIGITS_MAX else None


def read_time(text: str, now: float, after: float = 0.0) -> float:
    """
    Return a point in time, in seconds since 1970.

    :param text: a duration before now, a local time of day, an ISO 8601 date, or seconds since
        1970.
    :param after: start of the period that this time ends. A time of day means its latest occurrence
        up to now, or the next one if that is before `after`.
    :raises ValueError: the text has none of these formats; the message lists them.
    """
    try:
        found = _time(text.strip(), now, after)
    except ValueError as error:
        raise ValueError(f'the time is "{text}", {error}') from None
    if found is None:
        raise ValueError(
            f"'{text}' is not a time: give how long ago, such as 10min, 2h or 3d, a time of day "
            'such as 07:00, a date such as 2026-05-01T12:00, or seconds since 1970'
        )
    if found > _EPOCH_MAX_S:
        raise ValueError(
            f'the time is "{text}", which is after January 2038, where ROS time ends; a number '
            'counts seconds since 1970, not milliseconds or nanoseconds'
        )
    # Clamp to just after 1970, since callers treat 0 as "no limit".
    return max(found, 1e-6)


def _time(text: str, now: float, after: float) -> float | None:
    if clock := _CLOCK.fullmatch(text):
        hour, minute, second = (int(part or 0) for part in clock.groups())
        if hour > 23:
            return None
        today = datetime.combine(datetime.fromtimestamp(now), time(hour, minute, second))
        latest = today if today.timestamp() <= now else today - timedelta(days=1)
        return (latest if latest.timestamp() >= after else latest + timedelta(days=1)).timestamp()
    is_number = re.fullmatch(_NUMBER, text)
    if is_number and float(text.replace('_', '')) >= _EPOCH_MIN_S:
        return float(text.replace('_', ''))
    try:
        return datetime.fromisoformat(text).timestamp()
    except (ValueError, OverflowError):
        duration = text.removesuffix(' ago')
    # "10 ago" lacks a unit, and "07:00 ago" is left to the hint of `read_quantity`.
    if re.fullmatch(rf'[+-]?{_NUMBER}\s*', duration):
        return None
    ago = read_quantity(duration, 's')
    return None if ago is None or ago < 0 else now - float(ago)


def floor_percent(share: float) -> int:
    """Convert a share from 0 to 1 to whole percent, rounding down: 0.999 gives 99, not 100."""
    # The small addend makes 0.29 give 29, although 0.29 * 100 is 28.999... in floating point.
    return int(share * 100 + 1e-9)
