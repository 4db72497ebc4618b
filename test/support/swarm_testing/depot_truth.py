"""
What really happens in a depot: how the bodies move, where the loads are, and what holds a robot.

The log is read only for what people have asked for: tasks, orders, closed areas and reservations.
"""

from __future__ import annotations

from dataclasses import dataclass
import math

from swarm_consensus.core.base.geometry.types import point_to_metres
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.tasks.messages import TaskStepRenewal
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ONE_ROBOT
from swarm_testing.depot_floor import FreeFloor

WAITING = 'at its pickup'
DELIVERED = 'delivered'
TOWED = 'towed away'
# A body has moved once it is this far from where it stood, or has turned by this much.
MOVED_M = 0.05
TURNED_RAD = 0.2
# A robot is at a place within this distance.
AT_PLACE_M = 0.6
RESERVE = 0.2
# Below this level, a robot may have to charge before it takes a task.
LOW_LEVEL = 0.4
CHARGE_TIMEOUT_S = 40.0
# No robot can see that the power is back, so a charger that has failed is avoided for this long.
AVOIDED_S = 2 * CHARGE_TIMEOUT_S
# The name of a goal that a user sends straight to Nav2.
USER_GOAL = 'user'


@dataclass
class _Step:
    """A step that a worker was told to do."""

    award: int
    place: tuple[float, float]
    work_s: float
    begun_s: float


