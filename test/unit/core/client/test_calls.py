"""Tests of client calls when the executor lags behind."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest
from rclpy.task import Future

from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.open_calls import OpenCalls
from swarm_consensus.core.client.service_calls import ServiceCall, ServiceRoutes
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.mapping.recall.client import Memories
from swarm_consensus.features.stop.client import Fleet
from swarm_consensus.srv import Read


class Timer:
    """Fake timer that, like rclpy's, cannot be used after it is destroyed."""

    def __init__(self) -> None:
        self.destroyed = False

    def cancel(self) -> None:
        assert not self.destroyed, 'the timer is destroyed'


class Node:
    def create_timer(self, *_: Any, **__: Any) -> Timer:
        return Timer()

    def destroy_timer(self, timer: Timer) -> None:
        timer.destroyed = True


def test_timer_tick_after_client_close_is_ignored() -> None:
    calls = OpenCalls(Node(), None)
    calls._tick()
    calls.close()
    calls._tick()


class Service:
    """Fake rclpy service client whose responses the test sets."""

    def __init__(self) -> None:
        self.asked: list[Future[str]] = []
        self.timeouts: list[float] = []

    def service_is_ready(self) -> bool:
        return True

    def call_async(self, request: Any) -> Future[str]:
        self.timeouts.append(request.timeout)
        self.asked.append(Future())
        return self.asked[-1]

    def remove_pending_request(self, pending: Future[str]) -> None:
        """Nobody waits for it any more."""


def service_call(service, message, *, timeout, attempt_timeout=float, **_) -> ServiceCall[str]:
    channels = Channels(Node(), 1, SimpleNamespace(subscribe_at=print), None)
    return ServiceCall[str](
        ServiceRoutes(
            None, [service], ['/read'], channels, RobotFailover(['/']), lambda _: 'unknown'
        ),
        message=message,
        convert=str,
        value=None,
        result=str,
        otherwise=str,
        retry=Resend.READ,
        may_fail_over=None,
        timeout=timeout,
        attempt_timeout=attempt_timeout,
        discovery_timeout=1.0,
        not_found_error=lambda: RobotNotFoundError('nobody there'),
    )


@pytest.mark.parametrize(
    ('timeout', 'expected'), [(2.0, [2.0, 1.0, 0.25]), (0.125, [0.125])], ids=['long', 'short']
)
@pytest.mark.parametrize(('methods', 'name'), [(Fleet, 'stop'), (Memories, 'recall')])
def test_the_last_retry_has_time_to_poll_the_robots(methods, name, timeout, expected) -> None:
    service = Service()
    connection = SimpleNamespace(
        request_id=str,
        ask=lambda _kind, _name, *given, **more: service_call(service, *given, **more),
    )
    call = getattr(methods(connection), name)(timeout=timeout)
    for now_s in (100.0, 101.0, 102.0):
        call.advance(now_s)
    assert service.timeouts == expected


@pytest.mark.parametrize('answered', [True, False])
def test_queued_response_takes_precedence_over_late_timeout(
    monkeypatch: pytest.MonkeyPatch, answered: bool
) -> None:
    """A late timer tick that runs before a queued response does not time out the call."""
    now_s = 100.0
    monkeypatch.setattr(client_calls.time, 'monotonic', lambda: now_s)
    service: Any = Service()
    call = service_call(service, Read.Request(), timeout=1.0)
    call.advance(now_s)
    now_s += 60.0
    call.advance(now_s)
    if answered:
        service.asked[0].set_result('well')
    call.advance(now_s)
    assert call.future.result() == ('well' if answered else 'unknown')
