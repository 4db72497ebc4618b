"""
Every epoch of a subject has one outcome, which is the same on every robot and never changes.

A robot never forgets a settled outcome unless it loses its disk.
"""

from __future__ import annotations

from swarm_consensus.simulation.checks.facts import Facts, RobotFacts
from swarm_consensus.simulation.invariants.invariant import Invariant
from swarm_consensus.simulation.probe import Probe


class AgreedOutcomes(Invariant):
    """
    Invariant that compares the outcomes reached by the robots.

    :ivar epochs: number of epochs, over all subjects, that have ended on any robot.
    """

    name = 'agreed outcomes'

    def __init__(self, facts: Facts) -> None:
        super().__init__(facts)
        # By subject and epoch: the hash of the outcome, and the first robot to reach it.
        self._outcomes: dict[tuple[str, int], tuple[bytes, str]] = {}
        # Settled epoch of each robot, by subject. Results of the last step are kept separately,
        # since power may fail before they are persisted.
        self._settled: dict[str, dict[str, int]] = {}
        self._news: dict[str, dict[str, int]] = {}

    @property
    def epochs(self) -> int:
        """Return the number of epochs that have ended on any robot."""
        return len(self._outcomes)

    def newest(self, subject: str) -> int:
        """Return a subject's newest epoch that has ended on any robot, or 0."""
        return max((epoch for name, epoch in self._outcomes if name == subject), default=0)

    def booted(self, robot: RobotFacts) -> None:
        """Check that no settled epoch is lost in a reboot."""
        assert robot.probe is not None
        before = self._settled.setdefault(robot.name, {})
        self._news[robot.name] = {}
        now = {name: settled for name, settled, _ in robot.probe.settled()}
        if robot.probe.forgot_what_it_said or robot.rolled_back:
            before.clear()
        for name, epoch in before.items():
            if now.get(name, 0) < epoch:
                self.broken(
                    f'{robot.name} had settled epoch {epoch} of {name!r} before its reboot, and '
                    f'after it {now.get(name, 0)}'
                )
        before.update(now)

    def look(self, robot: str, probe: Probe) -> None:
        """Check the epochs that a robot settled in a step."""
        if probe.agreed_held:
            # The latest outcome is neither persisted nor reported yet.
            return
        known, news = self._settled[robot], self._news[robot]
        known.update(news)
        news.clear()
        for name, settled, recent in probe.settled():
            before = known.get(name, 0)
            if settled == before:
                continue
            if settled < before:
                self.broken(f'{robot} goes back from epoch {before} of {name!r} to {settled}')
            news[name] = settled
            for epoch, outcome in recent:
                first, by = self._outcomes.setdefault((name, epoch), (outcome, robot))
                if first != outcome:
                    self.broken(f'epoch {epoch} of {name!r} ended differently at {by} and {robot}')
