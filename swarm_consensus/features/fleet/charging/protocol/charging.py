"""Connects one robot's battery, queue and visit; docs/charging.md states the rules."""

from __future__ import annotations

from collections.abc import Callable
import math
from typing import TYPE_CHECKING

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.battery import DANGER_SHARE, BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.board import (
    RANGE_MAX_M,
    RENEW_NS,
    ChargeEntry,
    ChargerBoard,
    ChargerStore,
)
from swarm_consensus.features.fleet.charging.protocol.consumption import RangeMeter
from swarm_consensus.features.fleet.charging.protocol.dock import DOCKED_M, DockBelief
from swarm_consensus.features.fleet.charging.protocol.errand import ChargerDock, Errand, ErrandKind
from swarm_consensus.features.fleet.charging.protocol.need import CALL_AHEAD, ChargeNeed, Urgency
from swarm_consensus.features.fleet.charging.protocol.parking import NO_SPOT, WaitingSpot
from swarm_consensus.features.fleet.charging.protocol.power import LAG_NS, Power
from swarm_consensus.features.fleet.charging.protocol.presumption import DockPresumption, OtherRoute
from swarm_consensus.features.fleet.charging.protocol.queue import (
    ChargerQueue,
    QueueRequest,
    QueueStage,
)
from swarm_consensus.features.fleet.charging.protocol.status import (
    ON_WAY_CODE,
    QUEUE_CODE,
    ChargingStatus,
    unconfirmed,
)
from swarm_consensus.features.fleet.charging.protocol.visit import ChargerVisit, VisitStage
from swarm_consensus.features.fleet.charging.protocol.ways import ChargerWays
from swarm_consensus.features.fleet.driving.protocol.calls import EndCallback
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.site.blockages import BlockedFloor

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site

# Factor on distances, for detours and errors of the measurement.
DETOUR = 1.25
# The period of the range's samples, and of the reads of a robot that expects its turn.
SAMPLE_NS = SECOND
# A called robot is near its charger within this path distance.
NEAR_M = 3.0
# A robot that has lost its turn expects it back for this long.
TURN_NS = 20 * SECOND
# After a longer downtime, a stored level says nothing about the battery.
RECALL_S = 300
# A robot needs help when only this share of its reserve is left.
EMPTY_SHARE = 0.25


@value
class RobotSituation:
    """
    What the worker knows about its robot.

    :param located: the pose, or why it is unknown.
    :param moved_ns: when the robot last drove or turned.
    :param can_drive: whether nothing keeps it from an errand.
    :param lent: whether a mission has it.
    :param loaded: whether it carries a load.
    :param may_charge: False keeps it off the chargers, whatever its level.
    :param must_charge: True sends it to a charger until it is nearly full.
    :param blocked: the floor through which no route leads.
    :param routes: those of the other robots; None while they are unknown.
    :param lidar_off: whether the lidar sends nothing, if that is known.
    """

    located: RobotLocation | str
    moved_ns: int
    has_task: bool
    can_drive: bool
    lent: bool = False
    loaded: bool = False
    blocked: BlockedFloor | None = None
    may_charge: bool = True
    must_charge: bool = False
    routes: tuple[OtherRoute, ...] | None = ()
    lidar_off: bool = False


