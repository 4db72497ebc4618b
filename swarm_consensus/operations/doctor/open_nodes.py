"""Names the nodes that are open to the network, on the robots and on this machine."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarm_consensus.core.decide.beliefs.belief_health import listed
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.open_nodes import OpenNodes
from swarm_consensus.core.ros.open_nodes import find_open_nodes
from swarm_consensus.core.ros.processes.domains import dds_ports, graph_domain
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.statuses import NodeStatus
from swarm_consensus.operations.setup.shell_environment import source_command

_HERE = 'this machine'


def observe_open_nodes(swarm: Swarm | None) -> OpenNodes | None:
    """Examine this machine, where a robot or a station may run now or later."""
    if swarm is None or swarm.network.open:
        return None
    return find_open_nodes(swarm.network, graph_domain(swarm.network))


def examine_open_nodes(
    swarm: Swarm | None, statuses: Mapping[str, Sequence[NodeStatus]], here: OpenNodes | None
) -> Examination:
    """
    Return a finding for each machine with open nodes, and what could not be examined.

    :param statuses: the diagnostic statuses of each robot that is heard.
    :param here: the result of `observe_open_nodes`.
    """
    # Robots that share a machine have the same report.
    robots_of: defaultdict[OpenNodes, list[str]] = defaultdict(list)
    unreported = []
    for robot, found in sorted(statuses.items()):
        machine = next((each.machine for each in found if each.machine is not None), None)
        if machine is None:
            unreported.append(robot)
        elif machine.open_nodes is not None:
            robots_of[machine.open_nodes].append(robot)
    if here is not None:
        robots_of.setdefault(here, [])
    findings = []
    gaps = []
    if unreported and here is not None:
        gaps.append(f'open nodes on {listed(unreported)}: no report of the machine arrives')
    for report, robots in robots_of.items():
        where = listed(robots) or _HERE
        if report.names:
            findings.append(replace(_finding(swarm, report), robots=tuple(robots)))
        if report.problem:
            gaps.append(f'open nodes on {where}: {report.problem}')
        if report.receives_only:
            ports = dds_ports(report.domain_id)
            gaps.append(
                f'the firewall of {where}: nodes send only inside the robot, but may receive from '
                f'any host unless it blocks UDP ports {ports[0]}-{ports[-1]} on the radio'
            )
    return Examination(tuple(findings), tuple(gaps))


def _finding(swarm: Swarm | None, report: OpenNodes) -> Finding:
    if swarm is None:
        return report.finding()
    return report.finding(swarm.file.name, source_command(swarm.file))
