"""Decides whether a replayed command is the one in the history, whose values always apply."""

from __future__ import annotations

from swarm_consensus.core.base.rounding import rounding_error
from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.missions.protocol.events import (
    CLOSING_TYPES,
    ActivityScheduled,
    ChildStarted,
    MissionCommandEvent,
    SideEffectRecorded,
    TimerStarted,
)

# A duration that was computed in float32 may be off by one part in this many.
_DURATION_PARTS = 1_000_000


def matches(command: MissionCommandEvent, event: MissionCommandEvent) -> bool:
    """
    Return whether a command matches the one in the history.

    An activity's timeouts and retry policy may differ. Closing commands are compared only by type,
    since nothing follows them.
    """
    if type(command) is not type(event):
        return False
    if isinstance(event, ActivityScheduled):
        assert isinstance(command, ActivityScheduled)
        return (
            command.number == event.number
            and command.name == event.name
            and command.input == event.input
            and command.robot == event.robot
            and command.delivery == event.delivery
        )
    if isinstance(event, SideEffectRecorded):
        assert isinstance(command, SideEffectRecorded)
        return command.number == event.number
    if type(event) in CLOSING_TYPES:
        return True
    return command == event


def matches_except_rounding(command: MissionCommandEvent, event: MissionCommandEvent) -> bool:
    """Like `matches`, but another processor may have computed the numbers."""
    if matches(command, event):
        return True
    if isinstance(command, TimerStarted) and isinstance(event, TimerStarted):
        # Durations are rounded up, so the last bit can add a whole millisecond.
        tolerance_ms = 1 + event.duration_ms // _DURATION_PARTS
        error_ms = abs(command.duration_ms - event.duration_ms)
        return command.number == event.number and error_ms <= tolerance_ms
    with_input = (ActivityScheduled, ChildStarted)
    if isinstance(command, with_input) and isinstance(event, with_input):
        # Latin-1 decodes any bytes, and keeps different ones apart.
        error = rounding_error(event.input.decode('latin-1'), command.input.decode('latin-1'))
        return error is not None and matches(replace(command, input=event.input), event)
    return False
