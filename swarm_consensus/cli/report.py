"""Pack versions, settings, findings, status and logs for a bug report, without secrets."""

from __future__ import annotations

import argparse
from datetime import UTC, datetime
import io
import os
from pathlib import Path
import sys
import zipfile

from swarm_consensus.cli._support.examining import add_examining_arguments, examine
from swarm_consensus.cli._support.version import version_lines
from swarm_consensus.core.cli.arguments import file_name

GROUP = 'operate'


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


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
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
        with output.open('xb') as file:
            file.write(packed.getvalue())
    except OSError as error:
        print(f'cannot write {output}: {error.strerror}', file=sys.stderr)
        return 1
    print(f'{files[0].text}wrote {output}')
    return 0
