"""
One task from the first GO to the report: drive to the place, wait until the work may begin, work.

The drive and each work are calls of something that may reject them, give up, hang or die. What is
reported follows from what is known: a task is done only where the robot was seen at its place and
every work has succeeded, and a robot that was told to stop has stopped when its calls have ended
and it was seen at rest. No timeout hands a task on while the robot is seen moving.
"""

from __future__ import annotations

from enum import Enum

from swarm_consensus.protocols.values import value

SECOND = 1_000_000_000
# Number of the call that drives; the works follow it.
DRIVE = 0
_NONE = -1
# Pause before a call that does not end is asked to end again.
CANCEL_AGAIN_NS = SECOND // 2
# A robot that stands still for so long after its goal was cancelled has stopped, whatever its
# navigator says or does not say.
CONFIRM_NS = 2 * SECOND
# Where poses are too rare, too noisy or missing to show rest: how long after the end of its call
# and its last observed movement a robot keeps the task.
ROLL_OUT_NS = 2 * SECOND
# Recoveries extend the stuck timeout up to this factor, since a behaviour tree may retry for ever.
RECOVERY_FACTOR = 10


class CallEnd(Enum):
    """How a call has ended; the value completes the sentence that begins with its name."""

    SUCCEEDED = 'has succeeded'
    REJECTED = 'has rejected the goal'
    ABORTED = 'has given up'
    ROBOT_FAULT = 'cannot run on this robot'
    CANCELLED = 'was told by somebody else to stop'
    LOST = 'is gone, or does not know the goal any more'


class Outcome(Enum):
    """What is to be reported of a task."""

    DONE = 'done'
    FAILED = 'failed'
    HANDED_BACK = 'handed back'


@value
class Result:
    """How a task has ended at this robot."""

    outcome: Outcome
    reason: str = ''


@value
class Begin:
    """Begin a call."""

    call: int


@value
class Cancel:
    """Ask a call to end."""

    call: int


Effect = Begin | Cancel


@value
class Plan:
    """
    What a task takes.

    :param works: what people call each work, in order.
    :param stay_ns: time to stay at the place after the works.
    :param opens_ns: the work may not begin before, counted from the beginning; 0: at any time.
    :param closes_ns: the work may not begin after; 0: at any time.
    :param near_m: who is so near has reached the place.
    :param stuck_ns: a robot that does not move for so long on its way does not get there.
    :param work_ns: longest time for each work.
    """

    works: tuple[str, ...] = ()
    stay_ns: int = 0
    opens_ns: int = 0
    closes_ns: int = 0
    near_m: float = 0.5
    stuck_ns: int = 30 * SECOND
    work_ns: int = 600 * SECOND


@value
class Sight:
    """
    What is known of the robot now.

    :param way_m: from here to the place; None: it does not know where it is.
    :param resting: it was seen to stand still.
    :param moved_ns: when it was last seen to move.
    :param served: the server of the call under way is there.
    :param turned_ns: when it was last seen to turn.
    :param recovered_ns: when its navigator last started a recovery.
    :param taken_over: the navigator executes a goal of another client.
    """

    way_m: float | None
    resting: bool
    moved_ns: int
    served: bool = True
    turned_ns: int = 0
    recovered_ns: int = 0
    taken_over: bool = False


