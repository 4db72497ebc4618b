"""Decisions and parameters of robots as real processes over real DDS."""

from __future__ import annotations

import pytest
from rcl_interfaces.msg import Log
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import IN_CONTACT, LABELS, RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_probe import FRAMES, SwarmProbe

from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.msg import Decision, Frame


def node_of(robot: str) -> str:
    return f'/{robot}/consensus_node'


# -- agreement ------------------------------------------------------------------------------------


@pytest.mark.parametrize('count', rest_in_soak([3, 5]))
def test_disagreeing_robots_commit_one_decision_and_have_equal_logs(processes, count):
    parameters = {'subject.animal.quorum': 'all', 'subject.animal.deadline': 2 * WAIT_S}
    robots = RobotProcesses(processes, count, parameters)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        for number in range(5):
            subject, right = f'animal/{number}', LABELS[number % 3]
            wrong = LABELS[(number + 1) % 3]
            # One robot is confident of a different answer than the rest.
            for robot in robots.names[:-1]:
                probe.believe(robot, right, subject)
            probe.believe(robots.names[-1], wrong, subject)
            decisions = probe.wait_for_decision(subject)
            assert {d.choice for d in decisions.values()} == {right}
            assert len({(d.index, d.term, d.revision, d.proposer) for d in decisions.values()}) == 1
            for decision in decisions.values():
                assert decision.level == Decision.LEVEL_COMMITTED
                assert sorted(decision.voters) == robots.names
                assert 0.8 <= decision.confidence < 1.0
                assert 0.0 < decision.latency < WAIT_S
        index, _digest = probe.wait_for_equal_logs()
        assert index >= 5
        logs = [[(d.index, d.subject, d.choice) for d in probe.log(r)] for r in robots.names]
        assert all(log == logs[0] for log in logs)
        # No robot published a duplicate or an extra decision.
        for robot in robots.names:
            assert len(probe.decisions[robot]) == 5, probe.decisions[robot]


# -- topics ---------------------------------------------------------------------------------------


def test_late_rosout_subscriber_receives_robot_logs(processes):
    latched = QoSProfile(depth=1000, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    with NodeProbe('/') as probe:
        RobotProcesses(processes, 1).start('robot_1').wait_for_output(IN_CONTACT)
        logged = probe.collect(Log, '/rosout', latched)
        probe.wait_for(
            lambda: any(x.name == 'robot_1.consensus_node' and IN_CONTACT in x.msg for x in logged)
        )


def test_read_service_is_announced_after_all_other_services(processes):
    """A client that has found it then knows which optional services the robot has."""
    RobotProcesses(processes, 1).start_all()
    with SwarmProbe(['robot_1']) as probe:

        def number(service: str) -> bytes:
            """Return the entity ID of a service's writer; the IDs rise in the order of creation."""
            topic = f'rr/robot_1/{service}Reply'
            (writer,) = probe.wait_for(lambda: probe.node.get_publishers_info_by_topic(topic, True))
            return bytes(writer.endpoint_gid[12:15])

        optional = 'explain_work', 'list_locations', 'list_routes', 'list_schedules'
        assert max(map(number, optional)) < number('read')


# -- parameters -----------------------------------------------------------------------------------


def test_robot_weight_can_be_changed_at_runtime(processes):
    robots = RobotProcesses(processes, 3, {'subject.animal.quorum': 'all'})
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()

        def decide(subject: str) -> str:
            probe.believe('robot_1', 'cat', subject, probability=0.999)
            # If they were surer, these two would reject 'cat'.
            probe.believe('robot_2', 'dog', subject, probability=0.7)
            probe.believe('robot_3', 'dog', subject, probability=0.7)
            return probe.wait_for_decision(subject)['robot_2'].choice

        assert decide('animal/1') == 'cat'
        result = probe.set_parameter(node_of('robot_1'), 'weight', 0.01)
        assert result.successful, result.reason
        assert probe.get_parameter(node_of('robot_1'), 'weight') == 0.01
        assert decide('animal/2') == 'dog'


def test_belief_resend_period_can_be_changed_at_runtime(processes):
    # Evidence from a single robot decides nothing here, so the subject stays open.
    robots = RobotProcesses(processes, 2, {'belief_resend': 60.0, 'subject.animal.deadline': 600.0,
                                           'subject.animal.evidence_age_max': 0.0})  # fmt: skip
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        frames = probe.collect(Frame, '/swarm/frames/belief', FRAMES)
        probe.wait_until_ready()
        result = probe.set_parameter(node_of('robot_1'), 'belief_resend', 0.05)
        assert result.successful, result.reason
        probe.believe('robot_1', 'cat', 'animal/1')
        probe.believe('robot_2', 'cat', 'animal/2')

        def sent(robot: str) -> int:
            return sum(frame.sender == robot for frame in frames)

        # robot_2 compares its evidence only with each heartbeat, ten times less often.
        probe.wait_for(lambda: sent('robot_1') >= max(40, 2 * sent('robot_2')))
        assert all(f.swarm == swarm_hash('test_swarm') for f in frames)
