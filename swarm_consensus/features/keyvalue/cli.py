"""Read, change and watch the replicated key-value store."""

from __future__ import annotations

import argparse
from collections.abc import Awaitable, Callable
from pathlib import Path
import sys
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.client.cli.asking import add_robot_actions, ask
from swarm_consensus.core.client.cli.input import read_file, read_stream
from swarm_consensus.core.client.cli.printing import escaped, print_bytes
from swarm_consensus.core.settings.size_limits import VALUE

if TYPE_CHECKING:
    from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods
    from swarm_consensus.features.keyvalue.client.values import KeyChange, KeyEvent
    from swarm_consensus.features.keyvalue.protocol.operations import Item

MANUAL = 'key-value.md'
PAGE = 1000


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    action = add_robot_actions(parser, timeout=5.0)
    get = action('get', 'Print the value of a key; exit code 1 if the key does not exist.')
    get.add_argument('key')
    put = action('put', 'Set a key.')
    put.add_argument('key')
    put.add_argument(
        'value', nargs='?', help='the value as text; `-` reads raw bytes from standard input'
    )
    put.add_argument('--file', type=Path, help='read the value from this file')
    put.add_argument('--lease', type=int, default=0, help='delete the key when this lease ends')
    delete = action('delete', 'Delete a key.')
    delete.add_argument('key')
    for below in (put, delete):
        below.add_argument(
            '--if-version',
            type=int,
            default=-1,
            metavar='N',
            help='only if the key has this version; 0: only if the key does not exist',
        )
        below.add_argument(
            '--if-value', metavar='TEXT', help='only if the value of the key is this text'
        )
    listing = action('list', 'Print version, lease, key and value, sorted by key.')
    watch = action('watch', 'Print changes as they arrive, until Ctrl-C.')
    for below in (listing, watch):
        below.add_argument('prefix', nargs='?', default='', help='only keys with this prefix')
    for below in (get, listing):
        below.add_argument(
            '--local',
            action='store_true',
            help="read this robot's local copy, which works without a quorum",
        )
    watch.add_argument(
        '--past',
        action='store_true',
        help='start with the past changes that the robot still stores',
    )
    watch.add_argument('--count', type=int, default=0, help='exit after this many changes')


def value_of(arguments: argparse.Namespace) -> bytes:
    """
    Return the value to store.

    :raises ValueError: none is given, or two, or the input cannot be read or is too large.
    """
    if (arguments.value is None) == (arguments.file is None):
        raise ValueError('give the value or --file')
    if arguments.file is not None:
        return read_file(arguments.file, VALUE)
    if arguments.value == '-':
        return read_stream(sys.stdin.buffer, 'standard input', VALUE)
    return str(arguments.value).encode()


def shown(value: bytes) -> str:
    """Format a value for display: text on one line, or the size of binary data."""
    try:
        text = value.decode()
    except UnicodeDecodeError:
        return f'<{len(value)} bytes>'
    return text if text.isprintable() else repr(text)


def row(item: Item) -> str:
    """Format a key as a list row."""
    lease = f'lease {item.lease}' if item.lease else '-'
    return f'v{item.version:<5} {lease:<12} {item.key}  {shown(item.value)}'


def line(event: KeyEvent) -> str:
    """Format a change as one line."""
    name = event.kind.name
    if name == 'COMPACTED':
        return f'{event.index:>8} COMPACTED  earlier changes are missing; list the keys again'
    told = f'  v{event.version} {shown(event.value)}' if name == 'PUT' else ''
    return f'{event.index:>8} {name:<9} {event.key}{told}'


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    question = _QUESTIONS[arguments.action]
    return ask(arguments, lambda client: question(arguments, client))


async def _get(arguments: argparse.Namespace, client: AsyncioKeyValueMethods) -> int:
    answer = await client.get(
        arguments.key, linearizable=not arguments.local, timeout=arguments.timeout
    )
    value = answer.raise_for_status().value
    if value is None:
        print(f"there is no key '{arguments.key}'", file=sys.stderr)
        return 1
    print_bytes(value)
    return 0


async def _put(arguments: argparse.Namespace, client: AsyncioKeyValueMethods) -> int:
    change = await client.put(
        arguments.key, value_of(arguments), lease=arguments.lease, **_expected(arguments)
    )
    return _tell(change, f'v{change.version} at index {change.index}')


async def _delete(arguments: argparse.Namespace, client: AsyncioKeyValueMethods) -> int:
    change = await client.delete(arguments.key, **_expected(arguments))
    return _tell(change, f'deleted at index {change.index}')


def _expected(arguments: argparse.Namespace) -> dict[str, Any]:
    value = arguments.if_value
    return {
        'expected_version': arguments.if_version,
        'expected_value': None if value is None else value.encode(),
        'timeout': arguments.timeout,
    }


def _tell(change: KeyChange, done: str) -> int:
    if change.done:
        print(done)
        return 0
    name = change.status.name if change.result is None else change.result.name
    at = f' (it has version {change.version})' if name == 'CONFLICT' else ''
    print(escaped(f'{name}: {change.reason}{at}'), file=sys.stderr)
    return 1


async def _list(arguments: argparse.Namespace, client: AsyncioKeyValueMethods) -> int:
    after, more = '', True
    while more:
        page = await client.range(
            arguments.prefix,
            after=after,
            count_max=PAGE,
            linearizable=not arguments.local,
            timeout=arguments.timeout,
        )
        page.raise_for_status()
        for item in page.items:
            print(escaped(row(item)))
        more = page.more
        after = page.items[-1].key if page.items else ''
    return 0


async def _watch(arguments: argparse.Namespace, client: AsyncioKeyValueMethods) -> int:
    from_index = 1
    if not arguments.past:
        now = await client.range(count_max=1, linearizable=False, timeout=arguments.timeout)
        from_index = now.raise_for_status().applied_index + 1
    left = arguments.count
    async for event in client.key_events(arguments.prefix, from_index=from_index):
        print(escaped(line(event)), flush=True)
        left -= 1
        if left == 0:
            break
    return 0


_QUESTIONS: dict[str, Callable[[argparse.Namespace, AsyncioKeyValueMethods], Awaitable[int]]] = {
    'get': _get,
    'put': _put,
    'delete': _delete,
    'list': _list,
    'watch': _watch,
}
