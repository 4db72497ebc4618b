"""Show what the robots do, take one out of service, or send it to charge or to a location."""

from __future__ import annotations

import argparse
import sys
from typing import Any

from swarm_consensus.core.cli.actions import VerbActions
from swarm_consensus.core.cli.arguments import Parser, place_or_name
from swarm_consensus.core.cli.asking import ask, exit_code
from swarm_consensus.core.cli.printing import escaped

GROUP = 'operate'
MANUAL = 'controls.md#one-robot'
_ACTIONS = {
    'list': 'Show what the robots do.',
    'out-of-service': 'Make a robot take no more tasks, and park.',
    'in-service': 'Let a robot take tasks again.',
    'charge': 'Send a robot to charge after its work.',
    'go': 'Send a robot to a place, where it stays until it is put in service.',
}
_DONE = {
    'out-of-service': '{} takes no more tasks, and will park; `swarm robots` shows when it has.',
    'in-service': '{} is in service.',
    'charge': '{} will charge after its work.',
    'go': '{} will go there after its work, and stay until it is put in service.',
}


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add = VerbActions(parser, _ACTIONS, timeout=5.0).add_argument
    orders = _ACTIONS.keys() - {'list'}
    add('name', required_by=orders, default='', metavar='ROBOT', help='the robot to order')
    add(
        'place',
        required_by=['go'],
        type=place_or_name,
        default='',
        help='a location, or x,y in metres',
    )
    add(
        '--hand-back',
        used_by=orders - {'in-service'},
        action='store_true',
        help='give up the task at once, unless it has a load',
    )
    add('--why', used_by=['out-of-service', 'go'], default='', help='reason to show')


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
        outcome = await controls.go_to(robot, arguments.place, why=arguments.why, **options)
    else:
        outcome = await controls.out_of_service(robot, why=arguments.why, **options)
    if outcome.status.answered and outcome.reason:
        print(escaped(f'warning: {outcome.reason}'), file=sys.stderr)
    return exit_code(outcome)
