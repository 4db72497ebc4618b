"""Apply the changed policies of swarm.yaml to the running robots."""

from __future__ import annotations

import argparse
import asyncio
from functools import partial
import sys
import time
from typing import Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.tuning.changes import TUNABLE_KEYS
from swarm_consensus.features.tuning.differences import (
    RESTART,
    policy_differences,
    requested_keys,
    require_same_swarm,
)
from swarm_consensus.features.tuning.listing import PolicyListing

GROUP = 'operate'
MANUAL = 'tuning.md'
RETRY_S = 0.2


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    modes = parser.add_mutually_exclusive_group()
    for flag, text in (
        ('--dry-run', 'show what would change'),
        ('--partial', 'also tune the subjects that have a change which needs a restart'),
        ('--undo', 'revert the last change; may be repeated'),
        ('--reset', 'let each robot use the file with which it was started'),
        ('--list', 'show the policies in force'),
    ):
        modes.add_argument(flag, action='store_true', help=text)
    add_robot_arguments(parser, timeout=10.0, positional_file=True)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not (arguments.described or arguments.list or arguments.undo or arguments.reset):
        print('give the swarm.yaml to apply, or --list, --undo or --reset', file=sys.stderr)
        return 2
    return ask(arguments, partial(_run, arguments))


async def _run(arguments: argparse.Namespace, client: Any) -> int:
    listing = await _current_listing(client, arguments.timeout)
    if listing.swarm and arguments.described:
        require_same_swarm(arguments.described, listing)
    if listing.swarm and arguments.list:
        _print_listing(listing)
    if arguments.list or not listing.status.answered:
        return exit_code(listing)
    if arguments.undo or arguments.reset:
        return await _revert(arguments, client, listing)
    return await _apply(arguments, client, listing)


async def _current_listing(client: Any, timeout_s: float) -> PolicyListing:
    """Return the robot's listing, after waiting up to the timeout for an election to end."""
    end_s = time.monotonic() + timeout_s
    while True:
        listing: PolicyListing = await client.policies.list(timeout=timeout_s)
        if listing.status is not Status.NO_QUORUM or time.monotonic() >= end_s:
            return listing
        await asyncio.sleep(RETRY_S)


async def _apply(arguments: argparse.Namespace, client: Any, listing: PolicyListing) -> int:
    swarm = arguments.described
    differences = policy_differences(swarm, listing)
    if not differences:
        print(f'The policies of {swarm.file.name} are in force; nothing to change.')
        return 0
    restarts = [found for found in differences if found.needs_restart]
    tunable = [found for found in differences if not found.needs_restart]
    # A confidence that was chosen for other labels or another temperature means something else.
    held = set() if arguments.partial else {found.subject for found in restarts}
    changes = [found for found in tunable if found.subject not in held]
    for found in changes:
        print(escaped(f'to change: {found.text}'))
    code = 0
    if changes and not arguments.dry_run:
        outcome = await client.policies.tune(requested_keys(changes), timeout=arguments.timeout)
        code = exit_code(outcome)
        if not code:
            print(f'Committed as log entry {outcome.revision}; --undo reverts it.')
    if not restarts:
        return code
    lines = [f'needs a restart: {found.text}' for found in restarts]
    lines += [f'held back: {found.text}' for found in tunable if found.subject in held]
    lines.append(f'To apply these, {RESTART}; then run this command again.')
    if len(changes) < len(tunable):
        lines.append('--partial applies the held keys now.')
    print('\n'.join(map(escaped, lines)), file=sys.stderr)
    return 1


async def _revert(arguments: argparse.Namespace, client: Any, before: PolicyListing) -> int:
    revert = client.policies.undo if arguments.undo else client.policies.reset
    outcome = await revert(timeout=arguments.timeout)
    if not outcome.status.answered:
        return exit_code(outcome)
    if outcome.revision == before.revision:
        print('No policy is tuned; nothing to change.')
        return 0
    after = await client.policies.list(timeout=arguments.timeout)
    subjects = after.subjects.keys() & before.subjects.keys() if after.has_content else ()
    for subject in sorted(subjects):
        for key, new in after.subjects[subject].keys.items():
            if new != (old := before.subjects[subject].keys.get(key)):
                print(escaped(f'subjects.{subject}.{key} is now {new}, was {old}'))
    print(f'Committed as log entry {outcome.revision}. No file was changed.')
    return 0


def _print_listing(listing: PolicyListing) -> None:
    print(escaped(f'# in force on {listing.robot}; changes to undo: {listing.undo_steps}'))
    for subject, policy in listing.subjects.items():
        tuned = ', '.join(policy.overridden)
        print(escaped(f'{subject}:  # {f"tuned: {tuned}" if tuned else "from its swarm.yaml"}'))
        for key in TUNABLE_KEYS:
            print(escaped(f'  {key}: {policy.keys[key]}'))
