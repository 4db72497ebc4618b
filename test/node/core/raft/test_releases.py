"""Rolling upgrade and downgrade between an earlier release and this one, under load."""

from __future__ import annotations

import asyncio
import os
import sys
import time

import pytest
from swarm_testing.log_checks import check_logs
from swarm_testing.patience import WAIT_S
from swarm_testing.proposal_load import ProposalLoad
from swarm_testing.released import (
    FIFTH_RELEASE,
    FIRST_RELEASE,
    FOURTH_RELEASE,
    SECOND_RELEASE,
    THIRD_RELEASE,
    sources_of,
)
from swarm_testing.robot_processes import LABELS, RobotProcesses
from swarm_testing.smoke_swarms import run_command
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.cli.main import main
from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.node.recording import runtime_factory
from swarm_consensus.core.recording.replay import replay
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT

# A program of any release since the third. Its arguments are a robot and the number of its run.
CLIENT = """
import asyncio, sys
from swarm_consensus.client import Status, SwarmClient

async def main(robot, run, wait):
    async with SwarmClient.connect(robot, timeout=wait) as swarm, asyncio.timeout(wait):
        # Released clients have the first name.
        thread = getattr(swarm._bridge, '_running', None) or swarm._bridge._running_thread
        while not thread().client._connection.channels.robots[0].services:
            await swarm.get('runs', linearizable=False)
            await asyncio.sleep(0.02)
        # Each run repeats the named requests of the earlier runs, which must count once.
        for number in range(1, run + 1):
            put = await swarm.put('runs', str(number), request_id=f'run{number}', timeout=wait)
            assert put.done, put
            appended = await swarm.log.append(
                'runs', b'x', producer='p', number=number, timeout=wait
            )
            assert appended.status is Status.DECIDED, appended
        item = (await swarm.get('runs', timeout=wait)).item
        assert (item.value, item.version) == (str(run).encode(), run), item
        page = await swarm.log.read('runs', offset=0, timeout=wait)
        assert len(page.records) == run, page
        proposed = await swarm.propose('animal', choice='cat', timeout=wait)
        assert proposed.status is Status.DECIDED, proposed
        async for decision in swarm.decisions('animal'):
            if decision.revision == run:
                break
        remembered = await swarm.memory.remember(f'run {run}', timeout=wait)
        assert remembered.status is Status.DECIDED, remembered

asyncio.run(main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3])))
"""


@pytest.mark.rotate(1)
@pytest.mark.parametrize(
    ('release', 'old_format'),
    [
        (FIRST_RELEASE, 1),
        (SECOND_RELEASE, 12),
        (THIRD_RELEASE, 17),
        (FOURTH_RELEASE, 24),
        (FIFTH_RELEASE, 28),
    ],
)
def test_rolling_upgrade_and_downgrade_lose_no_proposal(
    processes, repository, tmp_path, figure, release, old_format
):
    """No proposal is lost, and the new format is used only once all robots are updated."""
    old = sources_of(release, repository, tmp_path / 'old')
    swarm = RobotProcesses(processes, 3, {'name_probe': 0.5})
    for robot in swarm.names:
        swarm.start(robot, environment=old)
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        load = ProposalLoad(probe, swarm.names, 0.05)
        pauses = []

        def run_anew(robot: str, environment: dict[str, str] | None) -> None:
            """Stop a robot as a user does, and start it with another release."""
            load.run_for(10)
            stopped = swarm[robot]
            stopped.ask_to_end()
            while stopped.alive:
                began = time.monotonic()
                load.run_for(1)
                pauses.append(time.monotonic() - began)
            assert stopped.wait() == 0
            probe.forget([robot])
            swarm.start(robot, environment=environment)
            known = max(load.acknowledged.values())
            load.run_until(
                lambda: (
                    robot in probe.statuses
                    and probe.statuses[robot].has_quorum
                    and probe.statuses[robot].applied_index >= known
                )
            )

        def formats() -> set[str]:
            values = [probe.diagnostics[robot].values for robot in swarm.names]
            return {pair.value for pairs in values for pair in pairs if pair.key == 'format'}

        for robot in ('robot_1', 'robot_2'):
            run_anew(robot, None)
        load.run_for(50)
        assert formats() == {str(old_format)}
        assert 'older release' in run_command('swarm tune --undo --robot robot_1', 1)
        for robot in ('robot_2', 'robot_1'):
            run_anew(robot, old)
        for robot in swarm.names:
            run_anew(robot, None)
        load.run_until(lambda: formats() == {str(NEWEST_FORMAT)})
        load.finish()
        probe.wait_until_ready()
        check_logs(probe, load)
        figure(
            f'7 restarts of 3 robots between {release} and this release: {len(load.acknowledged)} '
            f'proposals acknowledged, none lost; longest pause {max(pauses):.2f} s'
        )


