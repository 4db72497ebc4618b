"""The settings of consensus_node: those of the core, and the base class for those of a feature."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import TYPE_CHECKING, Annotated, Any, Literal, Self

from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.decisions.settings import SubjectSettings
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.settings.parameter import (
    DERIVED,
    MILLISECOND,
    SECOND,
    Option,
    SettingsGroup,
)

if TYPE_CHECKING:
    from swarm_consensus.core.transport.keys import Keys


class ConsensusSettings(SettingsGroup):
    """The parameters of consensus_node that belong to no feature."""

    swarm: Annotated[str, Option(required=True)] = ''
    """Name of the swarm. Frames of other swarms are dropped."""
    robot: Annotated[str, Option(required=True)] = ''
    """Name of this robot, unique in the swarm."""
    robots: Annotated[tuple[str, ...], Option(required=True)] = ()
    """Names of all robots of the swarm. This one is among them, unless it is a guest."""
    # Computed from `subjects`; it is here because it is the fourth positional argument.
    policies: Annotated[tuple[Policy, ...], DERIVED] = ()
    members_commands: tuple[str, ...] = ()
    """For hints in the log: the command that shows the members, for each robot of `robots`. Empty:
    `swarm members --robot <name>`."""
    subjects: Annotated[tuple[str, ...], Option(entries=('subject', SubjectSettings))] = ()
    """Names of the subjects; `subject.<name>.<key>` has the policy of each."""
    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    storage_folder: str = ''
    """Folder in which this robot keeps its log. Empty: the state directory of the user."""
    storage_on_damage: Literal['rejoin', 'refuse'] = 'rejoin'
    """If the log is damaged: `rejoin` moves the damaged files aside and starts without the log, as
    a robot that does not vote; `refuse` does not start."""
    keys_folder: str = ''
    """Folder with the keys of the swarm and of this robot (`swarm keys`). Empty: the swarm has no
    keys, and frames are not signed."""
    tick_ns: Annotated[int, Option(0.001, 1.0, 's')] = 20 * MILLISECOND
    """Length of a tick, the unit of all protocol timers."""
    heartbeat_ticks: Annotated[int, Option(1, 1000, 'ticks')] = 5
    """Time between two heartbeats of the leader."""
    election_ticks: Annotated[int, Option(2, 10_000, 'ticks')] = 30
    """Time without a leader before an election. Each robot waits 1 to 2 times as long."""
    priority: Annotated[int, Option(0, 1000)] = 0
    """The robot with the highest priority in reach becomes the leader. Raise it for mains power or
    a good radio."""
    rejoin: bool = False
    """Set it if this robot took part before and its folder is empty now, as with a new disk. It
    then votes only after the swarm has let it in again. No effect if there is a log."""
    format_max: Annotated[int, Option(0, 1_000_000)] = 0
    """Newest format of messages and stored data that the swarm may use. 0: the newest that all
    robots know. 1: robots can go back to release 0.1 after an update."""
    voters_max: Annotated[int, Option(0, 99)] = 5
    """How many robots vote at most, at first the first of `robots`. The others hold the log and
    replace voters that are gone. 0: all vote, and nobody is replaced. Must be equal at all
    robots."""
    replace_ns: Annotated[int, Option(1.0, 86_400.0, 's', name='replace_after')] = 30 * SECOND
    """A voter that is silent for so long is replaced by a robot that has the log."""
    clock_drift_percent: Annotated[int, Option(-1, 50, '%', name='clock_drift')] = -1
    """How much faster one robot's clock may run than another's. If you know a bound, the leader
    answers reads without asking the others. -1: unknown. Must be equal at all robots."""
    snapshot_entries: Annotated[int, Option(10, 10_000_000, 'entries')] = 10_000
    """A snapshot replaces the log after so many applied entries."""
    snapshot_log_bytes: Annotated[int, Option(10_000, 1_073_741_824, 'bytes')] = 16_777_216
    """A snapshot also replaces the log after so much data in applied entries."""
    trailing_entries: Annotated[int, Option(0, 1_000_000, 'entries')] = 1000
    """Entries before a snapshot that stay in memory for robots that are a little behind."""
    presence_period_ns: Annotated[int, Option(0.05, 60.0, 's')] = 500 * MILLISECOND
    """Time between two signs of life to all robots."""
    peer_timeout_ns: Annotated[int, Option(0.1, 600.0, 's')] = 2 * SECOND
    """A robot that was silent for so long, and that others do not reach either, no longer counts as
    alive."""
    open_membership: Annotated[
        bool, Option(name='membership', words=('closed', 'open'), alike=True)
    ] = False
    """`open`: robots that swarm.yaml does not name may join as guests; if the swarm has keys, only
    with a key. They take part at level `fused`, and can be let into the log while all robots run.
    Must be equal at all robots."""
    members_max: Annotated[int, Option(1, 1000, 'robots')] = 256
    """How many robots are remembered, including guests and robots that are gone. More are
    refused."""
    member_keep_ns: Annotated[int, Option(10.0, 86_400.0, 's')] = 600 * SECOND
    """How long a guest that is dead or has left is remembered."""
    probe_period_ns: Annotated[int, Option(0.05, 60.0, 's')] = 500 * MILLISECOND
    """Time between two probes. A robot that was silent for half of `peer_timeout` is asked whether
    it is alive."""
    probe_timeout_ns: Annotated[int, Option(0.01, 29.0, 's')] = 150 * MILLISECOND
    """If a probe is not answered for so long, other robots are asked to probe. Less than half of
    `probe_period`."""
    suspicion_multiplier: Annotated[int, Option(1, 100, 'periods')] = 4
    """A suspect robot has at least so many probe periods to answer before it is taken for dead.
    With more than 10 robots the time grows with the logarithm of their number."""
    suspicion_stretch: Annotated[int, Option(1, 100)] = 6
    """The time is so many times longer while only one robot fails to reach the suspect."""
    sync_period_ns: Annotated[int, Option(0.5, 3600.0, 's')] = 30 * SECOND
    """Time between two complete comparisons of the member list with another robot."""
    name_probe_ns: Annotated[int, Option(0.0, 60.0, 's')] = SECOND
    """How long a robot that starts listens for another robot with its name, and for what others
    know of its last boot. At least four times the largest delay of the radio. 0: not at all."""
    proposal_timeout_ns: Annotated[int, Option(0.05, 60.0, 's')] = SECOND
    """A decision from beliefs that could not be committed for so long becomes NO_QUORUM."""
    propose_patience_ns: Annotated[int, Option(0.0, 10.0, 's')] = 100 * MILLISECOND
    """How long the other robots wait for the leader to propose a decision before they do."""
    belief_resend_ns: Annotated[int, Option(0.02, 60.0, 's', tunable=True)] = 200 * MILLISECOND
    """While subjects are open, neighbours compare their evidence so often and send what is missing.
    It is also the length of a round of `averaging` and `robust`."""
    weight: Annotated[float, Option(0.001, 1000.0, tunable=True)] = 1.0
    """Weight of the evidence of this robot. At level `agreed` the value in swarm.yaml counts,
    whatever is set later."""
    weights: Annotated[tuple[float, ...], Option(0.001, 1000.0)] = ()
    """Weights of all robots for the level `agreed`, in the order of `robots`. Empty: all 1."""
    frame_bytes_max: Annotated[int, Option(1000, 1_000_000, 'bytes')] = 60_000
    """Largest batch of messages in a frame. Larger ones from other robots are dropped."""
    value_bytes_max: Annotated[int, Option(1, 500_000, 'bytes')] = 32_768
    """Largest value of a proposal, of the key-value store and of the shared state."""
    bytes_per_second: Annotated[int, Option(0, 1_000_000_000, 'bytes/s')] = 0
    """Byte budget: the most that this robot sends, as docs/traffic.md counts it. Urgent messages go
    first, the rest thins out. 0: no budget."""
    burst_bytes: Annotated[int, Option(0, 1_000_000_000, 'bytes')] = 0
    """How much of the byte budget may leave at once after a pause. 0: a second of the budget, or a
    little more than the largest frame."""
    radio_bytes_per_second: Annotated[int, Option(0, 1_000_000_000, 'bytes/s')] = 0
    """Like `bytes_per_second`, but every copy of a frame counts, as do acknowledgements and resent
    pieces. 0: no budget."""
    compress_min_bytes: Annotated[int, Option(0, 1_000_000, 'bytes')] = 500
    """Batches of at least this size are compressed (zstd) if that helps. 0: none. Every robot reads
    compressed batches."""
    linger_ns: Annotated[int, Option(0.0, 1.0, 's')] = 2 * MILLISECOND
    """Frames with evidence or bulk data wait so long for more to send, except the first after a
    pause. Elections and the log never wait."""
    subjects_open_max: Annotated[int, Option(1, 1_000_000)] = 1024
    """How many undecided subjects a robot keeps at once. Evidence on more is refused."""
    status_period_ns: Annotated[int, Option(0.1, 60.0, 's', tunable=True)] = SECOND
    """Time between two messages on `swarm_status`. Changes are published at once."""
    frames_reliability: Literal['best_effort', 'reliable'] = 'best_effort'
    """DDS reliability of the frames between robots. The protocols repeat lost messages by
    themselves."""
    frames_depth: Annotated[int, Option(1, 10_000, 'frames')] = 200
    """DDS history depth of the frames between robots."""
    radio: str = ''
    """For simulations: the topic that says which frames arrive where, `/radio_links` of sim_node.
    Other frames are dropped. Empty: no simulated radio."""
    decision_depth: Annotated[int, Option(1, 10_000, 'messages')] = 100
    """How many past decisions a late subscriber of `decision` gets."""
    record: str = ''
    """Folder for recordings of all inputs of this robot, one file for each boot, for `swarm
    replay`. Empty: no recording. Not possible with shared models."""


class FeatureSettings(SettingsGroup):
    """A feature's parameters of consensus_node; `Manifest.consensus_settings` names the class."""

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """
        Return the settings for the node's parameter values, with the derived fields computed.

        :raises ValueError: the values are invalid; the message says what to change.
        """
        return cls.from_values(values)

    def check(self, core: ConsensusSettings) -> None:
        """Raise ValueError if these settings contradict those of the core."""

    def check_keys(self, core: ConsensusSettings, keys: Keys) -> None:
        """Raise ValueError if the swarm's keys do not fit these settings."""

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
