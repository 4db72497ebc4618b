"""Recording and replay of real robots whose leader is killed."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.mission_robots import CODE, begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import SUPPORT, RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.loop.recording.replay import ReplayResult, replay
from swarm_consensus.core.ros.node.recording import runtime_factory


def recordings(folder: Path, robot: str) -> list[Path]:
    """Return a robot's recordings, one per boot, in order."""
    return sorted(folder.glob(f'{robot}-*.mcap'))


def again(path: Path) -> ReplayResult:
    found = replay(path, runtime_factory)
    assert found.divergence is None, (path.name, found.divergence)
    return found


def swarm_replay(*words: object) -> tuple[int, str, str]:
    """Run `swarm replay`; returns exit code, output and errors."""
    return run_swarm('replay', *map(str, words))


@pytest.mark.soak
def test_replay_of_a_run_with_a_leader_kill_reproduces_its_decisions(processes, tmp_path):
    folder = tmp_path / 'recordings'
    swarm = RobotProcesses(processes, 3, {'record': str(folder), 'voters_max': 3})
    swarm.start_all()
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
        for robot in swarm.names:
            probe.believe(robot, 'dog', probability=0.8)
        probe.wait_for_decision('animal')
        victim = probe.leader()
        probe.proposed(probe.propose(victim, 'goal', 'dock'))
        probe.wait_for_decision('goal')
        swarm.kill([victim])
        rest = [robot for robot in swarm.names if robot != victim]
        probe.forget(swarm.names)
        probe.wait_for(lambda: probe.statuses.get(rest[0]) and probe.leader(rest) in rest)
        assert probe.proposed(probe.propose(rest[0], 'goal', 'home')).revision == 2
        swarm.start(victim)
        probe.forget([victim])
        probe.wait_until_ready()
        assert probe.proposed(probe.propose(victim, 'goal', 'away')).revision == 3
        # The victim republishes old decisions, so wait for the last decision instead of a count.
        probe.wait_for(
            lambda: all(
                any(each.choice == 'away' for each in probe.published(robot, 'goal'))
                for robot in swarm.names
            )
        )
        published = {
            robot: [(each.subject, each.choice, each.index) for each in probe.decisions[robot]]
            for robot in swarm.names
        }
    for robot in swarm.names:
        assert swarm[robot].interrupt() == 0
        files = recordings(folder, robot)
        boots = [again(path) for path in files]
        assert [found.whole for found in boots] == ([False, True] if robot == victim else [True])
        # The replay matches what the robot published, including repeats after its reboot.
        decided = [
            (each.subject, each.choice, each.index) for found in boots for each in found.decisions
        ]
        assert decided == published[robot]
        assert {'dog', 'dock', 'home', 'away'} == {choice for _, choice, _ in decided}

    files = [path for robot in swarm.names for path in recordings(folder, robot)]
    code, out, error = swarm_replay(*files)
    assert (code, error) == (0, '')
    assert out.count('the replay is identical, to the last frame') == 4
    assert out.count(', cut off') == 1 and "goal = 'home', DECIDED, committed at" in out
    code, out, error = swarm_replay(tmp_path / 'none.mcap', files[0])
    assert code == 2 and 'none.mcap' in error and 'the replay is identical' in out


@pytest.mark.soak
def test_replay_of_a_mission_with_a_worker_kill_does_not_rerun_activities(
    processes, tmp_path, monkeypatch
):
    folder, target = tmp_path / 'recordings', tmp_path / 'target'
    target.mkdir()
    code = {
        'missions': [f'{CODE}:ten_steps'],
        'activities': [f'{CODE}:step'],
        'mission_lease': 1.5,
        'peer_timeout': 1.0,
    }
    swarm = RobotProcesses(processes, 3, {**code, 'record': str(folder), 'voters_max': 3})
    swarm.start_all()

    def allow_steps(count: int) -> None:
        for number in range(count):
            (target / f'seen {number}').touch()

    async def work(asked: str) -> str:
        async with SwarmClient.connect(asked) as client:
            # The mission waits in its fourth step, so that it cannot end before the kill.
            allow_steps(3)
            goal = {'folder': str(target), 'takes': 0.1, 'paced': True}
            await begun(client, 'm', 'ten_steps', goal)
            async with asyncio.timeout(WAIT_S):
                while len(list(target.glob('effect *'))) < 3:
                    await asyncio.sleep(0.05)
                while not (worker := (await client.mission('m')).missions[0].worker):
                    await asyncio.sleep(0.05)
        swarm.kill([worker])
        allow_steps(10)
        (rest,) = [robot for robot in swarm.names if robot not in (worker, asked)][:1]
        async with SwarmClient.connect(rest if worker == asked else asked) as client:
            assert (await ended(client, 'm')).missions[0].status.name == 'COMPLETED'
        return worker

    killed = asyncio.run(work('robot_1'))
    effects = sorted(path.name for path in target.iterdir())
    for robot in swarm.names:
        if robot != killed:
            assert swarm[robot].interrupt() == 0
    runs = (target / 'runs').read_text()
    (path,) = recordings(folder, killed)
    monkeypatch.syspath_prepend(str(SUPPORT))
    assert not again(path).whole
    for robot in swarm.names:
        assert again(recordings(folder, robot)[0]).whole is (robot != killed)
    assert (target / 'runs').read_text() == runs
    assert sorted(path.name for path in target.iterdir()) == effects
    # Each lease that expires on busy cores repeats a step.
    assert len(list(target.glob('effect *'))) == 10 and len(runs.splitlines()) >= 10


@pytest.mark.parametrize(
    ('parameters', 'why'),
    [
        ({'models': ['m'], 'model_files': ['m.onnx']}, 'a robot with models cannot be recorded'),
        ({'record': '/proc/none'}, 'No such file or directory'),
    ],
)
def test_invalid_recording_settings_fail_at_startup(processes, tmp_path, parameters, why):
    swarm = RobotProcesses(processes, 1, {'record': str(tmp_path)} | parameters)
    process = swarm.start('robot_1')
    process.wait_for_output(why)
    assert process.wait() in (1, 2)
