"""
measurement_node: publishes fields of a topic as this robot's measurement of a subject of numbers.

It subscribes once a publisher shows the topic's type.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Mapping, Sequence
import sys
from typing import Any

from builtin_interfaces.msg import Time
from diagnostic_msgs.msg import DiagnosticStatus
import rclpy.time

from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.features.measurements.fields import FieldError, measurement_reader
from swarm_consensus.features.measurements.manifest import MEASUREMENT_NODE
from swarm_consensus.features.measurements.settings import (
    MEASUREMENT_PARAMETERS,
    MeasurementSettings,
)
from swarm_consensus.inference.node.without_model.topic_node import SubjectStatus, TopicNode
from swarm_consensus.msg import Measurement


class MeasurementNode(TopicNode):
    """
    Lifecycle node that converts a topic to measurements; see docs/numbers.md.

    :param arguments: passed to the rclpy node.
    """

    evidence = 'measurement'

    def __init__(self, **arguments: Any) -> None:
        super().__init__(MEASUREMENT_NODE, MEASUREMENT_PARAMETERS, **arguments)
        # Why the last message gave no measurement.
        self._field_problem = ''

    def _prepare(self, values: Mapping[str, Any]) -> Sequence[str]:
        self._reader = measurement_reader(values)
        self._settings = MeasurementSettings.from_values(values)
        self._measurements = self._advertise(Measurement, 'measurement')
        return (self._settings.subject,)

    def _statuses_of_input(self) -> list[SubjectStatus]:
        if problem := self._field_problem:
            return self._for_all(DiagnosticStatus.ERROR, problem)
        return self._for_all(DiagnosticStatus.OK, f'measures {self._topic}')

    def _convert(self, message: Any, arrival_ns: int) -> None:
        try:
            values, deviations = self._reader.read(message)
        except FieldError as error:
            self._field_problem = str(error)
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
        arrival = rclpy.time.Time(nanoseconds=arrival_ns).to_msg()
        measurement.header.stamp = stamp if is_stamped else arrival
        measurement.header.frame_id = getattr(header, 'frame_id', '')
        self._measurements.publish(measurement)
        self._field_problem = ''


class HostedMeasurementNode(MeasurementNode):
    """A measurement_node in the process of consensus_node (`processes.shared` in swarm.yaml)."""

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> None:
        """Leave this to consensus_node, since only a new process gets new addresses."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run measurement_node and return the exit code."""
    return node_main(MeasurementNode, MEASUREMENT_NODE, __doc__, MEASUREMENT_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
