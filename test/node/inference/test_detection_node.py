"""inference_node with a detector, as a real process over real DDS."""

from __future__ import annotations

from array import array
import json
from pathlib import Path
import sys

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
import numpy as np
import pytest
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from swarm_testing.node_probe import NodeProbe
from swarm_testing.onnx_models import answering_model
from vision_msgs.msg import Detection2DArray

WIDTH, HEIGHT = 64, 32


@pytest.fixture
def model(tmp_path: Path) -> Path:
    """A model that always finds a ball, a low-score cone, and a box outside the image."""
    found = [(8, 16, 24, 24, 0.9, 0), (0, 0, 9, 9, 0.1, 1), (4, 0, 20, 6, 0.8, 1)]
    return answering_model(
        tmp_path / 'm.onnx',
        [1, 3, 32, 32],
        {'output0': np.array([found], np.float32)},
        {'names': "{0: 'ball', 1: 'cone', 2: 'box'}", 'end2end': 'True'},
    )


def picture() -> Image:
    message = Image(height=HEIGHT, width=WIDTH, encoding='rgb8', step=3 * WIDTH)
    message.header.stamp.sec, message.header.frame_id = 5, 'camera'
    message.data = array('B', bytes(3 * WIDTH * HEIGHT))
    return message


def start(processes, model: Path, **parameters):
    parameters |= {'task': 'detection', 'model': str(model), 'reliability': 'best_effort'}
    command = [sys.executable, '-m', 'swarm_consensus.inference.node.inference_node', '--ros-args']
    command += ['-r', '__ns:=/robot_1']
    for name, value in parameters.items():
        command += ['-p', f'{name}:={json.dumps(value)}']
    return processes.start(command, 'inference_node')


def test_inference_node_publishes_detections_for_images(ros_environment, processes, model):
    """Boxes are published in image pixels, and rejected ones appear in the diagnostics."""
    node = start(processes, model)
    with NodeProbe('/robot_1') as probe:
        camera = probe.publisher(Image, 'image', qos_profile_sensor_data)
        detections = probe.collect(Detection2DArray, 'detections')
        pictures = probe.collect(Image, 'detections_image')
        diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
        node.wait_for_output('detector: end_to_end, 3 labels, 32x32 rgb by letterbox')

        def seen() -> bool:
            camera.publish(picture())
            statuses = [message.status[0] for message in diagnostics]
            refused = any('boxes not used' in status.message for status in statuses)
            return bool(detections and pictures and refused)

        probe.wait_for(seen)
    (found,) = detections[0].detections
    assert detections[0].header == found.header == picture().header
    assert found.results[0].hypothesis.class_id == 'ball'
    assert found.results[0].hypothesis.score == pytest.approx(0.9)
    # The image occupies rows 8 to 24 of the input, at half size.
    assert (found.bbox.center.position.x, found.bbox.center.position.y) == (32.0, 24.0)
    assert (found.bbox.size_x, found.bbox.size_y) == (32.0, 16.0)
    drawn = np.frombuffer(pictures[0].data, np.uint8).reshape(HEIGHT, WIDTH, 3)
    assert pictures[0].header == picture().header
    # The caption may extend to the right of the box.
    assert drawn[20, 16].any() and not drawn[:, :16].any()
    status = next(s.status[0] for s in diagnostics if 'boxes not used' in s.status[0].message)
    assert status.level == DiagnosticStatus.WARN
    assert status.name == 'robot_1/inference_node: detection'
    assert 'a box lies outside the image' in status.message


def test_detector_filters_classes_and_warns_of_a_fallback(ros_environment, processes, tmp_path):
    """Only the wanted label is published, and the diagnostics have the warning."""
    logits = np.full((1, 20, 3), -5.5, np.float32)
    logits[0, 0, 0] = logits[0, 1, 1] = 2.0
    boxes = np.tile(np.float32([0.5, 0.5, 0.2, 0.2]), (1, 20, 1))
    model = answering_model(tmp_path / 'm.onnx', [1, 3, 32, 32], {'dets': boxes, 'labels': logits})
    providers = ['TensorrtExecutionProvider', 'CPUExecutionProvider']
    node = start(processes, model, labels=['ball', 'cone'], classes=['cone'], providers=providers)
    with NodeProbe('/robot_1') as probe:
        camera = probe.publisher(Image, 'image', qos_profile_sensor_data)
        detections = probe.collect(Detection2DArray, 'detections')
        diagnostics = probe.collect(DiagnosticArray, '/diagnostics')
        node.wait_for_output('detr, 2 labels')

        def warnings() -> list[str]:
            statuses = [message.status[0] for message in diagnostics]
            return [each.message for each in statuses if each.level == DiagnosticStatus.WARN]

        def seen() -> bool:
            camera.publish(picture())
            return bool(detections and any('running on CPU' in each for each in warnings()))

        probe.wait_for(seen)
    assert [each.results[0].hypothesis.class_id for each in detections[0].detections] == ['cone']
    assert any(each.startswith('running on CPUExecutionProvider: Tensorrt') for each in warnings())
