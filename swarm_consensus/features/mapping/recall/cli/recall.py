"""Search the robots' memories."""

from __future__ import annotations

import argparse
from datetime import datetime
from hashlib import blake2b
from pathlib import Path
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.private_files import create_private, make_private_folder
from swarm_consensus.core.base.quantities import read_time
from swarm_consensus.core.client.cli.arguments import metres, place_or_name
from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.recall.client import (
        AsyncioMemories,
        MemoryList,
        RecalledMemory,
    )

MANUAL = 'recall.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        'text', nargs='?', default='', help='search text (default: list the newest memories)'
    )
    add_robot_arguments(parser, timeout=5.0)
    parser.add_argument(
        '--near',
        metavar='PLACE',
        type=place_or_name,
        default='',
        help='only memories near this place: x,y in metres, a location, or the name or '
        'description of something with a position',
    )
    parser.add_argument(
        '--within', type=metres, default=5.0, help='radius of --near in metres (default: 5)'
    )
    parser.add_argument(
        '--about', default='', help='only memories about this entity, such as object_17'
    )
    parser.add_argument(
        '--kind', action='append', default=[], help='only memories of this kind; may be repeated'
    )
    parser.add_argument(
        '--since', metavar='TIME', help='start time, such as 10min (ago), 07:00 or 2026-05-01'
    )
    parser.add_argument('--until', metavar='TIME', help='end time, in the same format as --since')
    parser.add_argument(
        '--from',
        dest='robots',
        metavar='ROBOT',
        action='append',
        default=[],
        help="only this robot's memories; may be repeated",
    )
    parser.add_argument(
        '--step',
        action='append',
        default=[],
        help='follow a relation, such as "near(object_17)"; each further step, such as "on", '
        'starts from the previous results',
    )
    parser.add_argument(
        '--latest',
        action='store_true',
        help='use only the newest memory of each entity, and omit entities that are gone',
    )
    parser.add_argument('--confidence', type=float, default=0.0, help='minimum confidence, 0 to 1')
    parser.add_argument(
        '--pictures', metavar='FOLDER', type=Path, help='save the images in this directory'
    )
    parser.add_argument(
        '--count', type=int, default=10, help='maximum number of memories (default: 10)'
    )


def line(found: RecalledMemory) -> str:
    """Format a memory as one line."""
    at = datetime.fromtimestamp(found.time).isoformat(' ', 'seconds')
    place = f'  at {found.place[0]:.1f}, {found.place[1]:.1f}' if found.place else ''
    details = [f'{name.replace("_", " ")} {target}' for name, target in found.relations]
    if found.confidence < 1.0:
        details.append(f'{format_confidence_percent(found.confidence)} sure')
    details.append(f'{_age(time.time() - found.time)} ago')
    robots = ', '.join(found.robots)
    return f'{at}  {found.kind:<8}  {found.text}{place}  ({robots})  {", ".join(details)}'


def _age(seconds: float) -> str:
    for unit, length in (('d', 86_400), ('h', 3_600), ('min', 60)):
        if seconds >= 2 * length:
            return f'{seconds / length:.0f} {unit}'
    return f'{max(0.0, seconds):.0f} s'


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    now = time.time()

    async def question(client: AsyncioMemories) -> int:
        since = read_time(arguments.since, now) if arguments.since else 0.0
        answer = await client.recall(
            arguments.text,
            kinds=arguments.kind,
            about=arguments.about,
            near=arguments.near,
            within=arguments.within,
            since=since,
            until=read_time(arguments.until, now, since) if arguments.until else 0.0,
            robots=arguments.robots,
            steps=arguments.step,
            latest=arguments.latest,
            confidence_min=arguments.confidence,
            pictures=arguments.pictures is not None,
            count=arguments.count,
            timeout=arguments.timeout,
        )
        return shown(answer, bool(arguments.step), arguments.pictures)

    return ask(arguments, lambda client: question(client.memory), names_robot=True)


def shown(answer: MemoryList, with_things: bool, folder: Path | None) -> int:
    """Print an answer, save its images to a directory, and return the exit code."""
    if not answer.status.answered:
        print(escaped(f'{answer.status.name}: {answer.reason}'), file=sys.stderr)
        return 1
    code = 0
    for memory in answer.memories:
        print(escaped(line(memory)))
        if folder is not None and memory.picture:
            code |= _save(memory.picture, folder)
    if not answer.memories:
        print('no matching memories')
    elif with_things and answer.things:
        print(escaped(f'leads to {", ".join(answer.things)}'))
    print(escaped(_coverage(answer)), file=sys.stderr)
    return code


def _save(picture: bytes, folder: Path) -> int:
    # Name the file by its content hash, so that it overwrites no other image.
    file = folder / f'{blake2b(picture, digest_size=8).hexdigest()}.jpg'
    try:
        make_private_folder(folder)
        with create_private(file, overwrite=True) as opened:
            opened.write(picture)
    except OSError as error:
        print(f'--pictures: {error}', file=sys.stderr)
        return 1
    print(f'  {file}')
    return 0


def _coverage(answer: MemoryList) -> str:
    """Summarize which robots contributed to an answer."""
    heard = len(answer.answered) + len(answer.skipped)
    parts = [f'{heard} of {heard + len(answer.silent) + len(answer.rejected)} robots']
    for words, robots in (
        (f'nothing in the sketches ({answer.sketch_age:.0f} s old) of', answer.skipped),
        ('no answer from', answer.silent),
        ('invalid answer from', answer.rejected),
        ('without a language model:', answer.by_words),
    ):
        if robots:
            parts.append(f'{words} {", ".join(robots)}')
    if answer.truncated:
        parts.append('a step reached its limit of 100 things, so some may be missing')
    return '; '.join(parts)
