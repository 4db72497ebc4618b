"""List, create, delete, pause, resume and trigger schedules."""

from __future__ import annotations

import argparse
from datetime import datetime
import sys
from typing import Any

from swarm_consensus.core.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.cli.printing import escaped
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.features.schedules.entry import ScheduleSettings
from swarm_consensus.features.schedules.listing import ScheduleState

GROUP = 'operate'
ACTIONS = 'list', 'create', 'delete', 'pause', 'resume', 'trigger'
_KEYS = ScheduleSettings.parameters()


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('action', nargs='?', default='list', choices=ACTIONS)
    parser.add_argument('name', nargs='?', default='', help='the schedule')
    for key in _KEYS:
        flag, count = '--' + key.name.replace('_', '-'), '+' if key.default == [] else None
        parser.add_argument(flag, nargs=count, help=f'create: {key.description}')
    add_robot_arguments(parser, timeout=5.0)


def schedule_row(each: ScheduleState) -> str:
    """Format a schedule as one line, in this machine's time zone."""
    times = (f'next {datetime.fromtimestamp(x).astimezone():%F %T %Z}' for x in each.upcoming)
    counts = (f'{getattr(each, x)} {x}' for x in ('started', 'skipped', 'missed', 'failed'))
    last = each.last and f'last {each.last}' + ' (not ended)' * each.running
    due = 'paused' if each.paused else next(times, 'next unknown')
    parts = each.when, each.action, due, ', '.join(counts), last, 'one buffered' * each.buffered
    return f'{each.name:<12} ' + '; '.join(filter(None, (*parts, each.problem)))


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    action, timeout = arguments.action, arguments.timeout
    given = {x.name: found for x in _KEYS if (found := getattr(arguments, x.name)) is not None}
    if bool(arguments.name) == (action == 'list') or (given and action != 'create'):
        print(
            'give a name with every action but list, and settings only with create', file=sys.stderr
        )
        return 2

    async def request(client: Any) -> int:
        if action == 'list':
            answer = await client.schedules.list(timeout=timeout)
            none = ['There are no schedules.'] * (answer.status is Status.DECIDED)
            lines = [*map(schedule_row, answer.schedules)] or none
        else:
            values = (arguments.name, given) if action == 'create' else (arguments.name,)
            answer = await getattr(client.schedules, action)(*values, timeout=timeout)
            began = answer.started or 'Buffered until its last mission or task has ended.'
            lines = [began] * (action == 'trigger' and answer.done)
        for line in lines:
            print(escaped(line))
        if answer.status is not Status.DECIDED:
            print(escaped(f'{answer.status.name}: {answer.reason}'), file=sys.stderr)
        return int(answer.status is not Status.DECIDED)

    return ask(arguments, request)
