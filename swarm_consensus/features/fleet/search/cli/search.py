"""Search the site for objects, and print what was found and which floor was seen."""

from __future__ import annotations

import argparse
from dataclasses import asdict
import sys
from typing import Any

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.cli.arguments import metres, seconds
from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped, print_json
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.search.listing import SearchState
from swarm_consensus.features.fleet.search.protocol.rows import (
    LIKELY_ABOVE,
    SearchPhase,
    SeenObject,
)

GROUP = 'operate'
MANUAL = 'search.md'
# Exit codes.
NOTHING_FOUND = 3
NOT_FINISHED = 4
# Progress is printed at this interval. `wait` needs less to report a search that no longer exists.
PROGRESS_S = 4.0


def _area(text: str) -> tuple[float | str, ...]:
    parts = tuple(each.strip() for each in text.split(','))
    if len(parts) not in (2, 4):
        raise argparse.ArgumentTypeError('give two opposite corners: x,y,x,y or LOCATION,LOCATION')
    return parts if len(parts) == 2 else tuple(map(metres, parts))


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.epilog = (
        f'Exit code: 0 if the search has finished with an object above 50 %, {NOTHING_FOUND} '
        f'without one, {NOT_FINISHED} if it timed out or was cancelled, and 1 after an error.'
    )
    text = 'two opposite corners: x,y,x,y or LOCATION,LOCATION (default: the whole site)'
    parser.add_argument('area', nargs='?', type=_area, default=(), metavar='AREA', help=text)
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument('--for', dest='label', help="the label to find; '' finds all objects")
    action.add_argument('--list', action='store_true', help='print the recent searches')
    action.add_argument('--cancel', metavar='NAME', help='cancel a search')
    parser.add_argument('--limit', type=seconds, default=3600.0, help='time limit (default: 1h)')
    parser.add_argument('--no-wait', action='store_true', help="only print the search's name")
    parser.add_argument('--json', action='store_true', help='print one JSON line for each search')
    add_robot_arguments(parser, timeout=5.0)


def object_text(seen: SeenObject) -> str:
    """Describe an object with its place and probability."""
    sure = format_confidence_percent(seen.probability)
    return f'{seen.label} at {seen.x:.1f}, {seen.y:.1f}, {sure} sure'


def _progress(search: SearchState) -> str:
    text = f'{search.percent} % of {search.area:.0f} m2 seen, {len(search.found)} found'
    if search.phase is SearchPhase.RUNNING:
        text += f'; looking: {", ".join(search.robots) or "no robot"}'
    return text


def _print(search: SearchState, as_json: bool) -> None:
    if as_json:
        fields = {k: v for k, v in asdict(search).items() if k not in ('grid', 'floor', 'seen')}
        print_json(json_text(fields | {'phase': search.phase.name}))
        return
    for line in (
        f'{search.name} for {search.label or "all objects"}: {search.phase.name} after '
        f'{search.seconds:.0f} s; {_progress(search)}',
        *(f'  {each.id}: {object_text(each)}' for each in search.found),
        *(f'  not seen: {x.area:.2f} m2 around {x.x:.1f}, {x.y:.1f}' for x in search.gaps),
        *(f'  note: {each}' for each in search.notes),
    ):
        print(escaped(line))


async def _follow(calls: Any, name: str) -> SearchState:
    print(f'{name} has started. It goes on after Ctrl-C; --cancel {name} ends it.', file=sys.stderr)
    shown = ''
    while True:
        result = await calls.wait(name, timeout=PROGRESS_S)
        if result.status in (Status.DECIDED, Status.REFUSED):
            search: SearchState = result.raise_for_status().search
            return search
        is_current = result.search is not None and result.status is Status.UNKNOWN
        line = _progress(result.search) if is_current else result.reason
        if line != shown:
            shown = line
            print(escaped(line), file=sys.stderr)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    label = arguments.label
    area = arguments.area
    timeout = arguments.timeout
    if label is None and (area or arguments.no_wait):
        print('AREA and --no-wait need --for', file=sys.stderr)
        return 2

    async def request(client: Any) -> int:
        if arguments.cancel is not None:
            (await client.search.cancel(arguments.cancel, timeout=timeout)).raise_for_status()
            return 0
        if arguments.list:
            listed = await client.search.list(timeout=timeout)
            for each in listed.searches:
                _print(each, arguments.json)
            listed.raise_for_status()
            if not listed.searches and not arguments.json:
                print('There are no searches.')
            return 0
        started = await client.search.start(label, area, limit=arguments.limit, timeout=timeout)
        name = started.raise_for_status().name
        if arguments.no_wait:
            print(json_text({'name': name}) if arguments.json else name)
            return 0
        search = await _follow(client.search, name)
        _print(search, arguments.json)
        if search.phase is not SearchPhase.FINISHED:
            return NOT_FINISHED
        return 0 if any(each.probability > LIKELY_ABOVE for each in search.found) else NOTHING_FOUND

    return ask(arguments, request)
