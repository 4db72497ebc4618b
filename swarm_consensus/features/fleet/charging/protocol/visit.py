"""
One robot's visit of a charger.

              its turn            arrived            docked
    AWAY ---------------> DRIVING -------> DOCKING ----------> CHARGING
     ^                       ^              |   ^                 |
     |                       |       missed |   | refused,        | full, a task,
     |          next attempt |              v   | but in the dock | or no power
     |                       +------------ UNDOCKING <------------+
     |                  out of the dock     |   |   ^
     +--------------------------------------+   v   | after 15 s
                                               STRANDED

Without docking, a robot goes from DRIVING to CHARGING, and from there to AWAY.

A robot that may be docked never drives: it leaves a dock only by undocking. If the dock refuses
that, the robot docks again, after which the server knows where it is.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.battery import FULL_MIN, BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.dock import AWAY_M, DockBelief, UndockAnswer
from swarm_consensus.features.fleet.charging.protocol.errand import Errand, ErrandKind
from swarm_consensus.features.fleet.charging.protocol.power import RISE, Power, PowerWatch
from swarm_consensus.features.fleet.site.locations import Location

# The pause after a failed drive or call. It doubles with each failed attempt, up to the limit.
RETRY_NS = 5 * SECOND
RETRY_NS_MAX = 60 * SECOND
# A charger is blocked after this many failed drives.
DRIVES_MAX = 3
# The time allowed for the drive to a charger: a fixed part, and one for each metre.
WAY_S = 180.0
WAY_S_PER_M = 6.0
# While another charger is free, a robot stands for at most this long on its way.
STANDS_NS = 60 * SECOND
# The pose may arrive this much later than the result of undocking.
POSE_LAG_NS = SECOND
# A robot is stranded if no server has answered for this long.
STRANDED_NS = 60 * SECOND
# A stranded robot tries again after this long.
STRANDED_RETRY_NS = 15 * SECOND


class VisitStage(Enum):
    """What a robot does at a charger."""

    AWAY = auto()
    DRIVING = auto()
    DOCKING = auto()
    CHARGING = auto()
    UNDOCKING = auto()
    # It cannot leave its dock, and waits for the next try.
    STRANDED = auto()


@value
class VisitFailure:
    """Why a visit was given up; `reached` says whether the robot got to the charger."""

    charger: str
    reason: str
    reached: bool


@value
class _PowerLoss:
    """When an attempt ended without power, and the level at that time."""

    at_ns: int
    level: float


@dataclass(slots=True)
class _Attempts:
    """The failures since the visit began, or since the battery last gained."""

    drives: int = 0
    docks: int = 0
    first_loss: _PowerLoss | None = None


@dataclass(slots=True)
class _Exit:
    """The tries to leave a dock."""

    # Why the last call has not undocked the robot, until that is judged.
    failure: str | None = None
    # Since when no server has answered.
    missing_ns: int | None = None
    # How often docking again has failed.
    misses: int = 0
    # Whether the robot has docked in between, so that the server knows where it is.
    has_docked_again: bool = False


class ChargerVisit:
    """
    The stages of a visit. The caller executes `errand`, and reports its end.

    :param dock: None if the robot charges where it stands.
    :ivar charger: where the robot is to charge; None if it is to leave, or is away.
    :ivar power: watches the battery in the stage CHARGING; otherwise None.
    :ivar stuck: why the robot cannot leave its dock, or ''.
    """

    def __init__(self, gauge: BatteryGauge, dock: DockBelief | None) -> None:
        self.stage = VisitStage.AWAY
        self.charger: Location | None = None
        self.power: PowerWatch | None = None
        self.stuck = ''
        self._gauge = gauge
        self._dock = dock
        self._failure: VisitFailure | None = None
        self._attempts = _Attempts()
        self._exit = _Exit()
        # The errand of the stage waits until this time.
        self._due_ns = 0
        # In the stage DRIVING: when the robot must have arrived, and from when standing counts.
        self._arrival_due_ns = 0
        self._way_since_ns = 0

    @property
    def docked(self) -> Location | None:
        """The charger in whose dock the robot may be."""
        return None if self._dock is None else self._dock.charger

    @property
    def has_lost_power(self) -> bool:
        """Whether an attempt has ended without power, and the battery has not gained since."""
        return self._attempts.first_loss is not None

    def errand(self, now_ns: int) -> Errand | None:
        """Return what the robot should be doing now."""
        if now_ns < self._due_ns or self._exit.failure is not None:
            return None
        if self.stage is VisitStage.DRIVING and self.charger:
            return Errand(ErrandKind.DRIVE, self.charger)
        at = self.docked or self.charger
        if self.stage is VisitStage.DOCKING and at:
            return Errand(ErrandKind.DOCK, at)
        if self.stage is VisitStage.UNDOCKING and self.docked:
            return Errand(ErrandKind.UNDOCK, self.docked)
        return None

    def begin(self, now_ns: int, charger: Location, way_m: float) -> None:
        """Go and charge; `way_m` is the distance to the charger."""
        self.charger = charger
        self._attempts = _Attempts()
        self._arrival_due_ns = now_ns + round((WAY_S + WAY_S_PER_M * way_m) * SECOND)

    def end(self, now_ns: int) -> None:
        """Stop charging, and leave."""
        if self.charger is None:
            return
        self.charger = None
        if self.stage not in (VisitStage.UNDOCKING, VisitStage.STRANDED):
            self._start_over(now_ns)

    def take_failure(self) -> VisitFailure | None:
        """Return why the visit was given up, once."""
        failure = self._failure
        self._failure = None
        return failure

    def step(self, now_ns: int, here: Point | None) -> None:
        """Make the changes of stage that no errand's end causes."""
        if self.docked is None:
            self.stuck = ''
            self._exit = _Exit()
        elif self._dock is not None and self._dock.answer is UndockAnswer.MISSING:
            # After an interrupted undocking, the server reports the robot as not docked.
            self._exit.has_docked_again = False
        match self.stage:
            case VisitStage.AWAY:
                self._choose_stage(now_ns)
            case VisitStage.DRIVING if self.docked is not None:
                self._choose_stage(now_ns)
            case VisitStage.DOCKING if self.docked is None and self.charger is None:
                self._choose_stage(now_ns)
            case VisitStage.CHARGING:
                self._watch_power(now_ns, here)
            case VisitStage.UNDOCKING | VisitStage.STRANDED if self.docked is None:
                self._choose_stage(now_ns)
            case VisitStage.UNDOCKING if now_ns >= self._due_ns:
                self._judge_undocking(now_ns)
            case VisitStage.STRANDED if now_ns >= self._due_ns:
                self._enter(now_ns, self._remedy())

    def excuse_delay(self, now_ns: int) -> None:
        """Restart the timeouts of the drive, since the robot was cut off."""
        self._way_since_ns = now_ns
        self._arrival_due_ns = max(self._arrival_due_ns, now_ns + round(WAY_S * SECOND))

    def watch_way(self, now_ns: int, moved_ns: int, *, has_choice: bool) -> None:
        """Give up a drive that takes too long; `has_choice` says that another charger is free."""
        if self.stage is not VisitStage.DRIVING:
            return
        if now_ns > self._arrival_due_ns:
            self._give_up(now_ns, 'it did not get there in time', reached=False)
        elif has_choice and now_ns - max(moved_ns, self._way_since_ns) > STANDS_NS:
            self._give_up(now_ns, f'it stood for {STANDS_NS // SECOND} s on its way', reached=False)

    def ended(self, now_ns: int, errand: Errand, failure: str) -> None:
        """Record the end of an errand that was not interrupted; `failure` is '' for a success."""
        if errand != self.errand(now_ns):
            return
        if errand.kind is ErrandKind.DRIVE:
            self._end_drive(now_ns, failure)
        elif errand.kind is ErrandKind.DOCK:
            self._end_docking(now_ns, errand.to, failure)
        else:
            self._exit.failure = failure or 'undocking has succeeded, but the robot has not moved'
            self._due_ns = now_ns + POSE_LAG_NS

    def _enter(self, now_ns: int, stage: VisitStage) -> None:
        self.stage = stage
        self.power = None
        if stage is VisitStage.CHARGING:
            self.power = PowerWatch(now_ns, self._gauge, is_retry=self.has_lost_power)
        elif stage is VisitStage.DRIVING:
            self.excuse_delay(now_ns)

    def _choose_stage(self, now_ns: int) -> None:
        """Continue from wherever the robot is. One that already charges there need not move."""
        if self.docked is not None and self.docked == self.charger and self._gauge.has_power:
            self.stuck = ''
            self._enter(now_ns, VisitStage.CHARGING)
        else:
            self._start_over(now_ns)

    def _start_over(self, now_ns: int) -> None:
        if self.docked is not None:
            self._enter(now_ns, VisitStage.UNDOCKING)
        else:
            self._enter(now_ns, VisitStage.DRIVING if self.charger else VisitStage.AWAY)

    def _give_up(self, now_ns: int, reason: str, *, reached: bool) -> None:
        assert self.charger is not None
        self._failure = VisitFailure(self.charger.name, reason, reached)
        self.end(now_ns)

    def _end_drive(self, now_ns: int, failure: str) -> None:
        if not failure:
            self._enter(now_ns, VisitStage.DOCKING if self._dock else VisitStage.CHARGING)
            return
        self._attempts.drives += 1
        self._due_ns = now_ns + RETRY_NS
        if self._attempts.drives >= DRIVES_MAX:
            self._give_up(now_ns, failure, reached=False)

    def _end_docking(self, now_ns: int, charger: Location, failure: str) -> None:
        if charger != self.charger:
            # The robot has docked only to be able to undock.
            self._exit.has_docked_again = not failure
            if failure:
                self._exit.misses += 1
                self._due_ns = now_ns + RETRY_NS
            self._enter(now_ns, VisitStage.UNDOCKING)
        elif failure:
            self._due_ns = now_ns + min(RETRY_NS << self._attempts.docks, RETRY_NS_MAX)
            self._fail_attempt(now_ns, failure)
        else:
            self.stuck = ''
            self._exit = _Exit()
            self._enter(now_ns, VisitStage.CHARGING)

    def _fail_attempt(self, now_ns: int, reason: str) -> None:
        self._attempts.docks += 1
        if self._attempts.docks >= self._gauge.settings.dock_attempts:
            self._give_up(now_ns, reason, reached=True)
        else:
            self._start_over(now_ns)

    def _watch_power(self, now_ns: int, here: Point | None) -> None:
        assert self.charger is not None and self.power is not None
        power = self.power
        power.step(now_ns)
        if power.has_gained:
            self._attempts = _Attempts()
        level = self._gauge.level(now_ns) or 0.0
        # Some chargers end a charge below 100 % by switching off; docking again does not help.
        is_cut_off = power.state is Power.LOST and level >= FULL_MIN and self.has_lost_power
        if here is not None and math.dist(here, self.charger.point) > AWAY_M:
            # A person or a mission has moved the robot.
            self.end(now_ns)
        elif power.state is Power.FULL or is_cut_off:
            if level < self._gauge.full:
                self._gauge.note_full()
            self.end(now_ns)
        elif power.state is Power.STALLED and self._dock is None:
            # Without a dock, the robot can do nothing different in another attempt.
            self._give_up(now_ns, power.reason, reached=True)
        elif power.state in (Power.LOST, Power.STALLED):
            self._end_powerless_attempt(now_ns, level, power.reason)

    def _end_powerless_attempt(self, now_ns: int, level: float, reason: str) -> None:
        """Dock again, unless the battery has been draining for `charge_timeout` despite that."""
        gauge = self._gauge
        first = self._attempts.first_loss or _PowerLoss(now_ns, level)
        self._attempts.first_loss = first
        # A level that merely stands may be a coarse one, so it gets all attempts.
        drains = gauge.drains or level <= first.level - RISE
        if drains and now_ns - first.at_ns >= gauge.settings.charge_timeout * SECOND:
            self._give_up(now_ns, reason, reached=True)
        else:
            self._fail_attempt(now_ns, reason)

    def _judge_undocking(self, now_ns: int) -> None:
        """Act on a call to undock after which the robot may still be docked."""
        attempt = self._exit
        failure = attempt.failure
        if failure is None:
            return
        attempt.failure = None
        if self.charger == self.docked:
            self._enter(now_ns, VisitStage.DOCKING)
            return
        remedy = self._remedy()
        if remedy is VisitStage.DOCKING:
            attempt.missing_ns = None
            has_missed = attempt.misses >= self._gauge.settings.dock_attempts
            is_stranded = attempt.has_docked_again or has_missed
        else:
            if attempt.missing_ns is None:
                attempt.missing_ns = now_ns
            is_stranded = now_ns - attempt.missing_ns >= STRANDED_NS
        if is_stranded:
            self.stuck = f'it cannot undock: {failure}'
            self._due_ns = now_ns + STRANDED_RETRY_NS
            self._enter(now_ns, VisitStage.STRANDED)
        elif remedy is VisitStage.DOCKING:
            self._enter(now_ns, VisitStage.DOCKING)
        else:
            self._due_ns = now_ns + RETRY_NS

    def _remedy(self) -> VisitStage:
        """Return the stage that may help after a failed undocking."""
        assert self._dock is not None
        is_missing = self._dock.answer is UndockAnswer.MISSING
        return VisitStage.UNDOCKING if is_missing else VisitStage.DOCKING
