"""Apply the changed policies and calibrations of swarm.yaml to the running robots."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Iterator
from functools import partial
import sys
import time
from typing import Any

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.policy.fitted_keys import shown
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.tuning.changes import TUNABLE_KEYS
from swarm_consensus.features.tuning.differences import (
    RESTART,
    held_subjects,
    policy_differences,
    requested_keys,
    require_same_swarm,
)
from swarm_consensus.features.tuning.listing import PolicyListing
from swarm_consensus.features.tuning.model_differences import unconfirmed_keys
from swarm_consensus.inference.pushed.offers import FILE_SETTINGS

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
    differences = [*policy_differences(swarm, listing), *unconfirmed_keys(swarm, listing)]
    for line in dict.fromkeys(_suspended_keys(listing)):
        print(escaped(line))
    if not differences:
        print(f'The policies of {swarm.file.name} are in force; nothing to change.')
        return 0
    restarts = [found for found in differences if found.needs_restart]
    tunable = [found for found in differences if not found.needs_restart]
    # A confidence that was chosen for other labels or another model means something else.
    held = set() if arguments.partial else held_subjects(differences)
    changes = [found for found in tunable if held.isdisjoint(found.subjects)]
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
    lines += [f'held back: {found.text}' for found in tunable if found not in changes]
    lines.append(f'To apply these, {RESTART}; then run this command again.')
    if len(changes) < len(tunable):
        lines.append('--partial applies the held keys now.')
    print('\n'.join(map(escaped, lines)), file=sys.stderr)
    return 1


def _suspended_keys(listing: PolicyListing) -> Iterator[str]:
    """Name the tuned keys that a pushed file does not get."""
    for nodes in listing.calibrations.values():
        for name, node in nodes.items():
            if node.is_pushed and (keys := [x for x in node.overridden if x in FILE_SETTINGS]):
                yield f'not in force: the tuned {keys[0]} of {name}, while it runs a pushed file'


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
    former = dict(_model_keys(before))
    for name, new in _model_keys(after) if after.has_content else ():
        if new != (old := former.get(name, new)):
            print(escaped(f'{name} is now {new}, was {old}'))
    print(f'Committed as log entry {outcome.revision}. No file was changed.')
    return 0


def _model_keys(listing: PolicyListing) -> Iterator[tuple[str, str]]:
    for robot, nodes in listing.calibrations.items():
        for name, node in nodes.items():
            for key, in_force in node.keys.items():
                yield f'{key} of {name} on {robot}', shown(in_force)


def _print_listing(listing: PolicyListing) -> None:
    print(escaped(f'# in force on {listing.robot}; changes to undo: {listing.undo_steps}'))
    for subject, policy in listing.subjects.items():
        tuned = ', '.join(policy.overridden)
        print(escaped(f'{subject}:  # {f"tuned: {tuned}" if tuned else "from its swarm.yaml"}'))
        for key in TUNABLE_KEYS:
            print(escaped(f'  {key}: {policy.keys[key]}'))
    for robot, nodes in listing.calibrations.items():
        for name, node in nodes.items():
            tuned = ', '.join(node.keys if robot in listing.unknown_robots else node.overridden)
            source = f'tuned: {tuned}' if tuned else 'from its swarm.yaml'
            pushed = '; for the model of swarm.yaml, not the pushed one' if node.is_pushed else ''
            print(escaped(f'{robot}/{name}:  # {source}{pushed}'))
            for key, in_force in node.keys.items():
                print(escaped(f'  {key}: {shown(in_force)}'))
