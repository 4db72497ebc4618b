"""Add, cancel and list the tasks of the swarm."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import partial
import json
import math
import sys
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.units import MINUTE_S
from swarm_consensus.core.client.cli.arguments import (
    date_time,
    metres,
    place_or_name,
    quantity,
    seconds,
)
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.fleet.tasks.client.explanations import (
    TaskTexts,
    if_available,
    obstacle,
)
from swarm_consensus.features.fleet.tasks.client.places import is_object_id, itinerary_text
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    DROPOFF,
    PICKUP,
    Itinerary,
    LoadResolution,
)
from swarm_consensus.features.fleet.tasks.time_limits import ABSOLUTE_LIMITS

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.tasks.client.methods import AsyncioTasks
    from swarm_consensus.features.fleet.tasks.client.state import TaskState

MANUAL = 'tasks.md'
# Exit codes, besides 0 for success.
_EXIT_FAILED = 1
_EXIT_MISUSE = 2
_EXIT_NOT_DONE = 3
_EXIT_END_UNKNOWN = 4

_DATES_PAGE = 200
_STEPS = (PICKUP, DROPOFF)
_LIMITS = {'--opens': 'earliest start', '--closes': 'latest start', '--deadline': 'latest end'}
_DONE = {
    'add': 'Added the task {}.',
    'cancel': 'Cancelled {}. If a robot has its load, it ends with `swarm tasks resolve`.',
    'confirm': 'Confirmed the step of {}.',
    'resolve': 'Recorded where the load of {} is.',
}
_LOADS = {
    'at-pickup': LoadResolution.AT_PICKUP,
    'at': LoadResolution.AT_PLACE,
    'on-robot': LoadResolution.ON_ROBOT,
    'delivered': LoadResolution.DELIVERED,
    'give-up': LoadResolution.GIVE_UP,
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    action = add_robot_actions(parser, timeout=5.0)
    add = action('add', 'Add a task at a place or at an object, or a transport.')
    cancel = action('cancel', 'Cancel a task; its assigned robots stop first.')
    confirm = action('confirm', 'Confirm the pickup or the drop-off at which a transport waits.')
    resolve = action('resolve', 'Report where the load of a waiting transport is.')
    listing = action('list', 'Print tasks by name, with why each waits or went to its robot.')
    add.add_argument('task', help='name of the task')
    add.add_argument('x', type=metres, nargs='?', help='coordinate in metres')
    add.add_argument('y', type=metres, nargs='?', help='coordinate in metres')
    add.add_argument('z', type=metres, nargs='?', default=0.0, help='coordinate in metres')
    add.add_argument(
        '--at',
        metavar='PLACE',
        default='',
        help='instead of x and y: a location, or the id of a map object such as object_17, which '
        'the task follows',
    )
    for flag, name, text in (('--from', 'pickup', 'picks up'), ('--to', 'to', 'delivers')):
        add.add_argument(
            flag,
            dest=name,
            metavar='PLACE',
            type=place_or_name,
            default='',
            help=f'where a transport {text} its load: a location, or x,y in metres',
        )
    add.add_argument('--work', type=float, default=0.0, help='amount of work at each place')
    add.add_argument(
        '--worth', type=float, default=1.0, help='value of completing the task (default: 1)'
    )
    add.add_argument('--priority', type=int, default=0, help='0 to 9; higher goes first')
    add.add_argument('--payload', type=quantity('kg'), default=0.0, help='payload in kg')
    add.add_argument(
        '--capability', action='append', default=[], help='required capability; may be repeated'
    )
    add.add_argument('--robots', type=int, default=1, help='number of robots required (default: 1)')
    for flag, limit in _LIMITS.items():
        forms = add.add_mutually_exclusive_group()
        forms.add_argument(
            f'{flag}-in', type=seconds, default=0.0, help=f'{limit}, in seconds from now'
        )
        forms.add_argument(
            f'{flag}-at',
            type=date_time,
            metavar='TIME',
            help=f'{limit}, such as 2026-01-05T06:00 (local time)',
        )
    add.add_argument(
        '--group', default='', help='group whose tasks run in the order given by --order'
    )
    add.add_argument('--order', type=int, default=0, help='position of the task within its group')
    add.add_argument('--by', default='', metavar='ROBOT', help='the only robot that may do it')
    add.add_argument(
        '--confirm',
        action='append',
        default=[],
        choices=_STEPS,
        help='wait at this step until a person confirms it; may be repeated',
    )
    add.add_argument(
        '--confirm-timeout', type=seconds, default=0.0, help='a longer wait is a finding'
    )
    add.add_argument('--data', default='', help='additional data for the assigned robot')
    add.add_argument(
        '--attempts', type=int, default=3, help='maximum number of failed attempts (default: 3)'
    )
    add.add_argument(
        '--wait',
        action='store_true',
        help='wait for the end; exit code 0 if the task is done, 3 if it has ended otherwise, 4 if '
        'no end is known',
    )
    add.add_argument('--wait-timeout', type=seconds, help='like --wait, for at most these seconds')
    cancel.add_argument('task')
    cancel.add_argument('why', nargs='?', default=argparse.SUPPRESS, help='the same as --why')
    cancel.add_argument('--why', default='', help='reason to record for the cancellation')
    confirm.add_argument('task')
    confirm.add_argument('--step', choices=_STEPS, help='confirm only this step')
    resolve.add_argument('task')
    resolve.add_argument(
        'load',
        choices=_LOADS,
        help='at-pickup or at PLACE: any robot fetches it; on-robot: its robot continues; '
        'delivered or give-up: the task ends',
    )
    resolve.add_argument(
        'place', nargs='?', type=place_or_name, default='', help='a location, or x,y in metres'
    )
    resolve.add_argument('--why', default='', help='reason to record')
    listing.add_argument('task', nargs='?', default='', help='only this task')
    listing.add_argument('--ended', action='store_true', help='include tasks that have ended')
    listing.add_argument('--prefix', default='', help='only names with this prefix')


def row(
    state: TaskState, why: str = '', itinerary: Itinerary | None = None, dates: str = ''
) -> str:
    """Format a task and its explanation as one line."""
    who = ', '.join(state.holders or state.robots) or '-'
    places = itinerary_text(itinerary) if itinerary else ''
    # The text of the places ends with where the load is, which a reason may repeat.
    reasons = [each for each in (why, state.reason) if not places.endswith(each)]
    details = '; '.join(each for each in (places, dates, *reasons) if each)
    line = f'{state.status.name:<9} {state.task}  {who}'
    return f'{line}  {details}' if details else line


def _misuse(arguments: argparse.Namespace) -> str:
    if arguments.action == 'resolve' and bool(arguments.place) != (arguments.load == 'at'):
        return "give a place after 'at', and only there"
    if arguments.action != 'add':
        return ''
    if bool(arguments.pickup) != bool(arguments.to):
        return 'a transport needs both --from and --to'
    places_given = [bool(arguments.at), bool(arguments.pickup), arguments.y is not None]
    if places_given.count(True) != 1:
        return 'give x and y, or --at with a location or the id of an object, or --from and --to'
    return ''


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if problem := _misuse(arguments):
        print(problem, file=sys.stderr)
        return _EXIT_MISUSE
    if arguments.action == 'list':
        return ask(arguments, partial(_list, arguments))
    question = _QUESTIONS[arguments.action]
    waits = arguments.action == 'add' and (arguments.wait or arguments.wait_timeout is not None)
    done = '' if waits else _DONE.get(arguments.action, '').format(arguments.task)
    if arguments.action == 'add' and any(getattr(arguments, x) for x in ABSOLUTE_LIMITS.values()):
        return ask(arguments, partial(_add_with_dates, arguments), done=done)
    return ask(arguments, lambda client: question(arguments, client.tasks), done=done)


async def _add(arguments: argparse.Namespace, client: AsyncioTasks) -> int:
    try:
        outcome = await client.add(
            arguments.task,
            arguments.x,
            arguments.y,
            arguments.z,
            at=place_or_name(arguments.at) or arguments.pickup,
            to=arguments.to,
            work=arguments.work,
            worth=arguments.worth,
            payload=arguments.payload,
            capabilities=arguments.capability,
            robots=arguments.robots,
            opens_in=arguments.opens_in,
            closes_in=arguments.closes_in,
            deadline_in=arguments.deadline_in,
            group=arguments.group,
            order=arguments.order,
            priority=arguments.priority,
            robot=arguments.by,
            confirm_pickup=PICKUP in arguments.confirm,
            confirm_dropoff=DROPOFF in arguments.confirm,
            confirm_timeout=arguments.confirm_timeout,
            data=arguments.data,
            attempts_max=arguments.attempts,
            timeout=arguments.timeout,
        )
    except ValueError as error:
        print(error, file=sys.stderr)
        return _EXIT_MISUSE
    if not outcome.done:
        return exit_code(outcome)
    return await _follow(arguments, client, outcome.reason)


async def _add_with_dates(arguments: argparse.Namespace, client: Any) -> int:
    """Add a task with the fields of the HTTP API, since no other request has dates."""
    plain = ('work', 'worth', 'payload', 'robots', 'group', 'order', 'priority', 'confirm_timeout')
    fields = {name: getattr(arguments, name) for name in (*plain, *ABSOLUTE_LIMITS, 'data')}
    for name in ABSOLUTE_LIMITS.values():
        if date := getattr(arguments, name):
            fields[name] = date.isoformat()
    at = place_or_name(arguments.at) or arguments.pickup or (arguments.x, arguments.y, arguments.z)
    if isinstance(at, str) and is_object_id(at):
        fields['object'] = at
    else:
        fields['at'] = _place_field(at)
    fields |= {
        'to': _place_field(arguments.to) or None,
        'capabilities': arguments.capability,
        'robot': arguments.by,
        'confirm_pickup': PICKUP in arguments.confirm,
        'confirm_dropoff': DROPOFF in arguments.confirm,
        'attempts_max': arguments.attempts,
    }
    outcome = await client.dispatch.add(arguments.task, fields, timeout=arguments.timeout)
    return exit_code(outcome) or await _follow(arguments, client.tasks, outcome.reason)


def _place_field(place: str | tuple[float, ...]) -> str | dict[str, float]:
    return place if isinstance(place, str) else dict(zip('xyz', place, strict=False))


async def _follow(arguments: argparse.Namespace, client: AsyncioTasks, warning: str) -> int:
    """Say why an added task waits, and wait for its end if the user has asked for that."""
    if why := warning or await _missing_equipment(arguments, client):
        print(escaped(f'the task was added, but waits: {why}'), file=sys.stderr)
    if arguments.wait_timeout is not None:
        return await _wait(client, arguments.task, arguments.wait_timeout)
    if arguments.wait:
        return await _wait(client, arguments.task, math.inf)
    return 0


async def _missing_equipment(arguments: argparse.Namespace, client: AsyncioTasks) -> str:
    """Return why no known robot meets the special needs of the added task, or ''."""
    if not (arguments.capability or arguments.payload or arguments.robots > 1):
        return ''
    return obstacle(await if_available(client.explain(arguments.task, timeout=arguments.timeout)))


async def _wait(client: AsyncioTasks, task: str, timeout_s: float) -> int:
    try:
        run = await client.wait(task, timeout=timeout_s)
    except RobotNotFoundError as error:
        print(f'the task was added, but its end is unknown: {error}', file=sys.stderr)
        return _EXIT_END_UNKNOWN
    if run.task is None or not run.task.status.ended:
        print(escaped(f'{run.status.name}: {run.reason}'), file=sys.stderr)
        return _EXIT_END_UNKNOWN
    print(escaped(row(run.task)))
    return 0 if run.done else _EXIT_NOT_DONE


async def _cancel(arguments: argparse.Namespace, client: AsyncioTasks) -> int:
    return exit_code(await client.cancel(arguments.task, arguments.why, timeout=arguments.timeout))


async def _confirm(arguments: argparse.Namespace, client: AsyncioTasks) -> int:
    step = arguments.step or ''
    return exit_code(await client.confirm(arguments.task, step, timeout=arguments.timeout))


async def _resolve(arguments: argparse.Namespace, client: AsyncioTasks) -> int:
    outcome = await client.resolve(
        arguments.task,
        _LOADS[arguments.load],
        arguments.place,
        why=arguments.why,
        timeout=arguments.timeout,
    )
    return exit_code(outcome)


async def _list(arguments: argparse.Namespace, swarm: Any) -> int:
    client: AsyncioTasks = swarm.tasks
    after = ''
    more = True
    # Once the robot has failed to explain a page, the later pages do not ask again.
    explains = True
    while more:
        page = await client.list(
            arguments.task,
            prefix=arguments.prefix,
            after=after,
            ended=arguments.ended,
            timeout=arguments.timeout,
        )
        page.raise_for_status()
        if arguments.task and not page.tasks:
            print(f"there is no task '{arguments.task}'", file=sys.stderr)
            return _EXIT_FAILED
        states = page.tasks
        texts = TaskTexts({})
        itineraries: dict[str, Itinerary] = {}
        dates: dict[str, str] = {}
        if explains and (arguments.task or not all(state.status.ended for state in page.tasks)):
            asked = client.explain(
                arguments.task, prefix=arguments.prefix, after=after, timeout=arguments.timeout
            )
            found = await if_available(asked)
            explains = found.status.answered
            if explains:
                texts = TaskTexts.of(found.tasks)
                itineraries = {each.task: each for each in found.itineraries}
                dates = await _dates(arguments, swarm, after, states[-1].task)
            if found.more and found.tasks:
                # A busy robot explains fewer tasks than it lists.
                states = tuple(x for x in states if x.task <= found.tasks[-1].task) or states
            if not explains:
                print(escaped(f'tasks are not explained: {found.reason}'), file=sys.stderr)
        for state in states:
            why = texts.why(state.task, state.status, state.holders)
            print(escaped(row(state, why, itineraries.get(state.task), dates.get(state.task, ''))))
        more = page.more or len(states) < len(page.tasks)
        after = states[-1].task if states else ''
    return 0


async def _dates(
    arguments: argparse.Namespace, swarm: Any, after: str, last: str
) -> dict[str, str]:
    """Return the time limits of the live tasks up to the name `last`, in local time."""
    from swarm_consensus.srv import ReadWork

    dates: dict[str, str] = {}
    while after < last:
        found = await swarm.dispatch.read(
            ReadWork.Request.TASKS,
            arguments.task,
            prefix=arguments.prefix,
            after=after,
            count_max=_DATES_PAGE,
            linearizable=False,
            timeout=arguments.timeout,
        )
        if not found.status.answered:
            print(escaped(f'dates are not shown: {found.reason}'), file=sys.stderr)
            break
        page = json.loads(found.page)
        dates |= {each['name']: _dates_text(each) for each in page['items'] if not each['ended']}
        after = page['items'][-1]['name'] if page['more'] else last
    return dates


def _dates_text(task: dict[str, Any]) -> str:
    texts = []
    for flag, limit in _LIMITS.items():
        if (ahead_s := task[f'{flag.removeprefix("--")}_in']) is not None:
            # The log's clock is exact only to about a second, so 06:00 must not become 05:59.
            minute = round((time.time() + ahead_s) / MINUTE_S)
            texts.append(f'{limit} {datetime.fromtimestamp(minute * MINUTE_S):%F %H:%M}')
    return '; '.join(texts)


_QUESTIONS: dict[str, Callable[[argparse.Namespace, AsyncioTasks], Awaitable[int]]] = {
    'add': _add,
    'cancel': _cancel,
    'confirm': _confirm,
    'resolve': _resolve,
}
