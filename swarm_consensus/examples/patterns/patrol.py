"""
Example mission: patrol a route, and relieve the robot before its battery runs out.

    swarm up FILE            # with, for all robots, and `worker: nav2`:
        consensus:
          missions: ['swarm_consensus.examples.patterns.patrol:patrol']
          activities:
            - 'drive=action:navigate_on_route:nav2_msgs/action/NavigateToPose'
            - 'my_robots.battery:charge_left'       # yours: returns 0 to 1
            - 'my_robots.battery:recharge'          # yours: drives to the dock and charges
    swarm missions begin night patrol '{"route": [[0, 0], [20, 0]], "legs": 500}' --robot robot_1

A robot leaves to charge only after its replacement has arrived.
Without `site.right_of_way`, write `navigate_to_pose` for `navigate_on_route`.
"""

from __future__ import annotations

from typing import Any

from swarm_consensus.examples.patterns.driving import STEP, drive
from swarm_consensus.missions import Mission, RobotLostError

# Enough charge to continue until the replacement arrives and then reach the dock.
LOW = 0.4


async def patrol(mission: Mission, order: dict[str, Any]) -> int:
    """Drive `legs` legs of `route` and return how many robots took part."""
    route, legs = order['route'], order['legs']
    leg = on_patrol = 0
    mission.on_query('leg', lambda _: leg)

    async def shift(number: int) -> None:
        nonlocal leg, on_patrol
        relief = None
        try:
            async with mission.robot(at=route[leg % len(route)]) as robot:
                await drive(robot, route[leg % len(route)])
                # This releases the previous robot.
                on_patrol = number
                while leg < legs and on_patrol == number:
                    charge: Any = await robot.activity('charge_left', **STEP)
                    if relief is None and charge < LOW:
                        relief = mission.spawn(shift(number + 1))
                    leg += 1
                    await drive(robot, route[leg % len(route)])
                if on_patrol != number:
                    with mission.shield():
                        await robot.activity('recharge', **STEP)
        except RobotLostError:
            relief = relief or mission.spawn(shift(number + 1))
        if relief is not None:
            await relief

    # Stop waiting for replacements once the last leg has started.
    _, first = await mission.select(shift(1), mission.wait_until(lambda: leg >= legs))
    first.result()
    return on_patrol
