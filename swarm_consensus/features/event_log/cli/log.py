"""Read and write the event log of a robot."""

from __future__ import annotations

import argparse
import asyncio
import base64
from collections.abc import Awaitable, Callable
from contextlib import closing
from datetime import datetime
from importlib.util import find_spec
from pathlib import Path
import re
import sys
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.base.quantities import read_time
from swarm_consensus.core.base.typed_text import decode_text
from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask
from swarm_consensus.core.client.cli.input import SETTINGS_FILE, read_file
from swarm_consensus.core.client.cli.printing import escaped, print_json
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.features.keyvalue.cli import shown

_ADDRESS = re.compile(r'kafka://(?P<servers>[^/@\s]+)/(?P<topic>[A-Za-z0-9._-]{1,249})')
_QUOTED = re.compile(r"""(?P<value>"[^"]*"|'[^']*')\s*(#.*)?""")
# A '#' inside a word does not start a comment, since passwords may contain one.
_COMMENT = re.compile(r'\s+#.*|^#(\s.*)?$')

if TYPE_CHECKING:
    from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
    from swarm_consensus.features.event_log.client.reader import LogReader
    from swarm_consensus.features.event_log.client.shared_log import SharedLog
    from swarm_consensus.features.event_log.client.values import LogRecord

MANUAL = 'event-log.md'


def kafka_target(address: str, file: Path | None) -> tuple[dict[str, str], str]:
    """
    Return the librdkafka settings and the topic.

    :param file: file of `name=value` lines, which keeps passwords off the command line.
    :raises ValueError: the address or file is invalid; the message says how to fix it.
    """
    found = _ADDRESS.fullmatch(address)
    if found is None:
        raise ValueError(
            'give a file, or kafka://HOST:PORT/TOPIC with a topic of letters, digits and ._-'
        )
    settings = {} if file is None else _settings(file)
    return settings | {'bootstrap.servers': found['servers']}, found['topic']


def _settings(file: Path) -> dict[str, str]:
    lines = decode_text(read_file(file, SETTINGS_FILE), file).splitlines()
    settings = {}
    for number, line in enumerate(map(str.strip, lines), start=1):
        if line and not line.startswith(('#', ';', '!')):
            name, equals, value = line.partition('=')
            if not equals:
                raise ValueError(f'{file}:{number}: write name=value')
            settings[name.strip()] = _value(value.strip(), f'{file}:{number}')
    return settings


