"""Make the keys of a swarm, or admit, revoke and list them while it runs."""

from __future__ import annotations

import argparse
from functools import partial
import os
from pathlib import Path
import secrets
import sys

from swarm_consensus.cli._support.swarm_file import run_with_file
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.client.cli.asking import ask
from swarm_consensus.core.decide.policy.tolerance import tolerable_faults
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import (
    PUBLIC_FILE,
    dealt_files,
    key_file,
    own_key_names,
    public_key_from,
    write_keys,
    write_own_key,
)
from swarm_consensus.core.radio.keys.rights import OPERATOR, ROBOT
from swarm_consensus.core.radio.keys.signing import SEED_BYTES, Signer
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.exposure import KEYS_FOLDER, Exposure, exposure_of
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.access.cli.own_key import make_own_key, role_of
from swarm_consensus.features.admin.access.cli.running import KeyOrder, change_keys, list_keys
from swarm_consensus.features.admin.access.identity import members_of, station_keys

GROUP = 'set up'
MANUAL = 'keys.md'

_CHANGES = ('admit', 'revoke', 'replace')


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument(
        '--out',
        type=file_name,
        metavar='DIR',
        help='output directory (default: `keys: {folder: ...}` of the swarm.yaml, or '
        f'{KEYS_FOLDER}/ beside it)',
    )
    parser.add_argument(
        '--guests',
        nargs='+',
        default=[],
        metavar='NAME',
        help='also generate keys for these guests (`membership: open`)',
    )
    parser.add_argument(
        '--force',
        action='store_true',
        help='overwrite existing keys; with --admit, --revoke or --replace, go on after a warning',
    )
    group = parser.add_argument_group(
        'single keys',
        'Without one of the first five options, keys are generated for all robots and an operator.',
    )
    action = group.add_mutually_exclusive_group()
    action.add_argument('--own', metavar='NAME', help='make the key of this robot or person')
    pair = ('NAME', 'KEY')
    action.add_argument('--admit', nargs=2, metavar=pair, help='admit a key, or change its role')
    action.add_argument('--revoke', metavar='NAME', help='revoke the key of a member')
    action.add_argument('--replace', nargs=2, metavar=pair, help='revoke a key and admit another')
    action.add_argument('--list', action='store_true', help='show the keys and their changes')
    group.add_argument('--role', help='role of the new key: robot, operator, observer, or your own')
    group.add_argument(
        '--as',
        dest='author',
        default='',
        metavar='NAME',
        help='your key, if this machine has those of several stations',
    )
    group.add_argument(
        '--trust',
        default='',
        metavar='DIGEST',
        help='accept earlier changes that neither swarm.yaml nor a majority of its robots confirms',
    )
    group.add_argument('--robot', help='robot to connect to (default: the first that answers)')
    group.add_argument(
        '--timeout', type=seconds, default=10.0, help='timeout in seconds (default: %(default)s)'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    running = arguments.list or any(vars(arguments)[name] is not None for name in _CHANGES)
    if misplaced := _misplaced(arguments, running):
        print(misplaced, file=sys.stderr)
        return 2
    try:
        # The models need not be present on the computer that generates the keys.
        swarm = load_swarm(arguments.file, robots=[])
    except SwarmFileError as error:
        print(error, file=sys.stderr)
        return 2
    named = Path(swarm.keys_folder) if swarm.keys_folder else None
    folder = named or swarm.file.parent / KEYS_FOLDER
    if arguments.out is not None:
        folder = Path(arguments.out).expanduser().absolute()
    try:
        if running:
            return _ask_robot(swarm, arguments)
        if arguments.own is None:
            _deal(swarm, folder, arguments)
        else:
            role = role_of(swarm, arguments.own, arguments.role)
            lines = make_own_key(swarm, folder, arguments.own, role, force=arguments.force)
            print('\n'.join(lines))
    except (KeysError, ValueError) as error:
        print(error, file=sys.stderr)
        return 2
    if named is None or named.resolve() != folder.resolve():
        print(
            f'To use them, write in {swarm.file.name}:\n\nkeys:\n  folder: {_place(swarm, folder)}'
        )
    if exposure_of(swarm.network) is Exposure.OPEN:
        print(f'The swarm stays open until you remove `open: true` from {swarm.file.name}.')
    return 0


def _misplaced(arguments: argparse.Namespace, running: bool) -> str:
    """Return why an option would be ignored, or ''."""
    if arguments.guests and (running or arguments.own is not None):
        return '--guests is only for generating the keys of all robots'
    if arguments.out is not None and running:
        return '--out is only for making keys'
    if arguments.role is not None and not (arguments.own or arguments.admit or arguments.replace):
        return '--role needs --own, --admit or --replace'
    if arguments.trust and (arguments.list or not running):
        return '--trust needs --admit, --revoke or --replace'
    if (arguments.robot or arguments.author) and not running:
        return '--robot and --as need --admit, --revoke, --replace or --list'
    return ''


def _ask_robot(swarm: Swarm, arguments: argparse.Namespace) -> int:
    """List or change the keys of the running swarm."""
    if not swarm.keys_folder:
        raise ValueError(
            f'{swarm.file.name} has no `keys`, so the swarm has none to show or change'
        )
    question = partial(list_keys, swarm=swarm, timeout=arguments.timeout)
    if not arguments.list:
        name, text = arguments.admit or arguments.replace or (arguments.revoke, None)
        try:
            key = b'' if text is None else public_key_from(text)
        except ValueError as error:
            raise ValueError(f'the key of {name} {error}') from None
        role, revokes = arguments.role or '', not arguments.admit
        order = KeyOrder(name, key, role, revokes, arguments.force, arguments.trust)
        keys = station_keys(swarm, arguments.author)
        assert keys is not None
        question = partial(
            change_keys, swarm=swarm, keys=keys, order=order, timeout=arguments.timeout
        )
    # The robot that loses its key could not confirm the change.
    losing = arguments.revoke or (arguments.replace or [''])[0]
    others = [robot for robot in swarm.robots if robot.name != losing] or swarm.robots
    # The client fails over only between robots whose namespace is their name.
    usual = tuple(robot.name for robot in others if robot.namespace == f'/{robot.name}')
    where = argparse.Namespace(
        swarm_file=arguments.file,
        station=arguments.author,
        robot=arguments.robot or usual or others[0].name,
        namespace=None,
        timeout=arguments.timeout,
    )
    return run_with_file(partial(ask, question=question), where)


def _deal(swarm: Swarm, folder: Path, arguments: argparse.Namespace) -> None:
    """Deal the keys of the robots that have none of their own."""
    names = [robot.name for robot in swarm.robots if robot.name not in swarm.members]
    if not names:
        raise ValueError('`members` has a key for every robot, so there is nothing to generate')
    names += arguments.guests
    own = own_key_names(folder)
    if taken := [name for name in names if name in own or name in swarm.members]:
        raise ValueError(f'{taken[0]} has made its own key; remove it first, or leave it out')
    faults_max = min(_faults_max(swarm), len(names) - 1) if swarm.members else _faults_max(swarm)
    secret = secrets.token_bytes(SEED_BYTES)
    has_operator = _needs_operator(swarm, names) and (arguments.force or OPERATOR not in own)
    operator = Signer(secret).public_key if has_operator else b''
    dealt = deal(swarm.name, names, faults_max, operator=operator)
    write_keys(folder, dealt, replace=arguments.force)
    uses = {PUBLIC_FILE: 'for every robot'} | {key_file(x): f'for {x} alone' for x in dealt}
    for name in sorted(set(dealt_files(folder)) - set(uses)):
        uses[name] = 'belongs to an earlier key set and is obsolete'
    if has_operator:
        write_own_key(folder, swarm.name, OPERATOR, secret)
        uses[key_file(OPERATOR)] = 'for you; it stays on this machine'
    print(f'keys of swarm {swarm.name}, for {len(dealt)} robots; {_coin(faults_max)}')
    width = max(map(len, uses))
    for name, use in uses.items():
        print(f'  {_shown(folder)}/{name.ljust(width)}  {use}')
    place = _place(swarm, Path(swarm.keys_folder or folder))
    print(
        f'Copy {PUBLIC_FILE} and its own file to each robot, and none of the others. They go into '
        f'{place}/' + ('.' if place.is_absolute() else f' beside its {swarm.file.name}.')
    )


def _needs_operator(swarm: Swarm, robots: list[str]) -> bool:
    """Return whether the file lists no station, and nobody has the name of the operator."""
    has_stations = any(each.role != ROBOT for each in members_of(swarm))
    is_free = OPERATOR not in (*robots, *swarm.members)
    return is_free and not has_stations


def _place(swarm: Swarm, folder: Path) -> Path:
    """Return a directory as swarm.yaml would name it."""
    base = swarm.file.parent
    return folder.relative_to(base) if folder.is_relative_to(base) else folder


def _faults_max(swarm: Swarm) -> int:
    """Return the configured number of Byzantine robots, or else the most that is tolerable."""
    given = [robot.consensus.get('agreed_faults_max', -1) for robot in swarm.robots]
    said = max(number for number in given if isinstance(number, int))
    return said if said >= 0 else tolerable_faults(len(swarm.robots), lies=True)


def _coin(faults_max: int) -> str:
    if not faults_max:
        return 'each robot can compute the common coin alone, as none may lie'
    those = 'the one robot that may lie' if faults_max == 1 else f'the {faults_max} that may lie'
    return f'any {faults_max + 1} of them can compute the common coin together, and {those} cannot'


def _shown(folder: Path) -> str:
    """Return a directory path for display, relative if it is under the working directory."""
    relative = os.path.relpath(folder)
    return str(folder) if relative.startswith('..') else relative
