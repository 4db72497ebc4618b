"""Records a lossy swarm whose outputs, frames and log entries carry computed floats."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any
from unittest.mock import patch

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.loop.recording.recorder import RecordedRuntime
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.node.recording import settings_of
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.storage.recovery import Opened
from swarm_consensus.features.event_log.messages import TrailRequest
from swarm_consensus.features.fleet.missions.node.recording import code_of
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.missions import Mission, Registry
from swarm_consensus.simulation import world
from swarm_consensus.simulation.network import Faults
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

SUBJECTS: dict[str, dict[str, Any]] = {
    'logged': {'level': 'committed', 'half_life': 1.0},
    'agreed': {'level': 'agreed'},
    'fused': {'level': 'fused', 'fusion': 'linear'},
    'averaged': {'level': 'fused', 'gossip': 'averaging'},
}
LABELS = ['stop', 'yield', 'go']


async def inspect_shelf(mission: Mission, yaw: float) -> None:
    """Pass results of numpy, in both precisions, to activities."""
    for kind in (np.float64, np.float32):
        turn = np.array([[np.cos(yaw), -np.sin(yaw)], [np.sin(yaw), np.cos(yaw)]], dtype=kind)
        offsets = np.array([[0.7 * number, 1.3] for number in range(30)], dtype=kind)
        places = np.array([turn @ offset for offset in offsets])
        await mission.activity('look', places.tolist())
        await mission.activity('look', (places @ turn - offsets).tolist())
        await mission.activity('look', np.exp(-np.hypot(*places.T) / 7).tolist())


def _parameters(robot: str, robots: int) -> dict[str, Any]:
    given = {
        'swarm': 'zoo',
        'robot': robot,
        'robots': list(names(robots)),
        'name_probe': 0.0,
        'subjects': list(SUBJECTS),
        'missions': [f'{__name__}:inspect_shelf'],
    }
    for subject, own in SUBJECTS.items():
        policy = {'labels': LABELS, 'revise': 'on_change', 'confidence': 0.4, **own}
        given |= {f'subject.{subject}.{key}': value for key, value in policy.items()}
    return with_defaults(given)


def record(folder: Path, seed: int, *, robots: int = 3, rounds: int = 6) -> None:
    """Write a recording `<robot>.mcap` of each robot."""
    registry = Registry({'inspect_shelf': inspect_shelf}, {'look': lambda context, given: None})

    def recorded_runtime(config, *, clock, transport, storage, random, **given):
        def make(clock, transport, storage, random):
            ports = {'clock': clock, 'transport': transport, 'storage': storage}
            return RobotRuntime(config, random=random, **ports, **given)

        return RecordedRuntime(
            folder / f'{config.robot}.mcap',
            robot=config.robot,
            settings=settings_of(_parameters(config.robot, robots)) | code_of(registry),
            opened=Opened(
                storage, given['incarnation'], given['restored'], '', before=given['before']
            ),
            clock=clock,
            transport=transport,
            make=make,
            seed=random.getrandbits(64),
        )

    configs = [robot_from(_parameters(robot, robots))[0] for robot in names(robots)]
    with patch.object(world, 'RobotRuntime', recorded_runtime):
        swarm = VirtualSwarm(configs, seed, Faults(loss=0.05), missions=lambda robot: registry)
    missions = MissionDriver(swarm, act=lambda name, given: None)
    for robot in swarm.robots:
        swarm.world.put(robot, TrailRequest())
    random = Random(seed)
    missions.begin(swarm.elect(), 'row_7', 'inspect_shelf', random.random())
    for number in range(rounds):
        task = Task(f'task_{number}', 9 * random.random(), 9 * random.random())
        swarm.request('r1', TaskRequest, AddTask(task, 3), '', SECOND)
        for robot in swarm.robots:
            swarm.world.put(robot, WorkerUpdate(Worker(robot, random.random(), random.random())))
            for subject in SUBJECTS:
                belief = tuple(-3 * random.random() for _ in LABELS)
                swarm.world.put(robot, BeliefSeen(subject, 0, belief, 0))
        swarm.run(0.25)
    assert missions.finish('row_7') is MissionStatus.COMPLETED
    for robot in swarm.robots:
        swarm.world.leave(robot)
