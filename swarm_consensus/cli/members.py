"""Show the members, the leader and the voters, or change the voters."""

from __future__ import annotations

import argparse
import asyncio
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
import os
import sys
import time
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from swarm_consensus.core.client.cli.asking import add_robot_arguments, ask
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.views.text import plain, sight

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient
    from swarm_consensus.core.loop.values.events import Peer, RobotStatus
    from swarm_consensus.views.live.listener import Listener
    from swarm_consensus.views.values import RobotRow

GROUP = 'operate'
MANUAL = 'committed.md#who-votes'

# Robots report their perception health once per second.
LISTEN_S = 3.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_robot_arguments(parser, timeout=15.0, positional_file=True)
    parser.add_argument('--promote', nargs='+', default=[], help='promote these learners to voters')
    parser.add_argument('--demote', nargs='+', default=[], help='demote these voters to learners')
    parser.add_argument('--add', nargs='+', default=[], help='add these robots as learners')
    parser.add_argument(
        '--remove', nargs='+', default=[], help='remove these robots from the voters and learners'
    )


def changed(
    arguments: argparse.Namespace, voters: Sequence[str], learners: Sequence[str]
) -> tuple[list[str], list[str]]:
    """
    Return the voters and learners after applying the arguments.

    :raises ValueError: a robot's current role does not fit the option.
    """
    new_voters, new_learners = list(voters), list(learners)
    for option, source, target in (
        ('promote', new_learners, new_voters),
        ('demote', new_voters, new_learners),
    ):
        for robot in getattr(arguments, option):
            if robot not in source:
                kind = 'learner' if option == 'promote' else 'voter'
                raise ValueError(f"--{option} {robot}: '{robot}' is not a {kind}")
            source.remove(robot)
            target.append(robot)
    for robot in arguments.remove:
        if robot not in new_voters + new_learners:
            raise ValueError(f"--remove {robot}: '{robot}' is not a member")
        (new_voters if robot in new_voters else new_learners).remove(robot)
    for robot in arguments.add:
        if robot in new_voters + new_learners:
            raise ValueError(f"--add {robot}: '{robot}' is a member already")
        new_learners.append(robot)
    return new_voters, new_learners


def describe(
    status: RobotStatus,
    namespace: str = '',
    sees: Mapping[str, str] = MappingProxyType({}),
    admission: str = '',
    problems: Mapping[str, str] = MappingProxyType({}),
) -> list[str]:
    """
    Return one line per member as seen by the queried robot, plus the commands to run if swarm.yaml
    and the Raft log list different robots.

    :param namespace: namespace of the queried robot, if it differs from its name.
    :param sees: perception health (`RobotRow.sees`), by robot.
    :param admission: admission status reported by the queried robot (`RobotRow.admission`).
    :param problems: why robots make no progress (`RobotRow.problem`), by robot.
    """
    peers = {peer.robot: peer for peer in status.peers}
    members = (*status.voters, *status.learners)
    others = _outside_log(status, members)
    lines = [_headline(status)]
    for robot in (*members, *others):
        peer = peers.get(robot)
        words = [
            'leader' if robot == status.leader else '',
            _part_in_log(status, robot, peer),
            _liveness(status, robot, peer, is_member=robot in members),
            *_details(peer, problems.get(robot, ''), sees.get(robot, '')),
        ]
        lines.append(f'  {robot:<16} {", ".join(filter(None, words))}')
    if members and status.has_quorum:
        missing, gone, guests = _differences(status, members, others, peers)
        lines += _commands(status.robot, namespace, missing=missing, gone=gone, guests=guests)
        if missing or gone:
            return lines
    return [*lines, admission] if admission else lines


def _headline(status: RobotStatus) -> str:
    return (
        f'swarm {status.swarm}, term {status.term}, as {status.robot} sees it: '
        f'{"has a quorum" if status.has_quorum else "NO QUORUM"}'
        f'{", changing its membership" if status.changing_membership else ""}'
    )


def _outside_log(status: RobotStatus, members: Sequence[str]) -> list[str]:
    """Return the known robots that are neither voters nor learners."""
    # Omit guests that have left and were never in swarm.yaml.
    known = {peer.robot for peer in status.peers if peer.state is not None or not peer.guest}
    return sorted({*known, status.robot} - {*members})


