"""The base of sim_node and gazebo_node: clock, transforms, radio, navigator and diagnostics."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rosgraph_msgs.msg import Clock
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node.simulated_radio import LINKS_QOS
from swarm_consensus.msg import RadioLinks
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.radio import ShadowedRadio
from swarm_consensus.simulation.embedded.site_arena import SiteArena
from swarm_consensus.simulation.node import messages
from swarm_consensus.simulation.node.batteries import SimulatedBatteries
from swarm_consensus.simulation.node.localization import SimulatedLocalization
from swarm_consensus.simulation.node.navigation import Navigation
from swarm_consensus.simulation.node.pace import Pace
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.trip import Bodies
from swarm_consensus.simulation.node.world import Timer

# QoS profiles that rclpy uses for /clock and tf2 uses for /tf_static.
CLOCK_QOS = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
TF_STATIC_QOS = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
DEPTH = 10
TF_DEPTH = 100  # all robots share the topic
RADIO_RATE_HZ = 10.0
REPORT_S = 1.0  # wall-clock time
# Diagnostics warn below this share of the requested real-time factor.
SLOW = 0.8


class WorldNode(ManagedNode):
    """Base node; subclasses call `_create_services` in `configure` and `_advance` each step."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self._entities = ExitStack()
        self._navigation: dict[str, Navigation] = {}
        self._pace = Pace(1.0)

    def release(self) -> None:
        """Destroy the ROS entities."""
        self._entities.close()
        self._navigation = {}

    def _create_services(
        self, settings: SimulationSettings, arena: Arena, namespaces: Mapping[str, str]
    ) -> None:
        self._robots = list(namespaces)
        self._pace = Pace(settings.real_time_factor)
        self._map_frame = settings.map_frame
        self._radio = ShadowedRadio(arena, settings.radio_range, settings.radio_wall)
        self._radio_timer = Timer(RADIO_RATE_HZ)
        self._published_links: frozenset[tuple[str, str]] | None = None
        self._clock_publisher = self._publisher(Clock, '/clock', CLOCK_QOS)
        self._links = self._publisher(RadioLinks, '/radio_links', LINKS_QOS)
        self._diagnostics = self._publisher(DiagnosticArray, '/diagnostics', DEPTH)
        self._transforms = self._publisher(TFMessage, '/tf', TF_DEPTH)
        self._mounts = self._publisher(TFMessage, '/tf_static', TF_STATIC_QOS)
        self._localization = (
            SimulatedLocalization(settings, arena, namespaces, self._publisher)
            if self._map_frame
            else None
        )
        self._batteries = (
            SimulatedBatteries(
                settings, arena.chargers, namespaces, publisher=self._publisher, power=self._power
            )
            if isinstance(arena, SiteArena)
            else None
        )
        if topic := settings.navigator:
            ways = Map(arena)
            for robot, namespace in namespaces.items():
                self._navigation[robot] = Navigation(
                    self,
                    ways,
                    frame=self._map_frame,
                    robot=robot,
                    namespace=namespace,
                    topic='cmd_vel' if robot in settings.ungated else topic,
                    controller=settings.controller_class(),
                    publisher=self._publisher,
                )
                self._entities.callback(self._navigation[robot].destroy)

    def _power(self, robot: str, on: bool) -> None:
        """Switch a robot's motors on or off."""
        raise NotImplementedError

    def _publisher(self, kind: type, topic: str, qos: QoSProfile | int) -> Any:
        publisher = self.create_lifecycle_publisher(kind, topic, qos)
        self._entities.callback(self.destroy_publisher, publisher)
        return publisher

    def _subscribe(
        self,
        kind: type,
        topic: str,
        callback: Callable[[Any], None],
        qos: QoSProfile | int,
        raw: bool = False,
    ) -> None:
        subscription = self.create_subscription(kind, topic, callback, qos, raw=raw)
        self._entities.callback(self.destroy_subscription, subscription)

    def _advance(self, bodies: Bodies, place_of: Callable[[str], Point], now_s: float) -> None:
        """Publish the time and any change of radio links and poses, and drive the robots."""
        at = messages.stamp(now_s)
        self._clock_publisher.publish(Clock(clock=at))
        if self._published_links is None or self._radio_timer.due(now_s):
            self._radio.move({robot: place_of(robot) for robot in self._robots})
            if self._radio.links != self._published_links:
                self._published_links = self._radio.links
                self._links.publish(messages.radio_links(at, self._robots, self._radio.links))
        if self._localization is not None:
            self._localization.step(bodies, now_s)
        if self._batteries is not None:
            self._batteries.step(bodies, now_s)
        for robot, navigation in self._navigation.items():
            model = None if self._localization is None else self._localization.model(robot)
            navigation.step(bodies, model, now_s)

    def _report(self, now_s: float, problem: str = '') -> None:
        wanted = self._pace.factor
        reached = max(0.0, self._pace.reached(now_s))
        text = f'{reached:.2f} times real time'
        if not problem and reached < SLOW * wanted:
            problem = f'{text}, {wanted:g} are asked for'
        status = DiagnosticStatus(
            level=DiagnosticStatus.WARN if problem else DiagnosticStatus.OK,
            name=f'{self.get_fully_qualified_name()}: simulation',
            message=problem or text,
            values=[
                KeyValue(key='robots', value=str(len(self._robots))),
                KeyValue(key='time of the world (s)', value=f'{now_s:.3f}'),
                KeyValue(key='real time factor', value=f'{reached:.3f}'),
                KeyValue(key='real time factor asked for', value=f'{wanted:g}'),
            ],
        )
        message = DiagnosticArray(status=[status])
        message.header.stamp = messages.stamp(now_s)
        self._diagnostics.publish(message)
