"""`swarm keys FILE --list`, `--admit`, `--revoke` and `--replace`: the keys of a running swarm."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
import math
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.keys.rights import ROBOT
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.access.cli.key_directory import compare_with_file, save_changes
from swarm_consensus.features.admin.access.history.changes import describe, digest, signed
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyringChange, KeyringStatus
from swarm_consensus.features.admin.access.messages import KeyReport

if TYPE_CHECKING:
    from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
    from swarm_consensus.features.admin.access.client import AsyncioKeyMethods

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
    :param trust: digest of the last change, in hexadecimal, if the user has checked the history.
    """

    name: str
    key: bytes = b''
    role: str = ''
    revokes: bool = False
    force: bool = False
    trust: str = ''


async def list_keys(client: AsyncioBaseClient, swarm: Swarm, timeout: float) -> int:
    """Print the keys as one robot knows them."""
    report = await _read(client, timeout)
    lines = [f'valid keys, as {report.robot} knows them:']
    lines += [f'  {each.name:<16} {each.role:<10} {each.key.hex()}' for each in report.holders]
    lines += [f'change {change.number}: {describe(change)}' for change in report.changes]
    if report.count:
        lines += _confirmations(report, report.count)
    lines += [f'WARNING: {problem}' for problem in report.problems]
    saved = compare_with_file(swarm, report.changes)
    lines += [f'WARNING: {report.robot} lacks {each}; repeat its command' for each in saved.added]
    lines += [f'WARNING: {line}' for line in saved.warnings()]
    print('\n'.join(map(escaped, lines)))
    return 0


async def change_keys(
    client: AsyncioBaseClient, swarm: Swarm, keys: Keys, order: KeyOrder, timeout: float
) -> int:
    """
    Sign and commit a change, and print where it holds; return 0 if all robots in reach confirm it.

    :raises ValueError: the change was not made; the message says why.
    """
    report = await _read(client, timeout)
    ahead = max(report.robots, key=lambda each: each.count, default=None)
    if ahead is None or ahead.count <= report.count or order.force:
        return await _change(client, swarm, keys, order, report, timeout)
    # A new robot lacks the changes of operators that its swarm.yaml no longer lists.
    print(escaped(f'{report.robot} lacks changes of keys; asking {ahead.robot}'))
    namespace = next((x.namespace for x in swarm.robots if x.name == ahead.robot), ahead.robot)
    async with type(client)(namespace=namespace, discovery_timeout=timeout) as other:
        return await _change(other, swarm, keys, order, await _read(other, timeout), timeout)


async def _change(
    client: AsyncioBaseClient,
    swarm: Swarm,
    keys: Keys,
    order: KeyOrder,
    report: KeyReport,
    timeout: float,
) -> int:
    report = await _repeat_lost_changes(client, swarm, order, report, timeout)
    history = KeyHistory(swarm.name, keys.keyring())
    history.extend(report.changes)
    verified = history.count == report.count
    if not verified:
        history = await _confirmed_history(client, swarm, order, report, history, timeout)
    # An admission is signed again if that vouches for changes which this swarm.yaml cannot verify.
    if (done := _done_by(order, report)) and (verified or not order.key):
        print(escaped(f'change {done.number} is committed already: {describe(done)}'))
        save_changes(swarm, history.changes)
        return await _await_confirmations(client, report, done.number, timeout)
    change = signed(swarm.name, _draft(history, keys.robot, order, report), keys.signing_key)
    if not order.force and (doubt := next(_doubts(report, change), '')):
        raise ValueError(escaped(f'{doubt}. Nothing has changed; to go on, add --force'))
    # With its key or its role, a station may lose the right to get the response.
    cut_off = change.name == keys.robot and swarm.network.link != 'shared'
    holders: set[str] = set()
    if cut_off:
        from swarm_consensus.features.admin.access.cli.witnesses import watch_announcements

        await watch_announcements(client, digest(swarm.name, change), holders.update)
    await _commit(client, change, report.robot, holders, timeout, cut_off)
    print(f'change {change.number} is committed: {describe(change)}', flush=True)
    save_changes(swarm, [*history.changes, change])
    for note in _notes(swarm, report, change):
        print(escaped(note))
    if not cut_off:
        return await _await_confirmations(client, report, change.number, timeout)
    robots = [each.robot for each in report.robots]
    await _wait(lambda: holders.issuperset(robots), CONFIRM_S)
    statuses = tuple(KeyringStatus(x, change.number if x in holders else -1) for x in robots)
    return _print_confirmations(replace(report, robots=statuses), change.number)


async def _repeat_lost_changes(
    client: AsyncioBaseClient, swarm: Swarm, order: KeyOrder, report: KeyReport, timeout: float
) -> KeyReport:
    """
    Commit the changes that only the key directory still has, and return the new report.

    The robots lose changes in a restore on empty disks. A new change would become their rival.

    :raises ValueError: such a change failed, and the order has no `force`.
    """
    for lost in compare_with_file(swarm, report.changes).added:
        problem = '' if order.force else next(_doubts(report, lost.change), '')
        if not problem:
            answer = await _keys(client).commit(lost.change, timeout=timeout)
            if answer.status is not Status.DECIDED:
                problem = f'{answer.status.name}: {answer.reason}'
        if problem and order.force:
            break
        if problem:
            advice = "Copy that file to a robot's keys and restart the robot, or add --force"
            text = f'{report.robot} lacks {lost}. Repeating it failed: {problem}. {advice}'
            raise ValueError(escaped(text))
        print(escaped(f'the robots had lost {lost}; it is committed again'))
        report = await _read(client, timeout)
    return report


