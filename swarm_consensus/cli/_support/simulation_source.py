"""
Snapshots of an in-process simulation, built from the outputs of its robots.

Unlike an observer on a network, this one hears every robot, also across a partition. Staleness is
measured in virtual time; the times that the page shows are on the wall clock.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace
import threading
import time

from swarm_consensus.core.decide.beliefs.messages import (
    DecisionMade,
    DecisionReadRequest,
    DecisionRepeated,
    DecisionsRestored,
)
from swarm_consensus.core.decide.runtime.subject_requests import SubjectRequests
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.features.fleet.controls.runtime import ControlFeature
from swarm_consensus.features.fleet.missions.messages import (
    MissionNotification,
    MissionView,
    MissionWatchRequest,
)
from swarm_consensus.features.fleet.missions.node.convert import state_to_message
from swarm_consensus.features.fleet.routes.runtime import RouteFeature
from swarm_consensus.features.fleet.schedules.runtime import ScheduleFeature
from swarm_consensus.features.fleet.search.messages import SearchListRequest, SearchListResponse
from swarm_consensus.features.fleet.search.runtime import SearchFeature
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import TaskChanged
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS
from swarm_consensus.features.keyvalue.protocol.operations import prefix_end
from swarm_consensus.features.mapping.objects.runtime.labels import (
    label_scores,
    label_status,
    object_name,
)
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.simulation.in_process import START_S, InProcessSwarm
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.right_of_way import RightOfWayView, view_of_listing
from swarm_consensus.views.subjects import SUBJECTS_MAX, LiveMessage
from swarm_consensus.views.values import (
    DutyRow,
    MissionLine,
    ObjectLine,
    SwarmView,
    TaskLine,
    WorkerDuty,
)
from swarm_consensus.views.work import MissionCopy, TaskCopy, work_view
from swarm_consensus.views.work_record.documents import HistoryRow
from swarm_consensus.views.work_record.table import utc

# The simulated programs count their keys from 1.
WATCH_KEY = -1
# More than a hundred robots end in the longest shift that the dashboard shows.
ENDED_ORDERS_MAX = 100_000


class SimulationSource:
    """A `ViewSource` for a swarm that has not run yet; other threads may call `look`."""

    def __init__(self, swarm: InProcessSwarm) -> None:
        self._swarm = swarm
        self._lock = threading.Lock()
        self._picture = Picture()
        self._scene = SimulationScene()
        self._routes: RightOfWayView | None = None
        self._tasks = TaskCopy()
        self._missions = MissionCopy()
        self._task_indexes: dict[str, tuple[int, int]] = {}
        self._ended_orders: deque[HistoryRow] = deque(maxlen=ENDED_ORDERS_MAX)
        self._reported_ns: dict[str, int] = {}
        swarm.listen(self._hear)
        for robot in swarm.robots:
            swarm.put(robot, MissionWatchRequest(WATCH_KEY, ''))

    def show(self, scene: SimulationScene) -> SimulationScene:
        """Take the state of the world, and return it with what the robots store."""
        work = work_view(self._swarm.leader, self._tasks, self._missions)
        site = self._swarm.world.config(self._swarm.robots[0]).of(SiteSettings).site
        work = replace(
            work, locations=tuple(site.locations) if site else (), fleet=self._read_fleet()
        )
        self._routes = self._read_routes()
        with self._lock:
            self._scene = scene
            self._picture.tell_work(work)
            self._picture.tell_objects(scene.objects)
            self._read_answers()
            self._picture.record_answers(self._swarm.world.now_ns)
        return self._with_stored(scene)

    def look(self) -> SwarmView:
        """Return the current snapshot."""
        with self._lock:
            view = self._picture.look(self._swarm.world.now_ns)
            scene = self._scene
        return replace(
            view,
            places={robot: (x, y, 0.0) for robot, (x, y, _) in scene.poses.items()},
            duties={**dict.fromkeys(scene.workers, DutyRow(WorkerDuty.ON)), **scene.duties},
            right_of_way=self._routes,
        )

    def namespace_of(self, robot: str) -> str:
        """Return '', because the robots have no ROS nodes."""
        return ''

    def _with_stored(self, scene: SimulationScene) -> SimulationScene:
        swarm = self._swarm
        world = self._swarm.world
        runtimes = map(world.runtime, filter(None, (swarm.leader, *swarm.robots)))
        if (runtime := next(filter(None, runtimes), None)) is None:
            unknown = SearchListResponse(0, Status.UNKNOWN, 'no robot runs')
            return replace(scene, schedules=(unknown.reason, ()), searches=unknown)
        # Loading the feature would change the run.
        if feature := runtime.features.loaded(ScheduleFeature):
            found = feature.listing(0, world.now_ns)
            scene = replace(scene, schedules=(found.reason, found.schedules))
        if search := runtime.features.loaded(SearchFeature):
            scene = replace(scene, searches=search.listing(SearchListRequest(0)))
        items = runtime.state.keyvalue.range(HOURS, prefix_end(HOURS), 10**6, 10**9).items
        shift = tuple((each.key, each.value) for each in items)
        wall_s = START_S + swarm.now_s
        return replace(scene, shift=shift, wall_s=wall_s, ended_orders=tuple(self._ended_orders))

    def _read_answers(self) -> None:
        """Read the runtimes directly, because a request would change the run."""
        world = self._swarm.world
        for read in self._picture.begin_reads(world.now_ns, SUBJECTS_MAX):
            runtime = world.runtime(read.robot)
            if runtime is None or (subjects := runtime.features.loaded(SubjectRequests)) is None:
                continue
            request = DecisionReadRequest(
                key=0,
                subject=read.subject,
                from_index=1,
                count_max=1,
                linearizable=False,
                timeout_ns=0,
            )
            response = subjects.answer_read(request)
            # The age is that at the runtime's last step, which was not before its last status.
            dated = replace(read, begun_ns=self._reported_ns[read.robot])
            found = next(iter(response.decisions), None)
            self._picture.end_read(dated, found, response.applied_index)

    def _read_fleet(self) -> FleetView:
        """List the fleet without expected times, whose path searches would alter a seeded run."""
        world = self._swarm.world
        runtime = world.runtime(self._swarm.leader) if self._swarm.leader else None
        if runtime is None or (feature := runtime.features.loaded(ControlFeature)) is None:
            return FleetView()
        return FleetView().updated(feature.listing(world.now_ns, with_tasks=False), time.time())

    def _read_routes(self) -> RightOfWayView | None:
        """Read the runtime directly, because a request would change the run."""
        world = self._swarm.world
        for robot in filter(None, (self._swarm.leader, *self._swarm.robots)):
            runtime = world.runtime(robot)
            if runtime and world.config(robot).of(SiteSettings).right_of_way:
                found = runtime.feature(RouteFeature).listing(0, world.now_ns)
                return None if found.status is Status.REFUSED else view_of_listing(found, robot)
        return self._routes and replace(self._routes, problem='no robot runs')

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskChanged):
            # Every robot reports each change; only the first report is converted.
            record = output.record
            version = record.changed_index, record.revision
            if version > self._task_indexes.get(record.name, (0, 0)):
                self._task_indexes[record.name] = version
                self._tasks.add_event(_task_line(record), time.time())
                if record.status.ended:
                    self._ended_orders.append(_order_row(record, START_S + self._swarm.now_s))
        elif isinstance(output, StatusReport):
            self._reported_ns[robot] = now_ns
            with self._lock:
                self._picture.tell_status(output.status, now_ns)
        elif isinstance(output, DecisionMade):
            time_ns = 0 if type(output) is DecisionRepeated else time.time_ns()
            with self._lock:
                live = LiveMessage(now_ns, now_ns)
                self._picture.tell_decision(robot, output.decision, time_ns, live)
        elif isinstance(output, DecisionsRestored):
            with self._lock:
                for decision in output.decisions:
                    self._picture.tell_decision(robot, decision, 0)
        elif isinstance(output, MissionNotification) and output.view is not None:
            self._missions.add_event(_mission_line(output.view), time.time())


def object_lines(sharing: MapSharing) -> tuple[ObjectLine, ...]:
    """Return the objects in one robot's copy of the shared map."""
    objects = sharing.map.objects()
    if objects is None:
        return ()
    lines = []
    for index, scores in enumerate(label_scores(objects, sharing.labels.decided)):
        identity = objects.identities[index]
        decision = sharing.labels.decided(identity)
        label, probability = next(iter(scores.items()), ('', 0.0))
        status = label_status(scores, decision, identity.id in objects.duplicates)
        lines.append(
            ObjectLine(
                object_name(identity.id),
                label,
                probability,
                tuple(objects.positions[index].tolist()),
                tuple(objects.sizes[index].tolist()),
                tuple(objects.velocities[index].tolist()),
                objects.voters[index],
                tuple(objects.covariances[index].ravel().tolist()),
                status is Status.DECIDED,
            )
        )
    return tuple(lines)


def _task_line(record: TaskRecord) -> TaskLine:
    return TaskLine(
        record.name,
        record.status.name,
        record.holders or tuple(robot for robot, _ in record.robots),
        record.reason,
        (record.task.x_m, record.task.y_m, record.task.z_m),
        record.revision,
        record.changed_index,
        record.failures,
    )


def _order_row(record: TaskRecord, time_s: float) -> HistoryRow:
    return HistoryRow(
        time=utc(time_s),
        kind='order',
        name=record.name,
        status=record.status.name,
        robots=tuple(robot for robot, _ in record.robots),
        ended_at=utc(time_s),
    )


def _mission_line(view: MissionView) -> MissionLine:
    return MissionLine(
        view.mission,
        view.name,
        view.status.name,
        view.worker,
        tuple(state_to_message(view).under_way),
        view.reason or view.kind,
        view.run,
        view.length,
        view.parent,
        view.cancel_asked,
    )
