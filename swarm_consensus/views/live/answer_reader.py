"""
Reads the answers that a view shows, because a robot publishes nothing while its scene is steady.

The reads are local ones, which need no quorum and cause no traffic between robots.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import time

from rclpy.client import Client
from rclpy.node import Node, NodeNameNonExistentError
from rclpy.task import Future

from swarm_consensus.srv import Read

PENDING_READS_MAX = 10
READ_TIMEOUT_S = 3.0
_READ_TYPE = 'swarm_consensus/srv/Read'


class AnswerReader:
    """Calls the service `read` of consensus_nodes; use it in the node's default callback group."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._clients: dict[tuple[str, str], Client] = {}
        # The client and the deadline of each pending read.
        self._pending: dict[Future, tuple[Client, float]] = {}

    def close(self) -> None:
        """Destroy the service clients."""
        self._pending.clear()
        while self._clients:
            self._node.destroy_client(self._clients.popitem()[1])

    def free_slots(self) -> int:
        """Drop the reads that have timed out, and return how many more may begin."""
        for future, (client, deadline_s) in list(self._pending.items()):
            if time.monotonic() > deadline_s and not future.done():
                del self._pending[future]
                client.remove_pending_request(future)
        return PENDING_READS_MAX - len(self._pending)

    def read(
        self, name: str, namespace: str, subject: str, receive: Callable[[Read.Response], None]
    ) -> None:
        """Read a subject at the node of this name; `receive` is called only if it responds."""
        client = self._clients.get((name, namespace)) or self._connect(name, namespace)
        if client is None or not client.service_is_ready():
            return
        future = client.call_async(Read.Request(subject=subject, linearizable=False))
        self._pending[future] = client, time.monotonic() + READ_TIMEOUT_S
        future.add_done_callback(partial(self._on_response, receive))

    def _on_response(self, receive: Callable[[Read.Response], None], future: Future) -> None:
        if self._pending.pop(future, None) is not None:
            receive(future.result())

    def _connect(self, name: str, namespace: str) -> Client | None:
        """Find the service by its type, since swarm.yaml may have renamed it."""
        try:
            services = self._node.get_service_names_and_types_by_node(name, namespace)
        except NodeNameNonExistentError:
            return None
        for service, types in services:
            if _READ_TYPE in types:
                self._clients[name, namespace] = self._node.create_client(Read, service)
                return self._clients[name, namespace]
        return None
