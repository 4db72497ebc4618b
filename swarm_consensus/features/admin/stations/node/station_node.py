"""
station_node: offers the topics and services of the robots on this host (docs/stations.md).

It reaches the robots through the link of their swarm. Its ROS graph is on loopback only, and every
program that reaches this graph acts with the station's key.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
import os
from random import Random
import sys

from rclpy.clock import Clock, ClockType

from swarm_consensus.core.loop.driver import Driver, MonotonicClock
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.link.port import FrameLink, open_link
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.processes.domains import link_domain
from swarm_consensus.core.ros.processes.parameter_file import lasting_tool_environment
from swarm_consensus.core.settings.consensus import ConsensusSettings
from swarm_consensus.core.settings.network_parameters import NetworkSettings, link_parameters
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.admin.access.messages import KeyChangeAnnounced
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.features.admin.stations.manifest import STATION_NODE
from swarm_consensus.features.admin.stations.node.mirrors import RobotMirrors, StationOutput
from swarm_consensus.features.admin.stations.node.report import StationReport
from swarm_consensus.features.admin.stations.registry import RunningStation, registered
from swarm_consensus.features.admin.stations.runtime.station import StationConfig, StationRuntime
from swarm_consensus.features.admin.stations.station_settings import (
    STATION_PARAMETERS,
    StationSettings,
)
from swarm_consensus.features.admin.stations.station_spec import station_graph

# Period of the search for subscribers and clients; rclpy has no event for changes of the graph.
UPDATE_S = 0.05
# Time for DDS to discover the robots that run on this graph.
SETTLE_S = 1.0


class StationNode(ManagedNode):
    """Lifecycle node that mirrors the robots while it is active."""

    # No other node depends on this one's discovery, and the link restarts by itself.
    restartable = False

    def __init__(self) -> None:
        super().__init__(STATION_NODE)
        self._configured: tuple[Swarm, str, Keys | None] | None = None
        self._settings = NodeParameters(self, frozen=lambda: self._configured is not None)
        self.autostart = bool(self._settings.declare(STATION_PARAMETERS)['autostart'])
        self._settings.warn_of_unknown()
        self._active = ExitStack()
        self._mirrors: RobotMirrors | None = None
        self._report: StationReport | None = None
        self._outputs: deque[Output] = deque()

    def configure(self) -> None:
        """Read swarm.yaml and the key."""
        settings = StationSettings.from_values(self._settings.values)
        try:
            swarm = load_swarm(settings.swarm_file, robots=[])
            name, keys = station_identity(swarm, settings.name)
        except (SwarmFileError, ValueError) as error:
            raise StartError(str(error)) from None
        domain = settings.link_domain_id
        network = replace(
            swarm.network, link_domain_id=link_domain(swarm.network) if domain < 0 else domain
        )
        self._configured = replace(swarm, network=network), name, keys

    def activate(self) -> None:
        """Open the link, and mirror the robots that are heard."""
        assert self._configured is not None
        swarm, name, keys = self._configured
        settings = StationSettings.from_values(self._settings.values)
        with ExitStack() as stack:
            if not settings.exclusive:
                self._register(stack, swarm, name)
            link = _open_link(swarm, name)
            stack.callback(link.destroy)
            report = self._report = StationReport(
                self, swarm.name, name, link.problems, swarm.network.static_peers
            )
            stack.callback(report.destroy)

            def runtime() -> StationRuntime:
                made = _runtime(swarm, name, keys, link)
                report.keyring = made.keyring
                return made

            driver = Driver(runtime, link, self._deliver, self.raise_in_executor)
            mirrors = self._mirrors = RobotMirrors(
                self,
                swarm,
                driver.put,
                report.warn,
                listed_max=settings.listed_robots_max,
                settle_s=0.0 if settings.exclusive else SETTLE_S,
            )
            driver.start()
            stack.callback(driver.stop)
            stack.callback(mirrors.destroy)

            def update() -> None:
                # An executor may still run a timer that has just been destroyed.
                if self._mirrors is mirrors:
                    mirrors.update()
                    report.update(mirrors)

            timer = self.create_timer(
                UPDATE_S, update, clock=Clock(clock_type=ClockType.STEADY_TIME)
            )
            stack.callback(self.destroy_timer, timer)
            self._active = stack.pop_all()
        rights = 'may do anything' if keys is None else f'acts with the key of {name}'
        self.get_logger().info(
            f'station of swarm {swarm.name} on ROS_DOMAIN_ID {self.context.get_domain_id()}, on '
            f'loopback only; every program on this host that uses this domain {rights}'
        )

    def _register(self, stack: ExitStack, swarm: Swarm, name: str) -> None:
        own = RunningStation(self.context.get_domain_id(), name)
        if not stack.enter_context(registered(swarm, swarm.network.link_domain_id, own)):
            raise StartError(
                f'a station for {swarm.file} runs on this host already; use it, or end it first',
                lasting=True,
            )

    def deactivate(self) -> None:
        """Remove the mirrors and close the link; pending requests get no response."""
        self._mirrors = self._report = None
        self._active.close()
        self._outputs.clear()

    def release(self) -> None:
        """Forget the file and the key."""
        self._configured = None

    def _deliver(self, outputs: list[Output]) -> None:
        """Pass the outputs to the executor; called in the runtime's thread."""
        self._outputs.extend(outputs)
        assert self.executor is not None
        self.executor.create_task(self._process)

    def _process(self) -> None:
        # An executor need not run tasks in order, so the outputs wait in a queue.
        while self._outputs and self._mirrors is not None:
            output = self._outputs.popleft()
            if isinstance(output, StationOutput):
                self._mirrors.deliver(output)
            elif isinstance(output, KeyChangeAnnounced) and self._report is not None:
                self._report.key_heads[output.robot] = output.head
            elif isinstance(output, Notice) and (output.warning or output.error):
                self.get_logger().warning(output.text)
            elif isinstance(output, Notice):
                self.get_logger().info(output.text)


def _open_link(swarm: Swarm, name: str) -> FrameLink:
    values = {
        **swarm.robots[0].consensus,
        **link_parameters(swarm.network),
        'swarm': swarm.name,
        'robot': name,
        'robots': [robot.name for robot in swarm.robots],
    }
    try:
        return open_link(values, 'station')
    except ValueError as error:
        raise StartError(str(error), lasting=True) from None


def _runtime(swarm: Swarm, name: str, keys: Keys | None, link: FrameLink) -> StationRuntime:
    core = ConsensusSettings.from_values(swarm.robots[0].consensus)
    robots = tuple(robot.name for robot in swarm.robots)
    guests_max = max(0, core.members_max - len(robots)) if core.open_membership else 0
    return StationRuntime(
        StationConfig(name, swarm.name, robots, guests_max, core.frame_bytes_max),
        clock=MonotonicClock(),
        transport=link,
        random=Random(os.urandom(16)),
        keys=keys,
    )


def main(arguments: Sequence[str] | None = None) -> int:
    """Run station_node; returns the exit code."""
    # The graph acts with a key, so it stays on loopback whichever environment starts the node.
    os.environ.update(lasting_tool_environment(station_graph(NetworkSettings(link='private'), -1)))
    return node_main(StationNode, STATION_NODE, __doc__, STATION_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
