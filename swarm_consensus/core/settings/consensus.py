"""The settings of consensus_node: those of the core, and the base class for those of a feature."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from swarm_consensus.core.base.parameter import DERIVED, Option, SettingsGroup
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.radio.keys.member_parameters import MemberSettings, RoleSettings

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keys import Keys


class ConsensusSettings(SettingsGroup):
    """The parameters of consensus_node that belong to no feature."""

    swarm: Annotated[str, Option(required=True)] = ''
    """Name of the swarm. Frames of other swarms are dropped."""
    robot: Annotated[str, Option(required=True)] = ''
    """Name of this robot, unique in the swarm."""
    robots: Annotated[tuple[str, ...], Option(required=True, compared=True)] = ()
    """Names of all robots of the swarm, including this one unless it is a guest."""
    # Computed from `subjects`; it is here because it is the fourth positional argument.
    policies: Annotated[tuple[Policy, ...], DERIVED] = ()
    members_commands: tuple[str, ...] = ()
    """For each robot of `robots`, the command that lists the members; log messages suggest it.
    Empty: `swarm members --robot <name>`."""
    subjects: Annotated[
        tuple[str, ...], Option(entries=('subject', SubjectSettings), compared=True)
    ] = ()
    """Names of the subjects; `subject.<name>.<key>` sets the policy of each."""
    model_entries: tuple[str, ...] = ()
    """Names of this robot's models. Robots report it if a name has different content among them."""
    model_entry_files: tuple[str, ...] = ()
    """Paths of the files of `model_entries`, in the same order."""
    observers: tuple[str, ...] = ()
    """The robots whose models answer a subject with `fusion: any`, as `<subject>=<robot>`. Only
    their evidence can show that nothing is there. A subject without an entry counts all robots."""
    cameras: tuple[str, ...] = ()
    """The cameras of this robot that share a subject, as `<subject>@<camera>`. Each gives its
    beliefs that name, and the robot combines them."""
    written_expiries: tuple[str, ...] = ()
    """The subjects for which swarm.yaml has `expires_after`. For the others, its default follows a
    tuned `evidence_age_max`."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    storage_folder: str = ''
    """Directory in which this robot stores its log. Empty: the user's state directory."""
    storage_on_damage: Literal['rejoin', 'refuse'] = 'rejoin'
    """Action if the log is damaged: `rejoin` moves the damaged files aside and starts without the
    log, as a non-voter; `refuse` does not start."""
    keys_folder: str = ''
    """Directory with the keys of the swarm and of this robot (`swarm keys`). Empty: the swarm has
    no keys, and frames are not signed."""
    members: Annotated[tuple[str, ...], Option(entries=('member', MemberSettings))] = ()
    """Robots and stations that made their own key; `member.<name>.key` and `.role` set each."""
    roles: Annotated[tuple[str, ...], Option(entries=('role', RoleSettings), compared=True)] = ()
    """Roles besides the built-in ones; `role.<name>.rights` sets the rights of each."""
    tick_ns: Annotated[int, Option(0.001, 1.0, 's')] = 20 * MILLISECOND
    """Length of a tick, the unit of all protocol timers."""
    heartbeat_ticks: Annotated[int, Option(1, 1000, 'ticks')] = 5
    """Time between two heartbeats of the leader."""
    election_ticks: Annotated[int, Option(2, 10_000, 'ticks')] = 30
    """Time without a leader before an election. Each robot waits 1 to 2 times as long."""
    failover: Literal['auto', 'adaptive', 'fixed'] = 'auto'
    """`adaptive`: a leader that answers no probes is replaced before `election_ticks`. `fixed`: it
    is not. `auto`: `adaptive`, unless `tick`, `heartbeat_ticks` or `election_ticks` is set.
    With `clock_drift`, it is always `fixed`."""
    move_slow_leader: bool = True
    """As the leader, hand over to a voter that reaches a majority three times as fast."""
    priority: Annotated[int, Option(0, 1000)] = 0
    """The reachable robot with the highest priority becomes the leader. Raise it for a robot with
    mains power or a good radio."""
    rejoin: bool = False
    """With an empty storage, never begin a new log, and vote only after the swarm has readmitted
    this robot. Without it, the robot learns that from any peer that has the log. Ignored if a log
    exists."""
    voters_max: Annotated[int, Option(0, 99, compared=True)] = 5
    """Maximum number of voters, initially the first of `robots`. The others replicate the log and
    replace lost voters. 0: all robots vote, and none is replaced. Must be the same on all
    robots."""
    replace_ns: Annotated[int, Option(1.0, 86_400.0, 's', name='replace_after')] = 30 * SECOND
    """Silence after which a voter is replaced by a robot that has the log."""
    clock_drift_percent: Annotated[int, Option(-1, 50, '%', name='clock_drift', compared=True)] = -1
    """Maximum clock drift between two robots. With a known bound, the leader answers reads without
    contacting the others. -1: unknown. Must be the same on all robots."""
    snapshot_entries: Annotated[int, Option(10, 10_000_000, 'entries')] = 10_000
    """Number of applied entries after which a snapshot replaces the log."""
    snapshot_log_bytes: Annotated[int, Option(10_000, 1_073_741_824, 'bytes')] = 16_777_216
    """Total size of applied entries after which a snapshot replaces the log."""
    trailing_entries: Annotated[int, Option(0, 1_000_000, 'entries', tier='expert')] = 1000
    """Entries before a snapshot that stay in memory for robots that lag slightly."""
    presence_period_ns: Annotated[int, Option(0.05, 60.0, 's', tier='expert')] = 500 * MILLISECOND
    """Time between two presence messages to a robot's neighbours. It grows by up to 75 % in a
    swarm that is crowded or at rest."""
    peer_timeout_ns: Annotated[int, Option(0.1, 600.0, 's')] = 2 * SECOND
    """Silence after which a robot no longer counts as alive, unless other robots can reach it."""
    open_membership: Annotated[
        bool, Option(name='membership', words=('closed', 'open'), alike=True)
    ] = False
    """`open`: robots that swarm.yaml does not list may join as guests; if the swarm has keys, they
    need a key. Guests take part at level `fused`, and can be admitted to the log without a restart.
    Must be the same on all robots."""
    members_max: Annotated[int, Option(1, 1000, 'robots')] = 256
    """Maximum number of tracked robots, including guests and departed robots. Further robots are
    refused."""
    member_keep_ns: Annotated[int, Option(10.0, 86_400.0, 's', tier='expert')] = 600 * SECOND
    """How long a dead or departed guest is tracked."""
    probe_period_ns: Annotated[int, Option(0.05, 60.0, 's', tier='expert')] = 500 * MILLISECOND
    """Time between two liveness probes. A robot is probed after it has been silent for half of
    `peer_timeout`."""
    probe_timeout_ns: Annotated[int, Option(0.01, 29.0, 's', tier='expert')] = 150 * MILLISECOND
    """Time without an answer to a probe after which other robots are asked to probe. Must be less
    than half of `probe_period`."""
    suspicion_multiplier: Annotated[int, Option(1, 100, 'periods', tier='expert')] = 4
    """Minimum number of probe periods that a suspected robot has to answer before it is declared
    dead. With more than 10 robots, the time grows with the logarithm of their number."""
    suspicion_stretch: Annotated[int, Option(1, 100, tier='expert')] = 6
    """Factor that extends the suspicion timeout while only one robot fails to reach the suspect."""
    sync_period_ns: Annotated[int, Option(0.5, 3600.0, 's', tier='expert')] = 30 * SECOND
    """Time between two full synchronizations of the member list with another robot."""
    name_probe_ns: Annotated[int, Option(0.0, 60.0, 's')] = SECOND
    """How long a starting robot listens for another robot with the same name, and for what its
    peers know of its last boot. Use at least four times the largest radio delay. 0: disabled."""
    proposal_timeout_ns: Annotated[int, Option(0.05, 60.0, 's')] = SECOND
    """A decision from beliefs that is not committed within this time becomes NO_QUORUM."""
    propose_patience_ns: Annotated[int, Option(0.0, 10.0, 's', tier='expert')] = 100 * MILLISECOND
    """How long the other robots wait for the leader to propose a decision before they do."""
    belief_resend_ns: Annotated[int, Option(0.02, 60.0, 's', tunable=True)] = 200 * MILLISECOND
    """Interval at which neighbours compare their evidence on open subjects and resend what is
    missing. It is also the length of a round of `averaging` and `robust`."""
    weight: Annotated[float, Option(0.001, 1000.0, tunable=True)] = 1.0
    """Weight of this robot's evidence. Level `agreed` uses the value in swarm.yaml and ignores
    later changes."""
    weights: Annotated[tuple[float, ...], Option(0.001, 1000.0, compared=True)] = ()
    """Weights of all robots for the level `agreed`, in the order of `robots`. Empty: all 1."""
    frame_bytes_max: Annotated[int, Option(1000, 1_000_000, 'bytes', compared=True)] = 60_000
    """Maximum size of the batch of messages in a frame. Larger batches from other robots are
    dropped."""
    value_bytes_max: Annotated[int, Option(1, 500_000, 'bytes', compared=True)] = 32_768
    """Maximum size of a value in a proposal, the key-value store and the shared state."""
    bytes_per_second: Annotated[int, Option(0, 1_000_000_000, 'bytes/s')] = 0
    """Byte budget: the maximum send rate of this robot, counted as in docs/traffic.md. Urgent
    messages go first, and others are sent less often. 0: no budget."""
    burst_bytes: Annotated[int, Option(0, 1_000_000_000, 'bytes')] = 0
    """Maximum burst of the byte budget after an idle period. 0: one second of the budget, or
    slightly more than the largest frame."""
    radio_bytes_per_second: Annotated[int, Option(0, 1_000_000_000, 'bytes/s')] = 0
    """Like `bytes_per_second`, but every copy of a frame counts, as do acknowledgements and resent
    pieces. 0: no budget."""
    compress_min_bytes: Annotated[int, Option(0, 1_000_000, 'bytes', tier='expert')] = 500
    """Batches of at least this size are compressed (zstd) if that saves space. 0: no compression.
    Every robot can read compressed batches."""
    linger_ns: Annotated[int, Option(0.0, 1.0, 's')] = 2 * MILLISECOND
    """Batching delay of frames with evidence or bulk data, except the first after an idle period.
    Elections and log entries are never delayed. In a series of key-value changes at the leader, the
    other robots learn of the last commit this much later."""
    loss_repair: bool = True
    """On links that lose packets, resend the frames that a decision, stop or route waits for within
    a round trip or two, and catch up at once after roaming. A congested channel suspends this."""
    subjects_open_max: Annotated[int, Option(1, 1_000_000)] = 1024
    """Maximum number of undecided subjects on a robot. Evidence on further subjects is refused."""
    status_period_ns: Annotated[int, Option(0.1, 60.0, 's', tunable=True)] = SECOND
    """Longest time between two messages on `swarm_status`. Changes are published at once."""
    frames_reliability: Literal['best_effort', 'reliable'] = 'best_effort'
    """DDS reliability of the frames between robots. The protocols retransmit lost messages
    themselves."""
    frames_depth: Annotated[int, Option(1, 10_000, 'frames')] = 200
    """DDS history depth of the frames between robots."""
    radio: str = ''
    """For simulations: the topic that lists the working radio links, `/radio_links` of sim_node.
    Frames on other links are dropped. Empty: no simulated radio."""
    decision_depth: Annotated[int, Option(1, 10_000, 'messages')] = 100
    """How many past decisions a late subscriber of `decision` gets."""
    local_channel: bool = True
    """Let Python clients on this host send their requests over a Unix socket, which is faster than
    the services. It is always off under DDS Security."""
    record: str = ''
    """Directory for recordings of all inputs of this robot, one file per boot, for `swarm replay`.
    Empty: no recording. Not possible with shared models."""


