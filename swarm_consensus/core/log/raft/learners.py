"""
Send schedule for learners, used when each recipient of a message costs a packet.

Learners receive only committed entries, so one message both replicates and commits. The first batch
after an idle period is sent immediately, and later ones are rate-limited. Learners receive half as
many heartbeats as voters and answer every second one. They also report gaps. If there are many,
they answer less often and take turns, because simultaneous answers collide on a radio.

The runtime depends on this schedule in two places, whose rules are here too: `heartbeat_due_ns` and
`WaitingLearners`. They count ns, because the runtime uses them between ticks.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence

from swarm_consensus.core.base.airtime import room_factor
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.messages import AppendEntries
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress

# Average number of appends to learners per tick.
APPENDS_PER_TICK = 20
# The same for many learners under a lasting load, after a burst of this many batches. Their appends
# have priority on Wi-Fi, and would otherwise starve the heartbeats of the membership.
CROWDED_APPENDS_PER_TICK = 7
CROWDED_BURST_BATCHES = 4
# A learner acknowledges after at most this many appends, to keep the leader's window open.
ACK_APPENDS = 8
# Timeout multiplier for learners, which respond less often than voters.
PATIENCE = 3
# A learner that is up to date on a lossless link gets one heartbeat in this many rounds.
QUIET_ROUNDS = 2
# The time between a learner's answers is half an election timeout for each this many learners, up
# to half of its timeout.
LEARNERS_PER_HALF_ELECTION = 15
# A learner counts as waiting for appends for this long after the reply to its proposal or read.
AWAIT_NS = 100 * MILLISECOND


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
        # The tick by which the batches so far would have left at the rate for many learners.
        self._paid_at = 0
        self._eager_until: dict[str, int] = {}

    def skip_batching(self, robot: str, now: int) -> None:
        """Temporarily skip batching for a learner that is waiting on a proposal or read."""
        self._eager_until[robot] = now + self._config.heartbeat_ticks

    def release_batch(self, commit: int, now: int) -> None:
        """Release the committed entries as a batch, if one is due."""
        if commit > self._batch_end and now >= self._batch_at:
            self._batch_end = commit
            self._batch_at = now + max(1, len(self.names) // APPENDS_PER_TICK)
            if answer_stretch(len(self.names)) > 1:
                room = room_factor(len(self.names))
                batch_ticks = int(len(self.names) / (CROWDED_APPENDS_PER_TICK * room))
                self._paid_at = max(self._paid_at, now) + batch_ticks
                burst_ticks = int((CROWDED_BURST_BATCHES * room - 1) * batch_ticks)
                self._batch_at = max(self._batch_at, self._paid_at - burst_ticks)
        self.waiting = commit > self._batch_end

    def last_sendable_index(self, robot: str, commit: int, now: int) -> int:
        """Return the last entry that a learner may be sent now."""
        return commit if now < self._eager_until.get(robot, 0) else self._batch_end

    def due_heartbeats(
        self, followers: Iterable[FollowerProgress], commit: int, lossy: Container[str], now: int
    ) -> dict[tuple[int, bool], list[str]]:
        """Return the learners that are due a heartbeat, by (commit index, answer wanted)."""
        beat = self._config.heartbeat_ticks
        election = self._config.election_ticks
        quiet_period = QUIET_ROUNDS * beat
        groups: dict[tuple[int, bool], list[str]] = {}
        stretch = answer_stretch(len(self.names))
        answer_ticks = stretch * election // 2
        turns = max(1, answer_ticks // beat)
        for place, peer in enumerate(followers):
            if peer.robot not in self.names:
                continue
            silence = now - peer.answered_at
            ask = silence > answer_ticks
            is_overdue = ask
            if stretch > 1:
                # A turn lasts until the next regular heartbeat. An overdue answer may only be stuck
                # in a full channel, so it gets just a second turn.
                phase = now // beat + place
                has_second_turn = phase % max(1, turns // 2) == 0
                is_overdue = has_second_turn and silence > answer_ticks + quiet_period
                ask = is_overdue or (phase % turns < QUIET_ROUNDS and silence > quiet_period)
            if peer.flow is not Flow.REPLICATE:
                ask = True
                is_overdue = True
            is_alive = now - peer.heard_at < PATIENCE * election
            is_lossy = is_alive and peer.robot in lossy
            # Send at least three heartbeats per election timeout.
            period = beat if is_lossy or election < 3 * quiet_period else quiet_period
            if (is_overdue and is_alive) or now - peer.sent_at >= period:
                peer.sent_at = now
                # A commit index beyond the sent entries would look like a gap.
                groups.setdefault((min(commit, peer.next - 1), ask), []).append(peer.robot)
        return groups


def answer_stretch(learners: int) -> int:
    """Return after how many half election timeouts each of so many learners answers again."""
    return max(1, min(PATIENCE, learners // LEARNERS_PER_HALF_ELECTION))


def heartbeat_due_ns(*, heard_ns: int, appended_ns: int, round_ns: int, lossy: bool) -> int:
    """
    Return the latest time at which `Learners.due_heartbeats` sends a learner its next heartbeat.

    :param heard_ns: when the learner last received a frame.
    :param appended_ns: when it last received an append.
    :param round_ns: time between the leader's rounds of heartbeats.
    :param lossy: whether the link to the leader loses frames.
    """
    period_ns = round_ns if lossy else QUIET_ROUNDS * round_ns
    # An append restarts the period between two rounds, so the heartbeat may wait for another round.
    return max(heard_ns, appended_ns + round_ns) + period_ns


class WaitingLearners:
    """
    Decides which Raft messages a request waits for, so that only their loss is repaired fast.

    An append to learners is not awaited, unless one of them has just proposed or read.
    """

    def __init__(self) -> None:
        self._waits_until_ns: dict[str, int] = {}

    def record_and_check_awaited(
        self, message: object, to: Sequence[str], voters: Container[str], now_ns: int
    ) -> bool:
        """Record a message that is sent to named robots; return whether a request waits for it."""
        waiting = self._waits_until_ns
        if isinstance(message, AppendEntries):
            return any(robot in voters or now_ns < waiting.get(robot, 0) for robot in to)
        receiver = to[0]
        if receiver not in voters:
            self._waits_until_ns = {robot: at for robot, at in waiting.items() if at > now_ns}
            self._waits_until_ns[receiver] = now_ns + AWAIT_NS
        return True
