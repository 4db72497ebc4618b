"""
Base of the nodes that turn one topic into evidence without a model.

A worker thread deserializes only the messages that the rate limit lets through. If there is no
evidence, `inference_status` says why.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
import math
import time
from typing import Any, ClassVar

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.core.ros.inference_status import BLIND, inference_status
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.core.ros.sensor_subscription import SensorSubscription
from swarm_consensus.core.ros.silent_topics import SilentTopics, findings_value
from swarm_consensus.inference.node.any_type.topic import deserialized, published_types, sole_type
from swarm_consensus.inference.node.belief_rate import BeliefRate
from swarm_consensus.inference.worker import InferenceWorker

REPORT_S = 1.0
# A topic counts as silent after this long without a message.
SILENT_S = 5.0
# Interval before a problem with the same cause is logged again.
REMINDER_S = 300.0
DEPTH = 10


@value
class SensorMessage:
    """
    A serialized message, its class, and the ROS time of its arrival.

    :param is_held: whether it is a latched value that still holds at that time.
    """

    data: bytes
    kind: type
    arrival_ns: int
    is_held: bool = False


@value
class SubjectStatus:
    """
    The diagnostic level of one subject; `text` has its details after a colon.

    :param idle: as in `InferenceUpdate`.
    """

    subject: str
    level: bytes
    text: str
    finding: Finding | None = None
    idle: str = ''


class TopicNode(ManagedNode):
    """
    Lifecycle node with the parameters `autostart`, `robot`, `topic`, `rate_max` and `reliability`.

    :cvar evidence: what the node publishes, for the log and diagnostics.
    :cvar required_type: the type of the topic; '' for that of its publishers.
    :cvar takes_latched: whether the node reads a message from before its start.
    """

    evidence: ClassVar[str]
    required_type: ClassVar[str] = ''
    takes_latched: ClassVar[bool] = False

    def __init__(self, name: str, parameters: Iterable[Parameter], **arguments: Any) -> None:
        super().__init__(name, **arguments)
        self._entities: list[Callable[[], object]] = []
        self._declared = NodeParameters(self, frozen=lambda: bool(self._entities))
        self.autostart = bool(self._declared.declare(parameters)['autostart'])
        self._declared.warn_of_unknown()
        self._worker: InferenceWorker[SensorMessage] = InferenceWorker(
            self._process, self.raise_in_executor
        )
        self._sensor: SensorSubscription | None = None
        self._sensor_type = ''
        # Why the last message was unreadable; None before the first message.
        self._problem: str | None = None
        self._waiting_since_s = 0.0
        self._received_s = -math.inf
        self._logged_s: dict[tuple[str, bytes, str], float] = {}
        self._has_warned = False

    # -- for subclasses ---------------------------------------------------------------------------

    def _prepare(self, values: Mapping[str, Any]) -> Sequence[str]:
        """Advertise the output and return the subjects; raise ValueError for invalid parameters."""
        raise NotImplementedError

    def _convert(self, message: Any, received: SensorMessage) -> None:
        """Publish the evidence of a message; called in the worker thread."""
        raise NotImplementedError

    def _statuses_of_input(self) -> Iterable[SubjectStatus]:
        """Return the status of each subject while readable messages arrive."""
        raise NotImplementedError

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._declared.values
        try:
            self._subjects = self._prepare(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        self._robot: str = values['robot'] or self.get_namespace().rpartition('/')[2]
        if not self._robot:
            raise StartError('robot is not set: set it to the name of this robot')
        self._given_topic: str = values['topic']
        self._topic: str = self.resolve_topic_name(self._given_topic)
        self._group = MutuallyExclusiveCallbackGroup()
        self._silent_topics = SilentTopics(self)
        self._statuses = self._advertise(DiagnosticStatus, 'inference_status')
        self._diagnostics = self._advertise(DiagnosticArray, '/diagnostics')
        self._rate = BeliefRate(self, self._group, self._robot, self._worker.set_rate_max)
        self._entities.append(self._rate.destroy)
        self._rate.set_rate_max(values['rate_max'])
        # The steady clock keeps the reports going while simulated time is paused.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        timer = self.create_timer(REPORT_S, self._tick, callback_group=self._group, clock=clock)
        self._entities.append(partial(self.destroy_timer, timer))
        if self.required_type:
            self._subscribe(message_type(self.required_type), self.required_type)

    def _advertise(self, kind: type, topic: str) -> Any:
        is_own = not topic.startswith('/')
        options = QoSOverridingOptions.with_default_policies() if is_own else None
        publisher = self.create_lifecycle_publisher(
            kind, topic, reliable_qos(DEPTH), qos_overriding_options=options
        )
        self._entities.append(partial(self.destroy_lifecycle_publisher, publisher))
        return publisher

    def activate(self) -> None:
        self._begin_waiting()
        self._worker.start()

    def deactivate(self) -> None:
        self._worker.stop()

    def release(self) -> None:
        self._worker.stop()
        self._unsubscribe()
        while self._entities:
            self._entities.pop()()

    # -- executor thread --------------------------------------------------------------------------

    def _tick(self) -> None:
        if not self._worker.running:
            return
        self._rate.expire_flow_limit()
        now_s = time.monotonic()
        is_silent = now_s - self._received_s > SILENT_S
        type_problem = self._follow_type() if is_silent else ''
        if self._sensor is not None:
            self._sensor.follow_publishers()
        if type_problem:
            self._report(self._for_all(DiagnosticStatus.ERROR, type_problem))
        elif is_silent and now_s - self._waiting_since_s > SILENT_S:
            finding = self._silence()
            text = f'no messages on {finding.text}'
            self._report(self._for_all(DiagnosticStatus.STALE, text, finding))
        elif self._problem is None:
            self._publish(self._for_all(DiagnosticStatus.STALE, f'waiting for {self._topic}'))
        elif self._problem:
            self._report(self._for_all(DiagnosticStatus.ERROR, self._problem))
        else:
            self._report(list(self._statuses_of_input()))

    def _follow_type(self) -> str:
        """Subscribe with the type of the topic's publishers; return why that fails, or ''."""
        types = published_types(self, self._given_topic)
        if not types or self._sensor_type in types:
            return ''
        if self.required_type:
            return f'{self._topic} has the wrong type: {types[0]}, and not {self.required_type}'
        try:
            kind = sole_type(self._topic, types)
        except ValueError as error:
            return str(error)
        self._subscribe(kind, types[0])
        return ''

    def _subscribe(self, kind: type, type_name: str) -> None:
        self._unsubscribe()
        self._sensor = SensorSubscription(
            self,
            kind,
            self._given_topic,
            lambda data: self._on_message(SensorMessage(data, kind, self._now_ns())),
            depth=1,
            reliability=str(self._declared.values['reliability']),
            settings=self._declared,
            group=self._group,
            raw=True,
            takes_latched=self.takes_latched,
        )
        self._sensor_type = type_name
        self._begin_waiting()

    def _begin_waiting(self) -> None:
        """Allow time for a first message before the topic is reported as silent."""
        self._waiting_since_s = time.monotonic()
        self._problem = None

    def _unsubscribe(self) -> None:
        if self._sensor is not None:
            self._sensor.destroy()
        self._sensor = None
        self._sensor_type = ''

    def _on_message(self, received: SensorMessage) -> None:
        self._received_s = time.monotonic()
        self._worker.put('', received)

    def _now_ns(self) -> int:
        return int(self.get_clock().now().nanoseconds)

    def _silence(self) -> Finding:
        """Return why nothing arrives on the topic."""
        return self._silent_topics.finding(self._topic)

    def _for_all(
        self, level: bytes, text: str, finding: Finding | None = None
    ) -> list[SubjectStatus]:
        return [SubjectStatus(subject, level, text, finding) for subject in self._subjects]

    def _report(self, statuses: Sequence[SubjectStatus]) -> None:
        """Publish the statuses, and log each problem unless its cause was logged recently."""
        self._publish(statuses)
        now_s = time.monotonic()
        self._logged_s = {old: at for old, at in self._logged_s.items() if now_s - at < REMINDER_S}
        for status in statuses:
            cause = status.subject, status.level, status.text.partition(': ')[0]
            if status.level == DiagnosticStatus.OK or cause in self._logged_s:
                continue
            self._logged_s[cause] = now_s
            if status.level in BLIND:
                self._has_warned = True
                self.get_logger().warning(
                    f"no {self.evidence} of '{status.subject}': {status.text}"
                )
            else:
                self.get_logger().warning(str(status.finding or status.text))
        if self._has_warned and not any(status.level in BLIND for status in statuses):
            self._has_warned = False
            self.get_logger().info(f'{self._topic} gives {self.evidence}s now')

    def _publish(self, statuses: Sequence[SubjectStatus]) -> None:
        node = self.get_fully_qualified_name().lstrip('/')
        diagnostics = DiagnosticArray()
        diagnostics.header.stamp = self.get_clock().now().to_msg()
        for each in statuses:
            status = DiagnosticStatus(
                level=each.level,
                name=f'{node}: {self.evidence} of {each.subject}',
                message=each.text,
                hardware_id=self._robot,
                values=[] if each.finding is None else [findings_value([each.finding])],
            )
            self._statuses.publish(inference_status(status, each.subject, each.idle))
            diagnostics.status.append(status)
        self._diagnostics.publish(diagnostics)

    # -- worker thread ----------------------------------------------------------------------------

    def _process(self, received: SensorMessage) -> None:
        try:
            message = deserialized(self._topic, received.data, received.kind)
        except ValueError as error:
            self._problem = str(error)
            return
        self._convert(message, received)
        self._problem = ''
