"""The immutable value types that make up a swarm snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import Enum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import NumberEstimate, parse_estimates
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.event_log.protocol.evidence import MeasuredNumber
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.views.detectors import DetectorRow
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.right_of_way import RightOfWayView
from swarm_consensus.views.timelines import Timeline
from swarm_consensus.views.zones.state import ZoneState


class LinkDirection(Enum):
    """The directions in which frames pass between two robots, according to their reports."""

    BOTH = 'both'
    ONE_WAY = 'one_way'
    NONE = 'none'


@value
class LinkView:
    """
    The connectivity of two robots, at least one of which has a fresh status.

    :param first: the robot whose name sorts before `second`.
    """

    first: str
    second: str
    hearing: LinkDirection


@value
class ClassUse:
    """
    A robot's traffic in one traffic class.

    :param bytes_per_second: recent rate of batch bytes; -1 if not known yet.
    :param waiting_bytes: bytes waiting for the byte budget.
    :param pressure: backpressure, from 0 (nothing is waiting) to 1 (waiting continuously for 1 s).
    :param dropped: number of messages refused since boot.
    :param coalesced: number of messages replaced by newer ones since boot.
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

    :param bytes_per_second: send rate, counting every copy of a frame.
    :param budget: `radio_bytes_per_second`, which limits that rate; 0 means no limit.
    :param one_copy_bytes_per_second: an estimate, without signatures, that counts each frame once.
        `RobotRow.bytes_per_second` limits this figure.
    """

    bytes_per_second: float
    budget: int
    one_copy_bytes_per_second: float


@value
class LinkRow:
    """
    A link as measured by `robot`; values are None if not measured.

    :param loss_in: fraction of the peer's datagrams that did not reach the robot, 0..1.
    :param loss_out: fraction of the robot's datagrams that did not reach the peer, 0..1.
    :param lag: log entries that the robot has applied and the peer has not.
    :param problem: description of the problem; '' if none is known.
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
    The state of one robot; self-reported fields come from its newest status, even if stale.

    :param heard: whether its newest status is fresh.
    :param age_s: age of its newest status; -1 if none was ever received.
    :param state: alive, suspect, dead, left or unknown: suspect if a robot with a fresh status
        reports so; the last three only if its own status is not fresh.
    :param role: Raft role; '' if no status was ever received.
    :param part: voter, learner or guest; '' if no fresh status reports it.
    :param bytes_per_second: its byte budget; 0 means no limit.
    :param refused_frames: number of frames rejected as invalid or untrusted since boot.
    :param sees: whether its beliefs count, or a short reason why not (`BeliefHealth.sees`);
        '' if not reported.
    :param blind: whether `sees` reports a problem that needs fixing.
    :param apart: subjects on which its belief differs from the majority's.
    :param admission: action required because swarm.yaml differs from the log or between robots.
    :param diagnosed: whether its findings have arrived; otherwise only some are known.
    :param sends: send rates; None if not known yet.
    :param problem: why it makes no progress, as reported by itself or by a peer.
    :param incarnation: number of its boot; 0 if no status was ever received.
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
    diagnosed: bool = False
    incarnation: int = 0


@value
class BeliefRow:
    """
    A robot's own belief about a subject, or its measurement.

    :param probabilities: probability of each label of the subject, in label order, under a flat
        prior. It is empty for a measurement, and for a zone that the robot does not see; then
        `confidence` has no meaning.
    :param choice: the likeliest label. For a zone, it also says how much of it the robot sees.
    :param fresh: whether it is recent enough to count in `SubjectView.together`.
    :param apart: whether more than half of the fresh beliefs favour one other label.
    :param measured: its numbers; `choice` is then their text.
    """

    robot: str
    probabilities: tuple[float, ...]
    choice: str
    confidence: float
    age_s: float
    fresh: bool
    apart: bool = False
    measured: tuple[MeasuredNumber, ...] = ()


@value
class RobotDecision:
    """
    The current decision on a subject, as reported by one robot.

    :param oldest_age_s: present age of the evidence that last supported it, or more; None if
        unknown.
    :param expired: whether the robot has withdrawn it; the choice is then empty.
    :param proposed: whether it is a proposed value, which has no evidence.
    """

    robot: str
    choice: str
    confidence: float
    revision: int
    level: str
    status: str
    voters: tuple[str, ...]
    oldest_age_s: float | None = None
    expired: bool = False
    proposed: bool = False
    reason: str = ''
    numbers: tuple[NumberEstimate, ...] = ()


