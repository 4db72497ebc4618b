"""Collects one detector's results for the played images and draws them into a video."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
import time
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray
from std_msgs.msg import Header
from vision_msgs.msg import Detection2DArray

from swarm_consensus.cli._feed.routes import FeedTarget
from swarm_consensus.cli._feed.session import Session
from swarm_consensus.cli._feed.source import FeedError
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.inference.detection.detector import Boxes
from swarm_consensus.inference.detection.drawing import draw
from swarm_consensus.inference.node.detector_status import summary
from swarm_consensus.inference.node.image_messages import pixels_of
from swarm_consensus.views.detectors import ERROR, StageStatus

if TYPE_CHECKING:
    from swarm_consensus.cli._feed.video import VideoWriter

DEPTH = 100
# An image without a response counts as lost after this time.
RESEND_S = 5.0
# For a slow detector, the time grows to this multiple of its slowest response.
RESEND_FACTOR = 3.0
UNANSWERED_MAX = 10_000


class Results:
    """
    The results of one detector, matched to images by stamp.

    :ivar sent: number of images sent.
    :ivar answered: number of images with a result.
    :ivar dropped: number of images that the detector dropped as blind.
    :ivar labels: for each label, the number of images in which it was found.
    :ivar newest: summary of the newest result.
    :ivar is_lost: whether the player no longer waits for the detector; its next result ends this.
    :ivar writer: receives each image that `write_frame` completes, with its boxes drawn.
    """

    def __init__(self, session: Session, consumer: FeedTarget) -> None:
        self.consumer = consumer
        self.sent = 0
        self.answered = 0
        self.dropped = 0
        self.labels: Counter[str] = Counter()
        self.newest = ''
        self.is_lost = False
        self.writer: VideoWriter | None = None
        self._session = session
        # Used as an ordered set of stamps.
        self._unanswered: dict[int, None] = {}
        # The latest image and its source time, kept until `write_frame`, and its result.
        self._pending: tuple[Any, int] | None = None
        self._answer: Detection2DArray | None = None
        self._sent_s = 0.0
        self._slowest_s = 0.0
        self._status: StageStatus | None = None
        self._resent_ns: int | None = None
        self._is_blind = False
        session.node.create_subscription(
            Detection2DArray, consumer.detections, self._on_detections, DEPTH
        )
        if consumer.dropped:
            session.node.create_subscription(Header, consumer.dropped, self._on_dropped, DEPTH)

    def expect(self, image: Any, time_ns: int) -> None:
        """Record that an image was published."""
        self.sent += 1
        self._unanswered[stamp_to_ns(image.header.stamp)] = None
        if len(self._unanswered) > UNANSWERED_MAX:
            del self._unanswered[next(iter(self._unanswered))]
        self._pending = (image, time_ns)
        self._sent_s = time.monotonic()
        self._answer = None
        self._status = None

    def note_status(self, status: StageStatus) -> None:
        """Store the detector's diagnostic status."""
        self._status = status

    def wait(
        self, resend: Callable[[Any], None], timeout_s: float, has_ended: Callable[[], bool]
    ) -> None:
        """
        Wait for the result of the latest image, and resend the image if it seems lost.

        :param has_ended: returns whether to give up on the detector before the timeout.
        :raises FeedError: the detector ends, rejects the image, or does not answer in time.
        """
        if self._pending is None:
            return
        image, _ = self._pending
        deadline_s = time.monotonic() + timeout_s
        while self._answer is None:
            if has_ended():
                raise FeedError(f'{self.consumer.node} has ended')
            left_s = deadline_s - time.monotonic()
            if left_s <= 0.0 or self._rejects():
                within = '' if self._rejects() else f' within {timeout_s:g} s (--timeout)'
                reason = f'; it reports: {self._status.message}' if self._status else ''
                raise FeedError(
                    f'no result on {self.consumer.detections} for image {self.sent} on '
                    f'{self.consumer.sensor.topic}{within}{reason}'
                )
            patience_s = min(left_s, max(RESEND_S, RESEND_FACTOR * self._slowest_s))
            if not self._session.wait(
                patience_s, lambda: self._answer or self._rejects() or has_ended()
            ):
                self._resent_ns = stamp_to_ns(image.header.stamp)
                resend(image)

    def write_frame(self) -> None:
        """Complete the image that `wait` has waited for, and write it with its boxes."""
        if self._pending is None or self._answer is None:
            return
        image, time_ns = self._pending
        self._pending = None
        if self.writer is not None:
            self.writer.write(self._drawn(image, self._answer), time_ns)

    def _rejects(self) -> bool:
        # A blind camera is an error too, but it ends with the next good image.
        return not self._is_blind and self._status is not None and self._status.level == ERROR

    def _on_dropped(self, header: Header) -> None:
        stamp_ns = stamp_to_ns(header.stamp)
        # The copy of an image looks frozen to a slow detector, which still answers the original.
        if stamp_ns not in self._unanswered or stamp_ns == self._resent_ns:
            return
        del self._unanswered[stamp_ns]
        self.dropped += 1
        self.is_lost = False
        self._is_blind = True
        if self._is_pending(stamp_ns):
            self._answer = Detection2DArray(header=header)

    def _is_pending(self, stamp_ns: int) -> bool:
        return self._pending is not None and stamp_to_ns(self._pending[0].header.stamp) == stamp_ns

    def _on_detections(self, message: Detection2DArray) -> None:
        stamp_ns = stamp_to_ns(message.header.stamp)
        if stamp_ns not in self._unanswered:
            return  # The image was sent twice, or by another publisher.
        del self._unanswered[stamp_ns]
        labels, scores = _labels_and_scores(message)
        self.answered += 1
        self.is_lost = False
        self._is_blind = False
        self.labels.update(dict.fromkeys(labels, 1))
        self.newest = summary(labels, scores)
        if self._is_pending(stamp_ns):
            self._answer = message
            self._slowest_s = max(self._slowest_s, time.monotonic() - self._sent_s)

    def _drawn(self, image: Any, answer: Detection2DArray) -> NDArray[np.uint8]:
        labels, scores = _labels_and_scores(answer)
        # A label keeps its index, and thus its colour, for the whole video.
        known = list(self.labels)
        boxes = Boxes(
            np.array([_corners(each.bbox) for each in answer.detections]).reshape(-1, 4),
            np.array(scores),
            np.array([known.index(label) for label in labels], np.intp),
        )
        return draw(pixels_of(image), boxes, known)


def _labels_and_scores(message: Detection2DArray) -> tuple[list[str], list[float]]:
    best = [each.results[0].hypothesis for each in message.detections]
    return [each.class_id for each in best], [each.score for each in best]


def _corners(box: Any) -> tuple[float, float, float, float]:
    x = box.center.position.x
    y = box.center.position.y
    return x - box.size_x / 2, y - box.size_y / 2, x + box.size_x / 2, y + box.size_y / 2
