"""The tally in consensus_node: service `tally`."""

from __future__ import annotations

from std_srvs.srv import SetBool

from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.runtime.config import SECOND
from swarm_consensus.core.runtime.tally_feature import TallyRequest, TallyResponse


class TallyServices(NodePart):
    """The part of the node for the tally."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(SetBool, 'tally', self._on_add)

    async def _on_add(
        self, request: SetBool.Request, response: SetBool.Response
    ) -> SetBool.Response:
        answer = await self._ask(
            lambda key: TallyRequest(key, int(request.data), '', 5 * SECOND)
        ) or TallyResponse(0, Status.REFUSED, INACTIVE)
        response.success = answer.outcome is not None
        response.message = str(answer.outcome.total) if answer.outcome else answer.reason
        return response
