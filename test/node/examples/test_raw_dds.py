"""The non-ROS member from swarm_consensus/examples takes part as its own process."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import os
import sys

import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import Reading, Status, SwarmClient
from swarm_consensus.msg import Belief

pytest.importorskip('cyclonedds')

LABELS = ['stop', 'go']
YAML = f"""
swarm: raw_dds_test
robots: 3
subjects:
  sign: {{labels: {LABELS}, deadline: 5.0, expires_after: 0}}
"""
# Runs the example, and fails if it imported any ROS module.
RUN = """
import sys
from swarm_consensus.examples.dds_member import main
code = main(sys.argv[1:])
ros = [name for name in sys.modules if name.split('.')[0] in ('rclpy', 'rpyutils', 'std_msgs')]
sys.exit(f'imported {ros}' if ros else code)
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RobotProcesses]:
    """The swarm of all tests, each of which has its own subjects."""
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML) as robots:
        yield robots


@pytest.fixture
def processes(swarm: RobotProcesses) -> Iterator[ProcessGroup]:
    """The members of one test, in the domain of the shared swarm."""
    with ProcessGroup(dict(os.environ)) as group:
        yield group
    print(group.report())


def member(processes: ProcessGroup, *arguments: str) -> Process:
    if arguments[0] == 'propose' and '--timeout' not in arguments:
        arguments += ('--timeout', str(WAIT_S))
    return processes.start([sys.executable, '-c', RUN, *arguments], f'dds_member {arguments[0]}')


def read(robot: str, subject: str) -> Reading:
    async def main() -> Reading:
        async with SwarmClient.connect(robot=robot) as client:
            return await client.read(subject)

    return asyncio.run(main()).raise_for_status()


def test_raw_dds_member_proposes_through_any_robot_and_gets_the_result(
    swarm: RobotProcesses, processes: ProcessGroup
) -> None:
    for number, robot in enumerate(swarm.names, start=1):
        proposing = member(
            *(processes, 'propose', f'/{robot}', 'mode', f'mode {number}', '--value', 'grün')
        )
        assert proposing.wait() == 0
        assert f'/{robot} decided mode: mode {number} (committed, DECIDED' in proposing.output
    decision = read('robot_1', 'mode').decision
    assert (decision.choice, decision.revision) == ('mode 3', 3)
    assert decision.proposer == 'robot_3' and decision.value.decode() == 'grün'


def test_raw_dds_member_request_is_applied_once(
    swarm: RobotProcesses, processes: ProcessGroup
) -> None:
    for choice in ('first', 'second'):
        proposing = member(
            *(processes, 'propose', '/robot_2', 'once', choice, '--request-id', 'the same')
        )
        assert proposing.wait() == 0
        assert 'decided once: first' in proposing.output
    assert read('robot_2', 'once').decision.revision == 1


def test_raw_dds_member_prints_the_refusal_reason(
    swarm: RobotProcesses, processes: ProcessGroup
) -> None:
    proposing = member(processes, 'propose', '/robot_1', 'sign', 'halt')
    assert proposing.wait() == 1
    assert 'REFUSED' in proposing.output and "'halt' is not a label" in proposing.output


def test_raw_dds_member_times_out_on_a_missing_robot(processes: ProcessGroup) -> None:
    proposing = member(processes, 'propose', '/nobody', 'mode', 'x', '--timeout', '1')
    assert proposing.wait() == 1
    assert 'no answer from /nobody within 1 s' in proposing.output


def test_raw_dds_member_receives_beliefs_and_decisions_of_all_robots(
    swarm: RobotProcesses, processes: ProcessGroup
) -> None:
    watching = member(processes, 'watch', '--seconds', str(4 * WAIT_S))
    with NodeProbe('/') as probe:
        publishers = {robot: probe.publisher(Belief, f'/{robot}/belief') for robot in swarm.names}

        def believe_until(text: str) -> None:
            def heard() -> bool:
                for robot, publisher in publishers.items():
                    belief = Belief(robot=robot, subject='sign/1', labels=LABELS)
                    belief.header.stamp = probe.node.get_clock().now().to_msg()
                    belief.log_likelihood = [-3.0, -0.05]
                    publisher.publish(belief)
                probe.turn(0.2)
                return text in watching.output

            probe.wait_for(heard)

        for robot in swarm.names:
            believe_until(f'/{robot} believes sign/1: go')
            believe_until(f'/{robot} decided sign/1: go (committed, DECIDED')
    assert watching.alive
    assert read('robot_1', 'sign/1').decision.status is Status.DECIDED


@pytest.mark.soak
def test_late_raw_dds_member_receives_past_decisions(
    swarm: RobotProcesses, processes: ProcessGroup
) -> None:
    assert member(processes, 'propose', '/robot_1', 'early', 'yes').wait() == 0
    watching = member(processes, 'watch', '--seconds', str(4 * WAIT_S))
    for robot in swarm.names:
        watching.wait_for_output(f'/{robot} decided early: yes')
    # Killing one robot does not affect the watcher, which still sees the others' decisions.
    swarm.kill(['robot_3'])
    assert member(processes, 'propose', '/robot_1', 'later', 'yes').wait() == 0
    watching.wait_for_output('/robot_2 decided later: yes')
    swarm.start_all()
    swarm.wait_for_quorum()
