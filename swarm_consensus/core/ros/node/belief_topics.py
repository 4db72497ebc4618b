"""
Topics between consensus_node and its robot's inference nodes: `belief` and `measurement` carry
evidence, `inference_status` explains why it is missing, and `flow` returns the rate limit.

On the shared link, the runtime thread reads the evidence itself, which saves waking the executor.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from typing import ClassVar

from diagnostic_msgs.msg import DiagnosticStatus
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.subscription import Subscription

from swarm_consensus.core.base.geometry.transforms import StampAge
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    BeliefsRefused,
    BeliefUnreadable,
)
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.loop.values.events import FlowNotification
from swarm_consensus.core.ros import convert
from swarm_consensus.core.ros.inference_status import update_from_message
from swarm_consensus.core.ros.managed import Polled
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.serialized import (
    belief_from_serialized,
    measurement_from_serialized,
    zone_view_from_serialized,
)
from swarm_consensus.msg import Belief, FlowControl, Measurement, ZoneView

# Beliefs are dropped when this many inputs are queued for the runtime.
INPUTS_WAITING_MAX = 1_000
# Larger, so that beliefs which DDS drops during a long step are always reported as well.
BELIEFS_DEPTH = INPUTS_WAITING_MAX + 1
STATUS_DEPTH = 10
FUTURE_STAMPS_MAX = 256

# Takes a serialized message and the current ROS time.
_Parse = Callable[[bytes, int], BeliefSeen | BeliefUnreadable]


class BeliefTopics(NodePart):
    """Node part that receives the beliefs and measurements of this robot's nodes."""

    outputs: ClassVar[tuple[type, ...]] = (FlowNotification,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._name_conflicts = context.name_conflicts
        # The runtime thread waits in this graph only on the shared link.
        self._frame_topics = None if context.link is None else context.link.topics
        self._refused = 0
        # By subject, from the least to the most recently seen.
        self._future_stamps: OrderedDict[str, StampAge] = OrderedDict()
        self._flow = self._advertise(FlowControl, 'flow', latched_qos(1))
        self._one_by_one = MutuallyExclusiveCallbackGroup()
        self._subscribe_to_evidence(Belief, 'belief', belief_from_serialized)
        # Every endpoint adds discovery traffic for all robots on the shared link.
        if any(policy.numbers for policy in context.config.policies):
            parse = partial(measurement_from_serialized, policies=Policies(context.config.policies))
            self._subscribe_to_evidence(Measurement, 'measurement', parse)
        if any(policy.zone for policy in context.config.policies):
            self._subscribe_to_evidence(ZoneView, 'zone_view', zone_view_from_serialized)
        self._subscribe(
            DiagnosticStatus,
            'inference_status',
            self._on_inference_status,
            reliable_qos(STATUS_DEPTH),
            callback_group=self._one_by_one,
        )

    def _subscribe_to_evidence(self, kind: type, topic: str, parse: _Parse) -> None:
        def receive(data: bytes) -> None:
            self._on_belief(parse, data)

        subscription = self._subscribe(
            kind,
            topic,
            receive,
            reliable_qos(BELIEFS_DEPTH),
            callback_group=Polled() if self._frame_topics else self._one_by_one,
            raw=True,
        )
        if self._frame_topics:
            self._frame_topics.watch(
                subscription, partial(self._on_polled_belief, parse, subscription)
            )

    def deliver(self, output: FlowNotification) -> None:
        """Publish the belief rate limit."""
        stamp = self._node.get_clock().now().to_msg()
        self._flow.publish(convert.flow_to_message(output, self._robot, stamp))

    def _on_polled_belief(self, parse: _Parse, subscription: Subscription, data: bytes) -> None:
        """Accept a belief in the runtime thread; only the executor can examine a name conflict."""
        if self._name_conflicts.can_skip_check():
            self._on_belief(parse, data)
        elif not self._name_conflicts.is_muted and self._node.executor is not None:
            self._node.executor.create_task(subscription.callback, data)

    def _on_belief(self, parse: _Parse, data: bytes) -> None:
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
        now_ns = self._node.get_clock().now().nanoseconds
        belief = parse(data, now_ns)
        if isinstance(belief, BeliefSeen) and belief.age_ns < 0:
            belief = self._aged_by_arrival(belief, now_ns)
        driver.put(belief)

    def _aged_by_arrival(self, belief: BeliefSeen, now_ns: int) -> BeliefSeen:
        """Count the age of a stamp from the future from when it was first seen."""
        stamps = self._future_stamps.pop(belief.subject, None) or StampAge()
        self._future_stamps[belief.subject] = stamps
        if len(self._future_stamps) > FUTURE_STAMPS_MAX:
            self._future_stamps.popitem(last=False)
        return replace(belief, age_ns=stamps.age_ns(now_ns, now_ns - belief.age_ns))

    def _on_inference_status(self, status: DiagnosticStatus) -> None:
        if self._driver is not None:
            self._driver.put(update_from_message(status))
