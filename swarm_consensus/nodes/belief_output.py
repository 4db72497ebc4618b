"""Beliefs: what inference_node makes of the answers of a classifier."""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Mapping
from typing import Any

from rclpy.qos import HistoryPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.inference.likelihood import LikelihoodRule
from swarm_consensus.inference.spec import Spec
from swarm_consensus.msg import Belief
from swarm_consensus.nodes.inference_output import Arrival, Loaded
from swarm_consensus.nodes.managed import ManagedNode
from swarm_consensus.transport.hashes import labels_hash

# One picture may show many objects at once.
DEPTH = 100


class BeliefOutput:
    """
    Publishes `belief`; see `InferenceOutput`.

    :param numbers: of the beliefs, which count on when the node is configured again.
    """

    unit = 'beliefs'

    def __init__(self, node: ManagedNode, robot: str, spec: Spec, numbers: Iterator[int]) -> None:
        self._node = node
        self._numbers = numbers
        self._rule = LikelihoodRule(spec.output_kind, prior=spec.prior)
        self._labels = list(spec.labels)
        self._belief = Belief(robot=robot, labels_hash=labels_hash(spec.labels))
        self._publisher = node.create_lifecycle_publisher(
            Belief,
            'belief',
            QoSProfile(
                history=HistoryPolicy.KEEP_LAST, depth=DEPTH, reliability=ReliabilityPolicy.RELIABLE
            ),
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def prepare(self, arrival: Arrival) -> None:
        """Do nothing: the result depends on the frame alone."""

    def publish(self, arrival: Arrival, loaded: Loaded, answer: Any) -> float:
        """See InferenceOutput."""
        log_likelihood = self._rule.apply(answer)
        # One message for all beliefs: publish() has let go of it when it returns.
        belief = self._belief
        belief.header.stamp = arrival.stamp
        belief.header.frame_id = arrival.frame_id
        belief.subject = arrival.subject
        belief.model_hash = loaded.model.info.sha256
        belief.log_likelihood = array('f', log_likelihood.tobytes())
        belief.sequence = next(self._numbers)
        latency: float = (self._node.get_clock().now().nanoseconds - arrival.stamp_ns) / 1e9
        belief.latency = latency
        self._publisher.publish(belief)
        return latency

    def tune(self, values: Mapping[str, Any]) -> None:
        """See InferenceOutput."""
        self._rule.temperature = values['temperature']
        self._rule.floor = values['log_likelihood_min']
        self._belief.labels = self._labels if values['send_labels'] else []

    def values(self) -> dict[str, str]:
        """See InferenceOutput."""
        return {'temperature': f'{self._rule.temperature:g}'}

    def trouble(self) -> str:
        """See InferenceOutput; a belief is whole or not published."""
        return ''

    def destroy(self) -> None:
        """See InferenceOutput."""
        self._node.destroy_lifecycle_publisher(self._publisher)
