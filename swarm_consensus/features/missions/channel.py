"""The changes of missions that the local channel carries, and their validation on both paths."""

from __future__ import annotations

import json
from typing import Any

from swarm_consensus.core.channel.endpoint import ChannelEndpoint, check_no_nul
from swarm_consensus.features.missions.messages import (
    MissionRequest,
    MissionResponse,
    UserOperation,
)
from swarm_consensus.features.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    Signal,
)


def _check_json(text: str, what: str) -> None:
    """Raise ValueError if a text is not valid JSON."""
    try:
        json.loads(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{what} is no JSON: {error}') from None


def payload(text: str, what: str) -> bytes:
    """
    Validate JSON text and encode it as a mission payload; '' becomes null.

    :raises ValueError: the text is not valid JSON.
    """
    if not text:
        return b'null'
    _check_json(text, what)
    return text.encode()


def operation_from_request(request: Any) -> UserOperation:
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


def _check(request: MissionRequest) -> None:
    operation = request.operation
    check_no_nul(operation.mission, request.request_id)
    if isinstance(operation, BeginMission):
        if operation.robot or operation.lease:
            raise ValueError('the robot chooses the first worker of a mission')
        check_no_nul(operation.name)
        _check_json(operation.input.decode(), 'the input')
    elif isinstance(operation, Signal):
        check_no_nul(operation.name)
        _check_json(operation.payload.decode(), 'the payload')
    elif isinstance(operation, CancelMission):
        check_no_nul(operation.reason)


CHANGE_MISSION = ChannelEndpoint('change_mission', MissionRequest, MissionResponse, _check)
