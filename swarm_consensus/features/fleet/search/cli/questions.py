"""List and answer the swarm's questions about uncertain objects."""

from __future__ import annotations

import argparse
from pathlib import Path
import sys
from typing import Any
from urllib.parse import quote

from swarm_consensus.core.base.private_files import create_private, make_private_folder
from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.features.fleet.search.cli.search import object_text
from swarm_consensus.features.fleet.search.listing import QuestionState
from swarm_consensus.features.fleet.search.protocol.rows import QuestionImage

GROUP = 'operate'
MANUAL = 'search.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('name', nargs='?', default='', help='a question, such as question_3')
    action = parser.add_mutually_exclusive_group()
    action.add_argument('--all', action='store_true', help='also list questions that have ended')
    action.add_argument('--save', type=Path, metavar='DIR', help="save the question's images")
    action.add_argument('--answer', metavar='LABEL', help='answer with the label of the object')
    action.add_argument('--nothing', action='store_true', help='answer that nothing is there')
    text = "your name (default: the login name); the name of a station's key replaces it"
    parser.add_argument('--operator', default='', help=text)
    add_robot_arguments(parser, timeout=5.0)


def _row(question: QuestionState) -> str:
    parts = [object_text(question.about), f'second looks: {question.looks}']
    if question.reason:
        parts.append(question.reason)
    if question.pictured:
        parts.append(f'images from {", ".join(question.pictured)}')
    if question.operator:
        parts.append(f'{question.operator} answered: {question.answer or "nothing is there"}')
    return f'{question.name:<13} {question.phase.name:<9} ' + '; '.join(parts)


def _save(images: tuple[QuestionImage, ...], directory: Path) -> None:
    if not images:
        raise ValueError('there is no image; that needs the phase ASKING and `second_look_camera`')
    try:
        make_private_folder(directory)
        for each in images:
            file = directory / f'question_{each.number}_{quote(each.robot, safe="")}.jpg'
            with create_private(file, overwrite=True) as opened:
                opened.write(each.jpeg)
            print(file)
    except OSError as error:
        raise ValueError(f'cannot save the images: {error}') from None


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    name = arguments.name
    timeout = arguments.timeout
    label = (arguments.answer or '').strip()
    if arguments.answer is not None and not label:
        print('the label is empty; use --nothing if nothing is there', file=sys.stderr)
        return 2
    if (label or arguments.nothing or arguments.save) and not name:
        print('give the name of the question', file=sys.stderr)
        return 2

    async def request(client: Any) -> int:
        if label or arguments.nothing:
            operator = arguments.operator
            change = await client.search.answer(name, label, operator=operator, timeout=timeout)
            change.raise_for_status()
            return 0
        listed = await client.search.list(name, images=bool(arguments.save), timeout=timeout)
        shown = [x for x in listed.questions if name or arguments.all or not x.phase.ended]
        for each in shown:
            print(escaped(_row(each)))
        listed.raise_for_status()
        if name and not shown:
            raise ValueError(f'there is no question {name!r}')
        if not shown:
            print('There are no open questions.')
        if arguments.save:
            _save(listed.images, arguments.save)
        return 0

    return ask(arguments, request, done=f'Answered {name}.' if label or arguments.nothing else '')
