"""Tests that the driver can flush pending frames before outputs are published."""

from queue import SimpleQueue
import threading
from unittest.mock import Mock

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.driver import Driver


@pytest.mark.parametrize(
    ('more', 'expected'),
    [(False, ['step', 'flush', 'published']), (True, ['step', 'published', 'step'])],
    ids=['at once', 'with the next step where a request waits'],
)
def test_driver_flushes_pending_frames_before_publishing_output(more, expected):
    calls, awake = SimpleQueue(), threading.Event()

    def step(inputs):
        calls.put('step')
        return ['decision'] if inputs == ['first'] else []

    def deliver(outputs):
        if more:
            driver.put('second')
        driver.flush()
        calls.put('published')

    runtime = Mock(
        disk=WatchedStorage(Mock()),
        sleep_ns=lambda: SECOND,
        step=step,
        flush=lambda: calls.put('flush'),
    )
    inbox = Mock(wait=awake.wait, wake=awake.set, take=lambda count_max: [])
    driver = Driver(lambda: runtime, inbox, deliver, calls.put)
    driver.put('first')
    driver.start()
    try:
        assert [calls.get(timeout=WAIT_S) for _ in expected] == expected
    finally:
        driver.stop()
