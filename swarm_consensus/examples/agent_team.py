"""
A team of agents: language models split a goal among robots, and review each other.

docs/agents.md contains the swarm file. Then run:

    swarm sim FILE --ros
    python -m swarm_consensus.examples.agent_team robot_1 robot_2 "Bring a robot to each red box"
    swarm log tail transcript --robot robot_1

If you kill any process, the team resumes where it was. The framework is in agents/; this file
defines the team's skills.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
import colorsys
from typing import Any

import numpy as np
import rclpy
from rclpy.context import Context
from rclpy.qos import qos_profile_sensor_data
from rclpy.wait_for_message import wait_for_message
from sensor_msgs.msg import Image

from swarm_consensus.client import SwarmClient, destroy_last_node
from swarm_consensus.examples.agents.team import LEAD, REVIEW, Team
from swarm_consensus.examples.agents.tools import Function
from swarm_consensus.examples.patterns.driving import drive
from swarm_consensus.missions import ActivityContext, Mission

COLOURS = ('red', 'yellow', 'green', 'turquoise', 'blue', 'purple')
# From this far west of an object, a robot has it in the centre of its image.
ASIDE_M = 0.8
PICTURE_S = 10.0

# -- tools for the models --------------------------------------------------------------------------


async def find_objects(mission: Mission) -> object:
    """List the objects found so far, with x and y in m. Robots find more as they drive."""
    return await mission.activity('read_map')


async def wait(mission: Mission, seconds: float) -> str:
    """Wait, for example until the robots have seen more."""
    await mission.sleep(seconds)
    return 'it is over'


async def go_to(robot: Any, x: float, y: float) -> str:
    """Drive to x and y, or to the object that is there, and look at it."""
    await drive(robot, (x - ASIDE_M, y))
    return 'you are there'


async def see_colour(robot: Any) -> object:
    """Report the colour of the object you are looking at."""
    return await robot.activity('colour_ahead')


SKILLS: dict[str, list[Function]] = {
    LEAD: [find_objects, wait],
    REVIEW: [],
    'visit': [go_to, see_colour],
}
MEMBERS = {'critic': [REVIEW]}


async def team(mission: Mission, order: Any) -> object:
    """Reach a goal; `order` is an `Order`."""
    return await Team(mission, order, SKILLS, MEMBERS).run()


# -- activities on the robots ----------------------------------------------------------------------


def read_map(context: ActivityContext, _: object) -> list[dict[str, Any]]:
    """Return the map of objects."""

    async def read() -> list[dict[str, Any]]:
        async with SwarmClient.connect(context.robot) as swarm:
            found = (await swarm.objects()).raise_for_status()
            return [
                {
                    'name': each.id,
                    'is': each.label,
                    'x': round(each.position[0], 2),
                    'y': round(each.position[1], 2),
                }
                for each in found.objects
            ]

    return asyncio.run(read())


def colour_ahead(context: ActivityContext, _: object) -> str:
    """Return the colour at the centre of the next camera image."""
    ros = Context()
    rclpy.init(args=[], context=ros)
    try:
        node = rclpy.create_node(
            'colour_ahead', namespace=context.robot, context=ros, use_global_arguments=False
        )
        seen, picture = wait_for_message(
            Image,
            node,
            'camera/image_raw',
            qos_profile=qos_profile_sensor_data,
            time_to_wait=PICTURE_S,
        )
        destroy_last_node(node)
    finally:
        ros.try_shutdown()
    if not seen or picture.encoding != 'rgb8':
        raise ValueError(f'no rgb8 image arrived on /{context.robot}/camera/image_raw')
    pixels = np.frombuffer(picture.data, np.uint8).reshape(picture.height, picture.width, 3)
    height, width = picture.height // 3, picture.width // 3
    return named(*pixels[height : 2 * height, width : 2 * width].mean(axis=(0, 1)) / 255)


def named(red: float, green: float, blue: float) -> str:
    """Return the name of a colour."""
    hue, saturation, _ = colorsys.rgb_to_hsv(red, green, blue)
    return 'grey' if saturation < 0.25 else COLOURS[round(hue * 6) % 6]


# -- the program ----------------------------------------------------------------------------------


async def ask(robots: Sequence[str], name: str, goal: str) -> int:
    """Run a team mission for a goal and return the exit code."""
    async with SwarmClient.connect(robots) as swarm:
        run = await swarm.run_mission(name, 'team', {'goal': goal})
    print(run.mission.result if run.completed and run.mission else run.reason)
    return 0 if run.completed else 1


def main(arguments: Sequence[str] | None = None) -> int:
    """Give a team its goal, wait for the result and return the exit code."""
    parser = argparse.ArgumentParser(description='a team of agents')
    parser.add_argument('robots', nargs='+', help='robots to ask; the next one when one is gone')
    parser.add_argument('goal', help='what to do')
    parser.add_argument(
        '--mission', default='team', help='name of the mission; each name runs only once'
    )
    given = parser.parse_args(arguments)
    return asyncio.run(ask(given.robots, given.mission, given.goal))


if __name__ == '__main__':
    raise SystemExit(main())
