"""
Observer that subscribes to a swarm's topics on the caller's node and builds snapshots.

It only reads: the public topics, the shown answers, and one robot's tasks and missions.
Robots are discovered by their topic types, so renamed topics and other namespaces also work.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace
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
from rclpy.qos import QoSProfile, ReliabilityPolicy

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
    ZoneView,
)
from swarm_consensus.srv import Read
from swarm_consensus.views.answers import AnswerRead
from swarm_consensus.views.detectors import Detectors
from swarm_consensus.views.live.answer_listing import AnswerListing
from swarm_consensus.views.live.answer_reader import AnswerReader
from swarm_consensus.views.live.graph import topics_of
from swarm_consensus.views.live.report_messages import report_log, report_status, report_worker
from swarm_consensus.views.live.robot_nodes import RobotNode, RobotNodes
from swarm_consensus.views.live.stage_statuses import stage_status
from swarm_consensus.views.live.work_follower import WorkFollower
from swarm_consensus.views.numbers import measured_numbers
from swarm_consensus.views.paced_clock import PacedClock
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.robot_reports import RobotDetails, RobotReports
from swarm_consensus.views.values import ObjectLine, SwarmView, WorkView
from swarm_consensus.views.zones.cameras import ReportedView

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

# All nodes of all robots share the topic.
_MANY = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)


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
        self._frame_id = frame_id
        # Other threads may read the state.
        self._lock = threading.Lock()
        callbacks: dict[Any, Callable[[RobotNode, Any], None]] = {
            SwarmStatus: self._on_status,
            RadioStatus: self._on_radio,
            Decision: self._on_decision,
            Belief: self._on_belief,
            Measurement: self._on_measurement,
            ZoneView: self._on_zone_view,
            WorkerState: self._on_worker,
            WorkerCondition: self._on_condition,
            StopState: self._on_stop,
            Odometry: self._on_odom,
        }
        self._robot_nodes = RobotNodes(node, callbacks, odom)
        self._asked: SwarmClient | None = None
        self._work = WorkFollower(node, self._on_work)
        self._answers = AnswerReader(node)
        self._listing = AnswerListing(node, self._on_listed_answer)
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
        self._subscriptions: list[Any] = [
            node.create_subscription(DiagnosticArray, '/diagnostics', self._on_diagnostics, _MANY)
        ]
        if logs:
            self._subscriptions.append(
                node.create_subscription(Log, '/rosout', self._on_log, _MANY)
            )

    def close(self) -> None:
        """Remove all subscriptions and timers; do not call this while a callback runs."""
        self._closed = True
        while self._timers:
            self._node.destroy_timer(self._timers.pop())
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())
        self._robot_nodes.close()
        self._work.close()
        self._answers.close()
        self._listing.close()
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
            namespaces = [each.namespace for each in self._robot_nodes.all()]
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
        return Counter(each.swarm for each in self._robot_nodes.all() if each.heard_s >= since)

    def _ours(self) -> list[RobotNode]:
        return [
            each for each in self._robot_nodes.all() if each.swarm and each.swarm == self._swarm
        ]

    # -- finding robots ----------------------------------------------------------------------------

    def _look_around(self) -> None:
        if self._closed:
            # The executor may already hold the timer when it is destroyed.
            return
        self._clock.simulated = self._node.count_publishers('/clock') > 0
        self._follow()
        self._robot_nodes.discover()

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

    # -- subscription callbacks --------------------------------------------------------------------

    def _on_status(self, sender: RobotNode, message: SwarmStatus) -> None:
        try:
            status = status_from_message(message)
        except ValueError as error:
            self._odd_message(sender, error)
            return
        with self._lock:
            sender.robot = status.robot
            sender.swarm = status.swarm
            sender.heard_s = self._clock.now_s()
            self._swarm = self._swarm or status.swarm
            if sender.swarm != self._swarm:
                return
            self._clock.tell_stamp(status.robot, stamp_to_ns(message.stamp) / 1e9)
            self._work.on_status(status)
            seen = self._sights.get((status.swarm, status.robot))
            if seen is not None:
                status = replace(
                    status, sees=seen.sees, sight_problems=seen.problems, admission=seen.admission
                )
            self._picture.tell_status(status, self._clock.now_ns(), stamp_to_ns(message.stamp))
            if sender.early_radio is not None:
                self._tell_radio(sender, sender.early_radio)
            early = sender.early
            sender.early = []
            for decision in early:
                self._tell_decision(sender, decision)

    def _on_radio(self, sender: RobotNode, message: RadioStatus) -> None:
        with self._lock:
            self._tell_radio(sender, message)

    def _tell_radio(self, sender: RobotNode, message: RadioStatus) -> None:
        stamp_ns = stamp_to_ns(message.stamp)
        taken = message.swarm == self._swarm and self._picture.tell_radio(
            message.robot, message.incarnation, radio_from_message(message), stamp_ns
        )
        sender.early_radio = None if taken else message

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
                if seen.swarm != self._swarm:
                    continue
                with self._lock:
                    if seen.findings is not None:
                        self._picture.tell_findings(seen.robot, seen.findings, self._clock.now_ns())
                    if seen.correlations is not None:
                        self._picture.tell_correlations(seen.robot, seen.correlations)
                    if seen.fusions is not None:
                        self._picture.tell_fusions(seen.robot, seen.fusions)
            elif each.name.endswith(': station'):
                self._work.routes.on_station({pair.key: pair.value for pair in each.values})
            elif (stage := stage_status(each)) is not None:
                with self._lock:
                    self._detectors.add(stage, self._clock.now_s())

    def _on_log(self, message: Log) -> None:
        with self._lock:
            report_log(self._reports, message, self._clock.now_s())

    def _on_decision(self, sender: RobotNode, message: Decision) -> None:
        with self._lock:
            if sender.swarm and sender.swarm == self._swarm:
                self._tell_decision(sender, message)
            else:
                sender.early.append(message)
                del sender.early[:-EARLY_MAX]

    def _tell_decision(self, sender: RobotNode, message: Decision) -> None:
        try:
            decision = decision_from_message(message)
        except ValueError as error:
            self._odd_message(sender, error)
            return
        stamp_ns = stamp_to_ns(message.stamp)
        live = self._picture.live_message(sender.robot, stamp_ns, self._clock.now_ns())
        self._picture.tell_decision(sender.robot, decision, stamp_ns, live)

    def _on_listed_answer(self, sender: RobotNode, message: Decision) -> None:
        try:
            decision = decision_from_message(message)
        except ValueError as error:
            self._odd_message(sender, error)
            return
        with self._lock:
            if sender.swarm == self._swarm:
                self._picture.tell_listed_answer(sender.robot, decision)

    def _read_answers(self) -> None:
        if self._closed:
            return
        self._listing.end_if_complete()
        with self._lock:
            self._picture.record_answers(self._clock.now_ns())
            senders = {sender.robot: sender for sender in self._ours()}
            reads = self._picture.begin_reads(self._clock.now_ns(), self._answers.free_slots())
        for read in reads:
            if (sender := senders.get(read.robot)) is not None:
                receive = partial(self._on_answer, sender, read)
                self._answers.read(sender.name, sender.namespace, read.subject, receive)

    def _on_answer(self, sender: RobotNode, read: AnswerRead, response: Read.Response) -> None:
        try:
            found = next(map(decision_from_message, response.decisions), None)
        except ValueError as error:
            self._odd_message(sender, error)
            return
        if response.status == Status.DECIDED:
            with self._lock:
                self._picture.end_read(read, found, response.applied_index)

    def _on_belief(self, sender: RobotNode, message: Belief) -> None:
        with self._lock:
            if sender.swarm and sender.swarm == self._swarm:
                self._picture.tell_belief(
                    sender.robot,
                    message.subject,
                    message.labels,
                    message.labels_hash,
                    message.log_likelihood,
                    self._clock.now_ns(),
                )

    def _on_measurement(self, sender: RobotNode, message: Measurement) -> None:
        numbers = measured_numbers(message.names, message.values, message.deviations)
        with self._lock:
            if sender.swarm and sender.swarm == self._swarm:
                now_ns = self._clock.now_ns()
                self._picture.tell_measurement(sender.robot, message.subject, numbers, now_ns)

    def _on_zone_view(self, sender: RobotNode, message: ZoneView) -> None:
        stamp_ns = stamp_to_ns(message.header.stamp)
        view = ReportedView(message.subject, tuple(message.zone), bytes(message.cells), stamp_ns)
        with self._lock:
            if sender.swarm and sender.swarm == self._swarm:
                self._picture.tell_zone_view(sender.robot, view, self._clock.now_ns())

    def _on_worker(self, sender: RobotNode, message: WorkerState) -> None:
        place = _place(message)
        with self._lock:
            report_worker(self._reports, sender.namespace, message, self._clock.now_s())
            if message.on_duty and place is not None:
                sender.worker_m = place
                sender.worker_s = self._clock.now_s()

    def _on_condition(self, sender: RobotNode, told: WorkerCondition) -> None:
        with self._lock:
            self._reports.add_condition(
                sender.namespace, told.battery, told.code, told.reason, self._clock.now_s()
            )

    def _on_stop(self, sender: RobotNode, message: StopState) -> None:
        with self._lock:
            has_gate = message.incarnation != 0
            self._reports.add_hold(
                sender.namespace, message.stops, message.reason, message.motion, has_gate=has_gate
            )

    def _on_odom(self, sender: RobotNode, message: Odometry) -> None:
        place = _place(message.pose.pose.position)
        if place is not None:
            with self._lock:
                sender.odom_m = place
                sender.odom_frame = message.header.frame_id

    def _odd_message(self, sender: RobotNode, error: ValueError) -> None:
        text = (
            f'ignoring a message from {sender.namespace}: {error}; does that robot run a newer '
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
        view = self.look()
        robot = view.to_ask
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
        sender = next(each for each in self._robot_nodes.all() if each.namespace == namespace)
        self._listing.follow(sender, next(x.incarnation for x in view.robots if x.robot == robot))
        if self._work.robot != robot or self._work.client is not self._asked:
            topics = topics_of(self._node, sender.name, namespace)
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
