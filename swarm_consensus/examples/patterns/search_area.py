"""
Example mission: search an area with all available robots.

    swarm up FILE            # with, for all robots, and `worker: nav2`:
        consensus:
          missions: ['swarm_consensus.examples.patterns.search_area:search']
          activities:
            - 'drive=action:navigate_on_route:nav2_msgs/action/NavigateToPose'
            - 'my_robots.camera:look'       # yours: returns a list of what the robot sees
    swarm missions begin hall search '{"x": [0, 20], "y": [0, 10], "width": 2}' --robot robot_1

Each robot takes a lane. If a robot is lost, another one continues from its position.
Without `site.right_of_way`, write `navigate_to_pose` for `navigate_on_route`.
"""

from __future__ import annotations

import math
from typing import Any

from swarm_consensus.examples.patterns.driving import STEP, drive
from swarm_consensus.missions import Mission, RobotLostError

Point = tuple[float, float]


def lanes(area: dict[str, Any]) -> list[list[Point]]:
    """Return the viewpoints of each lane, spaced at most `width` apart."""
    (west, east), (south, north), width = area['x'], area['y'], area['width']
    if not (width > 0 and west < east and south < north):
        raise ValueError('give x and y as [from, to], and a width greater than 0')
    columns, rows = math.ceil((east - west) / width), math.ceil((north - south) / width)
    xs = [west + (column + 0.5) * (east - west) / columns for column in range(columns)]
    ys = [south + (row + 0.5) * (north - south) / rows for row in range(rows)]
    return [[(x, y) for x in xs] for y in ys]


async def search(mission: Mission, area: dict[str, Any]) -> list[Any]:
    """Search an entire area and return the findings."""
    found: list[Any] = []
    mission.on_query('found', lambda _: found)

    async def go_along(lane: list[Point]) -> None:
        while lane:
            try:
                async with mission.robot(at=lane[0]) as robot:
                    while lane:
                        await drive(robot, lane[0])
                        seen: Any = await robot.activity('look', lane[0], **STEP)
                        found.extend(seen)
                        del lane[0]
            except RobotLostError:
                continue

    await mission.gather(*map(go_along, lanes(area)))
    return found
