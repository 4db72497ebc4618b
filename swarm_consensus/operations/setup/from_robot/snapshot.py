"""The values that were read from a running robot, and the search for robots in a ROS graph."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from swarm_consensus.features.fleet.routes.nav2_check.sections import CONTROLLER_SERVER, NodeValues

# The values of `velocity_gate.message`, by ROS type.
VELOCITY_TYPES = {
    'geometry_msgs/msg/Twist': 'twist',
    'geometry_msgs/msg/TwistStamped': 'twist_stamped',
}


class RobotUnreadableError(Exception):
    """No robot could be read. The message says what to check."""


@dataclass(frozen=True, slots=True, order=True)
class TopicEnd:
    """
    A publisher or a subscription. Its names are fully qualified.

    :param participant: the GUID prefix of its process, in hex.
    """

    topic: str
    type: str
    node: str
    participant: str = ''


@dataclass(frozen=True, slots=True)
class RosGraph:
    """The nodes and topics of a domain. Nodes with the same name are listed once each."""

    nodes: tuple[str, ...] = ()
    publishers: tuple[TopicEnd, ...] = ()
    subscriptions: tuple[TopicEnd, ...] = ()

    def robots(self) -> list[str]:
        """Return the namespaces that have a Nav2 or a base; '' is the root namespace."""
        navigators = {_parent(node) for node in self.nodes if leaf(node) == CONTROLLER_SERVER}
        bases = {
            _parent(end.topic)
            for end in self.subscriptions
            if leaf(end.topic) == 'cmd_vel' and not is_hidden(end.topic)
        }
        # A base may have further velocity topics, such as Clearpath's `platform/cmd_vel`.
        outermost = {
            base
            for base in bases
            if not any(base.startswith(f'{other}/') for other in navigators | bases)
        }
        return sorted(navigators | outermost)


@dataclass(frozen=True, slots=True)
class LatchedMap:
    """
    An OccupancyGrid.

    :param cells: one signed byte each, with the bottom row first.
    """

    topic: str
    frame: str
    width: int
    resolution_m: float
    origin: tuple[float, float]
    cells: bytes


@dataclass(frozen=True, slots=True, order=True)
class RemoteHost:
    """
    Another computer, and the interface of this one on which it is heard.

    :param is_internal: the interface is wired, and has no default route.
    """

    address: str
    interface: str
    is_internal: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class RobotSnapshot:
    """
    One reading of a robot.

    :param namespace: fully qualified; '' for none.
    :param is_settled: discovery was complete when the graph was read.
    :param parameters: by the relative name of a node, its values or why they are unknown.
    :param map: the map, or why it is unknown.
    :param remote: the participants that run on other computers, by GUID prefix.
    """

    domain_id: int
    namespace: str
    graph: RosGraph
    is_settled: bool = True
    parameters: Mapping[str, NodeValues | str]
    map: LatchedMap | str
    remote: Mapping[str, RemoteHost] = field(default_factory=dict)


def choose_robot(graph: RosGraph, wanted: str | None, domain_id: int) -> str:
    """
    Return the namespace of the robot to read.

    :param wanted: the user's choice; None for the only robot.
    :raises RobotUnreadableError: there is no such robot, or there are several.
    """
    robots = graph.robots()
    domain = f'ROS_DOMAIN_ID={domain_id}'
    if not robots:
        raise RobotUnreadableError(
            f'no robot found with {domain}: no node is a {CONTROLLER_SERVER} or subscribes to '
            'cmd_vel. Start the drivers and Nav2, and use a terminal in which `ros2 node list` '
            'shows them. A slow network needs a longer --timeout'
        )
    if wanted is None and len(robots) == 1:
        return robots[0]
    if wanted is not None and wanted in robots:
        return wanted
    problem = 'several robots' if wanted is None else f'no robot in the namespace {wanted or "/"}'
    options = ' or '.join(f'--namespace {robot or "/"}' for robot in robots)
    raise RobotUnreadableError(f'{problem} found with {domain}; choose with {options}')


def leaf(name: str) -> str:
    """Return a name without its namespace."""
    return name.rpartition('/')[2]


def is_hidden(name: str) -> bool:
    """Return whether ROS hides a name, such as the TurtleBot 4's `_do_not_use/odom`."""
    return '/_' in name


def _parent(name: str) -> str:
    return name.rpartition('/')[0]
