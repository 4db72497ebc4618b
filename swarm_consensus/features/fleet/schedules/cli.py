"""List, create, delete, pause, resume and trigger schedules."""

from __future__ import annotations

import argparse
from datetime import datetime
import sys
from typing import Any

from swarm_consensus.core.client.cli.arguments import Parser
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.schedules.cron import surprises
from swarm_consensus.features.fleet.schedules.entry import ScheduleSettings
from swarm_consensus.features.fleet.schedules.listing import ScheduleState

GROUP = 'operate'
MANUAL = 'schedules.md'
_KEYS = ScheduleSettings.parameters()


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add_action = add_robot_actions(parser, timeout=5.0, default='list')
    parser.set_defaults(name='')
    add_action('list', 'List the schedules.')
    create = add_action('create', 'Create a schedule.')
    for action in (
        create,
        add_action('delete', 'Delete a schedule.'),
        add_action('pause', 'Pause a schedule.'),
        add_action('resume', 'Resume a paused schedule.'),
        add_action('trigger', 'Start a run of a schedule now.'),
    ):
        action.add_argument('name', metavar='NAME', help='the schedule')
    for key in _KEYS:
        flag = '--' + key.name.replace('_', '-')
        count = '+' if key.default == [] else None
        create.add_argument(flag, nargs=count, help=key.description)


def schedule_row(schedule: ScheduleState) -> str:
    """Format a schedule as one line, in this machine's time zone."""
    counts = (
        f'{schedule.started} started, {schedule.skipped} skipped, '
        f'{schedule.missed} missed, {schedule.failed} failed'
    )
    parts = [schedule.when, schedule.action, _next_text(schedule), counts]
    if schedule.last:
        suffix = ' (not ended)' if schedule.running else ''
        parts.append(f'last {schedule.last}{suffix}')
    if schedule.buffered:
        parts.append('one buffered')
    parts.append(schedule.problem)
    return f'{schedule.name:<12} ' + '; '.join(filter(None, parts))


def _next_text(schedule: ScheduleState) -> str:
    if schedule.paused:
        return 'paused'
    if not schedule.upcoming:
        return 'next unknown'
    return f'next {datetime.fromtimestamp(schedule.upcoming[0]).astimezone():%F %T %Z}'


async def _list(schedules: Any, timeout: float) -> Any:
    answer = await schedules.list(timeout=timeout)
    if not answer.has_content:
        return answer
    for schedule in answer.schedules:
        print(escaped(schedule_row(schedule)))
    if not answer.schedules and answer.status is Status.DECIDED:
        print('There are no schedules.')
    return answer


async def _trigger(schedules: Any, name: str, timeout: float) -> Any:
    answer = await schedules.trigger(name, timeout=timeout)
    if answer.done:
        print(escaped(answer.started or 'Buffered until its last mission or task has ended.'))
    return answer


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    action = arguments.action
    name = arguments.name
    timeout = arguments.timeout
    options = {key.name: getattr(arguments, key.name) for key in _KEYS if action == 'create'}
    definition = {key: option for key, option in options.items() if option is not None}
    for text in surprises(definition.get('cron', ''), definition.get('time_zone', '')):
        print(f'warning: {text}', file=sys.stderr)
    if (every := definition.get('every', '').strip()).isdecimal() and int(every):
        text = f'--every {every} means seconds; write a unit, such as {every}s or {every}min'
        print(f'warning: {text}', file=sys.stderr)

    async def request(client: Any) -> int:
        if action == 'list':
            answer = await _list(client.schedules, timeout)
        elif action == 'trigger':
            answer = await _trigger(client.schedules, name, timeout)
        elif action == 'create':
            answer = await client.schedules.create(name, definition, timeout=timeout)
            if answer.done and answer.reason:
                print(escaped(f'warning: {answer.reason}'), file=sys.stderr)
        else:
            answer = await getattr(client.schedules, action)(name, timeout=timeout)
        return exit_code(answer)

    done = '' if action in ('list', 'trigger') else f'The schedule {name} is {action}d.'
    return ask(arguments, request, done=done)
