"""The nodes that are checked, and which of their subscriptions matter."""

from __future__ import annotations

from enum import Enum, auto

from swarm_consensus.core.base.values import value

LOCAL_COSTMAP = 'local_costmap/local_costmap'
GLOBAL_COSTMAP = 'global_costmap/global_costmap'
COLLISION_MONITOR = 'collision_monitor'
AMCL = 'amcl'
SLAM_TOOLBOX = 'slam_toolbox'
GATE = 'velocity_gate'

SCAN = 'sensor_msgs/msg/LaserScan'
CLOUD = 'sensor_msgs/msg/PointCloud2'
RANGE = 'sensor_msgs/msg/Range'
MAP = 'nav_msgs/msg/OccupancyGrid'
ODOMETRY = 'nav_msgs/msg/Odometry'
SHAPE = 'geometry_msgs/msg/PolygonStamped'
SENSORS = (SCAN, CLOUD, RANGE)
VELOCITIES = ('geometry_msgs/msg/Twist', 'geometry_msgs/msg/TwistStamped')
# Messages of these types must keep arriving. The others need only a publisher.
STREAMS = (*SENSORS, ODOMETRY)

# The types of each node's inputs. Its other subscriptions, such as `initialpose`, are optional.
INPUT_TYPES = {
    LOCAL_COSTMAP: (*SENSORS, MAP),
    GLOBAL_COSTMAP: (*SENSORS, MAP),
    COLLISION_MONITOR: (*SENSORS, SHAPE, *VELOCITIES),
    AMCL: (SCAN, MAP),
    SLAM_TOOLBOX: (SCAN,),
    GATE: (ODOMETRY, *VELOCITIES),
}


class NavigatorKind(Enum):
    """What serves the action to which the robot sends its goals."""

    UNAVAILABLE = auto()
    # A server of Nav2, or a node whose name is not discovered yet. More nodes may appear.
    NAV2 = auto()
    OTHER = auto()


class InputMatch(Enum):
    """Whether the ROS graph has a publisher for a subscription."""

    MATCHED = auto()
    NO_PUBLISHER = auto()
    OTHER_TYPE = auto()
    OTHER_QOS = auto()
    # There is a publisher, but the checking node cannot subscribe to it.
    UNKNOWN = auto()


@value
class NodeInput:
    """
    A subscription as the graph shows it, so after all remappings.

    :param node: a key of `INPUT_TYPES`.
    :param topic: the full name.
    :param detail: the other type, what is wrong with the QoS, or why the match is unknown.
    :param candidate: without a fitting publisher, the robot's topic that is probably meant, or ''.
    """

    node: str
    topic: str
    type: str
    match: InputMatch = InputMatch.MATCHED
    detail: str = ''
    candidate: str = ''
