"""Decisions, parameters and lifecycle of robots as real processes over real DDS."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus
from lifecycle_msgs.msg import Transition
import pytest
from rcl_interfaces.msg import Log
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import LABELS, RobotProcesses
from swarm_testing.swarm_probe import DECIDED, FRAMES, SwarmProbe

from swarm_consensus.core.transport.hashes import swarm_hash
from swarm_consensus.msg import Decision, Frame, SwarmStatus


@pytest.fixture
def probe(swarm):
    with SwarmProbe(swarm.names) as it:
        yield it


def node_of(robot: str) -> str:
    return f'/{robot}/consensus_node'


# -- agreement ------------------------------------------------------------------------------------


@pytest.mark.parametrize('count', [3, 5])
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


def test_late_rosout_subscriber_receives_robot_logs(swarm, probe):
    latched = QoSProfile(depth=1000, durability=DurabilityPolicy.TRANSIENT_LOCAL)
    swarm['robot_1'].wait_for_output('in contact with a quorum')
    logged = probe.collect(Log, '/rosout', latched)
    probe.wait_for(
        lambda: any(
            each.name == 'robot_1.consensus_node' and 'in contact with a quorum' in each.msg
            for each in logged
        )
    )


def test_swarm_status_names_the_leader_the_members_and_the_quorum(swarm, probe):
    probe.wait_until_ready()
    leader = probe.leader()
    # The leader logs the format a second after its election, which would change the index.
    swarm[leader].wait_for_output('all robots support format')
    probe.proposed(probe.propose('robot_1', 'goal', 'go'))
    index, digest = probe.wait_for_equal_logs()
    probe.wait_for(
        lambda: (
            all(probe.statuses[r].applied_index == index for r in swarm.names)
            and all(p.match_index == index for p in probe.statuses[leader].peers)
        )
    )
    for robot, status in probe.statuses.items():
        assert (status.swarm, status.robot) == ('test_swarm', robot)
        assert (status.role == SwarmStatus.ROLE_LEADER) == (robot == leader)
        assert status.applied_digest == digest
        assert (status.commit_index, status.last_index) == (index, index)
        assert sorted(status.voters) == swarm.names
        assert (status.quorum_size, status.has_quorum) == (2, True)
        assert sorted(p.robot for p in status.peers) == [r for r in swarm.names if r != robot]
        assert all(p.alive and 0.0 <= p.silence < WAIT_S for p in status.peers)
        incarnations = {p.robot: p.incarnation for p in status.peers}
        assert all(incarnations[r] == probe.statuses[r].incarnation for r in incarnations)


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
            probe.believe('robot_2', 'dog', subject, probability=0.8)
            probe.believe('robot_3', 'dog', subject, probability=0.8)
            return probe.wait_for_decision(subject)['robot_2'].choice

        assert decide('animal/1') == 'cat'
        result = probe.set_parameter(node_of('robot_1'), 'weight', 0.01)
        assert result.successful, result.reason
        assert probe.get_parameter(node_of('robot_1'), 'weight') == 0.01
        assert decide('animal/2') == 'dog'


def test_belief_resend_period_can_be_changed_at_runtime(processes):
    # Evidence from a single robot decides nothing here, so the subject stays open.
    robots = RobotProcesses(processes, 3, {'belief_resend': 60.0, 'subject.animal.deadline': 600.0,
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


# -- diagnostics and lifecycle --------------------------------------------------------------------


def test_diagnostics_warn_while_there_is_no_quorum(swarm, probe):
    probe.wait_until_ready()
    probe.wait_for(lambda: probe.diagnostics.get('robot_1'))
    assert probe.diagnostics['robot_1'].name == '/robot_1/consensus_node: swarm test_swarm'
    ok, warn = DiagnosticStatus.OK, DiagnosticStatus.WARN
    probe.wait_for(lambda: probe.diagnostics['robot_1'].level == ok)
    assert 'leads in term' in probe.diagnostics['robot_1'].message
    for robot in ('robot_2', 'robot_3'):
        swarm[robot].suspend()
    probe.wait_for(lambda: probe.diagnostics['robot_1'].level == warn)
    texts = '1 of 3 robots heard', 'no quorum'
    probe.wait_for(lambda: all(text in probe.diagnostics['robot_1'].message for text in texts))
    assert '2 voters needed' in probe.diagnostics['robot_1'].message
    for robot in ('robot_2', 'robot_3'):
        swarm[robot].resume()
    probe.wait_for(lambda: probe.diagnostics['robot_1'].level == ok)


def test_deactivated_robot_stops_sending_and_rejoins_on_activation(swarm, probe):
    probe.wait_until_ready()
    node = node_of('robot_3')
    frames = probe.collect(Frame, '/swarm/frames/control', FRAMES)
    probe.wait_for(lambda: any(f.sender == 'robot_3' for f in frames))
    assert probe.change_state(node, Transition.TRANSITION_DEACTIVATE)
    assert probe.state(node) == 'inactive'
    others = ['robot_1', 'robot_2']
    probe.wait_until_ready(others)
    # The last frames of robot_3 may still be in flight, queued behind those of the others.
    at_first = len(frames)
    probe.wait_for(lambda: all(sum(f.sender == r for f in frames[at_first:]) > 10 for r in others))
    frames.clear()
    probe.forget(['robot_3'])
    probe.diagnostics.clear()
    known = len(probe.decisions['robot_3'])
    # The swarm continues without robot_3, which refuses requests as inactive and publishes nothing.
    for number in range(3):
        decision = probe.proposed(probe.propose('robot_1', f'goal/{number}', 'go'))
        assert decision.status == DECIDED, decision.reason
    refused = probe.proposed(probe.propose('robot_3', 'goal/9', 'go'))
    assert (refused.status, refused.reason) == (Decision.STATUS_REFUSED, 'the node is not active')
    read = probe.read_result(probe.read('robot_3', linearizable=False))
    assert (read.status, read.reason) == (Decision.STATUS_REFUSED, 'the node is not active')
    with pytest.raises(AssertionError, match='rejected'):
        probe.decide('robot_3', 'animal')
    # Many frames of both other robots have arrived, so one from robot_3 would have too.
    probe.wait_for(lambda: all(sum(f.sender == r for f in frames) > 10 for r in others))
    assert not any(f.sender == 'robot_3' for f in frames)
    assert 'robot_3' not in probe.statuses and 'robot_3' not in probe.diagnostics
    assert len(probe.decisions['robot_3']) == known
    # Once reactivated, robot_3 resumes from its log and catches up.
    assert probe.change_state(node, Transition.TRANSITION_ACTIVATE)
    probe.wait_until_ready()
    probe.wait_for_decision('goal/2', ['robot_3'])
    probe.wait_for_equal_logs()


def test_robot_can_be_cleaned_up_and_reconfigured(swarm, probe):
    probe.wait_until_ready()
    node = node_of('robot_3')
    assert probe.change_state(node, Transition.TRANSITION_DEACTIVATE)
    assert probe.change_state(node, Transition.TRANSITION_CLEANUP)
    assert probe.state(node) == 'unconfigured'
    assert probe.set_parameter(node, 'heartbeat_ticks', 4).successful
    assert probe.change_state(node, Transition.TRANSITION_CONFIGURE)
    assert probe.state(node) == 'inactive'
    assert probe.get_parameter(node, 'heartbeat_ticks') == 4
    probe.forget(['robot_3'])
    assert probe.change_state(node, Transition.TRANSITION_ACTIVATE)
    probe.wait_until_ready()
    for robot in swarm.names:
        decision = probe.proposed(probe.propose(robot, f'goal/{robot}', 'go'))
        assert decision.status == DECIDED, decision.reason
    probe.wait_for_equal_logs()
    # Reconfiguring did not duplicate the publishers: each decision is published once.
    probe.wait_for_decision('goal/robot_3')
    assert len(probe.published('robot_3', 'goal/robot_3')) == 1


def test_lifecycle_shutdown_exits_with_code_0(swarm, probe):
    probe.wait_until_ready()
    node = node_of('robot_2')
    assert probe.change_state(node, Transition.TRANSITION_ACTIVE_SHUTDOWN)
    assert swarm['robot_2'].wait() == 0
    assert 'Traceback' not in swarm['robot_2'].output
