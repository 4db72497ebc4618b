"""The mirrors of all robots that a station hears, and what is wrong with them."""

from __future__ import annotations

from collections.abc import Callable
import time

from rclpy.node import Node

from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.settings.swarm import Robot, Swarm
from swarm_consensus.core.settings.swarm_file import guest_of
from swarm_consensus.features.admin.stations.endpoints import Endpoint, mirrored_endpoints
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    ItemArrived,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.node.attempts import RequestAttempts
from swarm_consensus.features.admin.stations.node.calls import StationCalls
from swarm_consensus.features.admin.stations.node.demand import GraphDemand, graph_demand
from swarm_consensus.features.admin.stations.node.mirror import RobotMirror

# Time that one `update` spends on new mirrors, during which no request is served.
CREATION_S_MAX = 0.1

StationOutput = CallEnded | ItemArrived | RobotHeard | RobotLost


class RobotMirrors:
    """
    Keeps a mirror for each robot that is heard and not on this graph; use it in the executor.

    :param node: the station's node.
    :param put: queues an input for the station's runtime.
    :param warn: logs a problem.
    :param settle_s: time for DDS to discover the robots on this graph, before any is mirrored.
    :ivar heard: the incarnation of each robot that is heard.
    :ivar lost: why each other robot is not heard.
    """

    def __init__(
        self,
        node: Node,
        swarm: Swarm,
        put: Callable[[Input], None],
        warn: Callable[[str], None],
        *,
        listed_max: int,
        settle_s: float,
    ) -> None:
        self._node, self._swarm, self._warn, self._listed_max = node, swarm, warn, listed_max
        self._settled_at = time.monotonic() + settle_s
        self.calls = StationCalls(put)
        self._attempts = RequestAttempts()
        self._robots = {robot.name: robot for robot in swarm.robots}
        self.heard: dict[str, int] = {}
        self.lost: dict[str, str] = {}
        self._mirrors: dict[str, RobotMirror] = {}
        self._demand = GraphDemand()
        # Whether a robot runs on this graph.
        self._shares_graph = False

    def deliver(self, output: StationOutput) -> None:
        """Process an output of the runtime."""
        if isinstance(output, RobotHeard):
            if problem := name_problem(NameKind.ROBOT, output.robot, 'the name of a guest'):
                self._warn(problem)
                return
            if output.robot not in self._robots:
                self._robots[output.robot] = guest_of(self._swarm, output.robot)
            self.heard[output.robot] = output.incarnation
            self.lost.pop(output.robot, None)
        elif isinstance(output, RobotLost):
            self.heard.pop(output.robot, None)
            if any(robot.name == output.robot for robot in self._swarm.robots):
                self.lost[output.robot] = output.reason
            else:
                self._robots.pop(output.robot, None)
            if output.robot in self._mirrors:
                self._mirrors[output.robot].suspend()
        else:
            self.calls.deliver(output)

    def update(self) -> None:
        """Follow the robots that are heard and the nodes on the graph; call it periodically."""
        demand = graph_demand(self._node, (each.namespace for each in self._mirrors.values()))
        self._demand = demand
        if demand.occupied and not self._shares_graph:
            self._shares_graph = True
            self.destroy()
        for name, mirror in tuple(self._mirrors.items()):
            if mirror.namespace in demand.occupied or not (name in self.heard or mirror.in_use):
                self._mirrors.pop(name).destroy()
        self._resume_some()
        for mirror in self._mirrors.values():
            mirror.update(demand)

    def _resume_some(self) -> None:
        began = time.monotonic()
        for name, incarnation in self.heard.items() if began >= self._settled_at else ():
            robot, mirror = self._robots[name], self._mirrors.get(name)
            if robot.namespace in self._demand.occupied or (mirror is not None and mirror.heard):
                continue
            if mirror is None:
                mirror = self._mirrors[name] = self._create(robot)
            mirror.resume(incarnation)
            if time.monotonic() - began >= CREATION_S_MAX:
                return

    def _create(self, robot: Robot) -> RobotMirror:
        endpoints = mirrored_endpoints(self._swarm, robot).values()
        return RobotMirror(
            self._node,
            robot.name,
            robot.namespace,
            [each for each in endpoints if self._can_mirror(robot, each)],
            calls=self.calls,
            attempts=self._attempts,
            warn=self._warn,
            listed=sum(each.listed for each in self._mirrors.values()) < self._listed_max,
        )

    def _can_mirror(self, robot: Robot, endpoint: Endpoint) -> bool:
        # A robot on this graph would take messages under common names for its own, and offer them
        # to other stations.
        if self._shares_graph and not endpoint.name.startswith(f'{robot.namespace}/'):
            return False
        try:
            endpoint.load_type()
        except ValueError as error:
            self._warn(f'{endpoint.key} is not mirrored: {error}')
            return False
        return True

    def destroy(self) -> None:
        """Remove all mirrors."""
        while self._mirrors:
            self._mirrors.popitem()[1].destroy()

    # -- reports -----------------------------------------------------------------------------------

    @property
    def mirrored(self) -> list[str]:
        """The robots that are on the graph through this station."""
        return sorted(name for name, mirror in self._mirrors.items() if mirror.heard)

    @property
    def local(self) -> list[str]:
        """The robots that are on the graph without this station."""
        return sorted(x.name for x in self._robots.values() if x.namespace in self._demand.occupied)

    @property
    def only_robots(self) -> list[str]:
        """The robots of swarm.yaml, if the station asks no others; else empty."""
        robots = self._swarm.robots
        return [] if robots[0].consensus.get('open_membership') else [x.name for x in robots]

    def refusals(self) -> dict[str, str]:
        """Return why robots refuse topics that have subscribers, by the name of the topic."""
        return {
            name: topic.refusal
            for mirror in self._mirrors.values()
            for name, topic in mirror.topics_in_use()
            if topic.refusal
        }

    def problems(self) -> list[str]:
        """Return what other nodes use in vain, besides `refusals`."""
        found = []
        for robot, mirror in self._mirrors.items():
            found += [f'{name} {x.problem}' for name, x in mirror.topics_in_use() if x.problem]
            found += [
                f'messages on {name} do NOT reach {robot}: {each.problem}'
                for name, each in mirror.inputs.items()
                if each.problem
            ]
        return found
