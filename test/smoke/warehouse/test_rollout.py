"""Rollout: a file reaches every robot that runs its model, and each has a say."""

import asyncio

import numpy as np
from swarm_testing.onnx_models import linear_model
from swarm_testing.smoke_swarms import run_command


async def test_robots_refuse_a_file_for_a_model_whose_parameters_they_share(robot_1, tmp_path):
    file = linear_model(tmp_path / 'new.onnx', [1, 2], 2 * np.eye(2, dtype=np.float32))
    outcome = await robot_1.rollout.push('signs', file)
    assert 'refused by robot_1, robot_2' in outcome.reason and '`exchange`' in outcome.reason
    listed = await asyncio.to_thread(run_command, 'swarm models --robot robot_2')
    assert listed.count('runs the file of swarm.yaml') == 2
    assert 'there are: signs' in (await robot_1.rollout.push('sings', file)).reason
