"""The frame statistics of an inference_node, and their publication once a second."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import TOPIC_SILENT
from swarm_consensus.core.ros.inference_status import BLIND, inference_status
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.silent_topics import findings_value
from swarm_consensus.inference.finding_kinds import (
    FRAMES_LOST,
    MODELS_OVER_BUDGET,
    PROVIDER_FALLBACK,
    WINDOW_UNUSABLE,
)
from swarm_consensus.inference.node.diagnostics import Diagnostics, InferenceReport, status_values
from swarm_consensus.inference.node.statistics import Counters, DurationWindow

WARNING_PERIOD = 5.0  # seconds between two logged warnings
REMINDER_PERIOD = 300.0  # seconds between two identical warnings
DIAGNOSTICS_DEPTH = 10
# The problems of the other findings are logged where they occur.
_LOGGED_ONCE = (
    FRAMES_LOST.code,
    TOPIC_SILENT.code,
    PROVIDER_FALLBACK.code,
    MODELS_OVER_BUDGET.code,
)


class FrameStatistics:
    """
    Counts, durations and errors of the frames since the node was configured.

    The public fields are those of `InferenceReport`, except for one.

    :ivar skipped: the frames that were replaced in DDS, a part of `counters.superseded`.
    """

    def __init__(self, node: ManagedNode) -> None:
        self._logger = node.get_logger()
        self.counters = Counters()
        self.skipped = 0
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


def _for_presence(status: DiagnosticStatus, report: InferenceReport) -> DiagnosticStatus:
    """Return a detector's status for its subjects: a blind one may detect, but cannot answer."""
    if report.blind is None or status.level in BLIND:
        return status
    return DiagnosticStatus(
        level=DiagnosticStatus.ERROR, message=report.blind.text, hardware_id=status.hardware_id
    )


class InferenceStatusTopics:
    """
    Publishes `/diagnostics` and `inference_status`.

    :param subject: '' for a detector.
    :param detected: the subjects that a detector answers.
    """

    def __init__(
        self,
        node: ManagedNode,
        robot: str,
        subject: str,
        frames: FrameStatistics,
        detected: Sequence[str] = (),
    ) -> None:
        self._node = node
        self._subject = subject
        self._detected = detected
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
        self._diagnostics = Diagnostics(node.get_fully_qualified_name().lstrip('/'), robot, subject)
        self._logged: set[tuple[str, str]] = set()
        self._repeatable: DiagnosticStatus | None = None

    def publish(self, report: InferenceReport) -> None:
        """Publish a report, and log what has changed."""
        result = self._diagnostics.status(report)
        status = result.status
        self._repeatable = None
        if self._diagnostics_publisher.get_subscription_count():
            status.values = status_values(report)
            if result.findings:
                status.values.append(findings_value(result.findings))
            self._publish_diagnostics(status)
            self._repeatable = status
        if self._subject:
            self._status_publisher.publish(inference_status(status, self._subject))
        for subject in self._detected:
            self._status_publisher.publish(inference_status(_for_presence(status, report), subject))
        self._log_level_change(status, report)
        self.log_new_findings([each for each in result.findings if each.code in _LOGGED_ONCE])
        for finding in result.findings:
            if finding is report.blind or finding.code == WINDOW_UNUSABLE.code:
                self._frames.warn(str(finding))

    def repeat_with(self, values: Mapping[str, str]) -> None:
        """Publish the last report again with newer values, but only once; from any thread."""
        last = self._repeatable
        self._repeatable = None
        if last is None:
            return
        status = copy(last)
        merged = {pair.key: pair.value for pair in last.values} | dict(values)
        status.values = [KeyValue(key=key, value=text) for key, text in merged.items()]
        self._publish_diagnostics(status)

    def _publish_diagnostics(self, status: DiagnosticStatus) -> None:
        message = DiagnosticArray(status=[status])
        message.header.stamp = self._node.get_clock().now().to_msg()
        self._diagnostics_publisher.publish(message)

    def log_new_findings(self, findings: Sequence[Finding]) -> None:
        """Log those findings that the last call did not have."""
        for finding in findings:
            if finding.identity not in self._logged:
                self._node.get_logger().warning(str(finding))
        self._logged = {finding.identity for finding in findings}

    def _log_level_change(self, status: DiagnosticStatus, report: InferenceReport) -> None:
        """Log once when frames stop arriving, and again when inference recovers."""
        if status.level == DiagnosticStatus.STALE != self._level:
            has_publisher = report.missing is not None and report.missing.code in _LOGGED_ONCE
            hint = '' if has_publisher else ': is there a camera that publishes it?'
            self._node.get_logger().warning(status.message + hint)
        elif self._level in BLIND and status.level not in BLIND:
            self._node.get_logger().info(f'frames on {report.topic} are usable now')
            self._frames.reset_throttle()
        self._level = status.level

    def destroy(self) -> None:
        """Destroy the publishers."""
        self._node.destroy_lifecycle_publisher(self._diagnostics_publisher)
        self._node.destroy_lifecycle_publisher(self._status_publisher)
