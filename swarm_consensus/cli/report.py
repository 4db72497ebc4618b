"""Pack versions, settings, findings, status and logs for a bug report, or summarize the shift."""

from __future__ import annotations

import argparse
from collections.abc import Callable
from datetime import UTC, datetime
import io
import os
from pathlib import Path
import sys
from typing import TYPE_CHECKING, Any
import zipfile

from swarm_consensus.cli._support.examining import add_examining_arguments, examine
from swarm_consensus.cli._support.version import version_lines
from swarm_consensus.core.base.private_files import create_private
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS_DEFAULT, HOURS_KEPT
from swarm_consensus.views.live.observing import ask_observed

if TYPE_CHECKING:
    from swarm_consensus.views.values import SwarmView

GROUP = 'operate'
MANUAL = 'doctor.md#report-a-bug'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_examining_arguments(parser)
    parser.add_argument(
        '-o',
        '--output',
        type=file_name,
        metavar='FILE',
        help='the ZIP archive to create (default: swarm-report-<time>.zip)',
    )
    parser.add_argument(
        '--log',
        action='append',
        default=[],
        type=file_name,
        metavar='FILE',
        help='also pack the end of this log file; may be repeated',
    )
    parser.add_argument('--shift', action='store_true', help='print the shift instead; no archive')
    parser.add_argument(
        '--hours',
        type=int,
        metavar='N',
        choices=range(1, HOURS_KEPT + 1),
        help=f'with --shift: this hour and the N before it (default: {HOURS_DEFAULT})',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if (arguments.output or arguments.log) if arguments.shift else arguments.hours:
        print('--hours needs --shift, which takes neither --output nor --log', file=sys.stderr)
        return 2
    if arguments.shift:
        return _print_shift(arguments)
    output = Path(arguments.output or f'swarm-report-{datetime.now(UTC):%Y%m%d-%H%M%S}.zip')
    if os.path.lexists(output):
        print(f'{output} exists already; give another name with --output', file=sys.stderr)
        return 1
    diagnosis = examine(arguments)
    # Imported late, so that `--help` does not wait for ROS.
    from swarm_consensus.operations.report.contents import report_files

    logs = [Path(each) for each in arguments.log]
    files = report_files(diagnosis, arguments.described, [*version_lines()], logs, arguments.shell)
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, 'w', zipfile.ZIP_DEFLATED) as archive:
        for each in files:
            name = each.name.encode(errors='replace').decode()
            archive.writestr(f'swarm-report/{name}', each.text.encode(errors='backslashreplace'))
    try:
        with create_private(output) as file:
            file.write(packed.getvalue())
    except OSError as error:
        print(f'cannot write {output}: {error.strerror}', file=sys.stderr)
        return 1
    print(f'{files[0].text}wrote {output}')
    return 0


def _print_shift(arguments: argparse.Namespace) -> int:
    # Imported late, as above.
    from swarm_consensus.views.live.shift_reader import read_figures, shift_summary
    from swarm_consensus.views.work_record.of_client import reader_for

    async def request(client: Any, view: SwarmView, namespace_of: Callable[[str], str]) -> int:
        stored = await read_figures(client, view, arguments.timeout)
        hours = arguments.hours or HOURS_DEFAULT
        found = await shift_summary(stored, hours, reader_for(client, view, namespace_of).history)
        print(
            *map(escaped, found.lines()), sep='\n', file=sys.stdout if found.total else sys.stderr
        )
        return int(found.total is None)

    return ask_observed(arguments, request)
