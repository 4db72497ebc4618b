"""The leader's part: writes the progress of all robots in batches, and marks silent robots."""

from __future__ import annotations

from swarm_consensus.features.routes.protocol.operations import (
    LoseRobot,
    ReportProgress,
    RouteOperation,
    RouteProgress,
)
from swarm_consensus.features.routes.protocol.view import RouteView

BATCH_S = 0.25
SILENCE_S = 5.0


class ProgressBatcher:
    """Collects reports during one leadership. Robots repeat them, so a batch may be lost."""

    def __init__(self) -> None:
        self._reports: dict[str, RouteProgress] = {}
        self._heard: dict[str, float] = {}
        self._due = float('-inf')

    def receive(self, now: float, report: RouteProgress) -> None:
        """Take a robot's report, which is also its heartbeat."""
        self._heard[report.robot] = now
        old = self._reports.get(report.robot, report)
        self._reports[report.robot] = max(
            old, report, key=lambda each: (each.route, each.reached, each.onward)
        )

    def step(self, now: float, view: RouteView) -> list[RouteOperation]:
        """Return the operations to propose."""
        if now < self._due:
            return []
        news = tuple(
            report
            for robot, report in self._reports.items()
            if (row := view.routes.get(robot))
            and row.id == report.route
            and (row.lost or report.reached > row.reached or (report.onward and row.paused))
        )
        self._reports = {}
        self._heard = {robot: self._heard.get(robot, now) for robot in view.routes}
        # A closure expires by committed time, which advances only with entries.
        tick = now >= self._due + 1 and any(each.until_ms for each in view.closures.values())
        operations: list[RouteOperation] = [ReportProgress(news)] if news or tick else []
        for robot, row in view.routes.items():
            if not row.lost and now - self._heard[robot] > SILENCE_S:
                operations.append(LoseRobot(robot))
                # Retry after a second if the entry is lost.
                self._heard[robot] = now - SILENCE_S + 1
        if operations:
            self._due = now + BATCH_S
        return operations
