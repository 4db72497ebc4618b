"""
Checks a depot by its true bodies, batteries and loads.

1. No robot stands for over two minutes while a task that it could do is open.
2. No transport is DONE without its load, and no load is picked up twice.
3. No robots touch, and none moves 5 s into a fleet stop.
4. No robot's activity contradicts the truth for over 30 s; `depot_activities.py` has the rules.
5. A battery at half of its reserve is on its way to a charger, or has a finding within 30 s.
6. A step that is confirmed far from its place is refused, or the response warns.
7. The record of work has each ended task with its status and times, and no gap but for a restore.
"""

from __future__ import annotations

import math

from swarm_consensus.features.fleet.tasks.messages import TermsRequest
from swarm_consensus.features.fleet.tasks.protocol.control_values import ConfirmStep
from swarm_consensus.views.work_record.gaps import RESTORED
from swarm_testing.depot import TIMEOUT_NS
from swarm_testing.depot_activities import ActivityRules
from swarm_testing.depot_truth import DELIVERED, RESERVE, WAITING, DepotTruth

STANDS_MAX_S = 120.0
# A robot stands while it stays within this distance.
STANDS_M = 0.5
# The fleet notices a silent robot in 10 s and an obstacle in 8 s, and reports every 5 s.
LAG_S = 30.0
BRAKES_S = 5.0
FAR_M = 2.0


class DepotChecker:
    """
    Call `check` every second or so.

    :ivar activities: the codes that the listing has shown.
    """

    def __init__(self, depot):
        self.truth = DepotTruth(depot)
        self.activities = set()
        self._depot = depot
        self._rules = ActivityRules(depot, self.truth)
        self._checked_s = depot.swarm.now_s
        # For each robot, where it stands, and for how much of that time it could have worked.
        self._stood = {}
        # Since when a condition has held without a break, by its name and robot.
        self._since_s = {}

    def check(self):
        depot = self._depot
        self.truth.observe()
        passed_s = depot.swarm.now_s - self._checked_s
        self._checked_s = depot.swarm.now_s
        assert depot.fleet.floor.robot_contacts == 0, 'robots have touched'
        self._check_ended_tasks()
        for robot in depot.swarm.robots:
            self._check_standing(robot, passed_s)
            self._check_stop(robot)
            self._check_battery(robot)
        for row in depot.listing(with_tasks=False).robots:
            self._check_activity(row)

    def confirm(self, task):
        """Confirm the step of a transport, and check the response."""
        was_far = self.is_far_from_step(task)
        response = self._depot.ask(TermsRequest, ConfirmStep(task), '', TIMEOUT_NS)
        is_silent = response.status.name == 'DECIDED' and not response.reason
        assert not (was_far and is_silent), f'{task} is confirmed from afar without a warning'

    def check_record(self, record):
        """Compare the `WorkRecords` with the task book, once all work has ended."""
        self._depot.run(2)
        history = record.history()
        assert all(gap.reason == RESTORED for gap in history.gaps), history.gaps
        for task in self._depot.state.tasks.newest_ended():
            rows = [x for x in history.items if x.kind == 'order' and x.name == task.name]
            (row,) = (each for each in rows if each.index == task.changed_index)
            assert row.status == task.status.name and row.ordered_at <= row.ended_at, row
            # A person may say that a load is delivered which no robot has begun to carry.
            if row.status == 'DONE' and not row.reason.startswith('a person says'):
                assert row.started_at and row.robots, row
                assert row.ordered_at <= row.started_at <= row.ended_at, row

    def is_far_from_step(self, task):
        """Return whether the robot of a transport is far from the place of its step."""
        trip = self._depot.state.tasks.itineraries[task]
        here = self._depot.body(trip.carrier).position
        return math.dist(here, trip.place.position[:2]) > FAR_M

    def _check_ended_tasks(self):
        book = self._depot.state.tasks
        for record in book.newest_ended():
            if record.status.name == 'CANCELLED':
                continue
            assert record.status.name == 'DONE', f'{record.name} has failed: {record.reason}'
            if len(book.itineraries[record.name].places) == 2:
                where = self.truth.loads.get(record.name, WAITING)
                assert where == DELIVERED, f'{record.name} is DONE, but its load is {where}'

    def _check_standing(self, robot, passed_s):
        here = self._depot.body(robot).position
        place, stood_s = self._stood.setdefault(robot, (here, 0.0))
        if math.dist(here, place) >= STANDS_M or self.truth.works(robot):
            self._stood[robot] = here, 0.0
        elif not self.truth.moves(robot) and (task := self.truth.task_for(robot)):
            self._stood[robot] = place, stood_s + passed_s
            assert stood_s + passed_s <= STANDS_MAX_S, f'{robot} stands; {task} is open'

    def _check_stop(self, robot):
        is_stopped = robot in self._depot.running and self.truth.is_stopped(robot)
        if self._lasted_s('stop', robot, is_stopped) > BRAKES_S:
            assert not any(self._depot.body(robot).velocity), f'{robot} moves during a stop'

    def _check_battery(self, robot):
        battery = self._depot.body(robot).battery
        is_unreported = (
            battery.level < RESERVE / 2
            and robot in self._depot.running
            and not (battery.charging or self._rules.drives_to_charger(robot))
            and not any(_is_about_battery(x, robot) for x in self._depot.fleet.findings())
        )
        lasted_s = self._lasted_s('battery', robot, is_unreported)
        assert lasted_s <= LAG_S, f'{robot} is at {battery.level:.0%} without a finding'

    def _check_activity(self, row):
        self.activities.add(row.activity)
        contradiction = self._rules.contradiction(row)
        assert self._lasted_s('activity', row.robot, contradiction) <= LAG_S, (
            f'{row.robot} is shown as {row.activity} ({row.text}; {row.reason}), '
            f'but {contradiction}'
        )

    def _lasted_s(self, condition, robot, holds):
        if not holds:
            self._since_s.pop((condition, robot), None)
            return 0.0
        return self._checked_s - self._since_s.setdefault((condition, robot), self._checked_s)


def _is_about_battery(finding, robot):
    names_robot = robot in finding.robots or robot in finding.text
    return names_robot and ('battery' in finding.text or 'charge' in finding.text)
