"""Tests of which response ends a call that was sent more than once."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from rclpy.task import Future

from swarm_consensus.core.base.reasons import EXPIRED, OTHER_REVISION
from swarm_consensus.core.client import calls, service_calls
from swarm_consensus.core.client.attempts import Attempts, Resend
from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.limits import measure_text
from swarm_consensus.core.client.service_calls import ServiceCall, ServiceRoutes
from swarm_consensus.core.decide.values.ledger import Ledger
from swarm_consensus.core.decide.values.types import Command, Level, Status, no_answer
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.keyvalue.client.values import KeyChange
from swarm_consensus.features.keyvalue.protocol.operations import ResultStatus
from swarm_consensus.features.stop.client import Fleet, FleetMotion
from swarm_consensus.srv import KeyValue, Stop

DONE = KeyChange(Status.DECIDED, '', ResultStatus.DONE, 7)
DISK_FULL = KeyChange(Status.REFUSED, 'the disk is full')
NO_QUORUM = KeyChange(Status.NO_QUORUM, 'no leader')
CONFLICT = KeyChange(Status.REFUSED, 'the version differs', ResultStatus.CONFLICT, 7)
REVISION_DIFFERS = OTHER_REVISION.format(subject='door', revision=1, expected=0)
FORGOTTEN = KeyChange(Status.REFUSED, 'expired', ResultStatus.SESSION_EXPIRED, 7)


def unknown(why):
    return KeyChange(Status.UNKNOWN, why)


def sent(count):
    attempts = Attempts(unknown)
    for _ in range(count):
        attempts.on_sent()
    return attempts


@pytest.mark.parametrize(
    'rejection',
    [
        *(DISK_FULL, NO_QUORUM, FORGOTTEN),
        no_answer('door', Level.COMMITTED, Status.REFUSED, EXPIRED),
        no_answer('door', Level.AGREED, Status.UNDECIDED, 'too little support'),
        no_answer('door', Level.AGREED, Status.REFUSED, REVISION_DIFFERS),
    ],
)
def test_rejection_ends_a_call_only_when_all_attempts_are_rejected(rejection):
    assert sent(1).on_response(rejection) is rejection
    attempts = sent(2)
    assert attempts.on_response(rejection) is None
    result = attempts.timeout_result('no answer')
    assert result.status is Status.UNKNOWN and rejection.reason in result.reason
    assert attempts.on_response(rejection) is rejection


def test_committed_outcome_ends_call_immediately():
    command = Command('id', 'r1', 'door', 3, Status.DECIDED, 'open', b'', 1.0, (), 0)
    other_revision, _ = Ledger().apply(1, 1, command)
    for outcome in (DONE, CONFLICT, other_revision):
        attempts = sent(3)
        assert attempts.on_response(DISK_FULL) is None
        assert attempts.on_response(outcome) is outcome
        assert not attempts.is_in_doubt


def test_rejection_after_a_lost_attempt_is_unknown_unless_the_request_is_invalid():
    for invalid, status in ((False, Status.UNKNOWN), (True, Status.REFUSED)):
        attempts = sent(2)
        attempts.on_lost()
        assert attempts.on_response(DISK_FULL, lambda x=invalid: x).status is status


class Service:
    """Service client whose responses the test sets."""

    def __init__(self):
        self.asked = []

    def service_is_ready(self):
        return True

    def call_async(self, _request):
        self.asked.append(Future())
        return self.asked[-1]

    def remove_pending_request(self, _pending):
        pass


class Client:
    """Two robots, and a clock that the test advances."""

    def __init__(self, monkeypatch):
        self.now_s = 100.0
        for module in (calls, service_calls):
            monkeypatch.setattr(module, 'time', SimpleNamespace(monotonic=lambda: self.now_s))
        self.one, self.two = services = Service(), Service()
        channels = Channels(None, 2, SimpleNamespace(subscribe_at=print), None)
        self._routes = ServiceRoutes(None, services, ['', ''], channels, RobotFailover('12'), str)

    def put(self, retry=Resend.ANY_ROBOT, key='gate'):
        self.call = ServiceCall(
            *(self._routes, KeyValue.Request(key=key, request_id='id'), lambda x: x, None, None),
            *(unknown, retry, None, 4.0, float, 1.0, RobotNotFoundError),
        )
        self.call.prepare(KeyValue, lambda request: [measure_text('key', request.key, 10**9)])
        self.call.advance(self.now_s)
        return self.call.future

    def request_id(self, given=''):
        return given or 'id'

    def ask(self, kind, _name, message, **options):
        """Start a call as `RobotConnection.ask` does."""
        self.call = ServiceCall(
            self._routes,
            message,
            may_fail_over=None,
            discovery_timeout=1.0,
            not_found_error=RobotNotFoundError,
            **options,
        )
        self.call.prepare(kind, None)
        self.call.advance(self.now_s)
        return self.call.future

    def wait(self, seconds):
        for _ in range(seconds):
            self.now_s += 1.0
            self.call.advance(self.now_s)


@pytest.fixture
def client(monkeypatch):
    return Client(monkeypatch)


def test_call_waits_for_the_paused_robot_when_the_next_one_refuses(client):
    answer = client.put()
    client.wait(1)
    client.two.asked[0].set_result(DISK_FULL)
    assert not answer.done()
    client.one.asked[0].set_result(DONE)
    assert answer.result() is DONE


def test_repeating_a_call_with_unknown_outcome_is_not_reported_as_rejected(client):
    first = client.put()
    client.wait(6)
    assert first.result().status is Status.UNKNOWN
    for response, status in (
        (NO_QUORUM, Status.UNKNOWN),
        (CONFLICT, Status.REFUSED),
        (FORGOTTEN, Status.REFUSED),
    ):
        again = client.put()
        client.one.asked[-1].set_result(response)
        assert again.result().status is status


@pytest.mark.parametrize(
    ('retry', 'key', 'expected'),
    [
        (Resend.ANY_ROBOT, 'gate', (3, 2)),
        (Resend.SAME_ROBOT, 'gate', (5, 0)),
        (Resend.NEVER, 'gate', (1, 0)),
        (Resend.ANY_ROBOT, 'x' * 10**6, (1, 1)),
        (Resend.SAME_ROBOT, 'x' * 200_000, (2, 0)),
    ],
    ids=['any', 'same', 'never', 'large', 'medium'],
)
def test_retries_depend_on_retry_policy_and_request_size(client, retry, key, expected):
    client.put(retry, key)
    client.wait(4)
    assert (len(client.one.asked), len(client.two.asked)) == expected


def test_stop_includes_the_stop_that_a_retry_has_caused_on_another_robot(client):
    answer = Fleet(client).stop()
    client.wait(1)
    # The first robot answers before the second robot's stop has reached it.
    client.one.asked[0].set_result(Stop.Response(at_rest=True, stops=['one:1#1', 'two:1#9']))
    assert not answer.done()
    client.two.asked[0].set_result(Stop.Response(at_rest=False, stops=['two:1#10']))
    assert answer.result() == FleetMotion(at_rest=True, stops=('one:1#1', 'two:1#10'))


def test_stop_waits_only_briefly_for_a_silent_robot_and_sends_no_further_request(client):
    answer = Fleet(client).stop(timeout=60.0)
    client.wait(1)
    client.now_s += 0.9
    client.two.asked[0].set_result(Stop.Response(at_rest=True, stops=['two:1#1']))
    for _ in range(7):
        client.now_s += 0.1
        client.call.advance(client.now_s)
    assert answer.result() == FleetMotion(at_rest=True, stops=('two:1#1',))
    assert (len(client.one.asked), len(client.two.asked)) == (1, 1)


def test_stop_that_asked_one_robot_ends_with_its_response(client):
    answer = Fleet(client).stop()
    client.one.asked[0].set_result(Stop.Response(at_rest=True, stops=['one:1#1']))
    assert answer.result() == FleetMotion(at_rest=True, stops=('one:1#1',))