@value
class SubjectView:
    """
    A subject with its beliefs and decisions.

    :param answers: the latest answer published by each robot.
    :param answer: the newest of these answers; None if there is none.
    :param at_one: whether all robots with a fresh status and an answer report the same choice.
    :param together: equally weighted product of the fresh beliefs' likelihoods, discounted by the
        subject's `correlation`; their mean if they contradict each other; the surest sighting
        with `fusion: any`; empty if there are none. The swarm's own fusion follows the whole
        policy instead.
    :param zone: the subject's zone, once a camera has reported on it; `together` is then empty.
    :param timelines: that of the answer, if there was one, and then those of the robots.
    """

    subject: str
    labels: tuple[str, ...]
    beliefs: tuple[BeliefRow, ...]
    together: tuple[float, ...]
    answers: tuple[RobotDecision, ...]
    answer: RobotDecision | None
    at_one: bool
    zone: ZoneState | None = None
    timelines: tuple[Timeline, ...] = ()


@value
class DecisionLine:
    """
    An entry of the decision log, merged from the reports of several robots.

    :param time_ns: when the first reporting robot learned of it, in ns on its own clock.
    :param known_by: robots that have reported it.
    :param returned: whether the line reports that an expired decision is in force again.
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
    returned: bool = False

    @property
    def numbers(self) -> tuple[NumberEstimate, ...]:
        """The estimates in the choice, unless it is a label or was proposed."""
        has_evidence = self.voters and not (self.level == 'agreed' and self.proposer)
        return parse_estimates(self.choice) if has_evidence or self.level == 'fused' else ()

    @property
    def expired(self) -> bool:
        """Whether the line reports that the decision of this revision has expired."""
        return self.status == 'UNDECIDED' and self.revision > 0 and not self.choice


@value
class TaskLine:
    """
    The state of a task, according to the queried robot.

    :param robots: robots that are working on it, or last did.
    :param place_m: location of the task.
    :param index: log index of its last change, and `revision` the number of its changes.
    :param added_s: Unix time at which the observer saw it being added; None if it did not.
    :param since_s: Unix time at which the observer saw it get this status; None if it did not.
    :param why: why it waits, or why its robots got it; '' if that is not known.
    :param location: name of `place_m`; '' if it has none.
    :param to_m: destination of a transport, and `destination` its name. `place_m` is the pickup.
    :param load: where the load is, in words; `carrier` is the robot that is known to have it.
    """

    task: str
    status: str
    robots: tuple[str, ...]
    reason: str
    place_m: tuple[float, float, float] = (0.0, 0.0, 0.0)
    revision: int = 0
    index: int = 0
    failures: int = 0
    added_s: float | None = None
    since_s: float | None = None
    why: str = ''
    location: str = ''
    to_m: tuple[float, float] | None = None
    destination: str = ''
    load: str = ''
    carrier: str = ''
    priority: int = 0

    @property
    def place_names(self) -> list[str]:
        """The place and, for a transport, the destination; each by its name or coordinates."""
        places = [(self.location, self.place_m[:2])]
        places += [(self.destination, self.to_m)] if self.to_m else []
        return [name or f'{x:.1f}, {y:.1f} m' for name, (x, y) in places]

    @property
    def goal_m(self) -> tuple[float, float, float]:
        """Where a robot must go next: the destination once the load is picked up."""
        return (*self.to_m, 0.0) if self.carrier and self.to_m else self.place_m

    @property
    def ended(self) -> bool:
        """Whether the status is final."""
        return self.status in ('DONE', 'FAILED', 'CANCELLED', 'EXPIRED')


@value
class MissionLine:
    """The state of a mission, according to the queried robot; times are as in `TaskLine`."""

    mission: str
    name: str
    status: str
    worker: str
    under_way: tuple[str, ...]
    reason: str
    run: int = 1
    history_length: int = 0
    parent: str = ''
    cancel_requested: bool = False
    added_s: float | None = None
    since_s: float | None = None

    @property
    def ended(self) -> bool:
        """Whether the status is final."""
        return self.status in ('COMPLETED', 'FAILED', 'CANCELLED')


@value
class WorkView:
    """
    All tasks and missions of one robot: running ones first, then waiting ones, then ended ones.

    :param robot: the queried robot; '' if none has been queried yet.
    :param problem: why the lists are incomplete or out of date; '' if they are not.
    :param task_counts: number of tasks by status; `mission_counts` is the same for missions.
    :param suspects: why a robot is suspect, by robot; known only while there are unfinished tasks.
    :param locations: the locations of that robot's site.
    :param fleet: its activities, orders and expected times.
    """

    robot: str = ''
    tasks: tuple[TaskLine, ...] = ()
    missions: tuple[MissionLine, ...] = ()
    problem: str = ''
    task_counts: Mapping[str, int] = field(default_factory=dict)
    mission_counts: Mapping[str, int] = field(default_factory=dict)
    suspects: Mapping[str, str] = field(default_factory=dict)
    locations: tuple[Location, ...] = ()
    fleet: FleetView = FleetView()


@value
class ObjectLine:
    """
    An object in the swarm's shared map.

    :param probability: probability that the object exists and has this label.
    :param size_m: extent along the axes of the frame; 0 if unknown.
    :param voters: robots that see it, or have seen it.
    :param covariance: of the position, 3 x 3 in row-major order, m^2; empty if unknown.
    :param decided: whether the swarm is confident enough of the label.
    :param frame: coordinate frame of the position; '' if unknown.
    """

    id: str
    label: str
    probability: float
    place_m: tuple[float, float, float]
    size_m: tuple[float, float, float]
    velocity_mps: tuple[float, float, float]
    voters: tuple[str, ...]
    covariance: tuple[float, ...] = ()
    decided: bool = False
    frame: str = ''


class WorkerDuty(Enum):
    """The state of a robot's worker on the topic `worker`."""

    NONE = 'none'
    ON = 'on'
    PAUSED = 'paused'
    OFF = 'off'
    # The last report of the worker has timed out.
    SILENT = 'silent'


