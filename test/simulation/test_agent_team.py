"""An agent team on virtual time: a lost robot's replacement gets its task history."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from swarm_testing import agent_script
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.examples.agent_team import team
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.protocol.events import MissionCompleted, MissionStatus
from swarm_consensus.features.fleet.tasks.messages import WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.missions import Registry

STEPS = ('drive', 'read_map', 'colour_ahead', 'think')
MAP = [{'name': f'object_{n}', 'is': 'crate', 'x': 2.0 * n, 'y': 1.0} for n in range(1, 4)]


def code(robot: str) -> Registry:
    return Registry({'team': team}, {name: lambda context, given: None for name in STEPS})


class Hall:
    """
    Four robots that all have the `visit` capability.

    :ivar heard: the turns last sent to each agent.
    """

    def __init__(self) -> None:
        self.heard: dict[str, list[dict[str, Any]]] = {}
        self.swarm = VirtualSwarm(4, missions=code, mission_activities_max=8)
        self.missions = MissionDriver(self.swarm, act=self._act, takes_ms=500)
        self.swarm.every(1, self._tell)
        self.swarm.elect()

    def _tell(self) -> None:
        for number, robot in enumerate(self.swarm.robots):
            if self.swarm.world.up(robot):
                worker = Worker(robot, 2.0 * number, 0.0, capabilities=('visit',))
                self.swarm.world.put(robot, WorkerUpdate(worker))

    def _act(self, name: str, given: Any) -> object:
        if name == 'read_map':
            return MAP
        if name == 'colour_ahead':
            return 'red'
        if name != 'think':
            return None
        self.heard[given['agent']] = given['turns']
        return asyncio.run(agent_script.model(given['turns'], given['tools']))._asdict()


@pytest.mark.slow
def test_replacement_agent_receives_the_task_history_of_a_lost_robot() -> None:
    hall = Hall()
    hall.missions.begin('r1', 'boxes', 'team', {'goal': 'Bring a robot to each red box.'})

    def arrived() -> list[str]:
        """Return the robots that reached their box and lead neither swarm nor team."""
        row = hall.missions.row('boxes')
        leading = {hall.swarm.leader, '' if row is None else row.worker}
        return [
            agent
            for agent, turns in hall.heard.items()
            if agent in set(hall.swarm.robots) - leading and agent_script.results(turns, 'go_to')
        ]

    hall.swarm.run_until(lambda: bool(arrived()))
    [victim, *_] = arrived()
    task = hall.heard[victim][1]['text']
    hall.swarm.world.crash(victim)
    assert hall.missions.finish('boxes', 300) is MissionStatus.COMPLETED
    end = hall.missions.events('boxes')[-1]
    assert isinstance(end, MissionCompleted)
    result: Any = unpack(end.result, 'the result')
    assert result['report'] == 'red: object_1, object_2, object_3'
    assert victim not in result['tasks'].values()
    [told] = [
        turns
        for agent, turns in hall.heard.items()
        if agent in hall.swarm.robots and agent != victim and turns[1]['text'] == task
    ]
    assert agent_script.results(told, 'go_to') == ['you are there']
    assert f"robot '{victim}' was lost" in ' '.join(turn['text'] for turn in told)
