"""Print the frames exchanged between robots as text."""

from __future__ import annotations

import argparse
from contextlib import closing
import os
import sys
from typing import Any

import msgspec

from swarm_consensus.core.client.cli.arguments import file_name
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.client.cli.silence import warn_of_silence
from swarm_consensus.core.decide.values.types import Command
from swarm_consensus.core.log.raft.changes import decode_membership
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.messages import AppendEntries
from swarm_consensus.core.log.state.commands import COMMAND_KINDS, COMMANDS
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.pieces import BatchPiece, IncomingLane
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.codec import Buffer, Codec
from swarm_consensus.core.radio.wire.compression import Decompressor
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import (
    FrameHeader,
    TrafficClass,
    batch_of,
    direct_receiver,
    is_encrypted,
)
from swarm_consensus.core.radio.wire.hashes import same_swarm, swarm_hash

GROUP = 'develop'

_EXPANDER = Decompressor()
# Interval for polling the ROS graph for the inbox topics of new robots.
_GRAPH_PERIOD_S = 0.25
# Larger than the maximum `frame_bytes_max` plus a signature.
_BATCH_BYTES_MAX = 1 << 20
_LANES_MAX = 256

# Incomplete batches by sender, nonce, receiver and traffic class.
Lanes = dict[tuple[str, int, str, int], IncomingLane]


class _Envelope(msgspec.Struct, array_like=True):
    """Layout of every message and command (core/radio/wire/codec.py)."""

    kind: int
    fields: msgspec.Raw
    to: tuple[str, ...] = ()


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument(
        'file',
        type=file_name,
        nargs='?',
        metavar='FILE',
        help='swarm.yaml: listen on its link, with its keys; without it, in this ROS graph',
    )
    parser.add_argument('--swarm', help='only frames of this swarm')
    parser.add_argument('--sender', help='only frames sent by this robot')
    parser.add_argument(
        '--class',
        dest='traffic_class',
        choices=[c.name.lower() for c in TrafficClass],
        help='only frames of this traffic class',
    )
    parser.add_argument('--count', type=int, default=0, help='exit after this many frames')


def describe(
    header: FrameHeader, batch: bytes, signature: bytes = b'', lanes: Lanes | None = None
) -> list[str]:
    """
    Return one line for the frame and one per message; signatures are not checked.

    :param lanes: buffers batch pieces between calls. If given, the piece that completes a batch is
        followed by that batch's messages.
    """
    try:
        name = TrafficClass(header.traffic_class).name.lower()
    except ValueError:
        name = f'class {header.traffic_class}?'
    way = f'{header.sender} -> {direct_receiver(header) or header.to or "all"}'
    line = f'{way}  {name}  #{header.sequence}  {len(batch)} bytes'
    if is_encrypted(signature):
        return [f'{line}  encrypted']
    signed = '  signed' if signature else ''
    try:
        plain = _EXPANDER.decompress(batch)
        messages = msgspec.msgpack.decode(plain, type=list[msgspec.Raw])
    except (MalformedError, msgspec.MsgspecError) as error:
        return [line + signed, f'    not decodable: {error}']
    expanded = '' if plain is batch else f' ({len(plain)} before compression)'
    lines = [line + expanded + signed]
    for data in messages:
        # Decode each message separately, so that an invalid one does not hide the others.
        try:
            message = MESSAGES.decode(data)
            lines.append(f'    {_message(message, data, header.to)}')
            if lanes is not None and isinstance(message, BatchPiece):
                for whole in _lane(lanes, header).receive(message):
                    inner = describe(header, batch_of(whole, bool(signature)))
                    lines += (f'    {each}' for each in inner[1:])
        except MalformedError as error:
            lines.append(f'    {_unreadable(data, MESSAGES, error)}')
    return lines


def _lane(lanes: Lanes, header: FrameHeader) -> IncomingLane:
    """Return the lane of a frame, and evict the least recently used one if there are too many."""
    key = header.sender, header.nonce, header.to, header.traffic_class
    lane = lanes.pop(key, None)
    # A lane needs its class only for acknowledgements, and an observer sends none.
    lanes[key] = lane or IncomingLane(TrafficClass.BULK, _BATCH_BYTES_MAX)
    if len(lanes) > _LANES_MAX:
        del lanes[next(iter(lanes))]
    return lanes[key]


def _message(message: object, data: msgspec.Raw, receiver: str) -> str:
    """Describe a message and its recipients."""
    if isinstance(message, BatchPiece):
        start = message.index * message.piece_bytes
        end = start + len(message.data)
        return f'BatchPiece of batch {message.number}: bytes {start}..{end} of {message.size}'
    to = msgspec.msgpack.decode(data, type=_Envelope).to
    text = _append(message) if isinstance(message, AppendEntries) else _short(message)
    return text + (f'  (for {", ".join(to)})' if to and not receiver else '')


def _append(message: AppendEntries) -> str:
    entries = '; '.join(f'{entry.index}@{entry.term} {_entry(entry)}' for entry in message.entries)
    return (
        f'AppendEntries term {message.term} after {message.prev_index}@{message.prev_term} '
        f'commit {message.commit}: [{entries}]'
    )


