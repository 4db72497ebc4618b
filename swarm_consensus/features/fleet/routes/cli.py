"""Show the robots' routes, close and reopen areas, clear a lost robot, or drive one by hand."""

from __future__ import annotations

import argparse
import math
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.arguments import Parser, metres
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteState

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.client import AsyncioRouteMethods
    from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods

GROUP = 'operate'
MANUAL = 'routes.md#see-who-waits'
_DEFAULT_RADIUS_M = 1.0
_DONE = {
    'reopen': 'Reopened {}.',
    'clear': 'The floor of {} is free.',
    'manual': '{} can be driven by hand.',
    'auto': '{} drives on routes again.',
}


def _place(text: str) -> str | tuple[float, ...]:
    return tuple(map(metres, text.split(','))) if ',' in text else text


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add_action = add_robot_actions(parser, timeout=5.0, default='list')
    parser.set_defaults(name='')
    add_action('list', 'Show the routes, the waiting robots and the closed areas.')
    close = add_action('close', 'Close an area to new routes.')
    reopen = add_action('reopen', 'Reopen a closed area.')
    clear = add_action('clear', 'Free the floor that a lost robot holds.')
    manual = add_action('manual', 'Let a person drive a robot.')
    auto = add_action('auto', 'Let a robot drive on routes again.')
    for action in (close, reopen):
        action.add_argument('name', metavar='NAME', help='the area')
    for action in (clear, manual, auto):
        action.add_argument('name', metavar='ROBOT', help='the robot')
    close.add_argument(
        '--at', required=True, type=_place, help='a location, or the corners x,y,x,y in metres'
    )
    close.add_argument(
        '--radius', type=metres, help='from the location to each side (default: 1 m)'
    )
    close.add_argument('--why', default='', help='reason to record')
    clear.add_argument('--yes', action='store_true', help='confirm that the robot is removed')


def route_row(route: RouteState) -> str:
    """Format a route as one line."""
    points = list(zip(route.x, route.y, strict=True))
    steps_m = list(map(math.dist, points, points[1:]))
    held_m = sum(steps_m[: route.held])
    parts = [f'holds {held_m:.1f} of {sum(steps_m):.1f} m, ending {route.place}']
    if route.goal >= 0:
        parts.append('goal ({:.1f}, {:.1f})'.format(*points[route.goal]))
    if route.waits_for:
        overlap = f'overlaps {", ".join(route.waits_for)}'
        parts.append(overlap if route.state == 'conflict' else route.waiting)
    state = f'{route.state} {route.seconds:.0f} s' if route.seconds > 0 else route.state
    return _row(route.robot, state, '; '.join(parts))


def area_row(area: ClosedArea) -> str:
    """Format a closed area as one line."""
    corners = '({:.1f}, {:.1f}) to ({:.1f}, {:.1f})'.format(*area.corners)
    state = 'blocked edge' if area.edge else 'closed'
    return _row(area.name, state, f'{corners}; {area.why}' if area.why else corners)


def _row(name: str, state: str, details: str) -> str:
    return f'{name:<12} {state:<14} {details}'


def _misuse(arguments: argparse.Namespace) -> str:
    """Return why the arguments contradict each other, or ''."""
    has_radius = arguments.action == 'close' and arguments.radius is not None
    if has_radius and not isinstance(arguments.at, str):
        return '--radius needs --at with a location'
    return ''


def _confirm_clear(robot: str) -> str:
    """Ask the operator whether a robot is gone. Return why it must not be cleared, or ''."""
    if not sys.stdin.isatty():
        return 'there is no terminal to ask on: check that the robot is gone, then add --yes'
    print(escaped(f'Other robots will drive on the floor that {robot} holds.'))
    print('Have you seen that it is no longer there? Type yes: ', end='', flush=True)
    if sys.stdin.readline().strip().lower() != 'yes':
        return 'nothing was changed'
    return ''


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    problem = _misuse(arguments)
    if not problem and arguments.action == 'clear' and not arguments.yes:
        problem = _confirm_clear(arguments.name)
    if problem:
        print(problem, file=sys.stderr)
        return 2
    done = _DONE.get(arguments.action, '').format(arguments.name)
    return ask(arguments, lambda client: _run_action(arguments, client.routes, client), done=done)


async def _run_action(
    arguments: argparse.Namespace, routes: AsyncioRouteMethods, keys: AsyncioKeyValueMethods
) -> int:
    name = arguments.name
    timeout_s = arguments.timeout
    if arguments.action == 'list':
        return await _list(routes, timeout_s)
    if arguments.action == 'close':
        radius_m = _DEFAULT_RADIUS_M if arguments.radius is None else arguments.radius
        outcome = await routes.close(
            name, arguments.at, radius=radius_m, why=arguments.why, timeout=timeout_s
        )
        if outcome.done:
            print('Closed to new routes; floor that is already held stays in use.')
    elif arguments.action == 'reopen':
        outcome = await routes.reopen(name, timeout=timeout_s)
    elif arguments.action == 'clear':
        outcome = await routes.clear(name, timeout=timeout_s)
        if outcome.done:
            return await _free_chargers(keys, name, timeout_s)
    else:
        outcome = await routes.set_manual(name, arguments.action == 'manual', timeout=timeout_s)
    return _exit_code(outcome.status, outcome.reason)


async def _list(routes: AsyncioRouteMethods, timeout_s: float) -> int:
    found = await routes.list(timeout=timeout_s)
    if not found.has_content:
        return _exit_code(found.status, found.reason)
    located = {each.robot for each in found.routes if each.state != 'lost'}
    unlocated_rows = [
        _row(robot, 'manual', 'position unknown; all robots wait')
        for robot in found.manual
        if robot not in located
    ]
    for row in (*map(route_row, found.routes), *unlocated_rows, *map(area_row, found.areas)):
        print(escaped(row))
    if found.status is Status.DECIDED and not found.routes:
        print('No robot holds floor.')
    return _exit_code(found.status, found.reason)


async def _free_chargers(keys: AsyncioKeyValueMethods, robot: str, timeout_s: float) -> int:
    found = await keys.range(HOLDERS, timeout=timeout_s)
    status = found.status
    reason = found.reason
    for item in found.items if found else ():
        if item.value != robot.encode():
            continue
        change = await keys.delete(item.key, expected_index=item.modified_index, timeout=timeout_s)
        if change.done:
            print(escaped(f'Freed {item.key.removeprefix(HOLDERS)}.'))
        else:
            status = change.status
            reason = change.reason
    hint = f'the floor is free, but a charger may not be (`swarm kv list {HOLDERS}`)'
    return _exit_code(status, f'{hint}: {reason}')


def _exit_code(status: Status, reason: str) -> int:
    """Return the exit code of a status, and print the reason of a failure."""
    if status is Status.DECIDED:
        return 0
    print(escaped(f'{status.name}: {reason}'), file=sys.stderr)
    return 1
