"""Finds the robot that a verb asks if the user names none."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import ExitStack
from pathlib import Path
import time

from rclpy.node import Node
from std_msgs.msg import String

from swarm_consensus.core.client.calls import DISCOVERY_TIMEOUT_S
from swarm_consensus.core.client.channel.wire import OFFER_TOPIC, ChannelOffer
from swarm_consensus.core.client.cli.own_node import create_own_node
from swarm_consensus.core.client.discovery import SETTLED_S, discovered_namespaces
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.msg import SwarmStatus

_SPIN_S = 0.05


class _RobotCandidates:
    """The robots whose status arrives, and those among them that run on this host."""

    def __init__(self, node: Node, listed: Collection[str]) -> None:
        self.statuses: dict[str, SwarmStatus] = {}
        self._node = node
        self._listed_namespaces = listed
        self._seen_namespaces: set[str] = set()
        self._local_namespaces: set[str] = set()

    def subscribe_to_new_robots(self) -> None:
        """Subscribe to the robots that are new in the graph."""
        for namespace in set(discovered_namespaces(self._node)) - self._seen_namespaces:
            self._seen_namespaces.add(namespace)
            if not self._listed_namespaces or namespace in self._listed_namespaces:
                self._subscribe(namespace)

    def preferred_namespace(self) -> str:
        """Return the namespace of a local robot, else of one with a quorum, else of any."""
        return min(
            self.statuses,
            key=lambda namespace: (
                namespace not in self._local_namespaces,
                not self.statuses[namespace].has_quorum,
                namespace,
            ),
        )

    def _subscribe(self, namespace: str) -> None:
        def on_status(status: SwarmStatus) -> None:
            self.statuses[namespace] = status

        def on_offer(offer: String) -> None:
            if _is_on_this_host(offer.data):
                self._local_namespaces.add(namespace)

        prefix = namespace.rstrip('/')
        self._node.create_subscription(
            SwarmStatus, f'{prefix}/swarm_status', on_status, latched_qos(1)
        )
        self._node.create_subscription(String, f'{prefix}/{OFFER_TOPIC}', on_offer, latched_qos(1))


def find_any_robot(listed: Collection[str], timeout_s: float) -> str:
    """
    Return the namespace of a robot.

    :param listed: the namespaces in the swarm.yaml; empty without one.
    :raises RobotNotFoundError: none is heard.
    :raises ValueError: robots of several swarms are heard, so a change might reach the wrong one.
    """
    with ExitStack() as stack:
        node, executor = create_own_node(stack)
        candidates = _RobotCandidates(node, listed)
        end_s = time.monotonic() + max(DISCOVERY_TIMEOUT_S, timeout_s)
        while time.monotonic() < end_s:
            candidates.subscribe_to_new_robots()
            executor.spin_once(timeout_sec=_SPIN_S)
            if candidates.statuses:
                end_s = min(end_s, time.monotonic() + SETTLED_S)
    swarms = sorted({status.swarm for status in candidates.statuses.values()})
    if not swarms:
        raise RobotNotFoundError('no robot answers')
    if len(swarms) > 1:
        raise ValueError(f'there are several swarms ({", ".join(swarms)}); give --robot')
    return candidates.preferred_namespace()


def _is_on_this_host(offer: str) -> bool:
    """Return whether the socket of a robot's local channel is known to be on this host."""
    try:
        address = ChannelOffer.from_text(offer).address
        return f'@{address}'.encode() in Path('/proc/net/unix').read_bytes()
    except (MalformedError, OSError):
        return False