def _entry(entry: Entry) -> str:
    if entry.kind is EntryKind.NOOP:
        return 'noop'
    if entry.kind is EntryKind.CONFIG:
        membership = decode_membership(entry.data)
        return f'membership of {len(entry.data)} bytes' if membership is None else repr(membership)
    try:
        command = COMMANDS.decode(entry.data)
    except MalformedError as error:
        return _unreadable(entry.data, COMMANDS, error)
    if isinstance(command, Command):
        return f'{command.subject}={command.choice!r} by {command.proposer}'
    if type(command) in COMMAND_KINDS.values():
        return _short(getattr(command, 'operation', command))
    return _short(command)


def _unreadable(data: Buffer, codec: Codec[Any], error: MalformedError) -> str:
    """Describe a message or command that this release cannot decode."""
    size = len(memoryview(data))
    try:
        kind = msgspec.msgpack.decode(data, type=_Envelope).kind
    except msgspec.MsgspecError:
        return f'{size} bytes, not decodable'
    if kind not in codec.table:
        return f'kind {kind}, unknown to this release, {size} bytes'
    return f'{codec.table[kind].__name__} of {size} bytes, not decodable: {error}'


def _short(message: object) -> str:
    text = repr(message)
    return text if len(text) <= 400 else text[:400] + ' ...'


class _Printer:
    """Prints the frames that the arguments select, until their count is reached."""

    def __init__(self, arguments: argparse.Namespace) -> None:
        self._arguments = arguments
        self._swarm = None if arguments.swarm is None else swarm_hash(arguments.swarm)
        self._lanes: Lanes = {}
        self._shown = 0
        self.heard = False

    @property
    def done(self) -> bool:
        return bool(0 < self._arguments.count <= self._shown)

    def show(self, frame: FrameArrived) -> None:
        self.heard = True
        arguments, header = self._arguments, frame.header
        if self.done or not (self._swarm is None or same_swarm(header.swarm, self._swarm)):
            return
        if arguments.sender not in (None, header.sender):
            return
        if arguments.traffic_class is not None and (
            header.traffic_class != TrafficClass[arguments.traffic_class.upper()]
        ):
            return
        lines = describe(header, frame.batch, frame.signature, self._lanes)
        print('\n'.join(map(escaped, lines)), flush=True)
        self._shown += 1


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    printer = _Printer(arguments)
    if arguments.file is None:
        _echo_graph(printer)
        return 0
    # Imported late, so that `swarm --help` does not wait for them.
    from swarm_consensus.cli._support.link_frames import LinkFrames
    from swarm_consensus.core.settings.problems import SwarmFileError
    from swarm_consensus.core.settings.swarm_file import load_swarm

    try:
        frames = LinkFrames(load_swarm(arguments.file, robots=[]))
    except (SwarmFileError, ValueError) as error:
        print(error, file=sys.stderr)
        return 1
    with closing(frames):
        while not printer.done:
            for frame in frames.take():
                printer.show(frame)
    return 0


def _echo_graph(printer: _Printer) -> None:
    """Print the frames of the graph that the environment describes."""
    # Restrict discovery to localhost unless the environment overrides it.
    os.environ.setdefault('ROS_AUTOMATIC_DISCOVERY_RANGE', 'LOCALHOST')
    # Imported late, so that `swarm --help` does not wait for ROS.
    import rclpy
    from rclpy.node import Node
    from rclpy.qos import QoSProfile, ReliabilityPolicy

    from swarm_consensus.core.ros.context import init_ros, make_executor
    from swarm_consensus.core.ros.convert import FRAME_TOPICS, frame_from_message
    from swarm_consensus.core.ros.node_log import NO_LOG_FILE
    from swarm_consensus.core.ros.patches.participant import destroy_last_node
    from swarm_consensus.msg import Frame

    def show(message: Frame) -> None:
        printer.show(frame_from_message(message))

    init_ros(args=list(NO_LOG_FILE))
    try:
        node = Node('swarm_echo', start_parameter_services=False, enable_rosout=False)
        qos = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)
        shared = set(FRAME_TOPICS.values())
        subscribed: set[str] = set()

        def subscribe() -> None:
            topics = (topic for topic, _ in node.get_topic_names_and_types())
            inboxes = {topic for topic in topics if topic.rsplit('/', 2)[0] in shared}
            for topic in sorted((shared | inboxes) - subscribed):
                node.create_subscription(Frame, topic, show, qos)
                subscribed.add(topic)

        subscribe()
        node.create_timer(_GRAPH_PERIOD_S, subscribe)
        executor = make_executor()
        executor.add_node(node)
        print('listening to /swarm/frames/*', file=sys.stderr, flush=True)
        silence = warn_of_silence(lambda: printer.heard, '/swarm/frames/*')
        try:
            while not printer.done and rclpy.ok():
                executor.spin_once(timeout_sec=0.2)
        finally:
            silence.cancel()
            executor.shutdown()
            destroy_last_node(node)
    finally:
        rclpy.try_shutdown()
