"""Tests that a guest immediately refuses requests for missions, tasks and keys."""

from __future__ import annotations

from dataclasses import replace
import itertools
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.features.fleet.missions.messages import (
    MissionResponse,
    MissionsRequest,
    MissionsResponse,
)
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    ForgetMission,
    Signal,
)
from swarm_consensus.features.fleet.tasks.messages import (
    TaskGo,
    TaskRequest,
    TaskResponse,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask, Operation
from swarm_consensus.features.fleet.tasks.settings import TaskSettings
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeRequest,
    RangeResponse,
)
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.missions import ANY_ROBOT, Mission, Registry, Retry

GUEST = 'scout'
WORDS = (
    "this robot is a guest of swarm 'zoo' and takes part at the level fused only; use another "
    'robot, or add this one to the log: `swarm members --robot r1 --add scout`'
)
_keys = itertools.count(1)


async def anywhere(mission: Mission, robot: Any) -> object:
    """Run six activities on any capable robot, or on a given one."""
    return await mission.gather(
        *[
            mission.activity('where', n, robot=robot, schedule_to_start=4, retry=Retry(1))
            for n in range(6)
        ]
    )


def code(robot: str) -> Registry:
    return Registry({'anywhere': anywhere}, {'where': lambda context, given: given})


def join(swarm: VirtualSwarm) -> None:
    """Add a guest with the same configuration as the other robots."""
    config = swarm.world._hosts['r1'].config
    swarm.world.add(replace(config, robot=GUEST))
    swarm.run(1.0)
    status = swarm.status(GUEST).status
    assert status.guest and status.alive == (*swarm.robots, GUEST)


@pytest.fixture
def missions() -> MissionDriver:
    swarm = VirtualSwarm(
        missions=code, open_membership=True, tasks=TaskSettings(silence_ns=3600 * SECOND)
    )
    missions = MissionDriver(swarm)
    swarm.elect()
    join(swarm)
    return missions


def test_guest_refuses_mission_changes_immediately(missions: MissionDriver) -> None:
    swarm = missions.swarm
    missions.begin('r1', 'm', 'anywhere', 'nobody')
    for operation in (
        BeginMission('g', 'anywhere', b'null'),
        Signal('m', 's', b'1'),
        CancelMission('m', 'x'),
        ForgetMission('m'),
    ):
        key = missions.ask(GUEST, operation)
        swarm.run(0.05)
        answer = swarm.response(key, MissionResponse)
        assert answer is not None
        assert (answer.status, answer.reason) == (Status.REFUSED, WORDS)
    assert missions.query(GUEST, 'm', 'q') == WORDS
    for mission in ('', 'm'):
        swarm.world.put(GUEST, MissionsRequest(next(_keys), mission, '', 0, 10))
        told = swarm.outputs(GUEST, MissionsResponse)[-1]
        assert (told.missions, told.reason) == ((), WORDS)
    swarm.run(0.5)
    assert missions.row('g') is None
    row = missions.row('m')
    assert row is not None and not row.cancel_asked


@pytest.mark.slow
def test_guest_runs_no_mission_activities(missions: MissionDriver) -> None:
    """A guest runs no activity, even if it has the code and is requested by name."""
    swarm = missions.swarm
    missions.begin('r1', 'any', 'anywhere', ANY_ROBOT)
    missions.begin('r2', 'guest', 'anywhere', GUEST)
    assert missions.finish('any') is MissionStatus.COMPLETED
    assert missions.finish('guest') is MissionStatus.FAILED
    assert len(missions.runs) == 6 and all(robot != GUEST for _, robot, _ in missions.jobs)
    assert 'ran out of schedule-to-start time' in str(missions.events('guest')[-1])
    # The guest does not take over when the other robots are down.
    missions.begin('r1', 'late', 'anywhere', ANY_ROBOT)
    swarm.run(0.02)
    for robot in swarm.robots:
        swarm.world.crash(robot)
    swarm.run(10)
    assert all(robot != GUEST for _, robot, _ in missions.jobs)
    for robot in swarm.robots:
        swarm.world.start(robot)
    assert missions.finish('late') in (MissionStatus.COMPLETED, MissionStatus.FAILED)


@pytest.mark.slow
def test_guest_can_neither_add_nor_receive_tasks(missions: MissionDriver) -> None:
    """A guest gets no task even if it is ready and nearest, and it reports this once."""
    swarm = missions.swarm
    operations: tuple[Operation, ...] = (AddTask(Task('g', 0.0, 0.0)), CancelTask('t', ''))
    for operation in operations:
        key = next(_keys)
        swarm.world.put(GUEST, TaskRequest(key, operation, '', 2 * SECOND))
        (answer,) = [each for each in swarm.outputs(GUEST, TaskResponse) if each.key == key]
        assert (answer.status, answer.reason) == (Status.REFUSED, WORDS)
    for _ in range(20):
        swarm.world.put(GUEST, WorkerUpdate(Worker(GUEST, 0.0, 0.0)))
        swarm.run(0.1)
    notices = [each.text for each in swarm.outputs(GUEST, Notice) if 'tasks' in each.text]
    assert notices == [f'no tasks are assigned to this robot: {WORDS}']
    key = next(_keys)
    swarm.world.put('r1', TaskRequest(key, AddTask(Task('t', 0.0, 0.0)), '', 2 * SECOND))
    swarm.run(3.0)
    assert not [o for _, _, o in swarm.told if isinstance(o, TaskGo)], 'nobody is on duty'
    swarm.world.put('r3', WorkerUpdate(Worker('r3', 900.0, 0.0)))
    swarm.run(3.0)
    assert [r for _, r, o in swarm.told if isinstance(o, TaskGo)] == ['r3']
    assert swarm.status(GUEST).status.last_index == 0


def test_guest_refuses_key_value_requests(missions: MissionDriver) -> None:
    """A guest refuses key-value requests, because its empty store would give wrong results."""
    swarm = missions.swarm
    key = next(_keys)
    swarm.world.put(GUEST, KeyValueRequest(key, Put('k', b'v'), '', 2 * SECOND))
    answer = swarm.outputs(GUEST, KeyValueResponse)[-1]
    assert (answer.key, answer.status, answer.reason) == (key, Status.REFUSED, WORDS)
    for linearizable in (True, False):
        swarm.world.put(GUEST, RangeRequest(next(_keys), '', '', 10, linearizable, 2 * SECOND))
        read = swarm.outputs(GUEST, RangeResponse)[-1]
        assert (read.status, read.reason, read.items) == (Status.REFUSED, WORDS, ())
