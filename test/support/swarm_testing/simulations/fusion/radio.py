"""A broadcast radio with loss, duplication and delay."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from random import Random
from typing import Generic, TypeVar

from swarm_consensus.core.base.values import value
from swarm_testing.simulations.fusion.graphs import Graph

MessageT = TypeVar('MessageT')


@value
class RadioFaults:
    """
    Radio faults, applied independently for each receiver.

    :param loss: fraction of messages lost.
    :param repeated: fraction of messages duplicated.
    :param delay_max: maximum delay in rounds, at least 1; delays are random, so values above 1
        reorder messages.
    """

    loss: float = 0.0
    repeated: float = 0.0
    delay_max: int = 1


class Radio(Generic[MessageT]):
    """
    The radio of robots 0..n-1.

    :ivar graph: current connectivity; changes do not affect messages in flight.
    :ivar sent: number of messages sent by each robot.
    """

    def __init__(self, graph: Graph, faults: RadioFaults, random: Random) -> None:
        self.graph = graph
        self._faults = faults
        self._random = random
        self._round = 0
        self._under_way: dict[int, list[tuple[int, int, MessageT]]] = defaultdict(list)
        self.sent = [0] * len(graph)

    def send(self, sender: int, message: MessageT, to: Collection[int] = ()) -> None:
        """
        Send a message to the robots in range.

        :param to: intended receivers; () means all robots in range.
        """
        self.sent[sender] += 1
        faults, random = self._faults, self._random
        near = self.graph[sender]
        for receiver in sorted(near.intersection(to) if to else near):
            if faults.loss and random.random() < faults.loss:
                continue
            copies = 2 if faults.repeated and random.random() < faults.repeated else 1
            for _ in range(copies):
                delay = 1 if faults.delay_max == 1 else random.randint(1, faults.delay_max)
                self._under_way[self._round + delay].append((receiver, sender, message))

    def next_round(self) -> list[tuple[int, int, MessageT]]:
        """Start the next round and return its arrivals as (receiver, sender, message)."""
        self._round += 1
        arriving = self._under_way.pop(self._round, [])
        if self._faults.delay_max > 1:
            self._random.shuffle(arriving)
        return arriving

    def arriving(self) -> list[tuple[int, int, MessageT]]:
        """Return the in-flight messages due in the next round."""
        return list(self._under_way.get(self._round + 1, ()))

    @property
    def quiet(self) -> bool:
        """Return whether no message is in flight."""
        return not any(self._under_way.values())
