"""Tuning: an operator applies an edited file through a station, and takes it back."""

import pytest
from swarm_testing.keyed_swarm import OPERATOR
from swarm_testing.smoke_swarms import run_command


@pytest.mark.usefixtures('station')
def test_edited_policy_is_applied_and_undone(swarm, swarm_file):
    edited = swarm_file.with_name('edited.yaml')
    tune = f'swarm tune {edited} --as {OPERATOR} --robot robot_1'
    edited.write_text(swarm_file.read_text().replace('[a, b]', '[a, b], confidence: 0.7'))
    assert 'Committed' in run_command(tune)
    for robot in swarm.names:
        swarm[robot].wait_for_output('confidence = 0.7 (file = 0.9)')
    assert 'confidence is now 0.9, was 0.7' in run_command(f'{tune} --undo')
