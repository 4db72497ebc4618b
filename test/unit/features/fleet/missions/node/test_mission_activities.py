"""Tests of activities in threads: results, failures, heartbeats and cancellation."""

from __future__ import annotations

import json
from queue import Queue
import threading
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityHeartbeat,
    ActivityJob,
    ActivityKey,
    ActivityStop,
    StoppedNotification,
)
from swarm_consensus.features.fleet.missions.node import activities as mission_activities
from swarm_consensus.features.fleet.missions.protocol.operations import EndKind
from swarm_consensus.missions import MissionError, Registry

KEY = ActivityKey('m', 1, 2, 3, 4)


class Threads:
    """Activity threads with a queue that collects their reports."""

    def __init__(self, function: Any) -> None:
        self.told: Queue[Input] = Queue()
        registry = Registry({}, {'a': function})
        self.threads = mission_activities.ActivityThreads(registry, self.told.put)

    def begin(self, beat: bytes = b'', given: object = None) -> None:
        job = ActivityJob(KEY, 'a', json.dumps(given).encode(), 'm/1.2', True, beat)
        self.threads.deliver(job)

    def next(self) -> Input:
        return self.told.get(timeout=WAIT_S)


def test_activity_gets_context_and_returns_result() -> None:
    def known(context: Any, given: Any) -> object:
        return [context.mission, context.attempt, context.token, context.repeated,
                context.details, given]  # fmt: skip

    threads = Threads(known)
    threads.begin(b'{"far":7}', 'x')
    ended = threads.next()
    assert isinstance(ended, ActivityEnded) and ended.end is EndKind.COMPLETED
    assert json.loads(ended.result) == ['m', 3, 'm/1.2', True, {'far': 7}, 'x']


@pytest.mark.parametrize(
    ('error', 'kind', 'message'),
    [
        (ValueError('broke'), 'ValueError', 'broke'),
        (MissionError('stuck', 'Jam'), 'Jam', 'stuck'),
        (SystemExit('out'), 'SystemExit', 'out'),
    ],
)
def test_activity_exception_is_reported_as_failure(
    error: BaseException, kind: str, message: str
) -> None:
    def fails(context: Any, given: Any) -> object:
        raise error

    threads = Threads(fails)
    threads.begin()
    ended = threads.next()
    assert isinstance(ended, ActivityEnded)
    assert (ended.end, ended.kind, ended.message) == (EndKind.FAILED, kind, message)


def test_activity_can_report_unknown_outcome() -> None:
    def lost(context: Any, given: Any) -> object:
        raise mission_activities.OutcomeUnknown('the gripper does not answer')

    threads = Threads(lost)
    threads.begin()
    ended = threads.next()
    assert isinstance(ended, ActivityEnded)
    assert (ended.end, ended.message) == (EndKind.UNKNOWN, 'the gripper does not answer')


def test_non_json_activity_result_is_a_failure() -> None:
    threads = Threads(lambda context, given: object())
    threads.begin()
    ended = threads.next()
    assert isinstance(ended, ActivityEnded) and ended.end is EndKind.FAILED
    assert 'cannot be written as JSON' in ended.message


@pytest.mark.parametrize('listens', ['wait', 'heartbeat'])
def test_activity_observes_cancellation(listens: str) -> None:
    going = threading.Event()

    def long(context: Any, given: Any) -> object:
        context.heartbeat('begun')
        going.wait(WAIT_S)
        if listens == 'wait':
            context.wait(WAIT_S)
        else:
            context.heartbeat('late')
        return 'not reached'

    threads = Threads(long)
    threads.begin()
    assert threads.next() == ActivityHeartbeat(KEY, b'"begun"')
    threads.threads.deliver(ActivityStop(KEY, 'enough'))
    going.set()
    ended = threads.next()
    assert isinstance(ended, ActivityEnded)
    assert (ended.end, ended.message) == (EndKind.CANCELLED, 'enough')


def test_no_activity_result_is_reported_after_shutdown() -> None:
    going, done = threading.Event(), threading.Event()

    def long(context: Any, given: Any) -> object:
        going.wait(WAIT_S)
        done.set()
        return context.cancelled

    threads = Threads(long)
    threads.begin()
    threads.threads.stop()
    going.set()
    assert done.wait(WAIT_S)
    assert threads.told.empty()


def test_activity_observes_fleet_stop() -> None:
    robot = Threads(lambda context, given: context.stopped)
    for stopped in ('stopped: robot_1:1#1', ''):
        robot.threads.deliver(StoppedNotification(stopped))
        robot.begin()
        assert json.loads(robot.next().result) == stopped
