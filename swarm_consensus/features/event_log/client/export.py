"""Export of a robot's streams to a file, and playback on topics."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from pathlib import Path
import time
from typing import Any

from rclpy.node import Node

from swarm_consensus.core.base.json_text import valid_json
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.core.ros.offered_qos import playback_qos
from swarm_consensus.core.ros.patches.dds_writes import retrying
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
from swarm_consensus.features.event_log.client.shared_log import SharedLog
from swarm_consensus.features.event_log.client.values import LogRecord, RecordsGoneError
from swarm_consensus.features.event_log.protocol.records import Reason, StreamRecord
from swarm_consensus.features.event_log.store.mcap_file import McapFile

# Maximum time to wait for a subscriber.
MATCH_S = 2.0
LOOK_S = 0.05


async def export(
    log: AsyncioEventLog | SharedLog,
    stream: str,
    path: Path,
    *,
    offset: int | None,
    since: float | None,
    warn: Callable[[str], object],
) -> int:
    """
    Write the current records of a stream to a new MCAP file; return their count.

    :param warn: called with a message for each range of missing records.
    :raises NoAnswerError: the robot does not have the stream, or does not answer.
    :raises OSError: the file cannot be written.
    """
    page = await log._raw(stream, offset=offset, since=since)
    end = page.end
    is_ros = bool(page.records) and all(x.channel.encoding == 'cdr' for x in page.records)
    with McapFile(path, stream, 'ros2' if is_ros else '') as file:
        while True:
            for gone in page.missing:
                if gone.reason is not Reason.COMPACTED:
                    warn(str(RecordsGoneError(stream, gone)))
            file.write([_exported(record) for record in page.records])
            if page.next >= end:
                return file.count
            page = await log._raw(stream, offset=page.next)


def _exported(record: StreamRecord) -> StreamRecord:
    is_json = record.channel.encoding == 'json'
    return replace(record, data=valid_json(record.data)) if is_json else record


async def play(records: AsyncIterator[LogRecord], topic: str, speed: float) -> int:
    """
    Publish the records as ROS messages and return their count.

    :param topic: topic to publish on; '' uses each record's original topic.
    :param speed: playback speed relative to the original; 0 publishes without delay.
    :raises ValueError: a record is not a ROS message, or its type is not installed.
    """
    if not speed >= 0:
        raise ValueError(f'speed is {speed}, give 0 or more')
    context = make_context()
    node = Node('swarm_log', context=context, enable_rosout=False, start_parameter_services=False)
    publishers: dict[tuple[str, str, str], Any] = {}
    begun_s, first_ns, count = time.monotonic(), 0, 0
    try:
        async for record in records:
            if record.encoding != 'cdr':
                raise ValueError(
                    f'record {record.offset} is not a ROS message, and cannot be played'
                )
            place = (topic or record.topic, record.type, record.qos)
            publisher = publishers.get(place)
            if publisher is None:
                publisher = publishers[place] = await _publisher(node, *place)
            if not count:
                begun_s, first_ns = time.monotonic(), record.published_ns
            if speed:
                due_s = begun_s + (record.published_ns - first_ns) * 1e-9 / speed
                await asyncio.sleep(max(0.0, due_s - time.monotonic()))
            retrying(publisher.publish)(record.data)
            count += 1
        # Wait until the last messages are acknowledged.
        for publisher in publishers.values():
            await asyncio.to_thread(publisher.wait_for_all_acked)
    finally:
        destroy_last_node(node)
        context.try_shutdown()
    return count


async def _publisher(node: Node, topic: str, kind: str, qos: str) -> Any:
    publisher = node.create_publisher(message_type(kind), topic, playback_qos(qos))
    until_s = time.monotonic() + MATCH_S
    while not publisher.get_subscription_count() and time.monotonic() < until_s:
        await asyncio.sleep(LOOK_S)
    return publisher
