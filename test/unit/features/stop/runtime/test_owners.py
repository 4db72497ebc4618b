"""Tests that a release ends only the caller's stops, unless it asks for all."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.stop.messages import (
    ReleaseRequest,
    ReleaseResponse,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.active_stops import OWNED_STOPS_MAX
from swarm_consensus.features.stop.protocol.messages import PERSON, UNNAMED, Stop, parse_stop

ALL = None


class Callers:
    """Callers that all stop the swarm at r1."""

    def __init__(self) -> None:
        self.swarm = VirtualSwarm(3)
        self.swarm.elect()

    def stop(self, owner: str, request_id: str = '') -> StopResponse:
        key = self.swarm.request('r1', StopRequest, True, 0, request_id, owner)
        self.swarm.run(0.1)
        return self.swarm.wait_for(key, StopResponse, 0)

    def release(self, owner: str | None, *stops: Stop, alone: bool = False) -> ReleaseResponse:
        key = self.swarm.request('r2', ReleaseRequest, stops, '', SECOND, alone, owner)
        self.swarm.run(1.5)
        return self.swarm.wait_for(key, ReleaseResponse, 0)

    @property
    def active(self) -> tuple[Stop, ...]:
        """The stops that hold, on which all robots agree."""
        (stops,) = {self.swarm.latest(each, StopNotification).stops for each in self.swarm.robots}
        return stops


@pytest.mark.parametrize(
    ('program', 'other', 'by_name'),
    [
        ('door', PERSON, True),
        ('door', PERSON, False),
        ('door', 'lift', False),
        (UNNAMED, UNNAMED, True),
    ],
)
@pytest.mark.parametrize('is_first', [True, False])
def test_release_leaves_an_earlier_or_later_stop_of_another_caller(
    program: str, other: str, by_name: bool, is_first: bool
) -> None:
    callers = Callers()
    first, second = map(callers.stop, (program, other) if is_first else (other, program))
    assert second.others == first.own
    own, others = (first.own, second.own) if is_first else (second.own, first.own)
    assert callers.release(program, *(own if by_name else ())).outcome.stops == own
    assert callers.active == others != ()
    assert callers.release(ALL).outcome.stops == others
    assert callers.active == ()


@pytest.mark.parametrize('caller', ['lift', UNNAMED, PERSON])
def test_naming_the_stop_of_another_caller_is_refused(caller: str) -> None:
    callers = Callers()
    stops = (*callers.stop(PERSON).own, *callers.stop('door').own)
    for stop in stops:
        answer = callers.release(caller, stop)
        assert answer.status is Status.REFUSED and stop.name in answer.reason
    callers.release(caller)
    assert callers.active == stops


def test_owner_releases_after_all_have_restarted_and_a_stranger_is_told_what_holds() -> None:
    callers = Callers()
    (persons,) = callers.stop(PERSON).own
    (own,) = callers.stop('door').own
    assert parse_stop(own.name) == own
    for robot in callers.swarm.robots:
        callers.swarm.world.crash(robot)
        callers.swarm.world.start(robot)
    callers.swarm.elect()
    stranger = callers.release('client-2')
    assert stranger.outcome.stops == () and own.name in stranger.reason
    assert callers.release('door').outcome.stops == (own,)
    assert callers.active == (persons,)


def test_release_without_a_majority_leaves_the_stop_of_a_person() -> None:
    callers = Callers()
    callers.stop(PERSON)
    own = callers.stop('door').own
    callers.swarm.world.network.split([['r1', 'r3'], ['r2']])
    callers.swarm.run(2.0)
    assert callers.release('door', alone=True).outcome.stops == own
    assert callers.swarm.latest('r2', StopNotification).reason.startswith('stopped')


def test_retry_gets_the_same_stop_and_an_invalid_owner_still_stops() -> None:
    callers = Callers()
    assert callers.stop(UNNAMED, 'once').own == callers.stop(UNNAMED, 'once').own == callers.active
    assert callers.stop('no/owner').own == ()
    assert [stop.owner for stop in callers.active] == [UNNAMED, PERSON]


def test_repeated_stops_take_bounded_room_and_none_is_lost() -> None:
    callers = Callers()
    for _ in range(OWNED_STOPS_MAX + 2):
        callers.swarm.request('r1', StopRequest, True, 0, '', 'door')
        callers.swarm.request('r1', StopRequest, True, 0, '', UNNAMED)
    assert callers.stop('late').own == ()
    owners = [stop.owner for stop in callers.active]
    assert len(owners) == OWNED_STOPS_MAX + 1
    assert (owners.count('door'), owners[-1]) == (1, PERSON)
