"""Tests of which aborted goals count as robot faults."""

from swarm_consensus.features.tasks.worker.navigator import robot_fault


def test_nav2_codes_distinguish_robot_faults_from_goal_errors() -> None:
    for code in (1, 101, 102, 108, 203, 205, 9001, 9002):
        assert robot_fault(code, '', True, 60.0), code
    for code in (100, 105, 204, 206, 208, 9000, 12345):
        assert not robot_fault(code, '', False, 0.0), code


def test_abort_without_error_code_is_fault_only_if_nothing_was_tried() -> None:
    assert robot_fault(0, '', False, 0.1)
    assert not robot_fault(0, '', True, 0.1)
    assert not robot_fault(0, '', False, 60.0)
    assert not robot_fault(0, 'no path', False, 0.1)
