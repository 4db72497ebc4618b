"""
A program that sends AMCL its initial pose, and exits when AMCL has published a pose.

AMCL's own parameter `set_initial_pose` would apply again after each respawn or reactivation, when
the robot is elsewhere.
"""

from __future__ import annotations

import math
import signal
import sys
import time

from geometry_msgs.msg import PoseWithCovarianceStamped
import rclpy
from rclpy.node import Node
from rclpy.signals import SignalHandlerOptions

from swarm_consensus.core.ros.node_log import NO_LOG_FILE
from swarm_consensus.core.ros.qos import latched_qos

# After a longer wait, the robot may have been moved. Nav2 itself waits 60 s for a pose.
TIMEOUT_S = 90.0
# AMCL's subscription may be best effort, so the pose is repeated.
PERIOD_S = 1.0
# A robot is placed by hand, to about 0.1 m and 0.1 rad.
_VARIANCE = 0.1**2


def _pose_message(frame: str, x: float, y: float, yaw: float) -> PoseWithCovarianceStamped:
    """Return the message. It has no stamp, so it holds for any clock."""
    message = PoseWithCovarianceStamped()
    message.header.frame_id = frame
    pose = message.pose.pose
    pose.position.x = x
    pose.position.y = y
    pose.orientation.z = math.sin(yaw / 2)
    pose.orientation.w = math.cos(yaw / 2)
    for diagonal in (0, 7, 35):
        message.pose.covariance[diagonal] = _VARIANCE
    return message


def _send(node: Node, message: PoseWithCovarianceStamped, topic: str, answer_topic: str) -> bool:
    answers: list[PoseWithCovarianceStamped] = []
    publisher = node.create_publisher(PoseWithCovarianceStamped, topic, 1)
    node.create_subscription(
        PoseWithCovarianceStamped, answer_topic, answers.append, latched_qos(1)
    )
    node.create_timer(PERIOD_S, lambda: publisher.publish(message))
    deadline_s = time.monotonic() + TIMEOUT_S
    while not answers and time.monotonic() < deadline_s:
        rclpy.spin_once(node)
    if not answers:
        node.get_logger().error(
            f'AMCL has published no pose on {answer_topic} within {TIMEOUT_S:.0f} s. It must be '
            'active, and get the map, scans and transforms. Check these, and restart the launch.'
        )
        return False
    position = answers[0].pose.pose.position
    node.get_logger().warning(
        f'AMCL starts at x = {position.x:.2f}, y = {position.y:.2f}. This is not verified: if the '
        'robot is elsewhere, as after a restart of the launch, stop the fleet and correct the pose.'
    )
    return True


def main(arguments: list[str]) -> int:
    """Take AMCL's input and output topics, the frame, x, y and yaw; return the exit code."""
    topic, answer_topic, frame, *numbers = arguments
    # There is nothing to clean up, so Ctrl-C needs no traceback.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    rclpy.init(args=list(NO_LOG_FILE), signal_handler_options=SignalHandlerOptions.NO)
    try:
        node = rclpy.create_node('initial_pose', namespace=topic.rpartition('/')[0])
        message = _pose_message(frame, *map(float, numbers))
        return 0 if _send(node, message, topic, answer_topic) else 1
    finally:
        rclpy.shutdown()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
