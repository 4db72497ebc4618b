"""Runtime configuration of one robot, built from node parameters or by the simulation."""

from __future__ import annotations

from dataclasses import field

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.policy import Policy, labels_max
from swarm_consensus.core.decisions.subjects import WEIGHT_MAX
from swarm_consensus.core.decisions.tolerance import tolerance_problem, too_many
from swarm_consensus.core.decisions.types import Level
from swarm_consensus.core.transport.budget import RATE_MIN, least_burst, wire_bytes
from swarm_consensus.core.transport.frame import SIGNATURE_BYTES
from swarm_consensus.features.tasks.runtime.config import TaskSettings

MILLISECOND = 1_000_000
SECOND = 1_000_000_000
# Not configurable through a parameter.
TIME_PERIOD_NS = SECOND // 2
# Approximate size of a heartbeat or its reply in a batch, excluding the sender's name.
HEARTBEAT_BYTES = 40


@value
class RuntimeConfig:
    """
    Settings of one robot's runtime. Times in nanoseconds unless the name says ticks.

    :param robots: all robots of the swarm, including this one.
    :param members_commands: shell command that queries the membership at each of `robots`, shown in
        operator hints; () derives it from the robot name.
    :param tick_ns: length of a tick, the unit of the protocols' timers.
    :param peer_timeout_ns: silence after which a robot counts as gone.
    :param name_probe_ns: how long to listen for a robot with the same name before participating,
        measured from the first contact with the swarm (four times as long without contact); 0
        disables it.
    :param time_period_ns: interval at which the leader advances committed time while leases exist;
        a lease may outlive its ttl by up to two intervals.
    :param open_membership: whether robots not listed in `robots`, possibly including this one, may
        join as guests. A guest takes part only at level FUSED until it is admitted to the log.
    :param members_max: maximum number of tracked robots, including guests and departed robots.
    :param member_keep_ns: how long a dead or departed guest is tracked.
    :param probe_period_ns: interval between liveness probes of a silent robot.
    :param probe_timeout_ns: probe timeout, after which peers are asked to probe indirectly.
    :param suspicion_multiplier: minimum time for a suspect to answer, in probe periods; with more
        than 10 robots it is multiplied by the logarithm of their number.
    :param suspicion_stretch: factor that extends the suspicion timeout if only one robot cannot
        reach the suspect.
    :param sync_period_ns: interval between full membership syncs with a peer.
    :param propose_patience_ns: how long other robots wait for the leader to propose a decision from
        beliefs.
    :param priority: leader priority of this robot, with 0 the lowest; the swarm prefers the
        highest.
    :param rejoin: whether this robot is a former member whose storage is empty after a disk
        replacement. It then recovers as from a corrupt log. Ignored if a log exists.
    :param voters_max: maximum number of voters, initially the first in `robots`; the others
        replicate the log and replace lost voters. With 0, all robots vote and none is replaced.
    :param replace_ns: silence after which a voter is replaced by the most up-to-date learner.
    :param clock_drift_percent: maximum clock drift between two robots, which lets the leader serve
        reads without contacting its peers; -1 disables this.
    :param snapshot_entries: number of log entries between snapshots.
    :param snapshot_log_bytes: size of the applied entries that also triggers a snapshot.
    :param trailing_entries: number of entries before a snapshot that stay in memory for slow
        robots.
    :param bytes_per_second: send budget of this robot, counting whole frames with
        `transport.budget.wire_bytes`; 0 disables it.
    :param burst_bytes: maximum burst after an idle period; 0 selects the smallest burst that fits
        any frame.
    :param radio_bytes_per_second: second budget, which counts every copy of a frame; 0 disables it.
    :param compress_min_bytes: minimum batch size for compression, which is used only if it saves
        space; 0 disables it.
    :param linger_ns: batching delay between consecutive belief or bulk frames.
    :param weights: evidence weight of each robot at level AGREED, in the order of `robots`; set in
        swarm.yaml and identical on all robots. () gives every robot weight 1.
    :param agreed_lies: whether faulty robots may be Byzantine, rather than only crash.
    :param agreed_faults: maximum number of faulty robots at level AGREED.
    :param agreed_resend_ns: time without progress after which a robot retransmits.
    :param agreed_window: maximum number of concurrent epochs per subject.
    :param agreed_instances_max: maximum number of concurrent epochs across all subjects.
    :param agreed_exclude: whether a robot proven to have equivocated is removed from the swarm as
        well as reported.
    :param shared_digest_ns: interval between comparisons of the shared state with peers.
    :param shared_bytes_max: memory limit of the shared state; twice as much is accepted from peers.
    :param shared_retire_ns: silence after which a robot is removed from the causal context of the
        shared state; 0 disables it.
    :param shared_ahead_ns: how far a peer's write timestamp may be ahead of this robot's clock.
    :param mission_lease_ns: silence after which a robot's missions are taken over and its running
        work counts as lost; may take up to two `time_period_ns` longer.
    :param mission_activities_max: maximum number of concurrent mission activities on this robot.
    :param harmless_activities: names of the activities that keep running during a stop.
    :param format_max: newest format that the swarm may use, so that robots can be downgraded
        (formats.py); 0 selects the newest that all robots support.
    :param objects: whether the robots share an object map.
    :param memory: whether this robot stores memories for recall.
    :param copies: whether a stream of the event log is replicated to several robots.
    :param tasks: task allocation settings of this robot.
    :raises ValueError: if the settings are inconsistent; the message says what to change.
    """

    swarm: str
    robot: str
    robots: tuple[str, ...]
    policies: tuple[Policy, ...]
    tick_ns: int = 20 * MILLISECOND
    heartbeat_ticks: int = 5
    election_ticks: int = 30
    presence_period_ns: int = SECOND // 2
    peer_timeout_ns: int = 2 * SECOND
    name_probe_ns: int = SECOND
    proposal_timeout_ns: int = SECOND
    time_period_ns: int = TIME_PERIOD_NS
    propose_patience_ns: int = 100 * MILLISECOND
    belief_resend_ns: int = 200 * MILLISECOND
    status_period_ns: int = SECOND
    weight: float = 1.0
    frame_bytes_max: int = 60_000
    value_bytes_max: int = 32_768
    subjects_open_max: int = 1024
    priority: int = 0
    rejoin: bool = False
    voters_max: int = 5
    replace_ns: int = 30 * SECOND
    clock_drift_percent: int = -1
    snapshot_entries: int = 10_000
    snapshot_log_bytes: int = 16 << 20
    trailing_entries: int = 1_000
    bytes_per_second: int = 0
    burst_bytes: int = 0
    compress_min_bytes: int = 500
    linger_ns: int = 2 * MILLISECOND
    weights: tuple[float, ...] = ()
    agreed_lies: bool = False
    agreed_faults: int = 0
    agreed_resend_ns: int = 100 * MILLISECOND
    agreed_window: int = 4
    agreed_instances_max: int = 256
    agreed_exclude: bool = False
    shared_digest_ns: int = SECOND // 2
    shared_bytes_max: int = 16 << 20
    shared_retire_ns: int = 86_400 * SECOND
    shared_ahead_ns: int = 60 * SECOND
    mission_lease_ns: int = 5 * SECOND
    mission_activities_max: int = 16
    harmless_activities: tuple[str, ...] = ()
    open_membership: bool = False
    members_max: int = 256
    member_keep_ns: int = 600 * SECOND
    probe_period_ns: int = SECOND // 2
    probe_timeout_ns: int = 150 * MILLISECOND
    suspicion_multiplier: int = 4
    suspicion_stretch: int = 6
    sync_period_ns: int = 30 * SECOND
    format_max: int = 0
    objects: bool = False
    memory: bool = False
    copies: bool = False
    tasks: TaskSettings = field(default_factory=TaskSettings)
    members_commands: tuple[str, ...] = ()
    radio_bytes_per_second: int = 0

    def __post_init__(self) -> None:
        if self.guest and not self.open_membership:
            raise ValueError(
                f"robot '{self.robot}' is not among the robots of swarm '{self.swarm}' "
                f'({", ".join(self.robots)}); add it to `robots`, or write `membership: open` for '
                'all robots, so that others may join'
            )
        if 2 * self.probe_timeout_ns >= self.probe_period_ns:
            raise ValueError(
                f'probe_timeout ({self.probe_timeout_ns * 1e-9:g} s) must be less than half of '
                f'probe_period ({self.probe_period_ns * 1e-9:g} s)'
            )
        if len(set(self.robots)) != len(self.robots):
            raise ValueError(f'`robots` names a robot twice: {", ".join(self.robots)}')
        if self.heartbeat_ticks >= self.election_ticks:
            raise ValueError(
                f'heartbeat_ticks ({self.heartbeat_ticks}) must be smaller than election_ticks '
                f'({self.election_ticks}); 5 to 10 times smaller serves well'
            )
        if self.value_bytes_max + 10_000 > self.frame_bytes_max:
            raise ValueError(
                f'value_bytes_max ({self.value_bytes_max}) must leave 10000 bytes of '
                f'frame_bytes_max ({self.frame_bytes_max}) for what goes with a value'
            )
        if len(self.weights) not in (0, len(self.robots)):
            raise ValueError(
                f'weights has {len(self.weights)} numbers for {len(self.robots)} robots; give one '
                'for each, in the order of `robots`, or none'
            )
        self._check_labels()
        self._check_budget()
        self._check_agreed()

    def _check_labels(self) -> None:
        most = labels_max(self.frame_bytes_max)
        for policy in self.policies:
            if len(policy.labels) > most:
                raise ValueError(
                    f"subject '{policy.name}' has {len(policy.labels)} labels; evidence on at most "
                    f'{most} fits into a frame of frame_bytes_max {self.frame_bytes_max}'
                )

    @property
    def guest(self) -> bool:
        """Return whether this robot is not listed in swarm.yaml."""
        return self.robot not in self.robots

    @property
    def budget_burst_bytes(self) -> int:
        """Return the burst size of the byte budget."""
        return self.burst_bytes or self._least_burst

    @property
    def name_bytes(self) -> int:
        """Return the length in bytes of the longest robot name."""
        return max(len(robot.encode()) for robot in (*self.robots, self.robot))

    @property
    def rate_per_peer(self) -> int:
        """Return the bytes per second allowed when sending to all peers; 0 if unlimited."""
        share = self.radio_bytes_per_second // max(1, len(self.robots) - 1)
        return min(filter(None, (self.bytes_per_second, share)), default=0)

    @property
    def _least_burst(self) -> int:
        name_bytes = self.name_bytes
        frame = wire_bytes(name_bytes, name_bytes, self.frame_bytes_max, SIGNATURE_BYTES)
        return least_burst(self.bytes_per_second, frame)

    @property
    def _least_rate(self) -> int:
        """Return the minimum byte budget that a leader needs."""
        name_bytes = self.name_bytes
        heartbeat = wire_bytes(name_bytes, 0, HEARTBEAT_BYTES + name_bytes, 0)
        return max(RATE_MIN, 2 * heartbeat * SECOND // (self.tick_ns * self.heartbeat_ticks))

    def _check_budget(self) -> None:
        if min(self.linger_ns, self.compress_min_bytes) < 0:
            raise ValueError(
                f'linger ({self.linger_ns} ns) and compress_min_bytes '
                f'({self.compress_min_bytes}) must not be negative'
            )
        least = self._least_rate * max(1, len(self.robots) - 1)
        if self.radio_bytes_per_second and self.radio_bytes_per_second < least:
            raise ValueError(
                f'radio_bytes_per_second is {self.radio_bytes_per_second}, must be 0 for no budget '
                f'or at least {least}, twice what the heartbeats of a leader of {len(self.robots)} '
                'robots take: raise it, or heartbeat_ticks and election_ticks'
            )
        if not self.bytes_per_second:
            if self.burst_bytes:
                raise ValueError('burst_bytes means nothing without bytes_per_second')
            return
        if self.bytes_per_second < self._least_rate:
            raise ValueError(
                f'bytes_per_second is {self.bytes_per_second}, must be 0 for no budget or at least '
                f'{self._least_rate}, twice what the heartbeats of a leader take: raise it, or '
                'heartbeat_ticks and election_ticks'
            )
        if self.burst_bytes and self.burst_bytes < self._least_burst:
            raise ValueError(
                f'burst_bytes is {self.burst_bytes}, must be 0 or at least {self._least_burst} '
                f'with frame_bytes_max {self.frame_bytes_max} and bytes_per_second '
                f'{self.bytes_per_second}, or the largest frame could never leave'
            )

    def _check_agreed(self) -> None:
        robots = len(self.robots)
        if any(policy.level is Level.AGREED for policy in self.policies):
            if problem := too_many(robots):
                raise ValueError(problem)
        if problem := tolerance_problem(robots, self.agreed_faults, self.agreed_lies):
            raise ValueError(problem)
        if not all(0.0 < weight <= WEIGHT_MAX for weight in self.weights):
            raise ValueError(f'weights must be above 0 and at most {WEIGHT_MAX:g}: {self.weights}')
        if min(self.agreed_resend_ns, self.agreed_window, self.agreed_instances_max) < 1:
            raise ValueError(
                'agreed_resend, agreed_window and agreed_instances_max must be above 0: '
                f'{self.agreed_resend_ns} ns, {self.agreed_window}, {self.agreed_instances_max}'
            )
