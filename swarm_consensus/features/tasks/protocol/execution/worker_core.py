"""The logic of nav_worker: when its robot takes tasks, how it executes one, and what it reports."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import replace
import functools
import math
from typing import TYPE_CHECKING, Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point3
from swarm_consensus.features.driving.protocol.calls import EndCallback
from swarm_consensus.features.driving.protocol.motion import MotionHistory, RobotLocation
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.tasks.protocol.execution import shift_figures as shift
from swarm_consensus.features.tasks.protocol.execution.arrival import standing_place
from swarm_consensus.features.tasks.protocol.execution.charging import Charging, Errand
from swarm_consensus.features.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.tasks.protocol.execution.execution import (
    DRIVE,
    ROLL_OUT_NS,
    ExecutionInput,
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
    StartCall,
    TaskExecution,
)
from swarm_consensus.features.tasks.protocol.itinerary import APPROACH, PICKUP

if TYPE_CHECKING:
    from swarm_consensus.features.site.graph.roadmap import Roadmap

TAKEN_OVER = 'another client has sent the robot a navigation goal'
RUNAWAY = 'the robot moved on after its navigation goal was cancelled or lost'
# Age of a moving object's place on arrival, and the longest interval between two of its places.
PLACE_LAG_NS, PLACE_PERIOD_NS = SECOND // 2, 5 * SECOND // 2
# Time with goals but without movement until a robot is reported, and how long the report is kept.
STALL_NS, STALL_KEPT_NS = 30 * SECOND, 120 * SECOND
# The expected stay on a charger, by which other robots plan their routes.
CHARGE_S = 600.0
# A robot with a goal waits if it has neither moved nor turned for this long.
STANDS_NS = 2 * SECOND


class RobotDriver(Protocol):
    """A way to drive the robot; `Nav2Driver` describes the attributes."""

    recovered_ns: int
    waited_ns: int
    taken_over: bool
    available: bool

    def refusal(self, now_ns: int, busy: bool) -> TaskRefusal | None:
        """Return why it cannot drive; `busy` says whether a drive is expected to be active."""

    def occupy(self, busy: bool, work_s: float) -> None:
        """Say whether a task or a stop keeps the robot from parking, and how long the work is."""

    def drive(self, now_ns: int, place: Point3, yaw: float, told: EndCallback) -> None:
        """Drive to a place. This replaces the previous drive, whose `told` is not called."""

    def cancel(self) -> None:
        """Request the end of the drive; safe to call repeatedly."""


# Starts the work with an index in the plan, and returns the function that cancels it.
StartWork = Callable[[int, EndCallback], Callable[[], object]]


class _Run:
    """A task in progress."""

    def __init__(self, now_ns: int, place: Point3, plan: ExecutionPlan, work: StartWork) -> None:
        self.execution = TaskExecution(plan, now_ns)
        self.near_m = plan.near_m
        self.heading, self.step, self.stay_ns = plan.heading, plan.step, plan.stay_ns
        self.work = work
        self.cancels: dict[int, Callable[[], object]] = {}
        self.place = self.goal = place
        self.place_ns = now_ns
        self.place_speed = 0.0
        self.stopped = False

    def drift_m(self, now_ns: int) -> float:
        age_ns = now_ns - self.place_ns
        return self.place_speed * (age_ns + PLACE_LAG_NS) / SECOND * (age_ns < PLACE_PERIOD_NS)


class WorkerCore:
    """
    One robot's worker. Call `locate` and `step` periodically, also without a task.

    :param roadmap: the site, if there is one. The robot then stands next to a place that is in an
        obstacle, and has not arrived while a wall is in between.
    :param charging: decides about charging, if the site has chargers.
    :ivar located: the robot's pose, or the reason why it is unknown.
    :ivar gate_hold: why the gate must block the robot's velocities, or ''.
    :ivar outcomes: the tasks that were done or failed, until the shift log takes them.
    """

    def __init__(
        self,
        now_ns: int,
        duty: Duty,
        driver: RobotDriver,
        roadmap: Roadmap | None = None,
        charging: Charging | None = None,
    ) -> None:
        self._roadmap, self.charging = roadmap, charging
        self._errand: tuple[Errand, _Run] | None = None
        self._suspended = self._waits = False
        self.outcomes: deque[ExecutionOutcome] = deque(maxlen=100)
        self.duty = duty
        self.located: RobotLocation | str = 'it is starting'
        self.gate_hold = ''
        self._driver = driver
        self._motion = MotionHistory(now_ns)
        self._run: _Run | None = None
        self._held = ''
        self._available = False
        self._stepped_ns = self._runaway_ns = now_ns
        # Time with a goal since the robot last moved, and when that was last counted.
        self._stalled_ns = self._stalled_at_ns = 0

    def locate(self, now_ns: int, located: RobotLocation | str) -> None:
        """Record the robot's pose, or the reason why it is unknown."""
        self.located = located
        if not isinstance(located, str) and located.stamp_ns is not None:
            self._motion.see(now_ns, located.stamp_ns, *located.smooth)

    def hold(self, now_ns: int, reason: str | None) -> None:
        """Record why a stop or the gate holds the robot; None if it may move."""
        self._held = '' if reason is None else f'it must not move: {reason}'
        if self._held and self._run is not None:
            # Stop now, without waiting for the swarm to learn that the robot takes no tasks.
            self._run.execution.stop(now_ns)

    def refusal(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot takes no tasks."""
        if self.charging and self._run and self._run.step == PICKUP:
            # A pickup that is interrupted needs a person, so the battery waits for its end.
            return self._hindrance(now_ns)
        charging = self.charging.refusal() if self.charging else None
        return self._hindrance(now_ns) or charging or self.duty.refusal(now_ns)

    def _hindrance(self, now_ns: int) -> TaskRefusal | None:
        if self.gate_hold:
            return TaskRefusal('nav2_runaway', f'it must not move: {self.gate_hold}')
        if self._held:
            return TaskRefusal('stop', self._held)
        if isinstance(self.located, str):
            return TaskRefusal('not_localized', self.located)
        return self._driver.refusal(now_ns, self.busy)

    def range_m(self, unlimited_m: float) -> float:
        """Return how far the robot may drive for tasks, or `unlimited_m` if that is unknown."""
        return (self.charging or self.duty).range_m(unlimited_m)

    def suspend(self, now_ns: int, suspended: bool) -> None:
        """Forbid or allow drives and calls for charging; one in progress is stopped."""
        self._suspended = suspended
        if suspended and self._errand:
            self._errand[1].stopped = True
            self._errand[1].execution.stop(now_ns)

    @property
    def busy(self) -> bool:
        """Whether a task, or a drive or call for charging, is in progress."""
        return bool(self._run or self._errand)

    @property
    def off_duty(self) -> bool:
        """Whether a refusal is more than a pause: the battery is low, and the robot has stopped."""
        charges = self.charging is not None and self.charging.off_duty
        return self._run is None and (charges or self.duty.needs_charge)

    @property
    def overdue(self) -> str:
        """Why the task is kept although the robot should have stopped by now, or ''."""
        return '' if self._run is None else self._run.execution.overdue

    def activity(self, lent: bool = False) -> str:
        """Return what the robot did in the last step; `lent` says that a mission has it."""
        charging, now_ns = self.charging, self._stepped_ns
        code = charging.status[0] if charging and charging.status else ''
        if code == 'charging':
            return shift.CHARGING
        if self._suspended or self._hindrance(now_ns) or code == 'no_charger':
            return shift.UNAVAILABLE
        if self._waits:
            return shift.WAITING
        if code and not self._run:
            return shift.QUEUEING if code == 'charger_queue' else shift.CHARGING
        if self._run or lent or self._driver.taken_over or (charging and charging.loaded):
            return shift.WORKING
        return shift.UNAVAILABLE if self.duty.refusal(now_ns) else shift.IDLE

    def stalled_s(self, now_ns: int) -> int:
        """Return how long the robot has had goals without moving; 0 unless that is a problem."""
        stalled = self._stalled_ns >= STALL_NS and now_ns - self._stalled_at_ns <= STALL_KEPT_NS
        return self._stalled_ns // SECOND if stalled else 0

    def begin(
        self, now_ns: int, place: Point3, plan: ExecutionPlan, work: StartWork
    ) -> ExecutionResult | None:
        """Start a task; return its result if the robot refuses it."""
        untouched = plan.step == PICKUP
        if refusal := self.refusal(now_ns):
            # The swarm may still assign tasks for up to a second, until it learns of the refusal.
            return ExecutionResult(ExecutionOutcome.HANDED_BACK, refusal.text, untouched)
        if self._driver.taken_over:
            # A mission may have just sent a goal; refuse tasks while it controls the robot.
            self.duty.went_wrong(now_ns, TAKEN_OVER)
            return ExecutionResult(ExecutionOutcome.HANDED_BACK, TAKEN_OVER, untouched)
        self._run, self._stepped_ns = _Run(now_ns, self._stand(place), plan, work), now_ns
        return None

    def move(self, now_ns: int, place: Point3) -> None:
        """Record the place of the task; it changes when the task's object moves."""
        run, place = self._run, self._stand(place)
        if run is None or place == run.place:
            return
        interval_ns = min(max(now_ns - run.place_ns, PLACE_LAG_NS // 2), PLACE_PERIOD_NS)
        run.place_speed = math.dist(place[:2], run.place[:2]) * SECOND / interval_ns
        run.place, run.place_ns = place, now_ns
        if math.dist(run.goal[:2], place[:2]) > run.near_m / 2:
            run.execution.follow()

    def stop(self, now_ns: int) -> None:
        """Stop the task by order of the swarm; `step` returns a result once the robot stands."""
        if self._run is not None:
            self._run.stopped = True
            self._run.execution.stop(now_ns)

    def step(self, now_ns: int) -> ExecutionResult | None:
        """Advance; return the report of a task once. An empty reason means the stop order's."""
        if self._driver.available and not self._available:
            self.duty.resume()
        self._available = self._driver.available
        run, stays = self._current(now_ns), self.charging is not None and self.charging.stays
        work_s = CHARGE_S if stays else run.stay_ns / SECOND if run else 0.0
        self._driver.occupy(bool(run or self._run or self._held or stays), work_s)
        driving = run is not None and run.execution.under_way == DRIVE
        held_up = self._driver.waited_ns > self._stepped_ns
        self._count_stall(now_ns, driving and not held_up)
        stands = self._stalled_ns > STANDS_NS < now_ns - self._motion.turned_ns
        self._waits = driving and (held_up or stands)
        if run is not None:
            for effect in run.execution.step(now_ns, self._sight(now_ns, run)):
                if isinstance(effect, StartCall):
                    self._start(now_ns, run, effect.call)
                else:
                    run.cancels[effect.call]()
        if run is not None and run.execution.runaway and not self._driver.taken_over:
            # Nav2's controller drives its whole path if bt_navigator dies.
            self.gate_hold, self._runaway_ns = RUNAWAY, now_ns
        elif now_ns - self._runaway_ns > ROLL_OUT_NS:
            # The gate stays closed by itself while its input asks for motion.
            self.gate_hold = ''
        if run is None or run.execution.result is None:
            return None
        if self.charging and self._errand and run is self._errand[1]:
            if not run.stopped:
                self.charging.ended(now_ns, self._errand[0], run.execution.result.reason)
            self._errand = None
            return None
        self._run = None
        result = self._report(now_ns, run, run.execution.result)
        last_step = run.step not in (APPROACH, PICKUP)
        if result.outcome is ExecutionOutcome.FAILED or (
            result.outcome is ExecutionOutcome.DONE and last_step
        ):
            self.outcomes.append(result.outcome)
        return replace(result, untouched=run.execution.untouched)

    def _current(self, now_ns: int) -> _Run | None:
        """Return what to execute; a task waits until the robot has left its charger."""
        charging, task = self.charging, self._run
        if charging is None:
            return task
        able = not (self._suspended or self._driver.taken_over or self._hindrance(now_ns))
        charging.step(now_ns, self.located, task is not None, able)
        if self._errand is None and (errand := charging.errand):
            work = functools.partial(charging.start_work, errand)
            self._errand = errand, _Run(now_ns, (*errand.to.point, 0.0), errand.plan, work)
        if self._errand is None:
            return None if charging.docked and task and not task.stopped else task
        errand, run = self._errand
        if errand != charging.errand:
            run.stopped = True
            run.execution.stop(now_ns)
        return run

    def _count_stall(self, now_ns: int, driving: bool) -> None:
        if self._motion.moved_ns > self._stalled_at_ns:
            self._stalled_ns = 0
        if driving and not isinstance(self.located, str) and self.located.stamp_ns is not None:
            self._stalled_ns += now_ns - self._stepped_ns
            self._stalled_at_ns = now_ns
        self._stepped_ns = now_ns

    def _stand(self, place: Point3) -> Point3:
        found = None if self._roadmap is None else standing_place(self._roadmap, place[:2])
        return place if found is None else (*found, place[2])

    def _walled(self, run: _Run) -> bool:
        if self._roadmap is None or isinstance(self.located, str) or run.near_m == math.inf:
            return False
        ends = (self.located.x_m, self.located.y_m), run.place[:2]
        return math.dist(*ends) <= run.near_m and not self._roadmap.floor.in_sight(*ends)

    def _sight(self, now_ns: int, run: _Run) -> ExecutionInput:
        at = self.located
        return ExecutionInput(
            way_m=None if isinstance(at, str) else math.dist((at.x_m, at.y_m), run.place[:2]),
            resting=self._motion.resting(now_ns),
            moved_ns=self._motion.moved_ns,
            served=self._driver.available,
            turned_ns=self._motion.turned_ns,
            recovered_ns=self._driver.recovered_ns,
            taken_over=self._driver.taken_over,
            drift_m=run.drift_m(now_ns),
            walled=self._walled(run),
            waited_ns=self._driver.waited_ns,
        )

    def _start(self, now_ns: int, run: _Run, call: int) -> None:
        told = functools.partial(run.execution.ended, call)
        if call != DRIVE:
            run.cancels[call] = run.work(call - 1, told)
            return
        run.goal, run.cancels[call], yaw = run.place, self._driver.cancel, 0.0
        if not isinstance(self.located, str):
            dx, dy = run.place[0] - self.located.x_m, run.place[1] - self.located.y_m
            # Face the direction of travel; a robot that is already there keeps its heading.
            yaw = self.located.yaw if math.hypot(dx, dy) < run.near_m else math.atan2(dy, dx)
        self._driver.drive(now_ns, run.place, yaw if run.heading is None else run.heading, told)

    def _report(self, now_ns: int, run: _Run, result: ExecutionResult) -> ExecutionResult:
        if result.outcome is ExecutionOutcome.DONE:
            if run.step not in (APPROACH, PICKUP):
                self.duty.went_well()
            if self.charging:
                self.charging.loaded = run.step == PICKUP
            self._stalled_ns = 0
            return result
        if self._held and not self.gate_hold:
            return ExecutionResult(ExecutionOutcome.HANDED_BACK, self._held)
        outage = self._driver.refusal(now_ns, True) if run.execution.driving else None
        if outage is not None and outage.code in ('nav2_missing', 'nav2_inactive'):
            # An outage explains any end of the goal, and the robot resumes as soon as it is over.
            reason = outage.text if run.stopped else f'{result.reason}; {outage.text}'
            result = ExecutionResult(ExecutionOutcome.HANDED_BACK, reason)
        elif not run.stopped:
            self.duty.went_wrong(now_ns, result.reason)
        elif not isinstance(self.located, str):
            # The reason of the stop order is more specific.
            return replace(result, reason='')
        if isinstance(self.located, str):
            reason = f'{result.reason}; the robot was not seen to stop: {self.located}'
            return replace(result, reason=reason)
        return result
