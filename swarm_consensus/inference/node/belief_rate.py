"""
Rate limit of an inference_node: its `rate_max` parameter and, for beliefs, the limit that the
robot's consensus_node publishes on `flow`.
"""

from __future__ import annotations

from collections.abc import Callable
import math
import time

from rclpy.callback_groups import CallbackGroup
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.msg import FlowControl

# If consensus_node is silent for this long, only the parameter applies.
FLOW_TIMEOUT_S = 5.0


class BeliefRate:
    """
    The effective rate limit and the `flow` subscription of a configured node.

    :param robot: name of this robot; messages for other robots are ignored.
    :param limit: callback that receives the limit in Hz when it may have changed; 0.0 means no
        limit.
    :param beliefs: whether the node produces beliefs, its only output that reaches other robots.
    :ivar flow_hz: limit set by consensus_node; 0.0 if there is none.
    """

    def __init__(
        self,
        node: ManagedNode,
        group: CallbackGroup,
        robot: str,
        limit: Callable[[float], None],
        *,
        beliefs: bool = True,
    ) -> None:
        self._node = node
        self._robot = robot
        self._limit = limit
        self._beliefs = beliefs
        self._rate_max_hz = 0.0
        self.flow_hz = 0.0
        self._flow_received_at = 0.0
        self._subscription = node.create_subscription(
            FlowControl,
            'flow',
            self._on_flow,
            QoSProfile(
                depth=1,
                reliability=ReliabilityPolicy.RELIABLE,
                durability=DurabilityPolicy.TRANSIENT_LOCAL,
            ),
            callback_group=group,
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def destroy(self) -> None:
        """Destroy the subscription."""
        self._node.destroy_subscription(self._subscription)

    @property
    def has_consensus_node(self) -> bool:
        """Return whether a consensus_node publishes on `flow`."""
        return bool(self._node.count_publishers(self._subscription.topic_name))

    def set_rate_max(self, rate_max_hz: float) -> None:
        """Apply the `rate_max` parameter."""
        self._rate_max_hz = rate_max_hz
        self._apply_limit()

    def expire_flow_limit(self) -> None:
        """Drop the limit of a silent consensus_node; call this periodically."""
        if self.flow_hz and time.monotonic() - self._flow_received_at > FLOW_TIMEOUT_S:
            self.flow_hz = 0.0
            self._apply_limit()

    def _on_flow(self, flow: FlowControl) -> None:
        if not self._beliefs or flow.robot != self._robot:
            return
        if not 0.0 <= flow.belief_rate_max < math.inf:
            return
        self.flow_hz = flow.belief_rate_max
        self._flow_received_at = time.monotonic()
        self._apply_limit()

    def _apply_limit(self) -> None:
        limits = [limit for limit in (self._rate_max_hz, self.flow_hz) if limit]
        self._limit(min(limits, default=0.0))
