"""The record of work on virtual time: real recorders, stream files and reader, without nodes."""

from __future__ import annotations

import asyncio
from pathlib import Path
from tempfile import TemporaryDirectory

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.core.storage.files import Folder
from swarm_consensus.features.event_log.client.values import LogPage, record_from
from swarm_consensus.features.event_log.messages import JsonRecords
from swarm_consensus.features.event_log.node.trail import json_append
from swarm_consensus.features.event_log.settings import WORK_RECORD, StreamSettings
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.fleet.work_record.messages import RecordRequest
from swarm_consensus.features.fleet.work_record.runtime.recorder import WorkRecorder
from swarm_consensus.simulation.in_process import START_S
from swarm_consensus.simulation.observer import Observer, Observers
from swarm_consensus.views.history.reader import EventLogError, EventLogReader
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.work_record.reader import WorkRecordReader


class _UnsyncedFolder(Folder):
    def sync(self, name):
        """Skip the slow part; no test cuts the power of these files."""


class WorkRecords(Observer):
    """
    Starts a recorder in each robot of a world, and writes its stream. It does not alter the run.

    :ivar ahead_s: the error of each robot's wall clock.
    :ivar refusing: the robots that refuse every read.
    :ivar reads: the number of pages that were read.
    """

    def __init__(self, world, settings=StreamSettings()):  # noqa: B008
        self.ahead_s = {}
        self.reads = 0
        self.refusing = set()
        self.reader = self.new_reader()
        self._world = world
        self._settings = settings
        self._directory = TemporaryDirectory()
        self._statuses = {}
        self.streams = {}
        for robot in world.robots:
            self.replace_disk(robot)
            if runtime := world.runtime(robot):
                self.booted(world.now_ns, robot, runtime, None)
        world.observer = Observers(world.observer, self)

    def close(self):
        for stream in self.streams.values():
            stream.close()
        self._directory.cleanup()

    def replace_disk(self, robot):
        if robot in self.streams:
            self.streams[robot].close()
        path = Path(self._directory.name, f'{robot}-{self._world.now_ns}')
        path.mkdir()
        self.streams[robot] = Stream(_UnsyncedFolder(path), WORK_RECORD, self._settings)

    @property
    def now_s(self):
        """The true wall clock."""
        return START_S + self._world.now_ns / SECOND

    def booted(self, now_ns, robot, runtime, restored):
        outputs = []
        runtime.feature(WorkRecorder).handle(RecordRequest(), now_ns, outputs)
        self.stepped(now_ns, robot, outputs)

    def stepped(self, now_ns, robot, outputs):
        for output in outputs:
            if isinstance(output, StatusReport):
                self._statuses[robot] = output.status
            elif isinstance(output, JsonRecords):
                wall_ns = (START_S + self.ahead_s.get(robot, 0)) * SECOND + now_ns
                self.streams[robot].append([json_append(output, wall_ns)], wall_ns)
                self.streams[robot].retain(wall_ns)

    # -- reading -----------------------------------------------------------------------------------

    def new_reader(self):
        return WorkRecordReader(EventLogReader(self._read))

    def view(self):
        """Return a snapshot in which each running robot is heard, whatever its status period."""
        picture = Picture()
        for robot, status in self._statuses.items():
            if self._world.up(robot):
                picture.tell_status(status, self._world.now_ns)
        return picture.look(self._world.now_ns)

    def history(self, since_s=0.0, until_s=None, reader=None):
        return asyncio.run((reader or self.new_reader()).history(self.view(), since_s, until_s))

    def order(self, name, index):
        return asyncio.run(self.reader.orders(self.view(), [(name, index)]))[0]

    async def _read(
        self, robot, _, *, timeout, count_max, offset=None, since=None, new=False, crossing=None
    ):
        if not self._world.up(robot):
            raise EventLogError('no answer')
        self.reads += 1
        if robot in self.refusing:
            return LogPage(Status.REFUSED, 'the role lacks the right read_events')
        stream = self.streams[robot]
        if crossing is not None:
            offset = stream.find_crossing(offset, round(crossing * SECOND))
        elif since is not None:
            offset = stream.find(round(since * SECOND))
        elif offset is None:
            offset = stream.end if new else stream.start
        page = stream.read(offset, count_max)
        records = tuple(map(record_from, page.records))
        return LogPage(Status.DECIDED, '', records, page.next, page.end, page.missing)
