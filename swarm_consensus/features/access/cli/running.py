"""`swarm keys FILE --list`, `--admit`, `--revoke` and `--replace`: the keys of a running swarm."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.cli.printing import escaped
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.raft.quorum import majority
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.transport.keys import Keys
from swarm_consensus.core.transport.rights import ROBOT
from swarm_consensus.features.access.history.changes import describe, signed
from swarm_consensus.features.access.history.key_history import KeyHistory
from swarm_consensus.features.access.history.messages import KeyringChange
from swarm_consensus.features.access.manifest import FORMAT
from swarm_consensus.features.access.messages import KeyReport

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient

# How long the command waits for the robots in reach to confirm a change.
CONFIRM_S, POLL_S = 3.0, 0.1


@value
class KeyOrder:
    """
    The change that the user asks for.

    :param key: the new public key; empty to revoke only.
    :param role: its role; '' keeps the current one.
    :param revokes: whether the name's current key is to be revoked.
    :param force: go on although the change costs the quorum, or the robot may lack changes.
    """

    name: str
    key: bytes = b''
    role: str = ''
    revokes: bool = False
    force: bool = False


async def list_keys(client: AsyncioSwarmClient, timeout: float) -> int:
    """Print the keys as one robot knows them."""
    report = await _read(client, timeout)
    lines = [f'valid keys, as {report.robot} knows them:']
    lines += [f'  {each.name:<16} {each.role:<10} {each.key.hex()}' for each in report.holders]
    lines += [f'change {change.number}: {describe(change)}' for change in report.changes]
    if report.count:
        lines += _confirmations(report, report.count)
    lines += [f'WARNING: {problem}' for problem in report.problems]
    print('\n'.join(map(escaped, lines)))
    return 0


async def change_keys(
    client: AsyncioSwarmClient, swarm: Swarm, keys: Keys, order: KeyOrder, timeout: float
) -> int:
    """
    Sign and commit a change, and print where it holds; return 0 if all robots in reach confirm it.

    :raises ValueError: the change was not made; the message says why.
    """
    report = await _read(client, timeout)
    change = signed(swarm.name, _draft(swarm, keys, order, report), keys.signing_key)
    if not order.force and (doubt := next(_doubts(report, change), '')):
        raise ValueError(escaped(f'{doubt}. Nothing has changed; to go on, add --force'))
    answer = await client.keys.commit(change, timeout=timeout)
    if answer.status is Status.UNKNOWN:
        raise ValueError(
            escaped(f'UNKNOWN: {answer.reason}. Check with --list whether the change holds')
        )
    if answer.status is not Status.DECIDED:
        raise ValueError(escaped(f'{answer.status.name}: {answer.reason}. Nothing has changed'))
    print(f'change {change.number} is committed: {describe(change)}', flush=True)
    for note in _notes(swarm, report, change):
        print(escaped(note))
    deadline = time.monotonic() + CONFIRM_S
    while True:
        latest = (await client.keys.read(change.number, timeout=timeout)).report
        done = latest is not None and not _unconfirmed(latest, change.number)
        if done or time.monotonic() > deadline:
            break
        await asyncio.sleep(POLL_S)
    if latest is None:
        print(f'{report.robot} no longer answers; check with --list', file=sys.stderr)
        return 1
    print('\n'.join(map(escaped, _confirmations(latest, change.number))))
    return 0 if done else 1


async def _read(client: AsyncioSwarmClient, timeout: float) -> KeyReport:
    """Return a report with all changes."""
    changes: tuple[KeyringChange, ...] = ()
    while True:
        answer = await client.keys.read(len(changes), timeout=timeout)
        if (report := answer.report) is None:
            hint = 'a robot without keys, or of an older release, does not list keys'
            raise ValueError(escaped(f'{answer.status.name}: {answer.reason}; {hint}'))
        changes += report.changes
        if len(changes) >= report.count or not report.changes:
            return replace(report, changes=changes)


def _draft(swarm: Swarm, keys: Keys, order: KeyOrder, report: KeyReport) -> KeyringChange:
    """Return the unsigned change. Its signature vouches for all earlier ones, so verify them."""
    history = KeyHistory(swarm.name, keys.keyring())
    history.extend(report.changes)
    if history.count != report.count:
        reason = history.unverified or 'it does not follow the change before it'
        raise ValueError(
            escaped(f'change {history.count + 1} of {report.robot} is not valid here: {reason}')
        )
    # swarm.yaml on this machine may already list the new key, so the robot names the old one.
    held = next((each for each in report.holders if each.name == order.name), None)
    if order.revokes and held is None:
        raise ValueError(f'"{order.name}" has no valid key; --list shows the keys')
    revoked = held.key if held and order.revokes and held.key != order.key else b''
    for name, each in history.keyring.holders.items():
        if each.key == revoked and name != order.name:
            raise ValueError(escaped(f'{report.robot} names the key of {name} for {order.name}'))
    role = order.role or (held.role if held and order.revokes else '')
    if order.key and not role:
        raise ValueError(f'add --role: {", ".join(history.keyring.roles)}')
    role = role if order.key else ''
    number = history.count + 1
    return KeyringChange(number, history.head, order.name, order.key, role, revoked, keys.robot)


def _doubts(report: KeyReport, change: KeyringChange) -> Iterator[str]:
    for each in report.robots:
        if each.count > report.count:
            yield f'{each.robot} knows changes that {report.robot} lacks; ask it with --robot'
    if change.revoked and change.name in report.voters:
        left = {each.robot for each in report.robots}.intersection(report.voters) - {change.name}
        if len(left) < (needed := majority(len(report.voters))):
            until = f'{change.name} runs with its new key' if change.key else 'more voters are back'
            yield (
                f'WARNING: this costs the quorum: {len(left)} of the {len(report.voters)} voters '
                f'would be left, and it takes {needed}. Nothing can be committed until {until}. '
                'Change the voters first (`swarm members`)'
            )


def _notes(swarm: Swarm, report: KeyReport, change: KeyringChange) -> Iterator[str]:
    """Yield what the user still has to do or to know."""
    name = change.name
    named = any(robot.name == name for robot in swarm.robots)
    if 0 < report.format < FORMAT:
        yield (
            f'WARNING: the swarm uses format {report.format}, so a robot may run a release that '
            'ignores changes of keys; such a robot never confirms'
        )
    if change.role == ROBOT and not named and not change.revoked:
        if any(robot.consensus.get('membership') == 'open' for robot in swarm.robots):
            yield f'{name} can now join: swarm up {swarm.file.name} --guests {name}'
        else:
            yield f'{name} can join only if `robots` lists it, or with `membership: open`'
    if change.revoked and not change.key and name in report.voters:
        yield f'{name} remains a voter, but never answers; remove it with `swarm members --remove`'
    agreed = any(subject.get('level') == 'agreed' for subject in swarm.subjects.values())
    if change.revoked and named and agreed:
        if not change.key:
            yield f'at the level agreed, {name} now counts as one of the faulty robots'
        elif name not in swarm.members:
            yield f'{name} has no share of the common coin now; list its key under `members`'


def _unconfirmed(report: KeyReport, number: int) -> list[str]:
    return [each.robot for each in report.robots if each.count < number or each.differs]


def _confirmations(report: KeyReport, number: int) -> list[str]:
    missing = _unconfirmed(report, number)
    confirmed = sorted(each.robot for each in report.robots if each.robot not in missing)
    groups = (
        (f'change {number} holds on', confirmed),
        ('NOT CONFIRMED (older release, other swarm.yaml or bad link)', missing),
        ('not in reach; it holds there only after they are back', report.absent),
    )
    return [f'{text}: {", ".join(robots)}' for text, robots in groups if robots]
