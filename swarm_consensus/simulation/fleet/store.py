"""Connects the worker of a simulated robot to the key-value store of its runtime."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, RangeRequest, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put, prefix_end
from swarm_consensus.features.tasks.protocol.execution.charger_board import PREFIX

# Request keys start here, apart from those of other callers.
FIRST_KEY, TIMEOUT_NS = 1 << 40, 2 * SECOND


class RuntimeStore:
    """Implements `ChargerStore`; only the newest read of each prefix is answered."""

    def __init__(self, put: Callable[[Input], None]) -> None:
        self._put, self._key = put, FIRST_KEY
        self._reads: dict[str, tuple[int, Callable[[Sequence[Item]], None]]] = {}

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        self._key += 1
        self._reads[prefix] = self._key, done
        self._put(RangeRequest(self._key, prefix, prefix_end(prefix), 10_000, True, TIMEOUT_NS))

    def write(self, change: Put | Delete) -> None:
        self._put(KeyValueRequest(FIRST_KEY, change, '', TIMEOUT_NS))

    def answer(self, response: RangeResponse) -> None:
        """Take a response of the runtime."""
        for key, done in list(self._reads.values()):
            if response.key == key and response.status is Status.DECIDED:
                done(response.items)
