"""Outputs of inference_node: model results as beliefs, detections or measurements."""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import field
from typing import Any, Protocol

from builtin_interfaces.msg import Time

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.sensors import Sensor


@value
class Arrival:
    """
    A sensor message queued for the model.

    :param message: the message, or its view (sensor_views.py).
    :param stamp: capture time, or arrival time if the message has no stamp.
    :param serialized: the message as it was received, for the trial of a new model.
    :param number: how many messages have arrived, with those that were not processed.
    :param is_blind: whether the image is dark, covered, saturated, plain, garbled or frozen,
        or cannot show an absence for another reason.
    :param is_repeat: whether the image is a copy of the one before it, or another robot counts it.
    """

    message: Any
    stamp: Time
    stamp_ns: int
    frame_id: str
    subject: str
    serialized: bytes = b''
    number: int = 0
    is_blind: bool = False
    is_repeat: bool = False


@value
class ActiveModel:
    """A model, its input adapter, and the replaced parameters and the revision of its push."""

    model: Network
    sensor: Sensor
    overrides: Mapping[str, Any] = field(default_factory=dict)
    revision: int = 0


class InferenceOutput(Protocol):
    """
    Publishes the results of one kind of model.

    :ivar unit: name of the per-frame output, as counted in diagnostics.
    """

    unit: str

    @property
    def result(self) -> Hashable:
        """Return a value that changes with the answers that the last image suggests."""

    def still_period_s(self, wanted_s: float) -> float:
        """Return the longest time between results on a still scene; 0 if each image needs one."""

    def set_model(self, model: Network) -> None:
        """Use another model's labels, before `apply_parameters`; called in the worker thread."""

    def on_unchanged(self, arrival: Arrival) -> None:
        """Signal that an image is skipped, since it is like the last one."""

    def on_inference_start(self, arrival: Arrival) -> None:
        """Signal that the model starts on this frame; called in the worker thread."""

    def publish(self, arrival: Arrival, loaded: ActiveModel, answer: Any) -> float:
        """
        Publish a model result; called in the worker thread.

        :returns: age of the sensor data at publication, in seconds.
        :raises NonFiniteOutputError: the result contains NaN or infinity.
        :raises InvalidOutputError: the result is not of the declared kind.
        """

    def apply_parameters(self, values: Mapping[str, Any]) -> None:
        """Apply parameters that may change while the node is active."""

    def diagnostic_values(self) -> dict[str, str]:
        """Return the diagnostic values of this output."""

    def take_problem(self) -> str:
        """Describe any results omitted since the last call, with the reason."""

    def destroy(self) -> None:
        """Destroy the publishers."""