class FeatureSettings(SettingsGroup):
    """
    A feature's parameters of consensus_node; `Manifest.consensus_settings` names the class.

    :cvar content_absent: the values of `compared_content` for a robot that announces none.
    """

    content_absent: ClassVar[Mapping[str, str]] = {}

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """
        Return the settings for the node's parameter values, with the derived fields computed.

        :raises ValueError: the values are invalid; the message says what to change.
        """
        return cls.from_values(values)

    @classmethod
    def final_subjects(cls, values: Mapping[str, Any]) -> tuple[str, ...]:
        """Return the subjects whose default is `revise: never`; `values` may lack any key."""
        return ()

    def check(self, core: ConsensusSettings) -> None:
        """Raise ValueError if these settings contradict those of the core."""

    def check_keys(self, core: ConsensusSettings, keys: Keys) -> None:
        """Raise ValueError if the swarm's keys do not fit these settings."""

    def compared_content(self) -> Mapping[str, str | float | tuple[str, ...]]:
        """Return further values that robots compare, such as hashes of files."""
        return {}

    @property
    def shares_objects(self) -> bool:
        """Return whether the feature maintains an object map, which the core's relay carries."""
        return False


@cache
def feature_groups() -> Mapping[str, type[FeatureSettings]]:
    """Return the class of settings of each feature that has one, ordered by rank."""
    found = sorted(
        (declared.rank, manifest.name, manifest.load(declared.group))
        for manifest in manifests()
        if (declared := manifest.consensus_settings)
    )
    return {name: group for _, name, group in found}
