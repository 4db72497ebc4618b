"""One boot of a robot: its stores on a real directory, wired to its runtime as in the node."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
import shutil

from builtin_interfaces.msg import Time
import numpy as np

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.loop.recording.recorder import RecordedRuntime, file_of
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.core.ros.convert import decision_to_message
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.core.storage.recovery import SqlitePlace, open_recovering
from swarm_consensus.features.admin.backup.node.interface import STAGING_DIRECTORY
from swarm_consensus.features.admin.metrics.collector import RobotMetrics
from swarm_consensus.features.admin.metrics.vitals import Vitals
from swarm_consensus.features.event_log import messages as event_log
from swarm_consensus.features.event_log.node.services import FOLDER
from swarm_consensus.features.event_log.node.streams import StreamStore
from swarm_consensus.features.event_log.settings import stream_settings
from swarm_consensus.features.fleet.missions.messages import (
    MissionNotification,
    MissionWatchRequest,
)
from swarm_consensus.features.fleet.missions.node import EVENTS_KEY
from swarm_consensus.features.fleet.missions.node import convert as missions
from swarm_consensus.features.fleet.routes.messages import RouteSearch
from swarm_consensus.features.fleet.routes.searches import search
from swarm_consensus.features.fleet.schedules.messages import WallClockQuery, WallClockTime
from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks import messages as tasks
from swarm_consensus.features.fleet.tasks.node import convert as task_convert
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TRANSPORT
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.work_record.messages import RecordRequest
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.node.saved_map import ObjectMemory
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.recall.messages import SketchUpdate
from swarm_consensus.features.mapping.recall.node import services as recall
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSightings
from swarm_consensus.features.mapping.recall.store.worker import MemorySettings, MemoryWorker
from swarm_consensus.features.rollout import messages as rollout
from swarm_consensus.features.rollout.node.interface import DIRECTORY
from swarm_consensus.features.rollout.store import FileStore
from swarm_consensus.inference.pushed.offers import RunnerStatus
from swarm_consensus.simulation.world import World
from swarm_testing.object_team import ALL_AROUND, Member
from swarm_testing.simulations.months.clocks import RobotClocks
from swarm_testing.simulations.months.limits import MEMORIES, RECORDING_BYTES, STREAM_BYTES
from swarm_testing.simulations.months.lookout import Lookout
from swarm_testing.simulations.months.training import ModelTraining, TrainingOutput

# A task fails if its name begins with this.
BROKEN = 'broken_'


class FolderWorld(World):
    """A world whose robots are booted by `BootedRobot`, from directories."""

    def boot(self, config, opened, record: Callable | None, **arguments) -> RobotRuntime:
        """Start a runtime; `record` wraps it in a `RecordedRuntime`."""
        if config.robot not in self.robots:
            self.add(config)
            self.crash(config.robot)
        host = self._hosts[config.robot]
        host.boots += 1
        made = []

        def make(clock, transport, storage, random) -> RobotRuntime:
            runtime = RobotRuntime(
                config,
                clock=clock,
                transport=transport,
                storage=storage,
                incarnation=opened.incarnation,
                restored=opened.restored,
                random=random,
                records=opened.records,
                records_lost=opened.records_lost,
                before=opened.before,
                **arguments,
            )
            made.append(runtime)
            return runtime

        seed = self._random.getrandbits(64)
        if record:
            host.runtime = record(clock=host.clock, transport=host, make=make, seed=seed)
        else:
            host.runtime = make(host.clock, host, opened.storage, Random(seed))
        self._sleep(host)
        return made[0]


class BootedRobot:
    """
    A running robot, with a worker that ends each task at once and a node that accepts each model.

    :ivar warnings: what the stores have logged.
    """

    def __init__(self, world: FolderWorld, clocks: RobotClocks, folder: Path, settings, values):
        config = settings.config
        self.name = config.robot
        self.folder = folder
        self.warnings: list[str] = []
        self._world = world
        self._clocks = clocks
        self._inputs = deque([event_log.TrailRequest(), RecordRequest()])
        self._inputs.append(MissionWatchRequest(EVENTS_KEY, ''))
        self._errors: list[Exception] = []
        self._turns = []
        clocks.robot = self.name
        opened = open_recovering(
            SqlitePlace(folder, config.swarm, self.name),
            robot=self.name,
            now_ms=clocks.time_ns() // MILLISECOND,
        )
        assert not opened.notice, opened.notice
        self.incarnation = opened.incarnation
        shutil.rmtree(folder / STAGING_DIRECTORY, ignore_errors=True)
        self._vitals = Vitals(clocks.monotonic)
        self._vitals.begin()
        self.metrics = RobotMetrics(self._vitals, {'robot': self.name})
        self.lookout = Lookout(config)
        self.disk = RobotDisk(now_s=clocks.monotonic)
        self.values = values
        self.stream_settings = streams = {
            name: each if name == 'scans' else replace(each, bytes_max=STREAM_BYTES)
            for name, each in stream_settings(values).items()
        }
        self.streams = StreamStore(
            folder / FOLDER,
            config,
            opened.incarnation,
            settings=streams,
            topics={each.topic: [name] for name, each in streams.items() if each.topic},
            warn=self.warnings.append,
            failed=self._fail,
            send=self._inputs.append,
            disk=self.disk,
        )
        self._await_thread()
        peers = tuple(each for each in config.robots if each != self.name)
        self.memories = MemoryWorker(
            folder,
            MemorySettings('', {}, MEMORIES, peers, values['memory_bytes_max']),
            self.warnings.append,
            lambda change: self._inputs.append(SketchUpdate(*change)),
            self._fail,
            self.disk,
        )
        self._await_thread()
        self._memory_makers = recall.makers(config.policies)
        self._saved_map = ObjectMemory(self.warnings.append)
        self.mapper = Member(self.name, config.robots, remembered=self._saved_map.open(folder))
        self._sightings = ObjectSightings(self.name)
        self.files = FileStore(folder / DIRECTORY, {'signs'}, self.disk)
        self.files.load()
        self.training = ModelTraining(
            self.name, folder, opened.incarnation, self.disk, self._inputs.append, self._fail
        )
        self._site = config.of(SiteSettings).site
        record = partial(
            RecordedRuntime,
            file_of(folder / 'recordings', self.name, opened.incarnation),
            robot=self.name,
            settings={},
            opened=opened,
            wall_ns=partial(clocks.wall_ns, self.name),
            # Their budget is an eighth of this free space plus their size. They soon reach it.
            disk=RobotDisk(lambda _: 7 * RECORDING_BYTES, clocks.monotonic),
        )
        self.runtime = world.boot(
            config,
            opened,
            record if self.name == config.robots[0] else None,
            keys=settings.keys,
            stations=True,
            missions=settings.missions,
            file_chunks=lambda: self.files.chunks,
            models=self.training.worker.setups,
            chunks=self.training.worker.chunks,
        )

    def _await_thread(self) -> None:
        self._turns.append(self._clocks.started.pop())
        self._turns[-1].paused.acquire()

    def _fail(self, error: Exception) -> None:
        self._errors.append(error)
        for turns in (*self._turns, *self._clocks.started):
            turns.paused.release()

    def step(self) -> None:
        """Run the threads that are due, and pass their results to the runtime."""
        self._clocks.robot = self.name
        for turns in self._turns:
            if not self._errors:
                turns.run_if_due(self._clocks.monotonic())
        if self._errors:
            raise self._errors[0]
        while self._inputs:
            self._world.put_in_slot(self.name, self._inputs.popleft())

    def power_off(self, *, is_cut: bool) -> None:
        """Shut down, or keep only what the files hold at this moment."""
        self._clocks.robot = self.name
        self._saved_map.close()
        kept = self.folder.parents[1] / 'at_the_cut'
        if is_cut:
            shutil.copytree(self.folder, kept)
            runtime = self._world.runtime(self.name)
            self._world.crash(self.name)
            runtime.close()
        else:
            self._world.leave(self.name)
        self.streams.close()
        self.memories.close()
        self.files.close()
        self.training.worker.end()
        if is_cut:
            shutil.rmtree(self.folder)
            shutil.move(kept, self.folder)
        if self._errors:
            raise self._errors[0]

    def hear(self, output) -> None:
        """Handle an output of the runtime."""
        self._clocks.robot = self.name
        time_ns = self._clocks.time_ns()
        match output:
            case DecisionMade():
                stamp = Time(sec=time_ns // SECOND)
                self._publish('decision', decision_to_message(output.decision, stamp))
                made = output.decision
                self.metrics.decided(made.level, made.status, made.latency_s)
            case StatusReport():
                self._vitals.executor_runs()
                self._vitals.report(output.status, (), self.values['status_period'])
            case ScoutNotification():
                self.lookout.deliver(output)
            case tasks.TaskChanged():
                self._publish('task_events', task_convert.state_to_message(output.record))
            case MissionNotification() if output.view is not None:
                self._publish('mission_events', missions.state_to_message(output.view))
            case event_log.EvidenceNotification() | event_log.StepBatch() | event_log.JsonRecords():
                self.streams.keep_trail(output, time_ns)
            case event_log.StreamMessageReceived() | event_log.SwarmSeen():
                self.streams.hear(deque([output]))
            case recall.MemorySearch() | recall.MemoryFetch() | recall.MemoryCheck():
                self.memories.read(
                    lambda store: recall.carry_out(output, store, time_ns),
                    lambda result: self._inputs.append(result or recall.failure(output)),
                )
            case WallClockQuery():
                self._inputs.append(WallClockTime(time_ns // MILLISECOND))
            case tasks.TaskGo(record=record):
                end = ReportKind.FAILED if record.name.startswith(BROKEN) else ReportKind.DONE
                self._inputs.append(tasks.TaskEnded(record.name, record.award, end))
            case tasks.TaskStop():
                self._inputs.append(tasks.TaskEnded(output.task, output.award, ReportKind.STOPPED))
            case ObjectPageNotification():
                self.mapper.sharing.receive(output, self._world.now_ns)
            case rollout.ChosenFiles():
                self.files.choose(output)
                self._inputs.append(self.files.missing())
                self.files.collect()
                self._report_model()
            case RouteSearch():
                self._inputs.append(search(self._site, output))
            case Notice(text=text) if text.startswith('recording') and 'no room' not in text:
                self.warnings.append(text)
            case _ if isinstance(output, TrainingOutput):
                self.training.hear(output)

    def keep_audit(self, record: bytes, done: Callable[[str], None]) -> None:
        self._clocks.robot = self.name
        self.streams.keep_audit(record, self._clocks.time_ns(), done)

    def _publish(self, topic: str, message) -> None:
        time_ns = self._clocks.time_ns()
        self.streams.keep_message(topic, type(message), '', message, time_ns)
        if memory := self._memory_makers[topic](message, time_ns):
            self.memories.add(memory)

    def report(self) -> None:
        """Send the periodic reports of the worker and the inference node."""
        worker = Worker(self.name, float(self.name[-1]), 2.0, capabilities=(TRANSPORT,))
        self._inputs.append(tasks.WorkerUpdate(worker))
        self._report_model()

    def _report_model(self) -> None:
        runs = tried = 0
        if assigned := self.files.assignments().get('signs'):
            runs = assigned.current.revision if assigned.current.path else 0
            tried = (
                assigned.candidate.revision if assigned.candidate and assigned.candidate.path else 0
            )
        status = RunnerStatus('inference_node', 'sign', runs, 'ab', '', tried, True, 'measured')
        self._inputs.append(rollout.RunnerUpdate(status))

    def see(self, places: list[tuple[float, float, float]]) -> None:
        """Detect a crate at each place, and store the map and the sightings."""
        self._clocks.robot = self.name
        now_ns, count, sharing = self._world.now_ns, len(places), self.mapper.sharing
        detections = Detections(
            now_ns,
            np.array(places),
            np.repeat(np.eye(3)[None] * 0.03**2, count, axis=0),
            [{'crate': 0.9}] * count,
            np.full((count, 3), 0.1),
            ALL_AROUND,
        )
        self.mapper.tracker.update(detections, now_ns)
        self._inputs += sharing.share(self.mapper.tracker.tracks(now_ns), now_ns, now_ns)
        self._inputs += sharing.step(now_ns, now_ns / SECOND)
        self._saved_map.save(sharing.map.remembered(), now_ns / SECOND)
        time_ns = self._clocks.time_ns()
        for memory in self._sightings.take(sharing.sightings(), now_ns, time_ns):
            self.memories.add(memory)
        for second, place in enumerate(places * 10):
            self.streams.keep_position(place, time_ns + second * SECOND)

    def call(self, method: Callable[..., None], request) -> list:
        """Call a store, and return the list that will hold its response."""
        self._clocks.robot = self.name
        responses: list = []
        method(request, responses.append)
        self.step()
        return responses
