"""Publishes the images that change a belief; consensus_node keeps them (features/thumbnails)."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from functools import cache
import threading
import time
from typing import TYPE_CHECKING

from builtin_interfaces.msg import Time
import numpy as np
from numpy.typing import ArrayLike
from std_msgs.msg import Header

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import normalise
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import reliable_qos
from swarm_consensus.inference.belief_changes import BeliefChanges
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.output import ActiveModel, Arrival
from swarm_consensus.msg import Thumbnail

if TYPE_CHECKING:
    from swarm_consensus.inference.detection.detector import Boxes

# One image may change the beliefs on many subjects.
DEPTH = 100


@value
class ThumbnailSource:
    """An image whose thumbnail is made when `jpeg` is first called; that may raise FrameError."""

    stamp: Time
    frame_id: str
    jpeg: Callable[[], bytes]


def thumbnail_source(
    arrival: Arrival, loaded: ActiveModel, boxes: Boxes | None = None
) -> ThumbnailSource:
    """Return the source for the image of a message."""

    def jpeg() -> bytes:
        from swarm_consensus.inference.detection.drawing import small_jpeg

        assert loaded.sensor.read is not None
        return small_jpeg(loaded.sensor.read(arrival.message), boxes, loaded.model.spec.labels)

    return ThumbnailSource(arrival.stamp, arrival.frame_id, cache(jpeg))


class ThumbnailOutput:
    """Publisher of `thumbnail`; thread-safe."""

    def __init__(self, node: ManagedNode) -> None:
        self._node = node
        self._lock = threading.Lock()
        self._changes = BeliefChanges()
        self._subscribers = 0
        self._publisher = node.create_lifecycle_publisher(
            Thumbnail, 'thumbnail', reliable_qos(DEPTH)
        )

    def on_belief(
        self,
        subject: str,
        labels: Sequence[str],
        log_likelihood: ArrayLike,
        source: ThumbnailSource,
    ) -> None:
        """Publish an image if it has changed the belief. Call this after the belief is sent."""
        probabilities = normalise(np.asarray(log_likelihood, np.float64))
        best = int(probabilities.argmax())
        if not self._is_wanted(subject, labels[best], float(probabilities[best])):
            return
        try:
            jpeg = source.jpeg()
        except FrameError as error:
            self._node.get_logger().warning(f'no thumbnail: {error}', throttle_duration_sec=60.0)
            return
        header = Header(stamp=source.stamp, frame_id=source.frame_id)
        self._publisher.publish(
            Thumbnail(header=header, subject=subject, label=labels[best], jpeg=array('B', jpeg))
        )

    def _is_wanted(self, subject: str, label: str, probability: float) -> bool:
        subscribers = self._publisher.get_subscription_count()
        with self._lock:
            if subscribers != self._subscribers:
                # A consensus_node that has just started lacks the images of steady beliefs.
                self._subscribers = subscribers
                self._changes = BeliefChanges()
            now_ns = time.monotonic_ns()
            return subscribers > 0 and self._changes.is_changed_by(
                subject, label, probability, now_ns
            )

    def destroy(self) -> None:
        """Destroy the publisher."""
        self._node.destroy_lifecycle_publisher(self._publisher)
