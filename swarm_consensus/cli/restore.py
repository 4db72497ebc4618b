"""Verify an archive of `swarm backup`, and restore it into a new swarm."""

from __future__ import annotations

import argparse
import secrets
import shlex
import sys

from swarm_consensus.cli._support.termination import termination_as_interrupt
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.operations.backup.archive import Archive, BackupError
from swarm_consensus.operations.backup.damage import damaged_files
from swarm_consensus.operations.backup.description import INCOMPLETE, describe
from swarm_consensus.operations.backup.restore import left_out, restore
from swarm_consensus.operations.recovery.known_keys import kept_lines
from swarm_consensus.operations.setup.account import require_account

GROUP = 'operate'
MANUAL = 'backup.md#restore'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('archive', type=file_name, metavar='ARCHIVE', help='the file to read')
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument(
        '--describe', action='store_true', help='only verify the archive and show its content'
    )
    # Not `swarm_file`, with which `main` would start a station to reach the robots.
    action.add_argument(
        '--swarm-file',
        dest='file',
        type=file_name,
        metavar='FILE',
        help='the swarm.yaml of the new swarm',
    )
    parser.add_argument(
        '--robots',
        default='',
        help='comma-separated list of the robots on this host (default: all); needs --label',
    )
    parser.add_argument(
        '--label',
        default='',
        help='any text that is the same on all hosts and new for each restore, such as the time',
    )
    parser.add_argument(
        '--replace',
        action='store_true',
        help='move the directories of the stopped robots aside; loads, stops and revocations stay',
    )
    parser.add_argument(
        '--allow-missing',
        action='store_true',
        help='accept an incomplete archive, or one with robots that the file does not name',
    )
    parser.add_argument(
        '--allow-damaged',
        action='store_true',
        help='accept damaged files; each robot handles them like damage on its own disk',
    )
    parser.add_argument(
        '--allow-revived',
        action='append',
        default=[],
        metavar='NAME',
        help="if the changes of keys conflict, accept the loss of this member's revocation",
    )
    parser.add_argument(
        '--as-root', action='store_true', help='under sudo, confirm that root runs the robots'
    )


@termination_as_interrupt()
def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if arguments.robots and not arguments.label and not arguments.describe:
        print(
            '--robots needs --label: any text that is the same on all hosts and new for each '
            'restore, such as the date and time',
            file=sys.stderr,
        )
        return 2
    try:
        with open(arguments.archive, 'rb') as file:
            archive = Archive(file)
            damaged = damaged_files(archive)
            print(*describe(archive, damaged), sep='\n', flush=True)
            if damaged and not arguments.allow_damaged:
                reason = 'the archive has damaged files (--allow-damaged accepts them)'
                raise BackupError('\n  '.join([reason, *damaged]))
            if not arguments.describe:
                _restore(archive, arguments)
    except BackupError as error:
        print(f'{arguments.archive} is refused: {error}', file=sys.stderr)
    except (SwarmFileError, StorageError) as error:
        print(error, file=sys.stderr)
    except OSError as error:
        print(f'{arguments.archive} cannot be read: {error.strerror or error}', file=sys.stderr)
    else:
        return INCOMPLETE if arguments.describe and (archive.index.missing or damaged) else 0
    return 1


def _restore(archive: Archive, arguments: argparse.Namespace) -> None:
    swarm = load_swarm(arguments.file, robots=[])
    lost = [f'{robot}: {reason}' for robot, reason in left_out(archive, swarm).items()]
    if lost and not arguments.allow_missing:
        raise BackupError(
            '\n  '.join(['data would be missing (--allow-missing accepts it)', *lost])
        )
    robots = [robot.name for robot in swarm.robots]
    if arguments.robots:
        robots = [name.strip() for name in arguments.robots.split(',')]
    named = [robot.name for robot in swarm.robots if robot.name in robots]
    require_account(swarm, named, trust_sudo=arguments.as_root)
    label = arguments.label or secrets.token_hex(4)
    result = restore(
        archive,
        swarm,
        robots,
        label,
        replace_old=arguments.replace,
        revivable=arguments.allow_revived,
    )
    print()
    for line in lost:
        print(f'warning: {line}', file=sys.stderr)
    for robot, old in result.replaced.items():
        print(f'moved the old directory of {robot} to {old.aside}')
        if old.damaged:
            print(
                f'warning: it is damaged, so stops and revocations may be lost; check them, and '
                f'whether {robot} has a load',
                file=sys.stderr,
            )
        for stop in old.stops:
            print(escaped(f'kept the stop {stop.name}, which was active on {robot}'))
    for robot, folder in result.folders.items():
        print(f'restored {robot} in {folder}')
    print(
        f'the new swarm has generation {result.generation.number} and the voters '
        f'{", ".join(result.membership.voters)}; it ignores the robots of the old one'
    )
    print(
        'changes after the backup are lost: versions of keys, revisions of subjects and offsets '
        'of streams continue from the archive, so restart the programs that remember them'
    )
    print('missions and tasks continue from the archive, and repeat what they did after it')
    for line in kept_lines(result.keys):
        print(escaped(line))
    if swarm.keys_folder:
        print(
            'keys: revocations that neither the archive nor this machine knows are lost; after the '
            f'start, check: swarm keys {shlex.quote(arguments.file)} --list'
        )
    if result.stopped:
        print('a stop was in force; the robots stay stopped until `swarm stop --release`')
    given = f'{shlex.quote(arguments.archive)} --swarm-file {shlex.quote(arguments.file)}'
    given += f' --label={shlex.quote(label)}' + ' --allow-missing' * bool(lost)
    given += ' --allow-damaged' * arguments.allow_damaged + ' --as-root' * arguments.as_root
    given += ''.join(f' --allow-revived {shlex.quote(each)}' for each in arguments.allow_revived)
    if arguments.replace:
        given += ' --replace'
    print(f'for a robot on another host, run there: swarm restore {given} --robots NAME')
