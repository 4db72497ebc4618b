"""Detection output of inference_node, built from a detector's results."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from builtin_interfaces.msg import Time
import numpy as np
from numpy.typing import NDArray
from rclpy.qos import QoSProfile
from rclpy.qos_overriding_options import QoSOverridingOptions
from sensor_msgs.msg import Image
from vision_msgs.msg import Detection2DArray

from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.packet_marks import pause_marks_for
from swarm_consensus.inference.detection.boxes import Floats, Indices
from swarm_consensus.inference.detection.detector import Boxes, Detector, Thresholds
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.detection_messages import boxes_to_serialized
from swarm_consensus.inference.node.detector_status import RecentResults
from swarm_consensus.inference.node.output import ActiveModel, Arrival
from swarm_consensus.inference.node.thumbnail_output import ThumbnailOutput, thumbnail_source
from swarm_consensus.inference.zones.surroundings import DetectedImage

if TYPE_CHECKING:
    from swarm_consensus.inference.node.belief_output import BeliefOutput
    from swarm_consensus.inference.node.camera.zone_topics import ZoneTopics
    from swarm_consensus.inference.node.place_topics import PlaceTopics

DEPTH = 10


class DetectionOutput:
    """
    Publisher of `detections` and, on demand, `detections_image`; see `InferenceOutput`.

    :param beliefs: the publisher for the subjects in `detect`, if there are any.
    :param zones: likewise for those with a `zone`.
    :param thumbnails: the publisher of thumbnails; `beliefs` owns and destroys it.
    :param report_now: called with the diagnostic values when a belief's leading label changes.
    """

    unit = 'pictures'

    def __init__(
        self,
        node: ManagedNode,
        model: Detector,
        places: PlaceTopics | None = None,
        beliefs: BeliefOutput | None = None,
        zones: ZoneTopics | None = None,
        thumbnails: ThumbnailOutput | None = None,
        *,
        report_now: Callable[[Mapping[str, str]], None] = lambda values: None,
    ) -> None:
        self._report_now = report_now
        self._leading_labels: dict[str, int] = {}
        self.result: Hashable = None
        self._node = node
        self._model: Network = model
        self._places = places
        self._beliefs = beliefs
        self._zones = zones
        self._thumbnails = thumbnails
        self._thresholds: Thresholds | None = None
        self._detected = 0
        self._refused = 0
        self._refused_before = 0
        self._reason = ''
        self._recent = RecentResults()
        overriding = QoSOverridingOptions.with_default_policies
        self._publisher = node.create_lifecycle_publisher(
            Detection2DArray,
            'detections',
            QoSProfile(depth=DEPTH),
            qos_overriding_options=overriding(),
        )
        self._image_publisher = node.create_lifecycle_publisher(
            Image, 'detections_image', QoSProfile(depth=1), qos_overriding_options=overriding()
        )

    def set_model(self, model: Network) -> None:
        """See InferenceOutput."""
        self._model = model
        if self._beliefs is not None:
            self._beliefs.set_model(model)

    def still_period_s(self, wanted_s: float) -> float:
        """See InferenceOutput; subscribers and `places` need a result for each image."""
        publishers = (self._publisher, self._image_publisher)
        has_users = self._places is not None or any(x.get_subscription_count() for x in publishers)
        if has_users:
            return 0.0
        return wanted_s if self._zones is None else min(wanted_s, self._zones.camera.interval_s_max)

    def on_unchanged(self, arrival: Arrival) -> None:
        """See InferenceOutput."""
        if self._beliefs is not None:
            self._beliefs.on_unchanged(arrival)

    def on_inference_start(self, arrival: Arrival) -> None:
        """Retain the depth and transforms for this image while the model runs."""
        if self._places is not None:
            self._places.retain_data_for_image(arrival.frame_id, arrival.stamp_ns)

    def publish(self, arrival: Arrival, loaded: ActiveModel, answer: Any) -> float:
        """See InferenceOutput."""
        model = loaded.model
        assert isinstance(model, Detector) and self._thresholds is not None
        boxes = model.decode_boxes(answer, self._thresholds)
        source = thumbnail_source(arrival, loaded, boxes)
        beliefs = {}
        if self._beliefs is not None:
            beliefs = self._beliefs.publish_presence(arrival, loaded, model.best_scores(answer))
            self.result = self._beliefs.result
        # The new stamp of a repeated image would make old evidence look younger than it is.
        if self._zones is not None and not arrival.is_repeat:
            self._zones.add(_for_zones(arrival, model, answer), model.info.sha256, source)
            self.result = self.result, len(boxes.scores)
        self._detected += len(boxes.scores)
        if boxes.refused:
            self._refused += boxes.refused
            self._reason = boxes.reason
        labels = model.spec.labels
        self.publish_detections(
            stamp=arrival.stamp,
            frame_id=arrival.frame_id,
            boxes=boxes.corners,
            scores=boxes.scores,
            classes=boxes.classes,
            labels=labels,
        )
        latency: float = (self._node.get_clock().now().nanoseconds - arrival.stamp_ns) / 1e9
        if self._image_publisher.get_subscription_count():
            self._publish_image(arrival, loaded, boxes, labels)
        leading = {subject: int(belief.argmax()) for subject, belief in beliefs.items()}
        # Otherwise the views would show the new belief beside the detections before it.
        if not leading.items() <= self._leading_labels.items():
            self._leading_labels |= leading
            self._report_now(self._recent.diagnostic_values())
        if self._thumbnails is not None:
            for subject, belief in beliefs.items():
                self._thumbnails.on_belief(subject, PRESENCE_LABELS, belief, source)
        return latency

    def publish_detections(
        self,
        stamp: Time,
        frame_id: str,
        boxes: Floats,
        scores: NDArray[Any],
        classes: Indices,
        labels: Sequence[str],
    ) -> None:
        """
        Pass the detections of one image to all consumers.

        :param frame_id: frame of the camera.
        :param boxes: left, top, right and bottom in image pixels, [n, 4].
        :param scores: 0 to 1, [n].
        :param classes: label index of each box, [n].
        """
        stamp_ns = stamp.sec * 1_000_000_000 + stamp.nanosec
        names = [labels[number] for number in classes.tolist()]
        self._recent.add(names, scores.tolist())
        self._publisher.publish(boxes_to_serialized(stamp_ns, frame_id, boxes, scores, names))
        if self._places is not None:
            self._places.locate(
                stamp, frame_id, boxes, scores=scores, classes=classes, labels=labels
            )

    def apply_parameters(self, values: Mapping[str, Any]) -> None:
        """See InferenceOutput."""
        self._thresholds = Thresholds(
            values['score_min'], values['overlap_max'], values['detections_max']
        )
        if self._beliefs is not None:
            self._beliefs.apply_parameters(values)
        if self._zones is not None:
            self._zones.camera.sighting_score = values['sighting_score']
            self._zones.camera.absent_after_s = values['absent_after']

    def diagnostic_values(self) -> dict[str, str]:
        """See InferenceOutput."""
        return {
            'detector': self._model.description,
            'detected': str(self._detected),
            'refused_boxes': str(self._refused),
            'refused_boxes_reason': self._reason,
            **self._recent.diagnostic_values(),
        }

    def take_problem(self) -> str:
        """See InferenceOutput."""
        new = self._refused - self._refused_before
        self._refused_before = self._refused
        return f'{new} boxes not used: {self._reason}' if new else ''

    def destroy(self) -> None:
        """See InferenceOutput."""
        self._node.destroy_lifecycle_publisher(self._publisher)
        self._node.destroy_lifecycle_publisher(self._image_publisher)
        if self._places is not None:
            self._places.destroy()
        if self._beliefs is not None:
            self._beliefs.destroy()
        if self._zones is not None:
            self._zones.destroy()

    def _publish_image(
        self, arrival: Arrival, loaded: ActiveModel, boxes: Boxes, labels: Sequence[str]
    ) -> None:
        # Pillow is slow to import, and a node may never need it.
        from swarm_consensus.inference.detection.drawing import draw

        assert loaded.sensor.read is not None
        picture = draw(loaded.sensor.read(arrival.message), boxes, labels)
        height, width = picture.shape[:2]
        message = Image(height=height, width=width, encoding='rgb8', step=width * 3)
        message.header.stamp = arrival.stamp
        message.header.frame_id = arrival.frame_id
        message.data = array('B', np.ascontiguousarray(picture).tobytes())
        pause_marks_for(len(message.data))
        self._image_publisher.publish(message)


def _for_zones(arrival: Arrival, model: Detector, answer: Any) -> DetectedImage:
    boxes = model.all_boxes(answer)
    placement = model.preprocessor.placement
    return DetectedImage(
        stamp_ns=arrival.stamp_ns,
        frame=arrival.frame_id,
        corners=boxes.corners,
        scores=boxes.scores.astype(np.float64),
        labels=[model.spec.labels[number] for number in boxes.classes.tolist()],
        size=model.preprocessor.image_size,
        region=placement.box,
        model_scale=min(
            placement.to_rows / placement.rows, placement.to_columns / placement.columns
        ),
        is_blind=arrival.is_blind,
    )
