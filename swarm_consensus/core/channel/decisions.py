"""The requests on subjects that the local channel carries."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.channel.endpoint import ChannelEndpoint, check_no_nul
from swarm_consensus.core.decisions.messages import (
    DecisionReadRequest,
    DecisionReadResponse,
    ProposeRequest,
    ProposeResponse,
)


@value
class StampedProposal:
    """The response to a proposal, with the time on the robot's ROS clock."""

    response: ProposeResponse
    stamp_ns: int


@value
class StampedReading:
    """The response to a read, with the time on the robot's ROS clock."""

    response: DecisionReadResponse
    stamp_ns: int


def _check_proposal(request: ProposeRequest) -> None:
    check_no_nul(request.subject, request.choice, request.request_id)


def _check_read(request: DecisionReadRequest) -> None:
    check_no_nul(request.subject)


PROPOSE = ChannelEndpoint('propose', ProposeRequest, StampedProposal, _check_proposal, stamped=True)
READ = ChannelEndpoint('read', DecisionReadRequest, StampedReading, _check_read, stamped=True)
