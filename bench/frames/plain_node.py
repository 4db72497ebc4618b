"""
The detector node that a user would write with rclpy, OpenCV and onnxruntime, for a YOLOv8 layout.

Arguments: the model, `image` or `compressed_image`, and the highest rate in Hz (0 for no limit).
"""

from __future__ import annotations

from contextlib import suppress
import sys
import time

import cv2
import numpy as np
import onnxruntime
import rclpy
from rclpy.executors import ExternalShutdownException
from rclpy.node import Node
from sensor_msgs.msg import CompressedImage, Image
from vision_msgs.msg import Detection2D, Detection2DArray, ObjectHypothesisWithPose

SCORE_MIN = 0.25
OVERLAP_MAX = 0.45


def session_of(model: str) -> onnxruntime.InferenceSession:
    """Load a model to run in one thread."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(model, options, providers=['CPUExecutionProvider'])


class PlainNode(Node):
    """Publishes `detections` for the images on `image`."""

    def __init__(self, model: str, kind: str, rate_hz: float) -> None:
        super().__init__('plain')
        self._session = session_of(model)
        self._input = self._session.get_inputs()[0]
        self._period_s = 1 / rate_hz if rate_hz else 0.0
        self._due_s = 0.0
        self._publisher = self.create_publisher(Detection2DArray, 'detections', 10)
        self.create_subscription(
            Image if kind == 'image' else CompressedImage, 'image', self._detect, 1
        )

    def _detect(self, message: Image | CompressedImage) -> None:
        if time.monotonic() < self._due_s:
            return
        self._due_s = time.monotonic() + self._period_s
        image, is_bgr = _decode(message)
        height, width = self._input.shape[2:]
        scale = min(height / image.shape[0], width / image.shape[1])
        small = cv2.resize(image, None, fx=scale, fy=scale)
        padded = np.full((height, width, 3), 114, np.uint8)
        padded[: small.shape[0], : small.shape[1]] = small
        blob = cv2.dnn.blobFromImage(padded, 1 / 255, swapRB=is_bgr)
        rows = self._session.run(None, {self._input.name: blob})[0][0].T
        rows = rows[rows[:, 4:].max(axis=1) > SCORE_MIN]
        scores = rows[:, 4:].max(axis=1).tolist()
        boxes = np.c_[rows[:, :2] - rows[:, 2:4] / 2, rows[:, 2:4]].tolist()
        found = Detection2DArray(header=message.header)
        for index in cv2.dnn.NMSBoxes(boxes, scores, SCORE_MIN, OVERLAP_MAX):
            result = ObjectHypothesisWithPose()
            result.hypothesis.class_id = str(rows[index, 4:].argmax())
            result.hypothesis.score = scores[index]
            detection = Detection2D(results=[result])
            box = detection.bbox
            centre = box.center.position
            centre.x, centre.y, box.size_x, box.size_y = (rows[index, :4] / scale).tolist()
            found.detections.append(detection)
        self._publisher.publish(found)


def _decode(message: Image | CompressedImage) -> tuple[np.ndarray, bool]:
    """Return the pixels of a message, and whether they are BGR."""
    data = np.frombuffer(message.data, np.uint8)
    if isinstance(message, CompressedImage):
        return cv2.imdecode(data, cv2.IMREAD_COLOR), True
    image = data.reshape(message.height, message.width, -1)
    if message.encoding == 'yuyv':
        return cv2.cvtColor(image, cv2.COLOR_YUV2BGR_YUY2), True
    return image, message.encoding == 'bgr8'


if __name__ == '__main__':
    cv2.setNumThreads(1)
    rclpy.init()
    with suppress(KeyboardInterrupt, ExternalShutdownException):
        rclpy.spin(PlainNode(sys.argv[1], sys.argv[2], float(sys.argv[3])))
