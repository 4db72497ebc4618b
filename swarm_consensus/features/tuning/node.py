"""
The services `tune_policies` and `list_policies` of consensus_node.

They carry JSON in the types of the key-value store; docs/tuning.md describes the fields.
"""

from __future__ import annotations

from functools import partial

import msgspec

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.tuning.messages import (
    PolicyListRequest,
    TuningRequest,
    TuningResponse,
)
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.msg import KeyValueItem
from swarm_consensus.srv import KeyValue, Range

_ACTIONS = {action.name.lower(): action for action in TuningAction}


class TuningServices(NodePart):
    """Node part for the tuning of policies."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(KeyValue, 'tune_policies', self._on_tune)
        self._serve(Range, 'list_policies', self._on_list)

    async def _on_tune(
        self, request: KeyValue.Request, response: KeyValue.Response
    ) -> KeyValue.Response:
        response.request_id = request.request_id
        if request.key not in _ACTIONS:
            return refuse(response, f'`key` must be one of {", ".join(_ACTIONS)}')
        runtime_request = partial(
            TuningRequest,
            action=_ACTIONS[request.key],
            subjects=bytes(request.value),
            request_id=request.request_id,
            timeout_ns=duration_ns(request.timeout),
        )
        answer = await self._requests.change(runtime_request, partial(TuningResponse, 0))
        response.status = int(answer.status)
        response.reason = answer.reason
        response.modified_index = answer.revision
        return response

    async def _on_list(self, request: Range.Request, response: Range.Response) -> Range.Response:
        answer = await self._ask(PolicyListRequest)
        if answer is None:
            return refuse(response, INACTIVE)
        response.status = int(answer.listing.status)
        response.reason = answer.listing.reason
        response.items = [KeyValueItem(key='policies', value=msgspec.json.encode(answer.listing))]
        return response
