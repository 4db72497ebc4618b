"""Reporting of unusable detections on /diagnostics and in the ROS log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
import time

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.node import Node

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.ros.silent_topics import SilentTopics, findings_value, missing_transform

REMINDER_S = 300.0
# Detections that fail for these reasons lack the message of another topic.
_LACKING = frozenset({'no_camera_info', 'no_depth_picture', 'no_scan', 'no_cloud'})


class PerceptionDiagnostics:
    """
    Periodic report of the problems since the previous report.

    :param subject: `tracks`, `places` or `zones`.
    :param detections: problems with unusable detections.
    :param others: problems with transforms, poses and calibrations.
    :param unseen: valid detections that could not be located.
    """

    def __init__(
        self,
        node: Node,
        robot: str,
        subject: str,
        detections: Problems,
        others: Problems,
        unseen: Problems | None = None,
    ) -> None:
        self._node = node
        self._robot = robot
        self._name = f'{node.get_fully_qualified_name().lstrip("/")}: {subject}'
        self._detections = detections
        self._others = others
        self._unseen = Problems() if unseen is None else unseen
        self._before: dict[int, dict[str, int]] = {}
        self._used = 0
        self._silent_topics = SilentTopics(node)
        # When a reason of each counter was last logged.
        self._logged_at: dict[str, float] = {}

    def report(
        self, used: int, values: Mapping[str, object], silent: Sequence[str] = (), warning: str = ''
    ) -> DiagnosticArray:
        """
        Return the diagnostics message and log any new problems.

        :param used: total number of detections used so far.
        :param silent: resolved names of the topics that have received no message yet.
        :param warning: a persistent warning about the results.
        """
        newly_used = used - self._used
        self._used = used
        refused, reasons = self._take_new_problems(self._detections)
        unseen, why_unseen = self._take_new_problems(self._unseen)
        _, others = self._take_new_problems(self._others)
        level = DiagnosticStatus.OK
        text = f'{newly_used} detections used'
        if refused and not newly_used:
            level = DiagnosticStatus.ERROR
            text = f'no detection could be used: {_first(reasons)}'
        elif refused:
            level = DiagnosticStatus.WARN
            text = f'{refused} detections not used: {_first(reasons)}'
        elif others:
            level = DiagnosticStatus.WARN
            text = _first(others)
        elif unseen and not newly_used:
            reasons = why_unseen
            level = DiagnosticStatus.WARN
            text = f'no detection has a position: {_first(reasons)}'
        elif warning:
            level = DiagnosticStatus.WARN
            text = warning
        elif silent:
            # Not a warning: a robot may have no detector, and boxes that lack data are already
            # errors.
            text += f'; nothing came on {", ".join(silent)}'
        self._log_reasons({**reasons, **others, **({'warning': warning} if warning else {})})
        if silent:
            values = {**values, 'nothing came on': ', '.join(silent)}
        counts = {
            f'not used: {counter}': f'{count}; {problems.reasons[counter]}'
            for problems in (self._detections, self._others, self._unseen)
            for counter, count in problems.counts.items()
        }
        status = DiagnosticStatus(
            level=level,
            name=self._name,
            message=text,
            hardware_id=self._robot,
            values=[
                KeyValue(key=key, value=str(value)) for key, value in {**values, **counts}.items()
            ],
        )
        if findings := self._findings(reasons, silent):
            status.values.append(findings_value(findings))
        array = DiagnosticArray(status=[status])
        array.header.stamp = self._node.get_clock().now().to_msg()
        return array

    def _findings(self, reasons: Mapping[str, str], silent: Sequence[str]) -> list[Finding]:
        """Return the findings for those reasons that a topic or a transform explains."""
        lacking = silent if _LACKING & reasons.keys() else ()
        findings = [self._silent_topics.finding(topic) for topic in lacking]
        if 'no_transform' in reasons:
            findings.append(missing_transform(reasons['no_transform']))
        return findings

    def _take_new_problems(self, problems: Problems) -> tuple[int, dict[str, str]]:
        """Return the number of new problems since the last report, and reasons by counter."""
        before = self._before.setdefault(id(problems), {})
        new = {
            counter: count - before.get(counter, 0)
            for counter, count in problems.counts.items()
            if count > before.get(counter, 0)
        }
        before.update(problems.counts)
        return sum(new.values()), {counter: problems.reasons[counter] for counter in new}

    def _log_reasons(self, reasons: Mapping[str, str]) -> None:
        now = time.monotonic()
        for counter, reason in reasons.items():
            if now - self._logged_at.get(counter, -REMINDER_S) >= REMINDER_S:
                self._logged_at[counter] = now
                self._node.get_logger().warning(reason)


def _first(reasons: Mapping[str, str]) -> str:
    return next(iter(reasons.values()))