class Charging:
    """
    The charging of one robot. Call `step` periodically, after that of the gauge.

    :param wall_s: returns the time of day, which outlasts a restart.
    :param dock: None if the robot charges where it stands.
    :param dock_m: the setting `site.dock_distance`.
    :param parks: whether the driver parks an idle robot, as it does with right of way.
    :ivar errand: what the robot should be doing now.
    :ivar unreached: why the robot did not reach each charger, until it has reached one.
    """

    def __init__(
        self,
        robot: str,
        site: Site,
        gauge: BatteryGauge,
        *,
        store: ChargerStore,
        wall_s: Callable[[], float],
        dock: ChargerDock | None = None,
        dock_m: float = 0.0,
        parks: bool = False,
    ) -> None:
        settings = gauge.settings
        self.gauge = gauge
        self.meter = RangeMeter(settings.battery_range)
        self.dock = None if dock is None else DockBelief(dock, gauge, dock_m)
        self.visit = ChargerVisit(gauge, self.dock)
        self._ways = ChargerWays(site, dock_m)
        board = ChargerBoard(robot, self._ways.chargers, store)
        self.queue = ChargerQueue(board, round(settings.charge_timeout * SECOND))
        self.presumption: DockPresumption | None = None
        if self.dock is not None:
            self.presumption = DockPresumption(
                self._ways.chargers, board, gauge=gauge, dock=self.dock, dock_m=dock_m
            )
        self.errand: Errand | None = None
        self.unreached: dict[str, str] = {}
        self._need = ChargeNeed(gauge)
        self._spot = WaitingSpot(site)
        self._parks = parks
        self._wall_s = wall_s
        self._level: float | None = None
        self._sampled_ns: int | None = None
        # The chargers that were worth a drive at the last view of the board; None before the first.
        self._usable: list[str] | None = None
        # During a visit, the robot takes no tasks below this level; None if it stays on duty.
        self._target: float | None = None
        # When the robot last had its turn, until TURN_NS later.
        self._turn_ns: int | None = None
        # The charger near which `_spot` was chosen, or ''.
        self._waits_near = ''
        # Whether the robot queued, or could go on with its visit, at the last view of the board.
        self._seeks_charger = False

    @staticmethod
    def applies(site: Site | None, gauge: BatteryGauge) -> bool:
        """Return whether there is a charger, and the battery is not ignored."""
        has_charger = site is not None and any(each.charger for each in site.usable_locations)
        return has_charger and bool(gauge.settings.battery_reserve)

    # -- what the worker reports -------------------------------------------------------------------

    @property
    def stays(self) -> bool:
        """Whether the robot must not be parked."""
        return bool(self.visit.charger or self.visit.docked or self.pose_problem)

    @property
    def pose_problem(self) -> str:
        """Why the robot must not move on the pose that it has after a start in its dock, or ''."""
        return self.presumption.obstacle if self.presumption else ''

    @property
    def level(self) -> float | None:
        """The level at the last step; None if it is unknown."""
        return self._level

    @property
    def is_nearly_full(self) -> bool:
        """Whether further charging gains little."""
        return (self._level or 0.0) >= min(self.gauge.full, self.gauge.top) - CALL_AHEAD

    @property
    def at_charger(self) -> bool:
        """Whether the battery may be connected to a charger."""
        return self.visit.stage is VisitStage.CHARGING or self.visit.docked is not None

    @property
    def off_duty(self) -> bool:
        """Whether the robot takes no tasks until it has charged."""
        if self.visit.charger is not None:
            return not self._has_enough or self._tops_up
        urgency = self._need.urgency
        must_wait = urgency is Urgency.URGENT or self.queue.stage is QueueStage.CALLED
        return urgency is Urgency.CRITICAL or (must_wait and self._need.is_settled)

    @property
    def stranded(self) -> str:
        """Why the robot needs a person, or ''."""
        if self.visit.stuck or self.visit.stage is VisitStage.CHARGING or self._level is None:
            return self.visit.stuck
        has_none = self._usable == [] and bool(self._ways.ways_m)
        if has_none and self._need.urgency >= Urgency.URGENT:
            closed = ', '.join(sorted(self._ways.closed))
            text = 'it must charge, and can reach no charger that works'
            return f'{text}; the floor at {closed} is closed or blocked' if closed else text
        empty = EMPTY_SHARE * self.gauge.settings.battery_reserve
        if self._level < empty and not self.gauge.sag.is_unknown:
            return 'its battery is nearly empty, and it is not on a charger'
        return ''

    def is_provided_for(self, now_ns: int) -> bool:
        """Return whether the robot is connected to a charger, or has time to wait for its turn."""
        if self.visit.power is not None:
            return True
        has_time = (self._level or 0.0) >= DANGER_SHARE * self.gauge.settings.battery_reserve
        return has_time and self._seeks_charger and self.queue.board.connected(now_ns)

    @property
    def status(self) -> ChargingStatus | None:
        """What the robot does about its battery; None if nothing."""
        visit = self.visit
        if self._level is None:
            return None
        if visit.charger is None or visit.stuck:
            if self.stranded:
                return ChargingStatus('no_charger', self.stranded)
            if self.off_duty:
                awaited = self.queue.charger or 'a charger'
                return ChargingStatus(QUEUE_CODE, f'it waits for {awaited}')
            return None
        name = visit.charger.name
        if visit.power is None and visit.has_lost_power:
            return unconfirmed(name, 'it must dock again')
        if visit.power is None:
            doing = 'drives to' if visit.docked is None else 'docks at'
            return ChargingStatus(ON_WAY_CODE, f'it {doing} {name}')
        if visit.power.is_unconfirmed:
            denies = self.gauge.denies_power
            why = 'its battery reports no power' if denies else 'its level is not rising'
            return unconfirmed(name, why)
        if visit.power.state is not Power.CHARGING:
            return ChargingStatus('charging', f'it waits for power at {name}')
        text = f'it charges at {name}'
        if source := self.gauge.estimated_from:
            text += f'; its battery reads too high there, so the level is estimated from {source}'
        return ChargingStatus('charging', text)

    def refusal(self) -> TaskRefusal | None:
        """Return why charging keeps the robot from tasks."""
        if self.visit.stuck:
            return TaskRefusal('no_charger', self.visit.stuck)
        if self.pose_problem:
            return TaskRefusal('pose_in_doubt', self.pose_problem)
        status = self.status
        return TaskRefusal(status.code, status.text) if status and self.off_duty else None

    def range_m(self, unlimited_m: float) -> float:
        """Return how far the robot may drive for tasks, and still reach a charger afterwards."""
        if self._keeps_turn or self._need.urgency >= Urgency.URGENT:
            return 0.0
        if self._level is None or not self.meter.range_m:
            return unlimited_m
        sound = self._sound_chargers()
        left_m = (self._level - self.gauge.settings.battery_reserve) * self.meter.range_m / DETOUR
        # The return is at most the longest path to a charger, or the trip plus the present path.
        allowed_m = max(
            left_m - self._ways.farthest_m(sound), (left_m - self._ways.way_m(sound)) / 2, 0.0
        )
        return float(math.floor(min(allowed_m, unlimited_m)))

    # -- stepping ----------------------------------------------------------------------------------

    def step(self, now_ns: int, robot: RobotSituation) -> None:
        """Advance all parts, and update `errand`."""
        self._observe(now_ns, robot)
        if self.queue.board.poll(now_ns, self._read_period_ns()):
            self._coordinate(now_ns, robot)
        # Before the first read, the robot cannot know whether it holds the charger that it is on.
        if self.queue.board.read_ns is not None:
            self._step_visit(now_ns, robot)
            self._choose_spot(now_ns, robot)
        self.errand = None
        if robot.can_drive and not self.pose_problem:
            self.errand = self.visit.errand(now_ns) if self.stays else self._spot.errand

    def start_call(self, errand: Errand, told: EndCallback) -> Callable[[], object]:
        """Start the call of an errand that docks or undocks; return its cancel function."""
        assert self.dock is not None
        call = self.dock.dock if errand.kind is ErrandKind.DOCK else self.dock.undock
        return call(errand.to, told)

    def ended(self, now_ns: int, errand: Errand, failure: str) -> None:
        """Record the end of an errand that was not interrupted; `failure` is '' for a success."""
        if errand.kind is not ErrandKind.PARK:
            self.visit.ended(now_ns, errand, failure)
            self._conclude_visit(now_ns)
        elif errand == self._spot.errand:
            self._spot.ended(now_ns, failure)
        if errand.kind is ErrandKind.DRIVE and not failure:
            self.unreached.clear()

    def _observe(self, now_ns: int, robot: RobotSituation) -> None:
        self._level = self.gauge.level(now_ns)
        self._need.observe(now_ns, has_task=robot.has_task, lent=robot.lent, loaded=robot.loaded)
        at = robot.located
        self._ways.here = None if isinstance(at, str) else (at.x_m, at.y_m)
        if not isinstance(at, str):
            if self.dock is not None:
                self.dock.observe(at, self._ways.nearest(DOCKED_M))
            if self._sampled_ns is None or now_ns - self._sampled_ns >= SAMPLE_NS:
                self._sampled_ns = now_ns
                self._ways.update()
                self._measure_range(now_ns, at)
        if self.presumption is not None:
            is_settled = self.visit.power is not None or now_ns - robot.moved_ns >= LAG_NS
            self.presumption.step(
                now_ns, at, robot.routes, lidar_off=robot.lidar_off, is_settled=is_settled
            )
        if self._level is not None and self._ways.ways_m and self.visit.charger is None:
            self._need.judge(self._level, self._way_share())
            if robot.must_charge and not self.is_nearly_full:
                self._need.urgency = max(self._need.urgency, Urgency.URGENT)

    def _measure_range(self, now_ns: int, at: RobotLocation) -> None:
        gauge = self.gauge
        if self._ways.nearest(DOCKED_M) is not None or not gauge.shows_consumption(now_ns):
            self.meter.interrupt()
        else:
            x_m, y_m, _ = at.smooth
            self.meter.sample((x_m, y_m), gauge.level_at_rest(now_ns), gauge.sag.amount)

    def _sound_chargers(self) -> list[str]:
        return self._ways.sound({*self.queue.board.faults, *self.queue.lost})

    def _way_share(self) -> float | None:
        """Return the charge for the drive to a charger; None if the range is unknown."""
        if self.meter.range_m:
            return DETOUR * self._ways.way_m(self._sound_chargers()) / self.meter.range_m
        # After a restart, the first read may bring back the range.
        return 0.0 if self.queue.board.read_ns is None else None

    # -- the queue ---------------------------------------------------------------------------------

    @property
    def _keeps_turn(self) -> bool:
        """
        Whether the robot takes no further task, and counts as urgent, because it is its turn.

        Otherwise the turn would wander between busy robots, while the charger stands empty.
        """
        return self._turn_ns is not None

    @property
    def _has_enough(self) -> bool:
        """Whether the robot of a visit could work again."""
        target = self.gauge.charged if self._target is None else self._target
        return (self._level or 0.0) >= target

    @property
    def _tops_up(self) -> bool:
        """Whether the robot of a visit charges on, because the chargers limit the fleet."""
        if self._target is None or self._need.is_engaged:
            return False
        return bool(self.queue.waiting(self._need.room_level)) and self.queue.others_work()

    def _yields(self, now_ns: int) -> bool:
        """Return whether the robot of a visit would make room for the next one."""
        gauge = self.gauge
        if self._level is None:
            return self.visit.power is not None and self.visit.power.is_overdue(now_ns)
        if not self._has_enough:
            return False
        danger = DANGER_SHARE * gauge.settings.battery_reserve
        waiting = self.queue.waiting(self._need.room_level)
        in_danger = any(each.level < danger for each in waiting)
        return in_danger or self.is_nearly_full or not self._tops_up

    def _read_period_ns(self) -> int:
        queue = self.queue
        if queue.stage is QueueStage.HOLDING:
            own = queue.board.entries.get(queue.board.robot)
            stays = self.visit.power is not None and own is not None and not own.yields
            return RENEW_NS if stays and not queue.board.faults else SAMPLE_NS
        return RENEW_NS if queue.stage is QueueStage.OUTSIDE and not queue.held else SAMPLE_NS

    def _coordinate(self, now_ns: int, robot: RobotSituation) -> None:
        """Act on a new view of the board."""
        queue = self.queue
        if self._usable is None:
            self._recall()
        self._ways.block(robot.blocked)
        self._usable = self._usable_chargers(now_ns)
        claim = queue.claim
        queue.update(self._request(now_ns, robot, self._usable), self._need.room_level)
        if queue.has_turn:
            self._turn_ns = now_ns
        elif queue.stage is QueueStage.HOLDING or now_ns - (self._turn_ns or 0) > TURN_NS:
            self._turn_ns = None
        if queue.claim != claim:
            self.visit.end(now_ns)
        if queue.stage is QueueStage.HOLDING and self.visit.charger is None:
            self._target = self._need.take_target(self._level or 0.0)
            charger = self._ways.chargers[queue.charger]
            self.visit.begin(now_ns, charger, self._ways.way_m([charger.name]))
        if self.visit.power is not None and self.visit.power.has_gained:
            queue.clear_fault()

    def _recall(self) -> None:
        """Restore what this robot has stored before a restart."""
        if (own := self.queue.board.entries.get(self.queue.board.robot)) is None:
            return
        self.meter.recall(own.range_m)
        if abs(own.wall_s - round(self._wall_s())) <= RECALL_S:
            self.gauge.recall(own.level, on_charger=bool(self.queue.held))

    def _usable_chargers(self, now_ns: int) -> list[str]:
        # A reading of 0 may be clamped, so such a robot tries any charger.
        reach_m = (self._level or 0.0) * self.meter.trusted_m or RANGE_MAX_M
        urgent = self._need.urgency >= Urgency.URGENT
        return self.queue.usable(now_ns, self._ways.reachable(reach_m), urgent=urgent)

    def _request(self, now_ns: int, robot: RobotSituation, usable: list[str]) -> QueueRequest:
        need = self._need
        is_able = (
            robot.can_drive
            and robot.may_charge
            and self._level is not None
            and not self.visit.stuck
        )
        queues = is_able and need.urgency >= Urgency.EARLY
        self._seeks_charger = queues or (is_able and self.visit.charger is not None)
        is_urgent = need.urgency >= Urgency.URGENT or (queues and self._keeps_turn)
        entry = ChargeEntry(
            level=round(self._published_level(), 3),
            wants=tuple(usable) if queues else (),
            urgent=is_urgent,
            yields=self._yields(now_ns),
            spot=self._spot.spot,
            range_m=round(self.meter.measured_m, 1),
            near=self._is_near(),
            busy=not need.is_settled,
            wall_s=round(self._wall_s()),
            dock_pose=self.presumption.kept if self.presumption else (),
            powered=self.gauge.has_power,
        )
        blocked = self._ways.blocked()
        docked = self.visit.docked
        return QueueRequest(
            entry,
            may_start=is_able and need.is_settled,
            blocks=None if self._ways.here is None else blocked.name if blocked else '',
            docked=docked.name if docked else '',
        )

    def _published_level(self) -> float:
        """Return the level; while it is unknown, the stored one, which a restart may recall."""
        if self._level is not None:
            return self._level
        board = self.queue.board
        return board.entries.get(board.robot, ChargeEntry()).level

    def _is_near(self) -> bool:
        """Return whether a called robot is ready to take over its charger."""
        if self.queue.stage is not QueueStage.CALLED or not self._need.is_settled:
            return False
        has_parked = self._waits_near == self.queue.charger and self._spot.errand is None
        return has_parked or self._ways.way_m([self.queue.charger]) <= NEAR_M

    # -- driving -----------------------------------------------------------------------------------

    def _step_visit(self, now_ns: int, robot: RobotSituation) -> None:
        visit = self.visit
        if self._must_end_visit(robot):
            visit.end(now_ns)
        visit.step(now_ns, self._ways.here)
        if not self.queue.board.connected(now_ns):
            visit.excuse_delay(now_ns)
        has_choice = any(name not in self.queue.board.holders for name in self._usable or ())
        visit.watch_way(now_ns, robot.moved_ns, has_choice=has_choice)
        self._conclude_visit(now_ns)

    def _conclude_visit(self, now_ns: int) -> None:
        """Tell the queue if the visit has ended."""
        visit = self.visit
        if (failure := visit.take_failure()) is not None:
            if failure.reached:
                self.queue.report_fault(now_ns, failure.charger, failure.reason)
            else:
                self.queue.avoid(now_ns, failure.charger)
                self.unreached[failure.charger] = failure.reason
        if visit.charger is None and self.queue.stage is QueueStage.HOLDING:
            self.queue.give_up()

    def _must_end_visit(self, robot: RobotSituation) -> bool:
        visit = self.visit
        if visit.charger is None:
            return False
        if robot.has_task or not robot.may_charge or (robot.lent and not self.off_duty):
            return True
        # A robot that cannot get there does not keep a charger from the others.
        is_closed = visit.charger.name in self._ways.closed
        return not self.at_charger and (is_closed or not robot.can_drive)

    def _choose_spot(self, now_ns: int, robot: RobotSituation) -> None:
        """Wait near a charger once called. Without right of way, also park out of the way."""
        spot = self._spot
        here = self._ways.here
        called = self.queue.charger if self.queue.stage is QueueStage.CALLED else ''
        if robot.has_task or self.stays or not robot.may_charge or (self._parks and not called):
            spot.clear()
            self._waits_near = ''
            return
        if here is None:
            return
        taken = [each.spot for each in self.queue.board.entries.values() if each.spot != spot.spot]
        if called and self._waits_near != called and self._need.is_settled:
            self._waits_near = called
            if self._ways.way_m([called]) > NEAR_M:
                spot.choose(now_ns, self._ways.chargers[called].point, taken)
        elif not self._parks and spot.errand is None:
            blocks = self._ways.blocked() is not None and not robot.lent
            if blocks or (self.off_duty and spot.spot == NO_SPOT):
                spot.choose(now_ns, here, taken)
