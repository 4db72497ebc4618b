"""An agent team on virtual time: a lost robot's replacement gets its task history."""

from __future__ import annotations

import asyncio
from typing import Any

from swarm_testing import agent_script
from swarm_testing.mission_swarm import MissionSwarm

from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.examples.agent_team import team
from swarm_consensus.features.missions.engine.payload import unpack
from swarm_consensus.features.missions.protocol.events import MissionCompleted, MissionStatus
from swarm_consensus.features.tasks.messages import WorkerUpdate
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.missions import Registry

STEPS = ('drive', 'read_map', 'colour_ahead', 'think')
MAP = [{'name': f'object_{n}', 'is': 'crate', 'x': 2.0 * n, 'y': 1.0} for n in range(1, 4)]


def code(robot: str) -> Registry:
    return Registry({'team': team}, {name: lambda context, given: None for name in STEPS})


class Hall(MissionSwarm):
    """
    Four robots that all have the `visit` capability.

    :ivar heard: the turns last sent to each agent.
    """

    def __init__(self) -> None:
        self.heard: dict[str, list[dict[str, Any]]] = {}
        super().__init__(code, 4, act=self._act, takes_ms=500, mission_activities_max=8)
        self._tell()
        self.elect()

    def _tell(self) -> None:
        for number, robot in enumerate(self.robots):
            if self.world.up(robot):
                worker = Worker(robot, 2.0 * number, 0.0, capabilities=('visit',))
                self.world.put(robot, WorkerUpdate(worker))
        self.world.at(self.world.now_ns + SECOND, self._tell)

    def _act(self, name: str, given: Any) -> object:
        if name == 'read_map':
            return MAP
        if name == 'colour_ahead':
            return 'red'
        if name != 'think':
            return None
        self.heard[given['agent']] = given['turns']
        return asyncio.run(agent_script.model(given['turns'], given['tools']))._asdict()


def test_replacement_agent_receives_the_task_history_of_a_lost_robot() -> None:
    hall = Hall()
    hall.begin('r1', 'boxes', 'team', {'goal': 'Bring a robot to each red box.'})

    def arrived() -> list[str]:
        """Return the robots that reached their box and lead neither swarm nor team."""
        row = hall.row('boxes')
        leading = {hall.leader, '' if row is None else row.worker}
        return [
            agent
            for agent, turns in hall.heard.items()
            if agent in set(hall.robots) - leading and agent_script.results(turns, 'go_to')
        ]

    hall.run_until(lambda: bool(arrived()))
    [victim, *_] = arrived()
    task = hall.heard[victim][1]['text']
    hall.world.crash(victim)
    assert hall.finish('boxes', 300) is MissionStatus.COMPLETED
    end = hall.events('boxes')[-1]
    assert isinstance(end, MissionCompleted)
    result: Any = unpack(end.result, 'the result')
    assert result['report'] == 'red: object_1, object_2, object_3'
    assert victim not in result['tasks'].values()
    [told] = [
        turns
        for agent, turns in hall.heard.items()
        if agent in hall.robots and agent != victim and turns[1]['text'] == task
    ]
    assert agent_script.results(told, 'go_to') == ['you are there']
    assert f"robot '{victim}' was lost" in ' '.join(turn['text'] for turn in told)
