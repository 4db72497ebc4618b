"""
Latency from beliefs to the committed decision on all robots, over DDS between processes.

The baseline, measured in the same run, is a plain publish/subscribe ping-pong between two processes
with a message of the same size.
"""

from __future__ import annotations

from collections.abc import Sequence
from statistics import median
import subprocess
import sys
import threading
import time
from typing import Any

from bench.clusters import wait_or_kill
from bench.rows import percentile, row
from bench.swarm_processes import Robots, loopback

SUBJECTS = 300
PINGS = 2000
LABELS = [f'label_{n}' for n in range(10)]
# 98 % for the first label: above the default `confidence`, so no decision waits for its deadline.
LOG_LIKELIHOOD = [0.0] + [-6.0] * (len(LABELS) - 1)
PERIOD_S = 0.02
# Maximum median latency in DDS round trips, by number of robots.
GOALS = {3: 16.0, 5: 24.0}


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows; each is the median of the rounds."""
    result = []
    for robots, goal in GOALS.items():
        measured = []
        for _ in range(rounds):
            with loopback(robots=robots):
                floors, (p50, p99) = ping_pong(), decisions(robots)
            measured.append((p50 / floors[0], p50, p99, *floors))
        ratio, p50, p99, floor_p50, floor_p99 = map(median, zip(*measured, strict=True))
        name = f'belief to committed decision on all of {robots} robots'
        result += [
            row(f'{name}, p50', p50, 'ms', goal=20.0, floor=floor_p50),
            row(f'{name}, p99', p99, 'ms', goal=100.0, floor=floor_p99),
            row(f'{name}, p50, in DDS ping-pongs', ratio, 'times', goal=goal),
        ]
    return result


def decisions(robots: int) -> tuple[float, float]:
    """Return p50 and p99 of the latency for one swarm size, ms."""
    import rclpy

    parameters = {
        'subjects': '[sign]',
        'subject.sign.labels': '[' + ','.join(LABELS) + ']',
        'subject.sign.quorum': 'all',
        'subject.sign.revise': 'never',
    }
    rclpy.init()
    try:
        with Robots(robots, parameters) as swarm:
            probe = Probe(swarm.names)
            try:
                probe.wait_until_ready()
                latencies = [probe.measure(n) * 1e3 for n in range(SUBJECTS)]
            finally:
                probe.close()
    finally:
        rclpy.try_shutdown()
    return percentile(latencies, 50), percentile(latencies, 99)


class Probe:
    """Publishes the beliefs of all robots and waits for all their decisions."""

    def __init__(self, names: list[str]) -> None:
        from rclpy.node import Node
        from rclpy.qos import DurabilityPolicy, QoSProfile

        from swarm_consensus.core.radio.wire.hashes import labels_hash
        from swarm_consensus.core.ros.context import make_executor
        from swarm_consensus.msg import Belief, Decision, SwarmStatus

        self._names = names
        self._hash = labels_hash(LABELS)
        self._node = Node('probe', start_parameter_services=False, enable_rosout=False)
        latched = QoSProfile(depth=100, durability=DurabilityPolicy.TRANSIENT_LOCAL)
        self._changed = threading.Condition()
        self._decided: dict[str, set[str]] = {}
        self._ready: set[str] = set()
        self._publishers = {}
        for name in names:
            self._publishers[name] = self._node.create_publisher(Belief, f'/{name}/belief', 100)
            self._node.create_subscription(
                Decision,
                f'/{name}/decision',
                lambda m, name=name: self._on_decision(name, m),
                latched,
            )
            self._node.create_subscription(
                SwarmStatus,
                f'/{name}/swarm_status',
                lambda m, name=name: self._on_status(name, m),
                latched,
            )
        self._belief = Belief
        self._executor = make_executor()
        self._executor.add_node(self._node)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._spin)
        self._thread.start()

    def _spin(self) -> None:
        while not self._stop.is_set():
            self._executor.spin_once(timeout_sec=0.5)

    def _on_decision(self, robot: str, message: Any) -> None:
        if message.status != message.STATUS_DECIDED:
            return
        with self._changed:
            self._decided.setdefault(message.subject, set()).add(robot)
            self._changed.notify()

    def _on_status(self, robot: str, message: Any) -> None:
        with self._changed:
            if message.leader and len(message.alive) == len(self._names):
                self._ready.add(robot)
            self._changed.notify()

    def wait_until_ready(self) -> None:
        """Wait until there is a leader and all robots have discovered each other."""
        with self._changed:
            if not self._changed.wait_for(lambda: len(self._ready) == len(self._names), 30):
                raise RuntimeError(f'only {sorted(self._ready)} became ready within 30 s')
        deadline = time.monotonic() + 20
        while any(p.get_subscription_count() == 0 for p in self._publishers.values()):
            if time.monotonic() > deadline:
                raise RuntimeError('a robot does not listen to its beliefs')
            time.sleep(0.05)
        time.sleep(0.5)

    def wait_for_believers(self) -> None:
        """Wait until another node of each robot publishes beliefs."""
        deadline = time.monotonic() + 60
        while any(self._node.count_publishers(f'/{name}/belief') < 2 for name in self._names):
            if time.monotonic() > deadline:
                raise RuntimeError('an inference node did not start within 60 s')
            time.sleep(0.1)

    def measure(self, number: int) -> float:
        """Return the seconds from the first belief to the last robot's decision."""
        subject = f'sign/{number}'
        began = self.believe(subject, number)
        with self._changed:
            done = self._changed.wait_for(
                lambda: len(self._decided.get(subject, ())) == len(self._names), 10
            )
        if not done:
            raise RuntimeError(f"'{subject}' was not decided everywhere within 10 s")
        elapsed = time.perf_counter() - began
        time.sleep(PERIOD_S)
        return elapsed

    def believe(self, subject: str, number: int) -> float:
        """Publish a belief about a subject to all robots, and return the start time."""
        messages = []
        for name in self._names:
            message = self._belief()
            message.robot = name
            message.subject = subject
            message.labels_hash = self._hash
            message.log_likelihood = LOG_LIKELIHOOD
            message.sequence = number + 1
            messages.append((self._publishers[name], message))
        stamp = self._node.get_clock().now().to_msg()
        began = time.perf_counter()
        for publisher, message in messages:
            message.header.stamp = stamp
            publisher.publish(message)
        return began

    def wait_for_any(self, subjects: Sequence[str]) -> list[str]:
        """Wait until all robots have decided any of the subjects; return the decided ones."""

        def done() -> list[str]:
            everybody = len(self._names)
            return [s for s in subjects if len(self._decided.get(s, ())) == everybody]

        with self._changed:
            if not self._changed.wait_for(lambda: bool(done()), 10):
                raise RuntimeError(f'none of {len(subjects)} subjects was decided within 10 s')
            return done()

    def close(self) -> None:
        """Stop the executor and destroy the node."""
        self._stop.set()
        self._thread.join()
        self._executor.shutdown()
        self._node.destroy_node()


