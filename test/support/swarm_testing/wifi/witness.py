"""Records what the robots of a run report: answers, flow limits and health."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection
import math

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.core.loop.values.events import (
    FlowNotification,
    Output,
    RobotStatus,
    StatusReport,
)
from swarm_consensus.core.members.messages import MemberChanged
from swarm_consensus.features.stop.messages import StopNotification
from swarm_testing.wifi.workload import LABELS, TIMED

SCENE_NS = 2 * SECOND
STOP = 'stop'


def scene_label(now_ns: int) -> int:
    """Return the index of the true label of all scenes."""
    return now_ns // SCENE_NS % len(LABELS)


def scene_question(subject: str, now_ns: int) -> str:
    """Return the name under which the answers to a scene's current label are recorded."""
    return f'{subject}@{now_ns // SCENE_NS}'


class Witness:
    """
    The listener of a world. A *question* is a timed subject, a `scene_question` or `STOP`.

    :ivar counts_health: whether changes of health are counted; set it once the swarm has formed.
    :ivar rates_max_hz: by robot, its limit of beliefs for each camera; 0 for no limit.
    :ivar news: how often each kind of news about a member was reported.
    :ivar findings: by code, the robots that had the finding.
    """

    def __init__(self) -> None:
        self.counts_health = False
        self.statuses: dict[str, RobotStatus] = {}
        self.rates_max_hz: dict[str, float] = {}
        self.quorum_losses = 0
        self.not_alive = 0
        self.new_leaders = 0
        self.news: Counter[str] = Counter()
        self.findings: defaultdict[str, set[str]] = defaultdict(set)
        self._led_term = 0
        self._answered_ns: dict[tuple[str, str], int] = {}

    def __call__(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, FlowNotification):
            self.rates_max_hz[robot] = output.belief_rate_max_hz
        elif isinstance(output, StatusReport):
            self._on_status(robot, output.status)
        elif isinstance(output, DecisionMade) and output.decision.status.answered:
            subject = output.decision.subject
            if subject.startswith(TIMED):
                self._answered_ns.setdefault((subject, robot), now_ns)
            elif output.decision.choice == LABELS[scene_label(now_ns)]:
                self._answered_ns.setdefault((scene_question(subject, now_ns), robot), now_ns)
        elif isinstance(output, StopNotification) and output.stops:
            self._answered_ns.setdefault((STOP, robot), now_ns)
        elif isinstance(output, MemberChanged) and self.counts_health:
            self.news[output.news.name] += 1

    def waits_ms(self, question: str, asked_ns: int, robots: Collection[str] = ()) -> list[float]:
        """Return the time of each robot, or of all, until its first answer; infinite if none."""
        return [
            (self._answered_ns.get((question, robot), math.inf) - asked_ns) / MILLISECOND
            for robot in robots or self.statuses
        ]

    def _on_status(self, robot: str, status: RobotStatus) -> None:
        if status.leader == robot and status.term > self._led_term:
            self._led_term = status.term
            self.new_leaders += self.counts_health
        if self.counts_health:
            before = self.statuses[robot]
            self.quorum_losses += before.has_quorum and not status.has_quorum
            self.not_alive += not set(before.alive) <= set(status.alive)
            for finding in robot_findings(status):
                self.findings[finding.code].add(robot)
        self.statuses[robot] = status
