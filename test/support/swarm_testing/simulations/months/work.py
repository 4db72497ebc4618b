"""One day's use of each feature that stores anything. A job fails with an AssertionError."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
import json

from sensor_msgs.msg import LaserScan

from swarm_consensus.core.base.blobs import chunk_hash, cut
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecideRequest, DecideResponse
from swarm_consensus.core.decide.values.estimates import measurement_row
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.radio.wire.hashes import numbers_hash
from swarm_consensus.features.admin.backup.capture import PartCapture
from swarm_consensus.features.admin.backup.messages import BackupRequest, BackupResponse
from swarm_consensus.features.admin.backup.node.interface import STAGING_DIRECTORY
from swarm_consensus.features.admin.backup.part import PartSummary
from swarm_consensus.features.event_log import channel
from swarm_consensus.features.event_log.client.methods import _page_from
from swarm_consensus.features.fleet.controls.messages import ControlRequest
from swarm_consensus.features.fleet.missions.engine.payload import pack
from swarm_consensus.features.fleet.missions.messages import MissionRequest, MissionResponse
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, Signal
from swarm_consensus.features.fleet.schedules.messages import ScheduleRequest, ScheduleResponse
from swarm_consensus.features.fleet.schedules.protocol.table import (
    ScheduleAction,
    ScheduleTable,
    UpdateSchedule,
    utc_text,
)
from swarm_consensus.features.fleet.schedules.runtime import PATIENCE_NS, ScheduleFeature
from swarm_consensus.features.fleet.tasks.messages import TaskChanged, TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.control_values import ParkAll
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.work_record.messages import FindingsUpdate, RequesterUpdate
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Grant, Put
from swarm_consensus.features.mapping.recall.messages import RecallRequest, RecallResponse
from swarm_consensus.features.mapping.recall.node.convert import memory_from_request
from swarm_consensus.features.mapping.recall.protocol.messages import Query
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.store.stems import word_stems
from swarm_consensus.features.rollout.messages import ModelChangeRequest, ModelChangeResponse
from swarm_consensus.features.rollout.protocol.values import PushedFile, PushFile
from swarm_consensus.features.shared_state import messages as shared
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.stop import messages as stop
from swarm_consensus.features.tuning.messages import TuningRequest, TuningResponse
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.missions import Mission
from swarm_consensus.srv import Remember
from swarm_consensus.views.history.reader import EventLogReader
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.work_record.reader import WorkRecordReader
from swarm_testing.simulations.months.billing import BillingProgram
from swarm_testing.simulations.months.clocks import DAY_S
from swarm_testing.simulations.months.limits import MODEL_BYTES, SWARM, WORK_PLACE
from swarm_testing.simulations.months.operators import OperatorWork
from swarm_testing.simulations.months.swarm import NightlySwarm
from swarm_testing.simulations.months.user import TIMEOUT_NS, CrewUser

NOTE = 'the spare fuses are in the blue cabinet'
PARCELS = 8
RECORDS = 12
SCANS = 16
SCAN_BYTES = 20_000


async def fetch(mission: Mission, _: object) -> None:
    """Run a task and a timer."""
    await mission.task(WORK_PLACE)
    await mission.sleep(0.2)


async def patrol(mission: Mission, _: object) -> None:
    """Run for months, as the manual advises."""
    while not mission.continue_advised:
        await mission.wait_signal('round')
        await mission.sleep(0.1)
    mission.continue_as_new(None)


class DailyWork:
    """The programs and people that use the robots of `crew`."""

    def __init__(self, swarm: NightlySwarm, crew: tuple[str, ...]) -> None:
        self.day = 0
        self._swarm = swarm
        self._crew = crew
        self._parcels = 0
        self._was_ahead = False
        self._user = CrewUser(swarm, crew)
        self._operators = OperatorWork(swarm, crew, self._user)
        self._billing = BillingProgram(swarm, crew)
        self._done_tasks: set[str] = set()
        swarm.virtual.listen(self._note_done_task)

    def jobs(self) -> list[Callable[[], None]]:
        """Return the jobs of a day: the changes in a random order, and then the reads."""
        changes = [self.count, self.decide, self.tune, self.lease, self.stream, self.see]
        changes += [self.push, self.stop, self.order, self.missions, self.measure]
        self._swarm.random.shuffle(changes)
        reads = [self.recall, self.read_record, self.read_count, self.scrape]
        return [
            self.elect,
            self.operate,
            *changes,
            self._user.finish,
            self.capture,
            self.schedule,
            *reads,
            self.back_up,
            self.park,
        ]

    def elect(self) -> None:
        virtual = self._swarm.virtual
        self._swarm.run(1.0)
        self._user.change(KeyValueResponse, KeyValueRequest, Put('day', b'%d' % self.day))
        assert virtual.leader
        if self.day:
            self._user.change(TaskResponse, ControlRequest, ParkAll(False))

    def operate(self) -> None:
        self._operators.begin(self.day)

    def count(self) -> None:
        """Count in the shared state with the ids of the client, and replace a key."""
        virtual, client = self._swarm.virtual, f'{self._swarm.random.getrandbits(128):032x}'
        changes = [(x, SharedOperation(Action.INCREMENT, 'parcels', b'', 1)) for x in self._crew]
        changes *= PARCELS
        self._parcels += len(changes)
        changes += [
            (self._user.any(), SharedOperation(Action.PUT, f'shift/{self.day}', b'begun')),
            (self._crew[0], SharedOperation(Action.REMOVE, f'shift/{self.day - 2}')),
        ]
        keys = [
            virtual.request(robot, shared.SharedRequest, change, TIMEOUT_NS, f'~{client}#{number}')
            for number, (robot, change) in enumerate(changes, 1)
        ]
        for key in keys:
            self._user.response(key, shared.SharedResponse)

    def read_count(self) -> None:
        virtual = self._swarm.virtual
        for robot in self._swarm.robots:

            def has_all(robot: str = robot) -> bool:
                key = virtual.request(robot, shared.SharedReadRequest, 'parcels')
                items = self._user.response(key, shared.SharedReadResponse).items
                return [item.count for item in items] == [self._parcels]

            self._swarm.wait(f'{robot} counts {self._parcels} parcels', has_all)

    def decide(self) -> None:
        """Decide new instances at each level."""
        virtual, keys = self._swarm.virtual, []
        for name, count in (('sign', 8), ('aisle', 4), ('door', 2)):
            for subject in (f'{name}/thing_{self.day}_{number}' for number in range(count)):
                keys.append(
                    virtual.request(self._user.any(), DecideRequest, subject, 1, TIMEOUT_NS)
                )
                for robot in self._swarm.robots:
                    virtual.believe(robot, 0.99, 0.01, subject=subject)
        for key in keys:
            self._user.response(key, DecideResponse)

    def measure(self) -> None:
        """Agree on the numbers of a new instance, and of one that returns each day."""
        virtual, keys = self._swarm.virtual, []
        row = measurement_row([float(self.day)], [0.02])
        for subject in ('tank/main', f'tank/barrel_{self.day}'):
            for robot in self._swarm.robots:
                self._swarm.world.put(robot, BeliefSeen(subject, numbers_hash(['height']), row, 0))
            keys.append(virtual.request(self._user.any(), DecideRequest, subject, 1, TIMEOUT_NS))
        for key in keys:
            choice = self._user.response(key, DecideResponse).decision.choice
            assert choice.startswith(f'height={self.day}.0'), choice

    def tune(self) -> None:
        subjects = json.dumps({'sign': {'confidence': 0.7 + self.day % 10 / 100}}).encode()
        self._user.change(TuningResponse, TuningRequest, TuningAction.TUNE, subjects)

    def lease(self) -> None:
        """Leave a key whose lease outlasts the night."""
        lease = self._user.change(KeyValueResponse, KeyValueRequest, Grant(30_000)).result.lease
        self._user.change(KeyValueResponse, KeyValueRequest, Put(f'holder/{self.day}', b'', lease))

    def stream(self) -> None:
        """Append to two streams, and consume one from its stored position."""
        for robot in self._crew:
            streams = self._swarm.robots[robot].streams
            for name in ('orders', 'prices'):
                keys = tuple(f'item_{number}' for number in range(RECORDS))
                data = self._swarm.random.randbytes(400 * RECORDS)
                request = channel.AppendRecordsRequest(
                    name, data, (400,) * RECORDS, keys, '', '', '', self._user.id(), 1
                )
                response = self._user.call(robot, streams.append, request)
                assert response.status == Status.DECIDED, response
        count = RECORDS * len(self._crew)
        self._billing.consume(self._user.any(), count, crashes=self.day % 3 == 1)

    def capture(self) -> None:
        """Capture scans. Their budget falls as the day's journals grow, so the time is fixed."""
        for _ in range(SCANS):
            for name, robot in self._swarm.robots.items():
                scan = self._swarm.random.randbytes(SCAN_BYTES), self._swarm.clocks.wall_ns(name)
                robot.streams.keep_captured('scan', LaserScan, '', [scan])
                robot.step()

    def see(self) -> None:
        """Map crates that stand elsewhere each day."""
        places = [(self.day % 50 * 1.5, self.day // 50 * 10 + 2.0 * row, 0.0) for row in range(3)]
        for _ in range(6):
            for robot in self._swarm.robots.values():
                robot.see(places)
            self._swarm.run(0.3)
        for robot in self._swarm.robots.values():
            assert len(robot.mapper.objects().identities) == len(places)

    def push(self) -> None:
        """Push a new model file, and abandon the upload of another."""
        swarm, robot = self._swarm, self._user.any()
        for _ in range(2):
            blob, chunks = cut(swarm.random.randbytes(MODEL_BYTES))
            file = PushedFile('signs.onnx', blob)
            assert swarm.robots[robot].files.prepare_upload(file)
            for chunk, data in chunks.items():
                is_leaf = chunk == chunk_hash(data, leaf=True)
                swarm.robots[robot].files.keep_uploaded(data, is_leaf=is_leaf)
        push = PushFile('signs', file, 0.0, 600.0)
        revision = self._user.change(
            ModelChangeResponse, ModelChangeRequest, push, robot=robot
        ).revision
        self._user.begun['the model is in force'] = lambda: self._all_run(revision)

    def _all_run(self, revision: int) -> bool:
        assigned = [robot.files.assignments().get('signs') for robot in self._swarm.robots.values()]
        return all(x and x.current.revision == revision and x.current.path for x in assigned)

    def stop(self) -> None:
        robot = self._user.any()
        stopped = self._user.ask(
            stop.StopResponse, stop.StopRequest, True, SECOND // 2, robot=robot
        )
        assert stopped.stops
        self._user.change(stop.ReleaseResponse, stop.ReleaseRequest, stopped.stops, robot=robot)

    def order(self) -> None:
        """Order tasks in the name of a person, while a finding comes and goes."""
        swarm, robot = self._swarm, self._user.any()

        def report(*findings: Finding) -> None:
            wall_ms = swarm.clocks.wall_ns(robot) // MILLISECOND
            swarm.world.put(robot, FindingsUpdate(findings, True, wall_ms))

        report(Finding('disk-slow', 'a write took 2 s', about=f'day {self.day}'))
        names = [f'order_{self.day}_{number}' for number in range(3)]
        for name in names:
            request_id = self._user.id()
            swarm.world.put(robot, RequesterUpdate(request_id, 'Kim'))
            add = AddTask(Task(name, *WORK_PLACE), 3)
            self._user.ask(TaskResponse, TaskRequest, add, request_id, TIMEOUT_NS, robot=robot)
        self._user.begun['the tasks are done'] = lambda: self._done_tasks.issuperset(names)
        report()

    def _note_done_task(self, now_ns: int, robot: str, output: object) -> None:
        # The table may have dropped an ended task by the time that `finish` looks for it.
        if isinstance(output, TaskChanged) and output.record.status.name == 'DONE':
            self._done_tasks.add(output.record.name)

    def missions(self) -> None:
        name, nothing = f'fetch_{self.day}', pack(None, 'the input')
        if self.day == 0:
            self._user.change(
                MissionResponse, MissionRequest, BeginMission('patrol', 'patrol', nothing)
            )
        self._user.change(MissionResponse, MissionRequest, BeginMission(name, 'fetch', nothing))
        for _ in range(2):
            self._user.change(MissionResponse, MissionRequest, Signal('patrol', 'round', nothing))
        self._user.begun[name] = lambda: (
            self._user.state.missions.get(name).status is MissionStatus.COMPLETED
        )
        self._user.begun['the patrol runs'] = lambda: (
            not self._user.state.missions.get('patrol').status.closed
        )

    def schedule(self) -> None:
        """Wait for an occurrence. If all clocks were ahead, first do what the finding advises."""
        swarm, errors_s = self._swarm, self._swarm.clocks.errors_s
        if len(errors_s) > 1:
            self._was_ahead = min(errors_s.values()) > DAY_S
            return
        if self._was_ahead:
            self._was_ahead = False
            swarm.wait('the finding schedule-clock', self._reports_clocks)
            for action in (ScheduleAction.PAUSE, ScheduleAction.RESUME):
                self._user.change(
                    ScheduleResponse, ScheduleRequest, UpdateSchedule('round', action)
                )
        voters = set(swarm.robots[self._crew[0]].runtime._core.raft.membership.voters)
        if 2 * len(voters.intersection(swarm.robots).difference(errors_s)) <= len(voters):
            # With one voter away and one wrong clock, no majority agrees on the time. That lasts
            # until the absent voter is replaced, and must be reported meanwhile.
            swarm.run(PATIENCE_NS / SECOND)
            if self._reports_clocks():
                return
        swarm.wait('the schedule starts a task', self._has_started_today)

    def _reports_clocks(self) -> bool:
        feature = self._swarm.robots[self._crew[0]].runtime.feature(ScheduleFeature)
        return any(x.code == 'schedule-clock' for x in feature.findings(self._swarm.world.now_ns))

    def _has_started_today(self) -> bool:
        today = utc_text(self._swarm.clocks.wall_ns() // MILLISECOND).partition('T')[0]
        return self._user.state.of(ScheduleTable).rows['round'].last.startswith(f'round@{today}')

    def scrape(self) -> None:
        for name, robot in self._swarm.robots.items():
            page = robot.metrics.render()
            assert f'swarm_consensus_live{{robot="{name}"}} 1.0' in page, page

    def back_up(self) -> None:
        """Capture one robot's part. On every other day, the night interrupts the backup."""
        robot = self._swarm.robots[self._user.any()]
        response = self._user.ask(BackupResponse, BackupRequest, True, TIMEOUT_NS, robot=robot.name)
        staging = robot.folder / STAGING_DIRECTORY
        capture = PartCapture(robot.folder, staging, SWARM, robot.name, robot.incarnation)
        capture.stage(response).result()
        assert isinstance(capture.outcome, PartSummary), capture.outcome
        if self.day % 2:
            return
        size = capture.outcome.size
        assert capture.read(0, size, len).result() == size
        capture.close()
        capture._thread.shutdown()

    def park(self) -> None:
        """Park all robots for the night; `elect` releases them."""
        self._user.change(TaskResponse, ControlRequest, ParkAll(True, f'end of day {self.day}'))

    def recall(self) -> None:
        """Find the note of the first day, and a decision of today."""
        if self.day == 0:
            robot = self._crew[0]
            note = Remember.Request(text=NOTE)
            memory = memory_from_request(note, self._swarm.clocks.wall_ns(robot))
            stored = self._user.call(robot, self._swarm.robots[robot].memories.add, memory)
            assert not isinstance(stored, str), stored
            self._swarm.run(1.0)
        assert NOTE in self._texts(Query('spare fuses')), "the person's note is lost"
        subject = f'sign/thing_{self.day}_0'
        assert self._texts(Query(about=(subject,))), f'no memory of {subject}'

    def _texts(self, query: Query) -> list[str]:
        question = Question(query, (), stems=word_stems(query.text))
        response = self._user.ask(RecallResponse, RecallRequest, question, 2 * SECOND)
        return [each.memory.text for each in response.findings.memories]

    def read_record(self) -> None:
        """Find today's order in the record of each robot whose clock is right today."""
        swarm = self._swarm
        now_s = swarm.clocks.wall_ns() / SECOND
        for robot in sorted(set(self._crew) - set(swarm.clocks.errors_s)):
            picture = Picture()
            picture.tell_status(swarm.virtual.status(robot).status, swarm.world.now_ns)
            reader = WorkRecordReader(EventLogReader(self._read))
            view = picture.look(swarm.world.now_ns)
            history = asyncio.run(reader.history(view, now_s - 3600, now_s + 3600))
            assert f'order_{self.day}_2' in repr(history.items), f'{robot} lacks the order'

    async def _read(
        self,
        robot,
        stream,
        *,
        timeout,
        count_max,
        offset=None,
        since=None,
        new=False,
        crossing=None,
    ):
        begin = channel.ReadStart.END if new else channel.ReadStart.OLDEST
        if since is not None or offset is not None:
            begin = channel.ReadStart.OFFSET if since is None else channel.ReadStart.TIME
        if crossing is not None:
            begin, since = channel.ReadStart.CROSSING, crossing
        time_ns = round((since or 0) * SECOND)
        request = channel.ReadRecordsRequest(stream, begin, offset or 0, time_ns, count_max)
        return _page_from(self._user.call(robot, self._swarm.robots[robot].streams.read, request))
