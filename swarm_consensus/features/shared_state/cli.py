"""Read, change and watch the shared state."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable
from pathlib import Path
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.asking import add_robot_actions, ask
from swarm_consensus.core.client.cli.printing import escaped, print_bytes
from swarm_consensus.features.keyvalue.cli import shown, value_of

if TYPE_CHECKING:
    from swarm_consensus.features.shared_state.client.methods import AsyncioSharedState
    from swarm_consensus.features.shared_state.client.values import SharedEvent, SharedOutcome
    from swarm_consensus.features.shared_state.protocol.operations import SharedItem

MANUAL = 'shared-state.md'
PAGE = 1000


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    action = add_robot_actions(parser, timeout=5.0)
    get = action('get', 'Print the content of a key; exit code 1 if the key does not exist.')
    get.add_argument('--raw', action='store_true', help='print only the bytes of the register')
    put = action('put', 'Set a register; the latest of concurrent writes wins.')
    put.add_argument(
        '--all',
        action='store_true',
        help='set a multi-value register, which keeps all concurrent values',
    )
    add = action('add', 'Add an element to a set.')
    add.add_argument('--grow-only', action='store_true', help='use the grow-only set of the key')
    remove = action(
        'remove', 'Remove a key, all keys below a prefix that ends with /, or an element.'
    )
    remove.add_argument('--element', help='remove only this element of the set')
    increment = action('increment', 'Add to a counter.')
    for below in (get, put, add, remove, increment):
        below.add_argument('key')
    put.add_argument(
        'value', nargs='?', help='the value as text; `-` reads raw bytes from standard input'
    )
    put.add_argument('--file', type=Path, help='read the value from this file')
    add.add_argument('element')
    increment.add_argument(
        'amount', nargs='?', type=int, default=1, help='amount to add (default: 1)'
    )
    listing = action('list', 'Print keys and their content, sorted by key.')
    watch = action('watch', 'Print keys that change, until Ctrl-C.')
    for below in (listing, watch):
        below.add_argument('prefix', nargs='?', default='', help='only keys with this prefix')
    watch.add_argument('--count', type=int, default=0, help='exit after this many changes')


def row(item: SharedItem) -> str:
    """Format one key and its value of one type as a list row."""
    name = item.kind.name.lower()
    if name == 'counter':
        return f'{name:<9} {item.key}  {item.count}'
    return f'{name:<9} {item.key}  {", ".join(map(shown, item.values))}'


def lines(event: SharedEvent) -> list[str]:
    """Format a change as lines of text."""
    if event.missed:
        return ['missed    earlier changes are missing; list the keys again']
    return [row(item) for item in event.items] or [f'removed   {event.key}']


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    question = _QUESTIONS[arguments.action]
    changes = arguments.action in ('put', 'add', 'remove', 'increment')
    done = f'Changed {arguments.key}.' if changes else ''
    return ask(
        arguments, lambda client: question(arguments, client.shared), done=done, names_robot=True
    )


def _tell(outcome: SharedOutcome) -> int:
    if outcome.done and outcome.found:
        return 0
    if outcome.done:
        print('there was nothing', file=sys.stderr)
    else:
        print(escaped(f'{outcome.status.name}: {outcome.reason}'), file=sys.stderr)
    return 1


async def _get(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    answer = await client.get(arguments.key, timeout=arguments.timeout)
    answer.raise_for_status()
    if not answer.items or (arguments.raw and answer.value is None):
        print(f"there is nothing under '{arguments.key}'", file=sys.stderr)
        return 1
    if arguments.raw:
        print_bytes(answer.value or b'')
        return 0
    for item in answer.items:
        print(escaped(row(item)))
    return 0


async def _put(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    value = value_of(arguments)
    change = client.assign if arguments.all else client.put
    return _tell(await change(arguments.key, value, timeout=arguments.timeout))


async def _add(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    change = client.grow if arguments.grow_only else client.add
    element = arguments.element.encode()
    return _tell(await change(arguments.key, element, timeout=arguments.timeout))


async def _remove(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    key, timeout = arguments.key, arguments.timeout
    if arguments.element is None:
        return _tell(await client.remove(key, timeout=timeout))
    element = arguments.element.encode()
    return _tell(await client.discard(key, element, timeout=timeout))


async def _increment(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    return _tell(await client.increment(arguments.key, arguments.amount, timeout=arguments.timeout))


async def _list(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    after, more = '', True
    while more:
        page = await client.list(
            arguments.prefix, after=after, count_max=PAGE, timeout=arguments.timeout
        )
        page.raise_for_status()
        for item in page.items:
            print(escaped(row(item)))
        more = page.more
        after = page.items[-1].key if page.items else ''
    return 0


async def _watch(arguments: argparse.Namespace, client: AsyncioSharedState) -> int:
    left = arguments.count
    async for event in client.changes(arguments.prefix):
        print('\n'.join(map(escaped, lines(event))), flush=True)
        left -= 1
        if left == 0:
            break
    return 0


_QUESTIONS: dict[str, Callable[[argparse.Namespace, AsyncioSharedState], Awaitable[int]]] = {
    'get': _get,
    'put': _put,
    'add': _add,
    'remove': _remove,
    'increment': _increment,
    'list': _list,
    'watch': _watch,
}
