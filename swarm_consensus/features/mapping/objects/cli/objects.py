"""Show the robots' shared object map."""

from __future__ import annotations

import argparse
import math
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.core.client.cli.arguments import metres
from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.objects.client import (
        AsyncioObjects,
        MapObject,
        ObjectChange,
        ObjectList,
    )

MANUAL = 'objects.md'
HEAD = ('id', 'label', 'p', 'x', 'y', 'z', 'm/s', 'seen by', 'was')
NUMERIC = ('p', 'x', 'y', 'z', 'm/s')


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_robot_arguments(parser, timeout=5.0)
    parser.add_argument(
        '--follow', action='store_true', help='print changes as they arrive, until Ctrl-C'
    )
    parser.add_argument(
        '--moved',
        type=metres,
        default=0.1,
        help='with --follow: report an object again after it moves this many metres (default: 0.1)',
    )


def cells(each: MapObject) -> tuple[str, ...]:
    """Return the table cells for an object."""
    speed = math.hypot(*each.velocity)
    return (
        each.id,
        each.label or '?',
        format_confidence(each.probabilities[0]) if each.probabilities else '',
        *(f'{coordinate:.3f}' for coordinate in each.position),
        f'{speed:.2f}' if speed else '-',
        ', '.join(each.voters),
        ', '.join(each.aliases),
    )


def table(found: ObjectList) -> list[str]:
    """Return the lines of the table; positions are in m."""
    from rich.console import Console
    from rich.table import Table

    grid = Table(box=None, pad_edge=False)
    for name in HEAD:
        grid.add_column(name, justify='right' if name in NUMERIC else 'left')
    for each in found.objects:
        grid.add_row(*map(escaped, cells(each)))
    # Labels are the user's text, and a row is never wrapped.
    console = Console(width=sys.maxsize, markup=False, emoji=False)
    lines = console.render_lines(grid, pad=False)
    return [''.join(part.text for part in parts).rstrip() for parts in lines]


def line(change: ObjectChange) -> str:
    """Format a change as one line."""
    kind, each = change.kind.value, change.object
    if change.id != each.id:
        return f'{kind:<8}  {change.id} is {each.id}'
    name, label, sure, x, y, z, speed, voters, _ = cells(each)
    moves = f', {speed} m/s' if speed != '-' else ''
    return f'{kind:<8}  {name}  {label} {sure}  at {x}, {y}, {z}{moves}  seen by {voters}'


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""

    async def question(client: AsyncioObjects) -> int:
        found = await client(timeout=arguments.timeout)
        if not found.status.answered:
            print(escaped(f'{found.status.name}: {found.reason}'), file=sys.stderr)
            return 1
        if not arguments.follow:
            print('\n'.join(table(found)))
            return 0
        async for change in client.changes(moved=arguments.moved):
            print(escaped(line(change)), flush=True)
        return 0

    return ask(arguments, lambda client: question(client.objects), names_robot=True)
