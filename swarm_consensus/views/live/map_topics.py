"""
Feeds the dashboard's map from standard topics: an occupancy grid, localization and Nav2's plans.

These topics can be large, so they are subscribed only while a page is open. /tf is not read: it
would carry every transform of every robot over the radio.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
import math
import time
from typing import Any

from geometry_msgs.msg import PoseWithCovarianceStamped, Quaternion
from nav_msgs.msg import OccupancyGrid, Odometry, Path
import numpy as np
from rclpy.node import Node
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy

from swarm_consensus.core.base.geometry.rigid import quaternion_yaw
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.admin.stations.node.demand import MIRROR_NODE
from swarm_consensus.views.fleet_map.floor import floor_of_grid
from swarm_consensus.views.fleet_map.state import FleetMap, FleetMapOptions, wrong_frame

FLOOR_TOPICS = ('/site_map', '/map', '/floor_plan')
# The pose topics are those of AMCL, of slam_toolbox and the simulation, and of `map_from_objects`.
ROBOT_TOPICS = {
    'amcl_pose': PoseWithCovarianceStamped,
    'pose': PoseWithCovarianceStamped,
    'localization_pose': PoseWithCovarianceStamped,
    'odom': Odometry,
    'plan': Path,
}
# A station offers these with a public right, and the others only with the private `read_topics`.
PUBLIC_TOPICS = ('localization_pose', 'odom')

_NEWEST = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)


@value
class _Source:
    topic: str
    kind: Any
    robot: str
    latched: bool
    private: bool


class MapTopics:
    """The subscriptions of the map; use it only on the node's thread."""

    def __init__(self, node: Node, fleet: FleetMap, options: FleetMapOptions) -> None:
        self._node = node
        self._fleet = fleet
        self._options = options
        self._frame = ''
        # The namespaces in which a station mirrors a robot, each with a trailing slash.
        self._mirrors: tuple[str, ...] = ()
        self._subscriptions: dict[_Source, Any] = {}
        self._received: set[_Source] = set()
        # The frame of each topic's newest message, and why that message was invalid.
        self._frames: dict[str, str] = {}
        self._problems: dict[str, str] = {}

    def follow(self, namespaces: Mapping[str, str], frame: str) -> None:
        """Subscribe to the topics that exist now, given the namespace of each robot."""
        if frame != self._frame:
            # Latched messages must arrive again.
            self.pause()
            self._frame = frame
        nodes = self._node.get_node_names_and_namespaces()
        self._mirrors = tuple(f'{space}/' for name, space in nodes if name == MIRROR_NODE)
        sources = list(self._robot_sources(namespaces))
        localized = {
            each.robot
            for each in self._received
            if each.kind is PoseWithCovarianceStamped and self._fits(each)
        }
        # Odometry is frequent. One message shows its frame, which is rarely that of the map.
        sources = [
            each
            for each in sources
            if each.kind is not Odometry or (each.robot not in localized and self._fits(each))
        ]
        floor = self._floor_source(namespaces)
        sources += [floor] if floor else []
        self._subscribe([each for each in sources if not each.private])
        notes = list(self._notes(sources))
        if floor is None and self._fleet.floor is None:
            topic = self._options.topic or FLOOR_TOPICS[0]
            notes.insert(0, f'No floor plan: publish {topic}, or start with --map FILE.yaml.')
        self._fleet.tell_notes(notes)

    def pause(self) -> None:
        """Remove all subscriptions."""
        self._subscribe([])
        self._frames.clear()

    def _source(self, topic: str, kind: Any, robot: str = '') -> _Source | None:
        name = f'{kind.__module__.partition(".")[0]}/msg/{kind.__name__}'
        found = self._node.get_publishers_info_by_topic(topic)
        publishers = [each for each in found if each.topic_type == name]
        if not publishers:
            return None
        latched = all(
            each.qos_profile.durability == DurabilityPolicy.TRANSIENT_LOCAL
            and each.qos_profile.reliability == ReliabilityPolicy.RELIABLE
            for each in publishers
        )
        public = self._options.public or (robot and topic.rpartition('/')[2] in PUBLIC_TOPICS)
        # Discovery may report a publisher before the name of its node.
        mirrored = topic.startswith(self._mirrors) or publishers[0].node_name == MIRROR_NODE
        return _Source(topic, kind, robot, latched, mirrored and not public)

    def _robot_sources(self, namespaces: Mapping[str, str]) -> Iterator[_Source]:
        for robot, namespace in namespaces.items():
            for name, kind in ROBOT_TOPICS.items():
                if source := self._source(f'{namespace.rstrip("/")}/{name}', kind, robot):
                    yield source

    def _floor_source(self, namespaces: Mapping[str, str]) -> _Source | None:
        """Return the first grid that is not known to be in another frame, or else the first one."""
        if self._options.floor is not None:
            return None
        own = (f'{namespace.rstrip("/")}/map' for namespace in namespaces.values())
        topics = [self._options.topic] if self._options.topic else [*FLOOR_TOPICS, *own]
        found = [source for topic in topics if (source := self._source(topic, OccupancyGrid))]
        return min(found, key=lambda each: not self._fits(each), default=None)

    def _fits(self, source: _Source) -> bool:
        return self._frames.get(source.topic, self._frame) == self._frame

    def _notes(self, sources: list[_Source]) -> Iterator[str]:
        if private := [each.topic for each in sources if each.private]:
            more = f' and {len(private) - 1} more' if len(private) > 1 else ''
            yield f'Start with --public-map to show private topics: {private[-1]}{more}.'
        for each in reversed(sources):
            if not self._fits(each):
                yield wrong_frame(each.topic, self._frames[each.topic], self._frame)
            elif each.topic in self._problems:
                yield f'{each.topic} is not shown: {self._problems[each.topic]}.'
            elif each.kind is OccupancyGrid and self._fleet.floor is None and not each.private:
                yield f'Waiting for the floor plan on {each.topic}.'

    def _subscribe(self, sources: list[_Source]) -> None:
        for source in self._subscriptions.keys() - set(sources):
            self._node.destroy_subscription(self._subscriptions.pop(source))
            if source in self._received and source.kind is PoseWithCovarianceStamped:
                self._fleet.forget_pose(source.robot)
            self._received.discard(source)
        for source in sources:
            if source not in self._subscriptions:
                qos = latched_qos(1) if source.latched else _NEWEST
                receive: Callable[[Any], None] = partial(self._receive, source)
                self._subscriptions[source] = self._node.create_subscription(
                    source.kind, source.topic, receive, qos
                )

    def _receive(self, source: _Source, message: Any) -> None:
        # The first message of a latched topic may be of any age.
        at_s = -math.inf if source.latched and source not in self._received else time.monotonic()
        self._received.add(source)
        if source.kind is Path and not message.poses:
            # An empty plan may have no frame.
            self._fleet.tell_route(source.robot, (), at_s)
            return
        self._frames[source.topic] = message.header.frame_id.lstrip('/')
        if not self._fits(source):
            if source.kind is OccupancyGrid:
                self._fleet.floor = None
        elif source.kind is OccupancyGrid:
            self._receive_grid(source.topic, message)
        elif source.kind is Path:
            points = [(each.pose.position.x, each.pose.position.y) for each in message.poses]
            self._fleet.tell_route(source.robot, points, at_s)
        else:
            pose = message.pose.pose
            place = pose.position.x, pose.position.y
            self._fleet.tell_pose(source.robot, place, _yaw(pose.orientation), at_s)

    def _receive_grid(self, topic: str, message: OccupancyGrid) -> None:
        info = message.info
        cells = np.asarray(message.data, np.int8)
        origin = (
            info.origin.position.x,
            info.origin.position.y,
            _yaw(info.origin.orientation) or 0.0,
        )
        self._problems.pop(topic, None)
        try:
            if len(cells) != info.width * info.height:
                raise ValueError(
                    f'the map has {len(cells)} cells, not {info.width} x {info.height}'
                )
            cells = cells.reshape(info.height, info.width)
            self._fleet.floor = floor_of_grid(cells, info.resolution, origin)
        except ValueError as error:
            self._fleet.floor = None
            self._problems[topic] = str(error)


def _yaw(turn: Quaternion) -> float | None:
    """Return the heading of an orientation, or None if the quaternion is zero or not finite."""
    parts = turn.x, turn.y, turn.z, turn.w
    is_valid = 0.0 < sum(part * part for part in parts) < math.inf
    return quaternion_yaw(*parts) if is_valid else None
