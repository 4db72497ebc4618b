"""The frame statistics of an inference_node, and their publication once a second."""

from __future__ import annotations

import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.nodes import failed_detector_finding
from swarm_consensus.core.ros.inference_status import BLIND, inference_status
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.silent_topics import SilentTopics, findings_value
from swarm_consensus.inference.node.diagnostics import Diagnostics, InferenceReport, status_values
from swarm_consensus.inference.node.statistics import Counters, DurationWindow

WARNING_PERIOD = 5.0  # seconds between two logged warnings
REMINDER_PERIOD = 300.0  # seconds between two identical warnings
DIAGNOSTICS_DEPTH = 10


class FrameStatistics:
    """
    Counts, durations and errors of the frames since the node was configured.

    The public fields are those of `InferenceReport`.
    """

    def __init__(self, node: ManagedNode) -> None:
        self._logger = node.get_logger()
        self.counters = Counters()
        self.latency = DurationWindow()
        self.preprocess = DurationWindow()
        self.run = DurationWindow()
        self.last_error = ''
        self._last_frame_s = 0.0
        self._last_warning = ''
        self._last_warning_s = 0.0

    def restart_input_timeout(self) -> None:
        """Record a frame's arrival, or the node's activation."""
        self._last_frame_s = time.monotonic()

    @property
    def since_frame_s(self) -> float:
        """Return the time since `restart_input_timeout`."""
        return time.monotonic() - self._last_frame_s

    def on_messages_lost(self, event: Any) -> None:
        """Count the frames that DDS reports as lost."""
        self.counters.lost += event.total_count_change

    def warn(self, message: str) -> None:
        """Record an error, and log it with throttling."""
        self.last_error = message
        now_s = time.monotonic()
        period_s = WARNING_PERIOD if message != self._last_warning else REMINDER_PERIOD
        if not self._last_warning or now_s - self._last_warning_s >= period_s:
            self._last_warning = message
            self._last_warning_s = now_s
            self._logger.warning(message)

    def reset_throttle(self) -> None:
        """Let the next warning be logged at once."""
        self._last_warning = ''


class InferenceStatusTopics:
    """Publishes `/diagnostics` and `inference_status`; `subject` is '' for a detector."""

    def __init__(
        self, node: ManagedNode, robot: str, subject: str, frames: FrameStatistics
    ) -> None:
        self._node = node
        self._subject = subject
        self._frames = frames
        self._level = DiagnosticStatus.OK
        self._diagnostics_publisher = node.create_lifecycle_publisher(
            DiagnosticArray, '/diagnostics', DIAGNOSTICS_DEPTH
        )
        self._status_publisher = node.create_lifecycle_publisher(
            DiagnosticStatus,
            'inference_status',
            DIAGNOSTICS_DEPTH,
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )
        self._silent_topics = SilentTopics(node)
        self._diagnostics = Diagnostics(
            node.get_fully_qualified_name().lstrip('/'),
            robot,
            f'inference of {subject}' if subject else 'detection',
        )

    def publish(self, report: InferenceReport, blind: Finding | None) -> None:
        """Publish a report; `blind` is the finding about a camera that shows nothing."""
        status = self._diagnostics.status(report)
        if self._diagnostics_publisher.get_subscription_count():
            status.values = status_values(report)
            if status.level == DiagnosticStatus.STALE:
                status.values.append(findings_value([self._silent_topics.finding(report.topic)]))
            elif blind and blind.text in status.message:
                status.values.append(findings_value([blind]))
            elif status.level == DiagnosticStatus.ERROR and not self._subject:
                status.values.append(findings_value([failed_detector_finding(status.message)]))
            message = DiagnosticArray(status=[status])
            message.header.stamp = self._node.get_clock().now().to_msg()
            self._diagnostics_publisher.publish(message)
        if self._subject:
            self._status_publisher.publish(inference_status(status, self._subject))
        self._log_level_change(status, report.topic)
        if blind and blind.text in status.message:
            self._frames.warn(str(blind))

    def _log_level_change(self, status: DiagnosticStatus, topic: str) -> None:
        """Log once when frames stop arriving, and again when inference recovers."""
        if status.level == DiagnosticStatus.STALE != self._level:
            self._node.get_logger().warning(
                f'{status.message}: is there a camera that publishes it?'
            )
        elif self._level in BLIND and status.level not in BLIND:
            self._node.get_logger().info(f'frames on {topic} are usable now')
            self._frames.reset_throttle()
        self._level = status.level

    def destroy(self) -> None:
        """Destroy the publishers."""
        self._node.destroy_lifecycle_publisher(self._diagnostics_publisher)
        self._node.destroy_lifecycle_publisher(self._status_publisher)
