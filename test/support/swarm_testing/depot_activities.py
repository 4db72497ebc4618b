"""For each `ActivityCode`, what must be true of a robot that is shown with it."""

from __future__ import annotations

import re

from swarm_consensus.core.base.geometry.types import point_to_mm
from swarm_consensus.features.fleet.controls.listing import ActivityCode
from swarm_testing.depot_truth import RESERVE


class ActivityRules:
    """Each rule is named after its code, and returns what contradicts a row of the listing."""

    def __init__(self, depot, truth):
        self._depot = depot
        self._truth = truth
        self._rules = {code: getattr(self, f'_{code}') for code in ActivityCode}

    def contradiction(self, row):
        """Return why a row is wrong at this moment, or ''."""
        if row.robot in self._truth.in_contact:
            return self._rules[row.activity](row) or ''
        says_off = row.activity == ActivityCode.UNKNOWN or (
            row.activity == ActivityCode.OUT_OF_SERVICE and 'it is off' in row.reason
        )
        return '' if says_off else 'it is off, or out of range'

    def _free(self, row):
        truth = self._truth
        robot = row.robot
        if truth.cannot_drive(robot):
            return 'it cannot drive'
        if truth.is_loaded(robot) or self._depot.fleet.robots[robot].has_task:
            return 'it has a load or a task'
        if truth.has_order(robot) or truth.has_mission(robot):
            return 'it has an order or a mission'
        return self._depot.body(robot).battery.level < RESERVE and 'its battery is too low'

    def _working(self, row):
        truth = self._truth
        return not (truth.moves(row.robot) or truth.works(row.robot)) and 'it stands'

    def _loaded(self, row):
        return self._working(row) or (not self._truth.is_loaded(row.robot) and 'it is empty')

    def _waits_for_robot(self, row):
        if self._truth.moves(row.robot):
            return 'it moves'
        return not self._names_root(row) and 'no robot that it names causes the wait'

    def _blocked(self, row):
        truth = self._truth
        if truth.moves(row.robot):
            return 'it moves'
        if not row.reason:
            return 'it gives no reason'
        return not self._is_hindered(row.robot) and 'nothing is in its way'

    def _awaits_confirmation(self, row):
        if not self._truth.is_loaded(row.robot):
            return 'it has no load'
        place = self._depot.state.tasks.itineraries[row.task].place
        return not self._truth.is_at(row.robot, place.position) and f'it is not at {place.title}'

    def _needs_person(self, row):
        truth = self._truth
        has_cause = truth.is_loaded(row.robot) or truth.has_order(row.robot)
        return not (has_cause or self._lacks_charger(row.robot)) and 'it needs no help'

    def _mission(self, row):
        return not self._truth.has_mission(row.robot) and 'no mission has it'

    def _waits_for_charger(self, row):
        if self._depot.body(row.robot).battery.charging:
            return 'it charges'
        return not self._lacks_charger(row.robot) and 'all chargers are free'

    def _charging(self, row):
        has_power = self._depot.body(row.robot).battery.charging
        return not (has_power or self.drives_to_charger(row.robot)) and 'it stands without power'

    def _parking(self, row):
        if self._depot.state.controls.parked is None:
            return 'the robots are released'
        return self._under_way(row)

    def _parked(self, row):
        if self._depot.state.controls.parked is None:
            return 'the robots are released'
        return self._arrived(row)

    def _out_of_service(self, row):
        held = self._depot.state.controls.orders.get(row.robot)
        if held is None:
            return 'it has no such order'
        if row.progress != 'arrived':
            # The robot first ends its work, and reports an order that it cannot follow.
            truth = self._truth
            is_busy = truth.is_loaded(row.robot) or truth.has_mission(row.robot)
            return not is_busy and row.progress != 'failed' and self._under_way(row)
        place = held.order.place
        if place is not None and not self._truth.is_at(row.robot, place.position):
            return f'it is not at {place.title}'
        return self._arrived(row)

    def _stopped(self, row):
        if self._truth.moves(row.robot):
            return 'it moves'
        return not self._truth.is_stopped(row.robot) and 'it is released'

    def _unavailable(self, row):
        return self._truth.works(row.robot) and 'it works'

    def _no_worker(self, row):
        return 'it has a worker'

    def _unknown(self, row):
        in_contact = self._truth.in_contact
        # The quorum of a swarm without one robot also depends on who votes, and on lost disks.
        return len(in_contact) == len(self._depot.swarm.robots) and 'all robots are in contact'

    def drives_to_charger(self, robot):
        return self._truth.moves(robot) and self._truth.goal(robot) in self._truth.chargers

    def _under_way(self, row):
        if self._truth.moves(row.robot) or self._names_root(row):
            return ''
        return not self._is_hindered(row.robot) and 'it stands'

    def _arrived(self, row):
        if self._truth.moves(row.robot):
            return 'it moves'
        x_mm, y_mm = point_to_mm(self._depot.body(row.robot).position)
        for area in self._truth.closed_areas():
            is_inside = area.a[0] < x_mm < area.b[0] and area.a[1] < y_mm < area.b[1]
            if is_inside and area.name not in f'{row.reason} {self._depot.findings()}':
                return f'it is in the closed area {area.name}'
        return ''

    def _names_root(self, row):
        named = set(re.findall(r'robot_\d+', row.reason)) - {row.robot}
        return any(map(self._is_root, named))

    def _is_root(self, robot):
        """Return whether a robot does something else than wait for another one."""
        truth = self._truth
        if truth.moves(robot) or truth.is_occupied(robot):
            return True
        return not truth.has_way(robot, among_robots=False)

    def _is_hindered(self, robot):
        return self._truth.cannot_drive(robot) or not self._truth.has_way(robot)

    def _lacks_charger(self, robot):
        """Return whether a charger has no power, is out of reach, or serves another robot."""
        depot = self._depot
        truth = self._truth
        if truth.cannot_drive(robot) or depot.state.controls.parked is not None:
            return True
        others = [each for each in depot.swarm.robots if each != robot]
        for charger in truth.chargers:
            is_taken = any(truth.goal(other) == charger for other in others)
            if is_taken or truth.has_failed(charger) or not truth.reaches(robot, charger):
                return True
        return False
