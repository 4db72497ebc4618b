"""Export of records to a standalone file for Foxglove, `ros2 bag` and other MCAP readers."""

from __future__ import annotations

from collections.abc import Sequence
import mmap
import os
from pathlib import Path
from typing import Self, cast

from swarm_consensus.core.base.private_files import create_private
from swarm_consensus.features.event_log.protocol import chunks, segments
from swarm_consensus.features.event_log.protocol.records import Channel, StreamRecord
from swarm_consensus.features.event_log.protocol.segments import Contents, Origin

EPOCH = 1


class McapFile:
    """
    Writer for a new MCAP file; it never overwrites an existing one.

    :param stream: stream name, for display only.
    :param profile: MCAP profile; 'ros2' if all records are ROS messages.
    :raises OSError: the file cannot be created.
    :ivar count: number of records written.
    """

    def __init__(self, path: Path, stream: str, profile: str) -> None:
        self._file = create_private(path)
        head = segments.begin(Origin(EPOCH, 0), stream, profile)
        self._file.write(head)
        self._contents = Contents(0, len(head))
        self._numbers: dict[Channel, int] = {}
        self.count = 0

    def write(self, records: Sequence[StreamRecord]) -> None:
        """
        Write records in offset order.

        :raises OSError: the disk is full.
        """
        if not records:
            return
        found = dict.fromkeys([record.channel for record in records])
        new = [channel for channel in found if channel not in self._numbers]
        for channel in new:
            self._numbers[channel] = len(self._numbers) + 1
        at = self._contents.end
        data = chunks.encode(records, at, EPOCH, self._numbers, new)
        self._file.write(data)
        chunk = chunks.chunk_at(data, 0, at)
        assert chunk is not None
        self._contents.add(chunk)
        self.count += len(records)

    def close(self) -> None:
        """
        Write the index.

        :raises OSError: the disk is full.
        """
        with self._file:
            self._file.flush()
            self._contents.channels = {number: each for each, number in self._numbers.items()}
            with mmap.mmap(self._file.fileno(), 0, access=mmap.ACCESS_READ) as data:
                end = segments.index(cast(bytes, data), self._contents)
            self._file.write(end)
            self._file.flush()
            os.fsync(self._file.fileno())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
