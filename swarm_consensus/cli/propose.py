"""Propose a choice for a subject, and print the decision."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('subject')
    parser.add_argument('choice', help='a label of the subject, or any text if it has no labels')
    parser.add_argument(
        '--if-revision',
        type=int,
        default=-1,
        metavar='N',
        help='only if the subject has this revision; 0: only if it is not decided yet',
    )
    parser.add_argument(
        '--request-id', default='', help='apply it once, however often you repeat the command'
    )
    parser.add_argument('--json', action='store_true', help='print the decision as JSON')
    add_robot_arguments(parser, timeout=5.0)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 0 only if the proposal was decided."""
    from swarm_consensus.cli._support.decision_text import print_decision

    async def question(client: AsyncioSwarmClient) -> int:
        decision = await client.propose(
            arguments.subject,
            arguments.choice,
            expected_revision=arguments.if_revision,
            request_id=arguments.request_id,
            timeout=arguments.timeout,
        )
        return print_decision(decision, arguments.json)

    return ask(arguments, question)
