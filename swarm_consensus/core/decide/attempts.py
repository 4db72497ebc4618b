"""
The attempts of one robot to get its verdicts into the log.

The leader proposes at once, since its proposal needs no extra hop. Followers wait and propose only
if nothing was decided, so a leader without evidence does not block the swarm. Two proposals for one
revision are harmless: both expect the same revision, and the ledger refuses the second.
"""

from __future__ import annotations

from collections.abc import KeysView
from dataclasses import dataclass
import math

from swarm_consensus.core.decide.values.types import (
    Command,
    Decision,
    Level,
    Status,
    Verdict,
    Vote,
    no_answer,
)
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.loop.values.config import RuntimeConfig

# Before a follower revises a decision, it waits this many times `belief_resend` more. Its table
# more likely lacks a belief than the leader's, and would otherwise undo a correct change.
REPAIR_PERIODS = 5
# After the log has refused a verdict, the next attempt waits this many times `proposal_timeout`.
REFUSAL_TIMEOUTS = 10
# In a replay on another processor, the log has the recorded confidence, whose last bits differ.
_CONFIDENCE_ERROR = 1e-12


@dataclass(slots=True)
class _Attempt:
    """
    A verdict waiting to be committed.

    :ivar due_ns: when a follower may propose it.
    :ivar refused_until_ns: until then not even the leader proposes it.
    :ivar command: the last proposal; `votes` is its evidence.
    :ivar is_in_flight: whether the result of that proposal is still open.
    :ivar has_failed: whether a failure was published.
    """

    due_ns: int
    refused_until_ns: int | None = None
    command: Command | None = None
    votes: tuple[Vote, ...] = ()
    is_in_flight: bool = False
    has_failed: bool = False


class CommitAttempts:
    """At most one attempt for each pending subject of the level COMMITTED."""

    def __init__(
        self, config: RuntimeConfig, state: ReplicatedState, request_ids: RequestIds
    ) -> None:
        self._config = config
        self._state = state
        self._request_ids = request_ids
        self._attempts: dict[str, _Attempt] = {}
        self._in_flight: dict[str, Command] = {}

    @property
    def in_flight(self) -> KeysView[str]:
        """Return a live view of the request ids whose result is open."""
        return self._in_flight.keys()

    def record_and_check_due(self, subject: str, now_ns: int, *, is_leader: bool) -> bool:
        """Record that a subject has a verdict, and return whether to propose it now."""
        attempt = self._attempts.get(subject)
        if attempt is None:
            patience_ns = self._config.propose_patience_ns
            if self._state.ledger.revision(subject):
                patience_ns += REPAIR_PERIODS * self._config.belief_resend_ns
            attempt = _Attempt(now_ns if is_leader else now_ns + patience_ns)
            self._attempts[subject] = attempt
        if attempt.refused_until_ns is not None and now_ns < attempt.refused_until_ns:
            return False
        return not attempt.is_in_flight and (is_leader or now_ns >= attempt.due_ns)

    def make_command(
        self, subject: str, verdict: Verdict, votes: tuple[Vote, ...], elapsed_ns: int
    ) -> Command:
        """Return the command for a verdict, once `record_and_check_due` has allowed it."""
        command = Command(
            request_id=self._request_ids.new_proposal(),
            proposer=self._config.robot,
            subject=subject,
            expected_revision=self._state.ledger.revision(subject),
            status=verdict.status,
            choice=verdict.choice,
            value=b'',
            confidence=verdict.confidence,
            voters=verdict.voters,
            elapsed_us=elapsed_ns // 1000,
            acked=self._request_ids.acked,
            base_index=self._state.index,
        )
        attempt = self._attempts[subject]
        attempt.command = command
        attempt.votes = votes
        attempt.is_in_flight = True
        self._in_flight[command.request_id] = command
        return command

    def remove(self, subject: str) -> bool:
        """Drop the attempt of a subject, and return whether its failure was published."""
        attempt = self._attempts.pop(subject, None)
        return attempt is not None and attempt.has_failed

    def evidence_of_own_proposal(self, decision: Decision) -> tuple[Vote, ...] | None:
        """Return the evidence of a decision if it is our latest proposal, or else None."""
        attempt = self._attempts.get(decision.subject)
        if attempt is None or attempt.command is None:
            return None
        command = attempt.command
        proposed = (command.proposer, command.choice, command.voters)
        decided = (decision.proposer, decision.choice, decision.voters)
        is_close = math.isclose(command.confidence, decision.confidence, rel_tol=_CONFIDENCE_ERROR)
        return attempt.votes if proposed == decided and is_close else None

    # -- failures; each attempt publishes only its first -------------------------------------------

    def on_applied(self, request_id: str, outcome: object, now_ns: int) -> Decision | None:
        """Record that the log has processed a proposal; return its refusal, if that is news."""
        attempt = self._take_in_flight(request_id)
        if attempt is None or attempt.command is None or not isinstance(outcome, Decision):
            return None
        was_overtaken = outcome.revision != attempt.command.expected_revision
        if outcome.status is not Status.REFUSED or was_overtaken:
            return None
        attempt.refused_until_ns = now_ns + REFUSAL_TIMEOUTS * self._config.proposal_timeout_ns
        return self._report_failure_once(outcome.subject, Status.REFUSED, outcome.reason)

    def on_failed(
        self, request_id: str, status: Status, reason: str, now_ns: int
    ) -> Decision | None:
        """Record that a proposal was not committed. It is retried while the verdict holds."""
        attempt = self._take_in_flight(request_id)
        if attempt is None or attempt.command is None:
            return None
        attempt.due_ns = now_ns + self._config.propose_patience_ns
        return self._report_failure_once(attempt.command.subject, status, reason)

    def fail_if_overdue(self, subject: str, reason: str, now_ns: int) -> Decision | None:
        """Return NO_QUORUM if a verdict that cannot be proposed has waited too long."""
        attempt = self._attempts.get(subject)
        if attempt is None or attempt.is_in_flight:
            return None
        if now_ns < attempt.due_ns + self._config.proposal_timeout_ns:
            return None
        return self._report_failure_once(subject, Status.NO_QUORUM, reason)

    def _take_in_flight(self, request_id: str) -> _Attempt | None:
        """Return the attempt that waited for a request, if it still exists."""
        command = self._in_flight.pop(request_id, None)
        attempt = None if command is None else self._attempts.get(command.subject)
        if attempt is None or attempt.command is not command:
            return None
        attempt.is_in_flight = False
        return attempt

    def _report_failure_once(self, subject: str, status: Status, reason: str) -> Decision | None:
        attempt = self._attempts[subject]
        if attempt.has_failed:
            return None
        attempt.has_failed = True
        return no_answer(subject, Level.COMMITTED, status, reason)
