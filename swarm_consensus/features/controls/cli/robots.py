"""Show what the robots do, take one out of service, or send it to charge or to a location."""

from __future__ import annotations

import argparse
import sys
from typing import Any

from swarm_consensus.core.cli.arguments import place_or_name
from swarm_consensus.core.cli.asking import add_robot_arguments, ask, exit_code
from swarm_consensus.core.cli.printing import escaped

GROUP = 'operate'
_DONE = {
    'out-of-service': '{} takes no more tasks, and will park; `swarm robots` shows when it has.',
    'in-service': '{} is in service.',
    'charge': '{} will charge after its work.',
    'go': '{} will go there after its work, and stay until it is put in service.',
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add = parser.add_argument
    add('action', nargs='?', default='list', choices=('list', *_DONE))
    add('name', nargs='?', default='', help='the robot that gets the order')
    add('place', nargs='?', type=place_or_name, default='', help='go: a location, or x,y in metres')
    add('--hand-back', action='store_true', help='give up the task at once, unless it has a load')
    add('--why', default='', help='out-of-service, go: reason to show')
    add_robot_arguments(parser, timeout=5.0)


def _misuse(arguments: argparse.Namespace) -> str:
    if bool(arguments.name) != (arguments.action != 'list'):
        return 'give a robot after every action but list'
    if bool(arguments.place) != (arguments.action == 'go'):
        return 'give a place with go, and only there'
    return ''


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if problem := _misuse(arguments):
        print(problem, file=sys.stderr)
        return 2
    if arguments.action == 'list':
        return ask(arguments, lambda client: _list(client.controls, arguments.timeout))
    done = _DONE[arguments.action].format(arguments.name)
    return ask(arguments, lambda client: _order(client.controls, arguments), done=done)


async def _list(controls: Any, timeout_s: float) -> int:
    found = await controls.list(timeout=timeout_s)
    for each in found.robots:
        reason = f': {each.reason}' if each.reason else ''
        print(escaped(f'{each.robot:<12} {each.text}{reason}'))
    if found.status.answered and not found.robots:
        print('No robot has a worker.')
    return exit_code(found)


async def _order(controls: Any, arguments: argparse.Namespace) -> int:
    robot = arguments.name
    options = {'hand_back': arguments.hand_back, 'timeout': arguments.timeout}
    if arguments.action == 'in-service':
        return exit_code(await controls.in_service(robot, timeout=arguments.timeout))
    if arguments.action == 'charge':
        return exit_code(await controls.charge(robot, **options))
    if arguments.action == 'go':
        return exit_code(await controls.go_to(robot, arguments.place, why=arguments.why, **options))
    return exit_code(await controls.out_of_service(robot, why=arguments.why, **options))
