"""Chooses network settings with which this package's nodes reach a robot's unchanged drivers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.operations.setup.from_robot.report import SurveyReport
from swarm_consensus.operations.setup.from_robot.robot_graph import RobotGraph
from swarm_consensus.operations.setup.from_robot.snapshot import RobotSnapshot

_MIDDLEWARES = (middleware.ROS_DEFAULT, cyclone.RMW, 'rmw_zenoh_cpp')
_INTERFACE = 'graph_interface'
# The cable to the Create 3, in the setups of iRobot and of the TurtleBot 4.
_CREATE3_INTERFACE = 'usb0'


def network_values(
    robot: RobotSnapshot, environ: Mapping[str, str], report: SurveyReport
) -> dict[str, int | str]:
    """Return the keys of the section `network` that depend on the robot."""
    values: dict[str, int | str] = {'domain_id': robot.domain_id}
    report.found('domain', robot.domain_id, 'ROS_DOMAIN_ID of this terminal')
    if rmw := environ.get('RMW_IMPLEMENTATION'):
        report.found('middleware', rmw, 'RMW_IMPLEMENTATION of this terminal')
        if rmw in _MIDDLEWARES:
            values['middleware'] = rmw
        else:
            report.warnings.append(f'the network settings are not made for {rmw}')
    if interface := _graph_interface(robot, report):
        values[_INTERFACE] = interface
    report.warnings += _discovery_warnings(environ, interface)
    return values


def _graph_interface(robot: RobotSnapshot, report: SurveyReport) -> str:
    """Return the interface to the robot's second computer; '' for none."""
    graph = RobotGraph(robot.graph, robot.namespace)
    hosts = sorted({robot.remote[x] for x in graph.driver_participants() & robot.remote.keys()})
    # Without a local Nav2, this computer may be a laptop, whose interfaces are irrelevant.
    is_onboard = bool(graph.navigator_participants() - robot.remote.keys())
    base = next((host for host in hosts if host.is_internal and is_onboard), None)
    report.warnings += [
        f'drivers of the robot run on {host.address}, which this computer reaches on '
        f'{host.interface}. If the swarm and the drivers will run on different computers, '
        f'network.{_INTERFACE} must name the interface between them'
        for host in hosts
        if base is None or host.interface != base.interface
    ]
    if base is not None:
        report.found(_INTERFACE, base.interface, f'drivers run on {base.address}')
        return base.interface
    if graph.is_create3():
        report.assumed(_INTERFACE, _CREATE3_INTERFACE, 'the usual cable to a Create 3')
        return _CREATE3_INTERFACE
    report.assumed(_INTERFACE, 'none', 'no second computer was heard inside the robot')
    return ''


def _discovery_warnings(environ: Mapping[str, str], interface: str) -> Iterator[str]:
    reach = f'loopback and {interface}' if interface else 'loopback'
    if servers := environ.get('ROS_DISCOVERY_SERVER'):
        yield (
            f'ROS_DISCOVERY_SERVER is "{servers}". Start the swarm with it, and with '
            f'ROS_SUPER_CLIENT=TRUE. The server and all drivers must be reachable on {reach}; '
            f'a second computer cannot be detected, so check network.{_INTERFACE}'
        )
    if environ.get('ROS_STATIC_PEERS'):
        yield f"this package's nodes ignore ROS_STATIC_PEERS, and look for drivers on {reach}"
