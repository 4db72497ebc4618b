"""Compares a swarm.yaml with the policies of its running robots, for `swarm check`."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Sequence
import sys
from typing import Any

from swarm_consensus.cli._support.running import process_of
from swarm_consensus.cli._support.swarm_file import run_with_file
from swarm_consensus.core.client.cli.asking import ask
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.tuning.differences import policy_findings

TIMEOUT_S = 5.0


def robot_running_here(swarm: Swarm) -> str | None:
    """Return a robot of the swarm that runs on this machine, without using the network."""
    for robot in swarm.robots:
        if process_of(swarm.name, robot.name, swarm.storage_folder):
            return robot.name
    return None


def compare_with_running(
    swarm: Swarm, robot: str | None, station: str, then: Callable[[Sequence[int | None]], None]
) -> int:
    """
    Print where the file differs from a robot; return 0 only if it is known not to differ.

    :param robot: None asks any.
    :param station: name of the station's key; '' if this machine has only one.
    :param then: gets the robots' domains afterwards, so that it needs no station of its own.
    """

    async def compare(client: Any) -> int:
        listing = await client.policies.list(timeout=TIMEOUT_S)
        findings = policy_findings(swarm, listing) if listing.swarm else ()
        warnings = [f'{listing.robot} runs other policies: {finding}' for finding in findings]
        if not listing.status.answered:
            warnings.append(f'the policies in force are not known: {listing.reason}')
        for warning in warnings:
            print(escaped(f'warning: {warning}'), file=sys.stderr)
        if not warnings:
            print(escaped(f'  its policies are in force on {listing.robot}'))
        return 1 if warnings else 0

    def examine(reaching: argparse.Namespace) -> int:
        code = ask(reaching, compare)
        then(reaching.domains)
        return code

    arguments = argparse.Namespace(
        swarm_file=swarm.file, station=station, robot=robot, namespace=None, timeout=TIMEOUT_S
    )
    return run_with_file(examine, arguments)
