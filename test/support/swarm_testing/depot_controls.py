"""The operator's controls, and the other ways in which users keep a robot or a place."""

from __future__ import annotations

from functools import partial
import json
import math

from swarm_consensus.features.fleet.missions.messages import MissionRequest
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission
from swarm_testing.depot import DOOR, LOCATIONS
from swarm_testing.depot_episode import Episodes
from swarm_testing.depot_truth import TOWED, USER_GOAL, WAITING

# An episode waits this long for a robot to arrive.
ARRIVES_S = 50.0
ALARM_PERIOD_S = 5.0
NEW_LOCATION = 'annex'
NEW_PLACES = ((4.5, 6.0), (9.5, 2.0), (4.5, 2.0), (9.5, 6.0))


class Controls(Episodes):
    """See `depot_episode.py`."""

    def out_of_service(self, lasts_s):
        robot = self._order('OUT_OF_SERVICE')
        yield lasts_s
        yield from self._end_order(robot)

    def repair(self, lasts_s):
        depot = self._depot
        robot = self._order('OUT_OF_SERVICE')
        if (yield from self._until(lambda: depot.state.controls.may_be_off(robot), ARRIVES_S)):
            self._note('switch off', robot)
            self._switch_off(robot, depot.fleet.power_off)
            yield lasts_s
            self._switch_on(robot)
        yield from self._end_order(robot)

    def charge(self, lasts_s):
        robot = self._order('CHARGE')
        yield lasts_s
        yield from self._end_order(robot)

    def go_to(self, lasts_s):
        location = self._random.choice(LOCATIONS)
        robot = self._order('GO_TO', location)
        yield from self._take_place(location, lasts_s)
        yield from self._end_order(robot)

    def park_all(self, lasts_s):
        self._depot.park_all()
        yield lasts_s
        yield from self._insist(partial(self._depot.park_all, False))

    def alarm(self, lasts_s):
        depot = self._depot
        robots = self._random.sample(depot.running, self._random.randint(1, len(depot.running)))
        for _ in range(round(lasts_s / ALARM_PERIOD_S)):
            self._publish_alarm(robots, is_active=True)
            yield ALARM_PERIOD_S
        self._publish_alarm(robots, is_active=False)
        # A robot without a quorum may still forward its alarm, so the release waits for that.
        yield from self._until(lambda: 'alarm-pending' not in depot.findings(), math.inf)
        yield 2 * ALARM_PERIOD_S
        yield from self._insist(partial(depot.park_all, False))

    def stop(self, lasts_s):
        self._depot.stop()
        yield lasts_s
        yield from self._insist(self._depot.release_stop)

    def close(self, lasts_s):
        depot = self._depot
        random = self._random
        x_m = random.uniform(0.0, 12.0)
        y_m = random.uniform(0.0, 6.0)
        anywhere = x_m, y_m, x_m + random.uniform(0.5, 4), y_m + random.uniform(0.5, 4)
        # The end of a route is where its robot will park.
        ends = [route.points[-1] for route in depot.routes.routes.values()]
        spots = [(x / 1e3 - 0.6, y / 1e3 - 0.6, x / 1e3 + 0.6, y / 1e3 + 0.6) for x, y in ends]
        place = random.choice([DOOR, anywhere, random.choice(LOCATIONS), *spots[:1]])
        area = f'area_{depot.swarm.now_s:.0f}'
        self._note('closed floor', f'{area} at {place}')
        depot.close(area, place)
        yield lasts_s
        yield from self._insist(lambda: depot.reopen(area) or area not in depot.routes.closures)

    def manual(self, lasts_s):
        depot = self._depot
        robot = self._any_robot()
        if depot.fleet.robots[robot].nav2.goal == USER_GOAL:
            return
        self._note('manual robot', robot)
        depot.set_manual(robot, True)
        yield lasts_s
        yield from self._insist(partial(depot.set_manual, robot, False))

    def user_goal(self, lasts_s):
        """Send a goal past right of way, as RViz does by default. The gate holds the robot."""
        robot = self._any_robot()
        if robot in self._depot.routes.manual:
            # Nothing would keep such a robot away from the others.
            return
        nav2 = self._depot.fleet.robots[robot].nav2
        place = self._depot.locations[self._random.choice(LOCATIONS)]
        self._note('robot with a goal', robot)
        self._operator.displaced.add(robot)
        nav2.send(USER_GOAL, (*place, 0.0), self._depot.swarm.now_s)
        yield from self._until(lambda: nav2.goal != USER_GOAL, lasts_s)
        nav2.cancel(USER_GOAL)

    def mission(self, lasts_s):
        depot = self._depot
        location = self._random.choice(LOCATIONS)
        order = json.dumps({'at': location, 'seconds': round(lasts_s)}).encode()
        name = f'mission_{depot.swarm.now_s:.0f}'
        depot.change(MissionRequest, BeginMission(name, 'occupy', order))
        yield from self._take_place(location, lasts_s)

    def long_task(self, lasts_s):
        location = self._random.choice(LOCATIONS)
        task = self._operator.add(location, work=lasts_s, priority=9)
        yield from self._take_place(location, lasts_s)
        self._depot.cancel(task)

    def unanswered_confirmation(self, lasts_s):
        operator = self._operator
        location = self._random.choice(LOCATIONS)
        other = operator.other_location(location)
        if self._random.random() < 0.7:
            task = operator.add(location, other, priority=9, confirm_pickup=True)
        else:
            task = operator.add(other, location, priority=9, confirm_dropoff=True)
        operator.ignored.add(task)
        yield from self._until(partial(operator.awaits_confirmation, task), ARRIVES_S)
        yield from self._take_place(location, lasts_s)
        operator.ignored.remove(task)
        if operator.awaits_confirmation(task) and self._random.random() < 0.3:
            operator.resolve(task)

    def confirmation_of_absent_robot(self, lasts_s):
        """Send a robot away while it waits for a confirmation, and then confirm."""
        depot = self._depot
        operator = self._operator
        places = self._random.sample(LOCATIONS, 2)
        task = operator.add(*places, priority=9, confirm_pickup=True, confirm_dropoff=True)
        operator.ignored.add(task)
        waits = partial(operator.awaits_confirmation, task)
        if (yield from self._until(waits, ARRIVES_S)):
            robot = depot.state.tasks.itineraries[task].carrier
            battery = depot.body(robot).battery
            battery.level = min(battery.level, 0.18)
            yield lasts_s
            if waits():
                operator.confirm(task)
        operator.ignored.remove(task)

    def cancel(self, lasts_s):
        depot = self._depot
        if not (live := sorted(depot.state.tasks.live)):
            return
        task = self._random.choice(live)
        self._note('cancelled task', task)
        is_cancelled = depot.cancel(task)
        yield min(lasts_s, 10.0)
        book = depot.state.tasks
        is_left = task in book.loads.values() and not book.live[task].holders
        # The operator may have resumed the transport, by saying where its load is.
        if is_cancelled and is_left and book.itineraries[task].cancelled:
            self._note('give up', task)
            if depot.resolve(task, 'GIVE_UP') and self._truth.loads.get(task, WAITING) != WAITING:
                self._truth.loads[task] = TOWED

    def change_location(self, lasts_s):
        depot = self._depot
        for place in self._random.sample(NEW_PLACES, 2):
            if depot.set_location(NEW_LOCATION, place):
                self._operator.add(NEW_LOCATION, self._random.choice(LOCATIONS))
            yield lasts_s / 2
        depot.set_location(NEW_LOCATION, None)

    def _publish_alarm(self, robots, is_active):
        for robot in robots:
            if robot in self._depot.running:
                self._depot.alarm(robot, is_active)

    def _order(self, action, location=''):
        robot = self._any_robot()
        hand_back = self._random.random() < 0.5
        self._note('order with hand-back' if hand_back else 'order', f'{robot} {location}')
        self._depot.order(robot, action, location, hand_back=hand_back)
        return robot

    def _end_order(self, robot):
        yield from self._insist(partial(self._depot.order, robot, 'IN_SERVICE'))

    def _take_place(self, location, lasts_s):
        """Order loads from a location that a robot is about to take, so that others want it."""
        self._note('taken place', location)
        for _ in range(2):
            yield lasts_s / 10
            self._operator.add(location, self._operator.other_location(location), priority=5)
        yield lasts_s * 8 / 10