def ping_pong(size: int = 200) -> tuple[float, float]:
    """Return p50 and p99 of a round trip of `size` bytes between two processes, ms."""
    import rclpy
    from rclpy.node import Node

    from swarm_consensus.core.ros.context import make_executor
    from swarm_consensus.msg import Frame

    echo = subprocess.Popen([sys.executable, '-m', 'bench.echo'], stdin=subprocess.PIPE)
    try:
        rclpy.init()
        node = Node('ping', start_parameter_services=False, enable_rosout=False)
        executor = make_executor()
        executor.add_node(node)
        got = [0]
        node.create_subscription(Frame, '/pong', lambda m: got.__setitem__(0, m.sequence), 10)
        publisher = node.create_publisher(Frame, '/ping', 10)
        message = Frame(batch=bytes(size))
        times: list[float] = []
        deadline = time.monotonic() + 20
        sequence = 0
        while len(times) < PINGS:
            if time.monotonic() > deadline:
                raise RuntimeError('the echo process did not answer')
            sequence += 1
            message.sequence = sequence
            began = time.perf_counter()
            publisher.publish(message)
            # A lost first message must not stop the measurement: give it 0.2 s.
            while got[0] != sequence and time.perf_counter() - began < 0.2:
                executor.spin_once(timeout_sec=0.05)
            if got[0] == sequence:
                times.append((time.perf_counter() - began) * 1e3)
        executor.shutdown()
        node.destroy_node()
    finally:
        rclpy.try_shutdown()
        if echo.stdin is not None:
            echo.stdin.close()
        wait_or_kill(echo)
    return percentile(times, 50), percentile(times, 99)
