"""Robot localization from /tf and /tf_static."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
import math
from typing import Any

from geometry_msgs.msg import PoseStamped, Quaternion
from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.qos import QoSProfile

from swarm_consensus.core.base.geometry.rigid import Transform, matrix_yaw
from swarm_consensus.core.base.geometry.transforms import (
    NoTransformError,
    StampAge,
    TransformBuffer,
    base_frames,
)
from swarm_consensus.core.base.geometry.types import Pose, Vector
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockArea, DockOdometry
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation

# The allocation of tasks rejects a worker at a larger coordinate.
POSITION_MAX_M = 1e9
# At a dock, the odometry continues an older pose than this, before the gate finds it stale.
LAG_NS = 3 * SECOND // 10


class RobotLocator:
    """
    Tracker of one robot's pose.

    :param values: the node's parameters `robot`, `map_frame`, `base_frame` and
        `localization_timeout`.
    :param docks: where the odometry may continue the pose without the localization.
    :ivar age_ns: age of the pose that `find` has returned last.
    :ivar by_odometry: whether the localization had timed out for that pose.
    """

    def __init__(
        self,
        node: Node,
        group: CallbackGroup,
        values: Mapping[str, Any],
        docks: Sequence[DockArea] = (),
    ) -> None:
        self.age_ns = 0
        self.by_odometry = False
        self.odometry = DockOdometry(docks)
        self._node = node
        self._map = values['map_frame'].lstrip('/')
        robot = values['robot'] or node.get_namespace().rpartition('/')[2]
        self._bases = base_frames(robot, values['base_frame'])
        self._timeout_ns = round(values['localization_timeout'] * SECOND)
        self._pose_age = StampAge()
        self._odometry_age = StampAge()
        self._problems = Problems()
        self._buffer = TransformBuffer()
        self._subscriptions: list[Any] = []

        def subscribe(
            kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
        ) -> None:
            self._subscriptions.append(
                node.create_subscription(kind, topic, callback, qos, callback_group=group, raw=True)
            )

        feed_transforms(
            self._buffer, subscribe, self._problems, lambda _: None, resolve=node.resolve_topic_name
        )

    def find(self) -> RobotLocation | str:
        """Return the robot's pose, or the reason why it is unknown."""
        self.by_odometry = False
        chains = [self._buffer.path_to_root(base) for base in self._bases]
        chain = next((chain for chain in chains if self._map in chain), None)
        now_ns = self._node.get_clock().now().nanoseconds
        if chain is None:
            frames = max(chains, key=len)
            missing = '; '.join([self._missing(chains), *self._problems.reasons.values()])
            located: RobotLocation | str = missing
        else:
            frames = chain[: chain.index(self._map)]
            located = self._localized(now_ns, frames)
        if not isinstance(located, str):
            self.odometry.localized(located)
        elif self.odometry.is_presumed:
            # AMCL stamps its transform ahead, so even its first one gives no pose at once.
            return self._continued(now_ns, frames, None) or located
        if chain is not None and self.age_ns > LAG_NS and self.odometry.at_dock:
            return self._continued(now_ns, frames, self._buffer.newest_ns(frames)) or located
        return located

    def _localized(self, now_ns: int, frames: list[str]) -> RobotLocation | str:
        """Return the pose at the newest time that all transforms from the base to the map have."""
        newest_ns = self._buffer.newest_ns(frames)
        stamp_ns = now_ns if newest_ns is None else newest_ns
        if newest_ns == 0:
            return f'a transform from {frames[0]} to {self._map} has no stamp'
        self.age_ns = self._pose_age.age_ns(now_ns, stamp_ns)
        if self.age_ns > self._timeout_ns:
            age_s = self.age_ns / SECOND
            return f'the newest transform from {frames[0]} to {self._map} is {age_s:.1f} s old'
        try:
            x_m, y_m, yaw = self._pose(self._map, frames[0], stamp_ns)
            smooth = self._pose(frames[-1], frames[0], stamp_ns)
        except PerceptionError as error:
            return str(error)
        if max(abs(x_m), abs(y_m)) > POSITION_MAX_M:
            return f'the position {x_m:g}, {y_m:g} in {self._map} is beyond {POSITION_MAX_M:g} m'
        if not any(smooth) or self._buffer.newest_ns(frames[:-1]) is None:
            # Ignore odometry that is missing, static or left at the identity.
            smooth = x_m, y_m, yaw
        return RobotLocation(newest_ns, x_m, y_m, yaw, smooth)

    def _continued(
        self, now_ns: int, frames: list[str], localized_ns: int | None
    ) -> RobotLocation | str | None:
        """Return the pose at the time of the newest odometry, or None if it cannot be continued."""
        stamp_ns = self._buffer.newest_ns(frames[:-1])
        if not stamp_ns:
            return None
        age_ns = self._odometry_age.age_ns(now_ns, stamp_ns)
        if age_ns > self._timeout_ns:
            self.odometry.interrupt()
            return None
        if stamp_ns == localized_ns:
            # The odometry is late, not the localization.
            return None
        try:
            odometry = self._pose(frames[-1], frames[0], stamp_ns)
        except PerceptionError as error:
            self.odometry.interrupt()
            return str(error)
        # Odometry that is left at the identity does not show rest, but it begins there at a boot.
        is_usable = any(odometry) or self.odometry.is_presumed
        located = self.odometry.advance(stamp_ns, odometry) if is_usable else None
        if located is not None:
            self.by_odometry = located.presumed or self.age_ns > self._timeout_ns
            self.age_ns = age_ns
        return located

    def on_map(self, goal: PoseStamped) -> Pose:
        """Return x, y and yaw of a pose, by the newest transform; raise PerceptionError if none."""
        frame = goal.header.frame_id.lstrip('/')
        at = goal.pose.position
        q = goal.pose.orientation
        if not frame or not math.isfinite(at.x + at.y + at.z + q.x + q.y + q.z + q.w):
            raise NoTransformError('the goal needs a frame_id and finite numbers')
        transform = self.to_map(frame)
        x_m, y_m, _ = transform.rotation @ (at.x, at.y, at.z) + transform.translation
        dx, dy, _ = transform.rotation @ _forward(q)
        if not math.isfinite(dx + dy):
            raise NoTransformError('the orientation of the goal is invalid')
        return float(x_m), float(y_m), math.atan2(dy, dx)

    def to_map(self, frame: str, stamp_ns: int = 0) -> Transform:
        """
        Return the transform from a frame to the map; raise PerceptionError if there is none.

        :param stamp_ns: its time. 0, or a time after the newest transform, gives the newest.
        """
        frame = frame.lstrip('/')
        # The transforms above the common ancestor of the two frames do not matter.
        frames = set(self._buffer.path_to_root(frame)) ^ set(self._buffer.path_to_root(self._map))
        newest_ns = self._buffer.newest_ns(frames) or 0
        return self._buffer.lookup(self._map, frame, min(stamp_ns or newest_ns, newest_ns))

    def _pose(self, target: str, source: str, stamp_ns: int) -> Pose:
        transform = self._buffer.lookup(target, source, stamp_ns)
        x_m, y_m, _ = transform.translation
        yaw = matrix_yaw(transform.rotation)
        return float(x_m), float(y_m), yaw

    def _missing(self, chains: list[list[str]]) -> str:
        known = next((chain for chain in chains if len(chain) > 1), None)
        if known is None:
            hint = self._buffer.nearest_frames(self._bases[-1])
            return f'nobody publishes where one of the frames {", ".join(self._bases)} is{hint}'
        return (
            f'nobody publishes where {known[-1]} is in {self._map}: does a localization run, and '
            'has it an initial pose?'
        )

    def destroy(self) -> None:
        """Destroy the subscriptions."""
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())


def _forward(q: Quaternion) -> Vector:
    """Return the direction of the x axis after a rotation. The quaternion may have any length."""
    x = q.w * q.w + q.x * q.x - q.y * q.y - q.z * q.z
    y = 2 * (q.w * q.z + q.x * q.y)
    z = 2 * (q.x * q.z - q.w * q.y)
    return x, y, z
