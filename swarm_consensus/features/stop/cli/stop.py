"""
Stop all robots and report which are at rest, or release the stop.

The robots of this host get the stop first, on their stop sockets. Everything that is not needed for
that is imported afterwards.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable, Sequence
import os
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.base.garbage import paused_garbage_collector
from swarm_consensus.core.client.cli.arguments import seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.client.cli.silence import silence_hint
from swarm_consensus.features.stop.stop_socket import send_local_stops

if TYPE_CHECKING:
    from swarm_consensus.core.ros.patches.polling_future import PollingFuture
    from swarm_consensus.features.stop.client import Fleet, FleetMotion

GROUP = 'operate'
MANUAL = 'stop.md'

FIND_S = 5.0
# A station may have to start first.
FIND_WITH_FILE_S = 10.0
# Initial timeout for querying the active stops.
LOOK_S = 1.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    parser.set_defaults(waits_for_station=False)
    parser.add_argument(
        '--robot', nargs='+', help='robots to send the request to (default: all discovered robots)'
    )
    parser.add_argument(
        '--timeout', type=seconds, default=5.0, help='timeout in seconds (default: %(default)s)'
    )
    action = parser.add_mutually_exclusive_group()
    action.add_argument(
        '--release', action='store_true', help="end all stops, also other callers', and list them"
    )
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
    try:
        if arguments.release or arguments.release_alone:
            return _release(arguments)
        return _stop(arguments)
    except ValueError as error:
        print(escaped(str(error)), file=sys.stderr)
        return 1


def _listed_namespaces(arguments: argparse.Namespace) -> dict[str, str]:
    """Return the namespace of each robot in the swarm.yaml, if one is given."""
    robots = () if arguments.described is None else arguments.described.robots
    return {robot.name: robot.namespace for robot in robots}


def _named_namespaces(arguments: argparse.Namespace) -> list[str]:
    """Return the namespaces of --robot."""
    from swarm_consensus.core.client.given import namespace_of

    listed = _listed_namespaces(arguments)
    return [listed.get(name) or namespace_of(name) for name in arguments.robot or ()]


def _send_to_all(
    arguments: argparse.Namespace,
    domains: Sequence[int | None],
    question: Callable[[Fleet], PollingFuture[FleetMotion]],
) -> dict[str, FleetMotion]:
    """
    Send the request to each robot directly, since the swarm may be partitioned.

    :returns: the answers by namespace; none if no robot is found.
    """
    # Imported late, and with only the message types in use: a remote robot still awaits the stop.
    with paused_garbage_collector():
        from swarm_consensus.core.ros.patches import interface_imports

        interface_imports.import_types_on_use()
        interface_imports.import_type_support_alone()
        from swarm_consensus.features.stop.cli.all_robots import ask_all_robots
        from swarm_consensus.features.stop.client import FleetMotion

    domain, results = ask_all_robots(
        question,
        lambda answer: bool(answer.robots),
        domains=domains,
        named=_named_namespaces(arguments),
        expected=_listed_namespaces(arguments).values(),
        find_s=max(FIND_S if arguments.described is None else FIND_WITH_FILE_S, arguments.timeout),
    )
    if domain != domains[0]:
        print('the station reaches no robot; a robot on this host has answered', file=sys.stderr)
    if not results:
        print(f'no robot is found; {silence_hint(arguments.described)}', file=sys.stderr)
    return {
        namespace: each if isinstance(each, FleetMotion) else FleetMotion(False, str(each))
        for namespace, each in results.items()
    }


def _send_stop(arguments: argparse.Namespace) -> dict[str, FleetMotion]:
    """Stop the robots of this host at once, then all by their service; return the answers."""
    # With one id on all paths, a robot stops once. The mark is that of the client's own ids.
    request_id = f'~{os.urandom(16).hex()}'
    local = send_local_stops(arguments.domains[-1], _named_namespaces(arguments), request_id)
    answers: dict[str, FleetMotion] = {}
    try:
        from swarm_consensus.features.stop.protocol.messages import PERSON

        # A robot on this host is also asked on its own graph, in case the station fails.
        answers = _send_to_all(
            arguments,
            arguments.domains,
            lambda fleet: fleet.stop(
                timeout=arguments.timeout, request_id=request_id, owner=PERSON
            ),
        )
    finally:
        # Also after an error or Ctrl-C, the user must learn that a stop may be active.
        if local and not any(answer.robots for answer in answers.values()):
            names = ', '.join(local)
            print(f'the stop was sent to {names} on this host, but not confirmed', file=sys.stderr)
    return answers


def _query_motion(
    arguments: argparse.Namespace, domains: Sequence[int | None], timeout_s: float
) -> dict[str, FleetMotion]:
    return _send_to_all(arguments, domains, lambda fleet: fleet.motion(timeout=timeout_s))


def _stop(arguments: argparse.Namespace) -> int:
    if arguments.look:
        found = _query_motion(arguments, arguments.domains, arguments.timeout)
    else:
        found = _send_stop(arguments)
    answers = list(found.values())
    if not answers and arguments.described is None:
        return 1
    # Without any answer, the file tells which robots are not heard.
    unanswered = () if any(answer.robots for answer in answers) else _listed_namespaces(arguments)
    lines, all_at_rest = report(answers, unanswered)
    print('\n'.join(map(escaped, lines)), flush=True)
    for reason in sorted({answer.reason for answer in answers if answer.reason}):
        print(escaped(reason), file=sys.stderr)
    return 0 if all_at_rest else 1


def report(answers: list[FleetMotion], unheard: Iterable[str] = ()) -> tuple[list[str], bool]:
    """
    Return report lines for the robots and stops, and whether all robots are at rest.

    The answers are merged, since a robot missing from one may appear in another.

    :param unheard: further robots to list.
    """
    from swarm_consensus.features.stop.protocol.messages import HELD, Motion, RobotMotion

    robots = {robot: RobotMotion(robot, None, '') for robot in unheard}
    for answer in answers:
        for each in answer.robots:
            known = robots.get(each.robot)
            # A hold that has just begun may be known only to the held robot.
            if known is None or known.motion is None or each.reason.startswith(HELD):
                robots[each.robot] = each
    lines = []
    at_rest = bool(robots)
    for robot in sorted(robots):
        motion = robots[robot].motion
        reason = robots[robot].reason
        word = 'NOT HEARD' if motion is None else motion.name.lower().replace('_', ' ')
        at_rest = at_rest and motion is Motion.AT_REST
        lines.append(f'{robot:<16} {word}{f": {reason}" if reason else ""}')
    stops = sorted({stop for each in answers for stop in (*each.stops, *each.other_stops)})
    none = 'none' if any(answer.robots for answer in answers) else 'unknown'
    lines.append(f'stops in force: {", ".join(stops) or none}')
    return lines, at_rest


def _query_stops(arguments: argparse.Namespace) -> dict[str, FleetMotion]:
    """Query the active stops, retrying with a longer timeout if no robot answers."""
    end = time.monotonic() + arguments.timeout
    look = LOOK_S
    while True:
        answers = _query_motion(arguments, arguments.domains[:1], min(look, arguments.timeout))
        if any(not each.reason for each in answers.values()) or time.monotonic() >= end:
            return answers
        look *= 2


def _release(arguments: argparse.Namespace) -> int:
    import asyncio

    if arguments.release_alone:
        return asyncio.run(_release_at(_named_namespaces(arguments), [], [], arguments))
    # Release stops by name, so that a stop issued in the meantime stays active.
    answers = _query_stops(arguments)
    if not answers:
        return 1
    stops = sorted({stop for answer in answers.values() for stop in answer.stops})
    failed = [] if stops else sorted({each.reason for each in answers.values() if each.reason})
    robots = (_named_namespaces(arguments) or list(answers)) if stops else []
    return asyncio.run(_release_at(robots, stops, failed, arguments))


async def _release_at(
    robots: list[str], stops: list[str], failed: list[str], arguments: argparse.Namespace
) -> int:
    """
    Release stops at each robot in turn, and print the result.

    :param failed: the errors so far.
    """
    from swarm_consensus.core.base.requester import user_at_host
    from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
    from swarm_consensus.core.client.attributes import methods_of
    from swarm_consensus.core.decide.values.types import Status
    from swarm_consensus.core.loop.values.client_errors import SwarmClientError
    from swarm_consensus.features.stop.client import AsyncioFleet

    released: set[str] = set()
    guests: list[str] = []

    async def release(robot: str, alone: bool) -> None:
        try:
            async with AsyncioBaseClient(robot, requester=user_at_host()) as client:
                fleet = methods_of(client, AsyncioFleet)
                answer = await fleet.release(
                    stops, all=True, alone=alone, timeout=arguments.timeout
                )
                guest = answer.status is Status.REFUSED and (await client.status()).guest
        except (SwarmClientError, ValueError) as error:
            failed.append(str(error))
            return
        released.update(answer.stops)
        if guest and not alone:
            guests.append(robot)
        elif answer.status is not Status.DECIDED:
            failed.append(f'{robot.lstrip("/")}: {answer.status.name}: {answer.reason}')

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
