"""The period in a request over HTTP."""

from __future__ import annotations

from datetime import UTC, datetime
import re

from swarm_consensus.core.base.units import HOUR_S

DEFAULT_S = 24 * HOUR_S
# ROS cannot carry much later times; this one is in 2038.
TIME_MAX_S = 2**31 - 100


def parse_period(since: str, until: str, now_s: float) -> tuple[float, float | None]:
    """Return the limits in seconds since 1970; raise ValueError if they are invalid."""
    until_s = _parse_time('until', until) if until else None
    end_s = now_s if until_s is None else until_s
    since_s = _parse_time('since', since) if since else end_s - DEFAULT_S
    if until_s is not None and since_s >= until_s:
        raise ValueError('`until` must be after `since`; to get one day, give the next as `until`')
    return since_s, until_s


def _parse_time(name: str, text: str) -> float:
    if re.fullmatch(r'[0-9]{1,10}(\.[0-9]*)?', text):
        return min(float(text), TIME_MAX_S)
    try:
        # A query string turns the plus of an offset into a space.
        moment = datetime.fromisoformat(re.sub(r'(?<=:\d\d) (?=\d\d:?\d\d$)', '+', text))
    except ValueError:
        examples = '2026-05-01, 2026-05-01T06:00:00+02:00, or seconds since 1970'
        raise ValueError(f"`{name}` is '{text}'; give a time such as {examples}") from None
    if moment.tzinfo is None:
        if len(text) > len('2026-05-01'):
            raise ValueError(f"`{name}` is '{text}'; add its offset, such as Z or +02:00")
        moment = moment.replace(tzinfo=UTC)
    return min(moment.timestamp(), TIME_MAX_S)
