"""
Turns the clock into ticks for the protocols, and plans the next wake-up.

An idle robot does not wake for every tick. It sleeps until the earliest timer of any part, and then
passes on all elapsed ticks at once. The parts report their timers after a step in which they ran.
While the robot *rests*, it only exchanges heartbeats: the parts do not run, and their report holds.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.decide.exchange.evidence_exchange import EvidenceExchange
from swarm_consensus.core.log.runtime.raft_driver import RaftDriver
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.reporting import Reporter
from swarm_consensus.core.members.runtime.membership_service import MembershipService


class LoopTimer:
    """
    The ticks and the wake-up time of one robot's loop.

    :param silence_watches: the features whose timers move with each heartbeat that arrives.
    :ivar is_quiet: whether the periodic work has run since the last input other than a heartbeat.
    :ivar planned_ticks: length of the planned sleep; 1 if the loop has not slept since a tick.
    """

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        swim: MembershipService,
        evidence: EvidenceExchange,
        raft_driver: RaftDriver,
        reporter: Reporter,
        silence_watches: Sequence[Feature],
    ) -> None:
        self._core = core
        self._swim = swim
        self._evidence = evidence
        self._raft_driver = raft_driver
        self._reporter = reporter
        self._agreed = features.loaded(AgreedLevel)
        self._timed_features = features.with_hook('pass_time')
        self._waking_features = features.with_hook('ticks_until_due')
        self._silence_watches = silence_watches
        self._tick_ns = core.config.tick_ns
        # Ticks since the boot: now, and when the periodic work last ran.
        self._tick = 0
        self._worked_tick = 0
        self._skipped_ticks_max = core.config.heartbeat_ticks - 2
        self.planned_ticks = 1
        # None if work was done since the wake-up was planned.
        self._wake_ns: int | None = None
        # The tick of the parts' earliest timer; None if they have run since they reported it.
        self._parts_tick: int | None = None
        # The time of the earliest timer other than Raft's.
        self._rest_until_ns = 0
        self.is_quiet = False
        # Whether an input other than a heartbeat has arrived since the last work.
        self._has_news = False

    def advance(self, now_ns: int) -> bool:
        """Pass the elapsed ticks to the protocols, and return whether there were any."""
        core = self._core
        elapsed = (now_ns - core.boot.time_ns) // self._tick_ns - self._tick
        if elapsed <= 0:
            return False
        self._tick += elapsed
        if core.members.name_claim.probing:
            return True
        is_overloaded = core.sender.channel.queue.is_overloaded(now_ns)
        overlay = core.sender.overlay
        self._swim.pass_time(
            elapsed,
            self.planned_ticks,
            overloaded=is_overloaded,
            is_cut_off=overlay.large and overlay.is_cut_off(now_ns),
        )
        ticks_max = self.planned_ticks + core.config.heartbeat_ticks
        self._raft_driver.pass_time(elapsed, ticks_max)
        for feature in self._timed_features:
            if not feature.dormant:
                feature.pass_time(elapsed, ticks_max)
        self.planned_ticks = 1
        return True

    def can_skip_tick(self, now_ns: int) -> bool:
        """
        Return whether the periodic work can wait, because an input has ended a sleep early.

        No timer is due then, and the input is handled sooner. The work still runs about once per
        heartbeat, as on an idle robot.
        """
        skipped = self._tick - self._worked_tick
        return skipped <= self._skipped_ticks_max and self.is_before_wake_up(now_ns)

    def is_before_wake_up(self, now_ns: int) -> bool:
        """Return whether the planned wake-up has not been reached, so that no timer is due."""
        return self._wake_ns is not None and now_ns < self._wake_ns

    def is_only_raft_due(self, now_ns: int) -> bool:
        """Return whether no timer is due, except possibly Raft's."""
        return self._parts_tick is not None and now_ns < self._rest_until_ns

    def end_rest(self) -> None:
        """Record an input other than a heartbeat."""
        self.is_quiet = False
        self._has_news = True

    def begin_work(self, ticked: bool) -> None:
        """Record that the protocols are stepped, which may change their timers."""
        self._wake_ns = None
        self._parts_tick = None
        if ticked:
            self._worked_tick = self._tick
            self.is_quiet = not self._has_news
        self._has_news = False

    def cancel_wake_up(self) -> None:
        """Discard the planned wake-up, because a timer has changed."""
        self._wake_ns = None

    def sleep_ns(self, now_ns: int) -> int:
        """Return the time until the next wake-up, which is planned if necessary."""
        if self._wake_ns is None:
            self._wake_ns = self._plan_wake_up(now_ns)
        return self._wake_ns - now_ns if now_ns < self._wake_ns else 0

    def _plan_wake_up(self, now_ns: int) -> int:
        """Return the time of the next tick with work, or of a timer between two ticks."""
        core = self._core
        if self._parts_tick is None:
            self._parts_tick = self._tick + self._ask_parts(now_ns)
        ticks = max(1, self._parts_tick - self._tick)
        raft_ticks = NEVER
        if ticks > 1 and not core.log_members.is_guest:
            raft_ticks = core.raft.ticks_until_due()
        # A busy robot wakes at the next tick anyway, so it skips the other timers.
        if raft_ticks == 1 and not self.is_quiet:
            ticks = 1
        if ticks > 1:
            for watch in self._silence_watches:
                ticks = min(ticks, watch.ticks_until_due(now_ns))
        self.planned_ticks = min(ticks, raft_ticks)
        tick_start_ns = core.boot.time_ns + self._tick * self._tick_ns
        until_ns = tick_start_ns + ticks * self._tick_ns
        agreed_ns = self._agreed.due_ns if self._agreed else None
        for due_ns in (agreed_ns, self._evidence.due_ns, core.sender.due_ns):
            if due_ns is not None and due_ns < until_ns:
                until_ns = due_ns
        if self._raft_driver.is_commit_notice_delayed():
            until_ns = min(until_ns, self._raft_driver.applier.commit_notice_due_ns)
        self._rest_until_ns = until_ns
        return min(until_ns, tick_start_ns + self.planned_ticks * self._tick_ns)

    def _ask_parts(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until the timer of a part may be due."""
        core = self._core
        if (
            core.members.name_claim.probing
            or core.log_writer.paused_by_full_disk
            or core.proposals.has_pending
        ):
            return 1
        ticks = self._swim.ticks_until_due
        for feature in self._waking_features:
            if feature.dormant or feature in self._silence_watches:
                continue
            if (due := feature.ticks_until_due(now_ns)) < ticks:
                ticks = due
                if ticks <= 1:
                    return 1
        due_ns = min(core.members.name_claim.presence_due_ns, self._reporter.due_ns)
        if (lease_ns := core.lease_clock.due_ns) is not None:
            due_ns = min(due_ns, lease_ns)
        due_tick = -(-(due_ns - core.boot.time_ns) // self._tick_ns)
        return max(1, min(ticks, due_tick - self._tick))
