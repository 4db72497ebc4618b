"""Decides when and where one robot charges; docs/charging.md states the rules."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
import math
from typing import TYPE_CHECKING, Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.driving.protocol.calls import EndCallback
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.site.locations import Location
from swarm_consensus.features.tasks.protocol.execution.charger_board import (
    FAULTS,
    HOLDERS,
    RENEW_NS,
    ROBOTS,
    ChargeEntry,
    ChargerBoard,
    ChargerStore,
)
from swarm_consensus.features.tasks.protocol.execution.consumption import Consumption
from swarm_consensus.features.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.tasks.protocol.execution.execution import ExecutionPlan
from swarm_consensus.features.tasks.protocol.itinerary import PICKUP

if TYPE_CHECKING:
    from swarm_consensus.features.site.site import Site

# Battery levels: an idle robot charges below EARLY, and leaves at FULL. A robot that interrupts
# its work gains at least GAIN. RISE is progress on a charger, and PROOF shows that it works.
EARLY, FULL, GAIN, RISE, PROOF = 0.7, 0.95, 0.3, 0.005, 0.02
# Factor on distances, for detours and errors of the measurement.
DETOUR = 1.25
# The distances to the chargers are computed again after this far.
WAYS_M = 1.0
# Without a task for SETTLE_NS, no further step of one follows; after IDLE_NS, there is little work.
SETTLE_NS, IDLE_NS = 3 * SECOND, 15 * SECOND
ATTEMPTS, RETRY_NS, DOCK_NS = 3, 5 * SECOND, 120 * SECOND
# The time allowed for the way to a charger: a fixed part, and one for each metre.
WAY_S, WAY_S_PER_M = 180.0, 6.0
# A robot that starts this near a charger may be docked.
DOCKED_M, ARRIVED_M = 1.5, 0.45


class ChargerDock(Protocol):
    """Docks a robot that stands at a charger's location. Methods return a cancel function."""

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start docking."""

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start undocking; the robot may not be docked."""


@dataclass(frozen=True)
class Errand:
    """A drive or a call for charging, which the worker executes like a task."""

    kind: str
    to: Location
    plan: ExecutionPlan


