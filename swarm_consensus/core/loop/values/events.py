"""Input and output value types of a robot's runtime."""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.members.protocol.messages import MemberState
from swarm_consensus.core.radio.wire.frame import (
    ClassTraffic,
    FrameCounters,
    FrameHeader,
    LimitedSender,
)


@value
class FrameArrived:
    """
    A received frame that has not been validated yet.

    :param waited_ns: how long it may have waited for a loop that hung or waited for its disk.
    """

    header: FrameHeader
    batch: bytes
    signature: bytes = b''
    waited_ns: int = 0


@value
class FrameUnreadable:
    """
    A message on a frame topic that is not a valid frame.

    :param size: message size in bytes.
    """

    size: int


@value
class FramesOutOfReach:
    """Number of frames dropped because their senders are out of simulated radio range."""

    count: int


Arrival = FrameArrived | FrameUnreadable | FramesOutOfReach


@value
class Tuned:
    """New values of the settings that may change while the robot runs."""

    weight: float
    belief_resend_ns: int
    status_period_ns: int


@value
class Peer:
    """
    State of a peer as seen by this robot.

    :param silence_ns: time since the last frame from the peer; -1 if none was received.
    :param match_index: highest log index known to be stored on the peer; 0 unless this robot is the
        leader.
    :param state: membership state; None if it has not been reported.
    :param guest: whether the peer is not listed in swarm.yaml.
    """

    robot: str
    alive: bool
    silence_ns: int
    incarnation: int
    match_index: int
    state: MemberState | None = None
    guest: bool = False


@value
class PeerLink:
    """
    Link statistics of a regularly contacted peer; unmeasured values are None.

    :param loss_in: fraction of the peer's datagrams that did not reach this robot, 0..1.
    :param loss_out: fraction of this robot's datagrams that did not reach the peer.
    :param lag: log entries that this robot has applied and the peer has not.
    :param problem: why the peer is alive but unhealthy; '' if no problem is known.
    """

    robot: str
    loss_in: float | None
    loss_out: float | None
    round_trip_ns: int | None
    lag: int | None
    problem: str = ''


@value
class RadioStatus:
    """
    The traffic of one robot since it started, and its links.

    :param sent_packets: IP packets, counting every copy of a frame.
    :param sent_bytes: size of these packets, with all headers from IP upwards.
    :param bytes_per_second: the `radio_bytes_per_second` budget; 0 if there is none.
    :param links: the peers that this robot hears regularly; the silence of another means nothing.
    :param problem: why this robot makes no progress; '' if no problem is known.
    """

    sent_packets: int = 0
    sent_bytes: int = 0
    bytes_per_second: int = 0
    links: tuple[PeerLink, ...] = ()
    problem: str = ''


