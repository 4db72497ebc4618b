"""The statuses that nav_worker publishes on /diagnostics: `worker`, `navigation` and `inputs`."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue

from swarm_consensus.core.base.reasons import TAKES_NO_TASKS
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.silent_topics import findings_value, missing_transform
from swarm_consensus.features.fleet.charging.protocol.status import CHARGING_CODES
from swarm_consensus.features.fleet.driving.inputs.report import input_finding
from swarm_consensus.features.fleet.driving.node.input_monitor import InputMonitor
from swarm_consensus.features.fleet.driving.protocol.refusal import SENSORS_OFF, TaskRefusal
from swarm_consensus.features.fleet.tasks.protocol.directive import is_progress_code
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.worker.findings import (
    silent_lidar_finding,
    worker_findings,
)

DIAGNOSTICS_DEPTH = 10
# Period of the log message about a robot that does not stop.
REPEAT_S = 10.0


class WorkerDiagnostics:
    """Publishes the state of a worker."""

    def __init__(
        self, node: ManagedNode, core: WorkerCore, inputs: InputMonitor | None, scan_topic: str
    ) -> None:
        self._scan_topic = scan_topic
        self._inputs = inputs
        self._node = node
        self._core = core
        self._publisher = node.create_lifecycle_publisher(
            DiagnosticArray, '/diagnostics', DIAGNOSTICS_DEPTH
        )
        # Describes the robot's wait on its route; '' if it does not wait.
        self._waits = ''
        self._waits_since_ns = 0

    def destroy(self) -> None:
        """Destroy the publisher."""
        self._node.destroy_lifecycle_publisher(self._publisher)

    def record_wait(self, now_ns: int, waits: str) -> None:
        """Record what the robot waits for on its route; '' if it does not wait."""
        if not self._waits:
            self._waits_since_ns = now_ns
        self._waits = waits

    def publish(self, now_ns: int, task: str, refusal: TaskRefusal | None) -> None:
        """Publish the statuses; `task` is the name of the task in progress, or ''."""
        statuses = [self._worker_status(now_ns, task, refusal), self._navigation_status(now_ns)]
        if self._inputs is not None:
            statuses.append(self._inputs.status())
        message = DiagnosticArray(status=statuses)
        message.header.stamp = self._node.get_clock().now().to_msg()
        self._publisher.publish(message)

    def _worker_status(
        self, now_ns: int, task: str, refusal: TaskRefusal | None
    ) -> DiagnosticStatus:
        core = self._core
        level = DiagnosticStatus.OK
        values = [KeyValue(key='task', value=task)]
        charging_status = core.charging.status if core.charging else None
        charging_code, charging_text = charging_status or ('', '')
        if core.overdue:
            level = DiagnosticStatus.ERROR
            text = f'keeps its task: {core.overdue}'
            self._node.get_logger().error(f"{text}; task '{task}'", throttle_duration_sec=REPEAT_S)
        elif refusal and is_progress_code(refusal.code):
            # The runtime reports an order that fails.
            text = f'follows an order: {refusal.text}'
        elif refusal and refusal.code not in CHARGING_CODES:
            level = DiagnosticStatus.WARN
            text = TAKES_NO_TASKS.format(reason=refusal.text)
        elif charging_code in CHARGING_CODES and not task:
            text = charging_text
            values.append(KeyValue(key='charging', value=charging_code))
        else:
            text = refusal.text if refusal else 'takes tasks'
        if self._waits:
            values.append(KeyValue(key='waits', value=self._waits))
            if level == DiagnosticStatus.OK:
                text = self._waits
        if (battery := core.duty.battery.level(now_ns)) is not None:
            values.append(KeyValue(key='battery', value=f'{battery:.2f}'))
        if level == DiagnosticStatus.WARN and core.lidar_off:
            # This is also why the gate holds the robot.
            values.append(findings_value([silent_lidar_finding(core, self._scan_topic)]))
        elif level == DiagnosticStatus.WARN and refusal and refusal.code == 'not_localized':
            values.append(findings_value([missing_transform(text)]))
        elif level == DiagnosticStatus.WARN and refusal and refusal.code == SENSORS_OFF:
            fix = 'the robot is not docked, so check its lidar and its localization'
            values.append(findings_value([input_finding(refusal.text, fix)]))
        name = f'{self._node.get_fully_qualified_name()}: worker'
        return DiagnosticStatus(level=level, name=name, message=text, values=values)

    def _navigation_status(self, now_ns: int) -> DiagnosticStatus:
        # Views read a warning of the worker as a refusal, so these findings have their own status.
        waited_s = (now_ns - self._waits_since_ns) // SECOND
        found = worker_findings(self._core, now_ns, self._waits, waited_s)
        return DiagnosticStatus(
            level=DiagnosticStatus.WARN if found else DiagnosticStatus.OK,
            name=f'{self._node.get_fully_qualified_name()}: navigation',
            message=found[0].text if found else 'not stuck',
            values=[findings_value(found)] if found else [],
        )
