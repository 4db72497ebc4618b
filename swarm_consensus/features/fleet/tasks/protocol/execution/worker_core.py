"""The logic of nav_worker: when its robot takes tasks, how it executes one, and what it reports."""

from __future__ import annotations

from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import Point, Point3, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.charging import Charging, RobotSituation
from swarm_consensus.features.fleet.charging.protocol.errand import Errand, ErrandKind
from swarm_consensus.features.fleet.charging.protocol.status import ON_WAY_CODE
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import NUMBER_MAX
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderState
from swarm_consensus.features.fleet.tasks.protocol.directive import DirectiveKind
from swarm_consensus.features.fleet.tasks.protocol.execution.directed import DirectedDrive
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.errands import ErrandRunner
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.floor_check import FloorCheck
from swarm_consensus.features.fleet.tasks.protocol.execution.foreign_goal import (
    TAKEN_OVER,
    ForeignGoal,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.gate_hold import GateHold
from swarm_consensus.features.fleet.tasks.protocol.execution.run import (
    ExecutionRun,
    RobotDriver,
    RunFactory,
    StartWork,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.sensor_wait import SensorWait
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import WorkerSurvey
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_progress import WorkerProgress
from swarm_consensus.features.fleet.tasks.protocol.itinerary import PICKUP
from swarm_consensus.features.fleet.tasks.shift.protocol import figures as shift
from swarm_consensus.features.fleet.tasks.shift.protocol.log import ShiftSample

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap

# The expected stay on a charger, by which other robots plan their routes.
CHARGE_S = 600.0
# The oldest outcomes are dropped if no shift log takes them.
OUTCOMES_MAX = 100
# The next step of a transport is awarded within this time, unless its load needs a person.
NEXT_STEP_NS = 5 * SECOND
# Codes of the driver's refusals that mean that Nav2 is down.
OUTAGE_CODES = ('nav2_missing', 'nav2_inactive')
# The errands that do not use Nav2's controller.
DOCK_CALLS = (ErrandKind.DOCK, ErrandKind.UNDOCK)


@value
class WorkerAvailability:
    """
    What a worker periodically reports to the swarm. At most one of the two refusals is set.

    :param pause: why it takes no tasks for the moment; a mission that has the robot waits for it.
    :param off_duty: why it takes no tasks for longer; a mission loses the robot.
    :param battery: the level, 0..1; None if it is unknown.
    :param range_m: how far it may drive for tasks.
    """

    pause: TaskRefusal | None = None
    off_duty: TaskRefusal | None = None
    battery: float | None = None
    range_m: float = 0.0

    @property
    def refusal(self) -> TaskRefusal | None:
        """Why the robot takes no tasks; None if it takes them."""
        return self.pause or self.off_duty


class WorkerCore:
    """
    One robot's worker. Call `locate` and `step` periodically, also without a task.

    :param roadmap: the site, if there is one. The robot then stands next to a place that is in an
        obstacle, and has not arrived while a wall is in between.
    :param charging: decides about charging, if the site has chargers.
    :param survey: what the swarm knows, if there is a site.
    :param directed: follows the runtime's directives.
    :ivar lidar_off: whether the lidar is known to send nothing; set by the caller.
    """

    def __init__(
        self,
        now_ns: int,
        duty: Duty,
        driver: RobotDriver,
        roadmap: Roadmap | None = None,
        charging: Charging | None = None,
        survey: WorkerSurvey | None = None,
        directed: DirectedDrive | None = None,
    ) -> None:
        self.duty = duty
        self.charging = charging
        self.directed = directed or DirectedDrive()
        self.lidar_off = False
        self._driver = driver
        self._runs = RunFactory(driver, roadmap)
        self._survey = survey
        # The transport whose load the robot carries, or ''. Only the survey can tell its end.
        self._load = ''
        self._task_ended_ns = now_ns
        self._progress = WorkerProgress(now_ns, driver)
        self._gate = GateHold(now_ns, driver, charging)
        self._floor = FloorCheck(now_ns, roadmap)
        self._sensors = SensorWait()
        self._foreign_goal = ForeignGoal()
        # If there are both, only the errand is executed, and the task waits for its end.
        self._task: ExecutionRun | None = None
        self._errands = ErrandRunner(
            self._runs, charging, self.directed, dock_timeout_s=duty.battery.settings.dock_timeout
        )
        # Why a stop or the gate holds the robot, or ''.
        self._hold_reason = ''
        # How tasks have ended since the last sample for the shift log.
        self._outcomes: deque[str] = deque(maxlen=OUTCOMES_MAX)

    # -- the state of the robot --------------------------------------------------------------------

    def locate(self, now_ns: int, located: RobotLocation | str) -> None:
        """Record the robot's pose, or the reason why it is unknown."""
        self._progress.locate(now_ns, located)

    def hold(self, now_ns: int, reason: str | None) -> None:
        """Record why a stop or the gate holds the robot; None if it may move."""
        self._hold_reason = '' if reason is None else f'it must not move: {reason}'
        if self._hold_reason and self._task is not None:
            # Stop now, without waiting for the swarm to learn that the robot takes no tasks.
            self._task.execution.stop(now_ns)

    def suspend(self, now_ns: int, suspended: bool) -> None:
        """Forbid or allow errands; one in progress is stopped."""
        self._errands.suspend(now_ns, suspended)

    @property
    def located(self) -> RobotLocation | str:
        """The robot's pose, or the reason why it is unknown."""
        return self._progress.located

    @property
    def presumed_pose(self) -> Pose | None:
        """The pose in the dock with which the odometry begins, if there is no localization."""
        presumption = self.charging.presumption if self.charging else None
        return presumption.pose if presumption else None

    @property
    def gate_hold(self) -> str:
        """Why the gate must block the robot's velocities, or ''."""
        return self._gate.reason

    @property
    def position(self) -> Point | None:
        """The robot's position, if it is known."""
        located = self.located
        return None if isinstance(located, str) else (located.x_m, located.y_m)

    @property
    def busy(self) -> bool:
        """Whether a task or an errand is in progress."""
        return self._task is not None or self._errands.is_running

    @property
    def overdue(self) -> str:
        """Why the task is kept although the robot should have stopped by now, or ''."""
        return '' if self._task is None else self._task.execution.overdue

    def stalled_s(self, now_ns: int) -> int:
        """Return how long the robot has had goals without moving; 0 unless that is a problem."""
        return self._progress.stall.reported_s(now_ns)

    @property
    def moved_ns(self) -> int:
        """When the robot last drove or turned."""
        return self._progress.moved_ns

    def take_sample(self) -> ShiftSample:
        """Return a sample for the shift log."""
        outcomes = tuple(self._outcomes)
        self._outcomes.clear()
        return ShiftSample(self.activity(), self.position, outcomes)

    @property
    def _is_lent(self) -> bool:
        """Whether a mission has the robot, or it waits for a person to confirm a step."""
        if self.directed.directive.kind is DirectiveKind.WAIT_AT:
            return True
        return self._survey is not None and self._survey.lent

    def activity(self) -> str:
        """Return what the robot did in the last step."""
        now_ns = self._progress.stepped_ns
        charging_code = self._charging_code()
        if charging_code == 'charging':
            return shift.CHARGING
        if self._errands.is_suspended or self.hindrance(now_ns) or charging_code == 'no_charger':
            return shift.UNAVAILABLE
        if self.directed.directive.order and not charging_code:
            return shift.UNAVAILABLE
        if self._progress.waits_in_traffic:
            return shift.WAITING
        if self._task is not None:
            return shift.WORKING
        if charging_code:
            return shift.CHARGING if charging_code == ON_WAY_CODE else shift.QUEUEING
        return self._activity_without_task(now_ns)

    def _activity_without_task(self, now_ns: int) -> str:
        if self.directed.directive.kind is DirectiveKind.WAIT_AT:
            return shift.PERSON
        if self._is_lent or self._driver.taken_over:
            return shift.WORKING
        if self.duty.refusal(now_ns):
            return shift.UNAVAILABLE
        if self._load:
            return shift.WORKING if now_ns - self._task_ended_ns < NEXT_STEP_NS else shift.PERSON
        return shift.IDLE

    def _charging_code(self) -> str:
        if self.charging is None or (status := self.charging.status) is None:
            return ''
        return status.code

    # -- whether the robot takes tasks -------------------------------------------------------------

    def availability(self, now_ns: int) -> WorkerAvailability:
        """Return what to report to the swarm; a robot that takes tasks has a `position`."""
        refusal = self.refusal(now_ns)
        battery = self.duty.battery.level(now_ns)
        if refusal is None:
            return WorkerAvailability(battery=battery, range_m=self.range_m(now_ns, NUMBER_MAX))
        if self.off_duty:
            return WorkerAvailability(off_duty=refusal, battery=battery)
        return WorkerAvailability(pause=refusal, battery=battery)

    def refusal(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot takes no tasks."""
        if self.charging and self._task and self._task.plan.step == PICKUP:
            # A pickup that is interrupted needs a person, so the battery waits for its end.
            return self.hindrance(now_ns)
        if (directive := self.directed.directive).order and self._task is None:
            progress = self.directed.progress(self.charging)
            for_order = TaskRefusal(directive.code(progress.state), progress.text)
            has_arrived = progress.state is OrderState.ARRIVED and self.position is not None
            return for_order if has_arrived else self.hindrance(now_ns) or for_order
        for_charging = self.charging.refusal() if self.charging else None
        return (
            self.hindrance(now_ns)
            or self._floor.refusal
            or for_charging
            or self.duty.refusal(now_ns)
            or self._foreign_goal.refusal
        )

    @property
    def off_duty(self) -> bool:
        """Whether a refusal is more than a pause: the battery is low, and the robot has stopped."""
        charges = self.charging is not None and self.charging.off_duty
        return self._task is None and (charges or self.duty.battery.is_low)

    def range_m(self, now_ns: int, unlimited_m: float) -> float:
        """Return how far the robot may drive for tasks, or `unlimited_m` if that is unknown."""
        if self.charging is not None:
            return self.charging.range_m(unlimited_m)
        return self.duty.range_m(now_ns, unlimited_m)

    def hindrance(self, now_ns: int) -> TaskRefusal | None:
        """Return why the robot cannot drive at all, not even to a charger."""
        if self.gate_hold:
            return TaskRefusal('nav2_runaway', f'it must not move: {self.gate_hold}')
        if self._sensors.fault is not None:
            # A dead scan also stops the localization, and that closes the gate.
            return self._sensors.fault
        if self._hold_reason:
            return TaskRefusal('stop', self._hold_reason)
        if isinstance(self.located, str):
            return TaskRefusal('not_localized', self.located)
        refusal = self._driver.refusal(now_ns, self.busy)
        return None if self._sensors.expects(now_ns, refusal) else refusal

    # -- executing a task --------------------------------------------------------------------------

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
        self._task = self._runs.new_run(now_ns, self._runs.standing_place(place), plan, work)
        self._progress.on_task_begun(now_ns)
        return None

    def move(self, now_ns: int, place: Point3) -> None:
        """Record the place of the task; it changes when the task's object moves."""
        if self._task is not None:
            self._task.move(now_ns, self._runs.standing_place(place))

    def stop(self, now_ns: int) -> None:
        """Stop the task by order of the swarm; `step` returns a result once the robot stands."""
        if self._task is not None:
            self._task.stop(now_ns)

    def step(self, now_ns: int) -> ExecutionResult | None:
        """Advance; return the report of a task once. An empty reason means the stop order's."""
        self.duty.observe_driver(is_available=self._driver.available)
        at_charger = self.charging is not None and self.charging.at_charger
        self.duty.battery.step(now_ns, moved_ns=self._progress.moved_ns, at_charger=at_charger)
        if self._survey is not None:
            self._survey.step(now_ns, self._load, self._forget_load)
        # A dock is meant to be at a wall, and a drive ends by its own errors.
        self._floor.step(now_ns, self.located, is_exempt=self._is_docked or self._task is not None)
        self._check_sensors(now_ns)
        self._foreign_goal.step(now_ns, is_active=self._has_foreign_goal(now_ns))
        run = self._select_run(now_ns)
        self._occupy_driver(run)
        self._progress.step(now_ns, driving=run is not None and run.has_goal)
        if run is not None:
            run.step(now_ns, self.located, self._progress.motion)
        self._gate.update(now_ns, runaway=run is not None and run.execution.runaway)
        if run is None or run.execution.result is None:
            return None
        if self._errands.is_running:
            self._errands.finish_errand(now_ns, self.position, run.execution.result)
            return None
        return self._finish_task(now_ns, run, run.execution.result)

    @property
    def _is_docked(self) -> bool:
        """Whether the robot may be in a dock."""
        return self.charging is not None and self.charging.visit.docked is not None

    def _has_foreign_goal(self, now_ns: int) -> bool:
        """Return whether the robot follows another client's goal, and no mission has it."""
        if not self._driver.taken_over or self._survey is None or self._survey.lent:
            return False
        # The survey does not show the mission of a robot that is paused for another reason.
        return self.refusal(now_ns) == self._foreign_goal.refusal

    def _check_sensors(self, now_ns: int) -> None:
        refusal = self._driver.refusal(now_ns, self.busy)
        self._sensors.observe(now_ns, refusal, docked=self._is_docked)
        if self._sensors.fault is not None and self._task is not None:
            self._task.execution.stop(now_ns)

    def _forget_load(self, task: str) -> None:
        if self._load == task:
            self._load = ''

    def _select_run(self, now_ns: int) -> ExecutionRun | None:
        """Return the errand or the task to execute now."""
        task = self._task
        errand = self._due_errand(now_ns)
        if errand is not None and self._sensors.waits and errand.kind not in DOCK_CALLS:
            errand = None
        if (errand_run := self._errands.switch_to(now_ns, errand)) is not None:
            return errand_run
        is_in_doubt = self.charging is not None and self.charging.pose_problem
        must_wait = self._is_docked or self._sensors.waits or is_in_doubt
        if must_wait and task is not None and not task.stop_ordered:
            # The task waits until the robot has left its charger, and can see.
            return None
        return task

    def _due_errand(self, now_ns: int) -> Errand | None:
        """Step the charging, and return its errand, or else that of the directive."""
        charging = self.charging
        kind = self.directed.directive.kind
        if charging is None and kind is DirectiveKind.NONE:
            return None
        hindered = self._errands.is_suspended or self._driver.taken_over or self.hindrance(now_ns)
        if charging is not None:
            situation = RobotSituation(
                self.located,
                moved_ns=self._progress.moved_ns,
                has_task=self._task is not None,
                can_drive=not hindered and kind is not DirectiveKind.PARK_ALL,
                lent=self._is_lent,
                loaded=bool(self._load),
                blocked=None if self._survey is None else self._survey.blocked,
                may_charge=kind not in (DirectiveKind.PARK, DirectiveKind.GO_TO),
                must_charge=kind is DirectiveKind.CHARGE,
                routes=() if self._survey is None else self._survey.routes,
                lidar_off=self.lidar_off,
            )
            charging.step(now_ns, situation)
            leaves_wait = kind is DirectiveKind.WAIT_AT and charging.off_duty
            if charging.errand or charging.stays or leaves_wait:
                return charging.errand
        if hindered or self._task is not None or self.position is None:
            return None
        return self.directed.errand(now_ns, self.position)

    def _occupy_driver(self, run: ExecutionRun | None) -> None:
        """Keep the driver from parking the robot, and announce how long it stays at its goal."""
        if self.charging is not None and self.charging.stays:
            self._driver.occupy(True, CHARGE_S)
        elif self.directed.stays and self._task is None:
            # The stay has an unknown length. With a long one, the planner would first let the
            # robots that want this place pass, and lead the robot away from a person who loads it.
            self._driver.occupy(True, 0.0)
        elif run is not None:
            self._driver.occupy(True, run.plan.stay_ns / SECOND)
        else:
            self._driver.occupy(self._task is not None or bool(self._hold_reason), 0.0)

    def _finish_task(
        self, now_ns: int, run: ExecutionRun, result: ExecutionResult
    ) -> ExecutionResult:
        """Record the end of the task, and return its report."""
        self._task = None
        self._task_ended_ns = now_ns
        if result.outcome is ExecutionOutcome.DONE:
            self._record_success(run)
        else:
            result = self._assess_failure(now_ns, run, result)
            if result.outcome is ExecutionOutcome.FAILED:
                self._outcomes.append(shift.FAILED)
        return replace(result, untouched=run.execution.untouched)

    def _record_success(self, run: ExecutionRun) -> None:
        if run.is_last_step:
            self.duty.went_well()
            self._outcomes.append(shift.DONE)
        if self._survey is not None:
            self._load = run.plan.task if run.plan.step == PICKUP else ''
        self._progress.stall.reset()

    def _assess_failure(
        self, now_ns: int, run: ExecutionRun, result: ExecutionResult
    ) -> ExecutionResult:
        """Return the report of an unfinished task, and back off if nothing else explains it."""
        if self._sensors.fault is not None and result.outcome is ExecutionOutcome.HANDED_BACK:
            return replace(result, reason=self._sensors.fault.text)
        if self._hold_reason and not self.gate_hold:
            return ExecutionResult(ExecutionOutcome.HANDED_BACK, self._hold_reason)
        outage = self._driver.refusal(now_ns, True) if run.execution.driving else None
        if outage is not None and outage.code in OUTAGE_CODES:
            # An outage explains any end of the goal, and the robot resumes as soon as it is over.
            reason = outage.text if run.stop_ordered else f'{result.reason}; {outage.text}'
            result = ExecutionResult(ExecutionOutcome.HANDED_BACK, reason)
        elif not run.stop_ordered:
            self.duty.went_wrong(now_ns, result.reason)
        elif not isinstance(self.located, str):
            # The reason of the stop order is more specific.
            return replace(result, reason='')
        if isinstance(self.located, str):
            reason = f'{result.reason}; the robot was not seen to stop: {self.located}'
            return replace(result, reason=reason)
        return result
