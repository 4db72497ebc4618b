"""
One robot of a formation round a moving target; docs/numbers.md has its swarm.yaml.

    python -m swarm_consensus.examples.formation --ros-args -r __ns:=/robot_1 -p angle:=1.57

It gives its `sighting` of the target to the swarm, and drives to its own place on a circle round
the swarm's answer. `sighting` and `pose` are in a frame that all robots share. The base is
holonomic, and its axes stay parallel to that frame.
"""

from __future__ import annotations

import math
from time import monotonic

from geometry_msgs.msg import PointStamped, PoseStamped, Twist
import rclpy
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.executors import ExternalShutdownException
from rclpy.node import Node
from rclpy.time import Time

from swarm_consensus.client import NumberEstimate, Status, SwarmClient, SwarmClientError

RADIUS_M = 2.0
DEVIATION_M = 0.05  # of the sensor's noise
GAIN_PER_S = 2.0
SPEED_MAX_MPS = 1.0
# Each read is valid for this long, so the robot stops soon after its consensus_node dies.
READ_VALID_S = 0.5


class FormationNode(Node):
    """Keeps one place in the formation, and stands still without a DECIDED answer."""

    def __init__(self) -> None:
        super().__init__('formation')
        angle = self.declare_parameter('angle', 0.0).get_parameter_value().double_value
        self.offset = (RADIUS_M * math.cos(angle), RADIUS_M * math.sin(angle))
        self.target: dict[str, NumberEstimate] = {}
        self.asked_at = -math.inf
        self.sighting: PointStamped | None = None
        self.swarm = SwarmClient(self)
        self.cmd_vel = self.create_publisher(Twist, 'cmd_vel', 1)
        self.create_subscription(PointStamped, 'sighting', self.on_sighting, 1)
        self.create_subscription(PoseStamped, 'pose', self.on_pose, 1)
        # In a group of its own, a call that waits for a dead node cannot block the steering.
        self.create_timer(0.1, self.ask_swarm, MutuallyExclusiveCallbackGroup())

    def on_sighting(self, sighting: PointStamped) -> None:
        """Keep the newest measurement."""
        self.sighting = sighting

    async def ask_swarm(self) -> None:
        """Give a new measurement to this robot's node, and read the swarm's answer."""
        seen = self.sighting
        self.sighting = None
        asked_at = monotonic()
        try:
            if seen is not None:
                values = {'x': seen.point.x, 'y': seen.point.y}
                age_ns = (self.get_clock().now() - Time.from_msg(seen.header.stamp)).nanoseconds
                await self.swarm.measure('target', values, DEVIATION_M, age=max(0, age_ns) / 1e9)
            answer = (await self.swarm.read('target', linearizable=False)).decision
        except SwarmClientError as error:
            self.get_logger().warning(str(error))
            return
        # An expired answer is UNDECIDED.
        self.target = answer.numbers if answer and answer.status is Status.DECIDED else {}
        self.asked_at = asked_at

    def on_pose(self, own: PoseStamped) -> None:
        """Drive towards this robot's place, or stop."""
        command = Twist()
        if self.target and monotonic() - self.asked_at < READ_VALID_S:
            dx = self.target['x'].value + self.offset[0] - own.pose.position.x
            dy = self.target['y'].value + self.offset[1] - own.pose.position.y
            gain = SPEED_MAX_MPS / max(math.hypot(dx, dy), SPEED_MAX_MPS / GAIN_PER_S)
            command.linear.x = gain * dx
            command.linear.y = gain * dy
        self.cmd_vel.publish(command)


def main() -> None:
    """Run the node until shutdown."""
    rclpy.init()
    node = FormationNode()
    try:
        rclpy.spin(node)
    except (KeyboardInterrupt, ExternalShutdownException):
        pass
    finally:
        node.swarm.close()
        node.destroy_node()
        rclpy.try_shutdown()


if __name__ == '__main__':
    main()
