"""
measurement_node: publishes a topic as this robot's measurement of numbers, or its belief on labels.

It subscribes once a publisher shows the topic's type. A latched value is repeated for as long as it
has a publisher, since such a topic reports only changes.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Mapping, Sequence
from functools import partial
import itertools
import sys
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.clock import Clock, ClockType
from rclpy.time import Time

from swarm_consensus.core.base.geometry.transforms import NoTransformError
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.silent_topics import missing_transform
from swarm_consensus.features.measurements.label_reader import LabelReader
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.features.measurements.node.latched import MessageRhythm
from swarm_consensus.features.measurements.node.robot_frames import RobotFrames
from swarm_consensus.features.measurements.readers import topic_reader
from swarm_consensus.features.measurements.settings import (
    MEASUREMENT_PARAMETERS,
    MeasurementSettings,
)
from swarm_consensus.inference.fields.paths import stamp_ns_of
from swarm_consensus.inference.fields.validity import FieldError, NothingToMeasureError
from swarm_consensus.inference.node.without_model.topic_node import (
    SensorMessage,
    SubjectStatus,
    TopicNode,
)
from swarm_consensus.msg import Belief, Measurement

REPEAT_S = 0.25


class MeasurementNode(TopicNode):
    """
    Lifecycle node that converts a topic to evidence; see docs/topics.md.

    :param arguments: passed to the rclpy node.
    """

    evidence = 'measurement'
    takes_latched = True

    def __init__(self, **arguments: Any) -> None:
        super().__init__(MEASUREMENT_NODE, MEASUREMENT_PARAMETERS, **arguments)
        self._belief_numbers = itertools.count(1)

    def _prepare(self, values: Mapping[str, Any]) -> Sequence[str]:
        robot = values['robot'] or self.get_namespace().rpartition('/')[2]
        self._reader = topic_reader({**values, 'robot': robot})
        self._settings = MeasurementSettings.from_values(values)
        if isinstance(self._reader, LabelReader):
            self._output = self._advertise(Belief, 'belief')
            return (self._settings.source or self._settings.subject,)
        self._output = self._advertise(Measurement, 'measurement')
        return (self._settings.subject,)

    def configure(self) -> None:
        super().configure()
        # Why the last message gave no evidence.
        self._error: FieldError | PerceptionError | None = None
        self._latched: SensorMessage | None = None
        self._rhythm = MessageRhythm()
        self._frames: RobotFrames | None = None
        if not isinstance(self._reader, LabelReader):
            self._frames = RobotFrames(self, self._group, self._reader)
            self._entities.append(self._frames.destroy)
        clock = Clock(clock_type=ClockType.STEADY_TIME)
        self._repeats = self.create_timer(REPEAT_S, self._repeat, self._group, clock)
        self._repeats.cancel()
        self._entities.append(partial(self.destroy_timer, self._repeats))

    # -- executor thread --------------------------------------------------------------------------

    def _tick(self) -> None:
        if self._frames is not None:
            self._frames.follow()
        super()._tick()

    def _on_message(self, received: SensorMessage) -> None:
        self._latched = None
        if self._sensor is not None and self._sensor.is_latched:
            self._rhythm.add(time.monotonic())
            if not self._rhythm.is_steady:
                received = replace(received, is_held=True)
                self._latched = received
                self._repeats.reset()
        super()._on_message(received)

    def _repeat(self) -> None:
        sensor = self._sensor
        if self._latched is None or sensor is None or not sensor.is_latched:
            self._repeats.cancel()
        elif sensor.has_publisher:
            super()._on_message(replace(self._latched, arrival_ns=self._now_ns()))
        else:
            # A new publisher need not have the value of the old one.
            self._latched = None

    def _statuses_of_input(self) -> list[SubjectStatus]:
        error = self._error
        if error is None:
            return self._for_all(DiagnosticStatus.OK, f'measures {self._topic}')
        idle = f'{self._topic}: {error}' if isinstance(error, NothingToMeasureError) else ''
        if isinstance(error, NoTransformError) and self._frames and self._frames.is_starting:
            idle = f'{self._topic}: waiting for transforms'
        if idle:
            return [SubjectStatus(x, DiagnosticStatus.OK, idle, idle=idle) for x in self._subjects]
        finding = missing_transform(str(error)) if isinstance(error, NoTransformError) else None
        return self._for_all(DiagnosticStatus.ERROR, str(error), finding)

    # -- worker thread ----------------------------------------------------------------------------

    def _convert(self, message: Any, received: SensorMessage) -> None:
        stamp_ns = (0 if received.is_held else stamp_ns_of(message)) or received.arrival_ns
        try:
            evidence = self._evidence_of(message, received.arrival_ns, stamp_ns)
        except (FieldError, PerceptionError) as error:
            self._error = error
            return
        evidence.robot = self._robot
        evidence.subject = self._subjects[0]
        evidence.header.stamp = Time(nanoseconds=stamp_ns).to_msg()
        evidence.header.frame_id = getattr(getattr(message, 'header', None), 'frame_id', '')
        self._output.publish(evidence)
        self._error = None

    def _evidence_of(self, message: Any, arrival_ns: int, stamp_ns: int) -> Any:
        settings = self._settings
        if isinstance(self._reader, LabelReader):
            return Belief(
                labels=list(settings.labels),
                labels_hash=labels_hash(settings.labels),
                log_likelihood=array('f', self._reader.read(message)),
                sequence=next(self._belief_numbers),
                latency=(self._now_ns() - stamp_ns) / SECOND,
            )
        assert self._frames is not None
        values, deviations = self._frames.read(message, arrival_ns)
        return Measurement(
            names=list(settings.numbers),
            values=array('d', values),
            deviations=array('d', deviations),
        )


class HostedMeasurementNode(MeasurementNode):
    """A measurement_node in the process of consensus_node (`processes.shared` in swarm.yaml)."""

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> None:
        """Leave this to consensus_node, since only a new process gets new addresses."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run measurement_node and return the exit code."""
    return node_main(MeasurementNode, MEASUREMENT_NODE, __doc__, MEASUREMENT_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
