"""
Pending local requests for proposals, reads and decisions, each with a deadline.

Every request completes: with its outcome, or at its deadline with NO_QUORUM or UNKNOWN and a
reason. The number of pending requests is limited; further ones are refused immediately.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.belief_health import describe_evidence_count
from swarm_consensus.core.decide.beliefs.messages import (
    DecideProgress,
    DecideRequest,
    DecideResponse,
    DecisionReadRequest,
    DecisionReadResponse,
    failed_read,
)
from swarm_consensus.core.decide.fusion.contradiction import DISAGREE
from swarm_consensus.core.decide.values.types import Decision, Level, RoundView, Status, no_answer
from swarm_consensus.core.loop.values.events import Output

REQUESTS_MAX = 4096


@value
class _Read:
    request: DecisionReadRequest
    deadline_ns: int


@dataclass(slots=True)
class _Decide:
    request: DecideRequest
    deadline_ns: int
    told: RoundView
    # The reason of the last UNDECIDED during the wait, if it was a contradiction.
    disagreement: str = ''


class Requests:
    """Pending requests of one robot."""

    def __init__(self) -> None:
        self._reads: dict[str, _Read] = {}
        # Confirmed reads, each with the index that must be applied first.
        self._confirmed: dict[str, int] = {}
        self._decides: dict[int, _Decide] = {}

    @property
    def pending_count(self) -> int:
        """Return the number of pending read and decision requests."""
        return len(self._reads) + len(self._decides)

    @property
    def has_pending(self) -> bool:
        """Return whether any request is pending."""
        return bool(self._reads or self._decides)

    # -- reads --------------------------------------------------------------------------------

    def add_read(self, request_id: str, request: DecisionReadRequest, now_ns: int) -> None:
        """Register a pending linearizable read."""
        self._reads[request_id] = _Read(request, now_ns + request.timeout_ns)

    def on_read_confirmed(self, request_id: str, index: int) -> None:
        """Record that a read may be answered once `index` is applied."""
        if request_id in self._reads:
            self._confirmed[request_id] = index

    def on_read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Fail a read that could not be confirmed."""
        waiting = self._reads.pop(request_id, None)
        self._confirmed.pop(request_id, None)
        if waiting is not None:
            outputs.append(failed_read(waiting.request.key, status, reason))

    def answer_confirmed_reads(
        self,
        index: int,
        answer: Callable[[DecisionReadRequest], DecisionReadResponse],
        outputs: list[Output],
    ) -> None:
        """
        Answer the confirmed reads whose index is at most `index`.

        :param answer: builds the response from the applied state.
        """
        if not self._confirmed:
            return
        ready = [key for key, wanted in self._confirmed.items() if wanted <= index]
        for request_id in ready:
            del self._confirmed[request_id]
            outputs.append(answer(self._reads.pop(request_id).request))

    # -- decisions ----------------------------------------------------------------------------

    def add_decide(self, request: DecideRequest, now_ns: int) -> None:
        """Register a request that waits for a decision."""
        deadline_ns = now_ns + request.timeout_ns
        self._decides[request.key] = _Decide(request, deadline_ns, RoundView((), '', 0.0))

    def cancel_decide(self, key: int) -> None:
        """Cancel a decision request without a response."""
        self._decides.pop(key, None)

    def awaited_subjects(self) -> set[str]:
        """Return the subjects that have pending decision requests."""
        return {waiting.request.subject for waiting in self._decides.values()}

    def report_progress(
        self, subject: str, view: RoundView, has_quorum: bool, outputs: list[Output]
    ) -> None:
        """Notify a subject's waiting callers if its evidence summary has changed."""
        for key, waiting in self._decides.items():
            if waiting.request.subject == subject and waiting.told != view:
                waiting.told = view
                outputs.append(DecideProgress(key, view, has_quorum))

    def on_decided(self, decision: Decision, outputs: list[Output]) -> None:
        """
        Respond to the callers that wait for this decision.

        Of the statuses without an answer, only REFUSED completes a request. After the others,
        evidence may still arrive before the deadline.
        """
        for key, waiting in tuple(self._decides.items()):
            request = waiting.request
            if request.subject != decision.subject:
                continue
            is_awaited = decision.status.answered and decision.revision >= request.revision_min
            if is_awaited or decision.status is Status.REFUSED:
                del self._decides[key]
                outputs.append(DecideResponse(key, decision))
            else:
                waiting.disagreement = decision.reason if DISAGREE in decision.reason else ''

    # -- deadlines ------------------------------------------------------------------------------

    def expire(
        self,
        now_ns: int,
        no_quorum: Mapping[Level, str],
        level: Callable[[str], Level],
        missing: Callable[[str, Collection[str]], str],
        answer: Callable[[str, int], Decision | None],
        outputs: list[Output],
    ) -> None:
        """
        Expire overdue reads and decision requests; the log itself expires proposals.

        :param no_quorum: why each level cannot decide now; '' if it can.
        :param level: returns the level at which a subject is decided.
        :param missing: names the robots without evidence on a subject
            (`BeliefHealth.describe_missing`).
        :param answer: returns the present answer on a subject, given the time.
        """
        for request_id in [k for k, w in self._reads.items() if w.deadline_ns <= now_ns]:
            status, reason = _timeout_reason(
                no_quorum[Level.COMMITTED], Status.UNKNOWN, 'no answer from the leader in time'
            )
            self.on_read_failed(request_id, status, reason, outputs)
        for key in [k for k, w in self._decides.items() if w.deadline_ns <= now_ns]:
            waiting_decide = self._decides.pop(key)
            subject = waiting_decide.request.subject
            if (present := answer(subject, now_ns)) is not None and present.expired:
                outputs.append(DecideResponse(key, present))
                continue
            robots = waiting_decide.told.robots
            status = Status.UNDECIDED
            reason = f'deadline passed, {describe_evidence_count(len(robots))}'
            reason = waiting_decide.disagreement or reason + missing(subject, robots)
            status, reason = _timeout_reason(no_quorum[level(subject)], status, reason)
            outputs.append(DecideResponse(key, no_answer(subject, level(subject), status, reason)))


def _timeout_reason(no_quorum: str, status: Status, reason: str) -> tuple[Status, str]:
    return (Status.NO_QUORUM, no_quorum) if no_quorum else (status, reason)
