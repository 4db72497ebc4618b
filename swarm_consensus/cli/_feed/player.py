"""
Publishes the messages of a source on the topics of the robots.

One linear function shifts all stamps of a recording to the present, so images, depth and transforms
stay synchronized. This also holds when the player waits for a slow detector; the stamps then fall
behind the clock.

A node that ends or fails does not stop the others from being fed. Its topics are still published,
so it takes part again after a restart.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import time

from diagnostic_msgs.msg import DiagnosticArray
from rclpy.duration import Duration
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.cli._feed.messages import converted, headers, message_class
from swarm_consensus.cli._feed.results import Results
from swarm_consensus.cli._feed.routes import FeedPlan, FeedTarget, Input, Route
from swarm_consensus.cli._feed.session import Session
from swarm_consensus.cli._feed.source import FeedError, FeedSource, SensorRole, SourceMessage
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.views.detectors import DETECTION, OK
from swarm_consensus.views.live.stage_statuses import stage_status

QOS = {
    SensorRole.TF: QoSProfile(depth=100),
    SensorRole.TF_STATIC: QoSProfile(depth=100, durability=DurabilityPolicy.TRANSIENT_LOCAL),
}
SENSOR_QOS = QoSProfile(depth=5)
DIAGNOSTICS_QOS = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)
# Nodes check for publishers once a second, then subscribe or switch to reliable delivery.
SUBSCRIBE_S = 1.5
DELIVERY_S = 2


class FeedPlayer:
    """
    Plays a source according to a plan.

    :param rate: speed relative to real time.
    :param timeout_s: how long a robot may take to subscribe, or to answer an image.
    :param warn: told of each node that ends or fails while others are still fed.
    :ivar failures: the first failure of each of those nodes.
    :ivar results: results of each detector.
    :ivar messages: number of messages played.
    :ivar problems: the newest warning or error of each stage of the robots' perception.
    """

    def __init__(
        self,
        session: Session,
        plan: FeedPlan,
        rate: float,
        timeout_s: float,
        warn: Callable[[str], None],
    ) -> None:
        self._session = session
        self._plan = plan
        self._rate = rate
        self._timeout_s = timeout_s
        self._warn = warn
        node = session.node
        self._publishers = {
            route.topic: node.create_publisher(
                message_class(route.type), route.topic, QOS.get(route.stream.role, SENSOR_QOS)
            )
            for route in plan.routes
        }
        self.results = [Results(session, each) for each in plan.consumers if each.detections]
        self.problems: dict[str, str] = {}
        self.failures: dict[str, str] = {}
        self.messages = 0
        node.create_subscription(
            DiagnosticArray, '/diagnostics', self._on_diagnostics, DIAGNOSTICS_QOS
        )

    def connect(self) -> None:
        """Wait until the robots subscribe; raises FeedError if none does."""
        self._session.wait(SUBSCRIBE_S)
        for consumer in self._plan.consumers:
            try:
                for wanted in (consumer.sensor, *consumer.others):
                    if wanted.needed and wanted.topic in self._publishers:
                        self._wait_for_subscription(consumer, wanted)
            except FeedError as error:
                self._continue_without(consumer, error)

    def play(
        self, source: FeedSource, every_frame: bool, progress: Callable[[SourceMessage], None]
    ) -> None:
        """
        Play a source once, and wait for the result of its last image.

        :param every_frame: publish an image only after the detectors have answered the previous
            one.
        :param progress: called after each message.
        :raises FeedError: the source is damaged, or the last working node does not answer.
        """
        routes: dict[str, list[Route]] = {}
        for route in self._plan.routes:
            routes.setdefault(route.stream.name, []).append(route)
        start_ns = 0
        start_s = None
        for item in source.items(list(routes)):
            if start_s is None:
                # Start the clock here: opening the source takes time, and early messages may be
                # skipped.
                skipped_ns = round(item.time_ns / self._rate)
                start_ns = time.time_ns() - skipped_ns
                start_s = time.monotonic() - skipped_ns / SECOND
            topics = [route.topic for route in routes[item.stream]]
            detectors = [each for each in self.results if each.consumer.sensor.topic in topics]
            self._wait_until(start_s, item.time_ns)
            if every_frame:
                self._wait_for(detectors)
            self._restamp(item, start_ns)
            self._publish(item, routes[item.stream], detectors)
            # In a recording, the depth image and transforms that follow have to be played first.
            if every_frame and item.origin_ns is None:
                self._wait_for(detectors)
            progress(item)
        if start_s is None:
            raise FeedError('the source has no messages')
        if item.origin_ns is None and source.duration_ns:
            # Wait out the last image's period, or a one-image loop would have no pause.
            self._wait_until(start_s, source.duration_ns)
        self._wait_for(self.results)
        for publisher in self._publishers.values():
            publisher.wait_for_all_acked(Duration(seconds=DELIVERY_S))

    def _wait_for_subscription(self, consumer: FeedTarget, wanted: Input) -> None:
        def subscribed() -> bool:
            return bool(self._publishers[wanted.topic].get_subscription_count())

        self._session.wait(self._timeout_s, lambda: subscribed() or self._has_ended(consumer))
        if self._has_ended(consumer):
            raise FeedError(f'{consumer.node} has ended')
        if not subscribed():
            raise FeedError(f'{consumer.node} does not subscribe to {wanted.topic}')

    def _wait_until(self, start_s: float, time_ns: int) -> None:
        self._session.wait(start_s + time_ns / self._rate / SECOND - time.monotonic())

    def _wait_for(self, detectors: list[Results]) -> None:
        for each in detectors:
            if each.is_lost:
                continue
            resend = self._publishers[each.consumer.sensor.topic].publish
            try:
                each.wait(resend, self._timeout_s, partial(self._has_ended, each.consumer))
            except FeedError as error:
                self._continue_without(each.consumer, error)
            else:
                each.write_frame()

    def _has_ended(self, consumer: FeedTarget) -> bool:
        """Return whether a node is gone; the last one gets the whole timeout to restart."""
        return not self._session.has_node(consumer.node) and self._has_others(consumer)

    def _has_others(self, consumer: FeedTarget) -> bool:
        """Return whether another node still takes what is played."""
        lost = [each.consumer for each in self.results if each.is_lost]
        others = (each for each in self._plan.consumers if each != consumer and each not in lost)
        return any(self._session.has_node(each.node) for each in others)

    def _continue_without(self, consumer: FeedTarget, error: FeedError) -> None:
        """Stop waiting for a node, or raise its error if no other one is left."""
        if not self._has_others(consumer):
            raise error
        self._warn(f'{error}; feeding the others')
        self.failures.setdefault(consumer.node, str(error))
        for each in self.results:
            if each.consumer == consumer:
                each.is_lost = True

    def _restamp(self, item: SourceMessage, start_ns: int) -> None:
        for header in headers(item.message):
            recorded_ns = stamp_to_ns(header.stamp)
            if item.origin_ns is None:
                stamp_ns = time.time_ns()
            else:
                time_ns = recorded_ns - item.origin_ns if recorded_ns > 0 else item.time_ns
                stamp_ns = start_ns + round(time_ns / self._rate)
            # A stamp from another clock, such as an old static transform, may be out of range.
            stamp_ns = min(max(stamp_ns, 0), (2**31 - 1) * SECOND)
            header.stamp.sec, header.stamp.nanosec = divmod(stamp_ns, SECOND)

    def _publish(self, item: SourceMessage, routes: list[Route], detectors: list[Results]) -> None:
        try:
            messages = {kind: converted(item.message, kind) for kind in {r.type for r in routes}}
        except FrameError as error:
            at = f'{item.time_ns / SECOND:.1f} s'
            raise FeedError(f'the image of {item.stream} at {at} is invalid: {error}') from error
        self.messages += 1
        for route in routes:
            self._publishers[route.topic].publish(messages[route.type])
            for each in detectors:
                if each.consumer.sensor.topic == route.topic:
                    each.expect(messages[route.type], item.time_ns)

    def _on_diagnostics(self, message: DiagnosticArray) -> None:
        for status in filter(None, map(stage_status, message.status)):
            for each in self.results:
                if status.stage == DETECTION:
                    if status.node == each.consumer.node:
                        each.note_status(status)
                elif status.node.rpartition('/')[0] == each.consumer.namespace:
                    # Before the first result, later stages only report missing input.
                    if status.level != OK and each.answered:
                        self.problems[f'{status.robot}: {status.stage}'] = status.message