@value
class DutyRow:
    """
    Whether a robot can work, as its worker and its `stop_state` report it.

    :param stops: the stops that hold on it.
    :param hold: why it must not move; '' if it may.
    :param motion: its motion state; None if it is not reported.
    :param has_gate: whether a velocity_gate reports to it.
    :param task: the task that nav_worker carries out.
    :param refusal: why nav_worker takes no tasks.
    :param overdue: why nav_worker keeps a task that it should have given up.
    :param battery: charge, 0..1; None if it is not reported.
    :param code: from `worker_condition`, why any worker is paused or off duty; `reason` in words.
    :param charging: code and text of nav_worker's way to or stay on a charger, also while on duty.
    """

    worker: WorkerDuty = WorkerDuty.NONE
    stops: tuple[str, ...] = ()
    hold: str = ''
    task: str = ''
    refusal: str = ''
    overdue: str = ''
    battery: float | None = None
    code: str = ''
    reason: str = ''
    charging: tuple[str, str] = ('', '')
    motion: Motion | None = None
    has_gate: bool = False


@value
class SwarmView:
    """
    The state of a swarm at one moment.

    :param swarm: swarm name; '' until a status is received.
    :param leader: leader of the newest reported term; '' if unknown.
    :param has_quorum: whether any robot with a fresh status is in contact with a quorum.
    :param quorum_size: voters needed to commit.
    :param parts: partitions of directly or indirectly connected robots, largest first; they include
        only robots with a fresh status and the peers that those hear.
    :param out_of_reach: robots heard neither here nor by any robot with a fresh status: partitioned
        or down.
    :param alarms: lines about abnormal conditions, mostly from `findings`.
    :param other_swarms: names of other swarms on the same domain.
    :param objects: the object map of the queried robot.
    :param places: positions of the robots that report one, in m.
    :param stops: names of the active stops on robots with a fresh status.
    :param link_rows: the links that robots measure, worst first.
    :param duties: by robot; `activities.py` puts them into words.
    :param right_of_way: the routes and closed areas; None without right of way.
    :param simulated_time: whether /clock is published; stamps and ages may then be simulated time.
    """

    swarm: str
    leader: str
    term: int
    has_quorum: bool
    quorum_size: int
    robots: tuple[RobotRow, ...]
    links: tuple[LinkView, ...]
    parts: tuple[tuple[str, ...], ...]
    out_of_reach: tuple[str, ...]
    subjects: tuple[SubjectView, ...]
    decisions: tuple[DecisionLine, ...]
    work: WorkView
    alarms: tuple[str, ...]
    other_swarms: tuple[str, ...]
    objects: tuple[ObjectLine, ...] = ()
    places: Mapping[str, tuple[float, float, float]] = field(default_factory=dict)
    stops: tuple[str, ...] = ()
    link_rows: tuple[LinkRow, ...] = ()
    detectors: tuple[DetectorRow, ...] = ()
    findings: tuple[Finding, ...] = ()
    duties: Mapping[str, DutyRow] = field(default_factory=dict)
    simulated_time: bool = False
    right_of_way: RightOfWayView | None = None

    @property
    def to_ask(self) -> str:
        """
        Return the robot to query, or '' if no robot has a fresh status.

        Prefer the leader, then a robot with a quorum, then any robot, which can at least report the
        problem.
        """
        best = max(
            (row for row in self.robots if row.heard),
            key=lambda row: (row.robot == self.leader, row.has_quorum),
            default=None,
        )
        return '' if best is None else best.robot