class TaskExecution:
    """
    Carries out one task.

    :ivar result: None until it has ended.
    :ivar overdue: why the task is kept although the robot should have stopped by now, or ''.
    """

    def __init__(self, plan: Plan, now_ns: int) -> None:
        self.result: Result | None = None
        self.overdue = ''
        self._plan = plan
        self._begun_ns = now_ns
        self._call = _NONE
        self._under_way = False
        # When the newest call began, or has ended.
        self._call_ns = now_ns
        self._end: tuple[CallEnd, str] | None = None
        # When the work at the place began; None: it has not.
        self._work_ns: int | None = None
        # What it comes to once the call has ended and the robot is at rest.
        self._coming: Result | None = None
        self._coming_ns = 0
        self._cancel_ns = 0
        self._moved = False

    def follow(self) -> None:
        """Have the robot drive to where its task is by now, unless its work there has begun."""
        self._moved = self._call == DRIVE and self._work_ns is None

    def stop(self, now_ns: int) -> None:
        """Have the robot stop; the result follows when it has."""
        self._come_to(Outcome.HANDED_BACK, 'told to stop', now_ns)

    def ended(self, call: int, end: CallEnd, reason: str = '') -> None:
        """Take in how a call has ended; what is said of earlier ones changes nothing any more."""
        if call == self._call and self._under_way and self._end is None:
            self._end = end, reason

    def step(self, now_ns: int, sight: Sight) -> list[Effect]:
        """Go on as far as that is possible now; returns what is to be called and cancelled."""
        if self.result is not None:
            return []
        if self._moved and self._coming is None:
            # A navigator lets go of a goal when it gets the next one.
            self._moved, self._end = False, None
            self._under_way, self._call_ns = True, now_ns
            return [Begin(DRIVE)]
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

    def _roll_out(self, result: Result, now_ns: int, sight: Sight) -> None:
        """Give the task up once the robot no longer moves for it; all calls have ended."""
        if self._call == _NONE or sight.resting:
            self.result = result
        elif now_ns - self._call_ns < ROLL_OUT_NS:
            return
        elif _moves(now_ns, sight) and not sight.taken_over:
            self.overdue = f'the robot still moves ({result.reason})'
        else:
            self.result = result

    def _name(self) -> str:
        return 'the navigator' if self._call == DRIVE else self._plan.works[self._call - 1]

    def _come_to(self, outcome: Outcome, reason: str, now_ns: int) -> None:
        if self._coming is None:
            self._coming, self._coming_ns = Result(outcome, reason), now_ns

    def _wait(self, now_ns: int, sight: Sight) -> list[Effect]:
        """Wait for the end of a call, for as long as that makes sense."""
        drives = self._call == DRIVE
        if self._coming is None:
            if drives and (stuck_s := self._stuck_s(now_ns, sight)):
                reason = f'the robot has not moved for {stuck_s:g} s on its way'
                self._come_to(Outcome.FAILED, reason, now_ns)
            elif not drives and now_ns - self._call_ns > self._plan.work_ns:
                reason = f'{self._name()} takes longer than {self._plan.work_ns / SECOND:g} s'
                self._come_to(Outcome.FAILED, reason, now_ns)
            else:
                return []
        late = now_ns - self._coming_ns > CONFIRM_NS
        if drives and sight.resting and (late or not sight.served):
            self._under_way = False
            self.result = self._coming
            return [Cancel(self._call)]
        if late:
            state = 'the robot still moves' if _moves(now_ns, sight) else f'{self._name()} goes on'
            self.overdue = f'{state} after the request to cancel'
        if now_ns < self._cancel_ns:
            return []
        self._cancel_ns = now_ns + CANCEL_AGAIN_NS
        return [Cancel(self._call)]

    def _stuck_s(self, now_ns: int, sight: Sight) -> float:
        """Return the limit that the robot has exceeded without moving; 0: it is not stuck."""
        limit_ns = self._plan.stuck_ns
        if sight.recovered_ns > self._call_ns and now_ns - sight.recovered_ns <= limit_ns:
            limit_ns *= RECOVERY_FACTOR
        return limit_ns / SECOND if now_ns - max(sight.moved_ns, self._call_ns) > limit_ns else 0.0

    def _judge(self, end: CallEnd, reason: str, now_ns: int) -> None:
        """Say what the end of a call means for the task."""
        drove = self._call == DRIVE
        if end is CallEnd.SUCCEEDED:
            if not drove and self._call == len(self._plan.works) and not self._plan.stay_ns:
                # Also where it was told to stop: it was too late for that.
                self.result = Result(Outcome.DONE)
            return
        text = f'{self._name()} {end.value}' + (f': {reason}' if reason else '')
        # The place may be out of reach, which counts against the task. That a navigator is not
        # ready, or was taken over by a person, is a matter of this robot.
        failed = not drove or end is CallEnd.ABORTED
        if end is CallEnd.ROBOT_FAULT:
            # A retry repeats the work steps that succeeded, so it must count as an attempt.
            failed = self._call > DRIVE + 1
        self._come_to(Outcome.FAILED if failed else Outcome.HANDED_BACK, text, now_ns)

    def _go_on(self, now_ns: int, sight: Sight) -> list[Effect]:
        """Begin what comes next, where nothing is under way."""
        plan = self._plan
        if self._call == _NONE:
            return self._begin(now_ns)
        if self._work_ns is None:
            if sight.way_m is None:
                return []
            since_ns = now_ns - self._begun_ns
            if sight.way_m > plan.near_m:
                reason = f'the navigator has ended {sight.way_m:.1f} m from the place'
                self._come_to(Outcome.FAILED, reason, now_ns)
                return []
            if since_ns < plan.opens_ns:
                return []
            if 0 < plan.closes_ns < since_ns:
                self._come_to(Outcome.FAILED, 'it was too late to begin the work', now_ns)
                return []
            self._work_ns = now_ns
        if self._call < len(plan.works):
            return self._begin(now_ns)
        if now_ns - max(self._work_ns, self._call_ns) >= plan.stay_ns:
            self.result = Result(Outcome.DONE)
        return []

    def _begin(self, now_ns: int) -> list[Effect]:
        self._call += 1
        self._under_way, self._call_ns = True, now_ns
        return [Begin(self._call)]


def _moves(now_ns: int, sight: Sight) -> bool:
    return now_ns - max(sight.moved_ns, sight.turned_ns) < ROLL_OUT_NS
