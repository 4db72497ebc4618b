"""A mission on real robots whose worker is killed again and again."""

from __future__ import annotations

import asyncio
from collections import Counter
import time

import pytest
from swarm_testing.mission_code import STEPS
from swarm_testing.mission_robots import PARAMETERS, begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import MissionStatus, SwarmClient


@pytest.fixture
def swarm(processes):
    robots = RobotProcesses(processes, 3, PARAMETERS)
    robots.start_all()
    return robots


def runs_of(folder):
    """Return the recorded runs as (robot, token, attempt)."""
    file = folder / 'runs'
    return [tuple(line.split()) for line in file.read_text().splitlines()] if file.exists() else []


@pytest.mark.parametrize(
    'fatal_steps',
    [
        pytest.param((1, STEPS // 2, STEPS), id='first, middle and last step'),
        pytest.param(range(1, STEPS + 1), id='every step', marks=pytest.mark.soak),
    ],
)
def test_mission_completes_when_its_worker_is_killed(swarm, tmp_path, fatal_steps):
    """The mission completes, each effect happens once, and reruns are reported as lost."""

    async def working():
        """Return a client of any running robot."""
        for robot in swarm.names:
            if swarm[robot].alive:
                return SwarmClient.connect(robot)
        raise AssertionError('no robot runs')

    async def go():
        async with await working() as client:
            goal = {'folder': str(tmp_path), 'takes': 0.5}
            await begun(client, 'm', 'ten_steps', goal)
        deadline = time.monotonic() + 8 * WAIT_S
        for number in fatal_steps:
            token = f'm_1.{number}'
            while not (found := [run for run in runs_of(tmp_path) if run[1] == token]):
                assert time.monotonic() < deadline, runs_of(tmp_path)
                await asyncio.sleep(0.02)
            worker = found[-1][0]
            swarm[worker].kill()
            await asyncio.sleep(0.1)
            swarm.start(worker)
        async with SwarmClient.connect(swarm.names[0]) as client:
            return await ended(client, 'm')

    found = asyncio.run(go())
    mission = found.missions[0]
    assert mission.status is MissionStatus.COMPLETED, mission
    assert mission.result == list(range(STEPS))
    runs = Counter(token for _, token, _ in runs_of(tmp_path))
    lost = Counter(event.text.split()[4] for event in found.history if event.kind == 'ActivityLost')
    assert set(runs) == {f'm_1.{n}' for n in range(1, STEPS + 1)}
    for token, count in runs.items():
        assert count <= 1 + lost[token.partition('.')[2]], (token, count, lost)
    kinds = Counter(event.kind for event in found.history)
    assert kinds['ActivityCompleted'] == STEPS
    assert kinds['WorkerChanged'] >= 2
    for number in range(1, STEPS + 1):
        effects = (tmp_path / f'effect m_1.{number}').read_text().splitlines()
        # The token lets a target deduplicate; an effect repeats only if its report was lost.
        assert len(effects) <= 1 + lost[str(number)], (number, effects)
