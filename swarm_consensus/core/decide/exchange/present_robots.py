"""
The robots whose evidence counts: those that are alive, or reachable through relays.

The loop calls `update` before it evaluates subjects. A verdict waits for these robots, and the
evidence of a robot that is no longer among them leaves the tables.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.decide.protocol.relay_records import FOR_EVER
from swarm_consensus.core.decide.values.types import Gossip, Level
from swarm_consensus.core.loop.interface.core import Core

if TYPE_CHECKING:
    from swarm_consensus.core.decide.exchange.robust_fusion import RobustFusion


class PresentRobots:
    """
    One robot's view of which robots are present.

    :param uses_relay: whether evidence is exchanged for any subject.
    :param robust_fusion: None if no subject has `gossip: robust`.
    :ivar named: the robots of swarm.yaml; all others are guests.
    """

    def __init__(
        self, core: Core, relay: Relay, *, uses_relay: bool, robust_fusion: RobustFusion | None
    ) -> None:
        self._config = core.config
        self._coordinator = core.coordinator
        self._members = core.members
        self._log_members = core.log_members
        self._touched = core.touched
        self._relay = relay
        self._uses_relay = uses_relay
        self._robust_fusion = robust_fusion
        self._present: frozenset[str] = frozenset()
        # Sorted cache of `_present`, and its key: the membership and the tick.
        self._present_sorted: tuple[str, ...] = ()
        self._cache_key: tuple[Sequence[str], int] = ((), -1)
        self.named = frozenset(core.config.robots)
        core.coordinator.subjects.absences.start_tracking(
            silence_ns=self._silence_ns, incarnation=lambda robot: core.members.silence(robot, 0)[1]
        )

    def update(self, alive: Sequence[str], left: frozenset[str] = frozenset()) -> tuple[str, ...]:
        """
        Return the robots whose evidence counts and is worth waiting for, sorted.

        :param alive: robots that the membership reports as alive.
        :param left: robots that have left.
        """
        if not self._uses_relay:
            return tuple(alive)
        if (alive, self._relay.now) == self._cache_key:
            return self._present_sorted
        self._cache_key = (alive, self._relay.now)
        present = self._relay.reachable().difference(left, self._members.excluded).union(alive)
        gone = self._present - present
        if present != self._present:
            self._update_guests(present - self._present, gone)
            self._present = present
            if self._robust_fusion is not None:
                self._robust_fusion.set_present(present)
            self._relay.set_present(present)
        if gone:
            self._touched.update(self._coordinator.remove_robots(gone))
        self._present_sorted = tuple(sorted(present))
        return self._present_sorted

    def _update_guests(self, arrived: frozenset[str], gone: frozenset[str]) -> None:
        """Add arriving guests to the neighbour table and remove departed ones."""
        if self._config.open_membership:
            for robot in sorted(gone - self.named):
                self._relay.neighbours.leave(robot)
            for robot in sorted(arrived - self.named):
                self._relay.neighbours.join(robot)

    def _silence_ns(self, robot: str, now_ns: int) -> int:
        """Return the time since a robot was last heard, directly or through relays."""
        if robot == self._config.robot:
            return 0
        direct_ns, _ = self._members.silence(robot, now_ns)
        relayed = self._relay.neighbours.silence_ticks(robot, self._relay.now)
        # Rounded up, so that the exact time counts for a robot in range.
        relayed_ns = FOR_EVER if relayed is None else (relayed + 1) * self._config.tick_ns
        return relayed_ns if direct_ns < 0 else min(direct_ns, relayed_ns)

    def may_use_evidence(self, robot: str, subject: str) -> bool:
        """
        Return whether swarm.yaml allows this robot to use another robot's evidence.

        Unlisted robots are excluded from agreements, sums and trimmed means, which require all
        robots to know each other. They take part in the log once admitted.
        """
        if robot in self.named and not self._config.guest:
            return True
        policy = self._coordinator.policy(subject)
        if policy is None:
            return True
        if policy.level is Level.COMMITTED:
            return {robot, self._config.robot} <= self._log_members.robots
        return policy.level is Level.FUSED and policy.gossip is Gossip.EXACT
