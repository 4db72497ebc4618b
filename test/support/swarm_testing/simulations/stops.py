"""
One seeded run: driving robots are stopped and released under crashes, stalls and partitions. A
robot reported at rest must be at rest, and have its stops on disk. A stop ends only through a
committed release, or a local release at that robot. That release is its owner's, or asks for all.

Each robot has a body that takes time to stop, and the real gate of velocity_gate. Missions run
action steps concurrently: no goal may start during a stop or outlive its mission.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from random import Random

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import NameTaken, Output
from swarm_consensus.features.fleet.missions.messages import (
    ActivityJob,
    ActivityStop,
    MissionRequest,
    UserOperation,
)
from swarm_consensus.features.fleet.missions.protocol.operations import CancelMission
from swarm_consensus.features.stop.messages import (
    GateUpdate,
    ReleaseRequest,
    ReleaseResponse,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.gate import VelocityGate
from swarm_consensus.features.stop.protocol.messages import (
    PERSON,
    UNNAMED,
    Motion,
    Order,
    Series,
    Stop,
)
from swarm_consensus.features.stop.runtime.feature import StopFeature
from swarm_consensus.features.stop.runtime.records import kept_stops
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.nemesis.clocks import Stalls
from swarm_consensus.simulation.nemesis.power import Blackouts, Crashes
from swarm_consensus.simulation.nemesis.radio import Clogs, Cuts, Gaps, Weather
from swarm_consensus.simulation.nemesis.trouble import Trouble
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.probe import Probe
from swarm_testing.simulations.stop_missions import CANCEL_NS, ActionServer, random_trip, registry
from swarm_testing.virtual_swarm import VirtualSwarm

TROUBLES: tuple[type[Trouble], ...] = (Weather, Cuts, Gaps, Clogs, Stalls, Crashes, Blackouts)
TROUBLED_NS = 12 * SECOND
# Time allowed for a healed swarm to carry out a request.
CALM_NS_MAX = 15 * SECOND
FRAME_NS = 100 * MILLISECOND
SPEED = 0.5
REST = 0.01
# Sorts before every stop.
NONE = (-1, -1)
PROGRAMS = ('door', 'lift', UNNAMED)


@value
class Report:
    """
    The result of a run.

    :param at_rest: number of robots reported at rest, summed over all responses.
    :param unheard: number of robots reported unreachable.
    :param goals: number of action goals started by missions.
    """

    robots: int
    stops: int
    releases: int
    at_rest: int
    unheard: int
    boots: int
    goals: int


def ends(released: Stop, stop: Stop) -> bool:
    """Return whether a release of one stop may end another: an earlier one of the same caller."""
    if stop.owner == UNNAMED:
        return released == stop
    is_same_caller = (released.robot, released.owner) == (stop.robot, stop.owner)
    return is_same_caller and released.order >= stop.order


class Body:
    """A robot body that drives whenever its gate is open."""

    def __init__(self, braking: float) -> None:
        self.speed = 0.0
        self.braking = braking
        self.gate = VelocityGate(1000, REST, REST)

    def restart_gate(self, now_ns: int) -> None:
        """Restart the gate; DDS redelivers the last order of the robot's consensus_node."""
        order = self.gate.order
        self.gate = VelocityGate(1000, REST, REST)
        self.gate.obey(order, now_ns // MILLISECOND)

    def move(self, now_ns: int) -> None:
        """Drive or brake for one frame."""
        now_ms = now_ns // MILLISECOND
        slower = self.braking * FRAME_NS / SECOND
        self.speed = SPEED if self.gate.is_open(now_ms) else max(0.0, self.speed - slower)
        self.gate.measure(self.speed, 0.0, now_ms)


class StopStorm(Observer):
    """The run of one seed."""

    def __init__(self, seed: int) -> None:
        self._random = random = Random(f'{seed}/stops')
        robots = tuple(f'r{number + 1}' for number in range(random.randint(2, 5)))
        configs = [
            RuntimeConfig(
                swarm='storm',
                robot=robot,
                robots=robots,
                policies=(),
                name_probe_ns=random.choice((0, SECOND // 4)),
                snapshot_entries=random.choice((5, 10_000)),
                trailing_entries=2,
            )
            for robot in robots
        ]
        # Stops that each robot has persisted, and stops that it knows in this boot.
        self._kept: dict[str, set[Stop]] = {robot: set() for robot in robots}
        self._known: dict[str, set[Stop]] = {robot: set() for robot in robots}
        # Stops that callers were entitled to release, globally and locally; and releases committed
        # in the log.
        self._released: set[Stop] = set()
        self._released_alone: dict[str, set[Stop]] = {robot: set() for robot in robots}
        self._committed: dict[Series, Order] = {}
        # Programs draw from their own generator, so that they do not shift the faults of a seed.
        self._callers = Random(f'{seed}/callers')
        # The caller of each request for a stop, and the programs whose releases are unanswered.
        self._stoppers: dict[int, str] = {}
        self._releasers: dict[int, str] = {}
        self._probes: dict[str, Probe] = {}
        self._servers = {robot: ActionServer() for robot in robots}
        self._missions: list[str] = []
        swarm = VirtualSwarm(configs, seed, observer=self, missions=registry, record=False)
        swarm.listen(self._hear)
        self.world = swarm.world
        for robot in robots:
            self.world.skew(robot, random.randint(900, 1100))
        self._bodies = {robot: Body(random.choice((0.4, 1.0, 5.0))) for robot in robots}
        self._troubles = [
            kind(self.world, Random(f'{seed}/{kind.__name__}'))
            for kind in TROUBLES
            if random.random() < 0.6
        ]
        self._answers: dict[int, StopResponse] = {}
        self._key = 0
        self._has_late_robot = seed % 3 == 0
        self._alone_keys: set[int] = set()
        self._counts = {'stops': 0, 'releases': 0}
        self.world.at(0, self._frame)

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Reset a robot's known stops to the persisted ones and clear its local releases."""
        self._probes[robot] = Probe(runtime)
        self._servers[robot].boot()
        self._known[robot] = set(self._kept[robot])
        self._released_alone[robot] = set()

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Record the releases in the log when any robot first applies them."""
        for series, order in self._probes[robot].released_stops.items():
            if order > self._committed.get(series, NONE):
                origin, owner, _ = series
                stop = Stop(origin, *order, owner)
                if stop not in self._released and owner not in self._releasers.values():
                    raise InvariantBroken('stops', f'its owner has not released {stop.name}')
                self._committed[series] = order

    def _hear(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, StopNotification):
            self._known[robot].update(output.stops)
            self._bodies[robot].gate.obey(output.order, now_ns // MILLISECOND)
            if not output.order.held:
                self._check_released(robot, 'goes on')
        elif isinstance(output, ActivityJob | ActivityStop):
            if isinstance(output, ActivityJob):
                self._check_released(robot, 'starts a goal')
            self._servers[robot].deliver(output, now_ns)
        elif isinstance(output, NameTaken):
            # Caused by the robot's own frames, delayed by a link. Simulate a manual restart.
            self.world.at(now_ns + SECOND, lambda: self._restart(robot))
        elif isinstance(output, StopResponse):
            self._answers[output.key] = output
            self._check_own(output)
            for each in output.robots:
                speed = self._bodies[each.robot].speed
                if each.motion is Motion.AT_REST and speed > REST:
                    text = f'{robot} says that {each.robot} is at rest, which moves at {speed} m/s'
                    raise InvariantBroken('stops', text)
                if each.motion is Motion.AT_REST and self._servers[each.robot].goals:
                    raise InvariantBroken('stops', f'{each.robot} is called at rest with a goal')
                if each.motion is Motion.AT_REST and each.robot == robot:
                    self._check_saved(robot, output.stops)
        elif isinstance(output, ReleaseResponse) and output.key not in self._alone_keys:
            released = () if output.outcome is None else output.outcome.stops
            for stop in released if output.status is Status.DECIDED else ():
                if stop.order > self._committed.get(stop.series, NONE):
                    text = f'{robot} says that {stop.name} is released, which is not committed'
                    raise InvariantBroken('stops', text)
            if output.status in (Status.DECIDED, Status.REFUSED):
                self._releasers.pop(output.key, None)

    def _check_own(self, response: StopResponse) -> None:
        caller = self._stoppers.get(response.key, PERSON)
        has_too_many = caller == UNNAMED and len(response.own) > 1
        if has_too_many or any(stop.owner != caller for stop in response.own):
            raise InvariantBroken('stops', f'{caller!r} is told that it owns {response.own}')

    def _restart(self, robot: str) -> None:
        if self.world.up(robot):
            self.world.crash(robot)
        self.world.start(robot)

    def _check_released(self, robot: str, does: str) -> None:
        alone = self._released_alone[robot]
        for stop in self._known[robot]:
            committed = (Stop(at, *order, by) for (at, by, _), order in self._committed.items())
            if not any(ends(released, stop) for released in (*committed, *alone)):
                raise InvariantBroken('stops', f'{robot} {does}, and {stop.name} still holds')

    def _check_saved(self, robot: str, stops: Sequence[Stop]) -> None:
        durable = self.world.disk(robot).copy().image.records
        records = [Record(key, data) for key, data in durable.items()]
        saved = {stop.series: stop.order for stop in kept_stops(records)}
        for stop in stops:
            if stop.order > max(
                saved.get(stop.series, NONE), self._committed.get(stop.series, NONE)
            ):
                raise InvariantBroken('stops', f'{robot} is at rest before {stop.name} is on disk')

    def _frame(self) -> None:
        """Move all bodies and send their gates' reports."""
        world = self.world
        for robot, body in self._bodies.items():
            body.move(world.now_ns)
            self._run_goals(robot)
            runtime = world.runtime(robot)
            if runtime is not None:
                fleet = runtime.feature(StopFeature).fleet
                if not fleet.active.has_unsaved_changes:
                    self._kept[robot] = set(fleet.stops)
            order = body.gate.order
            motion = body.gate.motion(world.now_ns // MILLISECOND)
            world.put(robot, GateUpdate(order.incarnation, order.hold, motion, SECOND))
        world.at(world.now_ns + FRAME_NS, self._frame)

    def _run_goals(self, robot: str) -> None:
        world, server = self.world, self._servers[robot]
        node_runs = world.up(robot) and not world.stalled(robot)
        inputs = server.advance(world.now_ns, node_runs)
        for goal in server.goals.values() if node_runs else ():
            mission = goal.job.attempt.mission
            ending = goal.ends_ns <= world.now_ns + CANCEL_NS
            if not ending and self._probes[robot].has_ended(mission):
                raise InvariantBroken('stops', f'a goal of {robot} outlives its mission {mission}')
        for item in inputs:
            world.put(robot, item)

    # -- operator actions --------------------------------------------------------------------------

    def _ask(self, robot: str, stop: bool, timeout_ns: int, owner: str = PERSON) -> int:
        self._key += 1
        self._counts['stops'] += stop
        self._stoppers[self._key] = owner
        self.world.put(robot, StopRequest(self._key, stop, timeout_ns, '', owner))
        return self._key

    def _look(self, robot: str) -> None:
        self._ask(robot, stop=False, timeout_ns=0)

    def _release(self, robot: str, alone: bool = False) -> None:
        runtime = self.world.runtime(robot)
        if runtime is None:
            return
        stops = runtime.feature(StopFeature).fleet.stops
        if not stops:
            # An empty release would apply to all stops that the robot knows when it processes it.
            return
        self._key += 1
        if alone:
            self._alone_keys.add(self._key)
            self._released_alone[robot].update(stops)
        else:
            self._released.update(stops)
        self._counts['releases'] += 1
        self.world.put(robot, ReleaseRequest(self._key, stops, '', 2 * SECOND, alone))

    def _release_as_program(self, robot: str) -> None:
        """Release without `all`: a program's own stops, or one that may be another caller's."""
        owner = self._callers.choice(PROGRAMS)
        known = sorted(self._known[robot], key=lambda stop: stop.name)
        named = (self._callers.choice(known),) if known and self._callers.random() < 0.5 else ()
        self._key += 1
        self._released.update(stop for stop in named if stop.owner == owner)
        if not named and owner != UNNAMED:
            self._releasers[self._key] = owner
        self.world.put(robot, ReleaseRequest(self._key, named, '', 2 * SECOND, False, owner))

    def _change_mission(self, robot: str, operation: UserOperation) -> None:
        self._key += 1
        self.world.put(robot, MissionRequest(self._key, operation, '', 2 * SECOND))

    def _begin_mission(self, robot: str) -> None:
        self._missions.append(f'trip_{len(self._missions)}')
        trip = random_trip(self._missions[-1], self.world.robots, self._random)
        self._change_mission(robot, trip)

    def _act(self) -> None:
        """Perform a random operator action at one robot."""
        random = self._random
        robot = random.choice(self.world.robots)
        if random.random() < 0.25:
            self._begin_mission(robot)
        elif random.random() < 0.15:
            self._change_mission(robot, CancelMission(random.choice(self._missions), 'enough'))
        what = random.randrange(10)
        if what < 3:
            timeout_ns = random.choice((0, SECOND, 3 * SECOND))
            # Callers often stop at the same robot.
            for owner in self._callers.sample((PERSON, *PROGRAMS), self._callers.randint(1, 2)):
                self._ask(robot, stop=True, timeout_ns=timeout_ns, owner=owner)
        elif what < 6:
            self._ask(robot, stop=False, timeout_ns=SECOND)
            self._release_as_program(robot)
        elif what < 9:
            self._release(robot)
        else:
            self._release(robot, alone=True)
        for other in self.world.robots:
            # Query each robot's view while it is changing.
            at_ns = self.world.now_ns + random.randint(0, 2 * SECOND)
            self.world.at(at_ns, partial(self._look, other))
        if random.random() < 0.1:
            self._bodies[robot].restart_gate(self.world.now_ns)

    # -- the run ----------------------------------------------------------------------------------

    def run(self) -> Report:
        """
        Run to the end.

        :raises InvariantBroken: an invariant is violated.
        """
        world, random = self.world, self._random
        if self._has_late_robot:
            self._stop_before_all_have_started()
        # Wait until every robot knows that all robots support stops.
        self._until('all may move', lambda: all(b.speed > 0 for b in self._bodies.values()))
        world.run(world.now_ns + 6 * SECOND)
        for robot in world.robots:
            self._begin_mission(robot)
        world.run(world.now_ns + SECOND)
        until_ns = world.now_ns + TROUBLED_NS
        while world.now_ns < until_ns:
            if self._troubles and random.random() < 0.6:
                random.choice(self._troubles).strike()
            self._act()
            world.run(world.now_ns + random.randint(0, SECOND))
        world.network.heal()
        for trouble in self._troubles:
            trouble.heal()
        for robot in world.robots:
            if not world.up(robot):
                world.start(robot)
        world.run(world.now_ns + 5 * SECOND)
        # All robots reach a majority now, so locally released stops apply again.
        for robot in world.robots:
            self._released_alone[robot] = set()
        key = self._ask(world.robots[0], stop=True, timeout_ns=CALM_NS_MAX)
        self._until('all are at rest', lambda: key in self._answers)
        if not self._answers[key].all_at_rest:
            raise InvariantBroken('stops', f'not at rest in time: {self._answers[key]}')
        world.run(world.now_ns + 2 * SECOND)
        self._release(world.robots[-1])
        self._until('all go on', lambda: all(b.speed > 0 for b in self._bodies.values()))
        for mission in self._missions:
            self._change_mission(world.robots[0], CancelMission(mission, 'enough'))
        self._until('all missions end', lambda: not any(p.missions for p in self._probes.values()))
        self._until('all goals end', lambda: not any(s.goals for s in self._servers.values()))
        told = [each for answer in self._answers.values() for each in answer.robots]
        return Report(
            robots=len(world.robots),
            at_rest=sum(each.motion is Motion.AT_REST for each in told),
            unheard=sum(each.motion is None for each in told),
            boots=sum(world.boots(robot) for robot in world.robots),
            goals=sum(server.started for server in self._servers.values()),
            **self._counts,
        )

    def _stop_before_all_have_started(self) -> None:
        """Stop a robot of a new swarm, first with a full disk; then start the last, and release."""
        world = self.world
        first, *_, late = world.robots
        world.crash(late)
        world.run(world.now_ns + SECOND)
        for is_full in (True, False):
            world.disk(first).full = is_full
            self._ask(first, stop=True, timeout_ns=FRAME_NS)
            world.run(world.now_ns + SECOND // 2)
        world.start(late)
        self._until('the stop is relayed', lambda: all(self._known.values()))
        self._release(first)

    def _until(self, what: str, done: Callable[[], bool]) -> None:
        until_ns = self.world.now_ns + CALM_NS_MAX + SECOND
        while not done():
            if self.world.now_ns >= until_ns:
                raise InvariantBroken('stops', f'not in time: {what}')
            self.world.run(self.world.now_ns + FRAME_NS)