@dataclass(frozen=True, slots=True)
class RobotStatus:
    """
    The status of the swarm, as one robot sees it (msg/SwarmStatus.msg).

    :param learners: robots that replicate the log but do not vote.
    :param changing_membership: whether two memberships are active at once, each of which needs a
        quorum.
    :param first_index: first log index stored on this robot; a snapshot covers the earlier entries.
    :param lost: whether this robot's log was lost; the robot is not counted until the swarm
        readmits it.
    :param agreed_quorum_size: number of reachable robots that level AGREED needs to decide.
    :param agreed_open: number of AGREED epochs in progress.
    :param accused: robots proven to have lied.
    :param traffic: message counters, in traffic class order.
    :param bytes_per_second: byte budget of this robot; 0 if there is none.
    :param guest: whether this robot takes part without being listed in swarm.yaml or the log.
    :param health: 0 if this robot is healthy; each point means it is slower and gives its peers one
        more probe timeout.
    :param task_problems: task allocation problems. This and all later fields are for diagnostics
        and are not in the message.
    :param bids_bent: number of this robot's bids that were lowered because gains rose.
    :param sees: short summary of whether this robot's beliefs are accepted, or why not
        (core/decide/beliefs/belief_health.py).
    :param sight_problems: full descriptions of the problems summarized in `sees`.
    :param format: storage format of the applied log.
    :param admission: advice if swarm.yaml and the log list different robots.
    :param radio: traffic and link statistics; None if unknown.
    :param limited: senders whose frames were dropped because of a limit.
    :param key_problems: why changes of keys may not hold on this robot.
    :param handover: whether `has_quorum` is false only because the leader changes in good order.
    :param findings: problems that no other field shows; the node logs each once.
    :param newest_voters: the voters in the newest log in reach; two groups during a change.
    :param unheard_voters: live voters that this voter has not heard directly during a lasting loss
        of its quorum.
    :param last_leader: the leader that this robot knew last, while there are `unheard_voters`.
    """

    swarm: str
    robot: str
    incarnation: int
    role: Role
    leader: str
    term: int
    commit_index: int
    applied_index: int
    last_index: int
    applied_digest: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]
    changing_membership: bool
    first_index: int
    lost: bool
    quorum_size: int
    has_quorum: bool
    alive: tuple[str, ...]
    peers: tuple[Peer, ...]
    frames: FrameCounters
    evidence_dropped: dict[str, int]
    agreed_quorum_size: int
    agreed_open: int
    accused: tuple[str, ...]
    traffic: tuple[ClassTraffic, ...]
    bytes_per_second: int
    guest: bool = False
    health: int = 0
    task_problems: tuple[str, ...] = ()
    bids_bent: int = 0
    sees: str = ''
    sight_problems: tuple[str, ...] = ()
    format: int = 1
    admission: str = ''
    # These fields would make a recording long; `repr=False` keeps them out of it.
    radio: RadioStatus | None = field(default=None, repr=False)
    limited: tuple[LimitedSender, ...] = field(default=(), repr=False)
    key_problems: tuple[str, ...] = field(default=(), repr=False)
    handover: bool = field(default=False, repr=False)
    findings: tuple[Finding, ...] = field(default=(), repr=False)
    newest_voters: tuple[tuple[str, ...], ...] = field(default=(), repr=False)
    unheard_voters: tuple[str, ...] = field(default=(), repr=False)
    last_leader: str = field(default='', repr=False)


@value
class StatusReport:
    """Status to publish, on change or periodically."""

    status: RobotStatus


@value
class FlowNotification:
    """
    Flow control for producers while the byte budget is tight (msg/FlowControl.msg).

    :param belief_rate_max_hz: maximum beliefs per second for each producer; 0.0 for no limit.
    :param pressure: pressure of each traffic class, in class order, 0.0..1.0 (`Outbox.pressure`).
    """

    belief_rate_max_hz: float
    pressure: tuple[float, ...]


@value
class RestartRequired:
    """
    Final output: this robot must restart before it can take part. See core/members/past.py.

    :param above: value that the next incarnation number must exceed.
    :param forgot: how the disk was found to be an older copy; '' if it is not one.
    """

    above: int
    forgot: str


@value
class NameTaken:
    """Another robot in the swarm has the same name; this robot has stopped participating."""

    reason: str


@value
class Outdated:
    """The log has a format unknown to this release; this robot has stopped participating."""

    reason: str


@value
class Misbehaved:
    """
    Report that a robot is proven to have lied (msg/Misbehaviour.msg).

    :param what: description of the misbehaviour.
    :param excluded: whether the robot is now ignored.
    :param proof: two frames signed by the robot, as a serialized Accusation.
    """

    robot: str
    what: str
    excluded: bool
    proof: bytes


@value
class Notice:
    """
    A message for the operator, written to the node's logger.

    :param error: whether the operator must take the action described in the text.
    """

    text: str
    warning: bool = False
    error: bool = False


Input = FrameArrived | FrameUnreadable | FramesOutOfReach | Tuned | FeatureInput
Output = (
    Notice
    | StatusReport
    | FlowNotification
    | Misbehaved
    | NameTaken
    | Outdated
    | RestartRequired
    | FeatureOutput
)
