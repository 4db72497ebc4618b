"""Real worker cores and a real store on a site with chargers, and robots that jump."""

from __future__ import annotations

import math
from pathlib import Path

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.board import PREFIX
from swarm_consensus.features.fleet.charging.protocol.charging import Charging
from swarm_consensus.features.fleet.charging.protocol.dock import dock_areas
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading, SupplyStatus
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockOdometry
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.refusal import SENSORS_OFF, TaskRefusal
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import read_floor
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.survey import WorkerSurvey
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.worker.findings import worker_findings
from swarm_consensus.features.keyvalue.protocol.operations import prefix_end
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

MAP = Path(__file__).parents[3] / 'worlds/two_rooms/map.yaml'
ROADMAP = load_roadmap(read_floor(MAP), 0.2, margin=0.5)
CHARGERS = [Location(f'c{n}', 1.3, 7.0 - 2 * n, math.pi, charger=True) for n in range(4)]
STEPS_PER_S = 5
# The tests set levels by hand, which only a battery that charges in a second could follow.
SETTINGS = {
    'battery_unit': 'fraction',
    'battery_charge_time': 1.0,
    'battery_rest_time': 0.0,
    'battery_surface_time': 0.0,
    'charge_timeout': 30.0,
    'docking': 'works',
}


class HallRobot:
    """
    The driver, the dock and the runtime of a worker. A drive or a call takes one step.

    :ivar ends: how each kind of call ends, if it does not succeed; a list is used up in order.
    :ivar docked_drives: the drives that began while the robot was in a dock.
    :ivar lidar_off: set it to silence the localization.
    """

    recovered_ns = 0
    waited_ns = 0
    taken_over = False
    available = True
    undocks = True

    def __init__(self, hall, name, level, at=(4.0, 4.0), dock_m=0.0, **settings):
        self.hall = hall
        self.name = name
        self.level = level
        self.status = SupplyStatus.UNKNOWN
        self.current_a = math.nan
        self.at = at
        # The position by the odometry, if it differs.
        self.odometry = None
        self.dock_m = dock_m
        self.settings = ChargingSettings(**SETTINGS | settings)
        self.calls = []
        self.results = []
        self.ends = {}
        self.connected = True
        self.lidar_off = False
        self.docked_drives = 0
        # The answers of the runtime.
        self.workers = []
        self.itineraries = []
        self.areas = []
        self.routes = []
        self.boot()

    def boot(self):
        hall = self.hall
        self.gauge = BatteryGauge(self.settings)
        self.charging = Charging(
            self.name,
            hall.site,
            self.gauge,
            store=self,
            wall_s=lambda: 1e9 + hall.now_ns / SECOND,
            dock=None if self.settings.docking == 'none' else self,
            dock_m=self.dock_m,
        )
        self._continued = DockOdometry(dock_areas(hall.site.locations, self.dock_m))
        survey = WorkerSurvey(self.name, self, has_routes=True)
        self.core = WorkerCore(hall.now_ns, Duty(self.gauge), self, ROADMAP, self.charging, survey)

    def step(self, now_ns):
        reading = BatteryReading(
            self.level, current=self.current_a, power_supply_status=self.status
        )
        self.gauge.read(now_ns, reading)
        odometry = self.odometry or self.at
        at = RobotLocation(now_ns, *self.at, 0.0, (*odometry, 0.0))
        self._continued.presume(self.core.presumed_pose)
        if self.lidar_off:
            at = self._continued.advance(now_ns, at.smooth)
        self.core.lidar_off = at is None
        self.core.locate(now_ns, at or 'no transform')
        self.results += filter(None, [self.core.step(now_ns)])

    def refusal(self, *_):
        return TaskRefusal(SENSORS_OFF, 'its lidar is off') if self.lidar_off else None

    occupy = refusal
    cancel = refusal

    def drive(self, now_ns, place, yaw, told, *, any_yaw):
        self.docked_drives += any(math.dist(self.at, x.ahead(0.7)) < 0.4 for x in CHARGERS)
        self._call('drive', told, place[:2])

    def dock(self, charger, told):
        return self._call('dock', told, charger.ahead(self.dock_m))

    def undock(self, charger, told):
        return self._call('undock', told, charger.point if self.dock_m else self.at)

    def _call(self, name, told, place):
        self.calls.append(name)
        end = self.ends.get(name, CallEnd.SUCCEEDED)
        if isinstance(end, list):
            end = end.pop(0) if end else CallEnd.SUCCEEDED
        if end is CallEnd.SUCCEEDED:
            self.at = place
        told(end, '')
        return self.cancel

    def read(self, done):
        if self.connected:
            done(self.hall.items())

    def write(self, change):
        self.hall.apply(change)

    def explain_work(self, task, done):
        done(self.workers, self.itineraries)

    def list_routes(self, done):
        done(self.areas, self.routes)

    @property
    def code(self):
        return self.charging.status.code if self.charging.status else ''

    @property
    def text(self):
        return self.charging.status.text if self.charging.status else ''

    @property
    def findings(self):
        return [each.code for each in worker_findings(self.core, self.hall.now_ns)]


class Hall:
    """Some chargers, and one robot for each level; the options are those of `HallRobot`."""

    def __init__(self, chargers, *levels, **options):
        self.site = Site(ROADMAP, 0.5, tuple(CHARGERS[:chargers]))
        self.store = KeyValueStore()
        self.index = 0
        self.now_ns = 0
        self.robots = [HallRobot(self, f'r{n}', x, **options) for n, x in enumerate(levels)]

    def items(self):
        return self.store.range(PREFIX, prefix_end(PREFIX), 1000, 10**6).items

    def apply(self, change):
        self.index += 1
        self.store.apply(self.index, change)

    def run(self, seconds):
        """Advance the time, and return the code of each robot's status."""
        for _ in range(STEPS_PER_S * seconds):
            self.now_ns += SECOND // STEPS_PER_S
            for each in self.robots:
                each.step(self.now_ns)
        return [each.code for each in self.robots]
