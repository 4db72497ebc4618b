"""Collects the diagnostic statuses of all nodes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
import threading
import time

from diagnostic_msgs.msg import DiagnosticArray
import msgspec
from rclpy.node import Node
from rclpy.qos import QoSProfile, ReliabilityPolicy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.machine import MACHINE, MachineReport

# Nodes report every one or two seconds.
FRESH_S = 5.0
# Any node may publish diagnostics.
STATUSES_MAX = 10_000
_QOS = QoSProfile(depth=200, reliability=ReliabilityPolicy.BEST_EFFORT)


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """
    The newest diagnostic status of one name.

    :param name: `<full name of the node>: <subject>`, with a leading slash.
    :param count: how often it has arrived.
    :param received_s: when it last arrived, on the monotonic clock.
    :param machine: the report in the status of a consensus_node.
    :param clock_s: by how much that machine's clock is at least ahead of ours. A message is only
        ever late, so this is the largest difference seen.
    """

    name: str
    level: int
    message: str
    values: Mapping[str, str]
    count: int = 1
    received_s: float = 0.0
    machine: MachineReport | None = None
    clock_s: float | None = None

    @property
    def subject(self) -> str:
        """The part of the name after the node."""
        return self.name.partition(': ')[2]


class StatusCollector:
    """Keeps the newest status of each name. Any thread may read them."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._statuses: dict[str, NodeStatus] = {}

    def subscribe(self, node: Node) -> None:
        """Subscribe on a node, which owns the subscription."""
        node.create_subscription(DiagnosticArray, '/diagnostics', self.add, _QOS)

    def add(self, message: DiagnosticArray) -> None:
        """Add the statuses of a message that has just arrived."""
        now_ns = time.time_ns()
        for status in message.status:
            name = '/' + status.name.lstrip('/')
            before = self._statuses.get(name)
            if before is None and len(self._statuses) >= STATUSES_MAX:
                continue
            values = {pair.key: pair.value for pair in status.values}
            machine = _machine(values)
            clocks_s = [] if machine is None else [(machine.time_ns - now_ns) / SECOND]
            clocks_s += [] if before is None or before.clock_s is None else [before.clock_s]
            with self._lock:
                self._statuses[name] = NodeStatus(
                    name,
                    status.level[0],
                    status.message,
                    values,
                    1 if before is None else before.count + 1,
                    time.monotonic(),
                    machine,
                    max(clocks_s, default=None),
                )

    def subjects(self) -> set[str]:
        """Return the subjects of all statuses that have arrived."""
        with self._lock:
            return {each.subject for each in self._statuses.values()}

    def newest(self, subject: str) -> NodeStatus | None:
        """Return the status with this subject that has arrived last."""
        with self._lock:
            found = [each for each in self._statuses.values() if each.subject == subject]
        return max(found, key=lambda each: each.received_s, default=None)

    def by_robot(self, namespaces: Mapping[str, str]) -> dict[str, list[NodeStatus]]:
        """Return the fresh statuses of the nodes in each robot's namespace."""
        with self._lock:
            statuses = sorted(self._statuses.items())
        robots = {namespace.rstrip('/'): robot for robot, namespace in namespaces.items()}
        found: dict[str, list[NodeStatus]] = {robot: [] for robot in namespaces}
        for name, status in statuses:
            robot = robots.get(name.partition(': ')[0].rpartition('/')[0])
            if robot is not None and time.monotonic() - status.received_s <= FRESH_S:
                found[robot].append(status)
        return found


def _machine(values: Mapping[str, str]) -> MachineReport | None:
    """Return the report in a status; None if it has none, or an invalid one."""
    try:
        return msgspec.json.decode(values.get(MACHINE, ''), type=MachineReport)
    except msgspec.DecodeError:
        return None
