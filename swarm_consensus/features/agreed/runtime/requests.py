"""
Tracks pending requests at level AGREED and their responses.

A request id is scoped to one boot of one robot. A retry there is merged with the original request
and gets the same response, even after completion. Responses are final except for UNKNOWN: the
ballot has then been sent, and it may take effect when its epoch ends.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import replace

from swarm_consensus.core.base.reasons import EXPIRED, TOO_MANY_WAIT
from swarm_consensus.core.decide.beliefs.messages import (
    DecisionReadRequest,
    DecisionReadResponse,
    ProposeRequest,
    ProposeResponse,
    failed_read,
)
from swarm_consensus.core.decide.values.types import (
    ANY_REVISION,
    Decision,
    Level,
    Status,
    no_answer,
)
from swarm_consensus.core.log.state.seen_ids import SeenIds, position_of
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome, answer, in_force
from swarm_consensus.features.agreed.protocol.census import life_of
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS, REQUEST_ID_BYTES_MAX
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject, Proposal, Read

# Maximum number of pending user requests per robot; further requests are refused.
WAITING_MAX = 4096
# Maximum number of responses cached for retries; a later retry is refused as expired.
ANSWERS_MAX = 1024
_MISSED = no_answer(
    '',
    Level.AGREED,
    Status.UNKNOWN,
    'this robot missed the end of its epoch; read the subject to see what was decided',
)


class AgreedRequests:
    """
    Pending AGREED requests of one robot.

    :param robot: name of the robot.
    :param session: prefix of generated request ids, unique to this robot and boot.
    """

    def __init__(self, robot: str, session: str) -> None:
        self._robot = robot
        self._session = session
        # Subject and result of each finished request, and subject of each pending one.
        self._answers: OrderedDict[str, tuple[str, Decision]] = OrderedDict()
        self._in_flight: dict[str, str] = {}
        self._finished = SeenIds()
        self._waiting = 0
        self._numbers = 0

    # -- proposals ------------------------------------------------------------------------------

    def propose(
        self,
        request: ProposeRequest,
        subject_of: Callable[[], AgreedSubject | None],
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """
        Accept a proposal, or respond to it immediately.

        :param subject_of: returns the proposal's subject, or None if too many subjects are open.
        """
        if request.request_id and self._answer_if_duplicate(request, outputs):
            return
        repeated = request.request_id in self._in_flight
        reason = TOO_MANY_WAIT if self._waiting >= WAITING_MAX else ''
        if not reason and not repeated:
            reason = _proposal_problem(request)
        agreed = None if reason else subject_of()
        if agreed is None:
            _refuse(request, reason or TOO_MANY_WAIT, outputs)
            return
        request_id = request.request_id
        if not repeated:
            self._numbers += 1
            request_id = request_id or f'{self._session}/{self._numbers}'
            ballot = replace(_ballot(request), request_id=request_id)
            agreed.proposals[request_id] = Proposal(ballot, named=bool(request.request_id))
            self._in_flight[request_id] = request.subject
        proposal = agreed.proposals[request_id]
        proposal.deadline_ns = max(proposal.deadline_ns, now_ns + request.timeout_ns)
        proposal.waiting.append((request, now_ns))
        self._waiting += 1

    def _answer_if_duplicate(self, request: ProposeRequest, outputs: list[Output]) -> bool:
        """Respond if the request id has already finished or belongs to another subject."""
        subject, response = self._answers.get(request.request_id, (None, None))
        if response is None:
            subject = self._in_flight.get(request.request_id)
        if subject not in (None, request.subject):
            reason = 'the request id was used for another subject; give each request its own'
            _refuse(request, reason, outputs)
            return True
        if response is None:
            expired = subject is None and position_of(request.request_id) in self._finished
            if expired:
                _refuse(request, EXPIRED, outputs)
            return expired
        outputs.append(ProposeResponse(request.key, response))
        return True

    def on_epoch_ended(
        self,
        subject: str,
        agreed: AgreedSubject,
        request_id: str,
        outcome: EpochOutcome,
        now_ns: int,
        retry_ns: int,
        outputs: list[Output],
    ) -> None:
        """
        Process the outcome of the epoch that contained a proposal.

        :param retry_ns: time to retry the proposal if it had too little support.
        """
        proposal = agreed.proposals[request_id]
        end = outcome.request_result(self._robot, request_id)
        if end is not None and end.status is not Status.UNDECIDED:
            self._finish_request(agreed, request_id, answer(subject, outcome, end), now_ns, outputs)
        elif not proposal.waiting:
            # The request timed out, and is now known to have had no effect.
            self._forget(agreed, request_id)
        else:
            # The ballot was left out or had too little support: retry until the deadline.
            proposal.epoch = 0
            if end is not None:
                proposal.reason = end.reason or outcome.reason
                proposal.due_ns = retry_ns

    def on_epochs_missed(
        self,
        subject: str,
        agreed: AgreedSubject,
        outcome: EpochOutcome,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Finish our ballots in the epochs before `outcome`, which ended without this robot."""
        for epoch in [epoch for epoch in agreed.own_ballots if epoch < outcome.epoch]:
            request_id = agreed.own_ballots.pop(epoch).request_id
            if not request_id:
                continue
            current = in_force(subject, outcome)
            if current is None or not _is_its_decision(
                agreed.proposals[request_id].ballot, current
            ):
                current = _MISSED
            self._finish_request(agreed, request_id, current, now_ns, outputs)
        for epoch in [epoch for epoch in agreed.opened if epoch <= outcome.epoch]:
            del agreed.opened[epoch]

    def on_epochs_forgotten(
        self, agreed: AgreedSubject, life: int, now_ns: int, outputs: list[Output]
    ) -> None:
        """Withdraw our ballots from the epochs before a life, and retry their proposals if safe."""
        for epoch in [epoch for epoch in agreed.own_ballots if life_of(epoch) < life]:
            mine = agreed.own_ballots.pop(epoch)
            if not mine.request_id:
                continue
            proposal = agreed.proposals[mine.request_id]
            if 0 < agreed.policy.keep_ns <= now_ns - mine.begun_ns:
                # There was time to decide the proposal and to forget it again.
                self._finish_request(agreed, mine.request_id, _MISSED, now_ns, outputs)
            elif proposal.waiting:
                proposal.epoch = 0
            else:
                self._forget(agreed, mine.request_id)

    def refuse_all(
        self, agreed: AgreedSubject, reason: str, now_ns: int, outputs: list[Output]
    ) -> None:
        """Refuse the proposals and reads of a subject that has no epoch and cannot start one."""
        refusal = no_answer('', Level.AGREED, Status.REFUSED, reason)
        for request_id, proposal in tuple(agreed.proposals.items()):
            self._respond(proposal, refusal, now_ns, outputs)
            self._forget(agreed, request_id)
        for read in agreed.reads:
            outputs.append(failed_read(read.request.key, Status.REFUSED, reason))
        self._waiting -= len(agreed.reads)
        agreed.reads.clear()

    def _finish_request(
        self,
        agreed: AgreedSubject,
        request_id: str,
        decision: Decision,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Finish a request and cache its response for retries."""
        proposal = agreed.proposals[request_id]
        self._respond(proposal, decision, now_ns, outputs)
        subject = self._forget(agreed, request_id)
        if proposal.named:
            self._answers[request_id] = (subject, replace(decision, subject=subject))
            self._finished.add(position_of(request_id))
        while len(self._answers) > ANSWERS_MAX:
            self._answers.popitem(last=False)

    def _respond(
        self, proposal: Proposal, decision: Decision, now_ns: int, outputs: list[Output]
    ) -> None:
        """Respond to each caller waiting for a proposal, with that caller's latency."""
        for request, asked_ns in proposal.waiting:
            self._waiting -= 1
            told = replace(decision, subject=request.subject, latency_s=(now_ns - asked_ns) * 1e-9)
            outputs.append(ProposeResponse(request.key, told))
        proposal.waiting.clear()

    def _forget(self, agreed: AgreedSubject, request_id: str) -> str:
        """Remove a proposal that is no longer in an epoch and return its subject."""
        del agreed.proposals[request_id]
        return self._in_flight.pop(request_id)

    # -- reads ----------------------------------------------------------------------------------

    def read(
        self,
        request: DecisionReadRequest,
        subject_of: Callable[[], AgreedSubject | None],
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Accept or refuse a linearizable read; see `propose` for `subject_of`."""
        agreed = None if self._waiting >= WAITING_MAX else subject_of()
        if agreed is None:
            outputs.append(failed_read(request.key, Status.REFUSED, TOO_MANY_WAIT))
            return
        agreed.reads.append(Read(request, now_ns + request.timeout_ns, agreed.ballots))
        self._waiting += 1

    def confirm_reads(
        self, agreed: AgreedSubject, number: int, current: Decision | None, outputs: list[Output]
    ) -> None:
        """
        Answer the reads that started before we submitted a ballot that an epoch included.

        :param number: sequence number of the ballot.
        :param current: the current decision after that epoch.
        """
        waiting = agreed.reads
        agreed.reads = []
        for read in waiting:
            if read.after < number:
                self._waiting -= 1
                outputs.append(read_answer(read.request, current))
            else:
                agreed.reads.append(read)

    # -- deadlines ------------------------------------------------------------------------------

    def expire(
        self, agreed: AgreedSubject, now_ns: int, lacking: str, outputs: list[Output]
    ) -> None:
        """
        Expire the requests whose deadline has passed; their epochs continue.

        :param lacking: why no epoch can finish now; '' if one can.
        """
        for request_id, proposal in tuple(agreed.proposals.items()):
            if proposal.waiting and proposal.deadline_ns <= now_ns:
                self._respond(proposal, _timeout_response(proposal, lacking), now_ns, outputs)
                if not proposal.epoch:
                    self._forget(agreed, request_id)
        if not agreed.reads:
            return
        status = Status.UNKNOWN
        reason = 'timed out waiting for an epoch to confirm the read'
        if lacking:
            status = Status.NO_QUORUM
            reason = lacking
        waiting = agreed.reads
        agreed.reads = []
        for read in waiting:
            if read.deadline_ns > now_ns:
                agreed.reads.append(read)
            else:
                self._waiting -= 1
                outputs.append(failed_read(read.request.key, status, reason))


def read_answer(request: DecisionReadRequest, current: Decision | None) -> DecisionReadResponse:
    """Build the response to a read, with or without a decision."""
    decisions = () if current is None else (current,)
    return DecisionReadResponse(
        key=request.key,
        status=Status.DECIDED,
        reason='',
        applied_index=0,
        applied_digest='',
        decisions=decisions,
    )


def _refuse(request: ProposeRequest, reason: str, outputs: list[Output]) -> None:
    refusal = no_answer(request.subject, Level.AGREED, Status.REFUSED, reason)
    outputs.append(ProposeResponse(request.key, refusal))


def _ballot(request: ProposeRequest) -> Ballot:
    return Ballot(
        choice=request.choice,
        value=request.value,
        expected_revision=request.expected_revision,
        request_id=request.request_id,
    )


def _proposal_problem(request: ProposeRequest) -> str:
    """Return why a proposal is invalid, or '' if it is valid."""
    if len(request.request_id.encode()) > REQUEST_ID_BYTES_MAX:
        return f'the request id has more than {REQUEST_ID_BYTES_MAX} bytes'
    if not request.choice and not request.value:
        return 'the proposal has neither a choice nor a value'
    try:
        BALLOTS.encode(_ballot(request))
    except EncodeError as error:
        return str(error)
    return ''


def _timeout_response(proposal: Proposal, lacking: str) -> Decision:
    """Return the response to a proposal whose deadline has passed."""
    if proposal.epoch:
        # The ballot was already sent, so it takes effect once a quorum is reachable again.
        why = lacking or 'the deadline passed before the outcome was known'
        return no_answer('', Level.AGREED, Status.UNKNOWN, f'{why}; it may yet be decided')
    if lacking:
        return no_answer('', Level.AGREED, Status.NO_QUORUM, lacking)
    reason = proposal.reason or 'the deadline passed while the proposal was still queued'
    return no_answer('', Level.AGREED, Status.UNDECIDED, reason)


def _is_its_decision(ballot: Ballot, current: Decision) -> bool:
    """Return whether the current decision matches a ballot and its expected revision."""
    before = ballot.expected_revision
    return (ballot.choice, ballot.value) == (current.choice, current.value) and (
        before in (ANY_REVISION, current.revision - 1)
    )
