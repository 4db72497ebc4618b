"""
Latency from a detection at one robot to the new object in all maps, over DDS.

The camera runs at 10 Hz, and objects are added one at a time up to fifty. A robot confirms an
object after several images (`tracks_existence_min`), so latency is measured from both the first and
the confirming image, excluding inference. In a second run, the first image confirms the object.
"""

from __future__ import annotations

from functools import partial
import time
from typing import Any

import numpy as np

from bench.rows import percentile, row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.core.ros.cdr import ORDERS, CdrReader
from swarm_consensus.core.ros.participant import destroy_last_node
from swarm_consensus.inference.node.detection_messages import Things, things_to_serialized

ROBOTS, OBJECTS = 5, 50
# The period is not a multiple of any robot timer period, so that all phases occur.
PERIOD_S = 0.103
PICTURES_BETWEEN = 3
DEVIATION_M = 0.03
READY_S = 120.0
GOALS_MS = {50: 60.0, 99: 150.0}


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    first, confirming = _times({})
    believed, _ = _times({'tracks_existence_min': '0.5'})
    name = f'to the object on all {ROBOTS} robots'
    return [
        row(f'{picture} {name}, p{share}', percentile(times, share), 'ms', goal=goal)
        for picture, times in (
            ('confirming picture', confirming),
            ('first picture', first),
            ('first picture, believed at once,', believed),
        )
        for share, goal in GOALS_MS.items()
    ]


def _times(parameters: dict[str, str]) -> tuple[list[float], list[float]]:
    """Return each object's latency in ms from the first and from the confirming image."""
    with loopback(robots=ROBOTS), Robots(ROBOTS, {'objects': 'true', **parameters}) as swarm:
        camera = Camera(swarm.names)
        try:
            # Drop the first measurement, which includes robot startup.
            times = [camera.measure(count) for count in range(1, OBJECTS + 1)][1:]
        finally:
            camera.close()
    first, confirming = (1e3 * np.array(times)).T.tolist()
    return first, confirming


def _stamp_and_count(data: bytes) -> tuple[float, int]:
    """Return the stamp in seconds and the detection count of a Detection3DArray."""
    reader = CdrReader(data, ORDERS[data[:2]])
    stamp_ns = reader.stamp_ns()
    reader.text()
    return stamp_ns / 1e9, reader.length()


class Camera:
    """Publishes detections at the first robot and subscribes to all robots' maps."""

    def __init__(self, names: list[str]) -> None:
        from geometry_msgs.msg import TransformStamped
        from rclpy.node import Node
        from tf2_msgs.msg import TFMessage
        from vision_msgs.msg import Detection3DArray

        from swarm_consensus.core.ros.context import make_context, make_executor

        self._context = make_context()
        self._node = node = Node('camera', context=self._context, enable_rosout=False)
        self._executor = make_executor(self._context)
        self._executor.add_node(node)
        self._pose = TransformStamped(child_frame_id=f'{names[0]}/base_link')
        self._pose.header.frame_id = 'map'
        self._transforms = TFMessage(transforms=[self._pose])
        self._tf = node.create_publisher(TFMessage, '/tf', 10)
        self._detections = node.create_publisher(Detection3DArray, f'/{names[0]}/detections_3d', 10)
        # Time at which each robot first reached each object count.
        self._known: dict[int, dict[str, float]] = {}
        for name in names:
            on_map = partial(self._on_map, name)
            node.create_subscription(Detection3DArray, f'/{name}/objects', on_map, 10, raw=True)
        # Stamp of the image that first produced each track count.
        self._confirmed: dict[int, float] = {}
        tracks = f'/{names[0]}/tracks'
        node.create_subscription(Detection3DArray, tracks, self._on_tracks, 10, raw=True)

    def _on_tracks(self, data: bytes) -> None:
        stamp, count = _stamp_and_count(data)
        self._confirmed.setdefault(count, stamp)

    def _on_map(self, robot: str, data: bytes) -> None:
        self._known.setdefault(_stamp_and_count(data)[1], {}).setdefault(robot, time.time())

    def measure(self, count: int) -> tuple[float, float]:
        """Show `count` objects; return seconds from the first and from the confirming image."""
        begun = time.time()
        while len(self._known.get(count, ())) < ROBOTS:
            if time.time() - begun > READY_S:
                raise RuntimeError(f'not all robots have {count} objects after {READY_S:g} s')
            self._picture(count)
        for _ in range(PICTURES_BETWEEN):
            self._picture(count)
        done = max(self._known[count].values())
        return done - begun, done - self._confirmed[count]

    def _picture(self, count: int) -> None:
        """Publish the detections of one image, and spin until the next is due."""
        due = time.monotonic() + PERIOD_S
        now = self._node.get_clock().now()
        self._pose.header.stamp = now.to_msg()
        self._tf.publish(self._transforms)
        things = Things(
            self._pose.child_frame_id,
            now.nanoseconds,
            [''] * count,
            np.array([(2.0 + each // 7, each % 7 - 3.0, 0.5) for each in range(count)]),
            np.tile(np.eye(3) * DEVIATION_M**2, (count, 1, 1)),
            [{'cup': 0.9}] * count,
            np.full((count, 3), 0.1),
        )
        self._detections.publish(things_to_serialized(things))
        while (left := due - time.monotonic()) > 0.0:
            self._executor.spin_once(timeout_sec=left)

    def close(self) -> None:
        """Shut down the node and its context."""
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()
