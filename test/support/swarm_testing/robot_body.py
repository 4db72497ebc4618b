"""
The other nodes of a robot: a camera, a detector, an idle worker, and a private topic.

    python -m swarm_testing.robot_body ROBOT X DIRECTORY

The camera shows the last of the files DIRECTORY/<sign>/ROBOT.npy, with <sign> as its frame.
The detector of robot_1 sees a box.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
import sys

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from geometry_msgs.msg import TransformStamped
import numpy as np
import rclpy
from rclpy.executors import ExternalShutdownException
from rclpy.qos import qos_profile_sensor_data
from sensor_msgs.msg import Image
from std_msgs.msg import String
from tf2_msgs.msg import TFMessage
from vision_msgs.msg import Detection3D, Detection3DArray, ObjectHypothesisWithPose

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
    tf = node.create_publisher(TFMessage, 'tf', 10)
    detections = node.create_publisher(Detection3DArray, 'detections_3d', 10)
    values = {'model': 'm.onnx', 'rate_hz': '2', 'result_age_s': '0', 'last_detections': 'box'}
    detector = DiagnosticStatus(name=f'{robot}/body: detection', hardware_id=robot)
    detector.values = [KeyValue(key=key, value=value) for key, value in values.items()]

    def detect() -> None:
        pose = TransformStamped(child_frame_id='base_link')
        pose.header.frame_id, pose.header.stamp = 'map', node.get_clock().now().to_msg()
        pose.transform.translation.x = float(x)
        tf.publish(TFMessage(transforms=[pose]))
        box = ObjectHypothesisWithPose()
        box.hypothesis.class_id, box.hypothesis.score, box.pose.pose.position.y = 'box', 0.9, 2.0
        seen = Detection3DArray(detections=[Detection3D(results=[box])] * (robot == 'robot_1'))
        seen.header.frame_id, seen.header.stamp = 'base_link', pose.header.stamp
        detections.publish(seen)

    def publish() -> None:
        detect()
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
