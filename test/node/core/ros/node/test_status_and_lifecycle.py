"""The status, diagnostics and lifecycle transitions of real robots, on one shared swarm."""

from __future__ import annotations

from collections.abc import Iterator

from diagnostic_msgs.msg import DiagnosticStatus
from lifecycle_msgs.msg import Transition
import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, FRAMES, SwarmProbe
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.msg import Decision, Frame, SwarmStatus


@pytest.fixture(scope='module')
def swarm(tmp_path_factory) -> Iterator[RobotProcesses]:
    with shared_processes(tmp_path_factory.mktemp('lifecycle')) as processes:
        yield RobotProcesses(processes, 3)


@pytest.fixture
def probe(swarm) -> Iterator[SwarmProbe]:
    """A new probe of the whole swarm; a robot that an earlier test has ended is restarted."""
    swarm.start_all()
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it


def node_of(robot: str) -> str:
    return f'/{robot}/consensus_node'


def test_swarm_status_names_the_leader_the_members_and_the_quorum(swarm, probe):
    leader = probe.leader()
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


def test_diagnostics_warn_while_there_is_no_quorum(swarm, probe):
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
    node = node_of('robot_2')
    assert probe.change_state(node, Transition.TRANSITION_ACTIVE_SHUTDOWN)
    assert swarm['robot_2'].wait() == 0
    assert 'Traceback' not in swarm['robot_2'].output
