"""
Example mission: gather robots around a point and keep them there.

    swarm up FILE            # with, for all robots, and `worker: nav2`:
        consensus:
          missions: ['swarm_consensus.examples.patterns.gather:gather']
          activities: ['drive=action:navigate_on_route:nav2_msgs/action/NavigateToPose']
    swarm missions begin meeting gather '{"at": [5, 5], "robots": 3, "radius": 1}' --robot robot_1
    swarm missions signal meeting dismiss --robot robot_2

If a robot is lost on its way or while it waits, another one takes its place.
Without `site.right_of_way`, write `navigate_to_pose` for `navigate_on_route`.
"""

from __future__ import annotations

import math
from typing import Any

from swarm_consensus.examples.patterns.driving import drive
from swarm_consensus.missions import Mission, RobotLostError


async def gather(mission: Mission, order: dict[str, Any]) -> list[str]:
    """Keep `robots` robots on a circle until the `dismiss` signal; return their names."""
    (x, y), count = order['at'], order['robots']
    there: dict[int, str] = {}
    dismissed = False
    mission.on_query('there', lambda _: sorted(there.values()))

    async def stand(number: int) -> None:
        angle = math.tau * number / count
        place = x + order['radius'] * math.cos(angle), y + order['radius'] * math.sin(angle)
        while not dismissed:
            try:
                async with mission.robot(at=place) as robot:
                    await drive(robot, place)
                    there[number] = robot.name
                    await mission.wait_until(lambda: dismissed or robot.lost)
            except RobotLostError:
                pass
            if not dismissed:
                there.pop(number, None)

    places = mission.spawn(mission.gather(*map(stand, range(count))))
    # `places` finishes first only if it fails.
    _, first = await mission.select(mission.wait_signal('dismiss'), places)
    first.result()
    dismissed = True
    return sorted(there.values())
