"""Connects the rules of swarm.yaml with the messages of velocity_gate."""

from __future__ import annotations

from collections.abc import Callable, Mapping
import copy
import time
from typing import Any

from geometry_msgs.msg import Twist
from rclpy.node import Node
from rclpy.qos import QoSProfile

from swarm_consensus.core.base.geometry.rigid import matrix_yaw
from swarm_consensus.core.base.geometry.transforms import (
    NoTransformError,
    StampAge,
    TransformBuffer,
    base_frames,
)
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.transform_topics import feed_transforms
from swarm_consensus.features.stop.node.rule_topics import subscribe_to_answers
from swarm_consensus.features.stop.protocol.rule_limit import POSE_AGE_MAX_NS, RuleLimit
from swarm_consensus.features.stop.settings import decode_rules

# Slowing, and a missing pose, are each logged at most once in this time.
LOG_S = 10.0


class RuleGuard:
    """
    The gate's part in the rules.

    :param values: the parameters of the gate.
    """

    def __init__(self, node: Node, values: Mapping[str, Any]) -> None:
        rules = decode_rules(values['rules'])
        self._node = node
        self._limit = RuleLimit(rules, values['deceleration'], values['latency'])
        self._subscriptions = [subscribe_to_answers(node, self._limit.answers)]
        self._map = values['map_frame'].lstrip('/')
        self._bases = base_frames(node.get_namespace().rpartition('/')[2], values['base_frame'])
        self._transforms = TransformBuffer()
        self._transform_problems = Problems()
        self._pose_age = StampAge()
        self._needs_pose = any(rule.zone for rule in rules)
        if self._needs_pose:
            feed_transforms(
                self._transforms,
                self._subscribe,
                self._transform_problems,
                lambda _: None,
                resolve=node.resolve_topic_name,
            )
        self._pose_problem = ''
        # The command that the base follows, and the share of it that was sent.
        self._command = Twist()
        self._share = 0.0

    def _subscribe(
        self, kind: type, topic: str, callback: Callable[[bytes], None], qos: QoSProfile
    ) -> None:
        subscription = self._node.create_subscription(kind, topic, callback, qos, raw=True)
        self._subscriptions.append(subscription)

    def destroy(self) -> None:
        """Destroy the subscriptions."""
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())

    def locate(self) -> None:
        """Read the pose; call it periodically. Without one, the last pose becomes stale."""
        if not self._needs_pose:
            return
        try:
            pose, age_ns = self._newest_pose()
        except PerceptionError as error:
            self._pose_problem = '; '.join([str(error), *self._transform_problems.reasons.values()])
            return
        is_stale = age_ns > POSE_AGE_MAX_NS
        self._pose_problem = f'its pose is {age_ns / SECOND:.1f} s old' if is_stale else ''
        self._limit.set_pose(pose, time.monotonic_ns() - age_ns)

    def _newest_pose(self) -> tuple[Pose, int]:
        """Return the pose in the map and its age; raise PerceptionError if there is none."""
        chains = map(self._transforms.path_to_root, self._bases)
        chain = next((chain for chain in chains if self._map in chain[1:]), None)
        if chain is None:
            raise NoTransformError(f'no transform from {" or ".join(self._bases)} to {self._map}')
        now_ns = self._node.get_clock().now().nanoseconds
        newest_ns = self._transforms.newest_ns(chain[: chain.index(self._map)])
        stamp_ns = now_ns if newest_ns is None else newest_ns
        transform = self._transforms.lookup(self._map, chain[0], stamp_ns)
        x_m, y_m, _ = transform.translation
        pose = float(x_m), float(y_m), matrix_yaw(transform.rotation)
        return pose, self._pose_age.age_ns(now_ns, stamp_ns)

    def fault(self) -> str:
        """Return why a rule holds the robot, or ''."""
        return self._limit.fault(time.monotonic_ns())

    def limit(self, twist: Twist) -> None:
        """Reduce a command in place."""
        self._command = copy.deepcopy(twist)
        self._share = self._limit.share(
            (twist.linear.x, twist.linear.y, twist.angular.z), time.monotonic_ns()
        )
        if not self._limit.slowing:
            return
        for vector in (twist.linear, twist.angular):
            vector.x *= self._share
            vector.y *= self._share
            vector.z *= self._share
        logger = self._node.get_logger()
        if self._share:
            logger.info(f'slowing the robot: {self._limit.slowing}', throttle_duration_sec=LOG_S)
        if self._pose_problem:
            logger.warning(
                f'the robot counts as near every zone: {self._pose_problem}',
                throttle_duration_sec=LOG_S,
            )

    def on_halt(self) -> None:
        """Forget the last command, because the base has been sent a zero."""
        self._share = 0.0

    def recheck(self) -> Twist | None:
        """Return a lower velocity if the last one is now too fast; a controller may be slow."""
        before = self._share
        if not before:
            return None
        twist = self._command
        self.limit(twist)
        if self._share < before:
            return twist
        self._share = before
        return None
