"""A fleet with right of way in `worlds/two_rooms`, and what its operator can do to it."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from itertools import count
import math
from pathlib import Path
from random import Random

from swarm_consensus.core.base.geometry.types import point_to_metres
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.members.messages import DepartureRequest, DepartureResponse
from swarm_consensus.core.members.runtime.voter_changes import first_membership
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.generation import restored_generation
from swarm_consensus.features.admin.findings.messages import AcknowledgeRequest
from swarm_consensus.features.fleet.controls.messages import (
    ControlRequest,
    ParkAlarm,
    ParkAlarmEnded,
)
from swarm_consensus.features.fleet.controls.runtime import ControlFeature
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.routes.areas import closure_of
from swarm_consensus.features.fleet.routes.messages import RouteRequest
from swarm_consensus.features.fleet.routes.protocol.operations import (
    ClearRobot,
    CloseFloor,
    ReopenFloor,
    SetManual,
)
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.client.places import task_place
from swarm_consensus.features.fleet.tasks.manifest import LOAD_KEY
from swarm_consensus.features.fleet.tasks.messages import (
    DrainRequest,
    ExplainRequest,
    TaskEnded,
    TaskRequest,
    TermsRequest,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
    OrderRobot,
    ParkAll,
    RobotAction,
    SetLocation,
    TaskTerms,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.simulation.fleet.shift import fleet_of
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of

MAP = Path(__file__).parents[3] / 'worlds' / 'two_rooms' / 'map.yaml'
FILE = """
swarm: depot
robots: {robots}
worker: {{type: nav2, {worker}}}
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: {right_of_way}
  margin: {margin}
  {site}
  locations: {{west_1: [2.5, 2.0], west_2: [2.5, 4.0], west_3: [2.5, 6.0],
    east_1: [11.5, 2.0], east_2: [11.5, 4.0], east_3: [11.5, 6.0], {locations}}}
consensus:
  {{tick: 0.2, heartbeat_ticks: 3, election_ticks: 15, presence_period: 2.5, peer_timeout: 10,
    probe_period: 2.5, probe_timeout: 1, status_period: 5, tasks_renew_period: 4, tasks_duty: 15,
    tasks_compare_period: 5, {consensus}}}
