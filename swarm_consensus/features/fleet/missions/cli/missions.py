"""Start, watch, signal, query and cancel missions."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Awaitable, Callable
import json
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask
from swarm_consensus.core.client.cli.printing import escaped, print_json

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.missions.client.methods import AsyncioMissionMethods
    from swarm_consensus.features.fleet.missions.client.values import MissionChange, MissionReport

MANUAL = 'missions.md'
POLL_S = 0.2


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    action = add_robot_actions(parser, timeout=5.0)
    listing = action('list', 'Print status, robot, name, code and running steps of missions.')
    listing.add_argument('prefix', nargs='?', default='', help='only names with this prefix')
    show = action('show', 'Print one mission with its history.')
    begin = action('begin', 'Start a mission.')
    begin.add_argument('mission', help='name of the mission')
    begin.add_argument('name', help='name of the mission function')
    begin.add_argument('input', nargs='?', default='null', help='input of the mission, as JSON')
    signal = action('signal', 'Send a signal to a mission.')
    cancel = action('cancel', 'Request the cancellation of a mission.')
    query = action('query', 'Query a mission and print the result as JSON.')
    forget = action('forget', 'Delete a mission that has ended.')
    wait = action('wait', 'Wait for the end of a mission; exit code 0 if it completed.')
    for below in (show, signal, cancel, query, forget, wait):
        below.add_argument('mission', help='name of the mission')
    signal.add_argument('name', help='name of the signal')
    signal.add_argument('payload', nargs='?', default='null', help='payload of the signal, as JSON')
    cancel.add_argument('reason', nargs='?', default=argparse.SUPPRESS, help='the same as --why')
    cancel.add_argument(
        '--why', dest='reason', default='asked to end by hand', help='reason to record'
    )
    query.add_argument('name', help='name of the query')
    query.add_argument('argument', nargs='?', default='null', help='argument of the query, as JSON')


def row(mission: MissionReport) -> str:
    """Format a mission as a list row."""
    if mission.error or mission.reason:
        told = f'{mission.error} {mission.reason}'.strip()
    else:
        told = '; '.join(mission.under_way)
    worker = mission.worker or '-'
    return f'{mission.status.name:<16} {worker:<12} {mission.mission}  {mission.name}  {told}'


def given(text: str, what: str) -> object:
    """
    Parse a JSON command-line argument.

    :raises ValueError: the text is not valid JSON.
    """
    try:
        value: object = json.loads(text)
    except ValueError as error:
        raise ValueError(f'{what} is not valid JSON: {error}') from None
    return value


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    question = _QUESTIONS[arguments.action]
    return ask(arguments, lambda client: question(arguments, client))


async def _list(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    first = 1
    more = True
    while more:
        found = await client.missions(arguments.prefix, first=first, timeout=arguments.timeout)
        for mission in found.raise_for_status().missions:
            print(escaped(row(mission)))
        first += len(found.missions)
        more = found.more and bool(found.missions)
    return 0


async def _show(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    first = 1
    more = True
    while more:
        found = await client.mission(
            arguments.mission, history_from=first, timeout=arguments.timeout
        )
        found.raise_for_status()
        if first == 1:
            print(escaped(row(found.missions[0])))
        for event in found.history:
            about = f'{event.number:>6} {event.time:>10.1f} s  {event.kind:<18} {event.text}'
            print(escaped(about))
        first += len(found.history)
        more = found.more and bool(found.history)
    return 0


async def _begin(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    return _tell(
        await client.begin_mission(
            arguments.mission,
            arguments.name,
            given(arguments.input, 'the input'),
            timeout=arguments.timeout,
        )
    )


async def _signal(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    return _tell(
        await client.signal_mission(
            arguments.mission,
            arguments.name,
            given(arguments.payload, 'the payload'),
            timeout=arguments.timeout,
        )
    )


async def _cancel(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    return _tell(
        await client.cancel_mission(arguments.mission, arguments.reason, timeout=arguments.timeout)
    )


async def _forget(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    return _tell(await client.forget_mission(arguments.mission, timeout=arguments.timeout))


async def _query(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    found = await client.query_mission(
        arguments.mission,
        arguments.name,
        given(arguments.argument, 'the argument'),
        timeout=arguments.timeout,
    )
    if found.reason:
        print(escaped(found.reason), file=sys.stderr)
        return 1
    print_json(json_text(found.answer))
    return 0


async def _wait(arguments: argparse.Namespace, client: AsyncioMissionMethods) -> int:
    while True:
        found = await client.mission(arguments.mission, count_max=1, timeout=arguments.timeout)
        mission = found.raise_for_status().missions[0]
        if mission.status.closed:
            break
        await asyncio.sleep(POLL_S)
    if mission.status.name == 'COMPLETED':
        print_json(json_text(mission.result))
        return 0
    print(escaped(row(mission)), file=sys.stderr)
    return 1


def _tell(change: MissionChange) -> int:
    if change.done:
        print(f'done at index {change.index}')
        if change.reason:
            print(escaped(f'warning: {change.reason}'), file=sys.stderr)
        return 0
    print(escaped(f'{change.status.name}: {change.reason}'), file=sys.stderr)
    return 1


_QUESTIONS: dict[str, Callable[[argparse.Namespace, AsyncioMissionMethods], Awaitable[int]]] = {
    'list': _list,
    'show': _show,
    'begin': _begin,
    'signal': _signal,
    'cancel': _cancel,
    'query': _query,
    'forget': _forget,
    'wait': _wait,
}