async def _confirmed_history(
    client: AsyncioBaseClient,
    swarm: Swarm,
    order: KeyOrder,
    report: KeyReport,
    verified: KeyHistory,
    timeout: float,
) -> KeyHistory:
    """
    Return the reported history, of which swarm.yaml verifies only a part.

    The next signature vouches for all of it, so the word of the connected robot is not enough.

    :raises ValueError: neither a majority of the robots nor the user confirms it.
    """
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.features.admin.access.cli.witnesses import attesting_robots

    rest = report.changes[verified.count :]
    history = verified.copy(rest)
    if history.count != report.count:
        reason = 'the change does not follow the previous one'
        raise ValueError(
            escaped(f'change {history.count + 1} of {report.robot} is not valid here: {reason}')
        )
    if order.trust == history.head.hex():
        return history
    robots = await attesting_robots(client, swarm, history, timeout)
    if len(robots) >= (needed := majority(len(swarm.robots))):
        return history
    lines = [
        f'{swarm.file.name} cannot verify these changes of {report.robot}: {verified.unverified}',
        *(f'  change {x.number}: {describe(x)} {x.key.hex()}'.rstrip() for x in rest),
        f'{len(robots)} of its robots confirm them, and it takes {needed}. Nothing has changed.',
        'Start or update more robots. Or check every change and key above, and then add',
        f'  --trust {history.head.hex()}',
    ]
    raise ValueError('\n'.join(map(escaped, lines)))


def _done_by(order: KeyOrder, report: KeyReport) -> KeyringChange | None:
    """Return the change that has carried out an order, if its result still holds."""
    last = next((each for each in reversed(report.changes) if each.name == order.name), None)
    held = next((each.key for each in report.holders if each.name == order.name), b'')
    if last is None or not last.key == held == order.key:
        return None
    return last if order.role in ('', last.role) else None


async def _commit(
    client: AsyncioBaseClient,
    change: KeyringChange,
    robot: str,
    holders: set[str],
    timeout: float,
    cut_off: bool,
) -> None:
    """
    Commit a change; an announcement counts like the response.

    :param holders: the robots that are known to hold the change; another thread adds to it.
    :param cut_off: whether announcements are watched.
    :raises ValueError: the change was not made, or its outcome is unknown.
    """
    request = asyncio.create_task(_keys(client).commit(change, timeout=timeout))
    await _wait(lambda: request.done() or bool(holders), math.inf)
    if not request.done():
        request.cancel()
        return
    answer = request.result()
    if answer.status is Status.DECIDED:
        holders.add(robot)
    elif answer.status is Status.UNKNOWN and cut_off:
        await _wait(lambda: bool(holders), CONFIRM_S)
    if holders:
        return
    advice = 'This command has changed nothing'
    if answer.status is Status.UNKNOWN:
        advice = 'Check with --list whether the change took effect; repeating the command is safe'
    raise ValueError(escaped(f'{answer.status.name}: {answer.reason}. {advice}'))


async def _wait(condition: Callable[[], bool], timeout: float) -> None:
    deadline = time.monotonic() + timeout
    while not condition() and time.monotonic() < deadline:  # noqa: ASYNC110
        await asyncio.sleep(POLL_S)


async def _await_confirmations(
    client: AsyncioBaseClient, report: KeyReport, number: int, timeout: float
) -> int:
    deadline = time.monotonic() + CONFIRM_S
    while True:
        latest = (await _keys(client).read(number, timeout=timeout)).report
        if (latest is not None and not _unconfirmed(latest, number)) or time.monotonic() > deadline:
            break
        await asyncio.sleep(POLL_S)
    if latest is None:
        print(f'{report.robot} no longer answers; check with --list', file=sys.stderr)
        return 1
    return _print_confirmations(latest, number)


def _print_confirmations(report: KeyReport, number: int) -> int:
    """Print where a change holds, and return the exit code."""
    print('\n'.join(map(escaped, _confirmations(report, number))))
    return 1 if _unconfirmed(report, number) else 0


async def _read(client: AsyncioBaseClient, timeout: float) -> KeyReport:
    """Return a report with all changes."""
    changes: tuple[KeyringChange, ...] = ()
    while True:
        answer = await _keys(client).read(len(changes), timeout=timeout)
        if (report := answer.report) is None:
            hint = 'a robot without keys does not list keys'
            raise ValueError(escaped(f'{answer.status.name}: {answer.reason}; {hint}'))
        changes += report.changes
        if len(changes) >= report.count or not report.changes:
            return replace(report, changes=changes)


def _draft(history: KeyHistory, author: str, order: KeyOrder, report: KeyReport) -> KeyringChange:
    """Return the unsigned change that continues a history."""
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
    return KeyringChange(number, history.head, order.name, order.key, role, revoked, author)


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
    if change.role == ROBOT and not named and not change.revoked:
        if any(robot.consensus.get('membership') == 'open' for robot in swarm.robots):
            yield f'{name} can now join: swarm up {swarm.file.name} --guests {name}'
        else:
            yield f'{name} can join only if `robots` lists it, or with `membership: open`'
    if change.revoked and change.key and name == change.author:
        yield (
            'put the new key file in place of the old one, list the key under `members`, and '
            'repeat this command, so that the new key vouches for the changes of the old one'
        )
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
        ('NOT CONFIRMED (other swarm.yaml or bad link)', missing),
        ('not in reach; it holds there only after they are back', report.absent),
    )
    return [f'{text}: {", ".join(robots)}' for text, robots in groups if robots]


def _keys(client: AsyncioBaseClient) -> AsyncioKeyMethods:
    # Imported late, because the other actions of `swarm keys` need no ROS.
    from swarm_consensus.core.client.attributes import methods_of
    from swarm_consensus.features.admin.access.client import AsyncioKeyMethods

    return methods_of(client, AsyncioKeyMethods)
