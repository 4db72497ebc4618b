"""Bounded round-robin queue of the chunks that other robots have requested."""

from __future__ import annotations

from collections import OrderedDict

from swarm_consensus.features.models.protocol.effects import Serve


class Serving:
    """
    Queue of chunks to send.

    :param per_robot_max: maximum number of queued chunks per robot; the robot requests dropped ones
        again.
    :param robots_max: maximum number of robots with queued chunks.
    """

    def __init__(self, per_robot_max: int, robots_max: int) -> None:
        self._per_robot_max = per_robot_max
        self._robots_max = robots_max
        # Queued hashes by robot; both levels are in serving order.
        self._queues: OrderedDict[str, OrderedDict[bytes, None]] = OrderedDict()

    def __bool__(self) -> bool:
        return bool(self._queues)

    def add(self, robot: str, chunk: bytes) -> bool:
        """Queue a chunk unless it is already queued; return False if the queue is full."""
        queue = self._queues.get(robot)
        if queue is None:
            if len(self._queues) >= self._robots_max:
                return False
            queue = self._queues[robot] = OrderedDict()
        if chunk not in queue and len(queue) >= self._per_robot_max:
            return False
        queue[chunk] = None
        return True

    def take(self, count_max: int) -> list[Serve]:
        """Dequeue the chunks to send now, round-robin across robots."""
        taken: list[Serve] = []
        while self._queues and len(taken) < count_max:
            robot, queue = self._queues.popitem(last=False)
            taken.append(Serve(robot, queue.popitem(last=False)[0]))
            if queue:
                self._queues[robot] = queue
        return taken
