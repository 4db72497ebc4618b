"""Store a memory on a robot."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.arguments import file_name, place_or_name
from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.input import PICTURE_FILE, read_file
from swarm_consensus.core.client.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.recall.client import AsyncioMemories

PIXELS_MAX = 50_000_000


def _relation(text: str) -> tuple[str, str]:
    name, bracket, target = text.strip().partition('(')
    if not bracket or not target.endswith(')'):
        raise argparse.ArgumentTypeError(f"'{text}' is not a relation, write it as on(shelf_2)")
    return name, target[:-1].strip()


def _picture(file: str) -> bytes:
    # Imported late, so that `swarm --help` does not wait for numpy.
    from swarm_consensus.features.mapping.recall.protocol.messages import PICTURE_BYTES_MAX
    from swarm_consensus.inference.compressed import decode_file
    from swarm_consensus.inference.errors import FrameError
    from swarm_consensus.inference.thumbnails import image_of, thumbnail

    try:
        data = read_file(Path(file_name(file)), PICTURE_FILE)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    try:
        return thumbnail(image_of(decode_file(data, PIXELS_MAX)), PICTURE_BYTES_MAX)
    except (OSError, FrameError) as error:
        raise argparse.ArgumentTypeError(f'{file}: {error}') from None


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('text', help='text of the memory')
    add_robot_arguments(parser, timeout=5.0)
    parser.add_argument(
        '--at', metavar='PLACE', type=place_or_name, help='x,y in metres, or a location'
    )
    parser.add_argument(
        '--about', default='', help='entity that the memory is about, such as object_17'
    )
    parser.add_argument('--kind', default='note', help='kind of memory (default: note)')
    parser.add_argument(
        '--relation',
        type=_relation,
        action='append',
        default=[],
        help='relation of that entity to another, such as "on(shelf_2)"; may be repeated',
    )
    parser.add_argument('--confidence', type=float, default=1.0, help='confidence, 0 to 1')
    parser.add_argument(
        '--picture', metavar='FILE', type=_picture, help='JPEG or PNG image; a thumbnail is stored'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""

    async def question(client: AsyncioMemories) -> int:
        outcome = await client.remember(
            arguments.text,
            kind=arguments.kind,
            place=arguments.at,
            about=arguments.about,
            confidence=arguments.confidence,
            relations=arguments.relation,
            picture=arguments.picture or b'',
            timeout=arguments.timeout,
        )
        if not outcome.done:
            print(escaped(f'{outcome.status.name}: {outcome.reason}'), file=sys.stderr)
        elif outcome.reason:
            print(escaped(f'warning: {outcome.reason}'), file=sys.stderr)
        return 0 if outcome.done else 1

    return ask(
        arguments, lambda client: question(client.memory), done='Remembered.', names_robot=True
    )
