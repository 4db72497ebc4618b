"""Show what the robots do, take one out of service, or send it to charge or to a location."""

from __future__ import annotations

import argparse
import sys
from typing import Any

from swarm_consensus.core.client.cli.arguments import Parser, place_or_name
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped

GROUP = 'operate'
MANUAL = 'controls.md#one-robot'
_DONE = {
    'out-of-service': '{} takes no more tasks, and will park; `swarm robots` shows when it has.',
    'in-service': '{} is in service.',
    'charge': '{} will charge after its work.',
    'go': '{} will go there after its work, and stay until it is put in service.',
}


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add_action = add_robot_actions(parser, timeout=5.0, default='list')
    add_action('list', 'Show what the robots do.')
    out_of_service = add_action('out-of-service', 'Make a robot take no more tasks, and park.')
    in_service = add_action('in-service', 'Let a robot take tasks again.')
    charge = add_action('charge', 'Send a robot to charge after its work.')
    go = add_action('go', 'Send a robot to a place, where it stays until it is put in service.')
    for action in (out_of_service, in_service, charge, go):
        action.add_argument('name', metavar='ROBOT', help='the robot to order')
    go.add_argument(
        'place', type=place_or_name, metavar='PLACE', help='a location, or x,y in metres'
    )
    for action in (out_of_service, charge, go):
        action.add_argument(
            '--hand-back',
            action='store_true',
            help='give up the task at once, unless it has a load',
        )
    for action in (out_of_service, go):
        action.add_argument('--why', default='', help='reason to show')


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if arguments.action == 'list':
        return ask(arguments, lambda client: _list(client.controls, arguments.timeout))
    done = _DONE[arguments.action].format(arguments.name)
    return ask(arguments, lambda client: _order(client.controls, arguments), done=done)


async def _list(controls: Any, timeout_s: float) -> int:
    found = await controls.list(timeout=timeout_s)
    if not found.has_content:
        return exit_code(found)
    for each in found.robots:
        reason = f': {each.reason}' if each.reason else ''
        print(escaped(f'{each.robot:<12} {each.text}{reason}'))
    if found.status.answered and not found.robots:
        print('No robot has a worker.')
    return exit_code(found)


async def _order(controls: Any, arguments: argparse.Namespace) -> int:
    robot = arguments.name
    if arguments.action == 'in-service':
        return exit_code(await controls.in_service(robot, timeout=arguments.timeout))
    options = {'hand_back': arguments.hand_back, 'timeout': arguments.timeout}
    if arguments.action == 'charge':
        return exit_code(await controls.charge(robot, **options))
    if arguments.action == 'go':
        outcome = await controls.go_to(robot, arguments.place, why=arguments.why, **options)
    else:
        outcome = await controls.out_of_service(robot, why=arguments.why, **options)
    if outcome.status.answered and outcome.reason:
        print(escaped(f'warning: {outcome.reason}'), file=sys.stderr)
    return exit_code(outcome)
