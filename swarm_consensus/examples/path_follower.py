"""
A driver for a robot without Nav2: it reports the pose, and drives along the held path.

    python -m swarm_consensus.examples.path_follower robot_1 --at 2.5 2 --goal 10.5 2.5

The base is simulated; replace `step` with your motors and localization.
"""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Sequence
import math
import sys

from swarm_consensus.client import HeldPath, RobotNotFoundError, RoutePhase, SwarmClient

Point = tuple[float, float]
SPEED_MPS = 0.5
PERIOD_S = 0.1


def step(at: Point, path: tuple[Point, ...]) -> Point:
    """Move for one period towards the second point; the path drops the points that were passed."""
    if not path:
        return at
    x, y = at
    to_x, to_y = path[1]
    share = min(1.0, SPEED_MPS * PERIOD_S / (math.dist(at, path[1]) or 1.0))
    return x + share * (to_x - x), y + share * (to_y - y)


async def drive(robot: str, at: Point, goal: Point) -> bool:
    """Drive to a goal, and return whether it was reached."""
    async with SwarmClient.connect(robot=robot) as swarm:
        held = HeldPath()

        async def watch() -> None:
            nonlocal held
            async for newest in swarm.routes.held_paths():
                text = newest.waiting or newest.reason
                if text not in ('', held.waiting, held.reason):
                    print(text, flush=True)
                held = newest

        await swarm.routes.set_goal(goal, speed=SPEED_MPS)
        async with asyncio.TaskGroup() as tasks:
            watcher = tasks.create_task(watch())
            while held.phase not in (RoutePhase.ARRIVED, RoutePhase.UNREACHABLE):
                at = step(at, held.points)
                await swarm.routes.report_pose(*at)
                await asyncio.sleep(PERIOD_S)
            watcher.cancel()
        x, y = at
        print(f'{held.phase.name.lower()} at ({x:.1f}, {y:.1f})', flush=True)
        return held.phase is RoutePhase.ARRIVED


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the example and return the exit code."""
    parser = argparse.ArgumentParser(description='drive a simulated base to a goal')
    parser.add_argument('robot')
    for flag in ('--at', '--goal'):
        parser.add_argument(flag, nargs=2, type=float, required=True, metavar=('X', 'Y'))
    options = parser.parse_args(arguments)
    try:
        arrived = asyncio.run(drive(options.robot, tuple(options.at), tuple(options.goal)))
    except (RobotNotFoundError, ValueError) as error:
        print(error, file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0 if arrived else 1


if __name__ == '__main__':
    sys.exit(main())