def _part_in_log(status: RobotStatus, robot: str, peer: Peer | None) -> str:
    """Describe a robot's part in the log; the queried robot itself has no `peer`."""
    if robot in status.voters:
        return 'voter'
    if robot in status.learners:
        return 'learner'
    is_guest = status.guest if peer is None else peer.guest
    if is_guest:
        return 'guest'
    return 'not in the log' if status.voters or status.learners else ''


def _liveness(status: RobotStatus, robot: str, peer: Peer | None, *, is_member: bool) -> str:
    """Describe whether a robot is alive, or why the queried robot does not track it."""
    if robot == status.robot:
        return 'alive'
    if is_member and (peer is None or peer.guest):
        return 'not in swarm.yaml'
    return '' if peer is None else _state(peer, robot in status.alive)


def _details(peer: Peer | None, problem: str, sees: str) -> Iterator[str]:
    if problem:
        yield f'WARNING: {plain(problem)}'
    if peer is not None and peer.match_index:
        yield f'log {peer.match_index}'
    if sees:
        yield f'sees: {plain(sees)}'


class _Differences(NamedTuple):
    """
    The peers on which swarm.yaml and the log differ.

    :param missing: in swarm.yaml, but not in the log.
    :param gone: in the log, but not in swarm.yaml.
    :param guests: alive, but in neither.
    """

    missing: list[str]
    gone: list[str]
    guests: list[str]


def _differences(
    status: RobotStatus, members: Sequence[str], others: Sequence[str], peers: Mapping[str, Peer]
) -> _Differences:
    in_file = {status.robot, *(robot for robot, peer in peers.items() if not peer.guest)}
    return _Differences(
        missing=[robot for robot in others if robot in in_file and robot != status.robot],
        gone=[robot for robot in members if robot not in in_file],
        guests=[robot for robot in others if robot not in in_file and robot in status.alive],
    )


def _commands(
    robot: str, namespace: str, missing: Sequence[str], gone: Sequence[str], guests: Sequence[str]
) -> list[str]:
    """Return the commands that add robots to the Raft membership or remove them."""
    asked = f'swarm members --robot {robot}' + (f' --namespace {namespace}' if namespace else '')
    lines = []
    if missing:
        lines.append(f'to add the robots that swarm.yaml lists: {asked} --add {" ".join(missing)}')
    if gone:
        lines.append(
            f'to remove the robots that it does not list: {asked} --remove {" ".join(gone)}'
        )
    if guests:
        lines.append(
            f'guests do not take part in committed decisions; to add them: {asked} --add '
            f'{" ".join(guests)}'
        )
    return lines


def _state(peer: Peer, alive: bool) -> str:
    """Describe the state of a peer."""
    if peer.state is None:
        return 'never heard'
    state = peer.state.name.lower()
    return f'{state}, not heard' if peer.state.is_member and not alive else state


def _rows(listener: Listener, robots: Sequence[str]) -> dict[str, RobotRow]:
    """Return the robots' /diagnostics rows once all have reported, or after a timeout."""
    deadline = time.monotonic() + LISTEN_S
    while True:
        found = {row.robot: row for row in listener.look().robots if row.sees}
        if found.keys() >= set(robots) or time.monotonic() > deadline:
            return found
        time.sleep(0.05)


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.views.live.listener import Listener

    async def question(client: AsyncioSwarmClient) -> int:
        status = await client.status()
        wanted = changed(arguments, status.voters, status.learners)
        if wanted != (list(status.voters), list(status.learners)):
            answer = await client.change_membership(*wanted, timeout=arguments.timeout)
            if not answer.status.answered:
                print(escaped(f'{answer.status.name}: {answer.reason}'), file=sys.stderr)
                return 1
            # The latest status may predate the change.
            status = replace(
                status,
                voters=answer.voters,
                learners=answer.learners,
                changing_membership=False,
                peers=tuple(
                    replace(peer, guest=peer.guest and peer.robot not in arguments.add)
                    for peer in status.peers
                ),
            )
        with Listener(status.swarm) as listener:
            rows = await asyncio.to_thread(_rows, listener, status.alive)
            problems = {row.robot: row.problem for row in listener.look().robots}
        sees = {robot: sight(row).plain for robot, row in rows.items()}
        admission = rows[status.robot].admission if status.robot in rows else ''
        lines = describe(status, arguments.namespace or '', sees, admission, problems)
        print('\n'.join(map(escaped, lines)))
        return 0

    return ask(arguments, question)
