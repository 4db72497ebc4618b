"""A push in a swarm with a robot of release 0.5.0."""

import asyncio

import numpy as np
from swarm_testing.onnx_models import linear_model, split_weights
from swarm_testing.patience import WAIT_S
from swarm_testing.released import FIFTH_RELEASE, sources_of
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.smoke_swarms import run_command

from swarm_consensus.client import SwarmClient

SWARM = """
swarm: mixed
robots: 2
consensus: {election_ticks: 100, heartbeat_ticks: 20}
inference: [{subject: sign, model: signs.onnx, input: tensor}]
subjects: {sign: {labels: [stop, go]}}
"""


def test_older_robot_takes_a_single_file_and_no_split_one(processes, repository, tmp_path):
    def classifier(name, weight):
        return linear_model(tmp_path / name, [1, 2], weight * np.eye(2, dtype=np.float32))

    classifier('signs.onnx', 2)
    single = classifier('single.onnx', 3)
    split = split_weights(classifier('split.onnx', 4))
    swarm = RobotProcesses.from_text(processes, tmp_path, SWARM)
    swarm.start('robot_1')
    swarm.start('robot_2', environment=sources_of(FIFTH_RELEASE, repository, tmp_path / 'old'))
    for robot in swarm.names:
        swarm[robot].wait_for_output('format 28: it is used from now on')
    for robot in swarm.names:
        for words in (split, f'{single} --refuse-disagreement'):
            line = f'swarm models push signs {words} --robot {robot}'
            assert 'update all robots' in run_command(line, 1)

    async def decline(warning):
        return False

    async def push_as_a_terminal_does():
        async with SwarmClient.connect('robot_2', timeout=WAIT_S) as client:
            return await client.rollout.push('signs', single, confirm=decline, timeout=WAIT_S)

    assert asyncio.run(push_as_a_terminal_does()).done
    output = run_command(f'swarm models push signs {single} --robot robot_1')
    assert output.count('runs single.onnx') == 2
