"""
Swarm status topics of consensus_node: `swarm_status`, `radio_status`, `misbehaviour` and
`/diagnostics`.

Since this part knows which robots are reachable, it also restarts the node if none is reachable
after the host gets a new address.
"""

from __future__ import annotations

from dataclasses import replace
from typing import ClassVar

from diagnostic_msgs.msg import DiagnosticArray, KeyValue

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.machine import MACHINE, MachineMonitor, no_room_findings
from swarm_consensus.core.health.open_nodes import OpenNodes
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.core.health.wifi import PowerSavingWatch
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.events import Misbehaved, RobotStatus, StatusReport
from swarm_consensus.core.ros import convert
from swarm_consensus.core.ros.host_addresses import AddressWatch
from swarm_consensus.core.ros.node.consensus_diagnostics import (
    correlation_values,
    diagnosis,
    fusion_values,
)
from swarm_consensus.core.ros.node.consensus_settings import folder_from
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.node.simulation_link import uses_sim_time
from swarm_consensus.core.ros.open_nodes import OpenNodeWatch
from swarm_consensus.core.ros.patches.findings import patch_findings
from swarm_consensus.core.ros.processes.middleware import link_names_interface, names_interface
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.core.settings.exposure import exposure_findings
from swarm_consensus.core.settings.network_parameters import network_from
from swarm_consensus.msg import Misbehaviour, RadioStatus, SwarmStatus

DIAGNOSTICS_DEPTH = 10


class StatusTopics(NodePart):
    """Node part for the swarm status."""

    outputs: ClassVar[tuple[type, ...]] = (StatusReport, Misbehaved)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        config = context.config
        self._name_conflicts = context.name_conflicts
        # The private and Zenoh links handle address changes themselves.
        self._watches_addresses = context.values['network.link'] == 'shared' and (
            config.open_membership or len(config.robots) > 1
        )
        assert context.link is not None
        self._link = context.link
        self._findings_of_parts = context.findings
        self._observers = context.status_observers
        self._correlations = context.correlations
        self._fusions = fusion_values(context.config.policies)
        self._values = context.values
        self._writes = context.disk_writes.recent
        self._version = f'{config.profile.version} {config.profile.commit}'.strip()
        # On the shared link, the interface is only in the profile, and not in the parameters.
        network = network_from(context.values)
        has_interface = names_interface() or link_names_interface(network)
        lasting = (*patch_findings(names_interface=has_interface), *exposure_findings(network))
        context.findings.append(lambda: (*self._machine.findings(), *lasting))
        context.findings.append(lambda: no_room_findings(context.disk.refusals()))
        network = network_from(context.values)
        domain_id = self._node.context.get_domain_id()
        self._open_node_watch = None if network.open else OpenNodeWatch(network, domain_id)
        self._logged_open_nodes: tuple[str, ...] = ()
        self._logged_link_problems: tuple[str, ...] = ()
        self._status: RobotStatus | None = None
        self._address_watch: AddressWatch | None = None

        self._statuses = self._advertise(SwarmStatus, 'swarm_status', latched_qos(1))
        self._radio = self._advertise(RadioStatus, 'radio_status', latched_qos(1))
        self._misbehaviour = self._advertise(
            Misbehaviour, 'misbehaviour', latched_qos(context.values['decision_depth'])
        )
        self._diagnostics = self._advertise(
            DiagnosticArray, '/diagnostics', reliable_qos(DIAGNOSTICS_DEPTH)
        )

    def begin(self, driver: Driver) -> None:
        """Watch the disk and the addresses of this host."""
        super().begin(driver)
        folder = folder_from(self._values, is_simulated=uses_sim_time(self._node))
        self._machine: MachineMonitor = MachineMonitor(
            folder, self._writes, PowerSavingWatch().current
        )
        if self._watches_addresses:
            self._address_watch = self._node.watch_addresses(
                self._is_alone, 'no other robot is heard'
            )

    def end(self) -> None:
        """Stop watching the host addresses."""
        super().end()
        if self._address_watch is not None:
            self._address_watch.close()
            self._address_watch = None

    def _is_alone(self) -> bool:
        """Return whether no other robot is reachable."""
        status = self._status
        return status is not None and not set(status.alive) - {status.robot}

    def _log_link_problems(self, before: tuple[str, ...], problems: tuple[str, ...]) -> None:
        for problem in problems:
            if problem not in before:
                self._node.get_logger().warning(problem)
        if not problems:
            self._node.get_logger().info('the problems of the link are resolved')

    def _log_finding(self, finding: Finding) -> None:
        # rclpy allows only one severity for each calling line.
        if finding.severity is Severity.ERROR:
            self._node.get_logger().error(str(finding))
        else:
            self._node.get_logger().warning(str(finding))

    def _open_nodes(self) -> OpenNodes | None:
        """Return the report on open nodes, and log it if it names a new one."""
        if self._open_node_watch is None:
            return None
        report = self._open_node_watch.current()
        if (executor := self._node.executor) is not None:
            if set(report.names).difference(self._logged_open_nodes):
                executor.create_task(self._log_finding, report.finding())
            self._logged_open_nodes = report.names
        return report

    def deliver(self, output: StatusReport | Misbehaved) -> None:
        """Publish the swarm status or a misbehaviour report."""
        stamp = self._node.get_clock().now().to_msg()
        if isinstance(output, Misbehaved):
            self._misbehaviour.publish(to_message(Misbehaviour(), output, stamp=stamp))
            return
        if of_parts := [finding for collect in self._findings_of_parts for finding in collect()]:
            findings = (*output.status.findings, *of_parts)
            output = StatusReport(replace(output.status, findings=findings))
        before = self._status
        self._status = output.status
        message = convert.status_to_message(output.status, stamp)
        if output.status.radio is not None:
            # Published first: views need it to interpret the silence of peers.
            self._radio.publish(convert.radio_to_message(output.status.radio, message))
        self._statuses.publish(message)
        name_conflicts = self._name_conflicts
        executor = self._node.executor
        if name_conflicts.have_publishers_changed and executor is not None:
            executor.create_task(name_conflicts.check)
        known = {finding.identity for finding in before.findings} if before else set()
        for finding in output.status.findings:
            if finding.identity not in known and executor is not None:
                executor.create_task(self._log_finding, finding)
        problems = self._link.problems(output.status.alive)
        if problems != self._logged_link_problems and executor is not None:
            executor.create_task(self._log_link_problems, self._logged_link_problems, problems)
            self._logged_link_problems = problems
        for observe in self._observers:
            observe(output.status, robot_findings(output.status, name_conflicts.conflict, problems))
        open_nodes = self._open_nodes()
        if self._diagnostics.get_subscription_count():
            name = self._node.get_fully_qualified_name()
            status = diagnosis(output.status, name, name_conflicts.conflict, problems)
            machine = self._machine.report(open_nodes)
            status.values.append(KeyValue(key=MACHINE, value=machine.to_text()))
            status.values.append(KeyValue(key='version', value=self._version))
            status.values.extend(correlation_values(self._correlations()))
            status.values.extend(self._fusions)
            array = DiagnosticArray(status=[status])
            array.header.stamp = stamp
            self._diagnostics.publish(array)
