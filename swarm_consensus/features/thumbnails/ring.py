"""
The newest thumbnails of a robot. Times are seconds of one monotonic clock.

A thumbnail stands for its camera's belief from its arrival until that camera's next one.
"""

from __future__ import annotations

from dataclasses import dataclass
import math

from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK

BYTES_MAX = 2 << 20
COUNT_MAX = 256
# Any node may publish on the topic, and one message must not empty the ring.
IMAGE_BYTES_MAX = 64 << 10
# Tolerance between a requested time and an image's interval, for delays and clock errors.
SLACK_S = 2.0


@dataclass(slots=True, eq=False)
class KeptImage:
    """
    A thumbnail.

    :ivar source: the subject, with the camera's name if the robot has several for it.
    """

    source: str
    label: str
    jpeg: bytes
    since_s: float
    until_s: float = math.inf

    @property
    def size_bytes(self) -> int:
        """The size of the image and its texts."""
        return len(self.jpeg) + len(self.source) + len(self.label)

    def distance_s(self, time_s: float) -> float:
        """Return how far a time is from the interval of this image; 0 within it."""
        return max(0.0, self.since_s - time_s, time_s - self.until_s)


class ThumbnailRing:
    """The thumbnails, oldest first."""

    def __init__(self) -> None:
        self._images: list[KeptImage] = []

    def add(self, source: str, label: str, jpeg: bytes, now_s: float) -> None:
        """Add a thumbnail. One that is too large only ends the interval of the one before it."""
        for each in self._images:
            if each.source == source:
                each.until_s = min(each.until_s, now_s)
        image = KeptImage(source, label, jpeg, now_s)
        if image.size_bytes <= IMAGE_BYTES_MAX:
            self._images.append(image)
        while self._is_overfull():
            # A subject that flaps must not evict the only image of a steady one.
            ended = (each for each in self._images if each.until_s < math.inf)
            self._images.remove(next(ended, self._images[0]))

    def find(self, subject: str, label: str, time_s: float) -> KeptImage | None:
        """Return the image behind a belief in a label at a time; of several cameras, the newest."""
        matching = [
            each
            for each in reversed(self._images)
            if (each.source.partition(CAMERA_MARK)[0], each.label) == (subject, label)
            and each.distance_s(time_s) <= SLACK_S
        ]
        return min(matching, key=lambda each: each.distance_s(time_s), default=None)

    def _is_overfull(self) -> bool:
        size_bytes = sum(each.size_bytes for each in self._images)
        return size_bytes > BYTES_MAX or len(self._images) > COUNT_MAX
