"""Point robots with real agents, one real route table and a modelled log. One seed is one run."""

from collections import Counter
from dataclasses import dataclass
import heapq
from itertools import count
import math
from random import Random

from swarm_consensus.features.fleet.routes.protocol.agent import RouteAgent
from swarm_consensus.features.fleet.routes.protocol.agent_effects import PlanWanted, Propose
from swarm_consensus.features.fleet.routes.protocol.agent_leader import BATCH_S, ProgressBatcher
from swarm_consensus.features.fleet.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.routes.protocol.view import STRIDE
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, plan_parking

TOLERANCE_M = 0.1
# A driver confirms the path of a new goal after this time.
CONFIRM_S = 0.2


@dataclass(frozen=True)
class LogModel:
    """
    Times in seconds. `latency` is from a proposal until a replica has applied it.

    A lost proposal times out. Half of these are committed nevertheless, up to `late` later.
    """

    latency: float = 0.1
    jitter: float = 0.05
    loss: float = 0.0
    timeout: float = 2.0
    late: float = 8.0
    planning: float = 0.03


class ModelledRobot:
    """A body, its agent, and its replica of the table."""

    def __init__(self, index, at, speed):
        self.index, self.name, self.speed = index, f'robot_{index}', speed
        self.agent = self.view = self.goal = self.request = None
        self.alive, self.working, self.work = True, False, 0.0
        self.done, self.last_done, self.given_up = 0, 0.0, 0
        # The body rests at `at`, or is on a leg: (target, start time, end time).
        self.at, self.leg = tuple(at), None
        self.stalled = self.cut_off = self.lagging = self.asked = 0.0
        self.timer = math.inf
        # The direction of its last step, and when that ended.
        self.heading, self.moved = 0j, -math.inf
        # The standard deviation that its localization reports.
        self.deviation = 0.0

    def position(self, now):
        """Return the true position."""
        if not self.leg:
            return self.at
        (x, y), ((to_x, to_y), start, end) = self.at, self.leg
        share = min(1.0, (now - start) / (end - start))
        return x + share * (to_x - x), y + share * (to_y - y)