def _value(text: str, where: str) -> str:
    """Return a value without its quotes and comment. Errors omit it, as it may be a password."""
    if not text.startswith(('"', "'")):
        return _COMMENT.sub('', text)
    quoted = _QUOTED.fullmatch(text)
    if quoted is None:
        raise ValueError(
            f'{where}: the value must end with the quote that it begins with; if it contains '
            'a quote, enclose it in the other kind'
        )
    return quoted['value'][1:-1]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    action = add_robot_actions(parser, timeout=5.0)
    action('list', 'List the streams with their record count, size and name.')
    tail = action('tail', 'Print new records as they arrive, until Ctrl-C.')
    read = action('read', 'Print the stored records.')
    export = action('export', 'Export records to an MCAP file or to Kafka.')
    export.set_defaults(timeout=30.0)
    play = action('play', 'Publish the ROS messages of a stream on a topic.')
    append = action('append', 'Append text as a record.')
    for below in (tail, read, export, play, append):
        below.add_argument('stream')
        below.add_argument(
            '--shared',
            metavar='ROBOTS',
            help='use the stream shared by these robots, given as a,b,c',
        )
    append.add_argument('text')
    append.add_argument('--key', default='', help='key of the record')
    for below in (read, export, play):
        below.add_argument(
            '--offset', type=int, help='offset of the first record (default: the oldest)'
        )
        below.add_argument(
            '--since', metavar='TIME', help='start time: 10min (ago), 07:00 or 2026-05-01T12:00'
        )
    tail.add_argument(
        '--last', type=int, default=0, metavar='N', help='start with the last N records'
    )
    for below in (tail, read):
        below.add_argument('--count', type=int, default=0, help='exit after this many records')
        below.add_argument('--json', action='store_true', help='print each record as JSON')
    export.add_argument('target', type=file_name, help='a new file, or kafka://HOST:PORT/TOPIC')
    export.add_argument('--follow', action='store_true', help='Kafka: keep exporting new records')
    export.add_argument('--json', action='store_true', help='Kafka: send each record as JSON')
    for below in (tail, read, export):
        below.add_argument(
            '--base64', action='store_true', help='with --json: write bytes and uint8[] as base64'
        )
    export.add_argument(
        '--skip-refused',
        action='store_true',
        help='Kafka: skip records that the broker refuses permanently, such as too large ones',
    )
    export.add_argument(
        '--kafka-config', type=Path, metavar='FILE', help='librdkafka settings, as name=value'
    )
    play.add_argument(
        '--topic', default='', help='topic to publish on (default: the captured topic)'
    )
    play.add_argument(
        '--speed', type=float, default=1.0, help='playback speed factor; 0 publishes without delay'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if getattr(arguments, 'base64', False) and not arguments.json:
        print('--base64 needs --json', file=sys.stderr)
        return 1
    question = _QUESTIONS[arguments.action]
    try:
        return ask(arguments, lambda client: question(arguments, client.log), names_robot=True)
    except KeyboardInterrupt:
        return 0


def line(record: LogRecord) -> str:
    """Format a record as one line."""
    at = datetime.fromtimestamp(record.time_ns * 1e-9).isoformat(' ', 'milliseconds')
    key = f'  [{record.key}]' if record.key else ''
    return f'{record.offset:>8}  {at}{key}  {_text(record)}'


def _text(record: LogRecord) -> str:
    if record.encoding != 'cdr':
        return shown(record.data)
    try:
        return json_text(record.value)
    except ValueError:
        return f'<{record.type}, {len(record.data)} bytes>'


def as_json(record: LogRecord, bytes_as_base64: bool = False) -> str:
    """Return a record as a line of JSON; see `json_text`."""
    fields: dict[str, Any] = {'offset': record.offset, 'time': record.time_ns * 1e-9}
    if record.key:
        fields['key'] = record.key
    try:
        value = record.value
    except ValueError:
        value = record.data
    fields['value'] = value
    if isinstance(value, bytes) and not bytes_as_base64:
        fields['value'] = value.decode(errors='replace')
        if '\ufffd' in fields['value']:
            # Bytes that are not UTF-8 would be lost otherwise.
            fields['base64'] = base64.b64encode(value).decode()
    return json_text(fields, bytes_as_base64=bytes_as_base64)


def _since(arguments: argparse.Namespace) -> float | None:
    if arguments.offset is not None:
        if arguments.since:
            raise ValueError('give one of --offset and --since')
        if not 0 <= arguments.offset < 2**63:
            raise ValueError(f'offset {arguments.offset} is out of range')
    return read_time(arguments.since, time.time()) if arguments.since else None


def _log(arguments: argparse.Namespace, client: AsyncioEventLog) -> AsyncioEventLog | SharedLog:
    """Return the event log that the arguments select: the robot's own or a shared one."""
    if arguments.shared is None:
        return client
    return client.shared([robot.strip() for robot in arguments.shared.split(',')])


def _records(arguments: argparse.Namespace, client: AsyncioEventLog) -> LogReader:
    """Return a reader that starts at the requested offset or time."""
    since = _since(arguments)
    log = _log(arguments, client)
    return log(arguments.stream, offset=arguments.offset, since=since, follow=False)


async def _print(arguments: argparse.Namespace, records: LogReader) -> int:
    from swarm_consensus.features.event_log.client.values import RecordsGoneError

    left = arguments.count
    while True:
        try:
            record = await anext(records)
        except StopAsyncIteration:
            return 0
        except RecordsGoneError as error:
            print(error, file=sys.stderr)
            continue
        if arguments.json:
            print_json(as_json(record, arguments.base64))
        else:
            print(escaped(line(record)), flush=True)
        left -= 1
        if left == 0:
            return 0


async def _read(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    return await _print(arguments, _records(arguments, client))


async def _tail(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    log, offset = _log(arguments, client), None
    if arguments.last > 0:
        page = await log.read(arguments.stream, new=True, timeout=arguments.timeout)
        offset = max(0, page.raise_for_status().end - arguments.last)
    records = log(arguments.stream, offset=offset, new=offset is None)
    return await _print(arguments, records)


async def _list(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    answer = await client.list(timeout=arguments.timeout)
    for each in answer.raise_for_status().streams:
        topic = f'  from {each.topic}' if each.topic else ''
        span = f'{each.start}..{each.end - 1}' if each.end > each.start else 'empty'
        print(escaped(f'{span:>20}  {each.size:>12,} bytes  {each.name}{topic}'))
    return 0


async def _append(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    answer = await _log(arguments, client).append(
        arguments.stream, arguments.text, key=arguments.key, timeout=arguments.timeout
    )
    if answer.done:
        print(f'record {answer.offset}')
        return 0
    print(escaped(f'{answer.status.name}: {answer.reason}'), file=sys.stderr)
    return 1


async def _export(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    from swarm_consensus.features.event_log.client.export import export

    if '://' in arguments.target:
        return await _export_to_kafka(arguments, client)
    if arguments.follow or arguments.json or arguments.kafka_config or arguments.skip_refused:
        raise ValueError(
            '--follow, --json, --skip-refused and --kafka-config are for kafka://HOST:PORT/TOPIC'
        )
    try:
        count = await export(
            _log(arguments, client),
            arguments.stream,
            Path(arguments.target),
            offset=arguments.offset,
            since=_since(arguments),
            warn=_warn,
        )
    except OSError as error:
        print(f'{arguments.target}: {error.strerror}', file=sys.stderr)
        return 1
    print(f'{count} records in {arguments.target}')
    return 0


async def _export_to_kafka(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    if find_spec('confluent_kafka') is None:
        raise ValueError(f'the export needs a Kafka client: {install_command("confluent-kafka")}')
    from swarm_consensus.features.event_log.client.epochs import SHARED
    from swarm_consensus.features.event_log.client.kafka_export import KafkaExport
    from swarm_consensus.features.event_log.client.kafka_topic import KafkaTopic
    from swarm_consensus.features.event_log.store.book import key_of

    settings, name = kafka_target(arguments.target, arguments.kafka_config)
    since, timeout_s = _since(arguments), arguments.timeout
    # A copy has the same source name as the original stream.
    key = key_of(arguments.stream, arguments.robot if arguments.shared is None else SHARED)
    source = f'{key.writer}/{key.stream}'
    topic = await asyncio.to_thread(KafkaTopic, settings, name, source, timeout_s)
    export = KafkaExport(
        *(_log(arguments, client), arguments.stream, topic),
        follow=arguments.follow, timeout_s=timeout_s, warn=_warn,
        skip_refused=arguments.skip_refused,
    )  # fmt: skip
    encode = (lambda record: as_json(record, arguments.base64).encode()) if arguments.json else None
    with closing(topic):
        count = await export.run(arguments.offset, since, encode)
    print(f'{count} records to {arguments.target}')
    return 0


def _warn(text: str) -> None:
    print(escaped(text), file=sys.stderr)


async def _play(arguments: argparse.Namespace, client: AsyncioEventLog) -> int:
    from swarm_consensus.features.event_log.client.export import play

    records = _records(arguments, client)
    print(f'{await play(records, arguments.topic, arguments.speed)} messages')
    return 0


_QUESTIONS: dict[str, Callable[[argparse.Namespace, AsyncioEventLog], Awaitable[int]]] = {
    'list': _list,
    'tail': _tail,
    'read': _read,
    'export': _export,
    'play': _play,
    'append': _append,
}
