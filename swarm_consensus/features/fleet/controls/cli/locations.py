"""Print the locations as YAML, or add, move or remove one while the swarm runs."""

from __future__ import annotations

import argparse
from typing import Any

from swarm_consensus.core.client.cli.arguments import Parser, place_or_name
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask, exit_code, use_robot
from swarm_consensus.features.fleet.controls.locations_yaml import locations_yaml
from swarm_consensus.features.fleet.site.checks import heading_from

GROUP = 'operate'
MANUAL = 'controls.md#locations'
_DONE = {'add': 'Added', 'move': 'Moved', 'remove': 'Removed'}


def _heading(text: str) -> float:
    try:
        return heading_from(text, 'it')
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add_action = add_robot_actions(parser, timeout=5.0, default='list')
    add_action('list', 'Print the locations as YAML.')
    add = add_action('add', 'Add a location.')
    move = add_action('move', 'Move a location.')
    remove = add_action('remove', 'Remove a location.')
    for action in (add, move, remove):
        action.add_argument('name', metavar='NAME', help='the location')
    for action in (add, move):
        action.add_argument(
            'at',
            type=place_or_name,
            metavar='AT',
            help='x,y in metres, or the robot that stands there',
        )
        action.add_argument(
            '--heading', type=_heading, help='with x,y: the direction to face, such as 90deg'
        )
    for action in (move, remove):
        action.add_argument('--force', action='store_true', help='even if work uses it')


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if arguments.action == 'list':
        return ask(arguments, lambda client: _list(client, arguments.timeout))
    if arguments.action != 'remove' and isinstance(arguments.at, str):
        # Only that robot knows its pose.
        use_robot(arguments, arguments.at)
        arguments.at = None
    done = f'{_DONE[arguments.action]} the location {arguments.name}.'
    return ask(arguments, lambda client: _change(client.controls, arguments), done=done)


async def _list(client: Any, timeout_s: float) -> int:
    found = await client.site.locations(timeout=timeout_s)
    if not found.done:
        return exit_code(found)
    fleet = await client.controls.list(timeout=timeout_s)
    if fleet.status.answered:
        print(locations_yaml(found.locations, fleet.parking_locations), end='')
    return exit_code(fleet)


async def _change(controls: Any, arguments: argparse.Namespace) -> int:
    name = arguments.name
    if arguments.action == 'remove':
        return exit_code(
            await controls.remove_location(name, force=arguments.force, timeout=arguments.timeout)
        )
    options = {'at': arguments.at, 'heading': arguments.heading, 'timeout': arguments.timeout}
    if arguments.action == 'add':
        return exit_code(await controls.add_location(name, **options))
    return exit_code(await controls.move_location(name, force=arguments.force, **options))
