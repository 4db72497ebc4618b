"""Reports what became of proposals and reads: to their callers, and as published decisions."""

from __future__ import annotations

from swarm_consensus.core.base.reasons import (
    NOT_LEADER,
    TOO_LARGE,
    TOO_MANY_PROPOSALS,
    TRANSFERRING,
)
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.core.log.raft.effects import (
    ProposalOutcome,
    ProposalResult,
    ReadResult,
    Refusal,
)
from swarm_consensus.core.log.raft.entry import Entry
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.values.events import Output

# Enum member lookup is relatively slow, and this code runs for every proposal.
_COMMITTED = ProposalOutcome.COMMITTED

REFUSALS = {
    Refusal.OVERLOADED: TOO_MANY_PROPOSALS,
    Refusal.TOO_LARGE: TOO_LARGE,
    Refusal.TRANSFERRING: TRANSFERRING,
    Refusal.NOT_LEADER: NOT_LEADER,
    Refusal.NO_QUORUM: 'no leader with a quorum was found in time',
    Refusal.TIMEOUT: 'no answer from the leader in time',
}


class LogResults:
    """Routes each result of the log to the part that waits for it."""

    def __init__(self, core: Core, features: FeatureSet) -> None:
        self._raft = core.raft
        self._state = core.state
        self._coordinator = core.coordinator
        self._requests = core.requests
        self._proposals = core.proposals
        self._request_ids = core.request_ids
        self._lease_clock = core.lease_clock
        self._features = features.all
        # Live views of the pending requests. Most entries have no local caller, so a lookup is
        # cheaper than a call.
        self._pending_in_raft = core.raft.pending_proposals
        self._pending_verdicts = core.coordinator.attempts.in_flight
        self._pending_commands = core.proposals.pending_ids

    def on_entry_applied(
        self, entry: Entry, applied: Applied, now_ns: int, outputs: list[Output]
    ) -> None:
        """Report the outcome of an entry to its callers."""
        request_id = applied.request_id
        outcome = applied.outcome
        if request_id in self._pending_in_raft:
            self._raft.on_proposal_applied(request_id, entry.index, entry.term)
        if outcome is not None:
            if applied.fresh and type(outcome) is Decision:
                self.publish_decision(outcome, now_ns, outputs)
            if request_id in self._pending_verdicts:
                self._on_verdict_applied(request_id, outcome, now_ns, outputs)
            if request_id in self._pending_commands:
                self._proposals.on_applied(request_id, outcome, now_ns, outputs)
        elif applied.fresh:
            # The entry advanced committed time.
            self._lease_clock.on_applied(request_id, entry.index, entry.term)
            self._lease_clock.on_time_committed(self._state.keyvalue.leases.time_ms, now_ns)

    def publish_decision(self, decision: Decision, now_ns: int, outputs: list[Output]) -> None:
        """Publish a decision from the log, with the locally measured latency."""
        if (answer := self._coordinator.on_committed(decision, now_ns)) is not None:
            outputs.append(DecisionMade(answer))
            self._requests.on_decided(answer, outputs)

    def _on_verdict_applied(
        self, request_id: str, outcome: object, now_ns: int, outputs: list[Output]
    ) -> None:
        """End the proposal of a verdict, and publish why the log has refused it, if it has."""
        refusal = self._coordinator.attempts.on_applied(request_id, outcome, now_ns)
        if refusal is not None:
            outputs.append(DecisionMade(refusal))
            self._requests.on_decided(refusal, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Complete the pending proposals whose outcomes a peer's snapshot contains."""
        waiting = (*self._request_ids.pending, *self._pending_commands)
        for request_id in dict.fromkeys(waiting):
            outcome = self._state.outcome(request_id)
            if outcome is not None:
                self._raft.on_proposal_applied(request_id, self._state.index, self._state.term)
                if request_id in self._pending_verdicts:
                    self._on_verdict_applied(request_id, outcome, now_ns, outputs)
        self._proposals.on_snapshot_installed(now_ns, outputs)
        self._lease_clock.on_time_committed(self._state.keyvalue.leases.time_ms, now_ns)
        for feature in self._features:
            feature.on_snapshot_installed(now_ns, outputs)

    def on_proposal_ended(self, result: ProposalResult, now_ns: int, outputs: list[Output]) -> None:
        """Release the id of a proposal, and report it if it was not committed."""
        self._request_ids.release(result.request_id)
        self._lease_clock.on_proposal_ended(result.request_id)
        if result.outcome is _COMMITTED:
            # The caller was already answered when the entry was applied.
            return
        if result.outcome is ProposalOutcome.UNKNOWN:
            status = Status.UNKNOWN
            reason = 'the deadline passed before the outcome was known; it may yet be decided'
        else:
            status = _status_of(result.reason)
            reason = result.objection or REFUSALS[result.reason]
        self._proposals.on_failed(result.request_id, status, reason, now_ns, outputs)
        if status is Status.UNKNOWN and not self._raft.status().has_quorum:
            status = Status.NO_QUORUM
        answer = self._coordinator.attempts.on_failed(result.request_id, status, reason, now_ns)
        if answer is not None:
            outputs.append(DecisionMade(answer))
            if result.objection:
                self._requests.on_decided(answer, outputs)

    def on_read_ended(self, read: ReadResult, outputs: list[Output]) -> None:
        """Notify all features of the result of a log read."""
        if read.reason is Refusal.NONE:
            for feature in self._features:
                feature.on_read_confirmed(read.request_id, read.index)
            return
        status = _status_of(read.reason)
        reason = REFUSALS[read.reason]
        for feature in self._features:
            feature.on_read_failed(read.request_id, status, reason, outputs)


def _status_of(reason: Refusal) -> Status:
    return Status.NO_QUORUM if reason in (Refusal.NO_QUORUM, Refusal.TIMEOUT) else Status.REFUSED
