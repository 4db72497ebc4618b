"""
Topics between consensus_node and its robot's inference nodes: `belief` carries beliefs,
`inference_status` explains missing ones, and `flow` returns the rate limit.

On the shared link, the runtime thread reads the beliefs itself, which saves waking the executor.
"""

from __future__ import annotations

from typing import ClassVar

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup

from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros import convert
from swarm_consensus.core.ros.inference_status import update_from_message
from swarm_consensus.core.ros.managed import Polled
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.serialized import belief_from_serialized
from swarm_consensus.core.runtime_types.events import FlowNotification
from swarm_consensus.core.subjects.messages import BeliefsRefused
from swarm_consensus.msg import Belief, FlowControl

# Beliefs are dropped when this many inputs are queued for the runtime.
INPUTS_WAITING_MAX = 1_000
# Larger, so that beliefs which DDS drops during a long step are always reported as well.
BELIEFS_DEPTH = INPUTS_WAITING_MAX + 1
STATUS_DEPTH = 10


class BeliefTopics(NodePart):
    """Node part that receives the beliefs of this robot's inference nodes."""

    outputs: ClassVar[tuple[type, ...]] = (FlowNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._name_conflicts = context.name_conflicts
        self._on_model = context.on_model
        # The runtime thread waits in this graph only on the shared link.
        frame_topics = None if context.link is None else context.link.topics
        self._refused = 0
        self._flow = self._advertise(FlowControl, 'flow', latched_qos(1))
        one_by_one = MutuallyExclusiveCallbackGroup()
        self._beliefs = self._subscribe(
            Belief,
            'belief',
            self._on_belief,
            reliable_qos(BELIEFS_DEPTH),
            callback_group=Polled() if frame_topics else one_by_one,
            raw=True,
        )
        if frame_topics:
            frame_topics.watch(self._beliefs, self._on_polled_belief)
        self._subscribe(
            DiagnosticStatus,
            'inference_status',
            self._on_inference_status,
            reliable_qos(STATUS_DEPTH),
            callback_group=one_by_one,
        )

    def deliver(self, output: FlowNotification) -> None:
        """Publish the belief rate limit."""
        stamp = self._node.get_clock().now().to_msg()
        self._flow.publish(convert.flow_to_message(output, self._robot, stamp))

    def _on_polled_belief(self, data: bytes) -> None:
        """Accept a belief in the runtime thread; only the executor can examine a name conflict."""
        if self._name_conflicts.can_skip_check():
            self._on_belief(data)
        elif not self._name_conflicts.is_muted and self._node.executor is not None:
            self._node.executor.create_task(self._beliefs.callback, data)

    def _on_belief(self, data: bytes) -> None:
        driver = self._driver
        if driver is None:
            return
        if driver.waiting >= INPUTS_WAITING_MAX:
            # Drop it: a later belief is more useful than a long backlog.
            self._refused += 1
            return
        if self._refused:
            driver.put(BeliefsRefused(self._refused))
            self._refused = 0
        driver.put(belief_from_serialized(data, self._node.get_clock().now().nanoseconds))

    def _on_inference_status(self, status: DiagnosticStatus) -> None:
        self._on_model(status.name)
        if self._driver is not None:
            self._driver.put(update_from_message(status))
