"""Checks `keep`: an instance is forgotten neither early nor never, and other subjects stay."""

from __future__ import annotations

from collections import Counter

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.simulation.cameras.plan import CONNECT_NS, FORGET_NS, CameraPlan, CameraScene
from swarm_consensus.simulation.checks.facts import InvariantBroken

# Peers may never get a robot's last beliefs, because repeats are sent only this often.
RENEWAL_NS = 600 * MILLISECOND


class RetentionChecker:
    """
    Checker of the lifetime of one subject's decision.

    :param totals: counters of the checks that were made.
    """

    def __init__(self, plan: CameraPlan, subject: str, totals: Counter[str]) -> None:
        self._plan = plan
        self._subject = subject
        self._totals = totals
        self._is_fused = plan.policy.level is Level.FUSED
        self._keep_ns = 0 if subject == plan.policy.name else plan.policy.keep_ns
        # By robot: its last revision, and the time of the last belief that must have renewed it.
        self._revisions = dict.fromkeys(plan.cameras, 0)
        self._renewed_ns = dict.fromkeys(plan.cameras, plan.scenes[0].begin_ns)
        # Robots for which `keep` has passed. They may learn of it much later, from their peers.
        self._may_forget: set[str] = set()
        # Robots that have booted, and may not have applied their log again yet.
        self._recovering: set[str] = set()

    def reset(self, robot: str) -> None:
        """Record a crash, which loses only a fused decision."""
        if self._is_fused:
            self._revisions[robot] = 0
        else:
            self._recovering.add(robot)

    def believed(self, now_ns: int, scene: CameraScene, robot: str) -> None:
        """Record a belief, if it is certain to reach the robots that decide."""
        group = scene.group_of(robot)
        if now_ns < scene.calm_ns + CONNECT_NS or not self._plan.can_decide(group):
            return
        for peer in group if self._is_fused else self._plan.cameras:
            if self._is_due(now_ns, peer):
                self._may_forget.add(peer)
            self._renewed_ns[peer] = now_ns

    def read(self, now_ns: int, scene: CameraScene, robot: str, answer: Decision | None) -> None:
        """
        Check the result of a read; None if the robot has no decision.

        :raises InvariantBroken: the decision was forgotten early, or is overdue.
        """
        is_current = now_ns >= scene.steady_ns and self._plan.can_decide(scene.group_of(robot))
        if robot in self._recovering and not is_current:
            return
        self._recovering.discard(robot)
        revision = 0 if answer is None else answer.revision
        if revision < self._revisions[robot]:
            if robot not in self._may_forget and not self._is_due(now_ns, robot):
                raise InvariantBroken('keep', f'{robot} has forgotten {self._subject} early')
            self._totals['instances forgotten'] += 1
        self._revisions[robot] = revision
        if not is_current:
            return
        self._may_forget.discard(robot)
        is_overdue = self._keep_ns and now_ns > scene.informed_ns + self._keep_ns + FORGET_NS
        if revision and is_overdue and not scene.outputs[self._subject]:
            raise InvariantBroken('keep', f'{robot} has not forgotten {self._subject}')

    def may_write(self, scene: CameraScene, robot: str) -> bool:
        """Return whether a robot's partition may write in a steady scene, in order to forget."""
        is_seen = any(peer in scene.outputs[self._subject] for peer in scene.group_of(robot))
        return bool(self._keep_ns) and not is_seen

    def _is_due(self, now_ns: int, robot: str) -> bool:
        return 0 < self._keep_ns <= now_ns - self._renewed_ns[robot] + RENEWAL_NS
