"""Emptied disks under default settings, and the halt of robots whose logs differ."""

from __future__ import annotations

from contextlib import closing

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.core.loop.values.events import RestartRequired
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.stop.messages import StopNotification, StopRequest
from swarm_consensus.operations.recovery.plan import plan_recovery
from swarm_consensus.operations.recovery.rewriting import join, recover
from swarm_consensus.operations.recovery.survivors import stored_survivor
from swarm_consensus.simulation.probe import Probe

NOW_MS = 1_800_000_000_000


def put(swarm, robot, key):
    return swarm.wait_for(swarm.change(robot, Put(key, b'x'), timeout=5), KeyValueResponse).status


def keys(swarm, robot, linearizable=True):
    """Return the keys that a robot serves, or the status of its failure."""
    response = swarm.wait_for(swarm.range(robot, 'a', 'r', linearizable, 3), RangeResponse)
    served = response.status is Status.DECIDED
    return {item.key for item in response.items} if served else response.status


def run_only(swarm, *robots, emptied=()):
    """Switch all robots off, empty some disks, and start these robots."""
    for robot in swarm.running:
        swarm.world.crash(robot)
    for robot in emptied:
        swarm.world.replace_disk(robot, clock_ms=round(1000 * swarm.now_s))
    start(swarm, *robots)


def start(swarm, *robots):
    for robot in robots:
        swarm.world.start(robot)
    swarm.run(2)


def findings(swarm, robot):
    return {each.code: each for each in robot_findings(swarm.status(robot).status)}


def stored(swarm, robot):
    with closing(swarm.world.disk(robot).open()) as storage:
        return storage.load()


def two_logs(count=3):
    """Return a swarm in which r1 has the key `first`, and the others a log with `other`."""
    swarm = VirtualSwarm(count)
    assert put(swarm, 'r1', 'first') is Status.DECIDED
    swarm.run(1)
    others = swarm.robots[1:]
    run_only(swarm, *others, emptied=others)
    assert put(swarm, 'r2', 'other') is Status.DECIDED
    start(swarm, 'r1')
    return swarm


def test_empty_disk_does_not_elect_a_robot_that_lacks_a_write():
    swarm = VirtualSwarm(3)
    assert put(swarm, 'r3', 'first') is Status.DECIDED
    swarm.run(1)
    swarm.world.crash('r3')
    swarm.run(2)
    assert put(swarm, 'r1', 'later') is Status.DECIDED
    run_only(swarm, 'r2', 'r3', emptied=['r2'])
    assert keys(swarm, 'r3') is Status.NO_QUORUM
    assert 'log-lost' in findings(swarm, 'r2')
    start(swarm, 'r1')
    assert [keys(swarm, robot) for robot in swarm.robots] == 3 * [{'first', 'later'}]
    swarm.run_until(lambda: not swarm.status('r2').status.lost)


def test_robot_that_has_never_started_votes_at_once():
    swarm = VirtualSwarm(3)
    swarm.world.crash('r3')
    assert put(swarm, 'r1', 'first') is Status.DECIDED
    swarm.run(1)
    assert Probe(swarm.runtime('r2')).membership.unstarted == ('r3',)
    run_only(swarm, 'r2', 'r3')
    assert keys(swarm, 'r3') == {'first'}
    assert not swarm.status('r3').status.lost
    assert Probe(swarm.runtime('r2')).membership.unstarted == ()


def test_empty_majority_begins_no_log_beside_a_robot_that_has_one():
    swarm = VirtualSwarm(3)
    assert put(swarm, 'r1', 'first') is Status.DECIDED
    swarm.run(1)
    run_only(swarm, *swarm.robots, emptied=['r2', 'r3'])
    assert [keys(swarm, robot) for robot in swarm.robots] == 3 * [Status.NO_QUORUM]
    assert 'swarm recover' in findings(swarm, 'r2')['log-lost'].fix


def test_empty_disk_is_silent_in_agreements_that_it_may_have_forgotten():
    swarm = VirtualSwarm(3, policies=[policy(3, level=Level.AGREED)])
    swarm.elect()
    swarm.run(1)
    run_only(swarm, 'r2', 'r3', emptied=['r2'])
    assert [each.forgot for each in swarm.outputs('r2', RestartRequired)] == ['']
    assert swarm.status('r2').status.lost
    assert Probe(swarm.runtime('r2')).forgot_what_it_said


def test_robots_with_different_logs_serve_nothing_but_stops():
    swarm = two_logs()
    for robot in swarm.robots:
        assert put(swarm, robot, 'more') is Status.REFUSED
        assert keys(swarm, robot) is keys(swarm, robot, linearizable=False) is Status.REFUSED
        local = swarm.read(robot, linearizable=False)
        assert swarm.wait_for(local, DecisionReadResponse).status is Status.REFUSED
        assert (
            f'`swarm recover swarm.yaml --robot {robot}`'
            in findings(swarm, robot)['logs-differ'].fix
        )
    swarm.request('r3', StopRequest, True, 0)
    swarm.run(0.5)
    assert all(swarm.latest(robot, StopNotification).stops for robot in swarm.robots)


def test_halt_outlasts_the_other_side_and_a_reboot():
    swarm = two_logs()
    run_only(swarm, 'r2', 'r3')
    swarm.run(10)
    assert keys(swarm, 'r2') is keys(swarm, 'r3') is Status.REFUSED


@pytest.mark.parametrize('count', [3, pytest.param(7, marks=pytest.mark.slow)])
def test_halt_ends_when_the_other_log_is_moved_away(count):
    swarm = two_logs(count)
    # The last robot is off meanwhile, and returns when r1 has the log of the others.
    run_only(swarm, *swarm.robots[:-1], emptied=['r1'])
    start(swarm, swarm.robots[-1])
    swarm.run(2)
    assert [keys(swarm, robot) for robot in swarm.robots] == count * [{'other'}]
    assert not any('logs-differ' in findings(swarm, robot) for robot in swarm.robots)


@pytest.mark.parametrize(
    ('chosen', 'fenced', 'kept'), [('r1', ['r2', 'r3'], 'first'), ('r2', ['r1'], 'other')]
)
def test_recovery_chooses_a_log(chosen, fenced, kept):
    swarm = two_logs()
    run_only(swarm)
    others = [stored_survivor(each, stored(swarm, each)) for each in swarm.robots if each != chosen]
    content = stored(swarm, chosen)
    plan = plan_recovery(chosen, content, others, allowed=swarm.robots, now_ms=NOW_MS)
    assert list(plan.missing) == fenced
    assert f'the log of {", ".join(fenced)} differs' in plan.lines()[-1]
    with closing(swarm.world.disk(chosen).open()) as storage:
        recover(storage, content, plan)
    start(swarm, *swarm.robots)
    assert [robot for robot in swarm.robots if 'fenced' in findings(swarm, robot)] == fenced

    for robot in fenced:
        swarm.world.crash(robot)
        join(swarm.world.disk(robot), robot, stored(swarm, robot), plan.generation, NOW_MS)
    start(swarm, *fenced)
    assert [keys(swarm, robot) for robot in swarm.robots] == 3 * [{kept}]
