"""Converts the absolute time limits of a new task to the relative ones that the log holds."""

from __future__ import annotations

from datetime import datetime

# The absolute form of each limit, by its relative form.
ABSOLUTE_LIMITS = {'opens_in': 'opens_at', 'closes_in': 'closes_at', 'deadline_in': 'deadline_at'}
AHEAD_DAYS_MAX = 10_000


def relative_limits(given: object, now: datetime | None) -> dict[str, float]:
    """
    Return `opens_in`, `closes_in` and `deadline_in`, in seconds from `now`.

    :param given: has both forms of each limit as attributes; 0 and None mean no limit.
    :raises ValueError: a limit has both forms, has passed, or lies before the start.
    """
    limits: dict[str, float] = {}
    for relative, absolute in ABSOLUTE_LIMITS.items():
        limits[relative] = getattr(given, relative)
        time: datetime | None = getattr(given, absolute)
        if time is None:
            continue
        if limits[relative]:
            raise ValueError(f'give either `{relative}` or `{absolute}`')
        if now is None:
            raise ValueError(f'`{absolute}` needs `sent_at`, the present time of the caller')
        ahead = time - now
        ahead_s = ahead.total_seconds()
        named = f'`{absolute}` ({time.isoformat()})'
        if ahead.days >= AHEAD_DAYS_MAX:
            raise ValueError(f'{named} is more than {AHEAD_DAYS_MAX} days ahead')
        if relative != 'opens_in' and ahead_s <= 0:
            raise ValueError(f'{named} has passed; it is {now.isoformat(timespec="seconds")}')
        if relative != 'opens_in' and ahead_s < limits['opens_in']:
            raise ValueError(f'{named} is before the earliest start')
        limits[relative] = max(0.0, ahead_s)
    return limits