class DepotTruth:
    """
    Call `observe` every second or so.

    :ivar loads: where each load is that has been touched: on a robot, or one of the three places.
    :ivar cut_off: the robots that are out of radio range.
    """

    def __init__(self, depot):
        self.loads = {}
        self.cut_off = set()
        self.chargers = [each.point for each in depot.site.locations if each.charger]
        self._depot = depot
        self._floor = FreeFloor(depot)
        self._observed_s = depot.swarm.now_s
        # For each body, its pose after its last motion, and when that was seen.
        self._rests = {}
        # When each charger was last without power.
        self._unpowered_s = {}
        # The newest step of each robot, and the name of every step by robot, task and award.
        self._steps = {}
        self._step_names = {}
        depot.swarm.listen(self._on_output)
        depot.on_report = self._on_report

    def observe(self):
        now_s = self._observed_s = self._depot.swarm.now_s
        for charger in set(self.chargers).difference(self._depot.fleet.chargers):
            self._unpowered_s[charger] = now_s
        robots = map(self._depot.body, self._depot.swarm.robots)
        for body in (*robots, *self._bystanders()):
            pose, _ = self._rests.setdefault(body, (body.at, now_s))
            turned_rad = abs(math.remainder(body.at[2] - pose[2], math.tau))
            if math.dist(body.at[:2], pose[:2]) > MOVED_M or turned_rad > TURNED_RAD:
                self._rests[body] = body.at, now_s

    def _on_output(self, now_ns, robot, output):
        if not isinstance(output, TaskStepRenewal):
            return
        record = output.record
        trip = output.itinerary
        self._step_names[robot, record.name, record.award] = trip.step
        if robot not in self._steps or self._steps[robot].award != record.award:
            place = trip.place.position[:2]
            self._steps[robot] = _Step(record.award, place, record.task.work, now_ns / SECOND)

    def _on_report(self, robot, item):
        """Move a load when a worker reports a step as done."""
        if item.kind.name != 'DONE':
            return
        step = self._step_names[robot, item.task, item.award]
        where = self.loads.get(item.task, WAITING)
        if step == 'pickup' and where != robot:
            assert where == WAITING, f'{robot} picks up {item.task}, which is {where}'
            assert robot not in self.loads.values(), f'{robot} picks up a second load'
            self.loads[item.task] = robot
        elif step == 'dropoff' and where == robot:
            self.loads[item.task] = DELIVERED

    def unload(self, robot, to):
        self.loads.update({task: to for task, where in self.loads.items() if where == robot})

    # -- bodies ------------------------------------------------------------------------------------

    def stood_s(self, robot):
        return self._stood_s(self._depot.body(robot))

    def moves(self, robot):
        """Return whether a robot has moved between the last two observations."""
        return self.stood_s(robot) == 0.0

    def is_at(self, robot, place):
        return math.dist(self._depot.body(robot).position, place[:2]) < AT_PLACE_M

    def works(self, robot):
        """Return whether a robot does the work of its step at its place, and is not late."""
        step = self._steps.get(robot)
        if step is None or not self._depot.fleet.robots[robot].has_task:
            return False
        worked_s = min(self.stood_s(robot), self._observed_s - step.begun_s)
        return self.is_at(robot, step.place) and worked_s <= step.work_s

    def is_loaded(self, robot):
        """Return whether a robot has a load, or a person must first say that it has none."""
        return robot in self.loads.values() or robot in self._depot.state.tasks.loads

    def goal(self, robot):
        """Return the place to which a robot's worker wants to drive, or None."""
        return self._depot.fleet.robots[robot].goal

    def has_failed(self, charger):
        """Return whether a charger is without power, or has been lately."""
        return self._observed_s - self._unpowered_s.get(charger, -math.inf) <= AVOIDED_S

    def closed_areas(self):
        """Return the areas that only a person reopens; the others stand for obstacles."""
        closures = self._depot.routes.closures.values()
        return [each for each in closures if not each.until_ms]

    def _stood_s(self, body):
        _, since_s = self._rests.get(body, (None, self._observed_s))
        return self._observed_s - since_s

    def _bystanders(self):
        crowd = self._depot.fleet.crowd
        return (*crowd.people, *crowd.carts)

    # -- what holds a robot ------------------------------------------------------------------------

    @property
    def in_contact(self):
        return [robot for robot in self._depot.running if robot not in self.cut_off]

    def is_stopped(self, robot):
        return self._depot.fleet.robots[robot].routes.held.stopped

    def has_order(self, robot):
        controls = self._depot.state.controls
        return controls.parked is not None or robot in controls.orders

    def has_mission(self, robot):
        missions = self._depot.state.missions.running.values()
        return any(step.robot == robot for row in missions for step in row.activities.values())

    def cannot_drive(self, robot):
        """Return whether a robot may not or cannot follow a route, wherever that leads."""
        depot = self._depot
        view = depot.routes
        report = depot.swarm.status(robot)
        if report is None or not report.status.has_quorum or self.is_stopped(robot):
            return True
        if robot in view.manual or depot.fleet.robots[robot].nav2.goal == USER_GOAL:
            return True
        if any(robot in view.routes[x].conflicts for x in view.manual if x in view.routes):
            # A robot stands while it is within the wide area of one that is driven by hand.
            return True
        # A robot that is off since a restore, or in manual mode, may be anywhere.
        unlocated = {*view.manual, *(x.robot for x in view.routes.values() if x.unconfirmed)}
        return depot.body(robot).battery.empty or not unlocated.issubset(self.in_contact)

    def is_occupied(self, robot):
        """Return whether a robot has a cause to stay where it is, other than traffic."""
        depot = self._depot
        book = depot.state.tasks
        load = book.loads.get(robot)
        return (
            self.cannot_drive(robot)
            or self.works(robot)
            or self.has_order(robot)
            or self.has_mission(robot)
            or depot.body(robot).battery.charging
            or (load is not None and not book.live[load].holders)
        )

    def is_available(self, robot):
        """Return whether nothing keeps a robot from a new task."""
        least_level = RESERVE if self._depot.fleet.robots[robot].has_task else LOW_LEVEL
        is_low = self._depot.body(robot).battery.level < least_level
        return not (is_low or self.is_loaded(robot) or self.is_occupied(robot))

    def task_for(self, robot):
        """Return an open task that a robot could do, or ''."""
        if not self.is_available(robot):
            return ''
        book = self._depot.state.tasks
        for name, record in book.live.items():
            if record.holders or book.carried(name) or not _may_take(robot, record.task):
                continue
            if self.reaches(robot, *(each.position for each in book.itineraries[name].places)):
                return name
        return ''

    def has_way(self, robot, among_robots=True):
        """Return whether a robot reaches its goal, or without one the end of its route."""
        goal = self.goal(robot)
        if goal is None and (route := self._depot.routes.routes.get(robot)):
            goal = point_to_metres(route.points[-1])
        return goal is not None and self.reaches(robot, goal, among_robots=among_robots)

    def reaches(self, robot, *places, among_robots=True):
        """
        Return whether a robot has a way with room to spare to all places.

        :param among_robots: whether occupied robots are in the way; those that are off always are.
        """
        depot = self._depot
        others = [x for x in depot.running if among_robots and x != robot and not self.moves(x)]
        return self._floor.connects(
            depot.body(robot).position,
            places,
            in_contact=self.in_contact,
            areas=self.closed_areas(),
            robots=filter(self.is_occupied, others),
            bystanders=[each for each in self._bystanders() if self._stood_s(each)],
        )


def _may_take(robot, task):
    """Return whether a task is for any robot, or for this one."""
    return task.group == ONE_ROBOT + robot or not task.group.startswith(ONE_ROBOT)