def test_a_robot_of_format_12_is_stopped_replayed_and_updated(
    processes, repository, tmp_path, monkeypatch
):
    # The robot answers a stop only at its timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    second = sources_of(SECOND_RELEASE, repository, tmp_path / 'second')
    swarm = RobotProcesses(processes, 2, {'record': str(tmp_path / 'records')})
    swarm.start('robot_1')
    swarm.start('robot_2', environment=second)
    for robot in swarm.names:
        # Both releases log this part of the message.
        swarm[robot].wait_for_output('format 12: it is used from now on')

    async def stop_and_release():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            stop = await client.fleet.stop(timeout=0.1)
            swarm['robot_2'].wait_for_output('this robot stops')
            await client.fleet.release(stop.stops, timeout=WAIT_S)

    asyncio.run(stop_and_release())
    swarm['robot_2'].wait_for_output('was released')
    assert swarm['robot_2'].interrupt() == 0
    (recording,) = (tmp_path / 'records').rglob('robot_2*.mcap')
    assert main(['replay', str(recording)]) == 0
    swarm.start('robot_2')
    swarm['robot_2'].wait_for_output(f'all robots support format {NEWEST_FORMAT}')


@pytest.mark.rotate(1)
@pytest.mark.parametrize(
    ('release', 'old_format'), [(THIRD_RELEASE, 17), (FOURTH_RELEASE, 24), (FIFTH_RELEASE, 28)]
)
def test_released_clients_robots_and_data_work_with_this_release(
    processes, repository, tmp_path, release, old_format
):
    old = sources_of(release, repository, tmp_path / 'old')
    swarm = RobotProcesses(processes, 2, {'name_probe': 0.0, 'streams': ['runs'], 'memory': True})
    swarm.start('robot_1')
    swarm.start('robot_2', environment=old)

    def run_client(run: int, release: dict[str, str]) -> None:
        command = [sys.executable, '-c', CLIENT, 'robot_2', str(run), str(WAIT_S)]
        environment = {**(processes.environment or os.environ), **release}
        assert processes.start(command, f'client_{run}', environment).wait() == 0

    for robot in swarm.names:
        swarm[robot].wait_for_output(f'format {old_format}: it is used from now on')
    run_client(1, {})
    # A kill leaves the journals unmerged, so the new release has to read them.
    swarm.kill(['robot_2'])
    swarm.start('robot_2')
    run_client(2, old)


