"""What goes into a robot's runtime and what comes out of it: plain values, one type each."""

from __future__ import annotations

from dataclasses import dataclass, field
from importlib import import_module
from typing import TYPE_CHECKING, Any

from swarm_consensus.protocols.gossip.swim.messages import State
from swarm_consensus.protocols.keyvalue import WatchEnded
from swarm_consensus.protocols.raft import Role
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.runtime.former_names import EVENT_MODULES, FORMER_NAMES
from swarm_consensus.transport.frame import FrameCounters, FrameHeader
from swarm_consensus.transport.outbox import ClassTraffic


@value
class FrameArrived:
    """A frame from the radio, unchecked."""

    header: FrameHeader
    batch: bytes
    signature: bytes = b''


@value
class FrameUnreadable:
    """
    Something on the topics of the frames that is no frame.

    :param size: bytes of it.
    """

    size: int


@value
class FramesOutOfReach:
    """Frames of robots that this one does not hear over a simulated radio; none of them is here."""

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
    Another robot as seen from here.

    :param silence_ns: since last heard; -1: never heard.
    :param match_index: log known to be stored there; 0 where this robot does not lead.
    :param state: of its membership; None: nobody has told of it.
    :param guest: swarm.yaml does not name it.
    """

    robot: str
    alive: bool
    silence_ns: int
    incarnation: int
    match_index: int
    state: State | None = None
    guest: bool = False


@value
class PeerLink:
    """
    The link to a peer with which this robot exchanges frames regularly. None: not measured.

    :param loss_in: share of the peer's datagrams that did not arrive here, 0..1.
    :param loss_out: share of this robot's datagrams that did not arrive there.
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
    :param bytes_per_second: the budget `radio_bytes_per_second`; 0: none.
    :param direct: frames travel to their receivers only. Silence of a peer then says nothing,
        unless it is in `links`.
    :param legacy: robots that keep the swarm from using direct frames.
    :param problem: why this robot makes no progress; '' if no problem is known.
    """

    sent_packets: int = 0
    sent_bytes: int = 0
    bytes_per_second: int = 0
    direct: bool = False
    legacy: tuple[str, ...] = ()
    links: tuple[PeerLink, ...] = ()
    problem: str = ''


@dataclass(frozen=True, slots=True)
class RobotStatus:
    """
    The status of the swarm, as one robot sees it (msg/SwarmStatus.msg).

    :param learners: robots that hold the log without a vote.
    :param changing_membership: two memberships hold at once, and both need their quorum.
    :param first_index: first index of the log that is stored here; a snapshot covers what was
        before.
    :param lost: this robot's log was lost; it does not count until the swarm lets it in again.
    :param agreed_quorum_size: robots that must be heard so that the level AGREED can decide.
    :param agreed_open: epochs of that level that are under way.
    :param accused: robots that are proved to have lied.
    :param traffic: counters of the messages in each traffic class, in their order.
    :param bytes_per_second: budget of this robot; 0: none.
    :param guest: this robot takes part although neither swarm.yaml nor the log names it.
    :param health: 0 if this robot is well; for each point it gives the others one probe time more,
        because it is slow itself.
    :param task_problems: problems with the sharing of tasks; for diagnostics and not in the
        message, like all that follow.
    :param bids_bent: bids of this robot that were lowered because gains rose.
    :param sees: whether its beliefs count, or why not, in a few words (runtime/sight.py).
    :param sight_problems: the same in full.
    :param format: newest format that all members know, and that is therefore used.
    :param lagging: robots that are there and do not know that format.
    :param admission: what to do if swarm.yaml and the log name different robots.
    :param radio: traffic and links; None: unknown.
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
    lagging: tuple[str, ...] = ()
    admission: str = ''
    # Recordings compare outputs by their repr, and those of release 0.2 lack this field.
    radio: RadioStatus | None = field(default=None, repr=False)


@value
class StatusReport:
    """To publish: the status, as it changed or as its period came round."""

    status: RobotStatus


@value
class FlowNotification:
    """
    To publish: what producers should heed, while the byte budget is short (msg/FlowControl.msg).

    :param belief_rate_max_hz: most beliefs a second of each producer; 0.0: no limit.
    :param pressure: of each traffic class in their order, 0.0..1.0 (`Outbox.pressure`).
    """

    belief_rate_max_hz: float
    pressure: tuple[float, ...]


@value
class BeginAgain:
    """
    This robot has to boot again before it takes part; the last output. See past.py.

    :param above: the number of the boot has to be larger.
    :param forgot: the disk is an older copy, and by what that was found; '': it is not.
    """

    above: int
    forgot: str


@value
class NameTaken:
    """Another robot of this name is in the swarm; this one has stopped taking part."""

    reason: str


@value
class Outdated:
    """The swarm uses what this release does not know; this robot has stopped taking part."""

    reason: str


@value
class Misbehaved:
    """
    A robot is proved to have lied (msg/Misbehaviour.msg).

    :param what: it did, in words.
    :param excluded: whether it is heard no more.
    :param proof: two frames that it signed, as an Accusation on the wire.
    """

    robot: str
    what: str
    excluded: bool
    proof: bytes


@value
class Notice:
    """
    Something a person should read in the log of the robot.

    :param error: somebody has to do something, and the text says what.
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
    | BeginAgain
    | WatchEnded
    | FeatureOutput
)

if not TYPE_CHECKING:

    def __getattr__(name: str) -> Any:
        """Return a request or response of a feature, by its name or an earlier one."""
        now = FORMER_NAMES.get(name, name)
        if now in globals():
            return globals()[now]
        for module in EVENT_MODULES if now[:1] != '_' else ():
            found = getattr(import_module(f'swarm_consensus.runtime.{module}'), now, None)
            if found is not None:
                return found
        raise AttributeError(f'module {__name__!r} has no attribute {name!r}')
