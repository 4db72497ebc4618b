"""
detections_node: answers subjects with `detect` from the topic of the user's own detector node.

It needs no model. Each message is one image; a topic that is silent gives no belief.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator, Mapping, Sequence
import itertools
import sys
from typing import Any

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.time import Time
from vision_msgs.msg import Detection2DArray

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.finding_kinds import TOPIC_SILENT
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.inference.finding_kinds import DETECTIONS_UNUSABLE, LABEL_NEVER_DETECTED
from swarm_consensus.inference.manifest import DETECTIONS_NODE
from swarm_consensus.inference.node.tuned_keys import TunedKeys
from swarm_consensus.inference.node.without_model.topic_node import (
    SensorMessage,
    SubjectStatus,
    TopicNode,
)
from swarm_consensus.inference.settings import DETECTIONS_PARAMETERS
from swarm_consensus.inference.subjects.foreign_detections import foreign_detections
from swarm_consensus.msg import Belief

_LABELS_HASH = labels_hash(PRESENCE_LABELS)


class DetectionsNode(TopicNode):
    """
    Lifecycle node that converts detections to beliefs; see docs/detectors.md.

    :param arguments: passed to the rclpy node.
    """

    evidence = 'belief'
    required_type = 'vision_msgs/msg/Detection2DArray'

    def __init__(self, **arguments: Any) -> None:
        super().__init__(DETECTIONS_NODE, DETECTIONS_PARAMETERS, **arguments)
        self._numbers = itertools.count(1)

    def configure(self) -> None:
        super().configure()
        self._tuned = TunedKeys(self, self._group)
        self._entities.append(self._tuned.destroy)

    def _prepare(self, values: Mapping[str, Any]) -> Sequence[str]:
        self._sources = foreign_detections(values)
        self._beliefs = self._advertise(Belief, 'belief')
        return tuple(self._sources)

    def _silence(self) -> Finding:
        finding = super()._silence()
        if finding.code != TOPIC_SILENT.code:
            return finding
        return TOPIC_SILENT.finding(
            f'{self._topic}: has a publisher, but no message arrives; silence is no evidence of '
            'absence',
            'check that the detector runs, and publishes an empty array when it sees nothing',
        )

    def _statuses_of_input(self) -> Iterator[SubjectStatus]:
        for subject, source in self._sources.items():
            if problem := source.problem:
                cause, _, fix = problem.partition(': ')
                text = f"{self._topic}: {cause}, so '{subject}' cannot become absent"
                finding = DETECTIONS_UNUSABLE.finding(text, fix, Severity.ERROR)
                yield SubjectStatus(subject, DiagnosticStatus.ERROR, problem, finding)
            elif unconfirmed := source.unconfirmed:
                finding = LABEL_NEVER_DETECTED.finding(
                    f"{self._topic}: {unconfirmed}, so '{subject}' cannot become absent",
                    "give this entry the detector's `labels` or `labels_file`, or show the object "
                    'to the camera',
                )
                yield SubjectStatus(subject, DiagnosticStatus.WARN, finding.text, finding)
            else:
                yield SubjectStatus(subject, DiagnosticStatus.OK, f'reads {self._topic}')

    def _convert(self, message: Detection2DArray, received: SensorMessage) -> None:
        values: Mapping[str, Any] = {**self._declared.values, **self._tuned.overrides()}
        stamp_ns = stamp_to_ns(message.header.stamp)
        if not 0 < stamp_ns < received.arrival_ns:
            stamp_ns = received.arrival_ns
        boxes = [
            [(result.hypothesis.class_id, result.hypothesis.score) for result in box.results]
            for box in message.detections
        ]
        for subject, source in self._sources.items():
            answer = source.update(
                boxes, stamp_ns, values['sighting_score'], values['absent_after']
            )
            if answer is None:
                continue
            belief = Belief(
                robot=self._robot,
                subject=subject,
                labels=list(PRESENCE_LABELS),
                labels_hash=_LABELS_HASH,
                log_likelihood=array('f', answer),
                sequence=next(self._numbers),
                latency=(self.get_clock().now().nanoseconds - stamp_ns) / SECOND,
            )
            belief.header.stamp = Time(nanoseconds=stamp_ns).to_msg()
            belief.header.frame_id = message.header.frame_id
            self._beliefs.publish(belief)


class HostedDetectionsNode(DetectionsNode):
    """A detections_node in the process of consensus_node (`processes.shared` in swarm.yaml)."""

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> None:
        """Leave this to consensus_node, since only a new process gets new addresses."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run detections_node and return the exit code."""
    return node_main(DetectionsNode, DETECTIONS_NODE, __doc__, DETECTIONS_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
