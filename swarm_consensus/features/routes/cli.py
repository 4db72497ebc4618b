"""Show the robots' routes, close and reopen areas, clear a lost robot, or drive one by hand."""

from __future__ import annotations

import argparse
import math
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.cli.arguments import metres
from swarm_consensus.core.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.cli.printing import escaped
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.routes.listing import ClosedArea, RouteState
from swarm_consensus.features.tasks.protocol.execution.charger_board import HOLDERS

if TYPE_CHECKING:
    from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods
    from swarm_consensus.features.routes.client import AsyncioRouteMethods

GROUP = 'operate'
ACTIONS = 'list', 'close', 'reopen', 'clear', 'manual', 'auto'


def _place(text: str) -> str | tuple[float, ...]:
    return tuple(map(metres, text.split(','))) if ',' in text else text


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add = parser.add_argument
    add('action', nargs='?', default='list', choices=ACTIONS)
    add(
        'name',
        nargs='?',
        default='',
        help='the area (close, reopen) or robot (clear, manual, auto)',
    )
    add('--at', type=_place, default='', help='close: a location, or the corners x,y,x,y in metres')
    add('--radius', type=metres, help='close: from the location to each side (default: 1 m)')
    add('--why', default='', help='close: reason to record')
    add('--yes', action='store_true', help='clear: confirm that the robot has been removed')
    add_robot_arguments(parser, timeout=5.0)


def route_row(route: RouteState) -> str:
    """Format a route as one line."""
    points = list(zip(route.x, route.y, strict=True))
    steps = list(map(math.dist, points, points[1:]))
    parts = [f'holds {sum(steps[: route.held]):.1f} of {sum(steps):.1f} m, ending {route.place}']
    if route.goal >= 0:
        parts.append('goal ({:.1f}, {:.1f})'.format(*points[route.goal]))
    if route.waits_for:
        overlap = f'overlaps {", ".join(route.waits_for)}'
        parts.append(overlap if route.state == 'conflict' else route.waiting)
    state = route.state + f' {route.seconds:.0f} s' * (route.seconds > 0)
    return f'{route.robot:<12} {state:<14} {"; ".join(parts)}'


def area_row(area: ClosedArea) -> str:
    """Format a closed area as one line."""
    corners = '({:.1f}, {:.1f}) to ({:.1f}, {:.1f})'.format(*area.corners)
    state = 'blocked edge' if area.edge else 'closed'
    return f'{area.name:<12} {state:<14} {corners}' + (area.why and f'; {area.why}')


def _misuse(arguments: argparse.Namespace) -> str:
    action = arguments.action
    if bool(arguments.name) == (action == 'list'):
        return 'give a name after close, reopen, clear, manual or auto, and only there'
    if bool(arguments.at) != (action == 'close'):
        return 'give --at with close, and only there'
    if arguments.radius is not None and not (arguments.at and isinstance(arguments.at, str)):
        return '--radius needs --at with a location'
    if action == 'clear' and not arguments.yes:
        if not sys.stdin.isatty():
            return 'there is no terminal to ask on: check that the robot is gone, then add --yes'
        print(escaped(f'Other robots will drive on the floor that {arguments.name} holds.'))
        print('Have you seen that it is no longer there? Type yes: ', end='', flush=True)
        if sys.stdin.readline().strip().lower() != 'yes':
            return 'nothing was changed'
    return ''


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if problem := _misuse(arguments):
        print(problem, file=sys.stderr)
        return 2
    return ask(arguments, lambda client: _ask(arguments, client.routes, client))


async def _ask(
    arguments: argparse.Namespace, routes: AsyncioRouteMethods, keys: AsyncioKeyValueMethods
) -> int:
    name, timeout = arguments.name, arguments.timeout
    if arguments.action == 'list':
        found = await routes.list(timeout=timeout)
        located = {each.robot for each in found.routes if each.state != 'lost'}
        unknown = [
            f'{robot:<12} {"manual":<14} position unknown; all robots wait'
            for robot in found.manual
            if robot not in located
        ]
        for row in (*map(route_row, found.routes), *unknown, *map(area_row, found.areas)):
            print(escaped(row))
        if found.status is Status.DECIDED and not found.routes:
            print('No robot holds floor.')
        return _exit_code(found.status, found.reason)
    if arguments.action == 'close':
        radius = 1.0 if arguments.radius is None else arguments.radius
        at, why = arguments.at, arguments.why
        outcome = await routes.close(name, at, radius=radius, why=why, timeout=timeout)
        if outcome.done:
            print('Closed to new routes; floor that is already held stays in use.')
    elif arguments.action in ('manual', 'auto'):
        outcome = await routes.set_manual(name, arguments.action == 'manual', timeout=timeout)
    else:
        change = routes.reopen if arguments.action == 'reopen' else routes.clear
        outcome = await change(name, timeout=timeout)
        if outcome.done and arguments.action == 'clear':
            return await _free_chargers(keys, name, timeout)
    return _exit_code(outcome.status, outcome.reason)


async def _free_chargers(keys: AsyncioKeyValueMethods, robot: str, timeout: float) -> int:
    found = await keys.range(HOLDERS, timeout=timeout)
    status, reason = found.status, found.reason
    for item in (each for each in found.items if each.value == robot.encode()):
        change = await keys.delete(item.key, expected_index=item.modified_index, timeout=timeout)
        if change.done:
            print(escaped(f'Freed {item.key.removeprefix(HOLDERS)}.'))
        else:
            status, reason = change.status, change.reason
    hint = f'the floor is free, but a charger may not be (`swarm kv list {HOLDERS}`)'
    return _exit_code(status, f'{hint}: {reason}')


def _exit_code(status: Status, reason: str) -> int:
    if status is not Status.DECIDED:
        print(escaped(f'{status.name}: {reason}'), file=sys.stderr)
    return int(status is not Status.DECIDED)
