"""A schedule as clients see it."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class ScheduleState:
    """A schedule, with its next occurrences in seconds since 1970; see msg/ScheduleState.msg."""

    name: str
    when: str
    action: str
    overlap: str
    from_file: bool
    paused: bool
    upcoming: tuple[float, ...]
    last: str
    running: bool
    buffered: bool
    started: int
    skipped: int
    missed: int
    failed: int
    problem: str
