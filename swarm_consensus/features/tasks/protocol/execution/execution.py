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
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.tasks.protocol.itinerary import APPROACH, PICKUP
from swarm_consensus.features.tasks.protocol.operations import ReportKind

# Index of the navigation call; the work steps follow it.
DRIVE = 0
_NONE = -1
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
        self._refused = False
        self._begun_ns = now_ns
        self._call = _NONE
        self._under_way = False
        # Time at which the latest call started or ended.
        self._call_ns = now_ns
        self._end: tuple[CallEnd, str] | None = None
        # Start time of the work at the location; None if it has not started.
        self._work_ns: int | None = None
        # Pending result, reported once the call has ended and the robot is at rest.
        self._coming: ExecutionResult | None = None
        self._coming_ns = 0
        self._cancel_ns = 0
        self._moved = False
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
        return self._plan.step == PICKUP and (self._work_ns is None or self._refused)

    def follow(self) -> None:
        """Redirect the robot to the task's new location, unless the work has started."""
        self._moved, self._resends = self.driving, 0

    def stop(self, now_ns: int) -> None:
        """Request a stop; `result` is set once the robot has stopped."""
        self._come_to(ExecutionOutcome.HANDED_BACK, 'told to stop', now_ns)

    def ended(self, call: int, end: CallEnd, reason: str = '') -> None:
        """Record the result of a call; results of earlier calls are ignored."""
        if call == self._call and self._under_way and self._end is None:
            self._end = end, reason

    def step(self, now_ns: int, sight: ExecutionInput) -> list[Effect]:
        """Advance as far as possible and return the calls to start or cancel."""
        self.runaway = False
        if self.result is not None:
            return []
        if self._moved and self._coming is None:
            # A navigator drops its current goal when it receives a new one.
            self._moved, self._end = False, None
            return self._begin(now_ns, DRIVE)
        if self._under_way:
            if self._end is None:
                return self._wait(now_ns, sight)
            end, reason = self._end
            self._under_way, self._end, self._call_ns = False, None, now_ns
            self._judge(end, reason, now_ns)
        if self.result is None and self._coming is None:
            effects = self._go_on(now_ns, sight)
            if effects:
                return effects
        if self.result is None and self._coming is not None:
            self._roll_out(self._coming, now_ns, sight)
        return []

    def _roll_out(self, result: ExecutionResult, now_ns: int, sight: ExecutionInput) -> None:
        """Release the task once the robot has stopped moving for it; all calls have ended."""
        if self._call == _NONE or sight.resting:
            self.result = result
        elif now_ns - self._call_ns < ROLL_OUT_NS:
            return
        elif _moves(now_ns, sight) and not sight.taken_over:
            self.overdue = f'the robot still moves ({result.reason})'
            self.runaway = self.driving
        else:
            self.result = result

    def _name(self) -> str:
        return 'the navigator' if self._call == DRIVE else self._plan.works[self._call - 1]

    def _come_to(self, outcome: ExecutionOutcome, reason: str, now_ns: int) -> None:
        if self._coming is None:
            self._coming, self._coming_ns = ExecutionResult(outcome, reason), now_ns

    def _wait(self, now_ns: int, sight: ExecutionInput) -> list[Effect]:
        """Wait for the active call to end; cancel it on a timeout or stop request."""
        drives = self._call == DRIVE
        if self._coming is None:
            if drives and (stuck_s := self._stuck_s(now_ns, sight)):
                reason = f'the robot has not moved for {stuck_s:g} s on its way'
                self._come_to(ExecutionOutcome.FAILED, reason, now_ns)
            elif not drives and now_ns - self._call_ns > self._plan.work_ns:
                reason = f'{self._name()} takes longer than {self._plan.work_ns / SECOND:g} s'
                self._come_to(ExecutionOutcome.FAILED, reason, now_ns)
            else:
                return []
        late = now_ns - self._coming_ns > CONFIRM_NS
        if drives and sight.resting and (late or not sight.served):
            self._under_way = False
            self.result = self._coming
            return [CancelCall(self._call)]
        if late:
            state = 'the robot still moves' if _moves(now_ns, sight) else f'{self._name()} goes on'
            self.overdue = f'{state} after the request to cancel'
            self.runaway = drives and _moves(now_ns, sight)
        if now_ns < self._cancel_ns:
            return []
        self._cancel_ns = now_ns + CANCEL_AGAIN_NS
        return [CancelCall(self._call)]

    def _stuck_s(self, now_ns: int, sight: ExecutionInput) -> float:
        """Return the stuck timeout that was exceeded, or 0 if the robot is not stuck."""
        limit_ns = self._plan.stuck_ns
        if sight.recovered_ns > self._call_ns and now_ns - sight.recovered_ns <= limit_ns:
            limit_ns *= RECOVERY_FACTOR
        since_ns = max(sight.moved_ns, sight.waited_ns, self._call_ns)
        return limit_ns / SECOND if now_ns - since_ns > limit_ns else 0.0

    def _judge(self, end: CallEnd, reason: str, now_ns: int) -> None:
        """Derive the task outcome from the result of a call."""
        drove = self._call == DRIVE
        if end is CallEnd.SUCCEEDED:
            if not drove and self._call == len(self._plan.works) and not self._plan.stay_ns:
                # The task is done even if a stop was requested: the request came too late.
                self.result = ExecutionResult(ExecutionOutcome.DONE)
            return
        self._refused = self._call == DRIVE + 1 and end in (CallEnd.REJECTED, CallEnd.ROBOT_FAULT)
        text = f'{self._name()} {end.value}' + (f': {reason}' if reason else '')
        # An unreachable location counts against the task. A navigator that is not ready, or that an
        # operator took over, only concerns this robot.
        failed = not drove or end is CallEnd.ABORTED
        if end is CallEnd.ROBOT_FAULT:
            # A retry repeats the work steps that succeeded, so it must count as an attempt.
            failed = self._call > DRIVE + 1
        self._come_to(
            ExecutionOutcome.FAILED if failed else ExecutionOutcome.HANDED_BACK, text, now_ns
        )

    def _go_on(self, now_ns: int, sight: ExecutionInput) -> list[Effect]:
        """Start the next step; no call is active."""
        plan = self._plan
        if self._call == _NONE:
            if plan.step != PICKUP or sight.way_m is None or sight.way_m > plan.near_m:
                return self._begin(now_ns, DRIVE)
            self._call = DRIVE
        if self._work_ns is None:
            if sight.way_m is None:
                return []
            since_ns = now_ns - self._begun_ns
            if sight.way_m > plan.near_m or sight.walled:
                if self._resends < RESENDS_MAX:
                    self._resends += 1
                    return self._begin(now_ns, DRIVE)
                reason = f'the navigator has ended {sight.way_m:.1f} m from the place'
                reason += ', behind a wall' * sight.walled
                self._come_to(ExecutionOutcome.FAILED, reason, now_ns)
                return []
            if since_ns < plan.opens_ns or sight.way_m + sight.drift_m > plan.near_m:
                return []
            if 0 < plan.closes_ns < since_ns:
                self._come_to(ExecutionOutcome.FAILED, 'it was too late to begin the work', now_ns)
                return []
            self._work_ns = now_ns
        if self._call < len(plan.works):
            return self._begin(now_ns, self._call + 1)
        if now_ns - max(self._work_ns, self._call_ns) >= plan.stay_ns:
            self.result = ExecutionResult(ExecutionOutcome.DONE)
        return []

    def _begin(self, now_ns: int, call: int) -> list[Effect]:
        self._call = call
        self._under_way, self._call_ns = True, now_ns
        return [StartCall(self._call)]


def _moves(now_ns: int, sight: ExecutionInput) -> bool:
    return now_ns - max(sight.moved_ns, sight.turned_ns) < ROLL_OUT_NS
