"""
Runs one task from GO to the report: drive to the location, wait for the start time, work.

The drive and each work step are calls to servers that may reject, abort, hang or crash. Reports are
based on observation: a task is done only if the robot was seen at the location and every step
succeeded. After a stop request, a robot counts as stopped once its calls have ended and it was seen
at rest. No timeout hands a task over while the robot is seen moving.
"""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind

# Index of the navigation call; the work steps follow it.
DRIVE = 0
FIRST_WORK = 1
# Interval between cancel requests for a call that keeps running.
CANCEL_AGAIN_NS = SECOND // 2
# A robot that is stationary this long after its goal was cancelled counts as stopped, regardless of
# what its navigator reports.
CONFIRM_NS = 2 * SECOND
# If poses are too infrequent, noisy or missing to show rest, a robot keeps the task this long after
# its call ended and it was last seen moving.
ROLL_OUT_NS = 2 * SECOND
# Recoveries extend the stuck timeout up to this factor, since a behaviour tree may retry forever.
RECOVERY_FACTOR = 10
# Nav2 may report success at its previous goal, so a goal is resent up to this many times.
RESENDS_MAX = 2


class ExecutionOutcome(Enum):
    """Outcome to report for a task."""

    DONE = 'done'
    FAILED = 'failed'
    HANDED_BACK = 'handed back'


@value
class ExecutionResult:
    """Result of a task on this robot; `untouched` says that none of its work has begun."""

    outcome: ExecutionOutcome
    reason: str = ''
    untouched: bool = False

    @property
    def kind(self) -> ReportKind:
        """The kind of report."""
        if self.outcome is ExecutionOutcome.DONE:
            return ReportKind.DONE
        if self.outcome is ExecutionOutcome.FAILED:
            return ReportKind.FAILED_UNTOUCHED if self.untouched else ReportKind.FAILED
        return ReportKind.STOPPED_UNTOUCHED if self.untouched else ReportKind.STOPPED


@value
class StartCall:
    """Request to start a call."""

    call: int


@value
class CancelCall:
    """Request to cancel a call."""

    call: int


Effect = StartCall | CancelCall


@value
class ExecutionPlan:
    """
    Work steps and limits of a task.

    :param works: display names of the work steps, in order.
    :param stay_ns: time to stay at the location after the work steps.
    :param opens_ns: earliest start of the work, relative to the start of execution; 0 for no limit.
    :param closes_ns: latest start of the work; 0 for no limit.
    :param near_m: distance within which the robot has reached the location.
    :param stuck_ns: time without movement after which the drive fails.
    :param work_ns: timeout of each work step.
    :param step: the step of a transport; an approach has no work, and a pickup drives only if the
        robot is not there.
    :param heading: direction to face at the location, in rad; None for any.
    :param task: the name of the task; '' for an errand.
    """

    works: tuple[str, ...] = ()
    stay_ns: int = 0
    opens_ns: int = 0
    closes_ns: int = 0
    near_m: float = 0.5
    stuck_ns: int = 30 * SECOND
    work_ns: int = 600 * SECOND
    step: str = ''
    heading: float | None = None
    task: str = ''


@value
class ExecutionInput:
    """
    Current observed state of the robot.

    :param way_m: distance to the task location; None if the robot's position is unknown.
    :param resting: whether the robot was seen standing still.
    :param moved_ns: when the robot was last seen moving.
    :param served: whether the server of the active call is available.
    :param turned_ns: when the robot was last seen turning.
    :param recovered_ns: when the navigator last started a recovery.
    :param taken_over: whether the navigator is executing another client's goal.
    :param drift_m: how far the task's object may be from the location by now.
    :param walled: whether a wall is between the robot and the location, although it is near.
    :param waited_ns: when the robot last waited for its right of way.
    """

    way_m: float | None
    resting: bool
    moved_ns: int
    served: bool = True
    turned_ns: int = 0
    recovered_ns: int = 0
    taken_over: bool = False
    drift_m: float = 0.0
    walled: bool = False
    waited_ns: int = 0


@value
class _CallResult:
    """How a call has ended, and the explanation of its server."""

    end: CallEnd
    reason: str


@value
class _PendingResult:
    """A result that waits for the robot to stop, and when the robot was asked to."""

    result: ExecutionResult
    since_ns: int


