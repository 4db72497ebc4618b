"""
Conversion between ROS messages and protocol values.

Features with their own messages have their own `node/convert.py`. Frames and
beliefs are untrusted and are parsed from their serialized bytes instead (serialized.py).
"""

from __future__ import annotations

from array import array
from collections.abc import Sequence
import math
from typing import Any, TypeVar

from builtin_interfaces.msg import Time

from swarm_consensus.core.decide.values.estimates import Quantity, estimates_for
from swarm_consensus.core.decide.values.types import Decision, Level, Status, is_proposed, no_answer
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.events import (
    FlowNotification,
    FrameArrived,
    Peer,
    PeerLink,
    RadioStatus,
    RobotStatus,
)
from swarm_consensus.core.members.protocol.messages import MemberState
from swarm_consensus.core.radio.wire.frame import FrameHeader, TrafficClass
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.msg import ClassTraffic as ClassTrafficMessage
from swarm_consensus.msg import Decision as DecisionMessage
from swarm_consensus.msg import Estimate as EstimateMessage
from swarm_consensus.msg import FlowControl as FlowControlMessage
from swarm_consensus.msg import Frame as FrameMessage
from swarm_consensus.msg import FrameCounters as FrameCountersMessage
from swarm_consensus.msg import PeerLink as PeerLinkMessage
from swarm_consensus.msg import PeerStatus as PeerStatusMessage
from swarm_consensus.msg import RadioStatus as RadioStatusMessage
from swarm_consensus.msg import SwarmStatus as SwarmStatusMessage

ResponseT = TypeVar('ResponseT', bound=Any)

ROLES = {
    Role.FOLLOWER: SwarmStatusMessage.ROLE_FOLLOWER,
    Role.PRE_CANDIDATE: SwarmStatusMessage.ROLE_PRE_CANDIDATE,
    Role.CANDIDATE: SwarmStatusMessage.ROLE_CANDIDATE,
    Role.LEADER: SwarmStatusMessage.ROLE_LEADER,
}


def stamp_to_ns(stamp: Time) -> int:
    """Return a ROS time as nanoseconds."""
    return int(stamp.sec) * 1_000_000_000 + int(stamp.nanosec)


def seconds_to_ns(seconds: float) -> int:
    """Convert a time since 1970; `seconds * 1e9` would lose digits."""
    return int(seconds) * 1_000_000_000 + int(seconds % 1 * 1e9)


def stamp_from_ns(time_ns: int) -> Time:
    """Return nanoseconds as a ROS time."""
    sec, nanosec = divmod(time_ns, 1_000_000_000)
    return Time(sec=sec, nanosec=nanosec)


def frame_from_message(message: FrameMessage) -> FrameArrived:
    """Return the frame in a message, without validation."""
    header = from_message(FrameHeader, message)
    return FrameArrived(header, message.batch.tobytes(), message.signature.tobytes())


def decision_to_message(decision: Decision, stamp: Time) -> DecisionMessage:
    """Convert a decision to a message with the given stamp."""
    return DecisionMessage(
        stamp=stamp,
        subject=decision.subject,
        revision=decision.revision,
        choice=decision.choice,
        value=array('B', decision.value),
        confidence=decision.confidence,
        level=int(decision.level),
        status=int(decision.status),
        index=decision.index,
        term=decision.term,
        proposer=decision.proposer,
        voters=list(decision.voters),
        latency=decision.latency_s,
        reason=decision.reason,
        robots=decision.robots,
        oldest_age=decision.oldest_age_s,
        spread=decision.spread,
    )


def estimate_to_message(
    decision: Decision, quantities: Sequence[Quantity], stamp: Time
) -> EstimateMessage:
    """Convert a decision on a subject of numbers; one on other numbers is no answer."""
    estimates = () if is_proposed(decision) else estimates_for(quantities, decision.choice)
    status = decision.status
    reason = decision.reason
    if status.answered and not estimates:
        status = Status.UNDECIDED
        reason = "the decision in force is not an estimate of the subject's numbers"
    return EstimateMessage(
        stamp=stamp,
        subject=decision.subject,
        revision=decision.revision,
        level=int(decision.level),
        status=int(status),
        names=[estimate.name for estimate in estimates],
        values=array('d', [estimate.value for estimate in estimates]),
        margins=array('d', [estimate.margin for estimate in estimates]),
        voters=list(decision.voters),
        robots=decision.robots,
        oldest_age=decision.oldest_age_s,
        reason=reason,
    )


