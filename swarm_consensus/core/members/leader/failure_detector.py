"""
Suspects a leader before the election timeout (docs/committed.md#when-the-leader-dies).

A voter that misses a heartbeat probes the leader on every tick, so a healthy swarm sends nothing
more. If enough probes stay unanswered, it tells Raft, which elects as soon as a majority agrees.

A leader that changes its access point looks the same as a dead one. So the number of probes follows
the round trip, and the longest silence from which a leader has lately come back (as in Chandra and
Toueg, "Unreliable failure detectors", 1996, 9.1). Probes are counted instead of time, so that a
robot that has stalled itself suspects nobody.

A wrong suspicion only costs an election, since nothing relies on the time of one:

- Raft's rules for votes and commits are unchanged, and a majority confirms each linearizable read.
- With `clock_drift`, reads rely on each voter's promise not to vote for `election_ticks`. A voter
  keeps it if it or the leader has that setting, unless the leader has announced that it stopped.
- Leases, locks and duties expire by the time in the log. Each step of that time names the previous
  one, so two leaders cannot count an interval twice, and a new leader counts from its election. A
  holder counts on its own clock, from before its request.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.messages import PROBE_KEY, Resync

PROBES_MIN = 4
ROUND_TRIPS = 4
# A silence is remembered for one to two of these periods.
MEMORY_NS = 600 * SECOND


@dataclass(slots=True)
class _Outage:
    """A leader's silence since `heard_ns`, in one of its boots."""

    leader: str
    incarnation: int
    heard_ns: int
    probes: int = 0


class LeaderFailureDetector(Feature):
    """
    A voter's watch on its leader.

    :param may_hold_lease: returns whether a robot could serve reads without asking the voters,
        although this one could not.
    """

    def __init__(self, core: Core, may_hold_lease: Callable[[str], bool]) -> None:
        config = core.config
        self._core = core
        self._raft = core.raft
        self._members = core.members
        self._may_hold_lease = may_hold_lease
        self._robot = config.robot
        self._tick_ns = config.tick_ns
        self._heartbeat_ns = config.heartbeat_ticks * config.tick_ns
        self._overdue_ns = self._heartbeat_ns + config.tick_ns // 2
        self._election_ns = config.election_ticks * config.tick_ns
        self._is_adaptive = config.has_adaptive_failover
        self._outage: _Outage | None = None
        # The longest delay of a heartbeat, by the number of the period of MEMORY_NS.
        self._delays_ns: dict[int, int] = {}

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Probe a silent leader, and suspect it if it does not answer or has left."""
        if self._outage is not None:
            self._check_outage_end(self._outage, now_ns)
        leader = self._raft.elector.last_leader
        silence_ns, incarnation = self._members.silence(leader, now_ns)
        has_left = leader in self._members.left and self._members.has_certainly_left(leader)
        is_overdue = self._is_adaptive and silence_ns >= self._overdue_ns
        if not (has_left or is_overdue) or not self._is_early_voter(silence_ns):
            return
        if self._core.log_writer.paused_by_full_disk:
            return
        if has_left:
            self._raft.elector.suspect_leader(has_left=True)
        elif not self._may_hold_lease(leader):
            if self._outage is None or self._outage.leader != leader:
                self._outage = _Outage(leader, incarnation, heard_ns=now_ns - silence_ns)
            self._probe(self._outage, now_ns)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until the leader's heartbeat is overdue."""
        if self._outage is not None:
            return 1
        leader = self._raft.elector.last_leader
        has_left = leader in self._members.left and self._members.has_certainly_left(leader)
        if leader == self._robot or not (has_left or self._is_adaptive):
            return NEVER
        silence_ns, _ = self._members.silence(leader, now_ns)
        if not self._is_early_voter(silence_ns):
            return NEVER
        return 1 if has_left else ticks_until(self._overdue_ns, silence_ns, self._tick_ns)

    def _is_early_voter(self, silence_ns: int) -> bool:
        """Return whether this robot votes, and Raft's timers have not yet taken over."""
        return 0 <= silence_ns < self._election_ns and self._robot in self._raft.membership.voters

    def _probe(self, outage: _Outage, now_ns: int) -> None:
        core = self._core
        # On a congested channel a silence proves little, and an election would add to the load.
        if not core.sender.links.repair.is_allowed(now_ns):
            return
        if outage.probes >= self._probes_needed(outage.leader, now_ns):
            self._raft.elector.suspect_leader(has_left=False)
        outage.probes += 1
        core.sender.offer(Resync(0), (outage.leader,), PROBE_KEY)

    def _probes_needed(self, leader: str, now_ns: int) -> int:
        period = now_ns // MEMORY_NS
        delay_ns = max(self._delays_ns.get(period, 0), self._delays_ns.get(period - 1, 0))
        # The same outage delays a heartbeat by up to one period more, depending on when it begins.
        margin_ns = min(delay_ns, self._heartbeat_ns + self._tick_ns)
        round_trip_ns = self._core.sender.links.meter(leader).round_trip_ns or 0
        patience_ns = max(delay_ns + margin_ns, ROUND_TRIPS * round_trip_ns)
        return max(PROBES_MIN, -(-patience_ns // self._tick_ns))

    def _check_outage_end(self, outage: _Outage, now_ns: int) -> None:
        """Learn from a leader that is back, even if it has been replaced meanwhile."""
        silence_ns, incarnation = self._members.silence(outage.leader, now_ns)
        gap_ns = now_ns - silence_ns - outage.heard_ns
        # After a longer outage, the timeout would have replaced the leader too.
        gap_ns_max = self._election_ns + self._heartbeat_ns
        if gap_ns or silence_ns >= gap_ns_max:
            self._outage = None
        if 0 < gap_ns < gap_ns_max and incarnation == outage.incarnation:
            period = now_ns // MEMORY_NS
            self._delays_ns = {
                period - 1: self._delays_ns.get(period - 1, 0),
                period: max(self._delays_ns.get(period, 0), gap_ns - self._heartbeat_ns),
            }
