"""Conversions between ROS messages and the runtime's mission types."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.missions.engine.texts import describe
from swarm_consensus.features.missions.messages import (
    MissionResponse,
    MissionsResponse,
    MissionView,
)
from swarm_consensus.features.missions.protocol.events import Recorded
from swarm_consensus.msg import MissionEvent, MissionState
from swarm_consensus.srv import ChangeMission, ListMissions


def fill_change_response(response: ChangeMission.Response, answer: MissionResponse) -> None:
    """Copy the runtime's response into the `ChangeMission` response."""
    response.status = int(answer.status)
    response.reason = answer.reason
    if answer.result is not None:
        response.result = int(answer.result.status)
        response.index = answer.result.index


def fill_list_response(
    response: ListMissions.Response, found: MissionsResponse, history_from: int
) -> None:
    """Write missions into a response."""
    response.missions = [state_to_message(view) for view in found.missions]
    response.history = events_to_messages(found.history, history_from)
    response.more = found.more
    response.applied_index = found.index


def events_to_messages(history: Sequence[Recorded], first: int) -> list[MissionEvent]:
    """Convert events to messages, numbered from `first` (1-based)."""
    return [
        MissionEvent(
            number=number,
            time=recorded.time_ms / 1000,
            kind=type(recorded.event).__name__,
            text=describe(recorded.event),
        )
        for number, recorded in enumerate(history, start=first)
    ]


def state_to_message(view: MissionView) -> MissionState:
    """Convert a mission view to a `MissionState` message."""
    return to_message(
        MissionState(),
        view,
        cancel_requested=view.cancel_asked,
        result=view.result.decode(errors='replace'),
        error=view.kind,
        under_way=[
            f'{name}, attempt {attempt}{f" on {robot}" if robot else ""}'
            for name, attempt, robot in view.under_way
        ],
        history_length=view.length,
    )
