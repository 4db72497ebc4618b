"""Keeps this robot's row in the worker roster up to date, and proposes only on a change."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.state.replicated import Outcome
from swarm_consensus.features.tasks.messages import WorkerConditionUpdate
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.tasks.protocol.roster import ROSTER_FORMAT
from swarm_consensus.features.tasks.protocol.roster_values import (
    STOP_CODE,
    Availability,
    DescribeWorker,
    RosterOperation,
)
from swarm_consensus.features.tasks.runtime.commands import ROSTER
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.tasks.settings import TaskSettings

RETRY_NS = SECOND // 4
# Minimum time between two proposals that only refresh a number or a text.
REFRESH_NS = 5 * SECOND
BATTERY_STEP = 0.05
MOVED_M = 1.0
RANGE_STEP = 0.05

_NO_CONDITION = WorkerConditionUpdate()


class WorkerDescriptions:
    """The state of this robot's worker, and the proposals that tell the swarm about it."""

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._state = core.state
        self._proposals = core.proposals
        self._interlock = core.interlock
        self._searches = core.shared(RobotSearches)
        self._silence_ns = core.config.of(TaskSettings).silence_ns
        self._availability: Availability | None = None
        self._worker: Worker | None = None
        # Time of the worker's last message; after a boot, that of the first step.
        self._heard_ns: int | None = None
        self._condition, self._condition_ns = _NO_CONDITION, 0
        self._departing = False
        self._proposing, self._proposed_ns = False, -REFRESH_NS
        self.pending = False

    def heard(self, worker: Worker | None, paused: bool, departing: bool, now_ns: int) -> None:
        """Record a message of the worker, or the shutdown of this robot."""
        absent = Availability.PAUSED if paused else Availability.OFF_DUTY
        self._availability = absent if worker is None else Availability.ON_DUTY
        self._worker, self._heard_ns, self._departing = worker or self._worker, now_ns, departing
        if now_ns - self._condition_ns > self._silence_ns:
            self._condition = _NO_CONDITION

    def heard_condition(self, condition: WorkerConditionUpdate, now_ns: int) -> None:
        """Record the worker's battery level and reason."""
        self._condition, self._condition_ns = condition, now_ns

    @property
    def given_reason(self) -> str:
        """Return the worker's own reason for taking no tasks; empty if it gave none."""
        return self._condition.reason

    @property
    def reason(self) -> tuple[str, str]:
        """Return the code and text of why the worker takes no tasks; empty if unknown."""
        if self._departing:
            return 'shutdown', 'the robot shuts down'
        if self._availability is Availability.ON_DUTY:
            mission = self._searches.holder
            return (MISSION_CODE, f"mission '{mission}' has the robot") if mission else ('', '')
        if self._availability is Availability.PAUSED and self._interlock.stopped:
            return STOP_CODE, self._condition.reason or 'the robot is stopped'
        return self._condition.code, self._condition.reason

    @property
    def watching(self) -> bool:
        """Whether `step` must run periodically, to retry or to detect a silent worker."""
        row = self._state.roster.rows.get(self._robot)
        active = row is not None and row.description.availability <= Availability.PAUSED
        return self.pending or active

    def step(self, on_duty: bool, now_ns: int) -> None:
        """Propose the description if it has changed; `on_duty` says whether the duty is valid."""
        if self._heard_ns is None:
            self._heard_ns = now_ns
        row = self._state.roster.rows.get(self._robot)
        stored = None if row is None else row.description
        current = self._current(stored, now_ns - self._heard_ns > self._silence_ns)
        self.pending = False
        if current is None or self._state.format < ROSTER_FORMAT:
            return
        if stored is None or _essentials(stored) != _essentials(current):
            wait_ns = RETRY_NS
        elif self._outdated(stored, current):
            wait_ns = REFRESH_NS
        else:
            return
        self.pending = True
        if current.availability is Availability.ON_DUTY and not on_duty:
            return
        # A shutdown cannot wait: the robot exits as soon as its duty has ended.
        urgent = self._departing and self._proposed_ns < self._heard_ns
        if urgent or (not self._proposing and now_ns - self._proposed_ns >= wait_ns):
            self._proposing, self._proposed_ns = True, now_ns
            self._proposals.propose(ROSTER, current, self._ended)

    def propose(self, operation: RosterOperation) -> None:
        """Propose an operation once, if the swarm has a roster."""
        if self._state.format >= ROSTER_FORMAT:
            self._proposals.propose(ROSTER, operation, lambda outcome: None)

    def _ended(self, outcome: Outcome | None) -> None:
        self._proposing = False

    def _current(self, stored: DescribeWorker | None, silent: bool) -> DescribeWorker | None:
        worker = self._worker or (None if stored is None else stored.worker)
        availability = self._availability or (None if stored is None else stored.availability)
        if availability is None or (self._departing and stored is None and worker is None):
            return None
        if silent and availability is not Availability.OFF_DUTY:
            return DescribeWorker(self._robot, Availability.SILENT, worker)
        if self._availability is None:
            return stored
        battery = self._condition.battery
        return DescribeWorker(self._robot, availability, worker, battery, *self.reason)

    def _outdated(self, stored: DescribeWorker, current: DescribeWorker) -> bool:
        if stored.reason != current.reason or abs(stored.battery - current.battery) >= BATTERY_STEP:
            return True
        before, now, book = stored.worker, current.worker, self._state.tasks
        # The position only serves to explain tasks, so an idle swarm does not refresh it.
        if before is None or now is None or not book.live:
            return False
        # That of a carrier is the last known place of its load.
        if book.tasks_of(self._robot) and self._robot not in book.loads:
            return False
        moved_m = math.dist((before.x_m, before.y_m, before.z_m), (now.x_m, now.y_m, now.z_m))
        return moved_m > MOVED_M or not all(
            math.isclose(getattr(before, name), getattr(now, name), rel_tol=RANGE_STEP)
            for name in ('range_m', 'speed_mps', 'rate')
        )


def _essentials(told: DescribeWorker) -> object:
    skills = told.worker and (told.worker.capabilities, told.worker.payload_kg)
    return told.availability, told.code, skills
