"""
Forwards leadership transfer requests to the leader and returns the results.

Only the leader can transfer leadership, and the leader may change meanwhile. The requesting robot
therefore resends the request to the current leader until it gets a reply or the deadline passes.
Duplicates are harmless: a leader that is already transferring, or is already the target, replies
accordingly.
"""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.membership.messages import (
    HandoverReply,
    HandoverRequest,
    TransferRequest,
    TransferResponse,
)
from swarm_consensus.core.raft.effects import TransferEnd, TransferResult
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.transport.guard import Receipt

# Maximum number of pending transfer requests, both local and from peers.
WISHES_MAX = 64

_REASONS = {
    TransferEnd.NO_TARGET: "'{target}' is not a reachable voter",
    TransferEnd.REPLACED: 'a later transfer replaced this request',
    TransferEnd.TIMEOUT: "'{target}' did not take over in time; the leader is unchanged",
    TransferEnd.OTHER_LEADER: "another robot than '{target}' was elected",
}


@dataclass(slots=True)
class _Wish:
    request: TransferRequest
    deadline_ns: int
    sent_ns: int = -1
    sent_to: str = ''


class LeadershipTransfers(Feature):
    """Runtime feature that handles leadership transfer requests."""

    requests = (TransferRequest,)
    messages = (HandoverRequest, HandoverReply)

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._retry_ns = core.config.election_ticks * core.config.tick_ns
        self._raft = core.raft
        self._new_request_id = core.request_ids.new_read
        self._send = core.sender.offer
        self._dropped = core.deciding.dropped
        self._wishes: dict[str, _Wish] = {}
        # On the leader: the target of each pending request, by (origin, request id).
        self._served: dict[tuple[str, str], str] = {}

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while a request is pending."""
        return 1 if self._wishes else NEVER

    def handle(self, request: TransferRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a local transfer request."""
        reason = ''
        if request.timeout_ns <= 0:
            reason = 'the timeout must be greater than 0 s'
        elif len(self._wishes) >= WISHES_MAX:
            reason = 'too many requests are pending on this robot; try again later'
        if reason:
            outputs.append(TransferResponse(request.key, Status.REFUSED, reason, self._raft.leader))
            return
        wish = _Wish(request, now_ns + request.timeout_ns)
        self._wishes[self._new_request_id()] = wish
        self.forward(now_ns, outputs)

    def receive(
        self,
        receipt: Receipt[object],
        message: HandoverRequest | HandoverReply,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a peer's transfer request, or the reply to one of ours."""
        if message.sender != receipt.sender:
            self._dropped['FORGED'] += 1
        elif isinstance(message, HandoverRequest):
            self.requested(message)
        else:
            self.replied(message, outputs)

    def forward(self, now_ns: int, outputs: list[Output]) -> None:
        """Send or resend pending requests, and expire overdue ones."""
        if not self._wishes:
            return
        leader = self._raft.leader
        for request_id, wish in tuple(self._wishes.items()):
            if now_ns >= wish.deadline_ns:
                del self._wishes[request_id]
                status = Status.UNKNOWN
                reason = 'the leader did not answer in time'
                if not leader:
                    status = Status.NO_QUORUM
                    reason = 'no leader with a quorum was found in time'
                outputs.append(TransferResponse(wish.request.key, status, reason, leader))
            elif leader and self._is_fulfilled(wish, leader):
                # The new leader is known before the old leader's reply has arrived.
                del self._wishes[request_id]
                outputs.append(TransferResponse(wish.request.key, Status.DECIDED, '', leader))
            elif leader and (leader != wish.sent_to or now_ns - wish.sent_ns >= self._retry_ns):
                wish.sent_to = leader
                wish.sent_ns = now_ns
                self._forward(leader, HandoverRequest(self._robot, request_id, wish.request.target))

    @staticmethod
    def _is_fulfilled(wish: _Wish, leader: str) -> bool:
        if wish.request.target:
            return leader == wish.request.target
        # Any other leader will do; forwarding the request would make it hand over again.
        return wish.sent_to not in ('', leader)

    def _forward(self, leader: str, request: HandoverRequest) -> None:
        if leader == self._robot:
            self.requested(request)
        else:
            self._send(request, (leader,))

    def requested(self, request: HandoverRequest) -> None:
        """Process any robot's request; a non-leader ignores it, and the origin resends it."""
        if self._raft.leader != self._robot:
            return
        key = (request.origin, request.request_id)
        if key not in self._served and len(self._served) >= WISHES_MAX:
            return
        self._served[key] = request.target
        self._raft.transfer(request.target)

    def ended(self, result: TransferResult, outputs: list[Output]) -> None:
        """Reply to the requests that waited for this transfer."""
        if result.end is TransferEnd.NOT_LEADER:
            # Leadership was just lost; the origins resend their requests to the next leader.
            self._served.clear()
            return
        done = result.end is TransferEnd.DONE
        reason = '' if done else _REASONS[result.end].format(target=result.target)
        for (origin, request_id), target in tuple(self._served.items()):
            if target in ('', result.target):
                del self._served[origin, request_id]
                reply = HandoverReply(self._robot, request_id, done, reason)
                if origin == self._robot:
                    self.replied(reply, outputs)
                else:
                    self._send(reply, (origin,))

    def replied(self, reply: HandoverReply, outputs: list[Output]) -> None:
        """Respond to the local caller that waits for this reply."""
        wish = self._wishes.get(reply.request_id)
        if wish is None:
            return
        leader = self._raft.leader
        if reply.done:
            # The old leader's reply may arrive before the new leader is known.
            leader = wish.request.target or leader
            if not wish.request.target and leader in ('', wish.sent_to):
                return  # forward() completes the request once the leader is known
        del self._wishes[reply.request_id]
        status = Status.DECIDED if reply.done else Status.REFUSED
        outputs.append(TransferResponse(wish.request.key, status, reply.reason, leader))
