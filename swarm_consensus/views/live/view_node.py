"""
view_node: publishes the state of a swarm as markers for RViz and Foxglove.

Like `swarm top`, it is a passive observer: it discovers robots by their topic types and queries one
of them for tasks. It does so only while it is active.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
import sys
import time
from typing import Any

from builtin_interfaces.msg import Time
from geometry_msgs.msg import Point, Vector3
from nav_msgs.msg import OccupancyGrid
from rclpy.clock import Clock, ClockType
from rclpy.duration import Duration
from rclpy.exceptions import InvalidTopicNameException
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions
from rclpy.validate_topic_name import validate_topic_name
from std_msgs.msg import ColorRGBA
from visualization_msgs.msg import Marker as MarkerMessage
from visualization_msgs.msg import MarkerArray

from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.views.live.swarm_observer import SwarmObserver
from swarm_consensus.views.marker_values import Marker, Shape
from swarm_consensus.views.markers import markers
from swarm_consensus.views.settings import MARKERS_TOPIC, SITE_TOPIC, VIEW_PARAMETERS

_TYPES = {
    Shape.CUBE: MarkerMessage.CUBE,
    Shape.CYLINDER: MarkerMessage.CYLINDER,
    Shape.LINES: MarkerMessage.LINE_LIST,
    Shape.STRIP: MarkerMessage.LINE_STRIP,
    Shape.TEXT: MarkerMessage.TEXT_VIEW_FACING,
}

# Maximum wait in seconds at shutdown for viewers to receive the empty marker array.
LEAVE_S = 1.0


def marker_array(markers: Iterable[Marker], frame_id: str, stamp: Time) -> MarkerArray:
    """
    Return a complete marker array that starts by deleting all previous markers.

    A subscriber therefore needs only the newest message and shows no stale markers.
    """
    wipe = MarkerMessage(action=MarkerMessage.DELETEALL)
    array = MarkerArray(markers=[wipe])
    counts: Counter[str] = Counter()
    for marker in markers:
        # RViz identifies markers by namespace and ID.
        array.markers.append(_message(marker, counts[marker.layer]))
        counts[marker.layer] += 1
    for message in array.markers:
        message.header.frame_id = frame_id
        message.header.stamp = stamp
    return array


def _message(marker: Marker, number: int) -> MarkerMessage:
    message = MarkerMessage(
        ns=marker.layer,
        id=number,
        type=_TYPES[marker.shape],
        action=MarkerMessage.ADD,
        text=marker.text,
    )
    x, y, z = marker.at
    message.pose.position = Point(x=x, y=y, z=z)
    message.pose.orientation.w = 1.0
    wide, deep, high = marker.size_m
    message.scale = Vector3(x=wide, y=deep, z=high)
    color = marker.color
    message.color = ColorRGBA(r=color.red, g=color.green, b=color.blue, a=color.alpha)
    message.points = [Point(x=x, y=y, z=z) for x, y, z in marker.points]
    return message


def map_message(path: Path, frame_id: str) -> OccupancyGrid:
    """Return the content of a map file; raise ValueError if it is unusable."""
    # Imported late, because it needs numpy and Pillow.
    from swarm_consensus.features.fleet.site.graph.map_file import read_map_cells

    cells, resolution, (x, y, _), _ = read_map_cells(path)
    message = OccupancyGrid(data=array('b', cells.tobytes()))
    message.header.frame_id = frame_id
    info = message.info
    info.resolution = resolution
    info.height, info.width = cells.shape
    info.origin.position = Point(x=x, y=y)
    return message


class ViewNode(ManagedNode):
    """
    The lifecycle node; see docs/interfaces.md (topics) and docs/parameters.md.

    :param arguments: passed to rclpy's node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__('view_node', **arguments)
        self._publisher: Any = None
        self._floor: Any = None
        self._timer: Any = None
        self._observer: SwarmObserver | None = None
        self._settings = NodeParameters(self, frozen=lambda: self._publisher is not None)
        values = self._settings.declare(VIEW_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        if not values['frame_id']:
            raise StartError('frame_id is empty: set it to the frame of the tasks, such as map')
        odom = values['odom']
        if odom:
            if odom.startswith(('/', '~')):
                raise StartError(
                    f"odom is '{odom}': give a name relative to the namespace of each robot"
                )
            try:
                validate_topic_name(odom)
            except InvalidTopicNameException as error:
                raise StartError(f"odom is '{odom}': {error}") from None
        # Each message is complete, so late subscribers need only the latest one.
        newest = QoSProfile(
            depth=1,
            reliability=ReliabilityPolicy.RELIABLE,
            durability=DurabilityPolicy.TRANSIENT_LOCAL,
        )
        if values['site_map']:
            try:
                grid = map_message(Path(values['site_map']), values['frame_id'])
            except ValueError as error:
                raise StartError(f'site_map: {error}') from None
            self._floor = self.create_publisher(OccupancyGrid, SITE_TOPIC, newest)
            self._floor.publish(grid)
        self._publisher = self.create_lifecycle_publisher(
            MarkerArray,
            MARKERS_TOPIC,
            newest,
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )
        # Use the steady clock so that markers are published while a simulation is paused.
        self._timer = self.create_timer(
            values['period'], self._publish, clock=Clock(clock_type=ClockType.STEADY_TIME)
        )
        self._timer.cancel()

    def activate(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        self._observer = SwarmObserver(
            self, values['swarm'], odom=values['odom'], frame_id=values['frame_id']
        )
        self._timer.reset()

    def leave(self) -> Callable[[], bool]:
        if self._observer is None:
            return lambda: True
        self._fall_silent()
        until = time.monotonic() + LEAVE_S

        def gone() -> bool:
            # Exiting immediately would lose the message that was just published.
            at_once = Duration(nanoseconds=0)
            return bool(self._publisher.wait_for_all_acked(at_once)) or time.monotonic() > until

        return gone

    def deactivate(self) -> None:
        if self._observer is not None:
            self._fall_silent()

    def _fall_silent(self) -> None:
        assert self._observer is not None
        self._timer.cancel()
        self._observer.close()
        self._observer = None
        # Clear the markers, since they are no longer updated.
        self._draw(())

    def release(self) -> None:
        if self._floor is not None:
            self.destroy_publisher(self._floor)
            self._floor = None
        if self._timer is not None:
            self.destroy_timer(self._timer)
            self._timer = None
        if self._publisher is not None:
            self.destroy_lifecycle_publisher(self._publisher)
            self._publisher = None

    def _publish(self) -> None:
        if self._observer is None:
            return
        size = self._settings.values['size']
        assert isinstance(size, float)
        observer = self._observer
        frame_id = str(self._settings.values['frame_id'])
        self._draw(markers(observer.look(), observer.places(), size, observer.moved(), frame_id))

    def _draw(self, drawn: Sequence[Marker]) -> None:
        frame_id = str(self._settings.values['frame_id'])
        stamp = self.get_clock().now().to_msg()
        self._publisher.publish(marker_array(drawn, frame_id, stamp))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run view_node; returns the exit code."""
    return node_main(ViewNode, 'view_node', __doc__, VIEW_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
