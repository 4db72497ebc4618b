"""
measurement_node: publishes fields of a topic as this robot's measurement of a subject of numbers.

It subscribes once a publisher shows the topic's type. A worker thread deserializes only the
messages that the rate limit lets through. If there is no measurement, `inference_status` says why.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from functools import partial
import math
import sys
import time
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.serialization import deserialize_message

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.definitions import message_type
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.inference_status import inference_status
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.core.ros.sensor_subscription import SensorSubscription
from swarm_consensus.core.ros.silent_topics import SilentTopics, findings_value
from swarm_consensus.features.measurements.fields import FieldError, measurement_reader
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.features.measurements.settings import (
    MEASUREMENT_PARAMETERS,
    MeasurementSettings,
)
from swarm_consensus.inference.node.belief_rate import BeliefRate
from swarm_consensus.inference.worker import InferenceWorker
from swarm_consensus.msg import Measurement

REPORT_S = 1.0
# A topic counts as silent after this long without a message.
SILENT_S = 5.0
# Interval before a problem with the same cause is logged again.
REMINDER_S = 300.0
DEPTH = 10


@value
class SensorMessage:
    """A serialized message, its class, and the ROS time of its arrival."""

    data: bytes
    kind: type
    arrival: Time


class MeasurementNode(ManagedNode):
    """
    Lifecycle node that converts a topic to measurements; see docs/numbers.md.

    :param arguments: passed to the rclpy node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__(MEASUREMENT_NODE, **arguments)
        self._entities: list[Callable[[], object]] = []
        self._declared = NodeParameters(self, frozen=lambda: bool(self._entities))
        self.autostart = bool(self._declared.declare(MEASUREMENT_PARAMETERS)['autostart'])
        self._declared.warn_of_unknown()
        self._worker: InferenceWorker[SensorMessage] = InferenceWorker(
            self._measure, self.raise_in_executor
        )
        self._sensor: SensorSubscription | None = None
        self._sensor_type = ''
        # Why the last message gave no measurement; None before the first message.
        self._problem: str | None = None
        self._waiting_since_s = 0.0
        self._received_s = -math.inf
        self._logged_s: dict[str, float] = {}
        self._has_warned = False

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values = self._declared.values
        try:
            self._reader = measurement_reader(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        self._settings = MeasurementSettings.from_values(values)
        self._robot = self._settings.robot or self.get_namespace().rpartition('/')[2]
        if not self._robot:
            raise StartError('robot is not set: set it to the name of this robot')
        self._topic: str = self.resolve_topic_name(self._settings.topic)
        self._group = MutuallyExclusiveCallbackGroup()
        self._silent_topics = SilentTopics(self)
        self._measurements = self._advertise(Measurement, 'measurement')
        self._statuses = self._advertise(DiagnosticStatus, 'inference_status')
        self._diagnostics = self._advertise(DiagnosticArray, '/diagnostics')
        self._rate = BeliefRate(self, self._group, self._robot, self._worker.set_rate_max)
        self._entities.append(self._rate.destroy)
        self._rate.set_rate_max(self._settings.rate_max)
        # The steady clock keeps the reports going while simulated time is paused.
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        timer = self.create_timer(REPORT_S, self._tick, callback_group=self._group, clock=clock)
        self._entities.append(partial(self.destroy_timer, timer))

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
            self._report(DiagnosticStatus.ERROR, type_problem)
        elif is_silent and now_s - self._waiting_since_s > SILENT_S:
            finding = self._silent_topics.finding(self._topic)
            self._report(DiagnosticStatus.STALE, f'no messages on {finding.text}', finding)
        elif self._problem is None:
            self._publish_status(DiagnosticStatus.STALE, f'waiting for {self._topic}')
        elif self._problem:
            self._report(DiagnosticStatus.ERROR, self._problem)
        else:
            self._publish_status(DiagnosticStatus.OK, f'measures {self._topic}')
            if self._has_warned:
                self._has_warned = False
                self.get_logger().info(f'{self._topic} gives measurements now')

    def _follow_type(self) -> str:
        """Subscribe with the type of the topic's publishers; return why that fails, or ''."""
        # The query remaps the name.
        publishers = self.get_publishers_info_by_topic(self._settings.topic)
        types = sorted({publisher.topic_type for publisher in publishers})
        if not types or self._sensor_type in types:
            return ''
        if len(types) > 1:
            return f'{self._topic} has several types: its publishers use {" and ".join(types)}'
        try:
            kind = message_type(types[0])
        except ValueError as error:
            return f'{self._topic} cannot be read: {error}'
        self._unsubscribe()
        self._sensor = SensorSubscription(
            self,
            kind,
            self._settings.topic,
            lambda data: self._on_message(data, kind),
            depth=1,
            reliability=self._settings.reliability,
            settings=self._declared,
            group=self._group,
            raw=True,
        )
        self._sensor_type = types[0]
        self._begin_waiting()
        return ''

    def _begin_waiting(self) -> None:
        """Allow time for a first message before the topic is reported as silent."""
        self._waiting_since_s = time.monotonic()
        self._problem = None

    def _unsubscribe(self) -> None:
        if self._sensor is not None:
            self._sensor.destroy()
        self._sensor = None
        self._sensor_type = ''

    def _on_message(self, data: bytes, kind: type) -> None:
        self._received_s = time.monotonic()
        self._worker.put('', SensorMessage(data, kind, self.get_clock().now().to_msg()))

    def _report(self, level: bytes, problem: str, finding: Finding | None = None) -> None:
        """Publish a problem, and log it unless its cause was logged recently."""
        self._publish_status(level, problem, finding)
        cause = problem.partition(': ')[0]
        now_s = time.monotonic()
        self._logged_s = {old: at for old, at in self._logged_s.items() if now_s - at < REMINDER_S}
        if cause not in self._logged_s:
            self._logged_s[cause] = now_s
            self._has_warned = True
            self.get_logger().warning(f"no measurement of '{self._settings.subject}': {problem}")

    def _publish_status(self, level: bytes, text: str, finding: Finding | None = None) -> None:
        subject = self._settings.subject
        status = DiagnosticStatus(
            level=level,
            name=f'{self.get_fully_qualified_name().lstrip("/")}: measurement of {subject}',
            message=text,
            hardware_id=self._robot,
            values=[] if finding is None else [findings_value([finding])],
        )
        self._statuses.publish(inference_status(status, subject))
        diagnostics = DiagnosticArray(status=[status])
        diagnostics.header.stamp = self.get_clock().now().to_msg()
        self._diagnostics.publish(diagnostics)

    # -- worker thread ----------------------------------------------------------------------------

    def _measure(self, received: SensorMessage) -> None:
        try:
            message = deserialize_message(received.data, received.kind)
        except (RuntimeError, ValueError, SystemError) as error:
            self._problem = f'{self._topic} cannot be read: is its type of another release? {error}'
            return
        try:
            values, deviations = self._reader.read(message)
        except FieldError as error:
            self._problem = str(error)
            return
        measurement = Measurement(
            robot=self._robot,
            subject=self._settings.subject,
            names=list(self._settings.numbers),
            values=array('d', values),
            deviations=array('d', deviations),
        )
        header = getattr(message, 'header', None)
        stamp = getattr(header, 'stamp', None)
        is_stamped = isinstance(stamp, Time) and stamp_to_ns(stamp) != 0
        measurement.header.stamp = stamp if is_stamped else received.arrival
        measurement.header.frame_id = getattr(header, 'frame_id', '')
        self._measurements.publish(measurement)
        self._problem = ''


class HostedMeasurementNode(MeasurementNode):
    """A measurement_node in the process of consensus_node (`processes.shared` in swarm.yaml)."""

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> None:
        """Leave this to consensus_node, since only a new process gets new addresses."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run measurement_node and return the exit code."""
    return node_main(MeasurementNode, MEASUREMENT_NODE, __doc__, MEASUREMENT_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
