"""Raft configuration of one robot."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.errors import ConfigError

# Limits that no honest robot exceeds. Such a term jump would take centuries of elections, so a
# message that claims one is invalid. Indexes and terms stay well within 63 bits.
TERM_JUMP_MAX = 2**32
NUMBER_MAX = 2**62

# Per-entry wire overhead, counted toward the byte limits.
ENTRY_OVERHEAD_BYTES = 32


# A voter that denies votes because of its higher priority loses a fifth of that priority per
# maximum election timeout without a leader. After five it votes for any candidate.
RANK_DECAY_ROUNDS = 5

# While a snapshot is being sent, up to this many times trailing_entries later entries stay in
# memory, so that the follower can continue from the snapshot.
TRAILING_FACTOR_SENDING = 8

# Election timeouts before a leader hands over to a higher-priority robot. Each attempt causes a
# pause, so the wait doubles after a failure, up to HANDOVER_TIMEOUTS_MAX.
HANDOVER_TIMEOUTS = 8
HANDOVER_TIMEOUTS_MAX = 128

# Default number of election timeouts after which a silent voter is replaced.
REPLACE_TIMEOUTS = 30


@value
class RaftConfig:
    """
    Raft settings of one robot.

    Times are in ticks; the caller chooses the tick length.

    :param robot: name of this robot.
    :param voters: robots that count toward elections and commits, in any order; must match on all
        robots. The log or a snapshot overrides it.
    :param learners: robots that replicate the log but do not vote.
    :param election_ticks: election timeout; each robot waits a random time in [election_ticks, 2 *
        election_ticks) without leader contact. A leader also steps down after this long without a
        quorum. Longer values slow failover; shorter ones cause spurious elections.
    :param heartbeat_ticks: heartbeat interval, which is also the time to detect a lost append. Must
        be less than election_ticks, ideally by a factor of 5 to 10.
    :param append_bytes_max: maximum bytes of entries per append (data plus ENTRY_OVERHEAD_BYTES
        each). A single entry is sent regardless of size.
    :param append_target_bytes: size at which an append takes no more entries, for callers that may
        delay appends but not heartbeats (as a byte budget does) and report this with
        `Raft.set_sending_paused`. 0 if messages are sent in creation order.
    :param inflight_appends_max: maximum number of unacknowledged appends per follower. Multiplied
        by append_bytes_max, it bounds the bytes in flight.
    :param entry_bytes_max: maximum payload of a proposal; larger ones are refused. Must fit in an
        append.
    :param uncommitted_bytes_max: maximum uncommitted bytes, appended at the leader or pending at
        another robot. Further proposals are refused as OVERLOADED until some commit. A proposal of
        any size is accepted if nothing else is pending.
    :param proposals_max: maximum number of pending local proposals; further ones get OVERLOADED.
    :param reads_max: maximum number of pending reads, counted separately for local and forwarded
        reads; further ones get OVERLOADED.
    :param proposal_ticks: default timeout of a proposal or read.
    :param retry_ticks: retry interval for an unanswered forwarded proposal or read; 0 means 1.5 *
        heartbeat_ticks, at least 2. The leader detects duplicates, so a short interval only costs
        messages; a long one delays recovery from loss.
    :param trailing_entries: number of entries before a snapshot kept in memory, so that a slightly
        lagging follower receives entries instead of the whole state.
    :param snapshot_chunk_bytes: payload size of a snapshot chunk; must fit in a frame.
    :param snapshot_window: maximum number of chunks in flight per follower, and of out-of-order
        chunks that a follower buffers. Multiplied by snapshot_chunk_bytes, it bounds the bytes in
        flight.
    :param snapshot_bytes_max: maximum snapshot size; must match on all robots. A larger snapshot is
        dropped as TOO_LARGE, and its receiver cannot catch up. A robot keeps its latest snapshot in
        memory, plus one more during a transfer.
    :param priority: leader priority of this robot; 0 is the lowest. A voter with higher priority
        rejects a candidate whose log is no newer than its own; this decays (RANK_DECAY_ROUNDS)
        while there is no leader. A leader hands over to a caught-up voter with higher priority at
        most once per HANDOVER_TIMEOUTS. It never affects safety and may change at a reboot.
    :param robots: all robots of the swarm, including non-members. Their messages are accepted, so a
        robot that missed a membership change can still follow a leader it does not know as a
        member. () means voters and learners.
    :param voters_max: number of voters that the leader maintains automatically; must be odd. It
        replaces voters that are silent or have lost their log with learners, and promotes or
        demotes robots to reach this number. 0 disables automatic changes.
    :param replace_ticks: time after which a silent voter is replaced, and for which a learner must
        be continuously reachable before promotion; 0 means REPLACE_TIMEOUTS election timeouts.
        Shorter values restore fault tolerance sooner but cause more changes under churn.
    :param clock_drift_percent: maximum tick rate drift between robots, for lease reads: a leader
        recently acknowledged by a quorum serves reads without a round trip. Must match on all
        robots. The caller must then deliver all elapsed ticks, late and batched if necessary,
        before any other input, or the leader could serve stale reads. A rebooted robot votes only
        after election_ticks. -1 disables leases.
    :param founding_ticks: how long a candidate without a log waits for responses from all robots,
        beyond a majority, because one may hold a log that excludes this robot (outsiders.py). There
        is no wait if all respond or a log exists. 0 disables the check.
    :param grace_ticks: how long after election_ticks a robot campaigns or a leader steps down at
        the earliest, so that a probe after a roaming gap can still be answered.
    :param new_log_id: the id of a log that this robot founds: random, and above UNNAMED_LOG_ID. 0
        disables ids and the record of started members (identity.py), for a caller whose disks are
        never emptied; it must then be 0 on all robots.
    :param incarnation: number of this boot, for the token of a log loss that identity.py finds.
    :raises ConfigError: the settings are inconsistent; the message says what to change.
    """

    robot: str
    voters: tuple[str, ...]
    learners: tuple[str, ...] = ()
    election_ticks: int = 10
    heartbeat_ticks: int = 1
    append_bytes_max: int = 48 * 1024
    append_target_bytes: int = 0
    inflight_appends_max: int = 64
    entry_bytes_max: int = 40 * 1024
    uncommitted_bytes_max: int = 16 * 1024 * 1024
    proposals_max: int = 65_536
    reads_max: int = 65_536
    proposal_ticks: int = 100
    retry_ticks: int = 0
    trailing_entries: int = 1_000
    snapshot_chunk_bytes: int = 32 * 1024
    snapshot_window: int = 8
    snapshot_bytes_max: int = 64 * 1024 * 1024
    priority: int = 0
    robots: tuple[str, ...] = ()
    voters_max: int = 0
    replace_ticks: int = 0
    clock_drift_percent: int = -1
    founding_ticks: int = 0
    grace_ticks: int = 0
    new_log_id: int = 0
    incarnation: int = 0

    def __post_init__(self) -> None:
        """Validate the constraints that the types cannot express."""
        if not self.robot:
            raise ConfigError('`robot` is empty; give this robot its name')
        self._check_members()
        if not 1 <= self.heartbeat_ticks < self.election_ticks:
            raise ConfigError(
                f'heartbeat_ticks ({self.heartbeat_ticks}) must be at least 1 and smaller than '
                f'election_ticks ({self.election_ticks}); 5 to 10 times smaller is recommended'
            )
        if self.entry_bytes_max + ENTRY_OVERHEAD_BYTES > self.append_bytes_max:
            raise ConfigError(
                f'entry_bytes_max ({self.entry_bytes_max}) plus {ENTRY_OVERHEAD_BYTES} must fit '
                f'in append_bytes_max ({self.append_bytes_max})'
            )
        if self.append_target_bytes > self.append_bytes_max:
            raise ConfigError(
                f'append_target_bytes ({self.append_target_bytes}) must not be greater than '
                f'append_bytes_max ({self.append_bytes_max})'
            )
        for name in (
            'inflight_appends_max',
            'uncommitted_bytes_max',
            'proposals_max',
            'reads_max',
            'proposal_ticks',
            'snapshot_chunk_bytes',
            'snapshot_window',
            'snapshot_bytes_max',
        ):
            if getattr(self, name) < 1:
                raise ConfigError(f'{name} ({getattr(self, name)}) must be at least 1')
        for name in (
            'retry_ticks',
            'priority',
            'trailing_entries',
            'append_target_bytes',
            'founding_ticks',
            'grace_ticks',
        ):
            if getattr(self, name) < 0:
                raise ConfigError(f'{name} ({getattr(self, name)}) must not be negative')
        self._check_voter_and_lease_settings()

    def _check_voter_and_lease_settings(self) -> None:
        if self.voters_max and (self.voters_max < 1 or self.voters_max % 2 == 0):
            raise ConfigError(
                f'voters_max ({self.voters_max}) must be odd, or 0: an even number of voters '
                'tolerates no additional failure'
            )
        if self.replace_ticks and self.replace_ticks <= self.election_ticks:
            raise ConfigError(
                f'replace_ticks ({self.replace_ticks}) must be greater than election_ticks '
                f'({self.election_ticks}), or 0'
            )
        if not -1 <= self.clock_drift_percent < 100:
            raise ConfigError(
                f'clock_drift_percent ({self.clock_drift_percent}) must be from -1 to 99'
            )
        if self.clock_drift_percent >= 0 and self.lease_ticks <= self.heartbeat_ticks:
            raise ConfigError(
                f'a lease would last {self.lease_ticks} ticks, no longer than heartbeat_ticks '
                f'({self.heartbeat_ticks}): raise election_ticks or set clock_drift_percent to -1'
            )

    def _check_members(self) -> None:
        if not self.voters:
            raise ConfigError('`voters` is empty; a swarm needs at least one')
        members = self.voters + self.learners
        if '' in members or len(set(members)) != len(members):
            raise ConfigError(
                f'voters {self.voters} and learners {self.learners} must be non-empty names, '
                'each robot once'
            )
        if '' in self.robots:
            raise ConfigError('`robots` holds an empty name')

    @property
    def lease_ticks(self) -> int:
        """
        Lease duration in ticks from the start of its round; 0 if leases are disabled.

        It is one tick shorter than the drift alone allows, because a voter's n-tick wait only
        guarantees more than n - 1 tick periods.
        """
        if self.clock_drift_percent < 0:
            return 0
        return (self.election_ticks - 1) * (100 - self.clock_drift_percent) // 100

    @property
    def retry_after_ticks(self) -> int:
        """Number of ticks after which an unanswered request to the leader is repeated."""
        return self.retry_ticks or max(2, self.heartbeat_ticks * 3 // 2)

    @property
    def append_capacity_bytes(self) -> int:
        """Size at which an append or a batch of forwarded proposals is full."""
        return self.append_target_bytes or self.append_bytes_max

    @property
    def replace_after_ticks(self) -> int:
        """Number of ticks after which a silent voter is replaced."""
        return self.replace_ticks or REPLACE_TIMEOUTS * self.election_ticks

    @property
    def membership(self) -> Membership:
        """Initial membership, used until the log or a snapshot overrides it."""
        return Membership(self.voters, self.learners)
