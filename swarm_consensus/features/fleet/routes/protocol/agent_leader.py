"""The leader's part: writes the progress of all robots in batches, and marks silent robots."""

from __future__ import annotations

import math

from swarm_consensus.features.fleet.routes.protocol.operations import (
    LoseRobot,
    ReportProgress,
    RouteOperation,
    RouteProgress,
)
from swarm_consensus.features.fleet.routes.protocol.view import RouteView

# The least time between two batches, which bounds the entries that progress adds to the log.
BATCH_S = 0.25
# A robot that sends no report for longer is marked as lost.
SILENCE_S = 5.0
# A LoseRobot that has not taken effect is proposed again after this time.
_LOSE_AGAIN_S = 1
# While a closure has an end, an empty batch follows when the next batch is this much overdue.
_EMPTY_BATCH_S = 1


class ProgressBatcher:
    """Collects reports during one leadership. Robots repeat them, so a batch may be lost."""

    def __init__(self) -> None:
        # The most advanced report of each robot since the last batch.
        self._reports: dict[str, RouteProgress] = {}
        # The time from which each robot's silence is counted.
        self._silent_since_s: dict[str, float] = {}
        # The earliest time of the next batch.
        self._due_s = -math.inf

    def receive(self, now_s: float, report: RouteProgress) -> None:
        """Take a robot's report, which is also its heartbeat."""
        self._silent_since_s[report.robot] = now_s
        # Reports can arrive out of order.
        old = self._reports.get(report.robot, report)
        self._reports[report.robot] = max(
            old, report, key=lambda each: (each.route, each.reached, each.onward)
        )

    def step(self, now_s: float, view: RouteView) -> list[RouteOperation]:
        """Return the operations to propose."""
        if now_s < self._due_s:
            return []
        reports = tuple(each for each in self._reports.values() if _changes_table(each, view))
        self._reports = {}
        operations: list[RouteOperation] = []
        if reports or self._needs_empty_batch(now_s, view):
            operations.append(ReportProgress(reports))
        operations += self._lose_silent_robots(now_s, view)
        if operations:
            self._due_s = now_s + BATCH_S
        return operations

    def _needs_empty_batch(self, now_s: float, view: RouteView) -> bool:
        # A closure expires by committed time, which advances only with entries.
        is_quiet = now_s >= self._due_s + _EMPTY_BATCH_S
        return is_quiet and any(each.until_ms for each in view.closures.values())

    def _lose_silent_robots(self, now_s: float, view: RouteView) -> list[LoseRobot]:
        self._silent_since_s = {
            robot: self._silent_since_s.get(robot, now_s) for robot in view.routes
        }
        operations = []
        for robot, row in view.routes.items():
            if not row.lost and now_s - self._silent_since_s[robot] > SILENCE_S:
                operations.append(LoseRobot(robot))
                self._silent_since_s[robot] = now_s - SILENCE_S + _LOSE_AGAIN_S
        return operations


def _changes_table(report: RouteProgress, view: RouteView) -> bool:
    row = view.routes.get(report.robot)
    if row is None or row.id != report.route:
        return False
    ends_pause = report.onward and row.paused
    return row.lost or report.reached > row.reached or ends_pause
