"""
CPU time of inference_node for a 1080p frame, over DDS, with the shipped detector.

The baselines are bare onnxruntime and `plain_node`. Each frame goes to one node and then to the
other, and a bare run follows, so that all three meet the same load. A node's time is that of all
its threads, from one frame to the next. A dropped frame is one that the highest rate excludes.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
import io
from pathlib import Path
import struct
import subprocess
import sys
import time
from typing import Any

import cv2
import numpy as np
from PIL import Image as Pillow
import rclpy
from rclpy.node import Node
from rclpy.serialization import serialize_message
from sensor_msgs.msg import CompressedImage, Image
from vision_msgs.msg import Detection2DArray

from bench.clusters import wait_or_kill
from bench.frames.plain_node import session_of
from bench.rows import percentile, row
from bench.swarm_processes import loopback

MODEL = str(Path(__file__).parents[2] / 'models' / 'object_detector.onnx')
WIDTH, HEIGHT = 1920, 1080
FRAMES = 60
WARM_UP_FRAMES = 3
START_TIMEOUT_S = 60.0
RESULT_TIMEOUT_S = 10.0
# A dropped frame has no result, so it gets this long to arrive.
DROP_S = 0.1
# Only the first frame is due at this rate.
DROPPING_HZ = 0.001
BARE_GOALS = {'yuyv': 2.5}
PLAIN_GOAL = 1.0


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    found = []
    with loopback(hears_itself=True):
        rclpy.init()
        try:
            camera = Node('camera')
            for kind, rate_hz, encodings in (
                ('image', 0.0, ('rgb8', 'yuyv')),
                ('compressed_image', 0.0, ('jpeg',)),
                ('image', DROPPING_HZ, ('rgb8',)),
            ):
                with (
                    _running(camera, 'ours', kind, rate_hz) as ours,
                    _running(camera, 'plain', kind, rate_hz) as plain,
                ):
                    for encoding in encodings:
                        found += _compare(ours, plain, encoding, dropped=bool(rate_hz))
        finally:
            rclpy.try_shutdown()
    return found


class _Detector:
    """A detector's process, with the camera's topics to it."""

    def __init__(self, camera: Node, namespace: str, kind: str, pid: int) -> None:
        self._camera = camera
        self._pid = pid
        self._results: list[bytes] = []
        message_type = Image if kind == 'image' else CompressedImage
        self._publisher = camera.create_publisher(message_type, f'{namespace}/image', 1)
        camera.create_subscription(
            Detection2DArray, f'{namespace}/detections', self._results.append, 10, raw=True
        )

    def wait_for_start(self, frame: bytes) -> None:
        """Return when the node has answered a frame."""
        topic = self._publisher.topic_name.replace('/image', '/detections')
        deadline = time.monotonic() + START_TIMEOUT_S
        while time.monotonic() < deadline:
            time.sleep(1.0)
            if self._publisher.get_subscription_count() and self._camera.count_publishers(topic):
                # The node must also discover the subscription, or its only result may be lost.
                time.sleep(2.0)
                if self._answers(frame, RESULT_TIMEOUT_S):
                    return
        raise TimeoutError(f'no result on {topic}')

    def send(self, frame: bytes, dropped: bool) -> None:
        """Publish a frame, and wait until the node has processed or dropped it."""
        if self._answers(frame, DROP_S if dropped else RESULT_TIMEOUT_S) == dropped:
            raise RuntimeError(f'a frame had {"a" if dropped else "no"} result')

    def cpu_ms(self) -> float:
        """Return the CPU time of all threads; /proc/PID/stat is too coarse for one frame."""
        files = Path(f'/proc/{self._pid}/task').glob('*/schedstat')
        return sum(int(file.read_text().split()[0]) for file in files) / 1e6

    def _answers(self, frame: bytes, timeout_s: float) -> bool:
        self._results.clear()
        stamp = struct.pack('<iI', *divmod(time.time_ns(), 10**9))
        self._publisher.publish(frame[:4] + stamp + frame[12:])
        deadline = time.monotonic() + timeout_s
        while not self._results and time.monotonic() < deadline:
            rclpy.spin_once(self._camera, timeout_sec=DROP_S / 2)
        return bool(self._results)


@contextmanager
def _running(camera: Node, who: str, kind: str, rate_hz: float) -> Iterator[_Detector]:
    namespace = f'/{who}_{kind}_{"dropping" if rate_hz else "all"}'
    if who == 'plain':
        command = ['bench.frames.plain_node', MODEL, kind, str(rate_hz), '--ros-args']
    else:
        command = ['swarm_consensus.inference.node.inference_node', '--ros-args']
        for each in ('task:=detection', f'model:={MODEL}', f'input:={kind}', 'topic:=image'):
            command += ['-p', each]
        command += ['-p', f'rate_max:={rate_hz}', '-p', 'reliability:=reliable']
        command += ['-p', 'cpu_share:=1.0']
    command += ['-r', f'__ns:={namespace}', '--log-level', 'error']
    with subprocess.Popen([sys.executable, '-m', *command]) as process:
        try:
            detector = _Detector(camera, namespace, kind, process.pid)
            detector.wait_for_start(_frame('rgb8' if kind == 'image' else 'jpeg', 0))
            yield detector
        finally:
            process.terminate()
            # A node that is blocked in `rclpy.spin` sometimes does not exit on SIGTERM.
            wait_or_kill(process)


def _compare(
    ours: _Detector, plain: _Detector, encoding: str, dropped: bool
) -> list[dict[str, Any]]:
    session = session_of(MODEL)
    feed = {each.name: np.full(each.shape, 0.5, np.float32) for each in session.get_inputs()}
    frames = [_frame(encoding, seed) for seed in (1, 2)]
    clocks_ms = []
    bare_ms = []
    for number in range(WARM_UP_FRAMES + FRAMES):
        ours.send(frames[number % 2], dropped)
        plain.send(frames[number % 2], dropped)
        begun = time.thread_time()
        session.run(None, feed)
        bare_ms.append((time.thread_time() - begun) * 1e3)
        clocks_ms.append((ours.cpu_ms(), plain.cpu_ms()))
    ours_ms, plain_ms = np.median(np.diff(clocks_ms[WARM_UP_FRAMES:], axis=0), axis=0).tolist()
    name = f'1080p {encoding} frame{", dropped" if dropped else ""}'
    found = [
        row(f'{name}: CPU time', ours_ms, 'ms', peer='plain node', peer_value=plain_ms),
        row(f'{name}: over the plain node', ours_ms / plain_ms, 'times', goal=PLAIN_GOAL),
    ]
    if not dropped:
        ratio = ours_ms / percentile(bare_ms, 50)
        goal = BARE_GOALS.get(encoding)
        found.append(row(f'{name}: over bare onnxruntime', ratio, 'times', goal=goal))
    return found


def _frame(encoding: str, seed: int) -> bytes:
    """Return a serialized message of a photograph with sensor noise."""
    file = Path(find_spec('sklearn').origin).parent / 'datasets' / 'images' / 'china.jpg'
    with Pillow.open(file) as photograph:
        clean = np.asarray(photograph.resize((WIDTH, HEIGHT)), np.int16)
    noise = np.random.default_rng(seed).integers(-3, 4, clean.shape, np.int16)
    pixels = (clean + noise).clip(0, 255).astype(np.uint8)
    if encoding == 'jpeg':
        data = io.BytesIO()
        Pillow.fromarray(pixels).save(data, 'JPEG', quality=85)
        return serialize_message(CompressedImage(format='jpeg', data=array('B', data.getvalue())))
    if encoding == 'yuyv':
        # OpenCV 4.6 cannot encode packed YUV.
        pixels = cv2.cvtColor(pixels, cv2.COLOR_RGB2YCrCb)
        pixels[:, ::2, 1] = pixels[:, ::2, 2]
        pixels = pixels[..., :2]
    message = Image(height=HEIGHT, width=WIDTH, encoding=encoding, step=pixels[0].size)
    message.data = array('B', pixels.tobytes())
    return serialize_message(message)
