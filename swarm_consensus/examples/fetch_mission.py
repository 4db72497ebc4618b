"""
Example mission: fetch an item, and put it back if it is not taken.

    swarm up FILE            # with, for all robots:
        consensus:
          missions: ['swarm_consensus.examples.fetch_mission:fetch']
          activities:
            - 'swarm_consensus.examples.fetch_mission:drive'
            - 'swarm_consensus.examples.fetch_mission:grip'
            - 'swarm_consensus.examples.fetch_mission:release'
    python -m swarm_consensus.examples.fetch_mission --robot robot_1 --mission fetch_1
    swarm missions signal fetch_1 taken --robot robot_2
    swarm missions show fetch_1 --robot robot_3

If you kill the robot that runs the mission, another one resumes it.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
from typing import Any

from swarm_consensus.client import SwarmClient
from swarm_consensus.missions import ActivityContext, Delivery, Mission, TimedOutError

SPEED_M_S = 1.0
PATIENCE_S = 60.0


async def fetch(mission: Mission, order: dict[str, Any]) -> str:
    """Fetch `item` from `shelf` to `dock`, both in metres along the robot's track."""
    place: list[object] = [0.0]
    mission.on_query('place', lambda _: place[-1])

    async def drive(to: float) -> None:
        place.append(
            await mission.activity(
                'drive', {'from': place[-1], 'to': to}, delivery=Delivery.IDEMPOTENT, heartbeat=10
            )
        )

    await drive(order['shelf'])
    # Grippers have no idempotency tokens, so fail rather than grip twice.
    await mission.activity('grip', order['item'], delivery=Delivery.AT_MOST_ONCE)

    async def put_back() -> None:
        await drive(order['shelf'])
        await mission.activity('release', order['item'])

    mission.compensate(put_back)
    await drive(order['dock'])
    try:
        await mission.within(PATIENCE_S, mission.wait_signal('taken'))
    except TimedOutError:
        await put_back()
        return 'put back'
    await mission.activity('release', order['item'])
    return 'delivered'


def drive(context: ActivityContext, way: dict[str, float]) -> float:
    """Drive and send the position as a heartbeat, so that a retry resumes from there."""
    at = way['from'] if context.details is None else float(str(context.details))
    while at != way['to']:
        context.wait(1.0)
        step = max(-SPEED_M_S, min(SPEED_M_S, way['to'] - at))
        at += step
        context.heartbeat(at)
    return at


def grip(context: ActivityContext, item: str) -> str:
    """Grip an item."""
    context.wait(1.0)
    return item


def release(context: ActivityContext, item: str) -> str:
    """Release an item."""
    context.wait(0.5)
    return item


async def ask(robot: str, mission: str, order: dict[str, Any]) -> str:
    """Start the mission on a robot and return its result."""
    async with SwarmClient.connect(robot) as swarm:
        (await swarm.begin_mission(mission, 'fetch', order)).raise_for_status()
        while True:
            [found] = (await swarm.mission(mission)).raise_for_status().missions
            if found.status.closed:
                return f'{found.status.name}: {found.result or found.reason}'
            await asyncio.sleep(0.5)


def main(arguments: Sequence[str] | None = None) -> int:
    """Start the mission, wait for it to finish and return the exit code."""
    parser = argparse.ArgumentParser(description='Start a mission that fetches an item.')
    parser.add_argument('--robot', required=True, help='the robot to ask; any one will do')
    parser.add_argument('--mission', default='fetch', help='name of the mission in the swarm')
    parser.add_argument('--item', default='box', help='what to fetch')
    parser.add_argument('--shelf', type=float, default=4.0, help='pickup position in m')
    parser.add_argument('--dock', type=float, default=1.0, help='destination in m')
    given = parser.parse_args(arguments)
    order = {'item': given.item, 'shelf': given.shelf, 'dock': given.dock}
    print(asyncio.run(ask(given.robot, given.mission, order)))
    return 0


if __name__ == '__main__':
    raise SystemExit(main())
