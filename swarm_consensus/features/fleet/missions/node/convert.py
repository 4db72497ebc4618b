"""Conversions between ROS messages and the runtime's mission types."""

from __future__ import annotations

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.missions.engine.texts import history_entries
from swarm_consensus.features.fleet.missions.messages import (
    MissionResponse,
    MissionsResponse,
    MissionView,
    UserOperation,
    check_json,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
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
    raise ValueError(
        f'operation {request.operation} is invalid; use BEGIN, SIGNAL, CANCEL or FORGET'
    )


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
    response.history = [MissionEvent(**x) for x in history_entries(found.history, history_from)]
    response.more = found.more
    response.applied_index = found.index


def state_to_message(view: MissionView) -> MissionState:
    """Convert a mission view to a `MissionState` message."""
    result = view.result.decode(errors='replace')
    return to_message(MissionState(), view, result=result, **view.state_fields())
