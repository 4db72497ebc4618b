"""
Scripted models send a robot to each red box in a simulated world exactly once, even though the
leading agent's process is killed.
"""

from __future__ import annotations

import asyncio
import math
import os
from pathlib import Path
import re
import signal
import sys
from typing import Any

import pytest
from swarm_testing.agent_script import BOXES
from swarm_testing.manual import examples
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import SUPPORT
import yaml

from swarm_consensus.client import (
    AsyncioSwarmClient,
    MissionEntry,
    MissionReport,
    MissionStatus,
    ObjectList,
    SwarmClient,
)
from swarm_consensus.examples.agent_team import named
from swarm_consensus.simulation.embedded.arena import draw
from swarm_consensus.simulation.embedded.physics import missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')

ROBOTS = ('robot_1', 'robot_2', 'base')
# From their start poses the robots see all three boxes, two of which are red.
SEED, OBJECTS, STARTS = 2665, 9, [(3.0, 1.0, 1.4), (6.5, 6.5, -1.6), (9.3, 7.3, -2.3)]
History = tuple[MissionEntry, ...]
GOAL = 'Find the red boxes and bring a robot to each.'


def swarm_file(repository: Path, folder: Path) -> Path:
    """Write the manual's swarm file, with scripted models and a base station to save time."""
    text = examples(repository / 'docs' / 'agents.md', 'yaml')[-1]
    given: dict[str, Any] = yaml.safe_load(text)
    given['robots'] = [*ROBOTS[:2], {'name': ROBOTS[2], 'worker': 'none', 'inference': []}]
    given['storage'] = {'folder': 'state'}
    given['network'] = {'transport': 'udp'}
    given['consensus'] |= {'election_ticks': 60, 'mission_lease': 2.0}
    given['consensus']['activities'][-1] = 'swarm_testing.agent_script:think'
    starts = [number for start in STARTS for number in start]
    given['simulation'] = {
        'seed': SEED,
        'objects': OBJECTS,
        'starts': starts,
        'radio_range': 100,
        'image_width': 160,
        'image_height': 120,
        'camera_rate': 2,
        # Every node receives each clock tick, so keep the rate low.
        'clock_rate': 20,
        'odom_rate': 10,
    }
    file = folder / 'finders.yaml'
    file.write_text(yaml.safe_dump(given))
    return file


def kill(simulation: Process, robot: str) -> None:
    """Kill a robot's consensus_node, which hosts its agents."""
    found = re.search(rf'{robot}/consensus_node.*started, process (\d+)', simulation.output)
    assert found is not None
    os.kill(int(found[1]), signal.SIGKILL)


async def at_work(swarm: AsyncioSwarmClient) -> MissionReport:
    """Wait for the second drive to start; if boxes are found in turn, the first is over."""
    begun = driving = 0
    async for team in swarm.mission_changes('boxes', past=True):
        assert not team.status.closed, team
        before, driving = driving, sum('drive' in step for step in team.under_way)
        begun += max(0, driving - before)
        if begun >= 2:
            return team
    raise AssertionError


async def transcript() -> list[Any]:
    """Return the model prompts and replies recorded at all robots."""
    records = []
    for robot in ROBOTS:
        async with SwarmClient.connect(robot) as swarm:
            page = (await swarm.log.read('transcript')).raise_for_status()
            records += [record.value for record in page.records]
    return records


async def pursued(simulation: Process) -> tuple[MissionReport, History, ObjectList, list[Any]]:
    """Give the team its goal and kill its leader; return the outcome and the records."""
    async with SwarmClient.connect(ROBOTS) as swarm:
        run = asyncio.create_task(swarm.run_mission('boxes', 'team', {'goal': GOAL}))
        team = await asyncio.wait_for(at_work(swarm), WAIT_S)
        kill(simulation, team.worker)
        ended = await asyncio.wait_for(run, WAIT_S)
        assert ended.mission is not None, ended
        history = (await swarm.mission('boxes')).raise_for_status().history
        return ended.mission, history, await swarm.objects(), await transcript()


def count(history: History, kind: str, text: str = '') -> int:
    """Count the events of a kind that contain `text`."""
    return len([event for event in history if event.kind == kind and text in event.text])


def red_boxes(found: ObjectList) -> list[str]:
    """Return the IDs that the world's red boxes have in the robots' map."""
    names = []
    for thing in draw(SEED, ROBOTS, OBJECTS, STARTS).things:
        if thing.label == 'crate' and named(*thing.color) == 'red':
            place = thing.x_m, thing.y_m
            names.append(min(found.objects, key=lambda x: math.dist(x.position[:2], place)).id)
    return sorted(names)


@pytest.mark.soak
def test_agent_team_sends_a_robot_to_each_box_once_despite_a_leader_kill(
    processes: ProcessGroup, tmp_path: Path, repository: Path
) -> None:
    file = swarm_file(repository, tmp_path)
    assert processes.environment is not None
    processes.environment['PYTHONPATH'] = str(SUPPORT)
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'sim', str(file), '--ros']
    simulation = processes.start(command, 'swarm sim')
    simulation.wait_for_output('ready after')
    team, history, found, records = asyncio.run(pursued(simulation))
    assert team.status is MissionStatus.COMPLETED, team
    red = red_boxes(found)
    assert len(red) == 2
    assert team.result['report'] == f'red: {", ".join(red)}'
    assert len(team.result['tasks']) == BOXES
    assert set(team.result['tasks'].values()) <= set(ROBOTS[:2])
    # Another robot took over, and each box got one drive, unless the killed robot was driving and
    # was replaced by another.
    lost = count(history, 'ActivityLost')
    assert count(history, 'WorkerChanged') > 1
    assert BOXES <= count(history, 'ActivityScheduled', "'drive'") <= BOXES + lost
    # Each model reply is in the transcript exactly once.
    answers = len([each for each in records if 'said' in each])
    asked = count(history, 'ActivityScheduled', "'think'")
    assert asked - lost <= answers <= asked
    assert simulation.interrupt() == 0
