"""
What somebody at this robot waits for: proposals, reads and decisions, each with its deadline.

Every request ends: with its outcome, or at its deadline with NO_QUORUM or UNKNOWN and the reason.
The numbers of open requests are bounded; one more is refused at once.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass

from swarm_consensus.decision.subjects import View
from swarm_consensus.decision.types import Decision, Level, Status, no_answer
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.events import Output
from swarm_consensus.runtime.sight import evidence_of
from swarm_consensus.runtime.subject_events import (
    DecideProgress,
    DecideRequest,
    DecideResponse,
    DecisionReadRequest,
    DecisionReadResponse,
)

REQUESTS_MAX = 4096


@value
class _Read:
    request: DecisionReadRequest
    deadline_ns: int


@dataclass(slots=True)
class _Decide:
    request: DecideRequest
    deadline_ns: int
    told: View


class Requests:
    """Open requests of one robot."""

    def __init__(self) -> None:
        self._reads: dict[str, _Read] = {}
        # Reads that are confirmed and wait until this index is applied.
        self._confirmed: dict[str, int] = {}
        self._decides: dict[int, _Decide] = {}

    @property
    def waiting(self) -> int:
        """Return how many reads and decisions are waited for."""
        return len(self._reads) + len(self._decides)

    @property
    def any(self) -> bool:
        """Return whether anybody waits for anything."""
        return bool(self._reads or self._decides)

    # -- reads --------------------------------------------------------------------------------

    def add_read(self, request_id: str, request: DecisionReadRequest, now_ns: int) -> None:
        """Wait for a linearizable read."""
        self._reads[request_id] = _Read(request, now_ns + request.timeout_ns)

    def read_confirmed(self, request_id: str, index: int) -> None:
        """Note that a read may be answered once `index` is applied."""
        if request_id in self._reads:
            self._confirmed[request_id] = index

    def read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Answer a read that could not be confirmed."""
        waiting = self._reads.pop(request_id, None)
        self._confirmed.pop(request_id, None)
        if waiting is not None:
            outputs.append(DecisionReadResponse(waiting.request.key, status, reason, 0, '', ()))

    def applied(
        self,
        index: int,
        answer: Callable[[DecisionReadRequest], DecisionReadResponse],
        outputs: list[Output],
    ) -> None:
        """
        Answer the confirmed reads that waited for no more than `index`.

        :param answer: makes the answer from the state applied so far.
        """
        if not self._confirmed:
            return
        ready = [key for key, wanted in self._confirmed.items() if wanted <= index]
        for request_id in ready:
            del self._confirmed[request_id]
            outputs.append(answer(self._reads.pop(request_id).request))

    # -- decisions ----------------------------------------------------------------------------

    def add_decide(self, request: DecideRequest, now_ns: int) -> None:
        """Wait for a decision."""
        deadline_ns = now_ns + request.timeout_ns
        self._decides[request.key] = _Decide(request, deadline_ns, View((), '', 0.0))

    def cancel_decide(self, key: int) -> None:
        """Stop waiting; nothing follows."""
        self._decides.pop(key, None)

    def waited_for(self) -> set[str]:
        """Return the subjects that somebody waits for."""
        return {waiting.request.subject for waiting in self._decides.values()}

    def progress(self, subject: str, view: View, has_quorum: bool, outputs: list[Output]) -> None:
        """Tell those who wait for a subject what its evidence says, where that has changed."""
        for key, waiting in self._decides.items():
            if waiting.request.subject == subject and waiting.told != view:
                waiting.told = view
                outputs.append(DecideProgress(key, view, has_quorum))

    def decided(self, decision: Decision, outputs: list[Output]) -> None:
        """
        Answer those who wait for this decision.

        A status without an answer ends nothing: evidence may still come until their deadline.
        """
        for key, waiting in tuple(self._decides.items()):
            request = waiting.request
            if request.subject != decision.subject or not decision.status.answered:
                continue
            if decision.revision >= request.revision_min:
                del self._decides[key]
                outputs.append(DecideResponse(key, decision))

    # -- deadlines ------------------------------------------------------------------------------

    def expire(
        self,
        now_ns: int,
        no_quorum: Mapping[Level, str],
        level: Callable[[str], Level],
        missing: Callable[[str, Collection[str]], str],
        outputs: list[Output],
    ) -> None:
        """
        End the reads and decisions whose deadline has passed; the log ends proposals itself.

        :param no_quorum: for each level why it cannot decide now; '' where it can.
        :param level: level at which a subject is decided.
        :param missing: names the robots without evidence on a subject (`Sight.missing`).
        """
        for request_id in [k for k, w in self._reads.items() if w.deadline_ns <= now_ns]:
            status, reason = _why(
                no_quorum[Level.COMMITTED], Status.UNKNOWN, 'no answer from the leader in time'
            )
            self.read_failed(request_id, status, reason, outputs)
        for key in [k for k, w in self._decides.items() if w.deadline_ns <= now_ns]:
            waiting_decide = self._decides.pop(key)
            subject = waiting_decide.request.subject
            robots = waiting_decide.told.robots
            status, reason = Status.UNDECIDED, f'deadline passed, {evidence_of(len(robots))}'
            reason += missing(subject, robots)
            status, reason = _why(no_quorum[level(subject)], status, reason)
            outputs.append(DecideResponse(key, no_answer(subject, level(subject), status, reason)))


def _why(no_quorum: str, status: Status, reason: str) -> tuple[Status, str]:
    return (Status.NO_QUORUM, no_quorum) if no_quorum else (status, reason)
