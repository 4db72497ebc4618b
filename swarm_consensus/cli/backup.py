"""Write the data of a running swarm into one archive."""

from __future__ import annotations

import argparse
import math
import os
from pathlib import Path
import sys

from swarm_consensus.cli._support.termination import termination_as_interrupt
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments
from swarm_consensus.operations.backup.archive import Archive, BackupError
from swarm_consensus.operations.backup.damage import damaged_files
from swarm_consensus.operations.backup.description import INCOMPLETE, describe

GROUP = 'operate'
MANUAL = 'backup.md'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('archive', type=file_name, metavar='ARCHIVE', help='the file to write')
    add_file_arguments(parser)
    parser.add_argument(
        '--robot', help='the robot that supplies the replicated state (default: any of the file)'
    )
    parser.add_argument(
        '--allow-missing',
        action='store_true',
        help=f'if robots cannot be read, write an incomplete archive and exit with {INCOMPLETE}',
    )
    parser.add_argument('--force', action='store_true', help='replace ARCHIVE if it exists')
    parser.add_argument(
        '--timeout',
        type=seconds,
        default=10.0,
        help='seconds to wait for each response (default: %(default)s)',
    )


@termination_as_interrupt()
def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    path, swarm = Path(arguments.archive), arguments.described
    if problem := _problem(path, arguments):
        print(problem, file=sys.stderr)
        return 2
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `--help` does not wait for ROS.
    from swarm_consensus.operations.backup.save import save

    namespaces = {} if swarm is None else {each.name: each.namespace for each in swarm.robots}
    try:
        save(
            path,
            [arguments.robot] if arguments.robot else list(namespaces),
            namespaces,
            swarm='' if swarm is None else swarm.name,
            timeout_s=arguments.timeout,
            allow_missing=arguments.allow_missing,
            report=lambda line: print(line, file=sys.stderr, flush=True),
        )
        with path.open('rb') as file:
            archive = Archive(file)
            damaged = damaged_files(archive)
            print(*describe(archive, damaged), sep='\n')
    except (BackupError, ValueError) as error:
        print(error, file=sys.stderr)
        return 1
    except OSError as error:
        print(f'{path} cannot be written: {error.strerror}', file=sys.stderr)
        return 1
    return INCOMPLETE if archive.index.missing or damaged else 0


def _problem(path: Path, arguments: argparse.Namespace) -> str:
    if arguments.described is None and not arguments.robot:
        return 'name the swarm with --swarm-file, or one of its robots with --robot'
    if not 0 < arguments.timeout < math.inf:
        return '--timeout must be greater than 0 s, and finite'
    if os.path.exists(path) and not os.path.isfile(path):
        return f'{path} is not a regular file'
    if os.path.lexists(path) and not arguments.force:
        return f'{path} exists; choose another name, or replace it with --force'
    return ''
