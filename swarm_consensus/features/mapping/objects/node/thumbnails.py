"""Object thumbnails, cropped from the camera image taken at detection time."""

from __future__ import annotations

from collections import deque
import itertools
import time

import numpy as np
from rclpy.serialization import deserialize_message
from std_msgs.msg import Header

from swarm_consensus.core.base.geometry.transforms import TransformBuffer
from swarm_consensus.core.base.problems import PerceptionError, Problems
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.features.mapping.recall.protocol.messages import PICTURE_BYTES_MAX
from swarm_consensus.features.mapping.recall.store.sightings import ObjectSighting
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.image_messages import pixels_from_serialized
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.inference.thumbnails import image_of, thumbnail

# Minimum interval between buffered raw images, and the buffer size.
APART_S, KEPT = 0.2, 8
# Maximum time between image and detection; an older image may show something else.
SKEW_NS = 500_000_000
# Default size of an object whose size is unknown.
SIZE_M = 0.5
# Corners of a unit box, with a margin.
CORNERS = np.array(list(itertools.product((-0.6, 0.6), repeat=3)))


class ObjectPictures:
    """
    Buffer of recent images from one camera.

    :param problems: collects the reasons why no image is available.
    :param setting: the parameter that names the camera, for those reasons.
    """

    def __init__(
        self, transforms: TransformBuffer, problems: Problems, setting: str = 'memory_camera'
    ) -> None:
        self._setting = setting
        self._transforms = transforms
        self._problems = problems
        self._cameras: dict[str, Camera] = {}
        self._pictures: deque[tuple[int, str, type, bytes]] = deque(maxlen=KEPT)
        self._due_s = 0.0

    def know_camera(self, frame: str, camera: Camera) -> None:
        """Store the calibration of a camera."""
        self._cameras[frame.lstrip('/')] = camera

    def take(self, kind: type, data: bytes) -> None:
        """Buffer a serialized Image or CompressedImage."""
        if time.monotonic() >= self._due_s:
            self._due_s = time.monotonic() + APART_S
            header = deserialize_message(data, Header)
            frame = header.frame_id.lstrip('/')
            self._pictures.append((stamp_to_ns(header.stamp), frame, kind, data))

    def crop(self, map_frame: str, seen: ObjectSighting) -> bytes:
        """Return a JPEG of an object, or b'' if no image shows it."""
        try:
            return self._crop(map_frame, seen)
        except (PerceptionError, FrameError) as error:
            self._problems.add(PerceptionError('no_picture', f'{self._setting}: {error}'))
            return b''

    def _crop(self, map_frame: str, seen: ObjectSighting) -> bytes:
        # Use earlier images only: transforms for later ones may not have arrived yet.
        before = [each for each in self._pictures if 0 <= seen.seen_ns - each[0] <= SKEW_NS]
        if not before:
            raise PerceptionError('no_picture', 'no image matches the timestamp of a detection')
        stamp_ns, frame, kind, data = before[-1]
        camera = self._cameras.get(frame)
        if camera is None:
            raise PerceptionError('no_picture', f"tracks_camera_info has no camera '{frame}'")
        corners = np.array(seen.position) + CORNERS * [each or SIZE_M for each in seen.size]
        pixels = camera.pixels(self._transforms.lookup(frame, map_frame, stamp_ns).apply(corners))
        shares = np.clip(pixels / (camera.width, camera.height), 0.0, 1.0)
        low, high = shares.min(axis=0), shares.max(axis=0)
        if not (low < high).all():
            # The object is outside the image; another sensor detected it.
            return b''
        image = image_of(pixels_from_serialized(kind, data))
        (left, top), (right, bottom) = np.floor(low * image.size), np.ceil(high * image.size)
        return thumbnail(image.crop((left, top, right, bottom)), PICTURE_BYTES_MAX)
