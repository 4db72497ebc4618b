"""The goal of a driver: that of its drive, the place where the robot works, or none to park."""

from __future__ import annotations

from swarm_consensus.core.base.geometry.types import Point, point_to_metres, point_to_mm
from swarm_consensus.core.base.units import SECOND, to_mm
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.features.fleet.routes.driving.requests import GoalSender
from swarm_consensus.features.fleet.routes.messages import HeldPath
from swarm_consensus.features.fleet.routes.protocol.agent_position import DockLine, DockLines
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase

# The robot stands this long after a drive or a task, since the next step of a transport follows.
LINGER_NS = 2 * SECOND
TAKEN_OVER = "another client has sent a goal to Nav2's controller"


@value
class ActiveDrive:
    """A drive that has not ended: the heading at its goal, if any, and the callback for its end."""

    yaw: float | None
    on_end: EndCallback


class DriveLifecycle:
    """
    Begins and ends the drives of one robot, and sends its goal to the runtime.

    :ivar error_code: Nav2's code for the end of the last drive.
    """

    def __init__(self, goals: GoalSender, docks: tuple[DockLine, ...]) -> None:
        self._goals = goals
        self._docks = DockLines(docks)
        self.error_code = 0
        # While a drive is active, the newest goal is its place.
        self.active: ActiveDrive | None = None
        # The next step ends the drive, unless a new drive begins first.
        self._cancel_requested = False
        # The arguments of the last `set_busy`.
        self._busy = False
        self._work_s = 0.0
        # The last step at which the robot was occupied or had a drive.
        self._busy_ns = -LINGER_NS

    @property
    def goal(self) -> Point | None:
        """The newest goal. After a successful drive it stays until the robot is idle."""
        return self._goals.goal.point

    def is_working(self, now_ns: int) -> bool:
        """Return whether the robot has no drive, and must stand since it is or was just in use."""
        return self.active is None and now_ns - self._busy_ns < LINGER_NS

    def confirmed_drive(self, held: HeldPath) -> ActiveDrive | None:
        """Return the active drive, if the held path is for its goal and not for an earlier one."""
        return self.active if held.goal == self._goals.goal.number else None

    def set_busy(self, busy: bool, work_s: float) -> None:
        """Set whether a task or a stop keeps the robot from parking, and how long the work is."""
        self._busy = busy
        self._work_s = work_s

    def begin_drive(self, point: Point, yaw: float | None, on_end: EndCallback) -> None:
        """Replace the active drive, whose `on_end` is not called."""
        self.active = ActiveDrive(yaw, on_end)
        self._cancel_requested = False
        self.error_code = 0
        self._goals.send(point, self._work_s)

    def request_cancel(self) -> None:
        """End the drive at the next step."""
        self._cancel_requested = True

    def step(self, now_ns: int, held: HeldPath, taken_over: bool) -> None:
        """End an interrupted drive, and withdraw or repeat the goal."""
        self._end_if_interrupted(held, taken_over)
        self._park_if_idle(now_ns)
        self._goals.repeat(now_ns, confirmed=held.goal)

    def keep_dock_line(self, here: Point, leeway_m: float) -> None:
        """
        Make the charger the goal of a robot in its dock, after a restart or a cancelled goal.

        A route to park would release the line as the robot backs out, but a docking server may
        drive in again.
        """
        if not self._busy or self.goal is not None:
            return
        if line := self._docks.under(point_to_mm(here), to_mm(leeway_m)):
            self._goals.send(point_to_metres(line.charger), self._work_s)

    def end_drive(self, end: CallEnd, reason: str = '', code: int = 0) -> None:
        """End the drive, if there is one. After a success the goal stays, so the robot does."""
        drive = self.active
        if drive is None:
            return
        self.active = None
        self.error_code = int(code)
        if end is not CallEnd.SUCCEEDED:
            self._goals.send(None, self._work_s)
        # The callback may begin the next drive.
        drive.on_end(end, reason)

    def _end_if_interrupted(self, held: HeldPath, taken_over: bool) -> None:
        """End a drive that is cancelled, has lost the controller, or has an unreachable goal."""
        if self._cancel_requested:
            self._cancel_requested = False
            self.end_drive(CallEnd.CANCELLED)
        elif taken_over:
            self.end_drive(CallEnd.ABORTED, TAKEN_OVER)
        elif self.confirmed_drive(held) is not None and held.phase is RoutePhase.UNREACHABLE:
            self.end_drive(CallEnd.ABORTED, held.reason, Nav2Code.PLAN_NO_VALID_PATH)

    def _park_if_idle(self, now_ns: int) -> None:
        """Withdraw the goal of a robot that is no longer used, so that the runtime parks it."""
        if self._busy or self.active is not None:
            self._busy_ns = now_ns
        elif self.goal is not None and not self.is_working(now_ns):
            self._goals.send(None, self._work_s)
