"""Finds the topics and actions of one robot by their types, and by the nodes that use them."""

from __future__ import annotations

from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    AMCL,
    CONTROLLER_SERVER,
    VELOCITY_SMOOTHER,
)
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.operations.setup.from_robot.snapshot import (
    VELOCITY_TYPES,
    RosGraph,
    TopicEnd,
    is_hidden,
    leaf,
)

ODOMETRY = 'nav_msgs/msg/Odometry'
LASER_SCAN = 'sensor_msgs/msg/LaserScan'
_GRID = 'nav_msgs/msg/OccupancyGrid'
_FEEDBACK = '/_action/feedback'
# The nodes that a velocity passes, with the last one first.
_VELOCITY_CHAIN = (VELOCITY_GATE, 'collision_monitor', VELOCITY_SMOOTHER, CONTROLLER_SERVER)
_NAVIGATION = (*_VELOCITY_CHAIN, 'behavior_server', 'docking_server', 'following_server')
# The subscriptions of these nodes show which of several sensors the robot navigates with.
_SENSOR_USERS = (AMCL, 'slam_toolbox', CONTROLLER_SERVER, 'bt_navigator')


class RobotGraph:
    """The part of a graph that belongs to the robot in one namespace."""

    def __init__(self, graph: RosGraph, namespace: str) -> None:
        self._graph = graph
        self._prefix = f'{namespace}/'
        self._nested = tuple(f'{x}/' for x in graph.robots() if x.startswith(self._prefix))
        self._navigation = {self._prefix + node for node in _NAVIGATION}
        users = {self._prefix + node for node in _SENSOR_USERS}
        self._used = {end.topic for end in graph.subscriptions if end.node in users}

    def owns(self, name: str) -> bool:
        """Return whether a name is in the robot's namespace, and not in another robot's."""
        return name.startswith(self._prefix) and not name.startswith(self._nested)

    def sources(self, ros_type: str, usual: str) -> list[TopicEnd]:
        """
        Return a publisher of each topic of a type, with the most likely topic first.

        :param usual: the usual relative name of the topic.
        """
        typed = [x for x in self._graph.publishers if x.type == ros_type and not is_hidden(x.topic)]
        # The namespace comes first: Jazzy's stock `/scan` may be the lidar of another robot.
        ends = [end for end in typed if self.owns(end.topic)] or [
            end for end in typed if end.topic in self._used or self.owns(end.node)
        ]

        def rank(end: TopicEnd) -> tuple[bool, bool, str]:
            return end.topic not in self._used, end.topic != self._prefix + usual, end.topic

        return sorted({end.topic: end for end in ends}.values(), key=rank)

    def map_source(self) -> TopicEnd | None:
        """Return the publisher of the map. Costmaps and filter masks have the same type."""
        grids = [end for end in self._graph.publishers if end.type == _GRID]
        used = [end for end in grids if end.topic in self._used]
        named = [end for end in grids if end.topic == f'{self._prefix}map']
        return next(iter(used + named), None)

    def action_type(self, name: str) -> str:
        """Return the type of the action server with a relative name; '' if there is none."""
        topic = self._prefix + name + _FEEDBACK
        types = (end.type for end in self._graph.publishers if end.topic == topic)
        return next(types, '').removesuffix('_FeedbackMessage')

    def is_create3(self) -> bool:
        """Return whether the robot has the dock actions of an iRobot Create 3."""
        types = map(self.action_type, ('dock', 'undock'))
        return all(ros_type.startswith('irobot_create_msgs/') for ros_type in types)

    def base_inputs(self) -> list[TopicEnd]:
        """Return the subscriptions with which the base receives Nav2's velocities."""
        outputs = [
            end.topic
            for node in _VELOCITY_CHAIN
            for end in self._graph.publishers
            if end.node == self._prefix + node and end.type in VELOCITY_TYPES
        ]
        for topic in (*outputs[:1], f'{self._prefix}cmd_vel'):
            inputs = [
                end
                for end in self._graph.subscriptions
                if end.topic == topic
                and end.type in VELOCITY_TYPES
                and end.node not in self._navigation
            ]
            if inputs:
                return inputs
        return []

    def other_publishers(self, topic: str) -> list[str]:
        """Return the nodes that publish on a topic, besides Nav2 and the gate."""
        nodes = {end.node for end in self._graph.publishers if end.topic == topic}
        return sorted(nodes - self._navigation)

    def other_inputs(self, base: TopicEnd) -> list[str]:
        """Return the further velocity topics of a base or multiplexer that have a publisher."""
        topics = {
            end.topic
            for end in self._graph.subscriptions
            if end.node == base.node and end.type in VELOCITY_TYPES and end.topic != base.topic
        }
        return sorted(filter(self.other_publishers, topics))

    def driver_participants(self) -> set[str]:
        """Return the processes of the base and the lidar, also behind a republisher."""
        sensors = [end for end in self._graph.publishers if end.type in (ODOMETRY, LASER_SCAN)]
        motors = [end for end in self._graph.subscriptions if leaf(end.topic) == 'cmd_vel']
        return {end.participant for end in sensors + motors if self.owns(end.topic)}

    def navigator_participants(self) -> set[str]:
        """Return the processes of Nav2."""
        return {end.participant for end in self._graph.publishers if end.node in self._navigation}
