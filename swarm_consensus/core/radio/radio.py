"""The last stage before the carrier: counts every copy of a frame and enforces the radio budget."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from swarm_consensus.core.radio.pacing.budget import Budget, wire_bytes
from swarm_consensus.core.radio.wire.frame import DIRECT_MARK, Frame, TrafficClass

_MTU = 1_500


class Radio:
    """
    Accounting and rate limiting of one robot's transmissions.

    :param budget: byte budget; None sends everything immediately.
    :param listeners: returns how many robots get a copy of a frame that is not direct.
    :ivar held: classes whose frames are waiting for the budget; callers should not build more.
    :ivar due_ns: when the next held frame may be sent; None if there is none.
    """

    def __init__(self, budget: Budget | None, listeners: Callable[[], int]) -> None:
        self.budget = budget
        self.sent_packets = 0
        self.sent_bytes = 0
        self.held: tuple[TrafficClass, ...] = ()
        self.due_ns: int | None = None
        self._listeners = listeners
        self._queues: tuple[deque[Frame], ...] = tuple(deque() for _ in TrafficClass)

    def waiting_bytes(self, traffic_class: TrafficClass) -> int:
        """Return the size in bytes of all queued copies of a class."""
        return sum(self._cost(frame)[1] for frame in self._queues[traffic_class])

    def release(self, frames: list[Frame], now_ns: int) -> list[Frame]:
        """Count and return the new and queued frames that may be sent now."""
        if self.budget is not None:
            frames = self._release_within_budget(self.budget, frames, now_ns)
        for frame in frames:
            packets, size = self._cost(frame)
            self.sent_packets += packets
            self.sent_bytes += size
        return frames

    def _release_within_budget(
        self, budget: Budget, frames: list[Frame], now_ns: int
    ) -> list[Frame]:
        queues = self._queues
        for frame in frames:
            queues[frame.header.traffic_class].append(frame)
        released = []
        while True:
            # A frame that costs more than the burst waits for a full bucket, and leaves a debt.
            costs = {
                each: min(self._cost(queues[each][0])[1], budget.burst)
                for each in TrafficClass
                if queues[each]
            }
            chosen = budget.choose_class(costs, now_ns)
            if chosen is None:
                break
            released.append(queues[chosen].popleft())
            budget.spend(chosen, costs[chosen], now_ns)
            budget.borrow(self._cost(released[-1])[1] - costs[chosen])
        budget.set_waiting(costs, now_ns)
        self.held = tuple(costs)
        self.due_ns = budget.due_ns(costs, now_ns) if costs else None
        return released

    def _cost(self, frame: Frame) -> tuple[int, int]:
        """Return the packets and bytes of all copies of a frame."""
        header, batch, signature = frame
        size = wire_bytes(len(header.sender), len(header.to), len(batch), len(signature))
        copies = 1 if header.to[:1] == DIRECT_MARK else self._listeners()
        return copies * -(-size // _MTU), copies * size
