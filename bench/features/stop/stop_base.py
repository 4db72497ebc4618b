"""
Helper program that runs at a robot in the fleet stop benchmark.

`python -m bench.features.stop.stop_base drive ROBOT` runs a controller that always drives and the
base behind its velocity_gate, and prints when the base halts or moves. `... stop ROBOT N` acts as
an operator who stops and releases all robots N times. Times are seconds on the clock shared by all
processes of the machine.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
import sys
import time
from typing import Any

from geometry_msgs.msg import Twist, TwistStamped
import rclpy
from rclpy.executors import SingleThreadedExecutor

from swarm_consensus.features.stop.node.velocity_gate import STAMPED
from swarm_consensus.msg import RobotMotion
from swarm_consensus.srv import ReleaseStop, Stop

CONTROL_S = 0.05
SPEED = 0.5
# How long a stop lasts, and how long the robots drive before the next one.
STOPPED_S, DRIVING_S = 0.3, 0.6
ANSWER_S = 20.0


def _print(*words: object) -> None:
    print(*words, flush=True)


class Member:
    """A node in a robot's namespace, and its executor."""

    def __init__(self, robot: str, name: str) -> None:
        self.node = rclpy.create_node(name, namespace=f'/{robot}')
        self._executor = SingleThreadedExecutor()
        self._executor.add_node(self.node)

    def turn(self, seconds: float, done: Callable[[], Any] = lambda: False) -> bool:
        """Spin for `seconds` or until `done()` is true, and return `done()`."""
        until = time.monotonic() + seconds
        while not done() and (left := until - time.monotonic()) > 0:
            self._executor.spin_once(timeout_sec=min(left, 0.1))
        return bool(done())


def drive(robot: str) -> None:
    """Drive forever."""
    member = Member(robot, 'base')
    kind = TwistStamped if STAMPED else Twist
    controller = member.node.create_publisher(kind, 'cmd_vel_in', 1)
    wanted = kind()
    (wanted.twist if STAMPED else wanted).linear.x = SPEED
    moves: bool | None = None

    def obey(message: Any) -> None:
        nonlocal moves
        now = time.monotonic()
        moving = (message.twist if STAMPED else message).linear.x > 0.0
        if moving is not moves:
            moves = moving
            _print('moves' if moving else 'halted', now)

    member.node.create_subscription(kind, 'cmd_vel', obey, 1)
    member.node.create_timer(CONTROL_S, lambda: controller.publish(wanted))
    while True:
        member.turn(60.0)


def stop(robot: str, count: int) -> None:
    """Stop and release all robots `count` times."""
    member = Member(robot, 'person')
    stops = member.node.create_client(Stop, 'stop')
    releases = member.node.create_client(ReleaseStop, 'release_stop')
    if not member.turn(ANSWER_S, lambda: stops.service_is_ready() and releases.service_is_ready()):
        raise SystemExit(f'{robot} does not offer its services')
    # Add jitter, so that the calls are not synchronized with the robots.
    random = Random(1)
    for _ in range(count):
        member.turn(DRIVING_S + random.random() * CONTROL_S)
        _print('called', time.monotonic())
        answer = stops.call_async(Stop.Request(stop=True, timeout=STOPPED_S))
        if not member.turn(ANSWER_S, answer.done):
            raise SystemExit(f'{robot} does not answer')
        unheard = [
            each.robot for each in answer.result().robots if each.motion == RobotMotion.NOT_HEARD
        ]
        _print('unheard', *unheard)
        request = ReleaseStop.Request(stops=answer.result().stops, timeout=ANSWER_S)
        released = releases.call_async(request)
        if not member.turn(2 * ANSWER_S, released.done):
            raise SystemExit(f'{robot} does not release')
    _print('over')


def main() -> None:
    """Run the command given on the command line."""
    rclpy.init()
    what, robot, *count = sys.argv[1:]
    if what == 'drive':
        drive(robot)
    else:
        stop(robot, int(count[0]))


if __name__ == '__main__':
    main()
