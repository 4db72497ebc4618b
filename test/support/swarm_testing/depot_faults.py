"""The faults that the depot's simulation injects into robots, chargers and disks."""

from __future__ import annotations

from dataclasses import replace

from swarm_testing.depot_episode import Episodes
from swarm_testing.depot_truth import TOWED

# A dip of the voltage lowers the reported level by this much.
DIP = 0.25
DIP_S = (2.0, 8.0)
# The time until a person comes to a robot, or restores a backup.
REACTS_S = (5.0, 40.0)


class Faults(Episodes):
    """See `depot_episode.py`."""

    def death(self, lasts_s):
        yield from self._outage(self._depot.fleet.power_off, lasts_s)

    def shutdown(self, lasts_s):
        yield from self._outage(self._depot.shut_down, lasts_s)

    def cut_off(self, lasts_s):
        radio = self._depot.swarm.radio
        robot = self._any_robot()
        self._note('out of range', robot)
        radio.split([[robot], [each for each in self._depot.swarm.robots if each != robot]])
        self._truth.cut_off.add(robot)
        yield lasts_s
        radio.heal()
        self._truth.cut_off.clear()

    def lost_robot(self, lasts_s):
        """A robot dies, is carried away and cleared, and returns at another place."""
        depot = self._depot
        robot = self._any_robot()
        body = depot.body(robot)
        self._note('lost', robot)
        if not self._switch_off(robot, depot.fleet.power_off):
            return
        yield max(REACTS_S)
        if robot in depot.running:
            return
        depot.fleet.floor.bodies.remove(body)
        self._note('cleared' if depot.clear(robot) else 'not cleared', robot)
        yield max(1.0, lasts_s - max(REACTS_S))
        body.at = (*depot.free_spot(), 0.0)
        depot.fleet.floor.bodies.append(body)
        self._switch_on(robot)

    def spare(self, lasts_s):
        depot = self._depot
        robot = self._any_robot()
        if not self._switch_off(robot, depot.fleet.power_off):
            return
        yield self._random.uniform(*REACTS_S)
        reports = [depot.swarm.status(each) for each in depot.running]
        if robot in depot.running or not all(
            x and x.status.has_quorum and not x.status.lost for x in reports
        ):
            # A majority without logs would need `swarm recover`, so the robot is repaired instead.
            self._switch_on(robot)
            return
        self._note('replaced', robot)
        self._truth.unload(robot, TOWED)
        depot.start_spare(robot, depot.free_spot())
        # The floor of the predecessor stays closed until the storm has ended.
        yield lasts_s

    def restore(self, lasts_s):
        depot = self._depot
        backup = depot.backup()
        yield self._random.uniform(*REACTS_S)
        # A restore starts all robots, so none may be in the workshop.
        bodies = [depot.body(each) for each in depot.swarm.robots]
        if all(body in depot.fleet.floor.bodies for body in bodies):
            self._note('restored')
            depot.restore(backup)

    def dead_charger(self, lasts_s):
        fleet = self._depot.fleet
        charger = self._random.choice(fleet.chargers)
        self._note('charger without power', charger)
        fleet.chargers = [each for each in fleet.chargers if each != charger]
        battery = self._depot.body(self._any_robot()).battery
        battery.level = min(battery.level, 0.3)
        yield lasts_s
        fleet.chargers = [*fleet.chargers, charger]

    def voltage_dip(self, lasts_s):
        battery = self._depot.body(self._any_robot()).battery
        true_reading = battery.reading

        def reading():
            return replace(true_reading(), percentage=max(0.0, battery.level - DIP))

        battery.reading = reading
        yield self._random.uniform(*DIP_S)
        del battery.reading

    def _outage(self, switch, lasts_s):
        robot = self._any_robot()
        self._note('off', robot)
        if self._switch_off(robot, switch):
            yield lasts_s
            self._switch_on(robot)
