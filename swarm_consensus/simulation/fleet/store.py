"""Connects the worker of a simulated robot to the services of its runtime."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.charging.protocol.board import PREFIX
from swarm_consensus.features.fleet.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.fleet.tasks.messages import ExplainRequest, ExplainResponse
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import (
    RoutesCallback,
    WorkCallback,
)
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, RangeRequest, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Item, Put, prefix_end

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
    """Implements `ChargerStore` and `SurveyPort`; only the newest request of a kind is answered."""

    def __init__(self, put: Callable[[Input], None]) -> None:
        self._put = put
        self._last_key = FIRST_KEY
        self._reads: dict[str, _Read] = {}
        # The callbacks of the newest requests, by their keys.
        self._explained: dict[int, WorkCallback] = {}
        self._listed: dict[int, RoutesCallback] = {}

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

    def explain_work(self, task: str, done: WorkCallback) -> None:
        self._last_key += 1
        self._explained = {self._last_key: done}
        self._put(ExplainRequest(self._last_key, task, count_max=int(bool(task))))

    def list_routes(self, done: RoutesCallback) -> None:
        self._last_key += 1
        self._listed = {self._last_key: done}
        self._put(RouteListRequest(self._last_key))

    def answer(self, response: RangeResponse | ExplainResponse | RouteListResponse) -> None:
        """Take a response of the runtime."""
        if isinstance(response, ExplainResponse):
            if response.key in self._explained:
                self._explained[response.key](response.workers, response.itineraries)
        elif response.status is not Status.DECIDED:
            return
        elif isinstance(response, RouteListResponse):
            if response.key in self._listed:
                self._listed[response.key](response.areas, response.routes)
        else:
            # A callback may start another read.
            for read in list(self._reads.values()):
                if response.key == read.key:
                    read.done(response.items)
