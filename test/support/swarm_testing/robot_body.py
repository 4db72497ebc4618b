"""
The other nodes of a robot: a camera, a detector's status, an idle worker, and a private topic.

    python -m swarm_testing.robot_body ROBOT X DIRECTORY

The camera shows the last of the files DIRECTORY/<sign>/ROBOT.npy, with <sign> as its frame.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
import sys

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
import numpy as np
import rclpy
from rclpy.executors import ExternalShutdownException
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from std_msgs.msg import String

from swarm_consensus.msg import WorkerState

PERIOD_S = 0.5


def main(robot: str, x: str, directory: str) -> None:
    """Publish until the process is told to end."""
    rclpy.init()
    node = rclpy.create_node('body', namespace=robot)
    camera = node.create_publisher(Image, 'image', qos_profile_sensor_data)
    worker = node.create_publisher(WorkerState, 'worker', 1)
    diary = node.create_publisher(String, 'diary', 1)
    diagnostics = node.create_publisher(DiagnosticArray, '/diagnostics', 1)
    values = {'model': 'm.onnx', 'rate_hz': '2', 'result_age_s': '0', 'last_detections': 'box'}
    detector = DiagnosticStatus(name=f'{robot}/body: detection', hardware_id=robot)
    detector.values = [KeyValue(key=key, value=value) for key, value in values.items()]

    def publish() -> None:
        diagnostics.publish(DiagnosticArray(status=[detector]))
        diary.publish(String(data='dear diary'))
        worker.publish(WorkerState(on_duty=True, x=float(x)))
        for file in sorted(Path(directory).glob(f'sign*/{robot}.npy'))[-1:]:
            pixels = np.load(file)
            height, width = pixels.shape
            image = Image(height=height, width=width, step=width, encoding='mono8')
            image.header.stamp = node.get_clock().now().to_msg()
            image.header.frame_id, image.data = file.parent.name, pixels.tobytes()
            camera.publish(image)

    node.create_timer(PERIOD_S, publish)
    with suppress(KeyboardInterrupt, ExternalShutdownException):
        rclpy.spin(node)


if __name__ == '__main__':
    main(*sys.argv[1:])
