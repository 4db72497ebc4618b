"""Real robots with different settings name the difference, and decide by the majority's policy."""

from __future__ import annotations

from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.cli.main import main
from swarm_consensus.msg import Decision


def test_leader_with_differing_settings_is_reported_and_majority_policy_applies(
    processes, tmp_path
):
    common = {'subject.animal.confidence': 0.9, 'model_entries': ['eye.onnx'], 'name_probe': 0.5}
    swarm = RobotProcesses(processes, 3, common | {'subject.animal.on_deadline': 'give_up'})
    loose = {
        'subject.animal.confidence': 0.5,
        'subject.animal.quorum': '1',
        'subject.animal.deadline': 0.5,
        'priority': 9,
        'record': str(tmp_path / 'records'),
    }
    for robot in swarm.names:
        own = loose if robot == 'robot_3' else {'subject.animal.deadline': 2.0}
        model = tmp_path / f'{robot}.onnx'
        model.write_bytes(b'new' if own is loose else b'old')
        swarm.start(robot, own | {'model_entry_files': [str(model)]})
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        for robot in swarm.names:
            swarm[robot].wait_for_output('robot_3 leads')
            line = swarm[robot].wait_for_output('the settings of robot_3 differ')
            assert 'subjects.animal.confidence is 0.5, not 0.9' in line
            swarm[robot].wait_for_output('the models of robot_3 differ')
        probe.keep_believing('robot_3', 'dog', probability=0.6, subject='animal/weak')
        probe.wait_for_decision('animal/weak', ['robot_3'], status=Decision.STATUS_UNDECIDED)

        def decided() -> bool:
            for robot in swarm.names:
                probe.believe(robot, 'dog', subject='animal/strong', probability=0.95)
            probe.turn(0.1)
            return all(probe.published(robot, 'animal/strong') for robot in swarm.names)

        probe.wait_for(decided)
        assert not any(probe.published(robot, 'animal/weak') for robot in swarm.names)
        probe.wait_for(lambda: 'settings-differ' in str(probe.diagnostics.get('robot_1')))
    assert swarm['robot_3'].interrupt() == 0
    (tmp_path / 'robot_3.onnx').unlink()
    assert main(['replay', str(tmp_path / 'records'), '--quiet']) == 0
