"""A service, a button or the command line stops all robots until they are released."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
import math
import re
import subprocess
import sys
import time

from geometry_msgs.msg import Twist, TwistStamped
from nav_msgs.msg import Odometry
import pytest
import rclpy
from std_msgs.msg import Bool
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import FleetMotion, Motion, Status, SwarmClient
from swarm_consensus.core.client.calls import RESEND_S
from swarm_consensus.features.stop.node.velocity_gate import STAMPED

# `swarm stop` in a process that cannot import ROS, so only the stop socket works.
STOP_WITHOUT_ROS = """
import sys
sys.modules['rclpy'] = None
from swarm_consensus.cli.main import main
main(['stop', '--robot', 'robot_2', 'robot_3'])
"""


@pytest.fixture
def swarm(processes):
    robots = RobotProcesses(processes, 3)
    robots.start_all()
    robots.wait_for_quorum()
    return robots


def swarm_stop(*words: str) -> tuple[int, str, str]:
    """Run `swarm stop`; returns exit code, output and errors."""
    return run_swarm('stop', *words)


@contextmanager
def ros() -> Iterator[None]:
    """Initialize and shut down rclpy, like the context manager of rclpy.init() since Kilted."""
    rclpy.init()
    try:
        yield
    finally:
        rclpy.shutdown()


def press(robot: str) -> None:
    """Press a robot's stop button and wait for the acknowledgement."""
    with ros():
        node = rclpy.create_node('button')
        button = node.create_publisher(Bool, f'/{robot}/stop_button', 10)
        while not button.get_subscription_count():
            rclpy.spin_once(node, timeout_sec=0.05)
        button.publish(Bool(data=True))
        assert button.wait_for_all_acked(rclpy.duration.Duration(seconds=WAIT_S))


@pytest.mark.parametrize(
    'delays_ms',
    [
        pytest.param((0, 2, 5, 10, 20, 39), id='some delays'),
        pytest.param(range(40), id='every delay', marks=pytest.mark.soak),
    ],
)
def test_retry_at_the_deadline_does_not_report_reachable_robots_as_unreachable(swarm, delays_ms):
    async def stop_repeatedly():
        async with SwarmClient.connect('robot_1') as client:
            await client.fleet.motion(timeout=WAIT_S)
            # Without gates, each stop waits for its deadline, which is close to the first retry.
            timeouts = [RESEND_S + each / 1000 for each in delays_ms]
            answers = [await client.fleet.stop(timeout=each) for each in timeouts]
            (await client.fleet.release(timeout=WAIT_S)).raise_for_status()
            return answers

    for stopped in asyncio.run(stop_repeatedly()):
        assert [each.motion for each in stopped.robots] == [Motion.UNKNOWN] * 3


def test_stop_and_release_work_by_service_button_and_cli(swarm, monkeypatch):
    # Without gates, the robot responds to a stop only at its deadline, and may stall just then.
    monkeypatch.setattr('swarm_consensus.core.client.calls.GRACE_S', WAIT_S)

    async def by_client():
        async with SwarmClient.connect('robot_1') as client:
            free = await client.fleet.motion(timeout=WAIT_S)
            stopped = await client.fleet.stop(timeout=5.0)
            bad = await client.fleet.release(['no stop'])
            async with SwarmClient.connect('robot_1') as other:
                second = await other.fleet.stop(timeout=0.1)
                assert second.other_stops == stopped.stops
                assert (await other.fleet.release(stopped.stops)).status is Status.REFUSED
                assert (await other.fleet.release(timeout=WAIT_S)).stops == second.stops
            released = await client.fleet.release(stopped.stops, timeout=WAIT_S)
            return free, stopped, bad, released

    free, stopped, bad, released = asyncio.run(by_client())
    assert {each.robot: each.motion for each in free.robots} == dict.fromkeys(
        swarm.names, Motion.RELEASED
    )
    # The robots have received the stop, but have no gate to report whether they move.
    assert not stopped.at_rest and len(stopped.stops) == 1
    assert bad.status is Status.REFUSED and "'no stop' is not the name of a stop" in bad.reason
    assert released.status is Status.DECIDED and released.stops == stopped.stops

    press('robot_2')
    swarm['robot_3'].wait_for_output('this robot stops: robot_2:')
    swarm.kill(['robot_1'])
    end = time.monotonic() + WAIT_S
    out = ''
    while not ('robot_1          NOT HEARD' in out and 'stops in force: robot_2:' in out):
        assert time.monotonic() < end, out
        code, out, _ = swarm_stop('--look', '--robot', 'robot_3', '--timeout', '5')
        assert code == 1
    code, out, error = swarm_stop('--release', '--timeout', str(WAIT_S))
    assert (code, error) == (0, '') and out.startswith('released: robot_2:')


