"""Measurement output of inference_node, built from a regression's results."""

from __future__ import annotations

from array import array
from collections.abc import Mapping
from typing import Any

from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.output import ActiveModel, Arrival
from swarm_consensus.inference.regression import Regressor
from swarm_consensus.msg import Measurement

# One image may show many objects.
DEPTH = 100


class MeasurementOutput:
    """Publisher of `measurement`; see `InferenceOutput`."""

    unit = 'measurements'
    result = None

    def __init__(self, node: ManagedNode, robot: str, model: Regressor) -> None:
        self._node = node
        self._measurement = Measurement(robot=robot, names=list(model.spec.numbers))
        self._publisher = node.create_lifecycle_publisher(
            Measurement,
            'measurement',
            reliable_qos(DEPTH),
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def set_model(self, model: Network) -> None:
        """Do nothing; the names of the numbers come from the subject."""

    def still_period_s(self, wanted_s: float) -> float:
        """See InferenceOutput; a change that is too small for the comparison may move a number."""
        return 0.0

    def on_unchanged(self, arrival: Arrival) -> None:
        """Do nothing; no image is skipped."""

    def on_inference_start(self, arrival: Arrival) -> None:
        """Do nothing; the result depends only on the frame."""

    def publish(self, arrival: Arrival, loaded: ActiveModel, answer: Any) -> float:
        """See InferenceOutput."""
        assert isinstance(loaded.model, Regressor)
        measured = loaded.model.measure(answer)
        measurement = self._measurement
        measurement.header.stamp = arrival.stamp
        measurement.header.frame_id = arrival.frame_id
        measurement.subject = arrival.subject
        measurement.model_hash = loaded.model.info.sha256
        measurement.values = array('d', measured.values)
        measurement.deviations = array('d', measured.deviations)
        self._publisher.publish(measurement)
        latency: float = (self._node.get_clock().now().nanoseconds - arrival.stamp_ns) / 1e9
        return latency

    def apply_parameters(self, values: Mapping[str, Any]) -> None:
        """Do nothing; no parameter of a regression changes while the node is active."""

    def diagnostic_values(self) -> dict[str, str]:
        """See InferenceOutput."""
        return {}

    def take_problem(self) -> str:
        """See InferenceOutput; a measurement is either complete or not published."""
        return ''

    def destroy(self) -> None:
        """See InferenceOutput."""
        self._node.destroy_lifecycle_publisher(self._publisher)
