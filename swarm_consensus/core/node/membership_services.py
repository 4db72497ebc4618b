"""
Swarm membership in consensus_node: services `transfer_leadership` and `change_membership`, topic
`member_events`.
"""

from __future__ import annotations

from typing import ClassVar

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.membership.messages import (
    MemberChanged,
    TransferRequest,
    TransferResponse,
    VoterChangeRequest,
    VoterChangeResponse,
)
from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.msg import MemberEvent
from swarm_consensus.srv import ChangeMembership, TransferLeadership

# Number of member events kept for late subscribers.
EVENTS_DEPTH = 100


class MembershipServices(NodePart):
    """Node part for swarm membership."""

    outputs: ClassVar[tuple[type, ...]] = (MemberChanged,)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._events = self._advertise(MemberEvent, 'member_events', latched_qos(EVENTS_DEPTH))
        self._serve(TransferLeadership, 'transfer_leadership', self._on_transfer)
        self._serve(ChangeMembership, 'change_membership', self._on_change)

    def deliver(self, output: MemberChanged) -> None:
        """Publish a member event."""
        stamp = self._node.get_clock().now().to_msg()
        # The message and the protocol use the same event numbers.
        self._events.publish(to_message(MemberEvent(), output, stamp=stamp, event=output.news))

    async def _on_transfer(
        self, request: TransferLeadership.Request, response: TransferLeadership.Response
    ) -> TransferLeadership.Response:
        answer = await self._requests.change(
            lambda key: TransferRequest(key, request.target, duration_ns(request.timeout)),
            lambda status, reason: TransferResponse(0, status, reason, ''),
        )
        return to_message(response, answer)

    async def _on_change(
        self, request: ChangeMembership.Request, response: ChangeMembership.Response
    ) -> ChangeMembership.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: from_message(VoterChangeRequest, request, key=key, timeout_ns=timeout_ns),
            lambda status, reason: VoterChangeResponse(0, status, reason, (), ()),
        )
        return to_message(response, answer)
