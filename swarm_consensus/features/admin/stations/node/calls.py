"""The open calls of a station, as the executor's thread sees them."""

from __future__ import annotations

from collections.abc import Callable
import itertools

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.admin.stations.endpoints import Endpoint
from swarm_consensus.features.admin.stations.messages import (
    AbandonCall,
    CallEnded,
    ItemArrived,
    OpenCall,
)


class StationCalls:
    """
    Opens calls, and passes their items and ends to callbacks.

    :param put: queues an input for the station's runtime.
    """

    def __init__(self, put: Callable[[Input], None]) -> None:
        self._put = put
        self._numbers = itertools.count(1)
        self._open: dict[int, tuple[Callable[[bytes], None], Callable[[CallEnded], None]]] = {}

    def __len__(self) -> int:
        return len(self._open)

    def open(
        self,
        robot: str,
        endpoint: Endpoint,
        payload: bytes,
        item: Callable[[bytes], None],
        ended: Callable[[CallEnded], None],
    ) -> int:
        """Open a call and return its number."""
        call = next(self._numbers)
        self._open[call] = item, ended
        self._put(OpenCall(call, robot, endpoint.number, payload, endpoint.offer.urgent))
        return call

    def cancel(self, call: int) -> None:
        """End a call; none of its callbacks follows."""
        if self._open.pop(call, None) is not None:
            self._put(AbandonCall(call))

    def deliver(self, output: ItemArrived | CallEnded) -> None:
        """Call the callback for an output of the runtime, unless the call was cancelled."""
        if output.call not in self._open:
            return
        if isinstance(output, ItemArrived):
            self._open[output.call][0](output.data)
        else:
            self._open.pop(output.call)[1](output)