simulation: {{seed: {seed}, starts: [{starts}], {simulation}}}
{more}
"""
LOCATIONS = ('west_1', 'west_2', 'west_3', 'east_1', 'east_2', 'east_3')
# The corners of the only door.
DOOR = (6.8, 3.5, 7.2, 4.5)
STEP_S = 0.5
TIMEOUT_NS = 5 * SECOND
# The workers' own requests have keys from here on.
WORKER_KEYS = 1 << 30


class Depot:
    """The fleet on virtual time; `settings` fill the gaps of FILE. Changes return their success."""

    def __init__(self, robots, seed=1, **settings):
        defaults = dict.fromkeys(
            ('worker', 'site', 'starts', 'locations', 'consensus', 'simulation', 'more'), ''
        )
        defaults['right_of_way'] = True
        self._settings = {**defaults, 'margin': 0.5, 'robots': robots, 'seed': seed, **settings}
        file = self._file()
        self.site = site_settings(file).load()
        self.locations = {each.name: each.point for each in self.site.locations}
        self.swarm = InProcessSwarm(settings_of(file), seed, slot_ns=SECOND // 5)
        self.world = self.swarm.world
        # Is called with the robot and the `TaskEnded` of each report of a worker.
        self.on_report = lambda robot, report: None
        self._put = self.world.put_in_slot
        self.world.put_in_slot = self._on_input
        self.fleet = fleet_of(self.swarm, file, self.site, Random(seed))
        self._keys = count(1)
        self._responses = {}
        self._departed = set()
        self.swarm.listen(self._on_output)
        self.swarm.run_until_led()
        self.run(12)

    def _file(self, **changes):
        return parse_swarm(FILE.format(map=MAP, **self._settings | changes), 'swarm.yaml')

    def _on_input(self, robot, item):
        if isinstance(item, TaskEnded):
            self.on_report(robot, item)
        self._put(robot, item)

    def _on_output(self, now_ns, robot, output):
        if isinstance(output, DepartureResponse):
            self._departed.add(robot)
        elif isinstance(key := getattr(output, 'key', None), int) and key < WORKER_KEYS:
            self._responses[output.key] = output

    def run(self, seconds, until=lambda: False):
        """Advance the time, and return whether a condition has ended that early."""
        end_s = self.swarm.now_s + seconds
        while not until() and self.swarm.now_s < end_s:
            self.swarm.run(STEP_S)
        return bool(until())

    # -- reading -----------------------------------------------------------------------------------

    @property
    def running(self):
        return [name for name in self.swarm.robots if self.world.up(name)]

    @property
    def state(self):
        return self.world.runtime(self._most_current()).state

    @property
    def routes(self):
        return self.state.of(RouteTable).view

    def _most_current(self):
        return max(self.running, key=lambda name: self.world.runtime(name).state.index)

    def body(self, robot):
        return self.fleet.robots[robot].body

    def status(self, task):
        return self.state.tasks.record(task).status.name

    def load(self, task):
        """Return the state of a transport's load, or '' if the log does not have it."""
        trip = self.state.tasks.itineraries.get(task)
        return trip.load.name if trip else ''

    def finishes(self, task, seconds=150):
        return self.run(seconds, lambda: self.status(task) == 'DONE')

    def why(self, task):
        (found,) = self.ask(ExplainRequest, task, '', '', 10).tasks
        return f'{found.code}: {found.text}'

    def listing(self, with_tasks=True):
        feature = self.world.runtime(self._most_current()).feature(ControlFeature)
        return feature.listing(self.world.now_ns, with_tasks=with_tasks)

    def doing(self, robot):
        return next(each for each in self.listing().robots if each.robot == robot)

    def findings(self):
        return {each.code: f'{each.text}; {each.fix}' for each in self.fleet.findings()}

    # -- requests ----------------------------------------------------------------------------------

    def ask(self, kind, *fields, robot=''):
        key = next(self._keys)
        self.swarm.put(robot or self._most_current(), kind(key, *fields))
        assert self.run(20, lambda: key in self._responses), 'no response'
        return self._responses.pop(key)

    def change(self, kind, *fields, robot=''):
        return self.ask(kind, *fields, '', TIMEOUT_NS, robot=robot).status.name == 'DECIDED'

    def add(self, task, *locations, work=2.0, priority=0, **terms):
        places = [TaskPlace(*self.locations[each], 0.0, each) for each in locations]
        add = AddTask(Task(task, 0.0, 0.0, work=work))
        placed = AddTaskWithPlaces(add, tuple(places), priority=priority)
        if terms:
            return self.change(TermsRequest, AddTaskWithTerms(placed, TaskTerms(**terms)))
        return self.change(TaskRequest, placed)

    def cancel(self, task):
        return self.change(TaskRequest, CancelTask(task))

    def confirm(self, task, step=''):
        return self.change(TermsRequest, ConfirmStep(task, step))

    def order(self, robot, action, at='', **options):
        place = task_place(at, self.site.locations) if at else None
        return self.change(ControlRequest, OrderRobot(robot, RobotAction[action], place, **options))

    def park_all(self, parked=True):
        return self.change(ControlRequest, ParkAll(parked))

    def alarm(self, robot, is_active=True):
        """Publish once on a robot's topic `park_all`. A latched alarm repeats with each status."""
        self.swarm.put(robot, ParkAlarm() if is_active else ParkAlarmEnded())

    def stop(self):
        self.ask(StopRequest, True, 0)

    def release_stop(self):
        return self.change(ReleaseRequest, ())

    def set_location(self, name, at):
        """Add or move a location, or without a place remove it, even if it is in use."""
        change = SetLocation(name, at and TaskPlace(*at, location=name))
        is_new = name not in self.locations
        if self.ask(ControlRequest, change, '', TIMEOUT_NS, is_new, True).status.name != 'DECIDED':
            return False
        if at:
            self.locations[name] = at
        else:
            del self.locations[name]
        return True

    def resolve(self, task, resolution):
        return self.change(TaskRequest, ResolveTransport(task, LoadResolution[resolution]))

    def close(self, area, place, radius_m=1.0):
        closure = closure_of(self.site, area, place, radius_m, '')
        return self.change(RouteRequest, CloseFloor(closure))

    def reopen(self, area):
        return self.change(RouteRequest, ReopenFloor(area))

    def set_manual(self, robot, manual):
        return self.change(RouteRequest, SetManual(robot, manual))

    def clear(self, robot):
        return self.change(RouteRequest, ClearRobot(robot))

    def acknowledge(self, code, robot=''):
        return self.change(AcknowledgeRequest, code, 0, robot=robot)

    # -- machines ----------------------------------------------------------------------------------

    def shut_down(self, robot):
        """Switch a robot off as consensus_node does."""
        self._departed.discard(robot)
        self.swarm.put(robot, DrainRequest(True))
        self.swarm.put(robot, DepartureRequest())
        self.run(2)
        assert self.run(3, lambda: robot in self._departed)
        self.world.leave(robot)
        self.fleet.power_off(robot)

    def restart(self, robot, **changes):
        """Restart a robot's software, with changes of its swarm.yaml."""
        self.world.leave(robot)
        self.fleet.power_off(robot)
        configs = {each.config.robot: each.config for each in settings_of(self._file(**changes))}
        self.world.configure(robot, lambda _: configs[robot])
        self.run(5)
        self.fleet.power_on(robot)

    def free_spot(self):
        """Return the parking spot that is furthest from all routes and bodies."""
        taken = [point_to_metres(x) for each in self.routes.routes.values() for x in each.points]
        taken += [body.at[:2] for body in self.fleet.floor.bodies]
        spots = map(self.site.roadmap.point, self.site.parking.spots)
        return max(spots, key=lambda spot: min(math.dist(spot, each) for each in taken))

    def start_spare(self, robot, at=None):
        """Start a machine with an empty disk under the name of a robot that is off."""
        if at:
            self.body(robot).at = (*at, 0.0)
        self._replace_disk(robot)
        self.world.configure(robot, lambda config: replace(config, rejoin=True))
        self.fleet.power_on(robot)

    def backup(self):
        return encode_state(self.state)

    def restore(self, backup, keeps_loads=True):
        """Stop all robots, restore them as `swarm restore` does, and start them."""
        for robot in self.running:
            self.fleet.power_off(robot)
        self.run(3)
        generation = restored_generation(str(self.swarm.now_s).encode())
        for robot in self.swarm.robots:
            with closing(self.world.disk(robot).open()) as old:
                kept = [each for each in old.load().records if keeps_loads and each.key == LOAD_KEY]
            self._replace_disk(robot)
            state = FleetState()
            restore_state(state, backup)
            membership = first_membership(self.world.config(robot))
            with closing(self.world.disk(robot).open()) as storage:
                found_generation(storage, state, generation, membership, kept)
        for robot in self.swarm.robots:
            self.fleet.power_on(robot)

    def _replace_disk(self, robot):
        self.world.replace_disk(robot, clock_ms=round(1000 * self.swarm.now_s))


async def restock(mission, _):
    """A mission that adds its transport after a while."""
    await mission.sleep(25)
    await mission.task('west_1', to='west_3', work=2, name='pallet')


async def hold(mission, _):
    """A mission that holds a robot."""
    async with mission.robot(at='west_1'):
        await mission.sleep(20)


async def occupy(mission, order):
    """A mission that holds a robot at a location for some seconds."""
    async with mission.robot(at=order['at']):
        await mission.sleep(order['seconds'])


async def nudge(mission, _):
    """A mission that moves a robot without holding it."""
    await mission.activity('move', None)
    await mission.sleep(20)


def move(context, _):
    """An activity that is not declared harmless."""


async def room_service(mission, room):
    """A mission that waits for a signal, and then looks up a location."""
    await mission.wait_signal('ready')
    return (await mission.location(room)).x