class RouteWorld:
    """
    A fleet on a roadmap. Robots are addressed by their index.

    :param goals: locations that are kept free of parking.
    :param next_task: (index, random) -> (point, seconds of work), or None to ask again later.
    :param stall: (index, random) -> seconds for which a robot stops at a waypoint.
    :param lost_s: (last direction, new direction, has_stood) -> seconds that a step takes longer.
    :param noise: the greatest error of a pose on each axis, in metres.
    :param give_up: drop a task that has no way on the map, or that lost robots block.
    """

    def __init__(
        self,
        roadmap,
        starts,
        goals=(),
        *,
        seed=0,
        speeds=1.0,
        log=None,
        next_task=None,
        stall=None,
        lost_s=lambda before, after, has_stood: 0.0,
        noise=0.0,
        give_up=False,
        planner=None,
        table_class=RouteTable,
        agent_class=RouteAgent,
        batcher_class=ProgressBatcher,
    ):
        self.now, self.random, self.log = 0.0, Random(seed), log or LogModel()
        self.roadmap = roadmap
        self.planner = planner or RoutePlanner(plan_parking(roadmap, ParkingRules(tuple(goals))))
        self.clearance = round(roadmap.graph.spacing * 1000) - 3
        leeway_m = roadmap.graph.spacing / 2 - roadmap.radius
        self.rule = ClearanceRule(self.clearance, leeway_m, leeway_m, tracking_m=leeway_m / 2)
        self.table, self.batcher = table_class(), batcher_class()
        self.next_task, self.noise, self.give_up = next_task, noise, give_up
        self.entries, self.outcomes, self.plans = Counter(), Counter(), Counter()
        self.on_apply, self.on_move, self.on_arrive = [], [], []
        self._stall, self._agent_class = stall, agent_class
        self._lost_s = lost_s
        self._events, self._serial, self._obstacles = [], count(), {}
        self._leaderless = self._published = 0.0
        self._public = self.table.view
        speeds = speeds if isinstance(speeds, list | tuple) else [speeds] * len(starts)
        self.robots = [
            ModelledRobot(i, *each) for i, each in enumerate(zip(starts, speeds, strict=True))
        ]
        for robot in self.robots:
            self.restart(robot.index)
        self.at(0.0, self._lead)

    @property
    def done(self):
        """The number of finished tasks."""
        return sum(robot.done for robot in self.robots)

    def at(self, time, callback, *arguments):
        """Call a function at a time."""
        heapq.heappush(self._events, (max(time, self.now), next(self._serial), callback, arguments))

    def run(self, until):
        """Run until a time, and return the world."""
        events = self._events
        while events and events[0][0] <= until:
            self.now, _, callback, arguments = heapq.heappop(events)
            callback(*arguments)
        self.now = until
        return self

    def send(self, index, goal, work=0.0):
        """Give a robot a task in place of its present one, or none if the goal is None."""
        robot = self.robots[index]
        robot.goal, robot.work, robot.working = goal and tuple(goal), work, False
        robot.agent.go_to(robot.goal, work)
        self.at(self.now, self._step, robot)
        robot.request = request = object()
        self.at(self.now + CONFIRM_S, self._confirm, robot, request)

    def _confirm(self, robot, request):
        if robot.request is request:
            robot.agent.confirm_path()
            self._step(robot)

    def kill(self, index):
        """Switch a robot off where it is."""
        robot = self.robots[index]
        self._halt(robot)
        robot.alive = robot.working = False

    def restart(self, index):
        """Boot a robot with a new agent. It keeps its task."""
        self.kill(index)
        robot = self.robots[index]
        robot.alive, robot.timer = True, math.inf
        robot.view = robot.view or self._public
        robot.agent = self._agent_class(
            robot.name,
            self.planner,
            robot.speed,
            Random(self.random.random()),
            rule=self.rule,
            tolerance_m=TOLERANCE_M,
        )
        self.send(index, robot.goal, robot.work)

    def partition(self, index, seconds):
        """Cut a robot off."""
        self.robots[index].cut_off = self.now + seconds

    def lag(self, index, seconds):
        """Keep a robot's replica behind while its messages still get through."""
        self.robots[index].lagging = self.now + seconds

    def stall(self, index, seconds):
        """Let a robot start no edge for a while."""
        robot = self.robots[index]
        robot.stalled = max(robot.stalled, self.now + seconds)
        self.at(robot.stalled, self._step, robot)

    def blur(self, index, deviation):
        """Change the standard deviation that a robot reports."""
        robot = self.robots[index]
        robot.deviation = deviation
        self._step(robot)

    def carry(self, index, point):
        """Put a robot somewhere else."""
        robot = self.robots[index]
        self._halt(robot)
        robot.at, robot.working = tuple(point), False
        self._step(robot)

    def block(self, a, b, seconds):
        """Put an obstacle on an edge."""
        self._obstacles[_edge(a, b)] = self.now + seconds

    def failover(self, seconds):
        """Commit nothing for a while, and continue with a new leader."""
        self._leaderless, self.batcher = self.now + seconds, type(self.batcher)()

    def snapshot(self):
        """Replace the table by one that is restored from its image."""
        if image := self.table.to_image():
            self.table = type(self.table).restored(image, 0)

    def submit(self, operation):
        """Commit an operation now, and return its outcome."""
        time_ms = round(self.now * 1000)
        self.table.elapse(0, time_ms)
        result = self.table.execute(operation, time_ms)
        self.entries[type(operation).__name__] += 1
        self.outcomes[type(operation).__name__, result.status.name] += 1
        for callback in self.on_apply:
            callback(operation, result)
        self._published = max(self._published, self.now + self._delay())
        self.at(self._published, self._publish, self.table.view)
        return result

    def _delay(self):
        return (self.log.latency + self.log.jitter * self.random.random()) / 2

    def _lost(self, robot=None):
        down = self.now < self._leaderless or (robot and self.now < robot.cut_off)
        return down or (self.log.loss and self.random.random() < self.log.loss)

    def _lead(self):
        self.at(self.now + BATCH_S, self._lead)
        if self.now >= self._leaderless:
            for operation in self.batcher.step(self.now, self.table.view):
                late = self.random.uniform(0, self.log.late) if self._lost() else 0.0
                self.at(self.now + late + self._delay(), self._commit, operation)

    def _commit(self, operation, robot=None, agent=None, ticket=0):
        if self.now < self._leaderless:
            self.at(self._leaderless, self._commit, operation, robot, agent, ticket)
            return
        result = self.submit(operation)
        if agent:
            self.at(self._published, self._answer, robot, agent, ticket, result)

    def _publish(self, view):
        old, self._public = self._public, view
        for robot in self.robots:
            # The other robots see the view at their next timer.
            if old.routes.get(robot.name) is not view.routes.get(robot.name):
                self._step(robot)

    def _answer(self, robot, agent, ticket, result):
        if result and self.now < robot.cut_off:
            self.at(self.now + self.log.timeout, self._answer, robot, agent, ticket, None)
        elif robot.agent is agent:
            agent.on_result(ticket, result)
            self._step(robot)

    def _planned(self, robot, agent, ticket, plan):
        if robot.agent is agent:
            agent.on_plan(ticket, plan)
            self._step(robot)

    def _report(self, report):
        if self.now >= self._leaderless:
            self.batcher.receive(self.now, report)

    def _wake(self, robot):
        if robot.timer <= self.now:
            robot.timer = math.inf
            self._step(robot)

    def _step(self, robot):
        if not robot.alive:
            return
        now, agent, random = self.now, robot.agent, self.random
        if now >= robot.cut_off and now >= robot.lagging:
            robot.view = self._public
        x, y = robot.position(now)
        if noise := self.noise:
            x, y = x + random.uniform(-noise, noise), y + random.uniform(-noise, noise)
        agent.set_pose((x, y), robot.deviation)
        for effect in agent.step(now, robot.view):
            if isinstance(effect, PlanWanted):
                plan = self.planner.plan(robot.view, effect.request)
                self.plans[plan.reason.name if hasattr(plan, 'reason') else 'FOUND'] += 1
                self.at(now + self.log.planning, self._planned, robot, agent, effect.ticket, plan)
            elif isinstance(effect, Propose):
                self._propose(robot, effect)
            elif not self._lost(robot):
                self.at(now + self._delay(), self._report, effect.report)
        if agent.due_s < robot.timer:
            robot.timer = agent.due_s
            self.at(agent.due_s, self._wake, robot)
        self._drive(robot)
        if not (robot.leg or robot.working):
            self._task(robot)

    def _propose(self, robot, effect):
        answer = robot, robot.agent, effect.ticket
        if not self._lost(robot):
            self.at(self.now + self._delay(), self._commit, effect.operation, *answer)
            return
        self.at(self.now + self.log.timeout, self._answer, *answer, None)
        if self.random.random() < 0.5:
            late = self.now + self.random.uniform(0, self.log.late)
            self.at(late, self._commit, effect.operation)

    def _drive(self, robot):
        path = robot.agent.path
        if robot.leg:
            # The agent counts a point as reached shortly before the body is there.
            near = math.dist(robot.position(self.now), robot.leg[0]) <= TOLERANCE_M
            if near or robot.leg[0] in path[:2]:
                return
            self._halt(robot)
        if not path or self.now < robot.stalled:
            return
        if self._obstacles and self.now < self._obstacles.get(_edge(*path[:2]), 0.0):
            robot.agent.report_blocked()
            self.stall(robot.index, 0.1)
        elif length := math.dist(robot.at, path[1]):
            heading = complex(*path[1]) - complex(*robot.at)
            lost_s = self._lost_s(robot.heading, heading, has_stood=self.now > robot.moved)
            robot.heading = heading
            robot.moved = self.now + max(length / robot.speed, 1e-6) + lost_s
            robot.leg = path[1], self.now, robot.moved
            self.at(robot.leg[2], self._end_leg, robot, robot.leg)

    def _end_leg(self, robot, leg):
        if robot.leg is leg:
            self._halt(robot, leg[0])
            if self._stall and (seconds := self._stall(robot.index, self.random)):
                self.stall(robot.index, seconds)
            self._step(robot)

    def _halt(self, robot, at=None):
        if robot.leg:
            before, start = robot.at, robot.leg[1]
            robot.at, robot.leg = at or robot.position(self.now), None
            for callback in self.on_move:
                callback(robot, before, robot.at, start, self.now)

    def _task(self, robot):
        if not robot.goal:
            if self.next_task and self.now >= robot.asked:
                robot.asked = self.now + 1
                if task := self.next_task(robot.index, self.random):
                    self.send(robot.index, *task)
            return
        status, routes = robot.agent.status, robot.view.routes
        if status.phase == RoutePhase.ARRIVED:
            robot.working = shift = object()
            for callback in self.on_arrive:
                callback(robot, robot.goal)
            self.at(self.now + robot.work, self._finish, robot, shift)
        elif self.give_up and status.reason:
            lost = any(name in routes and routes[name].lost for name in status.waits_for)
            if lost or status.phase == RoutePhase.UNREACHABLE:
                robot.given_up += 1
                self.send(robot.index, None)

    def _finish(self, robot, shift):
        if robot.working is shift:
            robot.done, robot.last_done, robot.asked = robot.done + 1, self.now, 0.0
            self.send(robot.index, None)
            self._task(robot)


def _edge(a, b):
    return frozenset((round(x * 100), round(y * 100)) for x, y in (a, b))


def all_waits(view):
    """Return the order of a `RouteView` as (robot, step, other robot, the step that it awaits)."""
    if view.arrays is None:
        return []
    _, order = view.arrays
    names = {route.slot: name for name, route in view.routes.items()}
    return [
        (names[waiting // STRIDE], waiting % STRIDE, names[awaited // STRIDE], awaited % STRIDE)
        for waiting, awaited in order.T.tolist()
    ]
