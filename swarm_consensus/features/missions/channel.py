"""The changes of missions that the local channel carries, and their validation on both paths."""

from __future__ import annotations

import json

from swarm_consensus.core.channel.endpoint import ChannelEndpoint, check_no_nul
from swarm_consensus.features.missions.messages import MissionRequest, MissionResponse
from swarm_consensus.features.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    Signal,
)


def check_json(text: str, what: str) -> None:
    """Raise ValueError if a text is not valid JSON."""
    try:
        json.loads(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{what} is no JSON: {error}') from None


def _check(request: MissionRequest) -> None:
    operation = request.operation
    check_no_nul(operation.mission, request.request_id)
    if isinstance(operation, BeginMission):
        if operation.robot or operation.lease:
            raise ValueError('the robot chooses the first worker of a mission')
        check_no_nul(operation.name)
        check_json(operation.input.decode(), 'the input')
    elif isinstance(operation, Signal):
        check_no_nul(operation.name)
        check_json(operation.payload.decode(), 'the payload')
    elif isinstance(operation, CancelMission):
        check_no_nul(operation.reason)


CHANGE_MISSION = ChannelEndpoint('change_mission', MissionRequest, MissionResponse, _check)
