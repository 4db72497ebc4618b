"""Approve or reject changes that assistants have requested."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import AsyncIterator
import os
import shutil
import sys
from typing import TYPE_CHECKING

from rich.cells import chop_cells

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped

if TYPE_CHECKING:
    from swarm_consensus.features.agents.assistant.approvals import PendingApproval
    from swarm_consensus.features.keyvalue.client.methods import AsyncioKeyValueMethods

MANUAL = 'agents.md#changing'
HOW = 'type `yes` or `no`, and the number of the question'
BELL = '\a'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_robot_arguments(parser, timeout=10.0, positional_file=True)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not sys.stdin.isatty() or not sys.stdout.isatty():
        print('swarm approve needs a terminal with a person at it', file=sys.stderr)
        return 2

    async def question(client: AsyncioKeyValueMethods) -> int:
        print('waiting for questions of assistants; end with Ctrl-C', flush=True)
        questions = OpenQuestions(client, arguments.timeout)
        following = asyncio.create_task(questions.follow())
        answering = asyncio.create_task(questions.take_answers(typed_lines()))
        try:
            # `answering` ends when the terminal closes; `following` ends only on an error.
            ended, _ = await asyncio.wait(
                (following, answering), return_when=asyncio.FIRST_COMPLETED
            )
            for each in ended:
                each.result()
            return 0
        finally:
            following.cancel()
            answering.cancel()

    return ask(arguments, question)


def shown(number: int, question: PendingApproval, width: int) -> str:
    """
    Format a question for the terminal.

    Every row of the assistant's text is indented, so it cannot imitate this program's output.
    """
    rows = [f'{number}: {question.asker} wants to call {question.tool}']
    for name, given in question.arguments:
        rows += chop_cells(f'{name}: {given}', max(20, width - 5))
    return '\n    '.join(rows)


class OpenQuestions:
    """
    The questions awaiting an answer at this terminal.

    Question numbers are never reused, so an answer always applies to the question that the user
    read.
    """

    def __init__(self, client: AsyncioKeyValueMethods, timeout: float) -> None:
        self._client = client
        self._timeout = timeout
        self._numbers: dict[str, int] = {}
        self._open: dict[int, PendingApproval] = {}

    async def follow(self) -> None:
        """Print each new question, and a notice when it is no longer pending."""
        from swarm_consensus.features.agents.assistant.approvals import open_questions

        async for questions in open_questions(self._client):
            there = {question.key for question in questions}
            for number, question in list(self._open.items()):
                if question.key not in there:
                    del self._open[number]
                    print(f'{number}: no longer pending', flush=True)
            for question in questions:
                if question.key not in self._numbers:
                    number = self._numbers[question.key] = len(self._numbers) + 1
                    self._open[number] = question
                    width = shutil.get_terminal_size().columns
                    print(f'{BELL}{shown(number, question, width)}\n{HOW}', flush=True)

    async def take_answers(self, lines: AsyncIterator[str]) -> None:
        """Process the answers that the user types."""
        async for line in lines:
            if line.strip():
                print(escaped(await self._answer(line.split())), flush=True)

    async def _answer(self, words: list[str]) -> str:
        from swarm_consensus.features.agents.assistant.approvals import answer

        if len(words) != 2 or words[0] not in ('yes', 'no') or not words[1].isdecimal():
            return HOW
        number = int(words[1])
        question = self._open.pop(number, None)
        if question is None:
            return f'question {number} is not pending'
        problem = await answer(self._client, question, words[0] == 'yes', self._timeout)
        return f'{number}: {problem or words[0]}'


async def typed_lines() -> AsyncIterator[str]:
    """Yield the typed lines until end of input."""
    loop = asyncio.get_running_loop()
    terminal = sys.stdin.fileno()
    typed: asyncio.Queue[bytes] = asyncio.Queue()
    # A terminal delivers whole lines.
    loop.add_reader(terminal, lambda: typed.put_nowait(os.read(terminal, 4096)))
    try:
        while line := await typed.get():
            yield line.decode(errors='replace')
    finally:
        loop.remove_reader(terminal)
