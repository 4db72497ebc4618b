"""Runtime inputs and outputs for leadership, voters and membership."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.changes import ROBOTS_MAX
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.members.protocol.effects import News

# The coalescing key of `Resync(0)`, which two parts may send in one step.
PROBE_KEY = 'probe the leader'
DIFFERING_PEERS_MAX = 4

_Voters = Annotated[tuple[str, ...], Bounds(length_max=ROBOTS_MAX)]


@value
class Resync:
    """
    Request for what the sender missed while it received nothing.

    :param gap_ms: length of the gap that has just ended; 0 while it lasts.
    """

    gap_ms: int


@value
class HandoverRequest:
    """
    Request that the leader transfer leadership.

    :param target: the new leader; '' selects the most suitable robot.
    """

    origin: str
    request_id: str
    target: str

    @property
    def sender(self) -> str:
        """Robot that sent this message."""
        return self.origin


@value
class HandoverReply:
    """
    Result of a HandoverRequest.

    :param done: whether the target is now the leader.
    :param reason: why the transfer failed; '' on success.
    """

    leader: str
    request_id: str
    done: bool
    reason: str

    @property
    def sender(self) -> str:
        """Robot that sent this message."""
        return self.leader


@value
class LeaderChosen:
    """Notification that a person has asked for the receiver as the leader."""


@value
class VoterPing:
    """Request for a `VoterPong`. One from the leader also asks the voter to ping the others."""

    number: int


@value
class VoterPong:
    """
    Response to a VoterPing.

    :param majority_us: the sender's round trip to a majority of the voters; None if unknown.
    """

    number: int
    majority_us: int | None


@value
class TransferRequest(FeatureInput):
    """
    Local request to transfer leadership.

    :param target: the new leader; '' selects the most suitable robot.
    """

    key: int
    target: str
    timeout_ns: int

    def refused_without_log(self, reason: str) -> TransferResponse:
        """Refuse the transfer, since a robot without the log cannot ask the leader."""
        return TransferResponse(self.key, Status.REFUSED, reason, '')


@value
class VoterChangeRequest(FeatureInput):
    """Request to change the voters and learners; both lists are complete."""

    key: int
    voters: tuple[str, ...]
    learners: tuple[str, ...]
    timeout_ns: int

    def refused_without_log(self, reason: str) -> VoterChangeResponse:
        """Refuse the change, since it must be committed to the log."""
        return VoterChangeResponse(self.key, Status.REFUSED, reason, (), ())


@value
class TransferResponse(FeatureOutput):
    """
    Response to a TransferRequest; always sent.

    :param leader: the leader known to this robot; '' if there is none.
    """

    key: int
    status: Status
    reason: str
    leader: str


@value
class VoterChangeResponse(FeatureOutput):
    """
    Response to a VoterChangeRequest; always sent.

    :param voters: the voters known to this robot.
    :param learners: robots that replicate the log but do not vote.
    """

    key: int
    status: Status
    reason: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]


@value
class MemberChanged(FeatureOutput):
    """
    Membership event for a peer, as seen by this robot (msg/MemberEvent.msg).

    :param incarnation: boot that the event refers to.
    :param accuser: for SUSPECTED and DIED, the robot that failed to reach the peer.
    """

    news: News
    robot: str
    incarnation: int
    accuser: str


@value
class Leaving:
    """Notification that the sender shuts down, and should neither keep nor get a vote."""


@value
class KnownVoters:
    """The voters in the log of a robot without a quorum; `outgoing` as in a joint membership."""

    last_term: int
    last_index: int
    voters: _Voters
    outgoing: _Voters

    @property
    def log_end(self) -> tuple[int, int]:
        """Compares logs as an election does."""
        return self.last_term, self.last_index


@value
class PeerBoot:
    """A robot, and the number of one of its boots."""

    robot: str
    boot: int


@value
class LogsDiffer:
    """
    Notification that the sender has halted its log, and where that log ends.

    :param log_id: 0 if the log is not founded.
    :param peers: robots with another log; empty if the halt has ended.
    """

    log_id: int
    last_term: int
    last_index: int
    peers: Annotated[tuple[PeerBoot, ...], Bounds(length_max=DIFFERING_PEERS_MAX)]


@value
class LogGivenUp:
    """Response to `LogsDiffer`: the sender no longer has the log of that boot."""

    boot: int


@value
class DepartureRequest(FeatureInput):
    """Request to hand over this robot's vote, because it shuts down."""


@value
class DepartureResponse(FeatureOutput):
    """The robot may leave: it has no vote, or cannot hand it over."""
