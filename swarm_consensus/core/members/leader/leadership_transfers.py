"""
Forwards leadership transfer requests to the leader and returns the results.

Only the leader can transfer leadership, and the leader may change meanwhile. The requesting robot
therefore resends the request to the current leader until it gets a reply or the deadline passes.
Duplicates are harmless: a leader that is already transferring, or is already the target, replies
accordingly.

A leader that was asked for by name is then told so, and keeps the lead even if it is slow.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.base.reasons import TOO_MANY_WAIT
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.effects import TransferEnd, TransferResult
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.messages import (
    HandoverReply,
    HandoverRequest,
    LeaderChosen,
    TransferRequest,
    TransferResponse,
)
from swarm_consensus.core.radio.guard import Receipt

# Maximum number of pending transfer requests, both local and from peers.
WISHES_MAX = 64
# `LeaderChosen` has no response, so it is sent on this many ticks.
CHOICE_REPEATS = 10

_REASONS = {
    TransferEnd.NO_TARGET: "'{target}' is not a reachable voter",
    TransferEnd.REPLACED: 'a later transfer replaced this request',
    TransferEnd.TIMEOUT: "'{target}' did not take over in time; the leader is unchanged",
    TransferEnd.OTHER_LEADER: "another robot than '{target}' was elected",
}


@dataclass(slots=True)
class _PendingTransfer:
    request: TransferRequest
    deadline_ns: int
    sent_ns: int = -1
    sent_to: str = ''


class LeadershipTransfers(Feature):
    """
    Runtime feature that handles leadership transfer requests.

    :param on_chosen: called when a local request has asked for this robot as the leader.
    """

    requests = (TransferRequest,)
    messages = (HandoverRequest, HandoverReply)

    def __init__(self, core: Core, on_chosen: Callable[[], None]) -> None:
        self._on_chosen = on_chosen
        self._robot = core.config.robot
        self._retry_ns = core.config.election_ticks * core.config.tick_ns
        self._raft = core.raft
        self._new_request_id = core.request_ids.new_read
        self._send = core.sender.offer
        self._dropped = core.coordinator.dropped
        self._pending: dict[str, _PendingTransfer] = {}
        # On the leader: the target of each pending request, by (origin, request id).
        self._served: dict[tuple[str, str], str] = {}
        # The leader that a local request has named, and how often it has yet to be told.
        self._chosen = ''
        self._choice_repeats = 0

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a request is pending."""
        return 1 if self._pending or self._choice_repeats else NEVER

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Tell a leader that it was chosen."""
        if self._choice_repeats:
            self._choice_repeats -= 1
            if self._chosen == self._robot:
                self._on_chosen()
            else:
                self._send(LeaderChosen(), (self._chosen,))

    def _record_choice(self, request: TransferRequest) -> None:
        if request.target:
            self._chosen = request.target
            self._choice_repeats = CHOICE_REPEATS

    def handle(self, request: TransferRequest, now_ns: int, outputs: list[Output]) -> None:
        """Accept a local transfer request."""
        reason = ''
        if request.timeout_ns <= 0:
            reason = 'the timeout must be greater than 0 s'
        elif len(self._pending) >= WISHES_MAX:
            reason = TOO_MANY_WAIT
        if reason:
            outputs.append(TransferResponse(request.key, Status.REFUSED, reason, self._raft.leader))
            return
        pending = _PendingTransfer(request, now_ns + request.timeout_ns)
        self._pending[self._new_request_id()] = pending
        self.forward_pending(now_ns, outputs)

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
            self._on_request(message)
        else:
            self._on_reply(message, outputs)

    def forward_pending(self, now_ns: int, outputs: list[Output]) -> None:
        """Send or resend pending requests, and expire overdue ones."""
        if not self._pending:
            return
        leader = self._raft.leader
        for request_id, pending in tuple(self._pending.items()):
            if now_ns >= pending.deadline_ns:
                del self._pending[request_id]
                status = Status.UNKNOWN
                reason = 'the leader did not answer in time'
                if not leader:
                    status = Status.NO_QUORUM
                    reason = 'no leader with a quorum was found in time'
                outputs.append(TransferResponse(pending.request.key, status, reason, leader))
            elif leader and self._is_fulfilled(pending, leader):
                # The new leader is known before the old leader's reply has arrived.
                del self._pending[request_id]
                self._record_choice(pending.request)
                outputs.append(TransferResponse(pending.request.key, Status.DECIDED, '', leader))
            elif leader and (
                leader != pending.sent_to or now_ns - pending.sent_ns >= self._retry_ns
            ):
                pending.sent_to = leader
                pending.sent_ns = now_ns
                self._send_to_leader(
                    leader, HandoverRequest(self._robot, request_id, pending.request.target)
                )

    @staticmethod
    def _is_fulfilled(pending: _PendingTransfer, leader: str) -> bool:
        if pending.request.target:
            return leader == pending.request.target
        # Any other leader will do; forwarding the request would make it hand over again.
        return pending.sent_to not in ('', leader)

    def _send_to_leader(self, leader: str, request: HandoverRequest) -> None:
        if leader == self._robot:
            self._on_request(request)
        else:
            self._send(request, (leader,))

    def _on_request(self, request: HandoverRequest) -> None:
        """Process any robot's request; a non-leader ignores it, and the origin resends it."""
        if self._raft.leader != self._robot:
            return
        key = (request.origin, request.request_id)
        if key not in self._served and len(self._served) >= WISHES_MAX:
            return
        self._served[key] = request.target
        self._raft.transfer.request(request.target)

    def on_transfer_ended(self, result: TransferResult, outputs: list[Output]) -> None:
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
                    self._on_reply(reply, outputs)
                else:
                    self._send(reply, (origin,))

    def _on_reply(self, reply: HandoverReply, outputs: list[Output]) -> None:
        """Respond to the local caller that waits for this reply."""
        pending = self._pending.get(reply.request_id)
        if pending is None:
            return
        leader = self._raft.leader
        if reply.done:
            # The old leader's reply may arrive before the new leader is known.
            leader = pending.request.target or leader
            if not pending.request.target and leader in ('', pending.sent_to):
                return  # forward() completes the request once the leader is known
            self._record_choice(pending.request)
        del self._pending[reply.request_id]
        status = Status.DECIDED if reply.done else Status.REFUSED
        outputs.append(TransferResponse(pending.request.key, status, reply.reason, leader))
