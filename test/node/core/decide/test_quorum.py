"""A minority reports NO_QUORUM, never a wrong answer, and recovers automatically."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from swarm_testing import quorum_checks
from swarm_testing.fleet import Fleet, on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.quorum_checks import check_no_quorum
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

# 'animal' needs evidence from only one robot, so only the log keeps a minority from deciding it.
# 'weather' is decided without the log.
PARAMETERS = {
    'subjects': ['animal', 'weather'],
    'subject.animal.quorum': '1',
    'subject.weather.labels': ['dry', 'wet'],
    'subject.weather.level': 'fused',
    'subject.weather.quorum': '1',
    'subject.weather.confidence': 0.8,
}


@pytest.mark.parametrize('way', rest_in_soak(['suspended', 'killed']))
def test_isolated_robot_reports_no_quorum_and_recovers(processes, way):
    robots = RobotProcesses(processes, 3, PARAMETERS)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        assert probe.proposed(probe.propose('robot_1', 'map', 'm1')).status == DECIDED
        # Isolate the leader, so that it must detect the loss of its followers by itself.
        alone = probe.leader()
        others = [robot for robot in robots.names if robot != alone]
        if way == 'suspended':
            for robot in others:
                robots[robot].suspend()
        else:
            robots.kill(others)
        check_no_quorum(probe, alone, 'map', way)
        probe.forget(robots.names)
        if way == 'suspended':
            for robot in others:
                robots[robot].resume()
        else:
            robots.start_all()
        probe.wait_until_ready()
        for robot in robots.names:
            assert probe.proposed(probe.propose(robot, f'goal/{robot}', 'go')).status == DECIDED
            answer = probe.read_result(probe.read(robot, 'map'))
            assert [d.choice for d in answer.decisions] == ['m1']
        # NO_QUORUM was final: the proposal never entered the log.
        probe.wait_for_equal_logs()
        assert not [d for d in probe.log(alone) if d.choice == 'lost']


# -- networks --------------------------------------------------------------------------------------


@pytest.fixture(params=rest_in_soak([3, 5]))
def fleet(processes, request) -> Iterator[Fleet]:
    """Robots on one host each."""
    with on_hosts(processes, Namespaces(request.param)) as hosts:
        robots = RobotProcesses(processes, request.param, PARAMETERS)
        with Fleet(hosts, robots, processes) as fleet:
            yield fleet


def test_majority_partition_keeps_deciding_and_minority_catches_up(fleet):
    everybody = fleet.names
    leader = fleet.wait_until_ready(everybody)
    fleet.at('robot_1', quorum_checks.propose, 'map', 'm1')
    # Cut off the largest minority, with the leader in it.
    followers = [robot for robot in everybody if robot != leader]
    minority = sorted([leader, *followers][: len(everybody) // 2])
    majority = [robot for robot in everybody if robot not in minority]
    fleet.hosts.cut_off(everybody.index(robot) for robot in minority)
    assert fleet.wait_until_ready(majority) in majority
    for robot in majority:
        fleet.at(robot, quorum_checks.propose, f'goal/{robot}', 'go')
        voters = fleet.at(robot, quorum_checks.decide, f'animal/{robot}', 'dog')
        assert set(voters) <= set(majority)
    for robot in minority:
        fleet.at(robot, quorum_checks.check_no_quorum, 'map', robot)
        assert fleet.at(robot, quorum_checks.alive) == minority
    fleet.hosts.heal()
    fleet.wait_until_ready(everybody)
    # All logs are equal, with the majority's decisions and no proposal that got NO_QUORUM.
    for robot in everybody:
        fleet.at(robot, quorum_checks.propose, f'home/{robot}', 'go')
    logs = [fleet.at(robot, quorum_checks.log) for robot in everybody]
    assert all(log == logs[0] for log in logs)
    subjects = [subject for _, subject, _ in logs[0]]
    assert {f'goal/{robot}' for robot in majority} <= set(subjects)
    assert not [choice for _, _, choice in logs[0] if choice == 'lost']
    # The robots that were cut off publish the decisions that they missed.
    for robot in minority:
        for other in majority:
            assert fleet.at(robot, quorum_checks.wait_for_choice, f'animal/{other}') == 'dog'
