"""Each warehouse order is delivered once or put back while robots crash (virtual time)."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from random import Random
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.examples import warehouse
from swarm_consensus.examples.warehouse import SHELVES, deliver
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.tasks.messages import WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.missions import Registry

ORDERS = 25
STEPS = ('drive', 'pick', 'hand_over', 'put_back')
# With the example's 30 s timeout, a run would mostly be waiting.
PATIENCE_S = 5.0


def code(robot: str) -> Registry:
    return Registry({'deliver': deliver}, {name: lambda context, given: None for name in STEPS})


class Warehouse:
    """
    Simulated robots that have positions and carry items.

    :ivar on_board: (robot, order) for each item in transit.
    :ivar picked: net number of items taken from each shelf.
    """

    def __init__(self, seed: int) -> None:
        self.on_board: set[tuple[str, str]] = set()
        self.delivered: Counter[str] = Counter()
        self.picked: Counter[str] = Counter()
        self.places: dict[str, Any] = {}
        self.swarm = VirtualSwarm(
            5, seed, missions=code, mission_activities_max=4, open_membership=True
        )
        self.missions = MissionDriver(self.swarm, act=self._act, takes_ms=200)
        self.swarm.every(1, self._tell)
        self.swarm.elect()

    def join(self, robot: str) -> None:
        """Add a robot that is not listed in the swarm file."""
        self.swarm.world.add(replace(self.swarm.world.config('r1'), robot=robot))
        self.swarm.robots = (*self.swarm.robots, robot)
        self._let_in(robot)

    def _let_in(self, robot: str) -> None:
        """Retry the membership change until the robot has joined, despite crashes."""
        for asked in self.swarm.robots[:5]:
            runtime = self.swarm.world.runtime(asked)
            membership = None if runtime is None else runtime._core.raft.membership
            if membership is not None and robot in membership.robots:
                return
            if membership is not None and not membership.joint:
                self.swarm.change_members(
                    asked, membership.voters, (*membership.learners, robot), 2.0
                )
        self.swarm.world.at(self.swarm.world.now_ns + 3 * SECOND, lambda: self._let_in(robot))

    def order(self, order: dict[str, Any], random: Random, asked: int = 0) -> None:
        """Retry the order until it is accepted, like the example: a crash may lose a request."""
        if not self.missions.taken(asked):
            key = self.missions.begin(
                random.choice(self.swarm.running), order['id'], 'deliver', order
            )
            self.swarm.world.at(
                self.swarm.world.now_ns + 3 * SECOND, lambda: self.order(order, random, key)
            )

    def _tell(self) -> None:
        for robot in self.swarm.running:
            x, y = self.places.get(robot, (0.0, 0.0))
            self.swarm.world.put(robot, WorkerUpdate(Worker(robot, x, y)))

    def _act(self, name: str, given: Any) -> object:
        robot = self.missions.acting
        if name == 'drive':
            self.places[robot] = given
            return None
        order = given['id']
        if name == 'pick' and (robot, order) not in self.on_board and not self.delivered[order]:
            self.on_board.add((robot, order))
            self.picked[given['item']] += 1
        elif name == 'hand_over' and (robot, order) in self.on_board:
            self.on_board.remove((robot, order))
            self.delivered[order] += 1
        elif name == 'put_back':
            if self.delivered[order]:
                return 'handed over'
            if (robot, order) in self.on_board:
                self.on_board.remove((robot, order))
                self.picked[given['item']] -= 1
        return 'on its shelf'


@pytest.mark.slow
@seeds(2, soak=2, costly=True)
def test_every_order_is_delivered_once_or_put_back(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(warehouse, 'PATIENCE_S', PATIENCE_S)
    site = Warehouse(seed)
    swarm = site.swarm
    random = Random(seed)
    items: dict[str, str] = {}
    for number in range(ORDERS):
        name = f'order_{number:03}'
        items[name] = list(SHELVES)[number % 3]
        shelf, place = SHELVES[items[name]]
        order = {'id': name, 'item': items[name], 'shelf_at': place, 'dock_at': (9.0, number % 7)}
        site.order(order, random)
        swarm.run(random.uniform(0.0, 0.5))
        if number % 10 == 3:
            site.missions.cancel(random.choice(swarm.running), name)
        if number == 20:
            site.join('r6')
        if number % 5 == 4:
            victim = swarm.leader if number % 2 else random.choice(swarm.robots)
            swarm.world.crash(victim)
            # Some robots restart in time to resume their mission; others time out.
            swarm.run(random.choice((0.5, 3.0, 2.6 * PATIENCE_S)))
            swarm.world.start(victim)
    for robot in swarm.robots:
        swarm.world.crash(robot)
    for robot in swarm.robots:
        swarm.world.start(robot)
    ends = {name: site.missions.finish(name, 600) for name in items}
    swarm.run(1)
    assert not swarm.status('r6').status.guest, f'seed {seed}'
    for name, status in ends.items():
        wanted = status is MissionStatus.COMPLETED
        assert site.delivered[name] == wanted, f'seed {seed}: {name} {status.name}'
    assert not site.on_board, f'seed {seed}: {site.on_board}'
    sold = Counter(items[name] for name, count in site.delivered.items() if count)
    assert site.picked == sold, f'seed {seed}: {site.picked} taken, {sold} sold'
