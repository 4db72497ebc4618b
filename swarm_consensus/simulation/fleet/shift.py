"""A fleet that carries generated loads between the locations of a site, and its results."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random
import statistics

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.units import HOUR_S, MS_PER_S, SECOND
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.site.settings import MARGIN_M
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.fleet.site.summary import MORE_PARKING
from swarm_consensus.features.fleet.tasks.client.places import place_at
from swarm_consensus.features.fleet.tasks.messages import TaskChanged, TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadState,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.stop.rule_checks import gate_parameters
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.simulation.fleet.advice import RunFigures
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.starts import start_places
from swarm_consensus.simulation.in_process import SLOT_NS, InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import settings_of

# The work at each end of a transport.
WORK_S = 2.0
# The timeout of the request that adds a transport; after it, the request is repeated.
ADD_NS = 3 * SECOND


def fleet_of(
    swarm: InProcessSwarm,
    file: Swarm,
    site: Site,
    random: Random,
    solid: bool = True,
    body_class: type[KinematicBody] = KinematicBody,
    may_leave_out: bool = False,
) -> KinematicFleet:
    """
    Give all robots of a file a body and a worker. By default they start on random parking spots.

    :param may_leave_out: give no body to the robots for which there is no parking spot.
    :raises ValueError: the site has too few parking spots, or a start is invalid.
    """
    settings = SimulationSettings.from_values(file.simulation)
    poses = _start_poses(settings, site, swarm.robots, random)
    if len(poses) < len(swarm.robots) and not may_leave_out:
        count = f'{len(poses)} robots, not {len(swarm.robots)}'
        raise ValueError(f'the site has parking spots for {count}; {MORE_PARKING}')
    workers = {each.name: NavWorkerSettings.from_values(each.worker or {}) for each in file.robots}
    gates = {
        each.name: VelocityGateSettings.from_values({**gate_parameters(file, each), **each.gate})
        for each in file.robots
        if each.gate is not None
    }
    return KinematicFleet(
        swarm,
        site.roadmap,
        poses,
        settings,
        workers=workers,
        gates=gates,
        solid=solid,
        body_class=body_class,
        chargers=[each.point for each in site.locations if each.charger],
    )


def _start_poses(
    settings: SimulationSettings, site: Site, robots: Sequence[str], random: Random
) -> dict[str, Pose]:
    count = len(robots)
    if numbers := settings.starts:
        if len(numbers) != 3 * count:
            raise ValueError(
                f'{count} robots need {3 * count} numbers in simulation.starts, not {len(numbers)}'
            )
        poses = zip(numbers[::3], numbers[1::3], numbers[2::3], strict=True)
        return dict(zip(robots, poses, strict=True))
    return {robot: (*place, 0) for robot, place in start_places(site, robots, random).items()}


def _transport_places(site: Site) -> list[TaskPlace]:
    places = [place_at(each) for each in site.locations if not (each.charger or each.parking)]
    if len(places) < 2:
        places = [TaskPlace(*each) for each in site.parking.best(2)]
    if len(places) < 2:
        raise ValueError('transports need two locations or parking spots: add site.locations')
    return places


@dataclass
class _NewTransport:
    """A transport that is not in the log yet, and when to request it next."""

    operation: AddTaskWithPlaces
    due_ns: int = 0


class TransportShift:
    """
    Keeps one transport per robot unfinished while the swarm's time advances.

    The robots start on parking spots. Loads go between the site's locations other than chargers,
    or between parking spots if it has fewer than two.

    :param file: the robots; its `simulation` section has the seed, the batteries and the starts.
    :param loss: fraction of IP packets that the radio loses.
    :param solid: see `KinematicFleet`.
    :param may_leave_out: see `fleet_of`.
    :param backlog: the number of unfinished transports, if not one per robot.
    :param slow: each frame takes one tick, which saves CPU time.
    :raises ValueError: the site has too few parking spots, or a start is invalid.
    :ivar records: the newest record of each transport.
    """

    body_class = KinematicBody

    def __init__(
        self,
        file: Swarm,
        site: Site,
        loss: float = 0.0,
        solid: bool = True,
        slow: bool = False,
        may_leave_out: bool = False,
        backlog: int = 0,
    ) -> None:
        seed = SimulationSettings.from_values(file.simulation).seed
        robots = settings_of(file)
        slot_ns = robots[0].config.tick_ns if slow else SLOT_NS
        self.swarm = InProcessSwarm(robots, seed, loss=loss, slot_ns=slot_ns)
        self._random = Random(f'{seed}/shift')
        self.fleet = fleet_of(
            self.swarm,
            file,
            site,
            self._random,
            solid=solid,
            body_class=self.body_class,
            may_leave_out=may_leave_out,
        )
        self.records: dict[str, TaskRecord] = {}
        self._places = _transport_places(site)
        self._backlog = backlog or len(self.fleet.robots)
        self._margin_m = site.margin
        # A transport is in `_adding` until the log has it, and then in `_live` until it ends.
        self._adding: dict[str, _NewTransport] = {}
        self._live: set[str] = set()
        # For each load that was picked up, the time since its transport was added.
        self._waits_s: dict[str, float] = {}
        # Why the swarm last refused to add a transport.
        self._refusal = ''
        self.swarm.listen(self._on_output)
        self._add()

    @property
    def done(self) -> int:
        """The number of delivered loads."""
        return sum(each.status is TaskStatus.DONE for each in self.records.values())

    @property
    def failed(self) -> int:
        """The number of transports that have ended without a delivery."""
        return len(self.records) - len(self._live) - self.done

    def figures(self) -> RunFigures:
        """Return the results so far that a comparison needs."""
        fleet = self.fleet
        return RunFigures(
            right_of_way=any(each.routes for each in fleet.robots.values()),
            robots=len(fleet.robots),
            done=self.done,
            failed=self.failed,
            contacts=fleet.floor.robot_contacts,
            blocked_share=fleet.times.for_robots_s / fleet.driving_s if fleet.driving_s else 0.0,
        )

    def lines(self) -> list[str]:
        """Return the results so far, as text."""
        fleet = self.fleet
        robots = fleet.robots.values()
        blocked_s = fleet.times.for_robots_s
        lines = self._transport_lines()
        if self._margin_m < MARGIN_M and any(each.routes for each in robots):
            lines.append(f'warning   robots can touch with this site.margin; use {MARGIN_M} m')
        if len(robots) < len(self.swarm.robots):
            count = f'{len(robots)} of {len(self.swarm.robots)} robots drive'
            lines.append(f'warning   only {count}, for lack of parking spots; {MORE_PARKING}')
        levels = [each.body.battery.level for each in robots]
        floor = fleet.floor
        contacts = f'{floor.robot_contacts} between robots, {floor.wall_contacts} with walls'
        if fleet.crowd.is_present:
            contacts += f', {floor.people_contacts} with people and carts'
        lines += [
            f'blocked   {blocked_s:.0f} of {fleet.driving_s:.0f} s with a goal',
            f'contacts  {contacts}',
            f'distance  {sum(each.body.driven_m for each in robots):.0f} m',
            f'battery   {min(levels):.0%} to {max(levels):.0%}',
        ]
        for number, (use, share) in enumerate(fleet.times.shares().items()):
            lines.append(f'{"" if number else "time":10}{100 * share:4.1f} %  {use.value}')
        for finding in fleet.findings():
            lines.append(f'finding   {" ".join(finding.robots) or "swarm"}: {finding.text}')
        return lines

    def _transport_lines(self) -> list[str]:
        per_hour = HOUR_S * self.done / self.swarm.now_s if self.done else 0.0
        lines = [
            f'tasks     {self.done} done, {self.failed} failed, {len(self._live)} unfinished: '
            f'{per_hour:.0f} done per hour'
        ]
        if not self.records:
            lines.append(f'          no task could be added: {self._refusal or "no response"}')
        if waits_s := list(self._waits_s.values()):
            left = len(self.records) - len(waits_s)
            lines.append(
                f'waiting   {statistics.median(waits_s):.0f} s until the pickup (median), at most '
                f'{max(waits_s):.0f} s; {left} loads were not picked up'
            )
        return lines

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskResponse):
            self._refusal = output.reason or self._refusal
        elif isinstance(output, TaskChanged):
            self._on_change(robot, output.record)

    def _on_change(self, robot: str, record: TaskRecord) -> None:
        name = record.name
        known = self.records.get(name)
        if name in self._adding:
            del self._adding[name]
        elif known is None or record.revision <= known.revision:
            # The task is not one of the shift, or another robot has reported this change before.
            return
        self.records[name] = record
        if record.status.ended:
            self._live.discard(name)
        else:
            self._live.add(name)
        if self._is_loaded(robot, name):
            self._waits_s.setdefault(name, (record.changed_ms - record.added_ms) / MS_PER_S)

    def _is_loaded(self, robot: str, transport: str) -> bool:
        """Return whether the state of a robot shows that a load has been picked up."""
        runtime = self.swarm.world.runtime(robot)
        if runtime is None:
            return False
        itinerary = with_tasks(runtime.state).tasks.itineraries.get(transport)
        return itinerary is not None and itinerary.load is LoadState.ON_ROBOT

    def _ends(self) -> tuple[TaskPlace, ...]:
        """Choose the pickup and the dropoff of a new transport."""
        return tuple(self._random.sample(self._places, 2))

    def _add(self) -> None:
        """Create the missing transports and request those that are due, once a second."""
        swarm = self.swarm
        now_ns = swarm.world.now_ns
        while len(self._live) + len(self._adding) < self._backlog:
            name = f'load_{len(self.records) + len(self._adding) + 1}'
            add = AddTask(Task(name, 0.0, 0.0, work=WORK_S))
            self._adding[name] = _NewTransport(AddTaskWithPlaces(add, self._ends()))
        for name, transport in list(self._adding.items()):
            # A request steps its robot, which may then report one of the other transports.
            if now_ns >= transport.due_ns and name in self._adding:
                transport.due_ns = now_ns + ADD_NS
                request = TaskRequest(0, transport.operation, '', ADD_NS)
                swarm.put(self._random.choice(swarm.robots), request)
        swarm.world.at(now_ns + SECOND, self._add)
