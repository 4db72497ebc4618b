"""A fleet that carries generated loads between the locations of a site, and its results."""

from __future__ import annotations

from random import Random
import statistics

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.site.graph.survey import unreachable_floor
from swarm_consensus.features.site.settings import MARGIN_M
from swarm_consensus.features.site.site import Site
from swarm_consensus.features.tasks.messages import TaskChanged, TaskRequest, TaskResponse
from swarm_consensus.features.tasks.protocol.allocation.values import Task
from swarm_consensus.features.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadState,
    TaskPlace,
)
from swarm_consensus.features.tasks.protocol.operations import AddTask
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

# The work at each end of a transport, and the timeout of the request that adds it.
WORK_S, ADD_NS = 2.0, 3 * SECOND


def parking_places(site: Site) -> list[Point]:
    """Return the parking spots from which the site's locations can be reached."""
    named = [each.point for each in site.locations]
    # Closed rooms have parking spots too.
    cut_off = unreachable_floor(site.roadmap, named[0] if named else None)
    parking = site.graph.points[list(site.roadmap.parking_spots(named))].tolist()
    return [(x, y) for x, y in parking if not cut_off[site.floor.cell((x, y))]]


def fleet_of(
    swarm: InProcessSwarm,
    file: Swarm,
    site: Site,
    random: Random,
    solid: bool = True,
    body_class: type[KinematicBody] = KinematicBody,
) -> KinematicFleet:
    """
    Give all robots of a file a body and a worker. By default they start on random parking spots.

    :raises ValueError: the site has too few parking spots, or a start is invalid.
    """
    settings, spots = SimulationSettings.from_values(file.simulation), parking_places(site)
    count = len(swarm.robots)
    starts = settings.starts or [
        number for spot in random.sample(spots, len(spots))[:count] for number in (*spot, 0)
    ]
    if len(starts) != 3 * count:
        raise ValueError(
            f'{count} robots need {3 * count} numbers in simulation.starts, not {len(starts)}'
            if settings.starts
            else f'the site has parking spots for {len(spots)} robots, not {count}'
        )
    poses = zip(starts[::3], starts[1::3], starts[2::3], strict=True)
    return KinematicFleet(
        swarm,
        site.roadmap,
        dict(zip(swarm.robots, poses, strict=True)),
        settings,
        workers={x.name: NavWorkerSettings.from_values(x.worker or {}) for x in file.robots},
        solid=solid,
        body_class=body_class,
        chargers=[each.point for each in site.locations if each.charger],
    )


class TransportShift:
    """
    Keeps one transport per robot unfinished while the swarm's time advances.

    The robots start on parking spots. Loads go between the site's locations other than chargers,
    or between parking spots if it has fewer than two.

    :param file: the robots; its `simulation` section has the seed, the batteries and the starts.
    :param loss: fraction of IP packets that the radio loses.
    :param solid: see `KinematicFleet`.
    :raises ValueError: the site has too few parking spots, or a start is invalid.
    :ivar records: the newest record of each transport.
    """

    body_class = KinematicBody

    def __init__(self, file: Swarm, site: Site, loss: float = 0.0, solid: bool = True) -> None:
        seed = SimulationSettings.from_values(file.simulation).seed
        self.swarm = swarm = InProcessSwarm(settings_of(file), seed, loss=loss)
        self._random = Random(f'{seed}/shift')
        self.fleet = fleet_of(swarm, file, site, self._random, solid, self.body_class)
        self._places = [
            TaskPlace(each.x, each.y, 0.0, each.name, each.heading is not None, each.heading or 0.0)
            for each in site.locations
            if not each.charger
        ]
        if len(self._places) < 2:
            self._places = [TaskPlace(*each) for each in parking_places(site)]
        if len(self._places) < 2:
            raise ValueError('transports need two locations or parking spots: add site.locations')
        self.records: dict[str, TaskRecord] = {}
        # The transports that are not in the log yet, and when each is requested again.
        self._adding: dict[str, tuple[AddTaskWithPlaces, int]] = {}
        self._live: set[str] = set()
        self._waits_s: dict[str, float] = {}
        self._refusal, self._margin = '', site.margin
        swarm.listen(self._on_output)
        self._add()

    @property
    def done(self) -> int:
        """The number of delivered loads."""
        return sum(each.status is TaskStatus.DONE for each in self.records.values())

    @property
    def failed(self) -> int:
        """The number of transports that have ended without a delivery."""
        return len(self.records) - len(self._live) - self.done

    def lines(self) -> list[str]:
        """Return the results so far, as text."""
        fleet, robots = self.fleet, self.fleet.robots.values()
        lines = [
            f'tasks     {self.done} done, {self.failed} failed, {len(self._live)} unfinished: '
            f'{self.done and 3600 * self.done / self.swarm.now_s:.0f} done per hour'
        ]
        if not self.records:
            lines.append(f'          no task could be added: {self._refusal or "no response"}')
        if waits := list(self._waits_s.values()):
            lines.append(
                f'waiting   {statistics.median(waits):.0f} s until the pickup (median), at most '
                f'{max(waits):.0f} s; {len(self.records) - len(waits)} loads were not picked up'
            )
        if self._margin < MARGIN_M and any(each.routes for each in robots):
            lines.append(f'warning   robots can touch with this site.margin; use {MARGIN_M} m')
        levels = [each.body.battery.level for each in robots]
        return [
            *lines,
            f'blocked   {fleet.blocked_s:.0f} of {fleet.driving_s:.0f} s with a goal',
            f'contacts  {fleet.floor.robot_contacts} between robots, '
            f'{fleet.floor.wall_contacts} with walls',
            f'distance  {sum(each.body.driven_m for each in robots):.0f} m',
            f'battery   {min(levels):.0%} to {max(levels):.0%}',
            *(
                f'finding   {" ".join(each.robots) or "swarm"}: {each.text}'
                for each in fleet.findings()
            ),
        ]

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskResponse):
            self._refusal = output.reason or self._refusal
        elif isinstance(output, TaskChanged):
            record, name = output.record, output.record.name
            known = self.records.get(name)
            if self._adding.pop(name, None) or (known and record.revision > known.revision):
                self.records[name] = record
                (self._live.discard if record.status.ended else self._live.add)(name)
                runtime = self.swarm.world.runtime(robot)
                itinerary = runtime and runtime.state.tasks.itineraries.get(name)
                if itinerary and itinerary.load is LoadState.ON_ROBOT:
                    self._waits_s.setdefault(name, (record.changed_ms - record.added_ms) / 1000)

    def _ends(self) -> tuple[TaskPlace, ...]:
        return tuple(self._random.sample(self._places, 2))

    def _add(self) -> None:
        swarm, now_ns = self.swarm, self.swarm.world.now_ns
        while len(self._live) + len(self._adding) < len(swarm.robots):
            name = f'load_{len(self.records) + len(self._adding) + 1}'
            add = AddTask(Task(name, 0.0, 0.0, work=WORK_S))
            self._adding[name] = AddTaskWithPlaces(add, self._ends()), 0
        for name, (operation, due_ns) in list(self._adding.items()):
            if now_ns >= due_ns and name in self._adding:
                self._adding[name] = operation, now_ns + ADD_NS
                request = TaskRequest(0, operation, '', ADD_NS)
                swarm.put(self._random.choice(swarm.robots), request)
        swarm.world.at(now_ns + SECOND, self._add)
