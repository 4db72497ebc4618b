"""Tests of the voter set: at bootstrap, on request, and when a voter stays absent."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.messages import VoterChangeResponse


def members(swarm: VirtualSwarm, robot: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the sorted voters and learners that a robot reports."""
    status = swarm.status(robot).status
    return tuple(sorted(status.voters)), tuple(sorted(status.learners))


def change(
    swarm: VirtualSwarm, robot: str, voters: str, learners: str, timeout: float = 5.0
) -> VoterChangeResponse:
    """Request a membership change and wait for the response."""
    key = swarm.change_members(robot, voters.split(), learners.split(), timeout)
    swarm.run(timeout + 0.5)
    answer = swarm.response(key, VoterChangeResponse)
    assert answer is not None
    return answer


def test_first_robots_become_voters_and_the_rest_learners() -> None:
    """Five of seven robots vote; all replicate the log, and learners accept requests."""
    swarm = VirtualSwarm(7, replace_ns=3600 * SECOND)
    swarm.elect()
    key = swarm.propose('r7', 'here')
    swarm.run(1.5)
    assert swarm.decision_for(key).status is Status.DECIDED
    assert members(swarm, 'r7') == (('r1', 'r2', 'r3', 'r4', 'r5'), ('r6', 'r7'))
    assert swarm.status('r1').status.quorum_size == 3
    assert len(set(swarm.digests().values())) == 1
    assert swarm.leader in ('r1', 'r2', 'r3', 'r4', 'r5')


@pytest.mark.slow
def test_any_robot_can_request_voter_change() -> None:
    """A learner can itself request to replace a voter."""
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=3600 * SECOND)
    swarm.elect()
    answer = change(swarm, 'r4', 'r1 r2 r4', 'r3')
    assert (answer.status, answer.voters, answer.learners) == (
        Status.DECIDED,
        ('r1', 'r2', 'r4'),
        ('r3',),
    )
    for robot in swarm.robots:
        assert members(swarm, robot) == (('r1', 'r2', 'r4'), ('r3',))
    assert any('voters: r1, r2, r4; learners: r3' in n.text for n in swarm.outputs('r1', Notice))


@pytest.mark.parametrize(
    ('voters', 'learners', 'reason'),
    [
        ('r1 r2 r9', '', "'r9' is not among the robots of the swarm"),
        ('', 'r1 r2 r3 r4', 'vote'),
        ('r1 r2 r3 r1', 'r4', "'r1' is named twice"),
        ('r1 r2 r3', 'r3 r4', "'r3' is named twice"),
    ],
)
def test_invalid_membership_change_is_refused_with_reason(
    voters: str, learners: str, reason: str
) -> None:
    """An invalid change is refused and leaves the current membership intact."""
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=3600 * SECOND)
    swarm.elect()
    answer = change(swarm, 'r1', voters, learners, timeout=1.0)
    assert answer.status is Status.REFUSED
    assert reason in answer.reason
    assert members(swarm, 'r2') == (('r1', 'r2', 'r3'), ('r4',))


@pytest.mark.slow
def test_membership_change_times_out_without_quorum() -> None:
    """Without a quorum, the request times out and the membership is unchanged."""
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=3600 * SECOND)
    swarm.elect()
    swarm.world.network.split([['r1'], ['r2'], ['r3'], ['r4']])
    swarm.run(3.0)
    answer = change(swarm, 'r4', 'r1 r2 r4', 'r3', timeout=1.0)
    assert answer.status in (Status.NO_QUORUM, Status.UNKNOWN)
    swarm.world.network.heal()
    swarm.run(5.0)
    assert members(swarm, 'r1') == (('r1', 'r2', 'r3'), ('r4',))


@pytest.mark.slow
def test_absent_voter_is_replaced_and_returns_as_learner() -> None:
    """After an absent voter is replaced, the swarm tolerates the loss of a second one."""
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=3 * SECOND)
    swarm.elect()
    swarm.world.crash('r2')
    swarm.run(10.0)
    for robot in ('r1', 'r3', 'r4'):
        assert members(swarm, robot) == (('r1', 'r3', 'r4'), ('r2',))
    swarm.world.crash('r3')
    swarm.run(4.0)
    key = swarm.propose('r4', 'still here')
    swarm.run(1.0)
    assert swarm.decision_for(key).status is Status.DECIDED
    swarm.world.start('r2')
    swarm.run(10.0)
    assert swarm.status('r2').status.applied_index == swarm.status('r1').status.applied_index
    assert len(swarm.status('r1').status.voters) == 3


@pytest.mark.slow
def test_committed_membership_survives_reboot_and_changed_swarm_file() -> None:
    """The committed membership takes precedence over a later swarm.yaml."""
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=3600 * SECOND)
    swarm.elect()
    assert change(swarm, 'r1', 'r1 r2 r4', 'r3').status is Status.DECIDED
    for robot in swarm.robots:
        swarm.world.crash(robot)
        swarm.reconfigure(robot, voters_max=0)
    for robot in swarm.robots:
        swarm.world.start(robot)
    swarm.run(5.0)
    for robot in swarm.robots:
        assert members(swarm, robot) == (('r1', 'r2', 'r4'), ('r3',))


def test_initial_membership_persists_without_any_commit() -> None:
    """A robot keeps its initial membership even if it never reached a peer."""
    swarm = VirtualSwarm(3, replace_ns=3600 * SECOND)
    for robot in swarm.robots:
        swarm.world.crash(robot)
        swarm.reconfigure(robot, voters_max=1)
    swarm.world.start('r1')
    swarm.run(5.0)
    assert swarm.status('r1').status.leader == '', 'it alone is no majority of the first three'