class Charging:
    """
    The charging of one robot.

    :param parks: whether the driver parks an idle robot, as it does with right of way.
    :param timeout_s: a charger is faulty if the level does not rise for this long.
    :ivar lent: whether a mission has the robot, which then moves only if it must charge.
    :ivar loaded: whether the robot carries a load, and so charges only if it must.
    :ivar errand: what the robot should be doing now.
    :ivar docked: the charger in which the robot may be docked.
    """

    def __init__(
        self,
        robot: str,
        site: Site,
        duty: Duty,
        store: ChargerStore,
        dock: ChargerDock | None,
        parks: bool,
        timeout_s: float,
    ) -> None:
        self.chargers = {each.name: each for each in site.locations if each.charger}
        self.board, self.consumption = ChargerBoard(robot, self.chargers, store), Consumption()
        self.errand: Errand | None = None
        self.docked: Location | None = None
        self.lent = self.loaded = self._hopeless = False
        self._site, self._duty, self._dock, self._parks = site, duty, dock, parks
        self._levels, self._timeout_ns = duty.settings, round(timeout_s * SECOND)
        self._early = max(EARLY, duty.settings.charged)
        self._level: float | None = None
        self._here: tuple[float, float] | None = None
        self._ways_m: dict[str, float] = {}
        self._ways_from = math.inf, math.inf
        self._farthest: tuple[list[str], float] = [], 0.0
        self._busy_ns: int | None = None
        self._sampled_ns = self._retry_ns = self._deadline_ns = self._failures = 0
        self._urgent = self._critical = self._turn = self._settled = self._idle = False
        self._started = self._guessed = self._queued = False
        # The log index of each charger's last claim; one that was given up is never used again.
        self._claims: dict[str, int] = {}
        # The charger in use, and the levels at which the robot works again, last made progress, and
        # was connected (None before that).
        self._charger: Location | None = None
        self._enough = self._mark = 0.0
        self._plugged: float | None = None
        # When each charger failed this robot, and the reports that are not stored yet.
        self._failed_ns: dict[str, int] = {}
        self._reports: dict[str, tuple[str, int]] = {}
        self._spot, self._bad_spot, self._parked, self._stuck = -1, -1, False, ''

    @classmethod
    def of(
        cls,
        robot: str,
        site: Site | None,
        duty: Duty,
        store: ChargerStore,
        dock: ChargerDock | None = None,
        parks: bool = False,
        timeout_s: float = 300.0,
    ) -> Charging | None:
        """Return None if there is no charger, or the battery is ignored."""
        if site is None or not duty.settings.reserve or not any(x.charger for x in site.locations):
            return None
        return cls(robot, site, duty, store, dock, parks, timeout_s)

    @property
    def stays(self) -> bool:
        """Whether the robot must not be parked."""
        return bool(self._charger or self.docked)

    @property
    def off_duty(self) -> bool:
        """Whether the robot takes no tasks until it has charged."""
        if self._charger is not None:
            return (self._level or 0.0) < self._enough
        return self._critical or (self._urgent and self._settled)

    @property
    def stranded(self) -> str:
        """Why the robot needs a person, or ''."""
        if self._stuck or self._plugged is not None or self._level is None:
            return self._stuck
        if self._hopeless and self._urgent:
            return 'it must charge, and can reach no charger that works'
        empty = self._level < self._levels.reserve / 4
        return 'its battery is nearly empty, and it is not on a charger' * empty

    @property
    def status(self) -> tuple[str, str] | None:
        """The code and the text of what the robot does about its battery."""
        if self._level is None:
            return None
        if self._charger is None:
            if self.stranded:
                return 'no_charger', self.stranded
            return ('charger_queue', 'it waits for a charger') if self.off_duty else None
        if self._plugged is None:
            return 'to_charger', f'it drives to {self._charger.name}'
        doing = 'charges at' if self._mark > self._plugged else 'waits for power at'
        return 'charging', f'it {doing} {self._charger.name}'

    @property
    def lost(self) -> dict[str, str]:
        """The chargers whose holders have long been silent, with the holders."""
        held, limit_ns = self.board.holders.items(), max(self._timeout_ns, 6 * RENEW_NS)
        return {k: v for k, v in held if self.board.age_ns(HOLDERS + k, ROBOTS + v) > limit_ns}

    def refusal(self) -> TaskRefusal | None:
        """Return why charging keeps the robot from tasks."""
        if self._stuck:
            return TaskRefusal('no_charger', self._stuck)
        return TaskRefusal(*self.status) if self.off_duty and self.status else None

    def range_m(self, unlimited_m: float) -> float:
        """Return how far the robot may drive for tasks, and still reach a charger afterwards."""
        if self._urgent or self._turn:
            return 0.0
        if self._level is None or not self._full_m:
            return unlimited_m
        names = self._sound()
        if names != self._farthest[0]:
            points = [self.chargers[name].point for name in names]
            self._farthest = names, self._site.roadmap.farthest(points)
        left_m = (self._level - self._levels.reserve) * self._full_m / DETOUR
        # The way back is at most the way out plus the present way, or the longest on the site.
        allowed_m = max(left_m - self._farthest[1], (left_m - self._way_m()) / 2, 0.0)
        return float(math.floor(min(allowed_m, unlimited_m)))

    def step(self, now_ns: int, at: RobotLocation | str, task: bool, able: bool) -> None:
        """Update `errand`; `able` says whether the robot may and can drive."""
        if task or self._busy_ns is None:
            self._busy_ns = now_ns if task else now_ns - SETTLE_NS
        self._settled = now_ns - self._busy_ns >= SETTLE_NS
        self._idle = now_ns - self._busy_ns >= IDLE_NS and not (self.lent or self.loaded)
        self._level = level = self._duty.level(now_ns)
        self._here = None if isinstance(at, str) else (at.x_m, at.y_m)
        if self._here and not self._started:
            self._started = self._guessed = True
            self.docked = self._near(DOCKED_M) if self._dock else None
        if self._here and not self._near(2 * DOCKED_M) and (self.docked or self._plugged):
            # A person or a mission has moved the robot.
            self.docked, self._stuck = None, ''
            self._leave()
        if task or (self._charger and self._plugged is None and not (able or self.docked)):
            self._leave()
            self._spot, self._parked = -1, False
        if not isinstance(at, str) and (now_ns - self._sampled_ns >= SECOND or not self._ways_m):
            self._sampled_ns, way_m = now_ns, self._site.roadmap.distance
            self.consumption.sample(None if self._near(DOCKED_M) else level, at.smooth[:2])
            if math.dist(here := (at.x_m, at.y_m), self._ways_from) > WAYS_M:
                self._ways_from = here
                self._ways_m = {k: way_m(here, v.point) for k, v in self.chargers.items()}
                if math.inf in self._ways_m.values():
                    self._ways_from = math.inf, math.inf
        if level is not None and self._ways_m:
            self._watch(now_ns, level, able)
        board = self.board
        # While a robot must stay on its charger, nothing that it reads is urgent.
        stays = self._plugged is not None and self.off_duty and not board.faults
        active = self._queued or (board.robot in board.holders.values() and not stays)
        if board.poll(now_ns, SECOND if active else RENEW_NS):
            self._coordinate(now_ns, able and level is not None and not self._stuck)
        # Before the first read, the robot cannot know whether it holds the charger that it is on.
        ready = able and board.read_ns is not None and now_ns >= self._retry_ns
        self.errand = self._next(task) if ready else None

    def start_work(self, errand: Errand, index: int, told: EndCallback) -> Callable[[], object]:
        """Start the call of an errand."""
        assert self._dock is not None
        if errand.kind == 'undock':
            return self._dock.undock(errand.to, told)
        self.docked, self._guessed = errand.to, False
        return self._dock.dock(errand.to, told)

    def ended(self, now_ns: int, errand: Errand, failure: str) -> None:
        """Record the end of an errand that was not interrupted."""
        self.errand, self._retry_ns = None, now_ns + RETRY_NS * bool(failure)
        if errand.kind == 'undock':
            self._stuck = f'it cannot undock: {failure}' if failure and not self._guessed else ''
            self.docked = self.docked if self._stuck else None
        elif errand.kind == 'park':
            self._parked = not failure
            if failure:
                self._spot, self._bad_spot = -1, self._spot
        elif not failure:
            self._plugged = self._mark = self._level or 0.0
            self._deadline_ns = now_ns + self._timeout_ns
        else:
            self._failures += 1
            if self._failures >= ATTEMPTS:
                self._fail(now_ns, failure)

    # -- the battery -------------------------------------------------------------------------------

    @property
    def _full_m(self) -> float:
        return self.consumption.range_m or self._levels.range_m

    def _sound(self) -> list[str]:
        """Return the chargers without a known problem, or all if there are none."""
        cut_off = [name for name, way_m in self._ways_m.items() if way_m == math.inf]
        bad = {*self.board.faults, *self.lost, *cut_off}
        return [name for name in self.chargers if name not in bad] or list(self.chargers)

    def _way_m(self) -> float:
        # A pose in an obstacle has no path, which proves nothing about the battery.
        ways_m = [self._ways_m.get(name, math.inf) for name in self._sound()]
        return min([each for each in ways_m if each < math.inf], default=0.0)

    def _eager(self) -> bool:
        """Return whether the robot would charge before it must."""
        ahead = (self._levels.reserve + self._levels.charged) / 2
        limit = self._early if self._idle else self._levels.charged if self._settled else ahead
        return self._level is not None and self._level < limit and not (self.lent or self.loaded)

    def _watch(self, now_ns: int, level: float, able: bool) -> None:
        reserve, charged = self._levels.reserve, self._levels.charged
        if self._charger is None:
            way = DETOUR * self._way_m() / self._full_m if self._full_m else 0.0
            # Without a range, only a well charged robot takes the tasks by which it learns one.
            # After a restart, the first read brings back the range.
            low = reserve + way if self._full_m or self.board.read_ns is None else charged
            if self._idle:
                low = max(low, (reserve + charged) / 2)
            self._critical = self._duty.needs_charge or level < min(reserve / 2 + way, self._early)
            # A robot may also be charged by hand.
            self._urgent &= level < max(low + PROOF, charged) and level < FULL
            self._urgent |= self._critical or level < min(low, self._early)
        elif self._plugged is None:
            if not (able and self.board.connected(now_ns)):
                self._deadline_ns = max(self._deadline_ns, now_ns + round(WAY_S * SECOND))
            if now_ns > self._deadline_ns:
                self._fail(now_ns, 'it did not get there in time')
        elif level >= self._mark + RISE:
            self._mark, self._deadline_ns = level, now_ns + self._timeout_ns
            self._plugged = self._plugged or level
        elif now_ns > self._deadline_ns and level < self._early:
            self._fail(now_ns, f'its battery did not rise in {self._timeout_ns / SECOND:g} s')
        elif now_ns > self._deadline_ns or self._mark >= max(FULL, charged):
            self._leave()

    def _leave(self) -> None:
        self._charger = self._plugged = None

    def _fail(self, now_ns: int, reason: str) -> None:
        assert self._charger is not None
        name = self._charger.name
        self._failed_ns[name] = now_ns
        self._reports[name] = f'{self.board.robot}: {reason[:200]}', self.board.index(FAULTS + name)
        self._leave()

    # -- the other robots --------------------------------------------------------------------------

    def _usable(self, now_ns: int) -> list[str]:
        """Return the chargers that are worth a drive, nearest first."""
        board, avoid_ns, lost = self.board, 2 * self._timeout_ns, self.lost
        reach_m = (self._level or 0.0) * self.consumption.range_m or 1e9
        names = [
            name
            for name in sorted(self._ways_m, key=self._ways_m.__getitem__)
            if self._ways_m[name] <= reach_m
            and name not in lost
            and now_ns - self._failed_ns.get(name, now_ns - avoid_ns) >= avoid_ns
        ]
        sound = [x for x in names if x not in board.faults or board.age_ns(FAULTS + x) >= avoid_ns]
        # The fault may have been the other robot's.
        return sound or names * self._urgent

    def _coordinate(self, now_ns: int, able: bool) -> None:
        """Act on a new view of the keys."""
        board, level, robot = self.board, self._level or 0.0, self.board.robot
        if not self.consumption.range_m and robot in board.entries:
            self.consumption.range_m = board.entries[robot].range_m
        self._reports = {k: v for k, v in self._reports.items() if board.index(FAULTS + k) == v[1]}
        for name, (text, _) in self._reports.items():
            board.change(FAULTS + name, text)
        turns, leaving = board.turns(self._levels.charged)
        name = self._charger.name if self._charger else ''
        if board.index(HOLDERS + name) != self._claims.get(name) or robot in leaving:
            self._leave()
        held = [each for each in self.chargers.values() if board.holders.get(each.name) == robot]
        for charger in held:
            name, index = charger.name, board.index(HOLDERS + charger.name)
            if not self._charger and index != self._claims.get(name) and able and self._settled:
                self._claims[name] = index
                self._use(now_ns, charger)
            elif charger == self._charger:
                if name in board.faults and self._mark >= (self._plugged or math.inf) + PROOF:
                    board.change(FAULTS + name, None)
            elif self._here and not (self.docked or self._near() == charger or self._reports):
                self._claims[name] = index
                board.change(HOLDERS + name, None)
        usable = self._usable(now_ns)
        queues = able and not held and (self._settled if self._urgent else self._eager())
        self._turn = queues and turns.get(robot) in usable
        if self._turn and self._settled:
            board.change(HOLDERS + turns[robot], robot)
        self._hopeless = bool(self._ways_m) and not usable
        unknown = self._level is None and now_ns > self._deadline_ns
        yields = bool(held) and (self._charger is None or not self.off_duty or unknown)
        range_m = round(self.consumption.range_m, 1)
        entry = ChargeEntry(round(level, 3), (*usable,), self._urgent, yields, self._spot, range_m)
        # Only the head of the queue renews its entries, so writes do not grow with the fleet.
        self._queued = queues and not board.far_back(entry)
        board.publish(entry if self._queued else replace(entry, wants=()))

    def _use(self, now_ns: int, charger: Location) -> None:
        level, charged = self._level or 0.0, self._levels.charged
        early = level >= charged and not self._urgent
        self._enough = charged if early else max(charged, min(FULL, level + GAIN))
        self._charger, self._failures = charger, 0
        way_s = WAY_S + WAY_S_PER_M * min(self._ways_m[charger.name], 1e4)
        self._deadline_ns = now_ns + round(way_s * SECOND)
        self._urgent = self._critical = self._parked = False
        self._spot = -1

    # -- driving -----------------------------------------------------------------------------------

    def _near(self, within_m: float = 0.0) -> Location | None:
        """Return the charger that the robot is near; by default, so near that it blocks it."""
        here, within_m = self._here, within_m or 1.1 * self._site.graph.spacing
        if here is None:
            return None
        nearest = min(self.chargers.values(), key=lambda each: math.dist(here, each.point))
        return nearest if math.dist(here, nearest.point) <= within_m else None

    @cached_property
    def _spots(self) -> dict[int, Location]:
        site = self._site
        spots = site.roadmap.parking_spots([each.point for each in site.locations], corridors=True)
        return {each: Location('parking', *site.graph.points[each].tolist()) for each in spots}

    def _next(self, task: bool) -> Errand | None:
        charger, errand = self._charger, self.errand
        if self._plugged is not None:
            return None
        if errand and errand.kind == 'dock' and errand.to == charger:
            return errand
        if self.docked:
            plan = ExecutionPlan(('undocking',), near_m=math.inf, work_ns=DOCK_NS, step=PICKUP)
            return Errand('undock', self.docked, plan)
        if charger:
            works = ('docking',) * (self._dock is not None)
            plan = ExecutionPlan(works, near_m=ARRIVED_M, work_ns=DOCK_NS, heading=charger.heading)
            return Errand('dock', charger, plan)
        if task or self._parks or not (here := self._here):
            return None
        if self._spot < 0 or self._parked:
            blocks = self._near() and not self.lent
            if not (blocks or (self.off_duty and not self._parked)):
                return None
            taken = {self._bad_spot, *[each.spot for each in self.board.entries.values()]}
            free = [(math.dist(here, v.point), k) for k, v in self._spots.items() if k not in taken]
            self._spot, self._parked = min(free, default=(0.0, -1))[1], False
        if self._spot < 0:
            return None
        return Errand('park', self._spots[self._spot], ExecutionPlan())
