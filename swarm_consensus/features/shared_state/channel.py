"""The requests of the shared state that the local channel carries."""

from __future__ import annotations

from swarm_consensus.core.channel.endpoint import ChannelEndpoint, check_no_nul
from swarm_consensus.features.shared_state.messages import (
    SharedReadRequest,
    SharedReadResponse,
    SharedRequest,
    SharedResponse,
)
from swarm_consensus.features.shared_state.protocol.kinds import ITEM_BYTES_MAX
from swarm_consensus.features.shared_state.protocol.operations import Action


def _check_change(request: SharedRequest) -> None:
    operation = request.operation
    check_no_nul(operation.key, request.request_id)
    is_value = operation.action in (Action.PUT, Action.ASSIGN)
    if not is_value and len(operation.content) > ITEM_BYTES_MAX:
        raise ValueError(f'the element has more than {ITEM_BYTES_MAX} bytes')


SHARED_CHANGE = ChannelEndpoint('shared_change', SharedRequest, SharedResponse, _check_change)
SHARED_READ = ChannelEndpoint('shared_read', SharedReadRequest, SharedReadResponse)
