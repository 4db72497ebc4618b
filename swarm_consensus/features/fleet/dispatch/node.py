"""The services of dispatch in consensus_node."""

from __future__ import annotations

from functools import partial

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.features.fleet.dispatch.messages import (
    DispatchRequest,
    DispatchResponse,
    PageKind,
    WorkReadRequest,
    WorkReadResponse,
)
from swarm_consensus.srv import DispatchWork, ReadWork


class DispatchServices(NodePart):
    """Node part for dispatch."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(DispatchWork, 'dispatch_work', self._on_dispatch)
        self._serve(ReadWork, 'read_work', self._on_read)

    async def _on_dispatch(
        self, request: DispatchWork.Request, response: DispatchWork.Response
    ) -> DispatchWork.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: from_message(DispatchRequest, request, key=key, timeout_ns=timeout_ns),
            partial(DispatchResponse, 0),
        )
        return to_message(response, answer)

    async def _on_read(
        self, request: ReadWork.Request, response: ReadWork.Response
    ) -> ReadWork.Response:
        refusal = partial(WorkReadResponse, 0, Status.REFUSED)
        if request.kind not in tuple(PageKind):
            return to_message(response, refusal(f'unknown kind {request.kind}'))
        timeout_ns = duration_ns(request.timeout)
        answer = await self._ask(
            lambda key: from_message(WorkReadRequest, request, key=key, timeout_ns=timeout_ns)
        )
        return to_message(response, answer or refusal(INACTIVE))
