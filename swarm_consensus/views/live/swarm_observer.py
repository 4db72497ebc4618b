"""
Observer that subscribes to a swarm's topics on the caller's node and builds snapshots.

It only reads: the public topics, the shown answers, and one robot's tasks and missions.
Robots are discovered by their topic types, so renamed topics and other namespaces also work.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
import math
import threading
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray
from geometry_msgs.msg import Point
from nav_msgs.msg import Odometry
from rcl_interfaces.msg import Log
from rclpy.clock import Clock, ClockType
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.client import ObjectList, Status, SwarmClient
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.ros.convert import (
    decision_from_message,
    radio_from_message,
    stamp_to_ns,
    status_from_message,
)
from swarm_consensus.core.ros.node.consensus_diagnostics import (
    DiagnosticExtras,
    parse_diagnostic_extras,
)
from swarm_consensus.msg import (
    Belief,
    Decision,
    Measurement,
    RadioStatus,
    StopState,
    SwarmStatus,
    WorkerCondition,
    WorkerState,
)
from swarm_consensus.srv import Read
from swarm_consensus.views.answers import AnswerRead
from swarm_consensus.views.detectors import Detectors
from swarm_consensus.views.live.answer_reader import AnswerReader
from swarm_consensus.views.live.graph import topics_of
from swarm_consensus.views.live.report_messages import report_log, report_status, report_worker
from swarm_consensus.views.live.stage_statuses import stage_status
from swarm_consensus.views.live.work_follower import WorkFollower
from swarm_consensus.views.numbers import measured_numbers
from swarm_consensus.views.paced_clock import PacedClock
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.robot_reports import RobotDetails, RobotReports
from swarm_consensus.views.values import ObjectLine, SwarmView, WorkView

LOOK_AROUND_S = 0.5
ASK_S = 1.0
WORK_S = 0.25
READ_S = 0.5
ANSWER_S = 3.0
# Maximum number of buffered decisions from a robot whose swarm is different or still unknown.
EARLY_MAX = 100
# A swarm that is silent for this long counts as ended if another one is running.
ENDED_S = 10.0
# Cache limit, since any node may publish diagnostics. Dropped entries return within a second.
SIGHTS_MAX = 10_000
# A robot that accepts tasks reports its position about once a second.
WORKER_AGE_MAX_S = 5.0

_TYPES = {
    'swarm_consensus/msg/RadioStatus': RadioStatus,
    'swarm_consensus/msg/SwarmStatus': SwarmStatus,
    'swarm_consensus/msg/Decision': Decision,
    'swarm_consensus/msg/Belief': Belief,
    'swarm_consensus/msg/Measurement': Measurement,
    'swarm_consensus/msg/WorkerState': WorkerState,
    'swarm_consensus/msg/WorkerCondition': WorkerCondition,
    'swarm_consensus/msg/StopState': StopState,
}
_LATCHED = QoSProfile(
    depth=100, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
# An observer must not block a robot or cause retransmissions.
_NEWEST = QoSProfile(depth=10, reliability=ReliabilityPolicy.BEST_EFFORT)
# All nodes of all robots share the topic.
_MANY = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)
_QOS = {
    RadioStatus: _LATCHED,
    SwarmStatus: _LATCHED,
    Decision: _LATCHED,
    Belief: _NEWEST,
    Measurement: _NEWEST,
    WorkerState: _NEWEST,
    WorkerCondition: _NEWEST,
    StopState: _LATCHED,
}


def hold_alarms(reasons: Mapping[str, str]) -> tuple[str, ...]:
    """
    Return one line per reason, listing the robots that it holds.

    :param reasons: reason by robot; '' if the robot may move.
    """
    robots: dict[str, list[str]] = {}
    for robot, reason in sorted(reasons.items()):
        if reason:
            robots.setdefault(reason, []).append(robot)
    return tuple(f'{", ".join(names)} must not move: {reason}' for reason, names in robots.items())


@dataclass(slots=True)
class _Station:
    """
    A consensus_node in the graph; its first status identifies the robot and swarm.

    :param heard_s: observer's time of its last status.
    :param early_radio: a radio status that waits for the first status of its boot.
    :param odom_m: odometry position in `odom_frame`; None if none was received yet.
    :param worker_m: position reported for tasks; `worker_s` is its observer's time.
    """

    namespace: str
    name: str = ''
    is_discovered: bool = False
    topics: set[str] = field(default_factory=set)
    robot: str = ''
    swarm: str = ''
    heard_s: float = -math.inf
    early: list[Decision] = field(default_factory=list)
    early_radio: RadioStatus | None = None
    odom_m: Point3 | None = None
    odom_frame: str = ''
    worker_m: Point3 | None = None
    worker_s: float = -math.inf


class SwarmObserver:
    """
    Swarm observer on a node that the caller creates and spins; `close()` detaches it.

    :param swarm: name of the swarm to observe; '' selects the first one discovered, and switches if
        it ends.
    :param picture: the `Picture` to update; None creates a new one.
    :param odom: odometry topic relative to each robot's namespace; '' disables it.
    :param frame_id: target frame for positions.
    :param logs: whether to keep the warnings on /rosout, for `details_of`.
    :param follows_work: whether the snapshots have tasks, missions, routes, objects, and the
        ages of answers.
    """

    def __init__(
        self,
        node: Node,
        swarm: str = '',
        picture: Picture | None = None,
        odom: str = '',
        frame_id: str = '',
        logs: bool = False,
        follows_work: bool = True,
    ) -> None:
        self._node = node
        self._clock = PacedClock()
        self._swarm = swarm
        self._chosen = bool(swarm)
        self._picture = picture or Picture()
        self._odom = odom
        self._frame_id = frame_id
        # Other threads may read the state.
        self._lock = threading.Lock()
        self._stations: dict[str, _Station] = {}
        self._subscriptions: list[Any] = []
        self._asked: SwarmClient | None = None
        self._work = WorkFollower(node, self._on_work)
        self._answers = AnswerReader(node)
        # Keyed by (swarm, robot), for all swarms.
        self._sights: dict[tuple[str, str], DiagnosticExtras] = {}
        self._detectors = Detectors()
        self._reports = RobotReports()
        self._odd: set[str] = set()
        self._closed = False
        # Use the steady clock so that the view keeps updating while a simulation is paused.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._timers = [node.create_timer(LOOK_AROUND_S, lambda: self._look_around(), clock=clock)]
        if follows_work:
            self._timers += [
                node.create_timer(ASK_S, lambda: self._ask(), clock=clock),
                node.create_timer(WORK_S, lambda: self._work.step(), clock=clock),
                node.create_timer(READ_S, lambda: self._read_answers(), clock=clock),
            ]
        self._hear(DiagnosticArray, '/diagnostics', self._on_diagnostics, _MANY)
        if logs:
            self._hear(Log, '/rosout', self._on_log, _MANY)

    def close(self) -> None:
        """Remove all subscriptions and timers; do not call this while a callback runs."""
        self._closed = True
        while self._timers:
            self._node.destroy_timer(self._timers.pop())
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())
        self._work.close()
        self._answers.close()
        if self._asked is not None:
            self._asked.close()
            self._asked = None

    # -- thread-safe methods -----------------------------------------------------------------------

    def look(self) -> SwarmView:
        """Return the current snapshot."""
        with self._lock:
            others = self._running().keys() - {self._swarm}
            namespaces = {each.robot: each.namespace for each in self._ours()}
            now_s = self._clock.now_s()
            detectors = self._detectors.rows(namespaces, now_s)
            of_nodes = {robot: self._reports.findings(x, now_s) for robot, x in namespaces.items()}
            picture = self._picture.look(self._clock.now_ns(), sorted(others), detectors, of_nodes)
            since = now_s - ENDED_S
            duties = {
                each.robot: self._reports.duty(each.namespace, now_s)
                for each in self._ours()
                if each.heard_s >= since
            }
        stops = tuple(sorted({stop for each in duties.values() for stop in each.stops}))
        alarms = picture.alarms + hold_alarms({robot: each.hold for robot, each in duties.items()})
        routes = self._work.routes.view()
        picture = replace(picture, simulated_time=self._clock.simulated, right_of_way=routes)
        return replace(picture, places=self.places(), stops=stops, alarms=alarms, duties=duties)

    def details_of(self, robot: str) -> RobotDetails:
        """Return the details of a robot; they are empty if it was never discovered."""
        namespace = self.namespace_of(robot)
        if not namespace:
            return RobotDetails()
        with self._lock:
            namespaces = [each.namespace for each in self._stations.values()]
            return self._reports.details(namespace, namespaces, self._clock.now_s())

    def namespace_of(self, robot: str) -> str:
        """Return the namespace of a robot, or '' if it was never discovered."""
        with self._lock:
            return next((each.namespace for each in self._ours() if each.robot == robot), '')

    def places(self) -> dict[str, Point3]:
        """
        Return the positions that the robots report, in metres.

        The position reported for tasks takes precedence, since it is in the task frame. Odometry is
        used only if its frame is the target frame or empty.
        """
        oldest = self._clock.now_s() - WORKER_AGE_MAX_S
        found = {}
        with self._lock:
            for each in self._ours():
                place = each.odom_m if each.odom_frame in ('', self._frame_id) else None
                if each.worker_s >= oldest:
                    place = each.worker_m
                if place is not None:
                    found[each.robot] = place
        return found

    def moved(self) -> dict[str, Point3]:
        """Return the displacement in m of robots whose odometry has its own frame (REP 105)."""
        with self._lock:
            return {
                each.robot: each.odom_m
                for each in self._ours()
                if each.odom_m is not None and each.odom_frame not in ('', self._frame_id)
            }

    def _running(self) -> Counter[str]:
        """Return the running swarms with their number of reporting robots."""
        since = self._clock.now_s() - ENDED_S
        return Counter(each.swarm for each in self._stations.values() if each.heard_s >= since)

    def _ours(self) -> list[_Station]:
        return [
            each for each in self._stations.values() if each.swarm and each.swarm == self._swarm
        ]

    # -- finding robots ----------------------------------------------------------------------------

    def _look_around(self) -> None:
        if self._closed:
            # The executor may already hold the timer when it is destroyed.
            return
        self._clock.simulated = self._node.count_publishers('/clock') > 0
        self._follow()
        for name, namespace in self._node.get_node_names_and_namespaces():
            station = self._stations.get(f'{namespace}:{name}')
            if station is not None and station.is_discovered:
                continue
            topics = topics_of(self._node, name, namespace)
            if not topics:
                continue
            if station is None:
                station = _Station(namespace, name)
                with self._lock:
                    self._stations[f'{namespace}:{name}'] = station
                if self._odom:
                    topic = f'{namespace.rstrip("/")}/{self._odom}'
                    self._hear(Odometry, topic, self._on_odom(station), _NEWEST)
            # Only `measurement` is optional. One more look finds it, if it was announced last.
            station.is_discovered = all(
                kind in {topics.get(topic) for topic in station.topics}
                for kind, message_type in _TYPES.items()
                if message_type is not Measurement
            )
            for topic, kind in topics.items():
                if kind in _TYPES and topic not in station.topics:
                    station.topics.add(topic)
                    self._subscribe(station, topic, _TYPES[kind])

    def _follow(self) -> None:
        """Switch from an ended swarm to a running one, unless the swarm was set explicitly."""
        with self._lock:
            running = self._running()
            if self._chosen or not running or self._swarm in running:
                return
            self._swarm = max(sorted(running), key=running.__getitem__)
            self._picture.clear()
            self._work.close()
            self._work = WorkFollower(self._node, self._on_work)

    def _subscribe(self, station: _Station, topic: str, kind: Any) -> None:
        receive: Callable[[Any], None] = {
            SwarmStatus: lambda message: self._on_status(station, message),
            RadioStatus: lambda message: self._on_radio(station, message),
            Decision: lambda message: self._on_decision(station, message),
            Belief: lambda message: self._on_belief(station, message),
            Measurement: lambda message: self._on_measurement(station, message),
            WorkerState: lambda message: self._on_worker(station, message),
            WorkerCondition: lambda message: self._on_condition(station, message),
            StopState: lambda message: self._on_stop(station, message),
        }[kind]
        self._hear(kind, topic, receive, _QOS[kind])

    def _hear(self, kind: Any, topic: str, receive: Callable[[Any], None], qos: QoSProfile) -> None:
        self._subscriptions.append(self._node.create_subscription(kind, topic, receive, qos))

    # -- subscription callbacks --------------------------------------------------------------------

    def _on_status(self, station: _Station, message: SwarmStatus) -> None:
        try:
            status = status_from_message(message)
        except ValueError as error:
            self._odd_message(station, error)
            return
        with self._lock:
            station.robot = status.robot
            station.swarm = status.swarm
            station.heard_s = self._clock.now_s()
            self._swarm = self._swarm or status.swarm
            if station.swarm != self._swarm:
                return
            self._clock.tell_stamp(status.robot, stamp_to_ns(message.stamp) / 1e9)
            self._work.on_status(status)
            seen = self._sights.get((status.swarm, status.robot))
            if seen is not None:
                status = replace(
                    status, sees=seen.sees, sight_problems=seen.problems, admission=seen.admission
                )
            self._picture.tell_status(status, self._clock.now_ns(), stamp_to_ns(message.stamp))
            if station.early_radio is not None:
                self._tell_radio(station, station.early_radio)
            early = station.early
            station.early = []
            for decision in early:
                self._tell_decision(station, decision)

    def _on_radio(self, station: _Station, message: RadioStatus) -> None:
        with self._lock:
            self._tell_radio(station, message)

    def _tell_radio(self, station: _Station, message: RadioStatus) -> None:
        stamp_ns = stamp_to_ns(message.stamp)
        taken = message.swarm == self._swarm and self._picture.tell_radio(
            message.robot, message.incarnation, radio_from_message(message), stamp_ns
        )
        station.early_radio = None if taken else message

    def _on_diagnostics(self, message: DiagnosticArray) -> None:
        stamp_s = stamp_to_ns(message.header.stamp) / 1e9
        for each in message.status:
            seen = parse_diagnostic_extras(each)
            with self._lock:
                report_status(self._reports, each, seen, stamp_s, self._clock.now_s())
            if seen is not None:
                if len(self._sights) >= SIGHTS_MAX:
                    self._sights.clear()
                self._sights[seen.swarm, seen.robot] = seen
                if seen.swarm == self._swarm and seen.findings is not None:
                    with self._lock:
                        self._picture.tell_findings(seen.robot, seen.findings, self._clock.now_ns())
                if seen.swarm == self._swarm and seen.correlations is not None:
                    with self._lock:
                        self._picture.tell_correlations(seen.robot, seen.correlations)
                if seen.swarm == self._swarm and seen.fusions is not None:
                    with self._lock:
                        self._picture.tell_fusions(seen.robot, seen.fusions)
            elif each.name.endswith(': station'):
                self._work.routes.on_station({pair.key: pair.value for pair in each.values})
            elif (stage := stage_status(each)) is not None:
                with self._lock:
                    self._detectors.add(stage, self._clock.now_s())

    def _on_log(self, message: Log) -> None:
        with self._lock:
            report_log(self._reports, message, self._clock.now_s())

    def _on_decision(self, station: _Station, message: Decision) -> None:
        with self._lock:
            if station.swarm and station.swarm == self._swarm:
                self._tell_decision(station, message)
            else:
                station.early.append(message)
                del station.early[:-EARLY_MAX]

    def _tell_decision(self, station: _Station, message: Decision) -> None:
        try:
            decision = decision_from_message(message)
        except ValueError as error:
            self._odd_message(station, error)
            return
        self._picture.tell_decision(station.robot, decision, stamp_to_ns(message.stamp))

    def _read_answers(self) -> None:
        if self._closed:
            return
        with self._lock:
            stations = {station.robot: station for station in self._ours()}
            reads = self._picture.begin_reads(self._clock.now_ns(), self._answers.free_slots())
        for read in reads:
            if (station := stations.get(read.robot)) is not None:
                receive = partial(self._on_answer, station, read)
                self._answers.read(station.name, station.namespace, read.known.subject, receive)

    def _on_answer(self, station: _Station, read: AnswerRead, response: Read.Response) -> None:
        try:
            found = next(map(decision_from_message, response.decisions), None)
        except ValueError as error:
            self._odd_message(station, error)
            return
        if response.status == Status.DECIDED:
            with self._lock:
                self._picture.end_read(read, found, response.applied_index)

    def _on_belief(self, station: _Station, message: Belief) -> None:
        with self._lock:
            if station.swarm and station.swarm == self._swarm:
                self._picture.tell_belief(
                    station.robot,
                    message.subject,
                    message.labels,
                    message.labels_hash,
                    message.log_likelihood,
                    self._clock.now_ns(),
                )

    def _on_measurement(self, station: _Station, message: Measurement) -> None:
        numbers = measured_numbers(message.names, message.values, message.deviations)
        with self._lock:
            if station.swarm and station.swarm == self._swarm:
                now_ns = self._clock.now_ns()
                self._picture.tell_measurement(station.robot, message.subject, numbers, now_ns)

    def _on_worker(self, station: _Station, message: WorkerState) -> None:
        place = _place(message)
        with self._lock:
            report_worker(self._reports, station.namespace, message, self._clock.now_s())
            if message.on_duty and place is not None:
                station.worker_m = place
                station.worker_s = self._clock.now_s()

    def _on_condition(self, station: _Station, told: WorkerCondition) -> None:
        with self._lock:
            self._reports.add_condition(
                station.namespace, told.battery, told.code, told.reason, self._clock.now_s()
            )

    def _on_stop(self, station: _Station, message: StopState) -> None:
        with self._lock:
            self._reports.add_hold(station.namespace, message.stops, message.reason)

    def _on_odom(self, station: _Station) -> Callable[[Odometry], None]:
        def take(message: Odometry) -> None:
            place = _place(message.pose.pose.position)
            if place is not None:
                with self._lock:
                    station.odom_m = place
                    station.odom_frame = message.header.frame_id

        return take

    def _odd_message(self, station: _Station, error: ValueError) -> None:
        text = (
            f'ignoring a message from {station.namespace}: {error}; does that robot run a newer '
            'release?'
        )
        if text not in self._odd:
            self._odd.add(text)
            self._node.get_logger().warning(text)

    # -- tasks and missions ------------------------------------------------------------------------

    def _ask(self) -> None:
        """Follow the work and the objects of one robot, preferably the leader."""
        if self._closed:
            return
        robot = self.look().to_ask
        namespace = self.namespace_of(robot)
        if not namespace:
            self._work.close()
            return
        if self._asked is None or self._asked.namespace != namespace:
            if self._asked is not None:
                self._asked.close()
            self._asked = SwarmClient(self._node, namespace=namespace, discovery_timeout=ANSWER_S)
            # The new robot may have no map.
            with self._lock:
                self._picture.tell_objects(())
            self._asked.objects.on_map(self._on_map)
        if self._work.robot != robot or self._work.client is not self._asked:
            key = next(key for key, each in self._stations.items() if each.namespace == namespace)
            topics = topics_of(self._node, key.rpartition(':')[2], namespace)
            self._work.follow(robot, self._asked, topics)

    def _on_map(self, found: ObjectList) -> None:
        # Objects in a different frame would be drawn at wrong positions.
        fits = self._frame_id in ('', found.frame)
        with self._lock:
            self._picture.tell_objects(_object_lines(found) if found and fits else ())

    def _on_work(self, work: WorkView) -> None:
        with self._lock:
            self._picture.tell_work(work)


def _place(message: Point | WorkerState) -> Point3 | None:
    """Return the position in a message, or None if it is not finite."""
    place = (message.x, message.y, message.z)
    return place if all(math.isfinite(each) for each in place) else None


def _object_lines(found: ObjectList) -> tuple[ObjectLine, ...]:
    return tuple(
        ObjectLine(
            each.id,
            each.label,
            max(each.probabilities, default=0.0),
            each.position,
            each.size,
            each.velocity,
            each.voters,
            each.covariance,
            each.status is Status.DECIDED,
            found.frame,
        )
        for each in found.objects
    )
