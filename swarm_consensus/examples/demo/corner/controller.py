"""Drives the robot in Gazebo at top speed, through its gate, and records how fast it really is."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
import math
from pathlib import Path
import signal
import sys
import time

from geometry_msgs.msg import Twist
import msgspec
from nav_msgs.msg import Odometry
import rclpy
from rclpy.node import Node
from rclpy.qos import qos_profile_sensor_data
from rclpy.signals import SignalHandlerOptions

from swarm_consensus.core.base.geometry.rigid import quaternion_yaw
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.examples.demo.corner.scene import (
    DRIVE_S_MAX,
    DRIVER,
    CornerRun,
    CornerSample,
    CornerScene,
    DriverAnswer,
    arena_of,
    has_arrived,
    steer,
)
from swarm_consensus.features.stop.node.rule_topics import subscribe_to_answers
from swarm_consensus.msg import StopState
from swarm_consensus.simulation.gazebo.robot_model import GROUND_TRUTH

# Real times: the longest wait for the start, and for the next pose during the drive.
START_S_MAX = 300.0
SILENCE_S_MAX = 60.0
# The gate takes a controller that is silent for 0.5 s for dead, however slow the simulation is.
COMMAND_PERIOD_S = 0.05


class CornerController:
    """
    The controller of one drive. It starts once the gate is open and any other robot has answered.

    :ivar samples: the drive so far.
    """

    def __init__(self, node: Node, scene: CornerScene) -> None:
        self.samples: list[CornerSample] = []
        self._scene = scene
        self._answer = DriverAnswer()
        self._hold = 'stop_state is silent'
        self._began_s: float | None = None
        self._deadline_s = time.monotonic() + START_S_MAX
        self._command = Twist()
        subscribe_to_answers(node, self._answer.answers)
        node.create_subscription(StopState, 'stop_state', self._on_stop_state, latched_qos(1))
        node.create_subscription(Odometry, GROUND_TRUTH, self._on_pose, qos_profile_sensor_data)
        commands = node.create_publisher(Twist, 'cmd_vel_in', reliable_qos(1))
        node.create_timer(COMMAND_PERIOD_S, lambda: commands.publish(self._command))

    def is_done(self) -> bool:
        """Return whether the drive is over; raise TimeoutError if it is stuck."""
        if time.monotonic() > self._deadline_s:
            reason = self._hold or 'there is no answer, or no pose'
            raise TimeoutError(f'the robot does not drive: {reason}')
        if not self.samples:
            return False
        last = self.samples[-1]
        return has_arrived(self._scene, last.position) or last.time_s > DRIVE_S_MAX

    def _on_stop_state(self, message: StopState) -> None:
        # Without an incarnation, the gate has not reported yet.
        self._hold = message.reason if message.incarnation else 'velocity_gate is silent'

    def _on_pose(self, message: Odometry) -> None:
        now_s = message.header.stamp.sec + message.header.stamp.nanosec / SECOND
        answer = self._answer.at(time.monotonic_ns())
        if self._began_s is None:
            if self._hold or not (answer or self._scene is CornerScene.ALONE):
                return
            self._began_s = now_s
        self._deadline_s = time.monotonic() + SILENCE_S_MAX
        at = message.pose.pose.position
        turn = message.pose.pose.orientation
        velocity = message.twist.twist.linear
        speed_mps = math.hypot(velocity.x, velocity.y)
        self.samples.append(CornerSample(now_s - self._began_s, (at.x, at.y), speed_mps, answer))
        pose = at.x, at.y, quaternion_yaw(turn.x, turn.y, turn.z, turn.w)
        self._command.linear.x, self._command.angular.z = steer(pose)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the program; returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('scene', choices=[scene.name for scene in CornerScene])
    parser.add_argument('seed', type=int)
    parser.add_argument('result', type=Path)
    options = parser.parse_args(arguments)
    scene = CornerScene[options.scene]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    rclpy.init(args=[], signal_handler_options=SignalHandlerOptions.NO)
    node = Node('corner_controller', namespace=DRIVER)
    controller = CornerController(node, scene)
    executor = make_executor()
    executor.add_node(node)
    print(f'{scene.value} ...', flush=True)
    try:
        while not controller.is_done():
            executor.spin_once(timeout_sec=COMMAND_PERIOD_S)
    except KeyboardInterrupt:
        return 130
    except TimeoutError as error:
        print(error, file=sys.stderr)
        return 1
    finally:
        executor.shutdown()
        node.destroy_node()
        rclpy.try_shutdown()
    run = CornerRun(scene, arena_of(scene, options.seed), tuple(controller.samples))
    options.result.write_bytes(msgspec.json.encode(run))
    return 0


if __name__ == '__main__':
    sys.exit(main())
