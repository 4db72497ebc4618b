"""Which stops are a caller's own. A release ends only those, unless it asks for all."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.features.stop.protocol.messages import PERSON, UNNAMED, Stop

_FOR_ALL = 'a release with `all`, or `swarm stop --release`, ends the stops of all callers'


def stops_of(owner: str | None, active: Sequence[Stop]) -> tuple[Stop, ...]:
    """Return the stops that are known to be an owner's; None stands for all owners."""
    if owner == UNNAMED:
        return ()
    return tuple(stop for stop in active if owner in (None, stop.owner))


def own_stops(owner: str, made: Stop | None, active: Sequence[Stop]) -> tuple[Stop, ...]:
    """Return a caller's active stops. An unnamed caller has only the one that its request made."""
    if made is not None and made.owner == owner == UNNAMED:
        return (made,) if made in active else ()
    return stops_of(owner, active)


def release_refusal(owner: str | None, named: Sequence[Stop]) -> str:
    """Return why a caller may not release the named stops, or ''. None asks for all."""
    if owner is None:
        return ''
    if owner in (UNNAMED, PERSON) and not named:
        return f'give the `stops` that your stop has returned, or their `owner`; {_FOR_ALL}'
    # A program that leaves `owner` empty does not become a person.
    foreign = [stop for stop in named if stop.owner != owner or stop.owner == PERSON]
    return f'another caller has requested {_names(foreign)}; {_FOR_ALL}' if foreign else ''


def nothing_released_reason(active: Sequence[Stop]) -> str:
    """Return the reason for a release that has found none of the caller's stops."""
    if not active:
        return 'no stop holds'
    return f'no stop of this caller holds, but {_names(active)} of others; {_FOR_ALL}'


def _names(stops: Sequence[Stop]) -> str:
    return ', '.join(stop.name for stop in stops)
