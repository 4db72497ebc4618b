"""What inference_node makes of the answers of its model: beliefs or detections."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from builtin_interfaces.msg import Time

from swarm_consensus.inference.loading import Network
from swarm_consensus.nodes.sensors import Sensor
from swarm_consensus.protocols.values import value


@value
class Arrival:
    """
    A message on its way to the model.

    :param stamp: when the sensor took the data; that of arrival where the message has none.
    """

    message: Any
    stamp: Time
    stamp_ns: int
    frame_id: str
    subject: str


@value
class Loaded:
    """A model and what fills its input, which change together."""

    model: Network
    sensor: Sensor


class InferenceOutput(Protocol):
    """
    Publishes the answers of one kind of models.

    :ivar unit: what is published for each frame, as diagnostics count it.
    """

    unit: str

    def prepare(self, arrival: Arrival) -> None:
        """Note that the model starts on this frame; called in the thread that runs it."""

    def publish(self, arrival: Arrival, loaded: Loaded, answer: Any) -> float:
        """
        Publish what a model answered; called in the thread that runs it.

        :returns: how old the data of the sensor was then, s.
        :raises NonFiniteOutputError: the answer has no numbers.
        :raises InvalidOutputError: the answer is not of the declared kind.
        """

    def tune(self, values: Mapping[str, Any]) -> None:
        """Take over parameters that may change while the node is active."""

    def values(self) -> dict[str, str]:
        """Return what diagnostics tell of it."""

    def trouble(self) -> str:
        """Return what was left out of published answers since the last call, and why."""

    def destroy(self) -> None:
        """Destroy the publishers."""
