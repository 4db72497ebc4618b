"""Conversions between ROS messages and the runtime's mission types."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.missions.channel import check_json
from swarm_consensus.features.missions.engine.texts import describe
from swarm_consensus.features.missions.messages import (
    MissionResponse,
    MissionsResponse,
    MissionView,
    UserOperation,
)
from swarm_consensus.features.missions.protocol.events import Recorded
from swarm_consensus.features.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    Signal,
)
from swarm_consensus.msg import MissionEvent, MissionState
from swarm_consensus.srv import ChangeMission, ListMissions


def payload(text: str, what: str) -> bytes:
    """
    Validate JSON text and encode it as a mission payload; '' becomes null.

    :raises ValueError: the text is not valid JSON.
    """
    if not text:
        return b'null'
    check_json(text, what)
    return text.encode()


def operation_from_request(request: ChangeMission.Request) -> UserOperation:
    """
    Convert a `ChangeMission` request to an operation.

    :raises ValueError: the operation is unknown or the payload is not valid JSON.
    """
    if request.operation == request.BEGIN:
        return BeginMission(request.mission, request.name, payload(request.payload, 'the input'))
    if request.operation == request.SIGNAL:
        return Signal(request.mission, request.name, payload(request.payload, 'the payload'))
    if request.operation == request.CANCEL:
        return CancelMission(request.mission, request.payload)
    if request.operation == request.FORGET:
        return ForgetMission(request.mission)
    raise ValueError(f'operation {request.operation} is none: BEGIN, SIGNAL, CANCEL or FORGET')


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
