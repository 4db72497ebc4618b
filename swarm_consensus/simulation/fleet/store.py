"""Connects the charging of a simulated robot to the key-value store of its runtime."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, RangeRequest, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put, prefix_end
from swarm_consensus.features.tasks.protocol.execution.charger_board import PREFIX

# Request keys start here, apart from those of other callers.
FIRST_KEY, TIMEOUT_NS = 1 << 40, 2 * SECOND


class RuntimeStore:
    """Implements `ChargerStore`; only the newest read is answered."""

    def __init__(self, put: Callable[[Input], None]) -> None:
        self._put, self._key = put, FIRST_KEY
        self._done: Callable[[Sequence[Item]], None] | None = None

    def read(self, done: Callable[[Sequence[Item]], None]) -> None:
        self._key, self._done = self._key + 1, done
        self._put(RangeRequest(self._key, PREFIX, prefix_end(PREFIX), 10_000, True, TIMEOUT_NS))

    def write(self, change: Put | Delete) -> None:
        self._put(KeyValueRequest(FIRST_KEY, change, '', TIMEOUT_NS))

    def answer(self, response: RangeResponse) -> None:
        """Take a response of the runtime."""
        if self._done and response.key == self._key and response.status is Status.DECIDED:
            self._done(response.items)
