"""The template missions work as documented on virtual time, even when robots crash."""

from __future__ import annotations

from collections import Counter
import math
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.examples.patterns.gather import gather
from swarm_consensus.examples.patterns.patrol import LOW, patrol
from swarm_consensus.examples.patterns.search_area import lanes, search
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.protocol.events import MissionCompleted, MissionStatus
from swarm_consensus.features.fleet.tasks.messages import WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.missions import Registry

MISSIONS = {'search': search, 'patrol': patrol, 'gather': gather}
STEPS = ('drive', 'look', 'charge_left', 'recharge')
LEG_COSTS = 0.1


def code(robot: str) -> Registry:
    return Registry(MISSIONS, {name: lambda context, given: None for name in STEPS})


class Team:
    """
    Robots that drive, look and run out of battery.

    :ivar places: position of each robot.
    :ivar seen: number of times each place was inspected.
    :ivar charge: battery charge of each robot.
    """

    def __init__(self) -> None:
        self.places: dict[str, tuple[float, float]] = {}
        self.seen: Counter[tuple[float, float]] = Counter()
        self.charge: dict[str, float] = {}
        self.recharged: list[str] = []
        self.swarm = VirtualSwarm(4, missions=code, mission_activities_max=8)
        self.missions = MissionDriver(self.swarm, act=self._act, takes_ms=500)
        self.swarm.every(1, self._tell)
        self.swarm.elect()

    def _tell(self) -> None:
        for robot in self.swarm.robots:
            if self.swarm.world.up(robot):
                worker = Worker(robot, *self.places.get(robot, (0.0, 0.0)))
                self.swarm.world.put(robot, WorkerUpdate(worker))

    def _act(self, name: str, given: Any) -> object:
        robot = self.missions.acting
        left = self.charge.setdefault(robot, 1.0)
        if name == 'drive':
            assert given['pose']['header']['frame_id'] == 'map'
            at = given['pose']['pose']['position']
            self.places[robot] = at['x'], at['y']
            self.charge[robot] = left - LEG_COSTS
            assert left > 0.0, f'{robot} has stopped on its way'
        elif name == 'look':
            self.seen[tuple(given)] += 1
            return ['cat'] if math.dist(given, (5.0, 3.0)) < 1.0 else []
        elif name == 'recharge':
            self.charge[robot] = 1.0
            self.recharged.append(robot)
        return left

    def at_work(self) -> str:
        """Return a robot that drives for the mission but is not its worker or the leader."""
        free = [
            r for r in self.swarm.robots if r in self.places and r not in (self.swarm.leader, 'r1')
        ]
        return free[0]

    def result(self, mission: str) -> Any:
        """Wait for a mission to complete and return its result."""
        assert self.missions.finish(mission, 300) is MissionStatus.COMPLETED, self.missions.row(
            mission
        )
        last = self.missions.events(mission)[-1]
        assert isinstance(last, MissionCompleted)
        return unpack(last.result, 'the result')


@pytest.mark.slow
def test_area_search_completes_despite_a_lost_robot() -> None:
    team = Team()
    area = {'x': [0, 10], 'y': [0, 6], 'width': 2}
    team.missions.begin('r1', 'hall', 'search', area)
    team.swarm.run_until(lambda: len(team.seen) > 3)
    victim = team.at_work()
    team.swarm.world.crash(victim)
    assert team.result('hall') == ['cat']
    assert set(team.seen) == {place for lane in lanes(area) for place in lane}
    assert len(team.seen) == 15


def test_area_search_rejects_a_nonpositive_lane_width() -> None:
    with pytest.raises(ValueError, match='width greater than 0'):
        lanes({'x': [0, 10], 'y': [0, 6], 'width': 0})


@pytest.mark.slow
@pytest.mark.soak
def test_patrol_continues_while_robots_charge() -> None:
    team = Team()
    route = [[0, 0], [8, 0], [8, 8]]
    team.missions.begin('r1', 'night', 'patrol', {'route': route, 'legs': 30})
    assert team.result('night') >= 4
    assert len(set(team.recharged)) >= 2
    assert min(team.charge.values()) > 0.0 and LOW > 2 * LEG_COSTS


@pytest.mark.slow
def test_patrol_continues_after_a_robot_is_lost() -> None:
    team = Team()
    team.missions.begin('r1', 'night', 'patrol', {'route': [[0, 0], [8, 0]], 'legs': 12})
    team.swarm.run_until(lambda: len(team.places) == 1)
    team.swarm.world.crash(next(iter(team.places)))
    assert team.result('night') >= 2


@pytest.mark.slow
@pytest.mark.soak
def test_rendezvous_replaces_a_lost_robot() -> None:
    team = Team()
    team.missions.begin('r1', 'meeting', 'gather', {'at': [5, 5], 'robots': 3, 'radius': 1})

    def there() -> list[str]:
        found = team.missions.query(team.swarm.leader, 'meeting', 'there')
        return found if isinstance(found, list) else []

    team.swarm.run_until(lambda: len(there()) == 3)
    before = there()
    assert all(math.isclose(math.dist(team.places[r], (5, 5)), 1.0) for r in before)
    victim = next(robot for robot in before if robot not in (team.swarm.leader, 'r1'))
    team.swarm.world.crash(victim)
    team.swarm.run_until(lambda: len(there()) == 3 and victim not in there(), 120)
    team.missions.signal(team.swarm.leader, 'meeting', 'dismiss')
    assert team.result('meeting') == sorted(set(team.swarm.robots) - {victim})
