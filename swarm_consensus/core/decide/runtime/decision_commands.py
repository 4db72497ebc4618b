"""Turns a user's proposal into a command of the log, and its outcome into the response."""

from __future__ import annotations

from dataclasses import replace

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import ProposeRequest, ProposeResponse
from swarm_consensus.core.decide.values.types import Command, Decision, Level, Status, no_answer
from swarm_consensus.core.log.proposals import ID_USED
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.values.events import Output


@value
class DecisionProposal:
    """
    A user's proposal, in the form that `Proposals` expects.

    :param key: the request and its arrival time.
    """

    key: tuple[ProposeRequest, int]
    operation: ProposeRequest
    request_id: str
    timeout_ns: int


class DecisionCommands:
    """Command kind for decision proposals; each response has its own latency."""

    applied_as_made = False

    def __init__(self, robot: str) -> None:
        self._robot = robot

    def command(
        self, request_id: str, request: ProposeRequest, acked: int, base_index: int
    ) -> Command:
        """See `CommandKind`."""
        return Command(
            request_id=request_id,
            proposer=self._robot,
            subject=request.subject,
            expected_revision=request.expected_revision,
            status=Status.DECIDED,
            choice=request.choice,
            value=request.value,
            confidence=1.0,
            voters=(),
            elapsed_us=0,
            acked=acked,
            base_index=base_index,
        )

    def answer(self, key: tuple[ProposeRequest, int], outcome: Outcome, now_ns: int) -> Output:
        """See `CommandKind`."""
        if not isinstance(outcome, Decision):
            return self.refuse(key, Status.REFUSED, ID_USED, now_ns)
        request, asked_ns = key
        latency_s = (now_ns - asked_ns) * 1e-9
        decision = replace(outcome, subject=request.subject, latency_s=latency_s)
        return ProposeResponse(request.key, decision)

    def refuse(
        self, key: tuple[ProposeRequest, int], status: Status, reason: str, now_ns: int
    ) -> Output:
        """See `CommandKind`."""
        return self.answer(key, no_answer('', Level.COMMITTED, status, reason), now_ns)
