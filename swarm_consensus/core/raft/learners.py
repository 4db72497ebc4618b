"""
Send schedule for learners, used when each recipient of a message costs a packet.

Learners receive only committed entries, so one message both replicates and commits. The first batch
after an idle period is sent immediately, and later ones are rate-limited. Learners receive half as
many heartbeats as voters and answer every second one. They also report gaps.
"""

from __future__ import annotations

from collections.abc import Container, Iterable

from swarm_consensus.core.raft.config import RaftConfig
from swarm_consensus.core.raft.progress import Flow, FollowerProgress

# Average number of appends to learners per tick.
APPENDS_PER_TICK = 20
# A learner acknowledges after at most this many appends, to keep the leader's window open.
ACK_APPENDS = 8
# Timeout multiplier for learners, which respond less often than voters.
PATIENCE = 3


class Learners:
    """
    A leader's send schedule for its learners.

    :ivar names: the followers on this schedule.
    :ivar waiting: whether committed entries are waiting for the next batch.
    """

    def __init__(self, config: RaftConfig) -> None:
        self._config = config
        self.names: frozenset[str] = frozenset()
        self.waiting = False
        self._batch_at = 0
        self._batch_end = 0
        self._eager_until: dict[str, int] = {}

    def hurry(self, robot: str, now: int) -> None:
        """Temporarily skip batching for a learner that is waiting on a proposal or read."""
        self._eager_until[robot] = now + self._config.heartbeat_ticks

    def release(self, commit: int, now: int) -> None:
        """Release the committed entries as a batch, if one is due."""
        if commit > self._batch_end and now >= self._batch_at:
            self._batch_end = commit
            self._batch_at = now + max(1, len(self.names) // APPENDS_PER_TICK)
        self.waiting = commit > self._batch_end

    def limit(self, robot: str, commit: int, now: int) -> int:
        """Return the last entry that a learner may be sent now."""
        return commit if now < self._eager_until.get(robot, 0) else self._batch_end

    def heartbeats(
        self, followers: Iterable[FollowerProgress], commit: int, lossy: Container[str], now: int
    ) -> dict[tuple[int, bool], list[str]]:
        """Return the learners that are due a heartbeat, by (commit index, answer wanted)."""
        beat, election = self._config.heartbeat_ticks, self._config.election_ticks
        groups: dict[tuple[int, bool], list[str]] = {}
        for p in followers:
            if p.robot not in self.names:
                continue
            ask = p.flow is not Flow.REPLICATE or now - p.answered_at > election // 2
            urgent = (ask or p.robot in lossy) and now - p.heard < PATIENCE * election
            # Send at least three heartbeats per election timeout.
            period = beat if urgent or election < 6 * beat else 2 * beat
            if (ask and urgent) or now - p.sent_at >= period:
                p.sent_at = now
                # A commit index beyond the sent entries would look like a gap.
                groups.setdefault((min(commit, p.next - 1), ask), []).append(p.robot)
        return groups
