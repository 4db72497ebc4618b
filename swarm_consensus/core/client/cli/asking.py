"""Shared code of the verbs that query a robot: robot selection, timeout and errors."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable
import os
import sys
from typing import Any

from swarm_consensus.core.base.garbage import paused_garbage_collector
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.client.cli.silence import silence_hint


class _StoreSwarmFile(argparse.Action):
    """Stores a positional argument as the value of --swarm-file."""

    def __call__(self, parser: Any, namespace: Any, values: Any, option_string: Any = None) -> None:
        if values is not None:
            namespace.swarm_file = values


def add_swarm_argument(parser: argparse.ArgumentParser) -> None:
    """Declare `--swarm`, which selects one of several swarms in a domain."""
    parser.add_argument(
        '--swarm', default='', help='name of the swarm (default: the first one discovered)'
    )


def add_file_arguments(parser: argparse.ArgumentParser, *, positional: bool = False) -> None:
    """
    Let a verb take the swarm.yaml, which `main` then uses to reach the robots.

    `run` finds the `Swarm` in `arguments.described`, or None. `arguments.domains` are the domains
    in which robots may be: that of the environment, then that of a robot's own graph.
    `run` is called once a new station is up, unless the verb sets `waits_for_station` to False.

    :param positional: also accept the file without a flag.
    """
    text = (
        'path of the swarm.yaml; sets the domain and the middleware, and uses a station if needed'
    )
    parser.set_defaults(described=None, domains=(None,))
    parser.add_argument('--swarm-file', type=file_name, metavar='FILE', help=text)
    if positional:
        parser.add_argument(
            'file',
            action=_StoreSwarmFile,
            type=file_name,
            nargs='?',
            metavar='FILE',
            help='the same as --swarm-file',
        )
    parser.add_argument(
        '--as',
        dest='station',
        default='',
        metavar='NAME',
        help="name of the station's key, if this machine has several",
    )


def add_robot_arguments(
    parser: argparse.ArgumentParser, timeout: float, *, positional_file: bool = False
) -> None:
    """
    Add the arguments that select the robot to query.

    :param timeout: default of --timeout, s.
    :param positional_file: see `add_file_arguments`.
    """
    add_file_arguments(parser, positional=positional_file)
    parser.add_argument(
        '--robot',
        help='robot to ask (default: $SWARM_ROBOT, else one on this host, else any that answers)',
    )
    parser.add_argument('--namespace', help="the robot's namespace, if it differs from its name")
    parser.add_argument(
        '--timeout',
        type=seconds,
        default=parser.argument_default or timeout,
        help=f'timeout in seconds (default: {timeout})',
    )


def add_robot_actions(
    parser: argparse.ArgumentParser, timeout: float, *, default: str = ''
) -> Callable[[str, str], argparse.ArgumentParser]:
    """
    Add subcommands that address a robot; the chosen one is in `arguments.action`.

    :param timeout: as in `add_robot_arguments`.
    :param default: the action if the command line has none; '' requires one.
    :returns: a function that adds one subcommand, given its name and help text.
    """
    actions = parser.add_subparsers(
        title='actions', dest='action', metavar='<action>', required=not default
    )
    if default:
        add_robot_arguments(parser, timeout)
        parser.set_defaults(action=default)
        parser.epilog = f'The default is {default}. Each action has its own --help.'

    def add_action(name: str, text: str) -> argparse.ArgumentParser:
        subparser = actions.add_parser(name, help=text, description=text)
        # A default of the subparser would replace an option that is given before the action.
        subparser.argument_default = argparse.SUPPRESS if default else None
        add_robot_arguments(subparser, timeout)
        subparser.argument_default = None
        return subparser

    return add_action


def use_robot(arguments: argparse.Namespace, robot: str) -> None:
    """Ask this robot, in the namespace that the swarm.yaml gives it."""
    listed = arguments.described.robots if arguments.described else ()
    arguments.robot = robot
    arguments.namespace = next((entry.namespace for entry in listed if entry.name == robot), None)


def choose_robot(arguments: argparse.Namespace) -> bool:
    """
    Set the robot to ask unless the user has named one, and return whether it was chosen here.

    :raises RobotNotFoundError: no robot answers.
    """
    if arguments.robot:
        return False
    if not arguments.namespace and (named := os.environ.get('SWARM_ROBOT')):
        use_robot(arguments, named)
        return True
    is_chosen = not arguments.namespace
    listed = arguments.described.robots if arguments.described else ()
    names = {robot.namespace: robot.name for robot in listed}
    if is_chosen:
        from swarm_consensus.core.client.cli.any_robot import find_any_robot

        arguments.namespace = find_any_robot(names, arguments.timeout)
    arguments.robot = names.get(arguments.namespace, arguments.namespace.rpartition('/')[2])
    return is_chosen


def print_chosen_robot(robot: str) -> None:
    """Name the robot that a verb asks although the user has named none."""
    print(f'asking {robot}; --robot chooses another', file=sys.stderr)


def exit_code(answer: Any) -> int:
    """Return the exit code of an answer, and print the reason of a failure."""
    if answer.status.answered:
        return 0
    print(escaped(f'{answer.status.name}: {answer.reason}'), file=sys.stderr)
    return 1


def ask(
    arguments: argparse.Namespace,
    question: Callable[[Any], Awaitable[int]],
    *,
    done: str = '',
    names_robot: bool = False,
) -> int:
    """
    Run `question` against the robot and return its exit code, or 1 if it is unreachable.

    The domain and middleware come from the environment, as for any ROS program.

    :param question: takes a connected client, which has all methods of `AsyncioSwarmClient`.
    :param done: is printed after a success, but only to a terminal.
    :param names_robot: whether the answer depends on the robot, so that a chosen one is named.
    """
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` and `swarm stop` do not wait for them.
    with paused_garbage_collector():
        import asyncio

        from swarm_consensus.core.base.requester import user_at_host
        from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
        from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
        from swarm_consensus.core.loop.values.client_errors import (
            RobotNotFoundError,
            SwarmClientError,
        )

    async def connect_and_ask() -> int:
        async with AsyncioBaseClient(
            '' if arguments.namespace else arguments.robot,
            namespace=arguments.namespace or '',
            discovery_timeout=max(DISCOVERY_TIMEOUT_S, arguments.timeout),
            requester=user_at_host(),
        ) as client:
            return await question(client)

    try:
        if choose_robot(arguments) and names_robot:
            print_chosen_robot(arguments.robot)
        code = asyncio.run(connect_and_ask())
    except (SwarmClientError, ValueError) as error:
        print(error, file=sys.stderr)
        if isinstance(error, RobotNotFoundError):
            print(silence_hint(arguments.described), file=sys.stderr)
        return 1
    if done and code == 0 and sys.stdout.isatty():
        print(escaped(done))
    return code
