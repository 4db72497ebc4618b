"""Passes ROS messages to `RobotReports`."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus
from rcl_interfaces.msg import Log
from rclpy.logging import LoggingSeverity

from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.ros.node.consensus_diagnostics import DiagnosticExtras
from swarm_consensus.features.fleet.tasks.node.convert import is_pause
from swarm_consensus.msg import WorkerState
from swarm_consensus.views.robot_reports import RobotReports
from swarm_consensus.views.values import WorkerDuty


def report_worker(
    reports: RobotReports, namespace: str, message: WorkerState, now_s: float
) -> None:
    """Add a message of the topic `worker`."""
    off = WorkerDuty.PAUSED if is_pause(message) else WorkerDuty.OFF
    duty = WorkerDuty.ON if message.on_duty else off
    reports.add_worker(namespace, duty, message.range, message.capabilities, now_s)


def report_status(
    reports: RobotReports,
    status: DiagnosticStatus,
    seen: DiagnosticExtras | None,
    stamp_s: float,
    now_s: float,
) -> None:
    """
    Add a diagnostic status.

    :param seen: its content if it is the status of a consensus_node.
    """
    values = {pair.key: pair.value for pair in status.values}
    if seen is not None:
        node = status.name.partition(': ')[0]
        reports.add_consensus(node, values.get('version', ''), seen.findings or (), stamp_s, now_s)
    # If the findings are invalid, the message is still shown.
    if seen is None or seen.findings is None:
        reports.add_status(status.name, status.level[0], status.message, values, now_s)


def report_log(reports: RobotReports, message: Log, now_s: float) -> None:
    """Add a message of /rosout if it is a warning or worse."""
    if message.level >= LoggingSeverity.WARN:
        severity = Severity.WARNING if message.level < LoggingSeverity.ERROR else Severity.ERROR
        # A logger is named after its node, with dots for slashes.
        node = '/' + message.name.replace('.', '/')
        reports.add_warning(node, severity, message.msg, now_s)
