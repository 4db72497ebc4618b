"""Print the swarm's decision on a subject; wait for one if there is none yet."""

from __future__ import annotations

import argparse
from dataclasses import replace
from pathlib import Path
import sys
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask, print_chosen_robot

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient, Decision
    from swarm_consensus.views.evidence.explanation import Explanation


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('subject', help='such as sign, or sign/object_17')
    parser.add_argument(
        '--follow',
        action='store_true',
        help='print each decision on the subject and its instances, until Ctrl-C',
    )
    parser.add_argument('--why', action='store_true', help='also print the evidence of each robot')
    parser.add_argument(
        '--images',
        type=Path,
        metavar='DIR',
        help="as --why, and save the image behind each robot's belief in this directory",
    )
    parser.add_argument('--json', action='store_true', help='print one JSON object per decision')
    add_robot_arguments(parser, timeout=10.0)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb; return 1 if there is no answer within the timeout."""
    from swarm_consensus.cli._support.decision_text import print_decision

    is_plain = not (arguments.follow or arguments.why or arguments.images)
    if is_plain and arguments.subject and (present := _local_decision(arguments)) is not None:
        return print_decision(present, arguments.json)

    async def question(client: AsyncioSwarmClient) -> int:
        async def show(decision: Decision) -> int:
            why = None
            if (arguments.why or arguments.images) and (decision.answered or decision.expired):
                decision, why = await _with_explanation(client, arguments, decision)
            code = print_decision(decision, arguments.json, why, follows=arguments.follow)
            if why and arguments.images:
                from swarm_consensus.views.live.saved_images import save_images

                await save_images(client, why, decision, _namespaces(arguments), arguments.images)
            return code

        if not arguments.subject:
            raise ValueError('the subject is empty')
        if not arguments.follow:
            return await show(await client.decide(arguments.subject, timeout=arguments.timeout))
        async for decision in client.decisions(arguments.subject, answered_only=False):
            await show(decision)
        return 0

    return ask(arguments, question, names_robot=True)


def _local_decision(arguments: argparse.Namespace) -> Decision | None:
    """Return the decision if a robot on this host has one, so that ROS need not be loaded."""
    from swarm_consensus.core.client.cli.local_read import read_locally
    from swarm_consensus.core.client.values import awaited_decision

    found = read_locally(arguments, arguments.subject)
    if found is None:
        return None
    namespace, reading = found
    decision = awaited_decision(reading, revision_min=1)
    if decision is not None and not (arguments.robot or arguments.namespace):
        print_chosen_robot(namespace.rpartition('/')[2])
    return decision


def _namespaces(arguments: argparse.Namespace) -> dict[str, str]:
    described = arguments.described.robots if arguments.described else ()
    return {robot.name: robot.namespace for robot in described}


async def _with_explanation(
    client: AsyncioSwarmClient, arguments: argparse.Namespace, decision: Decision
) -> tuple[Decision, Explanation | None]:
    """Look up the evidence, and update the decision, which may expire during the lookup."""
    begun_s = time.monotonic()
    why = await _explain(client, arguments, decision)
    if decision.oldest_age_s >= 0.0:
        age_s = decision.oldest_age_s + time.monotonic() - begun_s
        decision = replace(decision, oldest_age_s=age_s)
    if arguments.follow:
        # The subscription delivers any expiry or change next, so no read is needed.
        return decision, why
    reading = await client.read(decision.subject, linearizable=False, timeout=arguments.timeout)
    present = reading.decision
    if present is None:
        raise ValueError(f"the answer on '{decision.subject}' ended during the search; ask again")
    if present.revision == decision.revision:
        return present, why
    # At the level `fused`, a change of the confidence alone increments the revision.
    if (present.status, present.choice) == (decision.status, decision.choice):
        return decision, why
    print('the answer changed during the search for its evidence; ask again', file=sys.stderr)
    return present, None


async def _explain(
    client: AsyncioSwarmClient, arguments: argparse.Namespace, decision: Decision
) -> Explanation:
    """Look up the evidence in the robots' event logs, as the dashboard does."""
    from swarm_consensus.client import SwarmClientError
    from swarm_consensus.views.decision_log import line_of
    from swarm_consensus.views.evidence.decisions import explain_line
    from swarm_consensus.views.evidence.ids import DecisionId
    from swarm_consensus.views.history.reader import EventLogError, EventLogReader

    status = await client.status(timeout=arguments.timeout)
    namespaces = _namespaces(arguments)

    async def read(robot: str, stream: str, **options: Any) -> Any:
        log = client.log if robot == status.robot else client.log.of(namespaces.get(robot, robot))
        try:
            return await log.read(stream, **options)
        except SwarmClientError as error:
            raise EventLogError(str(error)) from None

    line = line_of(decision, 0, {status.robot})
    key = DecisionId(0, line.proposer or status.robot, line.level, line.revision, line.subject)
    return await explain_line(EventLogReader(read), [status.robot, *status.alive], key, line)
