"""Belief output of inference_node, built from a classifier's results or a detector's scores."""

from __future__ import annotations

from array import array
from collections.abc import Hashable, Iterator, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray
from rclpy.qos import HistoryPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.inference.likelihood import rule_for
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.output import ActiveModel, Arrival
from swarm_consensus.inference.node.thumbnail_output import ThumbnailOutput, thumbnail_source
from swarm_consensus.inference.subjects.presence import PresenceFilter
from swarm_consensus.inference.subjects.questions import grouped
from swarm_consensus.inference.subjects.scenes import INTERVAL_S_MAX, SceneFilter
from swarm_consensus.msg import Belief

# One image may show many objects.
DEPTH = 100


class BeliefOutput:
    """
    Publisher of `belief`; see `InferenceOutput`.

    :param numbers: belief sequence numbers, which continue when the node is reconfigured.
    :param thumbnails: None if the node publishes none; it is destroyed with this output.
    """

    unit = 'beliefs'

    def __init__(
        self,
        node: ManagedNode,
        robot: str,
        model: Network,
        numbers: Iterator[int],
        thumbnails: ThumbnailOutput | None,
    ) -> None:
        self._thumbnails = thumbnails
        self._node = node
        self._numbers = numbers
        self._belief = Belief(robot=robot)
        self._presence = {subject: PresenceFilter() for subject in grouped(model.spec.detect)}
        self._scenes = SceneFilter()
        self.result: Hashable = None
        self.set_model(model)
        self._publisher = node.create_lifecycle_publisher(
            Belief,
            'belief',
            QoSProfile(
                history=HistoryPolicy.KEEP_LAST, depth=DEPTH, reliability=ReliabilityPolicy.RELIABLE
            ),
            qos_overriding_options=QoSOverridingOptions.with_default_policies(),
        )

    def set_model(self, model: Network) -> None:
        """See InferenceOutput."""
        spec = model.spec
        self._rule = rule_for(spec)
        self._labels = list(spec.answers)
        self._belief.labels_hash = labels_hash(spec.answers)

    def still_period_s(self, wanted_s: float) -> float:
        """See InferenceOutput; `SceneFilter` smooths only images within its interval."""
        return min(wanted_s, INTERVAL_S_MAX)

    def on_unchanged(self, arrival: Arrival) -> None:
        """See InferenceOutput."""
        for presence in self._presence.values():
            presence.skip(arrival.stamp_ns)

    def on_inference_start(self, arrival: Arrival) -> None:
        """Do nothing; the result depends only on the image."""

    def publish(self, arrival: Arrival, loaded: ActiveModel, answer: Any) -> float:
        """See InferenceOutput."""
        # Read first, so that a result at an old temperature cannot enter the new filter.
        scenes = self._scenes
        of_image = self._rule.apply(answer)
        belief = scenes.update(arrival.subject, arrival.frame_id, of_image, arrival.stamp_ns)
        self.result = int(of_image.argmax())
        latency = self._publish(arrival, loaded, arrival.subject, belief)
        if self._thumbnails is not None:
            source = thumbnail_source(arrival, loaded)
            self._thumbnails.on_belief(arrival.subject, self._labels, belief, source)
        return latency

    def publish_presence(
        self, arrival: Arrival, loaded: ActiveModel, scores: Mapping[str, float]
    ) -> dict[str, NDArray[np.float32]]:
        """Publish and return a belief on each subject with `detect`, given the best scores."""
        beliefs: dict[str, NDArray[np.float32]] = {}
        # The new stamp of a repeated image would make old evidence look younger than it is.
        if arrival.is_repeat:
            return beliefs
        self.result = tuple(self._presence[x].kind_of(score) for x, score in scores.items())
        for subject, score in scores.items():
            presence = self._presence[subject]
            # A blind image cannot show that nothing is there, but a sighting in it counts.
            if not arrival.is_blind or score >= presence.sighting_score:
                beliefs[subject] = np.array(presence.update(score, arrival.stamp_ns), np.float32)
                self._publish(arrival, loaded, subject, beliefs[subject])
        return beliefs

    def _publish(
        self,
        arrival: Arrival,
        loaded: ActiveModel,
        subject: str,
        log_likelihood: NDArray[np.float32],
    ) -> float:
        # Reuse one message for all beliefs; publish() does not keep a reference to it.
        belief = self._belief
        belief.header.stamp = arrival.stamp
        belief.header.frame_id = arrival.frame_id
        belief.subject = subject
        belief.model_hash = loaded.model.info.sha256
        belief.log_likelihood = array('f', log_likelihood.tobytes())
        belief.sequence = next(self._numbers)
        latency: float = (self._node.get_clock().now().nanoseconds - arrival.stamp_ns) / 1e9
        belief.latency = latency
        self._publisher.publish(belief)
        return latency

    def apply_parameters(self, values: Mapping[str, Any]) -> None:
        """See InferenceOutput."""
        self._rule.temperature = values['temperature']
        self._rule.floor = values['log_likelihood_min']
        # The results of another model or temperature must not be mixed with the next ones.
        self._scenes = SceneFilter(values['subjects_max'])
        for presence in self._presence.values():
            presence.sighting_score = values['sighting_score']
            presence.absent_after_s = values['absent_after']
        self._belief.labels = self._labels if values['send_labels'] else []

    def diagnostic_values(self) -> dict[str, str]:
        """See InferenceOutput."""
        return {'temperature': f'{self._rule.temperature:g}'}

    def take_problem(self) -> str:
        """See InferenceOutput; a belief is either complete or not published."""
        return ''

    def destroy(self) -> None:
        """See InferenceOutput."""
        self._node.destroy_lifecycle_publisher(self._publisher)
        if self._thumbnails is not None:
            self._thumbnails.destroy()
