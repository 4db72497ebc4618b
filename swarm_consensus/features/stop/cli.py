"""Stop all robots and report which are at rest, or release the stop."""

from __future__ import annotations

import argparse
import asyncio
import os
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.cli.arguments import seconds
from swarm_consensus.core.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.client import FleetMotion, RobotMotion

FIND_S = 5.0
# Initial timeout for querying the active stops.
LOOK_S = 1.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        '--robot', nargs='+', help='robots to send the request to (default: all discovered robots)'
    )
    parser.add_argument(
        '--timeout', type=seconds, default=5.0, help='timeout in seconds (default: %(default)s)'
    )
    action = parser.add_mutually_exclusive_group()
    action.add_argument('--release', action='store_true', help='let the robots move again')
    action.add_argument(
        '--release-alone',
        action='store_true',
        help='release only the robot given by --robot, while it is cut off from the majority',
    )
    action.add_argument(
        '--look', action='store_true', help="only report the robots' motion, without stopping them"
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if arguments.release_alone and len(arguments.robot or ()) != 1:
        print('--release-alone is about one robot: name it by --robot', file=sys.stderr)
        return 2
    if not arguments.timeout > 0.0:
        print(f'--timeout is {arguments.timeout:g} s, must be greater than 0', file=sys.stderr)
        return 2
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.core.client.discovery import find_robots

    robots = arguments.robot or find_robots(max(FIND_S, arguments.timeout))
    if not robots:
        print('no robot is found; is ROS_DOMAIN_ID that of the robots?', file=sys.stderr)
        return 1
    release = arguments.release or arguments.release_alone
    return asyncio.run((_release if release else _stop)(robots, arguments))


async def _tell_all(robots: list[str], stop: bool, timeout: float) -> list[FleetMotion]:
    """
    Send the request to each robot directly, since the swarm may be partitioned.

    :param stop: False only queries the robots' motion.
    """
    from swarm_consensus.client import FleetMotion, SwarmClient, SwarmClientError

    async def tell(robot: str) -> FleetMotion:
        try:
            async with SwarmClient.connect(robot) as client:
                ask = client.fleet.stop if stop else client.fleet.motion
                return await ask(timeout=timeout)
        except (SwarmClientError, ValueError) as error:
            return FleetMotion(False, str(error))

    return await asyncio.gather(*map(tell, robots))


async def _stop(robots: list[str], arguments: argparse.Namespace) -> int:
    answers = await _tell_all(robots, not arguments.look, arguments.timeout)
    lines, all_at_rest = report(answers)
    print('\n'.join(map(escaped, lines)))
    for reason in sorted({answer.reason for answer in answers if answer.reason}):
        print(escaped(reason), file=sys.stderr)
    return 0 if all_at_rest else 1


def report(answers: list[FleetMotion]) -> tuple[list[str], bool]:
    """
    Return report lines for the robots and stops, and whether all robots are at rest.

    The answers are merged, since a robot missing from one may appear in another.
    """
    from swarm_consensus.features.stop.protocol.messages import HELD

    robots: dict[str, RobotMotion] = {}
    for answer in answers:
        for each in answer.robots:
            known = robots.get(each.robot)
            # In a swarm with an older release, only the held robot itself reports its hold.
            if known is None or known.motion is None or each.reason.startswith(HELD):
                robots[each.robot] = each
    lines = []
    at_rest = bool(robots)
    for robot in sorted(robots):
        motion, reason = robots[robot].motion, robots[robot].reason
        word = 'NOT HEARD' if motion is None else motion.name.lower().replace('_', ' ')
        at_rest = at_rest and word == 'at rest'
        lines.append(f'{robot:<16} {word}{f": {reason}" if reason else ""}')
    stops = sorted({stop for answer in answers for stop in answer.stops})
    lines.append(f'stops in force: {", ".join(stops) or "none"}')
    return lines, at_rest


async def _look(robots: list[str], timeout: float) -> list[FleetMotion]:
    """Query the active stops, retrying with a longer timeout if no robot answers."""
    end = time.monotonic() + timeout
    look = LOOK_S
    while True:
        answers = await _tell_all(robots, False, min(look, timeout))
        if any(not each.reason for each in answers) or time.monotonic() >= end:
            return answers
        look *= 2


async def _release(robots: list[str], arguments: argparse.Namespace) -> int:
    from swarm_consensus.client import Status, SwarmClient, SwarmClientError

    released: set[str] = set()
    failed: list[str] = []
    stops: list[str] = []
    if not arguments.release_alone:
        # Release stops by name, so that a stop issued in the meantime stays active.
        answers = await _look(robots, arguments.timeout)
        stops = sorted({stop for answer in answers for stop in answer.stops})
        if not stops:
            robots, failed = [], sorted({each.reason for each in answers if each.reason})
    guests: list[str] = []

    async def release(robot: str, alone: bool) -> None:
        try:
            async with SwarmClient.connect(robot) as client:
                answer = await client.fleet.release(stops, alone=alone, timeout=arguments.timeout)
                guest = answer.status is Status.REFUSED and (await client.status()).guest
        except (SwarmClientError, ValueError) as error:
            failed.append(str(error))
            return
        released.update(answer.stops)
        if guest and not alone:
            guests.append(robot)
        elif answer.status is not Status.DECIDED:
            failed.append(f'{robot}: {answer.status.name}: {answer.reason}')

    for robot in robots:
        await release(robot, arguments.release_alone)
    # Guests do not receive releases through the Raft log.
    stops = sorted(released)
    for robot in guests if stops else ():
        await release(robot, alone=True)
    print(escaped(f'released: {", ".join(sorted(released)) or "none"}'))
    for reason in failed:
        print(escaped(reason), file=sys.stderr)
    return 1 if failed else 0
