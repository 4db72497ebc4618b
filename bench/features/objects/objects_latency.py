"""
Latency from a detection at one robot to the new object in all maps, over DDS.

The camera runs at 10 Hz, and an object is added every one to three images, up to fifty. A robot
confirms an object after several images (`tracks_existence_min`), so latency is measured from both
the first and the confirming image, excluding inference. A round has several swarms, because
one swarm has too few objects for a p99.
"""

from __future__ import annotations

from functools import partial
from random import Random
import time
from typing import Any

import numpy as np

from bench.rows import median_rows, percentile, row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.core.ros.cdr import ORDERS, CdrReader
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.inference.node.detection_messages import DetectedObjects, objects_to_serialized

ROBOTS, OBJECTS = 5, 50
SWARMS_PER_ROUND = 3
# The period is not a multiple of any robot timer period, so that all phases occur.
PERIOD_S = 0.103
IMAGES_BETWEEN_MAX = 3
DEVIATION_M = 0.03
READY_S = 120.0
P50_GOAL_MS, P99_GOAL_MS = 60.0, 150.0


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return median_rows(_round, rounds)


def _round(seed: int) -> list[dict[str, Any]]:
    random = Random(seed)
    times = [each for _ in range(SWARMS_PER_ROUND) for each in _latencies(random)]
    first, confirming = (1e3 * np.array(times)).T.tolist()
    name = f'image to the object on all {ROBOTS} robots'
    return [
        row(f'confirming {name}, p50', percentile(confirming, 50), 'ms', goal=P50_GOAL_MS),
        row(f'confirming {name}, p99', percentile(confirming, 99), 'ms', goal=P99_GOAL_MS),
        row(f'confirming {name}, maximum', max(confirming), 'ms'),
        row(f'first {name}, p50', percentile(first, 50), 'ms'),
    ]


def _latencies(random: Random) -> list[tuple[float, float]]:
    """Return each object's latency in seconds from the first and from the confirming image."""
    with loopback(robots=ROBOTS), Robots(ROBOTS, {'objects': 'true'}) as swarm:
        camera = Camera(swarm.names)
        try:
            # The first object is not measured, because its latency includes robot startup.
            camera.show_until_known(1)
            for count in range(2, OBJECTS + 1):
                for _ in range(random.randint(1, IMAGES_BETWEEN_MAX)):
                    camera.show(count)
            camera.show_until_known(OBJECTS)
        finally:
            camera.close()
    return [camera.latencies(count) for count in range(2, OBJECTS + 1)]


def _stamp_and_count(data: bytes) -> tuple[float, int]:
    """Return the stamp in seconds and the detection count of a Detection3DArray."""
    reader = CdrReader(data, ORDERS[data[:2]])
    stamp_ns = reader.stamp_ns()
    reader.text()
    return stamp_ns / 1e9, reader.length()


def _extend(times: list[float], count: int, time_s: float) -> None:
    """Record a time for each of `count` objects that has none yet."""
    times += [time_s] * (count - len(times))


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
        # Time at which each robot's map first had 1, 2, ... objects.
        self._known: dict[str, list[float]] = {name: [] for name in names}
        for name in names:
            on_map = partial(self._on_map, name)
            node.create_subscription(Detection3DArray, f'/{name}/objects', on_map, 10, raw=True)
        # Stamps of the images that first showed, and that confirmed, 1, 2, ... objects.
        self._shown: list[float] = []
        self._confirmed: list[float] = []
        tracks = f'/{names[0]}/tracks'
        node.create_subscription(Detection3DArray, tracks, self._on_tracks, 10, raw=True)

    def _on_tracks(self, data: bytes) -> None:
        stamp, count = _stamp_and_count(data)
        _extend(self._confirmed, count, stamp)

    def _on_map(self, robot: str, data: bytes) -> None:
        _extend(self._known[robot], _stamp_and_count(data)[1], time.time())

    def latencies(self, count: int) -> tuple[float, float]:
        """Return the seconds from an object's first and confirming image to the last map."""
        done = max(times[count - 1] for times in self._known.values())
        return done - self._shown[count - 1], done - self._confirmed[count - 1]

    def show_until_known(self, count: int) -> None:
        """Show `count` objects until they are in all maps."""
        begun = time.monotonic()
        while min(map(len, (self._confirmed, *self._known.values()))) < count:
            if time.monotonic() - begun > READY_S:
                raise RuntimeError(f'not all robots have {count} objects after {READY_S:g} s')
            self.show(count)

    def show(self, count: int) -> None:
        """Publish the detections of one image, and spin until the next is due."""
        due = time.monotonic() + PERIOD_S
        now = self._node.get_clock().now()
        _extend(self._shown, count, now.nanoseconds / 1e9)
        self._pose.header.stamp = now.to_msg()
        self._tf.publish(self._transforms)
        things = DetectedObjects(
            self._pose.child_frame_id,
            now.nanoseconds,
            [''] * count,
            np.array([(2.0 + each // 7, each % 7 - 3.0, 0.5) for each in range(count)]),
            np.tile(np.eye(3) * DEVIATION_M**2, (count, 1, 1)),
            [{'cup': 0.9}] * count,
            np.full((count, 3), 0.1),
        )
        self._detections.publish(objects_to_serialized(things))
        while (left := due - time.monotonic()) > 0.0:
            self._executor.spin_once(timeout_sec=left)

    def close(self) -> None:
        """Shut down the node and its context."""
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()
