"""
Swarm membership in consensus_node: services `transfer_leadership` and `change_membership`, topic
`member_events`.
"""

from __future__ import annotations

from collections.abc import Callable
import threading
from typing import ClassVar

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.members.messages import (
    DepartureRequest,
    DepartureResponse,
    MemberChanged,
    TransferRequest,
    TransferResponse,
    VoterChangeRequest,
    VoterChangeResponse,
)
from swarm_consensus.core.members.runtime.departures import HANDOVER_NS
from swarm_consensus.core.ros.node.departure import DepartureDeadline
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.msg import MemberEvent
from swarm_consensus.srv import ChangeMembership, TransferLeadership

# Number of member events kept for late subscribers.
EVENTS_DEPTH = 100
# The time that the runtime has to respond after its own timeout.
RESPONSE_S = 0.5


class MembershipServices(NodePart):
    """Node part for swarm membership."""

    outputs: ClassVar[tuple[type, ...]] = (MemberChanged, DepartureResponse)

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._events = self._advertise(MemberEvent, 'member_events', latched_qos(EVENTS_DEPTH))
        self._serve(TransferLeadership, 'transfer_leadership', self._on_transfer_leadership)
        self._serve(ChangeMembership, 'change_membership', self._on_change_members)
        self._may_leave = threading.Event()

    def hand_over_vote(self) -> Callable[[], bool]:
        """Begin to hand over this robot's vote; return a function that says when that is over."""
        if self._driver is None:
            return lambda: True
        self._may_leave.clear()
        self._driver.put(DepartureRequest())
        deadline = DepartureDeadline(HANDOVER_NS / SECOND + RESPONSE_S, self._node.get_clock().now)
        return lambda: self._may_leave.is_set() or deadline.expired()

    def deliver(self, output: MemberChanged | DepartureResponse) -> None:
        """Publish a member event, or end the wait of `hand_over_vote`."""
        if isinstance(output, DepartureResponse):
            self._may_leave.set()
            return
        stamp = self._node.get_clock().now().to_msg()
        # The message and the protocol use the same event numbers.
        self._events.publish(to_message(MemberEvent(), output, stamp=stamp, event=output.news))

    async def _on_transfer_leadership(
        self, request: TransferLeadership.Request, response: TransferLeadership.Response
    ) -> TransferLeadership.Response:
        answer = await self._requests.change(
            lambda key: TransferRequest(key, request.target, duration_ns(request.timeout)),
            lambda status, reason: TransferResponse(0, status, reason, ''),
        )
        return to_message(response, answer)

    async def _on_change_members(
        self, request: ChangeMembership.Request, response: ChangeMembership.Response
    ) -> ChangeMembership.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: from_message(VoterChangeRequest, request, key=key, timeout_ns=timeout_ns),
            lambda status, reason: VoterChangeResponse(0, status, reason, (), ()),
        )
        return to_message(response, answer)