@pytest.mark.rotate(1)
@pytest.mark.parametrize('release', [THIRD_RELEASE, FOURTH_RELEASE, FIFTH_RELEASE])
def test_a_released_robot_acknowledges_repairs_at_all_levels_and_is_replayed(
    processes, repository, tmp_path, release
):
    old = sources_of(release, repository, tmp_path / 'old')
    levels = {'animal': 'committed', 'pet': 'fused', 'prey': 'agreed'}
    parameters = {'subjects': list(levels)}
    for name, level in levels.items():
        policy = {'labels': LABELS, 'level': level, 'evidence_age_max': 600.0, 'deadline': 30.0}
        parameters |= {f'subject.{name}.{key}': value for key, value in policy.items()}
    swarm = RobotProcesses(processes, 2, parameters)
    support = {'PYTHONPATH': f'{repository}:{repository / "test" / "support"}'}
    new = swarm.start('robot_1', environment=support, module='swarm_testing.lossy_node')
    swarm.start('robot_2', {'record': str(tmp_path / 'records')}, old)
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        deadline, number = time.monotonic() + WAIT_S, 0
        while not all(f'acknowledged: {x}' in new.output for x in ('LOG', 'AGREEMENT', 'BELIEF')):
            assert time.monotonic() < deadline, new.output
            number += 1
            for subject in (f'{name}/{number}' for name in levels):
                for robot in swarm.names:
                    probe.keep_believing(robot, 'cat', repeats=2, subject=subject)
                probe.wait_for_decision(subject)
    assert swarm['robot_2'].interrupt() == 0
    (recording,) = (tmp_path / 'records').rglob('robot_2*.mcap')
    found = replay(recording, runtime_factory)
    assert found.whole and found.divergence is None


def test_robots_of_0_5_and_this_release_follow_live_subjects(processes, repository, tmp_path):
    """Each decision needs every belief, so the old robot fails if it receives a summary."""
    labels = [f'label_{number}' for number in range(100)]
    probability = 0.15
    other = (1 - probability) / (len(labels) - 1)
    confidence = probability**3 / (probability**3 + (len(labels) - 1) * other**3)
    levels = ['committed', 'fused', 'agreed']
    parameters = {'subjects': levels, 'name_probe': 0.0}
    for level in levels:
        policy = {'labels': labels, 'level': level, 'revise': 'on_change', 'quorum': 'all'}
        policy |= {'evidence_age_max': 10.0, 'on_deadline': 'give_up'}
        parameters |= {f'subject.{level}.{key}': value for key, value in policy.items()}
    swarm = RobotProcesses(processes, 3, parameters)
    swarm.start('robot_1', environment=sources_of(FIFTH_RELEASE, repository, tmp_path / 'old'))
    swarm.start_all()

    async def transfer(target: str) -> None:
        async with SwarmClient.connect('robot_2', timeout=WAIT_S) as client:
            outcome = await client.transfer_leadership(target, timeout=WAIT_S)
            assert outcome.status is Status.DECIDED, outcome

    with SwarmProbe(swarm.names) as probe:

        def follow(label: str) -> list[float]:
            """Show a label until all robots decide for it; return their confidences."""
            cameras = [(robot, level) for robot in swarm.names for level in levels]
            deadline = time.monotonic() + WAIT_S
            while True:
                for robot, level in cameras:
                    probe.believe(robot, label, level, probability, labels)
                next_image = time.monotonic() + 0.1
                while time.monotonic() < next_image:
                    probe.turn(0.02)
                newest = [x for camera in cameras for x in probe.published(*camera)[-1:]]
                answers = [(decision.choice, decision.robots) for decision in newest]
                if answers == [(label, 3)] * len(cameras):
                    return [decision.confidence for decision in newest]
                assert time.monotonic() < deadline, answers

        probe.wait_until_ready()
        for leader, shown in (('robot_1', labels[20:22]), ('robot_2', labels[50:52])):
            if probe.leader() != leader:
                asyncio.run(transfer(leader))
            for label in shown:
                assert follow(label) == pytest.approx([confidence] * 9, abs=0.002)
            assert probe.leader() == leader
        for robot in swarm.names:
            swarm[robot].wait_for_output('format 28: it is used from now on')
            assert 'the settings of' not in swarm[robot].output

        assert swarm['robot_1'].interrupt() == 0
        swarm.start('robot_1')
        for robot in swarm.names:
            swarm[robot].wait_for_output(f'all robots support format {NEWEST_FORMAT}')
        for label in labels[90:92]:
            assert max(follow(label)) <= confidence + 0.01
