"""
Warehouse example: robots deliver each order from a shelf to a dock exactly once.

    swarm up FILE            # with, for all robots:
        consensus:
          missions: ['swarm_consensus.examples.warehouse:deliver']
          activities:
            - 'swarm_consensus.examples.warehouse_robots:drive'
            - 'swarm_consensus.examples.warehouse_robots:pick'
            - 'swarm_consensus.examples.warehouse_robots:hand_over'
            - 'swarm_consensus.examples.warehouse_robots:put_back'
    python -m swarm_consensus.examples.warehouse_robots robot_1 robot_2 robot_3
    python -m swarm_consensus.examples.warehouse follow robot_1 robot_2 robot_3
    python -m swarm_consensus.examples.warehouse order robot_1 robot_2 --orders 10

You can kill and restart any process: each order is delivered once, or its item returns to the
shelf. The robots are simulated (warehouse_robots.py); this file is the complete application.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
from typing import Any

from swarm_consensus.client import AsyncioSwarmClient, MissionResultStatus, SwarmClient
from swarm_consensus.missions import Cancelled, Delivery, Mission, RobotLostError

SHELVES = {'cup': ('A', (2.0, 1.0)), 'box': ('B', (2.0, 4.0)), 'lamp': ('C', (2.0, 7.0))}
# Steps are idempotent and may be sent twice. A lost robot has an hour to return.
STEP: dict[str, Any] = {'delivery': Delivery.IDEMPOTENT, 'schedule_to_close': 3600}
PATIENCE_S = 30.0  # a robot that is unreachable for longer loses its order


async def deliver(mission: Mission, order: dict[str, Any]) -> str:
    """Deliver an item to its dock and return the robot that delivered it."""
    while True:
        picking = False
        try:
            async with mission.robot(at=order['shelf_at'], patience=PATIENCE_S) as robot:
                await robot.activity('drive', order['shelf_at'], **STEP)
                picking = True
                try:
                    await robot.activity('pick', order, **STEP)
                    await robot.activity('drive', order['dock_at'], **STEP)
                    with mission.shield():
                        await robot.activity('hand_over', order, **STEP)
                    return robot.name
                except Cancelled:
                    with mission.shield():
                        await robot.activity('put_back', order, **STEP)
                    raise
        except RobotLostError as lost:
            # Only the lost robot knows its progress, so wait for its report before reassigning.
            if picking and await put_back(mission, lost.robot, order) == 'handed over':
                return lost.robot


async def put_back(mission: Mission, robot: str, order: dict[str, Any]) -> object:
    """Make a lost robot put its item back once it is reachable again."""
    with mission.shield():
        return await mission.activity('put_back', order, robot=robot, **STEP)


async def place_orders(swarm: AsyncioSwarmClient, first: int, count: int) -> None:
    """Place orders, skipping those that already exist."""
    for number in range(first, first + count):
        item = list(SHELVES)[number % len(SHELVES)]
        shelf, place = SHELVES[item]
        name = f'order_{number:03}'
        order = {'id': name, 'item': item, 'shelf': shelf, 'shelf_at': place}
        order['dock_at'] = (9.0, 1.0 + number % 7)
        while True:
            answer = await swarm.begin_mission(name, 'deliver', order, request_id=name)
            if answer.done or answer.result is MissionResultStatus.EXISTS:
                break
            print(name, answer.status.name, answer.reason, flush=True)
            await asyncio.sleep(0.5)


async def follow(swarm: AsyncioSwarmClient) -> None:
    """Print changes to orders and members, using any robot."""

    async def orders() -> None:
        async for order in swarm.mission_changes('order_', past=True):
            stands = order.result or order.reason or ', '.join(order.under_way)
            print(order.mission, order.status.name, stands, flush=True)

    async def robots() -> None:
        async for robot in swarm.member_changes():
            print(robot.robot, 'is there' if robot.alive else 'is gone', flush=True)

    async with asyncio.TaskGroup() as group:
        group.create_task(orders())
        group.create_task(robots())


async def run(what: str, robots: Sequence[str], first: int, count: int) -> None:
    """Connect to the first available robot, and fail over to the next if it is lost."""
    async with SwarmClient.connect(robots) as swarm:
        await (follow(swarm) if what == 'follow' else place_orders(swarm, first, count))


def main(arguments: Sequence[str] | None = None) -> None:
    """Place orders, or print events until Ctrl-C."""
    parser = argparse.ArgumentParser(description='a warehouse')
    parser.add_argument('what', choices=['order', 'follow'])
    parser.add_argument('robots', nargs='+', help='robots to ask; the next one when one is gone')
    parser.add_argument('--orders', type=int, default=1, help='number of orders')
    parser.add_argument('--first', type=int, default=1, help='number of the first order')
    given = parser.parse_args(arguments)
    try:
        asyncio.run(run(given.what, given.robots, given.first, given.orders))
    except KeyboardInterrupt:
        pass


if __name__ == '__main__':
    main()
