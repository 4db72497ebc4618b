"""The service `acknowledge_finding` of consensus_node."""

from __future__ import annotations

from functools import partial

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.features.admin.findings.messages import AcknowledgeRequest
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.srv import AcknowledgeFinding


class FindingServices(NodePart):
    """Node part for acknowledgements."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(AcknowledgeFinding, 'acknowledge_finding', self._on_acknowledge)

    async def _on_acknowledge(
        self, request: AcknowledgeFinding.Request, response: AcknowledgeFinding.Response
    ) -> AcknowledgeFinding.Response:
        timeout_ns = duration_ns(request.timeout)

        def runtime_request(key: int) -> AcknowledgeRequest:
            return AcknowledgeRequest(
                key=key,
                code=request.code,
                event=request.event,
                request_id=request.request_id,
                timeout_ns=timeout_ns,
            )

        answer = await self._requests.change(runtime_request, partial(KeyValueResponse, 0))
        response.status = int(answer.status)
        response.reason = answer.reason
        return response
