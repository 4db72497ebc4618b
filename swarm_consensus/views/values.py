"""What a picture of the swarm consists of, at one moment: frozen values, one type each."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import Enum

from swarm_consensus.protocols.values import value


class Hearing(Enum):
    """Which way frames of two robots get, as the robots say themselves."""

    BOTH = 'both'
    ONE_WAY = 'one_way'
    NONE = 'none'


@value
class Link:
    """
    Two robots, of which at least one is heard here, and whether they hear each other.

    :param first: in order of the names, before `second`.
    """

    first: str
    second: str
    hearing: Hearing


@value
class ClassUse:
    """
    What a robot sends in one traffic class.

    :param bytes_per_second: of batches, over the last seconds; -1: not known yet.
    :param waiting_bytes: for the byte budget.
    :param pressure: 0: nothing waits; 1: something has, for 1 s without a break.
    :param dropped: messages since its boot, that were refused.
    :param coalesced: messages since its boot, in whose place newer ones were sent.
    """

    name: str
    bytes_per_second: float
    waiting_bytes: int
    pressure: float
    dropped: int
    coalesced: int


@value
class SendRate:
    """
    The traffic of a robot over the last seconds, with all headers from IP upwards.

    :param bytes_per_second: counting every copy of a frame.
    :param estimated: the robot does not report that figure; it is derived from its frame counts.
    :param budget: `radio_bytes_per_second`, which limits that figure; 0: none.
    :param one_copy_bytes_per_second: an estimate, without signatures, that counts each frame once.
        `RobotRow.bytes_per_second` limits this figure.
    """

    bytes_per_second: float
    estimated: bool
    budget: int
    one_copy_bytes_per_second: float


@value
class LinkRow:
    """
    A link as `robot` measures it. None: not measured.

    :param loss_in: share of the peer's datagrams that did not reach the robot, 0..1.
    :param loss_out: the same in the other direction.
    :param lag: log entries that the robot has applied and the peer has not.
    :param problem: '' if no problem is known.
    """

    robot: str
    peer: str
    loss_in: float | None
    loss_out: float | None
    round_trip_s: float | None
    lag: int | None
    problem: str


@value
class RobotRow:
    """
    A robot. What it says of itself is its newest status, also where that is old.

    :param heard: whether its newest status is fresh.
    :param age_s: of its newest status; -1: it was never heard here.
    :param state: alive, suspect, dead, left or unknown: suspect where somebody who is heard says
        so, and the last three only where it is not heard here itself.
    :param role: of Raft; '' where it was never heard.
    :param part: voter, learner or guest; '' where nobody who is heard knows.
    :param bytes_per_second: its byte budget; 0: none.
    :param refused_frames: that came from nobody it may believe, since its boot.
    :param sees: whether its beliefs count, or in a few words why not (`runtime.sight.Sight.sees`);
        '': it does not tell.
    :param blind: that is something to mend.
    :param apart: subjects on which it believes something else than most robots do.
    :param admission: what is to be done as swarm.yaml and the log, or the files of robots, differ.
    :param sends: None: not known yet.
    :param problem: why it makes no progress, as reported by itself or by a peer.
    """

    robot: str
    heard: bool
    age_s: float
    state: str
    role: str
    part: str
    leader: str
    term: int
    commit_index: int
    applied_index: int
    has_quorum: bool
    bytes_per_second: int
    classes: tuple[ClassUse, ...]
    refused_frames: int
    lost: bool
    health: int
    sees: str = ''
    blind: bool = False
    apart: tuple[str, ...] = ()
    admission: str = ''
    sends: SendRate | None = None
    problem: str = ''


@value
class BeliefRow:
    """
    What a robot's own sensors say of a subject.

    :param probabilities: of the labels of the subject, in their order, under a flat prior.
    :param fresh: whether it is young enough to be counted in `Subject.together`.
    :param apart: more than half of the fresh beliefs favour one label, and this is another.
    """

    robot: str
    probabilities: tuple[float, ...]
    choice: str
    confidence: float
    age_s: float
    fresh: bool
    apart: bool = False


@value
class Answer:
    """What a robot gives as the decision in force of a subject."""

    robot: str
    choice: str
    confidence: float
    revision: int
    level: str
    status: str
    voters: tuple[str, ...]


@value
class Subject:
    """
    A subject with what is believed and what is decided.

    :param answers: of the robots, as each has published it last.
    :param answer: of them the newest; None: nobody has one.
    :param at_one: whether the robots that are heard and have an answer give the same choice.
    :param together: the fresh beliefs as the product of their likelihoods, all robots counted
        alike; the swarm's own fusion goes by the policy of the subject. Empty: there are none.
    """

    subject: str
    labels: tuple[str, ...]
    beliefs: tuple[BeliefRow, ...]
    together: tuple[float, ...]
    answers: tuple[Answer, ...]
    answer: Answer | None
    at_one: bool


@value
class DecisionLine:
    """
    An entry of the log of decisions, the same one as several robots tell it.

    :param time_ns: when the first robot that told it here learned of it, ns of its clock.
    :param known_by: robots that have told it.
    """

    time_ns: int
    subject: str
    choice: str
    revision: int
    confidence: float
    level: str
    status: str
    index: int
    term: int
    proposer: str
    voters: tuple[str, ...]
    latency_s: float
    reason: str
    known_by: tuple[str, ...]


@value
class TaskLine:
    """
    How a task stands at the robot that was asked.

    :param robots: that are at it, or had it last.
    :param place_m: where it is to be done.
    """

    task: str
    status: str
    robots: tuple[str, ...]
    reason: str
    place_m: tuple[float, float, float] = (0.0, 0.0, 0.0)


@value
class MissionLine:
    """How a mission stands at the robot that was asked."""

    mission: str
    name: str
    status: str
    worker: str
    under_way: tuple[str, ...]
    reason: str


@value
class Work:
    """
    Tasks and missions, as one robot has them.

    :param robot: that was asked; '': none was yet.
    :param problem: why there is no newer answer; '': there is.
    """

    robot: str = ''
    tasks: tuple[TaskLine, ...] = ()
    missions: tuple[MissionLine, ...] = ()
    problem: str = ''


@value
class ObjectLine:
    """
    A thing in the map that all robots have together.

    :param probability: that it is there, and is what the label says.
    :param size_m: along the axes of the frame; 0: not known.
    :param voters: robots that see it, or have seen it.
    """

    id: str
    label: str
    probability: float
    place_m: tuple[float, float, float]
    size_m: tuple[float, float, float]
    velocity_mps: tuple[float, float, float]
    voters: tuple[str, ...]


class DetectorState(Enum):
    """Whether a detector works; docs/views.md explains each state."""

    WORKING = 'working'
    WARNING = 'warning'
    WAITING = 'waiting'
    FAILED = 'not working'


@value
class DetectorRow:
    """
    A detector of a robot.

    :param node: its name without the namespace.
    :param topic: of its images.
    :param problem: why the state is not `WORKING`.
    :param rate_hz: images that it processes per second; None: no current figure.
    :param detections: summary of its newest result; '': it reports none.
    :param old_s: age of that result if it is out of date, else None.
    """

    robot: str
    node: str
    model: str
    topic: str
    state: DetectorState
    problem: str
    rate_hz: float | None
    detections: str
    old_s: float | None


@value
class Snapshot:
    """
    The picture at one moment.

    :param swarm: '' while nobody was heard.
    :param leader: who leads in the newest term that is heard of; '': nobody known.
    :param has_quorum: whether anybody who is heard is in contact with a quorum.
    :param quorum_size: voters needed to commit.
    :param parts: robots that hear each other, directly or through others, largest part first; only
        robots that are heard here, or that one of these hears.
    :param out_of_reach: robots that neither we nor anybody we hear hears: cut off, or down.
    :param alarms: what should not be, in words.
    :param other_swarms: names of other swarms on the same domain.
    :param objects: the map of objects, as the robot that was asked has it.
    :param places: of the robots that tell it, in m.
    :param stops: names of the stops that hold at robots which are heard.
    :param link_rows: the links that robots measure, worst first.
    :param legacy: robots that keep the swarm from using direct frames.
    """

    swarm: str
    leader: str
    term: int
    has_quorum: bool
    quorum_size: int
    robots: tuple[RobotRow, ...]
    links: tuple[Link, ...]
    parts: tuple[tuple[str, ...], ...]
    out_of_reach: tuple[str, ...]
    subjects: tuple[Subject, ...]
    decisions: tuple[DecisionLine, ...]
    work: Work
    alarms: tuple[str, ...]
    other_swarms: tuple[str, ...]
    objects: tuple[ObjectLine, ...] = ()
    places: Mapping[str, tuple[float, float, float]] = field(default_factory=dict)
    stops: tuple[str, ...] = ()
    link_rows: tuple[LinkRow, ...] = ()
    legacy: tuple[str, ...] = ()
    detectors: tuple[DetectorRow, ...] = ()

    @property
    def to_ask(self) -> str:
        """
        Return the robot to ask; '': nobody is heard.

        The leader where it is heard, else one with a quorum, else any: it can at least say why not.
        """
        best = max(
            (row for row in self.robots if row.heard),
            key=lambda row: (row.robot == self.leader, row.has_quorum),
            default=None,
        )
        return '' if best is None else best.robot
