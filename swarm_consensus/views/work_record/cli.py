"""List or export the orders, controls, stops and findings of a day or period."""

from __future__ import annotations

import argparse
from datetime import date, datetime, timedelta
from pathlib import Path
import sys
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.private_files import create_private
from swarm_consensus.core.base.quantities import read_time
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.client.cli.asking import add_file_arguments, add_swarm_argument
from swarm_consensus.core.client.cli.printing import escaped, print_bytes, print_json
from swarm_consensus.views.live.observing import ask_observed

if TYPE_CHECKING:
    from collections.abc import Callable

    from swarm_consensus.views.values import SwarmView
    from swarm_consensus.views.work_record.documents import WorkHistory

GROUP = 'watch'
MANUAL = 'history.md'
_KINDS = ('order', 'mission', 'control', 'stop', 'finding')
# The exit code if the rows were printed, but the period has gaps.
INCOMPLETE = 3


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    add_file_arguments(parser, positional=True)
    add_swarm_argument(parser)
    parser.add_argument(
        '--date', type=_day, help='today (the default), yesterday, or a day such as 2026-05-01'
    )
    parser.add_argument(
        '--since', metavar='TIME', help='instead of a day: 8h (ago), 07:00 or 2026-05-01T12:00'
    )
    parser.add_argument('--until', metavar='TIME', help='with --since (default: now)')
    parser.add_argument(
        '--kind', choices=_KINDS, action='append', help='only these rows; may be repeated'
    )
    parser.add_argument('--text', default='', help='only the rows that contain this text')
    output = parser.add_mutually_exclusive_group()
    output.add_argument(
        '--csv', type=file_name, metavar='FILE', help='create a CSV file; - prints it'
    )
    output.add_argument('--json', action='store_true', help='print JSON, as /v1/history does')
    parser.add_argument(
        '--timeout',
        type=seconds,
        default=10.0,
        help='seconds to wait for the robots (default: %(default)s)',
    )


def _day(text: str) -> date:
    days_ago = {'today': 0, 'yesterday': 1}.get(text)
    try:
        day = date.fromisoformat(text) if days_ago is None else _today() - timedelta(days_ago)
    except ValueError:
        day = date.min
    if not 1970 < day.year < 2038:
        raise argparse.ArgumentTypeError('give today, yesterday, or a day such as 2026-05-01')
    return day


def _today() -> date:
    return datetime.now().astimezone().date()


def _period(arguments: argparse.Namespace) -> tuple[float, float | None]:
    """Return the limits in seconds since 1970; a day is one of the local time zone."""
    if arguments.since and arguments.date or arguments.until and not arguments.since:
        raise ValueError('give either --date, or --since with an optional --until')
    if not arguments.since:
        midnight = datetime.combine(arguments.date or _today(), datetime.min.time())
        return midnight.timestamp(), (midnight + timedelta(days=1)).timestamp()
    now_s = time.time()
    since_s = read_time(arguments.since, now_s)
    until_s = read_time(arguments.until, now_s, since_s) if arguments.until else None
    if until_s is not None and until_s <= since_s:
        raise ValueError('--until must be after --since')
    return since_s, until_s


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        since_s, until_s = _period(arguments)
    except ValueError as error:
        print(error, file=sys.stderr)
        return 2
    # Imported late, so that `swarm --help` does not wait for ROS.
    from swarm_consensus.views.history.reader import EventLogError
    from swarm_consensus.views.work_record.of_client import reader_for
    from swarm_consensus.views.work_record.selection import filtered

    async def request(client: Any, view: SwarmView, namespace_of: Callable[[str], str]) -> int:
        try:
            history = await reader_for(client, view, namespace_of).history(since_s, until_s)
        except EventLogError as error:
            print(escaped(f'no robot has given its record: {error}'), file=sys.stderr)
            return 1
        return _show(filtered(history, arguments.kind or _KINDS, arguments.text), arguments)

    return ask_observed(arguments, request)


def _show(history: WorkHistory, arguments: argparse.Namespace) -> int:
    import msgspec

    from swarm_consensus.views.work_record.csv_export import csv_file
    from swarm_consensus.views.work_record.text import row_lines, summary_lines

    if arguments.json:
        print_json(msgspec.json.encode(history).decode())
    elif arguments.csv == '-':
        print_bytes(csv_file(history))
    elif arguments.csv:
        try:
            with create_private(Path(arguments.csv)) as file:
                file.write(csv_file(history))
        except OSError as error:
            print(f'cannot write {arguments.csv}: {error.strerror}', file=sys.stderr)
            return 1
    else:
        for line in row_lines(history):
            print(escaped(line))
    print(*map(escaped, summary_lines(history)), sep='\n', file=sys.stderr)
    return INCOMPLETE if history.gaps else 0