def test_cli_stops_local_robots_without_ros_and_only_once(processes):
    robots = RobotProcesses(processes, 3)
    robots.start_all(['robot_1', 'robot_2'])
    # This robot has no stop socket.
    robots.start('robot_3', {'local_channel': False})
    robots.wait_for_quorum()

    def look() -> str:
        return swarm_stop('--look', '--robot', 'robot_2')[1]

    wait_until(look, lambda out: 'stops in force: none' in out)
    done = subprocess.run(
        [sys.executable, '-c', STOP_WITHOUT_ROS], capture_output=True, text=True, timeout=WAIT_S
    )
    assert 'the stop was sent to /robot_2 on this host, but not confirmed' in done.stderr
    robots['robot_1'].wait_for_output('this robot stops: robot_2:')

    # Without gates, the verb waits for its whole timeout.
    swarm_stop('--timeout', '2', '--robot', *robots.names)
    stops = r'force: robot_1:\d+#1, robot_2:\d+#2, robot_3:\d+#1\n'
    wait_until(look, lambda out: re.search(stops, out))


class Base:
    """A controller that always drives, and a base that follows the gate's output."""

    def __init__(self, robot: str) -> None:
        self._kind = kind = TwistStamped if STAMPED else Twist
        self._node = node = rclpy.create_node('base')
        self._controller = node.create_publisher(kind, f'/{robot}/cmd_vel_in', 1)
        self._odometry = node.create_publisher(Odometry, f'/{robot}/odom', 1)
        node.create_subscription(kind, f'/{robot}/cmd_vel', self._drive, 1)
        node.create_timer(0.05, self._tick)
        self.wanted = 0.5
        self.speed = math.nan

    def _drive(self, message: Twist | TwistStamped) -> None:
        self.speed = (message.twist if STAMPED else message).linear.x

    def _tick(self) -> None:
        message = self._kind()
        (message.twist if STAMPED else message).linear.x = self.wanted
        self._controller.publish(message)
        odometry = Odometry()
        odometry.twist.twist.linear.x = self.speed
        self._odometry.publish(odometry)

    def run_until(self, done: Callable[[], bool], timeout: float = WAIT_S) -> None:
        spin = lambda seconds: rclpy.spin_once(self._node, timeout_sec=seconds)
        wait_until(lambda: f'speed {self.speed}', lambda _: done(), pause=spin, timeout_s=timeout)

    def intrude(self, robot: str) -> Callable[[], object]:
        """Add a publisher that bypasses the gate, and return a function that removes it."""
        publisher = self._node.create_publisher(self._kind, f'/{robot}/cmd_vel', 1)
        return lambda: self._node.destroy_publisher(publisher)


def test_velocity_gate_blocks_commands_during_a_stop(processes):
    robots = RobotProcesses(processes, 1)
    command = [
        sys.executable,
        '-m',
        'swarm_consensus.features.stop.node.velocity_gate',
        '--ros-args',
    ]
    gate = processes.start([*command, '-r', '__ns:=/robot_1'], 'gate')

    async def ask(stop: bool) -> FleetMotion | None:
        async with SwarmClient.connect('robot_1') as client:
            if stop:
                return await client.fleet.stop(owner='test', timeout=WAIT_S)
            assert (
                await client.fleet.release(owner='test', timeout=WAIT_S)
            ).status is Status.DECIDED
            return None

    with ros():
        base = Base('robot_1')

        def asked(stop: bool) -> FleetMotion | None:
            """Request a stop or release while the base keeps spinning."""
            with ThreadPoolExecutor(1) as pool:
                answer = pool.submit(asyncio.run, ask(stop))
                base.run_until(answer.done)
                return answer.result()

        # The gate holds only until the robot runs.
        base.run_until(lambda: base.speed == 0.0)
        robots.start_all()
        base.run_until(lambda: base.speed == 0.5)
        robots.wait_for_quorum()
        stopped = asked(stop=True)
        assert stopped is not None and stopped.at_rest and base.speed == 0.0
        asked(stop=False)
        base.run_until(lambda: base.speed == 0.5)

        base.wanted = math.nan
        base.run_until(lambda: base.speed == 0.0 and 'velocity that is not finite' in gate.output)
        base.wanted = 0.5
        base.run_until(lambda: base.speed == 0.5)

        end = base.intrude('robot_1')
        base.run_until(lambda: base.speed == 0.0)
        gate.wait_for_output('/base also publishes on /robot_1/cmd_vel')
        end()
        base.run_until(lambda: base.speed == 0.5)

        robots.kill(['robot_1'])
        base.run_until(lambda: base.speed == 0.0)
        gate.wait_for_output('consensus_node has been silent')
