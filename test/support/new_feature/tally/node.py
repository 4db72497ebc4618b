"""The tally in consensus_node: service `add_to_tally`."""

from __future__ import annotations

from functools import partial

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.tally.messages import TallyRequest, TallyResponse
from swarm_consensus.srv import SharedChange


class TallyServices(NodePart):
    """Every robot imports this part; a large one belongs behind a `LazyPart`."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(SharedChange, 'add_to_tally', self._on_add)

    async def _on_add(
        self, request: SharedChange.Request, response: SharedChange.Response
    ) -> SharedChange.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: TallyRequest(key, request.amount, request.request_id, timeout_ns),
            partial(TallyResponse, 0),
        )
        response.status = int(answer.status)
        # The borrowed service type has no field for the total.
        response.reason = answer.reason or f'the tally is {answer.outcome.total}'
        return response