class TaskExecution:
    """
    Carries out one task.

    :ivar result: the result; None until the task has ended.
    :ivar overdue: why the task is kept although the robot should have stopped by now, or ''.
    :ivar runaway: whether the robot is overdue because it still drives.
    """

    def __init__(self, plan: ExecutionPlan, now_ns: int) -> None:
        self.result: ExecutionResult | None = None
        self.overdue = ''
        self.runaway = False
        self._plan = replace(plan, works=(), stay_ns=0) if plan.step == APPROACH else plan
        self._begun_ns = now_ns
        # The latest call; None before the first. Calls run one at a time, in the order of indices.
        self._call: int | None = None
        self._under_way = False
        # Time at which the latest call started or ended.
        self._call_ns = now_ns
        # The result of the call under way, from its arrival until the next step.
        self._call_result: _CallResult | None = None
        # Start time of the work at the location; None if it has not started.
        self._work_ns: int | None = None
        # Whether the server of the first work step has refused it, and so has done nothing.
        self._work_refused = False
        # The first reason to give up. It becomes `result` once the robot is at rest.
        self._pending: _PendingResult | None = None
        self._next_cancel_ns = 0
        # Whether the location has changed since the navigator received its goal.
        self._goal_outdated = False
        self._resends = 0

    @property
    def driving(self) -> bool:
        """Whether the robot has been sent to the location, and the work has not started."""
        return self._call == DRIVE and self._work_ns is None

    @property
    def under_way(self) -> int | None:
        """The call that is in progress."""
        return self._call if self._under_way else None

    @property
    def untouched(self) -> bool:
        """Whether this is a pickup whose work has certainly not begun."""
        return self._plan.step == PICKUP and (self._work_ns is None or self._work_refused)

    def follow(self) -> None:
        """Redirect the robot to the task's new location, unless the work has started."""
        self._goal_outdated = self.driving
        self._resends = 0

    def stop(self, now_ns: int) -> None:
        """Request a stop; `result` is set once the robot has stopped."""
        self._give_up(ExecutionOutcome.HANDED_BACK, 'told to stop', now_ns)

    def ended(self, call: int, end: CallEnd, reason: str = '') -> None:
        """Record the result of a call; results of earlier calls are ignored."""
        if call == self.under_way and self._call_result is None:
            self._call_result = _CallResult(end, reason)

    def step(self, now_ns: int, observed: ExecutionInput) -> list[Effect]:
        """Advance as far as possible and return the calls to start or cancel."""
        self.runaway = False
        if self.result is not None:
            return []
        if self._goal_outdated and self._pending is None:
            # A navigator drops its current goal when it receives a new one.
            self._goal_outdated = False
            self._call_result = None
            return self._start_call(now_ns, DRIVE)
        if (call := self.under_way) is not None:
            if self._call_result is None:
                return self._supervise_call(now_ns, call, observed)
            self._finish_call(now_ns, call, self._call_result)
        if self.result is None and self._pending is None:
            if effects := self._advance(now_ns, observed):
                return effects
        if self.result is None and self._pending is not None:
            self._await_rest(now_ns, self._pending.result, observed)
        return []

    def _give_up(self, outcome: ExecutionOutcome, reason: str, now_ns: int) -> None:
        if self._pending is None:
            self._pending = _PendingResult(ExecutionResult(outcome, reason), now_ns)

    # -- while a call is under way -----------------------------------------------------------------

    def _start_call(self, now_ns: int, call: int) -> list[Effect]:
        self._call = call
        self._under_way = True
        self._call_ns = now_ns
        return [StartCall(call)]

    def _name_of(self, call: int) -> str:
        return 'the navigator' if call == DRIVE else self._plan.works[call - FIRST_WORK]

    def _supervise_call(self, now_ns: int, call: int, observed: ExecutionInput) -> list[Effect]:
        """Wait for the active call to end; cancel it on a timeout or stop request."""
        if self._pending is None and (reason := self._timeout_reason(now_ns, call, observed)):
            self._give_up(ExecutionOutcome.FAILED, reason, now_ns)
        if self._pending is None:
            return []
        late = now_ns - self._pending.since_ns > CONFIRM_NS
        if call == DRIVE and observed.resting and (late or not observed.served):
            self._under_way = False
            self.result = self._pending.result
            return [CancelCall(call)]
        if late:
            moves = _moves(now_ns, observed)
            state = 'the robot still moves' if moves else f'{self._name_of(call)} goes on'
            self.overdue = f'{state} after the request to cancel'
            self.runaway = call == DRIVE and moves
        if now_ns < self._next_cancel_ns:
            return []
        self._next_cancel_ns = now_ns + CANCEL_AGAIN_NS
        return [CancelCall(call)]

    def _timeout_reason(self, now_ns: int, call: int, observed: ExecutionInput) -> str:
        """Return which timeout the active call has exceeded, or ''."""
        plan = self._plan
        if call != DRIVE:
            if now_ns - self._call_ns > plan.work_ns:
                return f'{self._name_of(call)} takes longer than {plan.work_ns / SECOND:g} s'
            return ''
        limit_ns = plan.stuck_ns
        if observed.recovered_ns > self._call_ns and now_ns - observed.recovered_ns <= limit_ns:
            limit_ns *= RECOVERY_FACTOR
        progress_ns = max(observed.moved_ns, observed.waited_ns, self._call_ns)
        if now_ns - progress_ns > limit_ns:
            return f'the robot has not moved for {limit_ns / SECOND:g} s on its way'
        return ''

    def _finish_call(self, now_ns: int, call: int, call_result: _CallResult) -> None:
        """Derive the task outcome from the result of a call."""
        self._under_way = False
        self._call_result = None
        self._call_ns = now_ns
        end = call_result.end
        if end is CallEnd.SUCCEEDED:
            is_last_work = call != DRIVE and call == len(self._plan.works)
            if is_last_work and not self._plan.stay_ns:
                # The task is done even if a stop was requested: the request came too late.
                self.result = ExecutionResult(ExecutionOutcome.DONE)
            return
        self._work_refused = call == FIRST_WORK and end in (CallEnd.REJECTED, CallEnd.ROBOT_FAULT)
        reason = f'{self._name_of(call)} {end.value}'
        if call_result.reason:
            reason += f': {call_result.reason}'
        self._give_up(_outcome_of_failed_call(call, end), reason, now_ns)

    # -- between calls -----------------------------------------------------------------------------

    def _advance(self, now_ns: int, observed: ExecutionInput) -> list[Effect]:
        """Start the next call, or end the task if none is left."""
        plan = self._plan
        if self._call is None:
            if plan.step != PICKUP or observed.way_m is None or observed.way_m > plan.near_m:
                return self._start_call(now_ns, DRIVE)
            # The approach has brought the robot here, so the drive counts as finished.
            self._call = DRIVE
        if self._work_ns is None:
            if observed.way_m is None:
                return []
            if observed.way_m > plan.near_m or observed.walled:
                return self._drive_again(now_ns, observed.way_m, walled=observed.walled)
            elapsed_ns = now_ns - self._begun_ns
            if elapsed_ns < plan.opens_ns or observed.way_m + observed.drift_m > plan.near_m:
                return []
            if plan.closes_ns > 0 and elapsed_ns > plan.closes_ns:
                self._give_up(ExecutionOutcome.FAILED, 'it was too late to begin the work', now_ns)
                return []
            self._work_ns = now_ns
        if self._call < len(plan.works):
            return self._start_call(now_ns, self._call + 1)
        if now_ns - max(self._work_ns, self._call_ns) >= plan.stay_ns:
            self.result = ExecutionResult(ExecutionOutcome.DONE)
        return []

    def _drive_again(self, now_ns: int, way_m: float, *, walled: bool) -> list[Effect]:
        """Handle a drive that has succeeded although the robot is not at the location."""
        if self._resends < RESENDS_MAX:
            self._resends += 1
            return self._start_call(now_ns, DRIVE)
        reason = f'the navigator has ended {way_m:.1f} m from the place'
        if walled:
            reason += ', behind a wall'
        self._give_up(ExecutionOutcome.FAILED, reason, now_ns)
        return []

    def _await_rest(self, now_ns: int, result: ExecutionResult, observed: ExecutionInput) -> None:
        """Release the task once the robot has stopped moving for it; all calls have ended."""
        if self._call is None or observed.resting:
            self.result = result
        elif now_ns - self._call_ns < ROLL_OUT_NS:
            return
        elif _moves(now_ns, observed) and not observed.taken_over:
            self.overdue = f'the robot still moves ({result.reason})'
            self.runaway = self.driving
        else:
            self.result = result


def _outcome_of_failed_call(call: int, end: CallEnd) -> ExecutionOutcome:
    """Return FAILED if the end of a call counts as an attempt at the task."""
    if end is CallEnd.ROBOT_FAULT:
        # A retry repeats the work steps that succeeded, so it must count as an attempt.
        counts = call > FIRST_WORK
    elif call == DRIVE:
        # An unreachable location counts against the task. A navigator that is not ready, or that an
        # operator took over, only concerns this robot.
        counts = end is CallEnd.ABORTED
    else:
        counts = True
    return ExecutionOutcome.FAILED if counts else ExecutionOutcome.HANDED_BACK


def _moves(now_ns: int, observed: ExecutionInput) -> bool:
    return now_ns - max(observed.moved_ns, observed.turned_ns) < ROLL_OUT_NS
