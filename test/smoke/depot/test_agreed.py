"""The level `agreed`: the robots agree on a common subset of their ballots, without a leader."""

from __future__ import annotations

from swarm_consensus.client import Level, Status
from swarm_consensus.msg import Decision


def test_robots_agree_on_the_same_ballots_and_the_same_label(swarm, probe):
    for robot, probability in zip(swarm.names, (0.99, 0.95, 0.9), strict=True):
        probe.believe(robot, 'fox', 'animal/1', probability)
    decisions = probe.wait_for_decision('animal/1').values()
    assert {(each.choice, each.level) for each in decisions} == {('fox', Decision.LEVEL_AGREED)}
    assert len({(tuple(each.voters), each.confidence) for each in decisions}) == 1
    assert 'animal/1' not in [each.subject for each in probe.log('robot_1')]


async def test_a_proposal_is_agreed_and_reaches_the_other_robots(robot_1, robot_3):
    decision = await robot_1.propose('goal', 'home')
    assert (decision.status, decision.level) == (Status.DECIDED, Level.AGREED)
    assert (await robot_3.decide('goal')).choice == 'home'
