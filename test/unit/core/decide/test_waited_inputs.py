"""Evidence keeps the age of its image in every queue, and a late answer does not look new."""

from __future__ import annotations

from queue import SimpleQueue
import threading
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from swarm_testing.expiries import supported
from swarm_testing.patience import WAIT_S
from swarm_testing.virtual_swarm import policy
from swarm_testing.watched_door import Site, door

from swarm_consensus.core.base.backlog import Backlog
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecideResponse, DecisionMade
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.runtime.late_outputs import add_lateness
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import FrameArrived


@pytest.mark.parametrize('level', ['fused', 'agreed', 'committed'])
def test_robot_that_hung_gives_no_answer_from_the_evidence_in_its_queues(level):
    site = Site(f'level: {level}').cameras()
    site.show(1, door(0.99))
    site.swarm.world.stall('robot_1')
    site.run(2)
    site.show(7, None)
    count = len(site.published())
    site.swarm.world.resume('robot_1')
    site.run(0.5)
    assert site.read().expired
    assert not any(decision.status.answered for decision in site.published()[count:])


def test_driver_adds_a_long_step_to_the_ages_of_beliefs_and_frames():
    clock = SimpleNamespace(time_ns=0)
    clock.now_ns = lambda: clock.time_ns
    arrived = []
    stepped = SimpleQueue()
    awake = threading.Event()

    def step(inputs):
        if inputs == ['slow']:
            driver.put(BeliefSeen('door', 0, door(0.9), age_ns=SECOND))
            arrived.append(FrameArrived(Mock(), b''))
            clock.time_ns += 10 * SECOND
        else:
            stepped.put(inputs)
        return []

    def take(_count_max):
        return [arrived.pop()] if arrived else []

    runtime = Mock(disk=None, sleep_ns=lambda: SECOND, step=step)
    inbox = Mock(wait=awake.wait, wake=awake.set, take=take)
    driver = Driver(lambda: runtime, inbox, print, stepped.put, clock=clock)
    driver.put('slow')
    driver.start()
    try:
        belief, frame = stepped.get(timeout=WAIT_S)
    finally:
        driver.stop()
    assert (belief.age_ns, frame.waited_ns) == (11 * SECOND, 10 * SECOND)


def test_sleep_is_no_pause_and_a_freeze_during_it_is_one_until_the_queue_has_drained():
    backlog = Backlog(0)
    assert backlog.note_running(SECOND, sleep_ns=SECOND) == 0
    assert backlog.note_running(9 * SECOND, sleep_ns=SECOND) == 8 * SECOND
    waits_ns = [backlog.note_running(9 * SECOND + each * 200 * MILLISECOND) for each in (1, 2, 3)]
    assert waits_ns == [8 * SECOND, 8 * SECOND, 0]


def test_pauses_of_a_slow_reader_do_not_add_up():
    backlog = Backlog(0)
    waits_ns = [backlog.note_running(step * 300 * MILLISECOND) for step in range(100)]
    assert max(waits_ns) == 600 * MILLISECOND


@pytest.mark.parametrize(('late_s', 'has_expired'), [(2, False), (15, True)])
def test_slow_step_adds_to_the_age_of_its_answers(late_s, has_expired):
    policies = Policies([policy(3, name='door', revise=True, expires_after_ns=5 * SECOND)])
    outputs = [DecisionMade(supported()), DecideResponse(1, supported())]
    add_lateness(outputs, policies, late_s * SECOND)
    ages_s = [output.decision.oldest_age_s for output in outputs]
    assert ages_s == pytest.approx(2 * [late_s + supported().oldest_age_s])
    assert [output.decision.expired for output in outputs] == [False, has_expired]
