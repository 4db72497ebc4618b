"""The examples, run as users run them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import itertools
import os
from pathlib import Path
import sys
import time

import numpy as np
import pytest
from std_msgs.msg import String
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.patient import PATIENT, with_support
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.small_network import first_parameters, write_onnx
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.examples._small_network import accuracy

YAML = """
swarm: examples_test
robots: 3
subjects:
  other: {labels: [a, b]}
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    with shared_swarm(tmp_path_factory.mktemp('examples'), YAML) as robots:
        yield robots


@pytest.fixture
def programs(swarm: RobotProcesses) -> Iterator[ProcessGroup]:
    """A group for the programs of one test, in the domain of the swarm."""
    with ProcessGroup(dict(os.environ)) as group:
        yield group
        print(group.report())


async def propose(subject: str, choice: str) -> None:
    async def made(client: AsyncioSwarmClient) -> None:
        assert (await client.propose(subject, choice, timeout=WAIT_S)).answered

    async with SwarmClient.connect(robot='robot_3') as client:
        await made(client)


def test_example_behaviours_react_to_a_decision_and_only_one_claims_it(
    swarm: RobotProcesses, programs: ProcessGroup
) -> None:
    with NodeProbe('/') as probe:
        robots = swarm.names[:2]
        said = {robot: probe.collect(String, f'/{robot}/behaviour') for robot in robots}
        for robot in robots:
            command = [*PATIENT, 'swarm_consensus.examples.behaviour_node']
            command += ['--ros-args', '-r', f'__ns:=/{robot}']
            programs.start(command, f'{robot}/behaviour', with_support(programs.environment))

        def both_watch() -> bool:
            return all(
                any(
                    info.node_name == 'behaviour'
                    for info in probe.node.get_subscriptions_info_by_topic(f'/{robot}/decision')
                )
                and probe.node.count_publishers(f'/{robot}/behaviour')
                for robot in robots
            )

        probe.wait_for(both_watch)
        for robot in robots:
            # Once the node has responded, it has discovered this probe, so its messages will
            # arrive.
            probe.get_parameter(f'/{robot}/behaviour', 'use_sim_time')
        # The watch starts only after DDS matching, which cannot be observed from here.
        deadline = time.monotonic() + WAIT_S
        for number in itertools.count():
            assert time.monotonic() < deadline, said
            asyncio.run(propose('sign/7', f'turn {number}'))
            probe.turn(1.0)
            words = {robot: [message.data for message in said[robot]] for robot in robots}
            # The response to a claim may arrive after the next sign.
            claims = {
                robot: [line for line in words[robot] if not line.startswith('sign/7: turn ')]
                for robot in robots
            }
            if all(claims.values()):
                break
        assert all(each[0].startswith('sign/7: turn ') for each in words.values()), words
        outcomes = sorted({line.split(': ')[1] for each in claims.values() for line in each})
        owner = next(robot for robot in robots if 'sign/7: mine' in words[robot])
        assert outcomes == ['mine', f'of /{owner}'], words


def test_example_client_proposes_and_prints_decisions(programs: ProcessGroup) -> None:
    watcher = [sys.executable, '-m', 'swarm_consensus.examples.asyncio_watcher']
    patient, environment = [*PATIENT, watcher[-1]], with_support(programs.environment)
    first = programs.start([*patient, 'robot_1', '--goal', 'charger'], 'first', environment)
    first.wait_for_output('goal: charger (DECIDED)')
    second = programs.start([*patient, 'robot_2', '--goal', 'exit'], 'second', environment)
    second.wait_for_output('goal: charger (REFUSED)')
    asyncio.run(propose('lane/7', 'left'))
    for watching in (first, second):
        watching.wait_for_output('lane/7: left (committed, index ')
        assert watching.interrupt() == 0
    nobody = programs.start([*watcher, 'robot_9'], 'nobody')
    assert nobody.wait() == 1
    assert 'no consensus_node answers in /robot_9' in nobody.output


ADAPTING = """
swarm: adapting
robots: 3
network: {transport: udp}
consensus: {name_probe: 0.2, model_encoding: int8}
inference:
  - {subject: sign, model: model.onnx, input: tensor, exchange: signs, held_out: held_out.npz}
subjects:
  sign: {labels: [a, b, c]}
"""


@pytest.mark.soak
def test_federated_learning_example_learns_all_classes_from_one_per_robot(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    random = np.random.default_rng(5)
    centres = random.normal(size=(3, 12))
    labels = np.repeat(np.arange(3), 60)
    inputs = centres[labels] + 0.3 * random.normal(size=(180, 12))
    begun = first_parameters(12, 16, 3, random)
    write_onnx(tmp_path / 'model.onnx', begun)
    np.savez(tmp_path / 'held_out.npz', inputs=inputs[::2], labels=labels[::2])
    swarm = RobotProcesses.from_text(processes, tmp_path, ADAPTING)
    swarm.start_all()
    swarm.wait_for_quorum()
    adapting = []
    for number, robot in enumerate(swarm.names):
        own = (labels == number) & (np.arange(180) % 2 == 1)
        data = tmp_path / f'{robot}.npz'
        np.savez(data, inputs=inputs[own], labels=labels[own])
        command = [sys.executable, '-m', 'swarm_consensus.examples.adapt_model', robot, 'signs']
        command += [str(data), '--rounds', '8', '--steps', '3', '--rate', '0.2']
        if number == 0:
            command += ['--merge', '3']
        adapting.append(processes.start(command, f'{robot}/adapt'))
    for each in adapting:
        assert each.wait() == 0
        assert 'revision 8:' in each.output, each.output

    async def learnt() -> float:
        async with SwarmClient.connect(robot='robot_3') as client:
            model = await client.read_model('signs')
        assert model.revision == 8
        return accuracy(model.arrays, inputs[::2], labels[::2])

    # A model that knows only one class would score a third.
    assert asyncio.run(learnt()) > 0.9
