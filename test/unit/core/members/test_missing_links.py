"""The advice to robots that hear the voters only through other robots."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.health.robot.robot_findings import (
    DIRECT_LINK_FIX,
    quorum_finding,
    robot_findings,
)
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.views.findings import swarm_findings

FALSE_CAUSES = ('election_ticks', 'swarm.yaml')


def cut(swarm: VirtualSwarm, pairs: Iterable[tuple[str, str]]) -> None:
    swarm.world.network.miss(link for a, b in pairs for link in ((a, b), (b, a)))


def form_chain(swarm: VirtualSwarm) -> None:
    row = list(enumerate(swarm.robots))
    cut(swarm, ((a, b) for i, a in row for j, b in row if j - i > 1))


def advice(swarm: VirtualSwarm, robot: str, seconds: float) -> list[str]:
    """Run the swarm, and return all findings of a robot in that time."""
    before = len(swarm.outputs(robot, StatusReport))
    swarm.run(seconds)
    reports = swarm.outputs(robot, StatusReport)[before:]
    return [str(finding) for each in reports for finding in robot_findings(each.status)]


def notices(swarm: VirtualSwarm, robot: str) -> list[str]:
    return [each.text for each in swarm.outputs(robot, Notice)]


def false_advice(texts: Iterable[str]) -> list[str]:
    return [text for text in texts if any(cause in text for cause in FALSE_CAUSES)]


def test_voter_at_the_end_of_a_chain_names_the_voters_that_it_does_not_hear():
    swarm = VirtualSwarm(5)
    swarm.elect()
    swarm.run(3)
    form_chain(swarm)
    swarm.run(10)
    cut_off = [robot for robot in swarm.robots if not swarm.status(robot).status.has_quorum]
    assert len(cut_off) == 2
    for robot in cut_off:
        place = swarm.robots.index(robot)
        far = [other for index, other in enumerate(swarm.robots) if abs(index - place) > 1]
        texts = advice(swarm, robot, 20)
        assert not false_advice(texts + notices(swarm, robot))
        assert any(f'does not hear {", ".join(far)} directly' in text for text in texts)
        assert sum(DIRECT_LINK_FIX in text for text in notices(swarm, robot)) == 1

    cut(swarm, ())
    swarm.run(5)
    assert [swarm.status(robot).status.unheard_voters for robot in cut_off] == [(), ()]


def test_robots_that_start_in_a_chain_do_not_blame_their_file():
    swarm = VirtualSwarm(5)
    form_chain(swarm)
    swarm.run(10)
    cut_off = [robot for robot in swarm.robots if not swarm.status(robot).status.last_index]
    assert cut_off
    for robot in cut_off:
        texts = advice(swarm, robot, 20)
        assert not false_advice(texts + notices(swarm, robot))
        assert any(DIRECT_LINK_FIX in text for text in texts)


def test_learner_without_a_link_names_its_last_leader_and_the_views_confirm_it():
    swarm = VirtualSwarm(8, voters_max=3)
    swarm.elect()
    swarm.run(3)
    leader = swarm.elect()
    cut(swarm, ((voter, 'r8') for voter in ('r1', 'r2', 'r3')))
    assert not false_advice(advice(swarm, 'r8', 15))
    statuses = {robot: swarm.status(robot).status for robot in swarm.robots}
    assert f'({leader} led last)' in quorum_finding(statuses['r8']).fix

    (found,) = (x for x in swarm_findings(statuses, {}, {}, ()) if x.code == 'no-quorum')
    assert found.robots == ('r8',)
    assert found.text == f'no quorum: {leader} leads, but is heard only through other robots'


def test_crashes_in_a_large_swarm_are_not_taken_for_missing_links():
    """Most robots hear few others directly there, even when all links work."""
    swarm = VirtualSwarm(12, voters_max=5)
    swarm.elect()
    swarm.run(10)
    for _ in range(3):
        swarm.world.crash(swarm.elect())
        swarm.run(1.5)
    swarm.run(15)
    assert not swarm.status('r12').status.has_quorum
    for robot in swarm.robots:
        assert not any(each.status.unheard_voters for each in swarm.outputs(robot, StatusReport))
