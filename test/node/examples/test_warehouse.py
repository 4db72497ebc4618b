"""
The warehouse example with real robots, while each process is killed in turn. Every order is
delivered once, or its item is put back.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection
import json
from pathlib import Path
import sys
from typing import Any

import pytest
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import TIMES

from swarm_consensus.client import (
    AsyncioSwarmClient,
    MissionReport,
    MissionResultStatus,
    MissionStatus,
    SwarmClient,
)
from swarm_consensus.examples import warehouse, warehouse_robots
from swarm_consensus.examples.warehouse_robots import HANDED_OVER, PUT_BACK

EXAMPLES = 'swarm_consensus.examples'
STEPS = ('drive', 'pick', 'hand_over', 'put_back')
YAML = f"""
swarm: warehouse
robots: 4
consensus:
  membership: open
  missions: ['{EXAMPLES}.warehouse:deliver']
  activities: {[f'{EXAMPLES}.warehouse_robots:{step}' for step in STEPS]}
"""
GUEST = 'robot_5'
# A soak run uses all 50 orders.
ORDERS = 50 if TIMES > 1 else 10
LIMIT_S = 900.0 if TIMES > 1 else 400.0


class Shift:
    """
    One shift in the warehouse.

    :ivar ends: final status of each order reported so far.
    """

    def __init__(self, processes: ProcessGroup, folder: Path) -> None:
        self._processes = processes
        self._swarm = RobotProcesses.from_text(processes, folder, YAML, guests=[GUEST])
        self.robots = tuple(self._swarm.names)
        self.names = [f'order_{number:03}' for number in range(1, ORDERS + 1)]
        self._unwanted = set(self.names[2::10])
        self.ends: dict[str, MissionStatus] = {}
        self._programs: list[Process] = []

    def _run(self, program: str, *words: str) -> Process:
        command = [sys.executable, '-m', f'{EXAMPLES}.{program}', *words]
        return self._processes.start(command, f'{program} {words[0]}')

    def begin(self) -> None:
        """Start the swarm, the robot programs and the supervisor."""
        self._swarm.start_all()
        self._swarm.wait_for_quorum()
        self._run('warehouse_robots', *self.robots)
        self.supervisor = self._run('warehouse', 'follow', *self.robots)

    async def play(self) -> None:
        """Place the orders, and inject events as they finish, until all have ended."""
        async with SwarmClient.connect(self.robots) as client:
            ordering = asyncio.create_task(warehouse.place_orders(client, 1, ORDERS))
            events = iter(
                [self._kill_one, self._add_one, self._kill_leader, self._change_shift, self._stop]
            )
            async for order in client.mission_changes('order_', past=True):
                await self._cancel(client, order)
                if order.status.closed:
                    self.ends[order.mission] = order.status
                if len(self.ends) == ORDERS:
                    break
                # Spread the events evenly over the shift, one at a time.
                if order.status.closed and len(self.ends) % (ORDERS // 6) == 0:
                    event = next(events, None)
                    if event is not None:
                        await event(client)
            await ordering
            assert next(events, None) is None

    async def _cancel(self, client: AsyncioSwarmClient, order: MissionReport) -> None:
        """Cancel one order in ten once a robot is working on it."""
        if order.mission in self._unwanted and order.under_way:
            self._unwanted.discard(order.mission)
            while True:
                answer = await client.cancel_mission(order.mission, 'not wanted')
                if answer.done or answer.result is MissionResultStatus.CLOSED:
                    break
                await asyncio.sleep(0.5)

    # -- injected events ---------------------------------------------------------------------------

    def _kill(self, robots: Collection[str]) -> None:
        for robot in robots:
            self._swarm.kill([robot])
            warehouse_robots.note('killed', who=robot)
        self._swarm.start_all(robots)

    async def _kill_one(self, client: AsyncioSwarmClient) -> None:
        leader = (await client.status()).leader
        self._kill([next(robot for robot in self.robots if robot != leader)])

    async def _kill_leader(self, client: AsyncioSwarmClient) -> None:
        self._kill([(await client.status()).leader or self.robots[0]])

    async def _add_one(self, client: AsyncioSwarmClient) -> None:
        self._swarm.start(GUEST)
        while True:
            status = await client.status()
            if GUEST in status.learners:
                break
            await client.change_membership(status.voters, [*status.learners, GUEST])
            await asyncio.sleep(0.5)
        self.robots = (*self.robots, GUEST)
        self._run('warehouse_robots', GUEST)

    async def _change_shift(self, client: AsyncioSwarmClient) -> None:
        """Kill the supervisor, and start a new one while the gate is locked."""
        self.supervisor.kill()
        async with client.lock('gate', owner='keeper', ttl=warehouse_robots.LOCK_S):
            warehouse_robots.note('enter', who='keeper', where='gate')
            self.supervisor = self._run('warehouse', 'follow', *reversed(self.robots))
            await asyncio.sleep(3.0)
            warehouse_robots.note('leave', who='keeper', where='gate')

    async def _stop(self, _: AsyncioSwarmClient) -> None:
        self._kill(self.robots)


def shared_places(world: Path) -> list[dict[str, Any]]:
    """Return the ledger entries for entering a place that was still occupied."""
    inside: dict[str, str] = {}
    found = []
    for line in (world / 'ledger.jsonl').read_text().splitlines():
        each = json.loads(line)
        if each['what'] == 'enter':
            if inside.get(each['where'], each['who']) != each['who']:
                found.append(each)
            inside[each['where']] = each['who']
        elif each['what'] == 'leave':
            inside.pop(each['where'], None)
        elif each['what'] == 'killed':
            inside = {where: who for where, who in inside.items() if who != each['who']}
    return found


@pytest.mark.soak
@pytest.mark.seeds
@pytest.mark.timeout(LIMIT_S + 60)
def test_each_order_is_delivered_once_or_put_back(
    processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = tmp_path / 'world'
    monkeypatch.setenv('WAREHOUSE', str(world))
    assert processes.environment is not None
    processes.environment['WAREHOUSE'] = str(world)
    shift = Shift(processes, tmp_path / 'swarm')
    shift.begin()
    asyncio.run(asyncio.wait_for(shift.play(), LIMIT_S))

    done = {name for name, end in shift.ends.items() if end is MissionStatus.COMPLETED}
    assert set(shift.ends) == set(shift.names)
    assert len(done) >= ORDERS - ORDERS // 10, shift.ends
    stands = Counter(tuple(piece.name.split('.')[:2]) for piece in world.glob('order_*.*.*'))
    delivered = {order: count for (order, where), count in stands.items() if where == HANDED_OVER}
    assert delivered == dict.fromkeys(done, 1)
    assert {where for _, where in stands} <= {HANDED_OVER, PUT_BACK}
    assert not shared_places(world)
    # The new supervisor has seen how each order ended, although its predecessor was killed.
    for name, end in shift.ends.items():
        shift.supervisor.wait_for_output(f'{name} {end.name}')
