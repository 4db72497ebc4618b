"""
Overhead of inference_node for a detector: decoding boxes and building messages.

The detector takes 640 x 640 pixels and outputs 8,400 candidates for 80 labels (image_model). Each
frame through the node alternates with the baseline: the same resizing plus a plain `session.run`.
"""

from __future__ import annotations

from array import array
from pathlib import Path
import time
from typing import Any

import numpy as np

from bench.image_model import CANDIDATES, DETECTOR_LABELS, DETECTOR_SIDE, save_detector
from bench.rows import percentile, row
from bench.swarm_processes import loopback

RUNS = 40
ANSWERS = 300
AFTER_GOAL_MS = 2.0
NODE_GOAL = 1.15


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with loopback(hears_itself=True) as folder:
        return measure(save_detector(folder / 'detector.onnx'))


def measure(model: Path) -> list[dict[str, Any]]:
    """Run frames through a node in this process."""
    import onnxruntime
    import rclpy

    from swarm_consensus.inference.node.inference_node import InferenceNode
    from swarm_consensus.inference.node.output import Arrival

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = onnxruntime.InferenceSession(str(model), options, providers=['CPUExecutionProvider'])
    arguments = ['--ros-args', '-r', '__ns:=/bench', '--log-level', 'warn']
    labels = ','.join(f'label_{n}' for n in range(DETECTOR_LABELS))
    # The same image is processed again and again, and must not be dropped as frozen.
    repeats = 'blind_camera:=report'
    for parameter in ('task:=detection', f'model:={model}', f'labels:=[{labels}]', repeats):
        arguments += ['-p', parameter]
    rclpy.init()
    node = InferenceNode(cli_args=arguments)
    try:
        node.start()
        loaded, output = node._loaded, node._output
        message = picture(640, 480)
        stamp = node.get_clock().now()
        arrival = Arrival(message, stamp.to_msg(), stamp.nanoseconds, 'camera', '')
        feed = {'picture': loaded.model.preprocessor.buffer}
        whole, bare, shares, after = [], [], [], []
        for number in range(RUNS):
            begun, busy_begun = time.perf_counter(), time.thread_time()
            node.process(arrival)
            middle, busy_middle = time.perf_counter(), time.thread_time()
            loaded.sensor.write(message)
            session.run(['output0'], feed)
            ended, busy_ended = time.perf_counter(), time.thread_time()
            if number >= 3:  # skip the warm-up runs
                whole.append((middle - begun) * 1e3)
                bare.append((ended - middle) * 1e3)
                # Use CPU time, so that other load on the machine does not count.
                shares.append((busy_middle - busy_begun) / (busy_ended - busy_middle))
        answer = loaded.model.run()
        for _ in range(ANSWERS):
            busy_begun = time.thread_time()
            output.publish(arrival, loaded, answer)
            after.append((time.thread_time() - busy_begun) * 1e3)
    finally:
        node.end()
        node.destroy_node()
        rclpy.try_shutdown()
    name = f'detection, 640x480 into {DETECTOR_SIDE}x{DETECTOR_SIDE}'
    return [
        row(f'{name}: time a frame', percentile(whole, 50), 'ms', floor=percentile(bare, 50)),
        row(
            f'{name}: beside resizing and session.run',
            percentile(shares, 50),
            'times',
            goal=NODE_GOAL,
        ),
        row(
            f'detection, after the model: {CANDIDATES} candidates, {DETECTOR_LABELS} labels',
            percentile(after, 50),
            'ms',
            goal=AFTER_GOAL_MS,
        ),
    ]


def picture(width: int, height: int) -> Any:
    """Create an rgb8 sensor_msgs/Image with random pixels."""
    from sensor_msgs.msg import Image

    pixels = np.random.default_rng(0).integers(0, 256, height * width * 3, np.uint8)
    message = Image(height=height, width=width, encoding='rgb8', step=width * 3)
    message.data = array('B', pixels.tobytes())
    message.header.frame_id = 'camera'
    return message