def decision_from_message(message: DecisionMessage) -> Decision:
    """
    Return the decision in a message.

    :raises ValueError: the level or status is unknown to this version.
    """
    return Decision(
        subject=message.subject,
        revision=message.revision,
        choice=message.choice,
        value=message.value.tobytes(),
        confidence=message.confidence,
        level=Level(message.level),
        status=Status(message.status),
        index=message.index,
        term=message.term,
        proposer=message.proposer,
        voters=tuple(message.voters),
        latency_s=message.latency,
        reason=message.reason,
        robots=message.robots,
        oldest_age_s=message.oldest_age,
        spread=message.spread,
    )


def status_to_message(status: RobotStatus, stamp: Time) -> SwarmStatusMessage:
    """Return the message that carries a robot's view of the swarm."""
    peers = [
        to_message(
            PeerStatusMessage(),
            peer,
            silence=peer.silence_ns * 1e-9 if peer.silence_ns >= 0 else -1.0,
            state=PeerStatusMessage.STATE_UNKNOWN if peer.state is None else peer.state,
        )
        for peer in status.peers
    ]
    return to_message(
        SwarmStatusMessage(),
        status,
        stamp=stamp,
        role=ROLES[status.role],
        peers=peers,
        frames=to_message(FrameCountersMessage(), status.frames),
        traffic=[to_message(ClassTrafficMessage(), count) for count in status.traffic],
    )


def radio_to_message(radio: RadioStatus, status: SwarmStatusMessage) -> RadioStatusMessage:
    """Return the message with a robot's traffic and links, to be published with `status`."""
    links = [
        PeerLinkMessage(
            robot=link.robot,
            loss_in=-1.0 if link.loss_in is None else float(link.loss_in),
            loss_out=-1.0 if link.loss_out is None else float(link.loss_out),
            round_trip=-1.0 if link.round_trip_ns is None else link.round_trip_ns / 1e9,
            lag=-1 if link.lag is None else link.lag,
            problem=link.problem,
        )
        for link in radio.links
    ]
    return to_message(
        RadioStatusMessage(),
        radio,
        stamp=status.stamp,
        swarm=status.swarm,
        robot=status.robot,
        incarnation=status.incarnation,
        direct=True,
        legacy=(),
        links=links,
    )


def radio_from_message(message: RadioStatusMessage) -> RadioStatus:
    """Return the traffic and links in a message; out-of-range values count as unmeasured."""
    links = tuple(
        PeerLink(
            robot=link.robot,
            loss_in=link.loss_in if 0 <= link.loss_in <= 1 else None,
            loss_out=link.loss_out if 0 <= link.loss_out <= 1 else None,
            round_trip_ns=round(link.round_trip * 1e9) if 0 <= link.round_trip < math.inf else None,
            lag=link.lag if link.lag >= 0 else None,
            problem=link.problem,
        )
        for link in message.links
    )
    return from_message(RadioStatus, message, links=links)


def flow_to_message(flow: FlowNotification, robot: str, stamp: Time) -> FlowControlMessage:
    """Return the message that limits the belief rate of inference nodes."""
    message = FlowControlMessage()
    message.stamp = stamp
    message.robot = robot
    message.belief_rate_max = flow.belief_rate_max_hz
    message.pressure = array('f', flow.pressure)
    return message


def status_from_message(message: SwarmStatusMessage) -> RobotStatus:
    """
    Return the robot status in a message, which lacks the reasons for dropped evidence.

    :raises ValueError: a role, traffic class or state is unknown to this version.
    """
    roles = {number: role for role, number in ROLES.items()}
    if message.role not in roles:
        raise ValueError(f'{message.role} is not a role')
    peers = tuple(
        from_message(
            Peer,
            peer,
            silence_ns=round(peer.silence * 1e9) if 0 <= peer.silence < math.inf else -1,
            state=MemberState(peer.state) if peer.state else None,
        )
        for peer in message.peers
    )
    role = roles[message.role]
    return from_message(RobotStatus, message, role=role, peers=peers, evidence_dropped={})


# Topic of each traffic class; the number of topics does not grow with the swarm.
FRAME_TOPICS: dict[TrafficClass, str] = {
    TrafficClass.ELECTION: '/swarm/frames/control',
    TrafficClass.LOG: '/swarm/frames/control',
    TrafficClass.AGREEMENT: '/swarm/frames/control',
    TrafficClass.BELIEF: '/swarm/frames/belief',
    TrafficClass.BULK: '/swarm/frames/bulk',
}


def refuse(response: ResponseT, reason: str) -> ResponseT:
    """Mark any service response as refused, leaving its other fields empty."""
    fields = response.get_fields_and_field_types()
    if 'decision' in fields:
        decision = no_answer('', Level.COMMITTED, Status.REFUSED, reason)
        response.decision = decision_to_message(decision, DecisionMessage().stamp)
    if 'status' in fields:
        response.status = int(Status.REFUSED)
    if 'reason' in fields:
        response.reason = reason
    elif 'state' in fields and hasattr(response.state, 'reason'):
        response.state.reason = reason
    return response
