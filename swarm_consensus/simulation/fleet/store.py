"""Connects the worker of a simulated robot to the key-value store of its runtime."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, RangeRequest, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put, prefix_end
from swarm_consensus.features.tasks.protocol.execution.charger_board import PREFIX

# Request keys start here, apart from those of other callers.
FIRST_KEY = 1 << 40
TIMEOUT_NS = 2 * SECOND
# The most items in one read, as in nav_worker.
ITEMS_MAX = 10_000


@value
class _Read:
    """The key of a read request, and the callback for its items."""

    key: int
    done: Callable[[Sequence[Item]], None]


class RuntimeStore:
    """Implements `ChargerStore`; only the newest read of each prefix is answered."""

    def __init__(self, put: Callable[[Input], None]) -> None:
        self._put = put
        self._last_key = FIRST_KEY
        self._reads: dict[str, _Read] = {}

    def read(self, done: Callable[[Sequence[Item]], None], prefix: str = PREFIX) -> None:
        self._last_key += 1
        self._reads[prefix] = _Read(self._last_key, done)
        request = RangeRequest(
            self._last_key,
            prefix,
            prefix_end(prefix),
            count_max=ITEMS_MAX,
            linearizable=True,
            timeout_ns=TIMEOUT_NS,
        )
        self._put(request)

    def write(self, change: Put | Delete) -> None:
        self._put(KeyValueRequest(FIRST_KEY, change, '', TIMEOUT_NS))

    def answer(self, response: RangeResponse) -> None:
        """Take a response of the runtime."""
        # A callback may start another read.
        for read in list(self._reads.values()):
            if response.key == read.key and response.status is Status.DECIDED:
                read.done(response.items)
