"""Keeps this robot's row in the worker roster up to date, and proposes only on a change."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.messages import WorkerConditionUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import position
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.directive import (
    OUT_OF_SERVICE_CODE,
    PARK_ALL_CODE,
    SENT_TO_CHARGE_CODE,
)
from swarm_consensus.features.fleet.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.fleet.tasks.protocol.roster_values import (
    STOP_CODE,
    Availability,
    DescribeWorker,
    RosterOperation,
)
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import ROSTER
from swarm_consensus.features.fleet.tasks.runtime.load_memory import LoadMemory
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Reason code of a robot that shuts down.
SHUTDOWN_CODE = 'shutdown'
# Delay before retrying a description that was not committed.
RETRY_NS = SECOND // 4
# Minimum time between two proposals that only refresh a number or a text.
REFRESH_NS = 5 * SECOND
# The row is refreshed when the battery level has changed by this fraction of a full charge.
BATTERY_STEP = 0.05
# The row is refreshed when the robot has moved by more than this.
MOVED_M = 1.0
# The row is refreshed when the range, speed or rate has changed by more than this fraction.
RANGE_STEP = 0.05


@value
class AbsenceReason:
    """Why a worker takes no tasks, as a code and a text; both are empty if that is unknown."""

    code: str = ''
    text: str = ''


# A worker in these states must keep reporting, or its row changes to SILENT.
_ALIVE = (Availability.ON_DUTY, Availability.PAUSED)
_NO_REASON = AbsenceReason()
_NO_CONDITION = WorkerConditionUpdate()


class WorkerDescriptions:
    """The state of this robot's worker, and the proposals that report it to the swarm."""

    def __init__(self, core: Core, memory: LoadMemory) -> None:
        self._memory = memory
        self._robot = core.config.robot
        self._state = with_tasks(core.state)
        self._proposals = core.proposals
        self._interlock = core.interlock
        self._searches = core.shared(RobotSearches)
        self._silence_ns = core.config.of(TaskSettings).silence_ns
        # The availability that the worker last reported; None if it has not reported in this boot.
        self._availability: Availability | None = None
        # The worker when it was last on duty in this boot.
        self._worker: Worker | None = None
        # Time of the worker's last message; after a boot, that of the first step.
        self._updated_ns: int | None = None
        # The worker's last condition. It expires `_silence_ns` after `_condition_ns`.
        self._condition = _NO_CONDITION
        self._condition_ns = 0
        self._departing = False
        # Whether a description is in flight.
        self._proposing = False
        # Time of the last proposal. The initial value lets the first one go without a delay.
        self._proposed_ns = -REFRESH_NS
        # Whether the roster's row was out of date at the last step.
        self._pending = False

    def note_worker(
        self, worker: Worker | None, now_ns: int, *, paused: bool, departing: bool
    ) -> None:
        """Record a message of the worker, or the shutdown of this robot."""
        if worker is not None:
            self._availability = Availability.ON_DUTY
            self._worker = worker
        elif paused and not departing:
            self._availability = Availability.PAUSED
        else:
            self._availability = Availability.OFF_DUTY
        self._updated_ns = now_ns
        self._departing = departing
        if now_ns - self._condition_ns > self._silence_ns:
            self._condition = _NO_CONDITION

    def note_condition(self, condition: WorkerConditionUpdate, now_ns: int) -> None:
        """Record the worker's battery level and reason."""
        self._condition = condition
        self._condition_ns = now_ns

    @property
    def condition(self) -> WorkerConditionUpdate:
        """The worker's last condition."""
        return self._condition

    @property
    def given_reason(self) -> str:
        """Return the worker's own reason for taking no tasks; empty if it gave none."""
        return self._condition.reason

    @property
    def reason(self) -> AbsenceReason:
        """Return why the worker takes no tasks."""
        if self._departing:
            return AbsenceReason(SHUTDOWN_CODE, 'the robot shuts down')
        if self._memory.unknown_load:
            return AbsenceReason('load_unknown', 'it may carry a load that the log does not know')
        if self._availability is Availability.ON_DUTY:
            if mission := self._searches.holder:
                return AbsenceReason(MISSION_CODE, f"mission '{mission}' has the robot")
            return self._order_reason() or _NO_REASON
        if self._availability is Availability.PAUSED and self._interlock.stopped:
            return AbsenceReason(STOP_CODE, self._condition.reason or 'the robot is stopped')
        return self._order_reason() or AbsenceReason(self._condition.code, self._condition.reason)

    def _order_reason(self) -> AbsenceReason | None:
        controls = self._state.controls
        if controls.parked:
            return AbsenceReason(PARK_ALL_CODE, self._interlock.parked)
        if controls.is_out_of_service(self._robot):
            return AbsenceReason(OUT_OF_SERVICE_CODE, 'it is out of service')
        if self._robot in controls.orders:
            return AbsenceReason(SENT_TO_CHARGE_CODE, 'an operator has sent it to charge')
        return None

    @property
    def watching(self) -> bool:
        """Whether `step` must run periodically, to retry or to detect a silent worker."""
        row = self._state.roster.rows.get(self._robot)
        active = row is not None and row.description.availability in _ALIVE
        return self._pending or active

    def step(self, on_duty: bool, now_ns: int) -> None:
        """Propose the description if it has changed; `on_duty` says whether the duty is valid."""
        if self._updated_ns is None:
            self._updated_ns = now_ns
        row = self._state.roster.rows.get(self._robot)
        stored = None if row is None else row.description
        current = self._current(stored, now_ns - self._updated_ns > self._silence_ns)
        self._pending = False
        if current is None:
            return
        if stored is None or _differ_in_essentials(stored, current):
            wait_ns = RETRY_NS
        elif self._outdated(stored, current):
            wait_ns = REFRESH_NS
        else:
            return
        self._pending = True
        if current.availability is Availability.ON_DUTY and not on_duty:
            return
        # A shutdown cannot wait: the robot exits as soon as its duty has ended.
        urgent = self._departing and self._proposed_ns < self._updated_ns
        if urgent or (not self._proposing and now_ns - self._proposed_ns >= wait_ns):
            self._proposing = True
            self._proposed_ns = now_ns
            self._proposals.propose(ROSTER, current, self._ended)

    def propose(self, operation: RosterOperation) -> None:
        """Propose an operation once."""
        self._proposals.propose(ROSTER, operation, lambda outcome: None)

    def _ended(self, outcome: Outcome | None) -> None:
        self._proposing = False

    def _current(self, stored: DescribeWorker | None, silent: bool) -> DescribeWorker | None:
        """Return the description that the roster should have; None if it should have no row."""
        worker = self._worker
        availability = self._availability
        if stored is not None:
            # The roster supplies what the worker has not reported in this boot.
            worker = worker or stored.worker
            availability = availability or stored.availability
        if availability is None or (self._departing and stored is None and worker is None):
            return None
        if silent and availability is not Availability.OFF_DUTY:
            return DescribeWorker(self._robot, Availability.SILENT, worker)
        if self._availability is None:
            return stored
        reason = self.reason
        return DescribeWorker(
            robot=self._robot,
            availability=availability,
            worker=worker,
            battery=self._condition.battery,
            code=reason.code,
            reason=reason.text,
        )

    def _outdated(self, stored: DescribeWorker, current: DescribeWorker) -> bool:
        """Return whether a text or a number has changed enough to refresh the row."""
        if stored.reason != current.reason or abs(stored.battery - current.battery) >= BATTERY_STEP:
            return True
        book = self._state.tasks
        # The position only serves to explain tasks, so an idle swarm does not refresh it.
        if stored.worker is None or current.worker is None or not book.live:
            return False
        # A busy robot refreshes its position only while it has a load, which may have to be found.
        if book.tasks_of(self._robot) and self._robot not in book.loads:
            return False
        return _differ_in_numbers(stored.worker, current.worker)


def _differ_in_essentials(stored: DescribeWorker, current: DescribeWorker) -> bool:
    """Return whether the availability, its reason code or the robot's skills have changed."""
    if stored.availability != current.availability or stored.code != current.code:
        return True
    before = stored.worker
    now = current.worker
    if before is None or now is None:
        return before is not now
    return before.capabilities != now.capabilities or before.payload_kg != now.payload_kg


def _differ_in_numbers(before: Worker, now: Worker) -> bool:
    return not (
        math.dist(position(before), position(now)) <= MOVED_M
        and math.isclose(before.range_m, now.range_m, rel_tol=RANGE_STEP)
        and math.isclose(before.speed_mps, now.speed_mps, rel_tol=RANGE_STEP)
        and math.isclose(before.rate, now.rate, rel_tol=RANGE_STEP)
    )
