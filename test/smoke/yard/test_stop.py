"""The fleet stop: a request at one robot closes the velocity gate of every robot."""

from __future__ import annotations

from geometry_msgs.msg import Twist
from nav_msgs.msg import Odometry
from swarm_testing.node_probe import NodeProbe

from swarm_consensus.client import Status, SwarmClient

SPEED_MPS = 0.5


class Base:
    """A controller that always drives, and a base that follows the gate and reports its speed."""

    def __init__(self, probe: NodeProbe, robot: str) -> None:
        self.speed_mps = 0.0
        self._controller = probe.publisher(Twist, f'/{robot}/cmd_vel_in', 1)
        self._odometry = probe.publisher(Odometry, f'/{robot}/odom', 1)
        probe.node.create_subscription(Twist, f'/{robot}/cmd_vel', self._drive, 1)
        probe.node.create_timer(0.05, self._tick)

    def _drive(self, command: Twist) -> None:
        self.speed_mps = command.linear.x

    def _tick(self) -> None:
        command = Twist()
        command.linear.x = SPEED_MPS
        self._controller.publish(command)
        odometry = Odometry()
        odometry.twist.twist.linear.x = self.speed_mps
        self._odometry.publish(odometry)


def test_all_robots_rest_from_a_stop_until_its_release(swarm):
    with NodeProbe('/') as probe:
        bases = [Base(probe, robot) for robot in swarm.names]
        client = SwarmClient(probe.node, robot='robot_1')
        probe.wait_for(lambda: all(base.speed_mps == SPEED_MPS for base in bases))

        stopping = client.fleet.stop()
        probe.wait_for(stopping.done)
        stopped = stopping.result()
        assert stopped.at_rest and len(stopped.robots) == 2
        assert [base.speed_mps for base in bases] == [0.0, 0.0]

        releasing = client.fleet.release(stopped.stops)
        probe.wait_for(releasing.done)
        assert releasing.result().status is Status.DECIDED
        probe.wait_for(lambda: all(base.speed_mps == SPEED_MPS for base in bases))
        client.close()
