"""Tests of conversion between mission values and ROS messages."""

from __future__ import annotations

import pytest

from swarm_consensus import msg, srv
from swarm_consensus.features.fleet.missions.engine.texts import describe
from swarm_consensus.features.fleet.missions.messages import MissionsResponse, MissionView
from swarm_consensus.features.fleet.missions.node import convert
from swarm_consensus.features.fleet.missions.node.convert import operation_from_request
from swarm_consensus.features.fleet.missions.protocol.events import (
    COMMANDS,
    FACTS,
    MissionStatus,
    Recorded,
    TimerFired,
)
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    Signal,
)


def test_request_converts_to_each_mission_operation() -> None:
    request = srv.ChangeMission.Request(mission='m', name='n', payload='{"x":1}')
    for number, expected in (
        (request.BEGIN, BeginMission('m', 'n', b'{"x":1}')),
        (request.SIGNAL, Signal('m', 'n', b'{"x":1}')),
        (request.CANCEL, CancelMission('m', '{"x":1}')),
        (request.FORGET, ForgetMission('m')),
    ):
        request.operation = number
        assert operation_from_request(request) == expected
    request.operation, request.payload = request.BEGIN, ''
    assert operation_from_request(request) == BeginMission('m', 'n', b'null')
    request.payload = '{'
    with pytest.raises(ValueError, match='the input is no JSON'):
        operation_from_request(request)
    request.operation = 9
    with pytest.raises(ValueError, match='operation 9 is invalid'):
        operation_from_request(request)


def test_mission_state_and_history_convert_to_messages() -> None:
    view = MissionView(
        'm', 'n', MissionStatus.RUNNING, 2, 'r1', 3, 'p', True, 'why', 'K', b'[1]',
        (('drive', 2, 'r1'), ('grip', 1, '')), 9,
    )  # fmt: skip
    response = srv.ListMissions.Response()
    history = (Recorded(1500, TimerFired(4)),)
    convert.fill_list_response(response, MissionsResponse(1, 77, (view,), history, True), 5)
    [state], [event] = response.missions, response.history
    assert (state.mission, state.name, state.run, state.worker, state.epoch) == (
        'm', 'n', 2, 'r1', 3
    )  # fmt: skip
    assert (state.parent, state.cancel_requested, state.result) == ('p', True, '[1]')
    assert (state.error, state.reason, state.history_length) == ('K', 'why', 9)
    assert list(state.under_way) == ['drive, attempt 2 on r1', 'grip, attempt 1']
    assert (event.number, event.time, event.kind, event.text) == (
        5, 1.5, 'TimerFired', 'timer 4 fired'
    )  # fmt: skip
    assert response.more and response.applied_index == 77


def test_message_constants_match_mission_status_enum() -> None:
    for status in MissionStatus:
        assert getattr(msg.MissionState, status.name) == int(status)


def test_every_event_has_a_description() -> None:
    import typing

    for _, cls in FACTS + COMMANDS:
        hints = typing.get_type_hints(cls)
        event = cls(**{name: _some(hint) for name, hint in hints.items()})
        assert describe(event) and describe(event) != cls.__name__


def _some(hint: object) -> object:
    from swarm_consensus.features.fleet.missions.protocol.activity_policy import Delivery, Retry
    from swarm_consensus.features.fleet.missions.protocol.events import Timeout

    return {
        int: 3, str: 'x', bytes: b'1', bool: True, Retry: Retry(),
        Delivery: Delivery.IDEMPOTENT, Timeout: Timeout.HEARTBEAT,
        MissionStatus: MissionStatus.FAILED,
    }.get(hint, ())  # type: ignore[call-overload]  # fmt: skip
