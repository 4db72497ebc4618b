"""
A part of consensus_node: the services, topics and actions of one feature.

The node creates the parts that the manifests declare. A part exists from configure to cleanup. It
converts ROS input, passes it to the runtime and publishes the runtime's outputs.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
import threading
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar

from rclpy.callback_groups import CallbackGroup
from rclpy.qos import QoSProfile
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import RobotStatus
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.node.name_conflicts import NameConflicts
from swarm_consensus.core.ros.node.runtime_requests import RuntimeRequests
from swarm_consensus.core.ros.node.topic_taps import TopicTaps
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.core.storage.disk_writes import DiskWrites

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring
    from swarm_consensus.core.ros.node.node_link import NodeLink

# Takes a valid request from the local channel, and a function to call once with its response, from
# any thread. It runs in the channel's thread, and must not block.
ChannelHandler = Callable[[Any, Callable[[Any], None]], None]

T = TypeVar('T')
# Takes the name of a station and its authorized ROS request, in the executor thread.
StationHandler = Callable[[str, Any], T]


@dataclass(frozen=True, slots=True)
class PartContext:
    """
    Dependencies passed to the constructor of a node part.

    :param config: settings of the runtime.
    :param values: parameters of the node, by name.
    :param requests: sends requests to the runtime and returns its responses.
    :param name_conflicts: detects another robot with the same names.
    :param group: callback group for callbacks that wait for the runtime and may overlap.
    :param failed: stops the node after an unexpected error; thread-safe.
    :param taps: taps on the node's own publishers; they apply to parts created later.
    :param remember: callbacks that store memories for parts created later; empty without recall.
    :param map_observers: called with each `object_map` and a function that returns its sources.
    :param perception: the part that tracks objects, for parts created later; empty without it.
    :param audit: the event log's function that writes the stream `audit`; empty on a shared link.
    :param positions: callbacks for each position that the worker reports; None means unknown.
    :param locations: the present locations of the site. The list is replaced in one assignment.
    :param pushed_models: the hashes of the pushed files that this robot runs; replaced likewise.
    :param activity_observers: called in the runtime thread with each `OwnActivity`.
    :param correlations: returns each subject's `correlation` in force; for the runtime thread.
    :param link: the carrier of the frames; None for a part that runs without a swarm.
    :param keyring: the valid keys and their roles; None if the swarm has no keys.
    :param findings: callbacks that return the findings of parts; called in the runtime thread.
    :param status_observers: called in that thread with each status and all findings of the robot.
    :param disk: gives each kind of data its budget.
    :param disk_writes: the timing of the writes of the runtime.
    :param channel_services: the handler of each service for its calls on the local channel.
    :param station_services: by `Name.key`, the services that the gateway calls directly, because
        they must know the station. They are not audited.
    :param station_observers: by `Name.key`, called before the gateway passes on a change. Each
        returns a function to call once the change is answered.
    """

    node: ManagedNode
    config: RuntimeConfig
    values: Mapping[str, Any]
    requests: RuntimeRequests
    name_conflicts: NameConflicts
    group: CallbackGroup
    failed: Callable[[Exception], None]
    taps: TopicTaps = field(default_factory=TopicTaps)
    remember: list[Callable[[Any], None]] = field(default_factory=list)
    map_observers: list[Callable[[bytes, Any], None]] = field(default_factory=list)
    perception: list[Any] = field(default_factory=list)
    audit: list[Callable[[bytes, Callable[[str], None]], None]] = field(default_factory=list)
    positions: list[Callable[[Any], None]] = field(default_factory=list)
    locations: list[Any] = field(default_factory=list)
    pushed_models: list[str] = field(default_factory=list)
    activity_observers: list[Callable[[Any], None]] = field(default_factory=list)
    correlations: Callable[[], Mapping[str, float]] = dict
    link: NodeLink | None = None
    keyring: Keyring | None = None
    findings: list[Callable[[], Iterable[Finding]]] = field(default_factory=list)
    status_observers: list[Callable[[RobotStatus, tuple[Finding, ...]], None]] = field(
        default_factory=list
    )
    disk: RobotDisk = field(default_factory=RobotDisk)
    disk_writes: DiskWrites = field(default_factory=DiskWrites)
    channel_services: dict[str, ChannelHandler] = field(default_factory=dict)
    station_services: dict[str, StationHandler[Any]] = field(default_factory=dict)
    station_observers: dict[str, StationHandler[Callable[[], None]]] = field(default_factory=dict)


class NodePart:
    """
    Base class of node parts; a feature overrides the methods it needs.

    :raises StartError: the feature's parameters are invalid. No entities are leaked.
    :cvar outputs: runtime output types that are routed to `deliver`.
    """

    outputs: ClassVar[tuple[type, ...]] = ()

    def __init__(self, context: PartContext) -> None:
        self._node = context.node
        self._group = context.group
        self._requests = context.requests
        self._channel_services = context.channel_services
        self._ask = context.requests.ask
        # Set only while the node is active.
        self._driver: Driver | None = None
        self._destroyers: list[Callable[[], object]] = []

    # -- lifecycle --------------------------------------------------------------------------------

    def begin(self, driver: Driver) -> None:
        """Start on activation, just before the runtime; `driver` accepts inputs."""
        self._driver = driver

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """
        Return this feature's RobotRuntime arguments; called in the runtime thread.

        :param folder: data directory of this robot.
        :param incarnation: number of this boot.
        :raises OSError: the directory cannot be used.
        """
        return {}

    def missing_records(self, stored: Sequence[Record]) -> Sequence[Record]:
        """Return the records to store before the runtime starts; called in its thread."""
        return ()

    def recorded_settings(self) -> dict[str, Any]:
        """Return, as plain data, the settings a replay needs besides the parameters."""
        return {}

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """
        Start finishing outstanding work before shutdown.

        :param callbacks_run: whether callbacks still run in the meantime.
        :returns: a function to poll; it returns True once the work is done or has timed out.
        """
        return lambda: True

    def end(self) -> None:
        """Stop on deactivation, after the runtime, and finish pending requests."""
        self._driver = None

    def destroy(self) -> None:
        """Destroy the entities."""
        while self._destroyers:
            self._destroyers.pop()()

    # -- from the runtime, in its thread ----------------------------------------------------------

    def handles(self, kind: type) -> bool:
        """Return whether outputs of this type go to `deliver`; asked once per type."""
        return kind in self.outputs

    def deliver(self, output: Any) -> None:
        """Handle a runtime output of a type listed in `outputs`."""

    # -- entities ---------------------------------------------------------------------------------

    def _serve(
        self,
        kind: Any,
        name: str,
        callback: Callable[[Any, Any], Any],
        on_channel: ChannelHandler | None = None,
    ) -> None:
        """
        Create a service; call this in the constructor.

        :param on_channel: handles requests from the local channel, if the manifest declares
            `channel`. By default they go straight to the runtime.
        """
        service = self._node.create_service(kind, name, callback, callback_group=self._group)
        self._destroyers.append(lambda: self._node.destroy_service(service))
        self._channel_services[name] = on_channel or self._requests.submit

    def _advertise(self, kind: Any, topic: str, qos: QoSProfile, **options: Any) -> Any:
        """Create a publisher that is disabled while the node is inactive."""
        publisher = self._node.create_lifecycle_publisher(
            kind, topic, qos, **_qos_override_options(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_lifecycle_publisher(publisher))
        return publisher

    def _subscribe(
        self, kind: Any, topic: str, callback: Callable[[Any], object], qos: QoSProfile,
        **options: Any,
    ) -> Any:  # fmt: skip
        """Subscribe to a topic, and return the subscription."""
        options.setdefault('callback_group', self._group)
        subscription = self._node.create_subscription(
            kind, topic, callback, qos, **_qos_override_options(topic), **options
        )
        self._destroyers.append(lambda: self._node.destroy_subscription(subscription))
        return subscription


P = TypeVar('P', bound=NodePart)


class LazyPart(NodePart, Generic[P]):
    """
    Offers a feature's entities, and imports the part that serves them when it is first needed.

    That is on the first request, or on the first runtime output whose type the feature defines. A
    subclass calls `load` itself if the parameters need the feature, or if the inner part has
    runtime arguments.
    """

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._context = context
        self._part: P | None = None
        self._boot: tuple[Path, int] | None = None
        # Both the executor thread and the runtime thread may be the first to need the part.
        self._lock = threading.Lock()

    def create(self) -> P:
        """Import and create the inner part."""
        raise NotImplementedError

    def load(self) -> P:
        """Return the inner part; a new one first catches up with the node's lifecycle."""
        with self._lock:
            if self._part is None:
                part = self.create()
                if self._driver is not None:
                    part.begin(self._driver)
                if self._boot is not None:
                    part.runtime_arguments(*self._boot)
                self._part = part
            return self._part

    def begin(self, driver: Driver) -> None:
        """Start the inner part, if it is loaded."""
        with self._lock:
            super().begin(driver)
            if self._part is not None:
                self._part.begin(driver)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Return the arguments of the inner part, if it is loaded."""
        with self._lock:
            self._boot = folder, incarnation
            return {} if self._part is None else self._part.runtime_arguments(*self._boot)

    def recorded_settings(self) -> dict[str, Any]:
        """Return the settings of the inner part."""
        return self.load().recorded_settings()

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """Let the inner part finish its work, if it is loaded."""
        return (
            super().leave(callbacks_run=callbacks_run)
            if self._part is None
            else self._part.leave(callbacks_run=callbacks_run)
        )

    def end(self) -> None:
        """Stop the inner part, if it is loaded."""
        super().end()
        self._boot = None
        if self._part is not None:
            self._part.end()

    def destroy(self) -> None:
        """Destroy the entities of both parts."""
        super().destroy()
        if self._part is not None:
            self._part.destroy()

    def handles(self, kind: type) -> bool:
        """Ask the inner part, loading it only for a type of its own feature."""
        is_own = any(manifest.owns(kind) and manifest.owns(type(self)) for manifest in manifests())
        return (is_own or self._part is not None) and self.load().handles(kind)

    def deliver(self, output: Any) -> None:
        """Pass an output to the inner part."""
        self.load().deliver(output)

    def _forward(
        self, callback_of: Callable[[P], Callable[..., Awaitable[Any]]]
    ) -> Callable[..., Awaitable[Any]]:
        """Return a service or action callback that awaits a callback of the inner part."""

        async def forward(*arguments: Any) -> Any:
            return await callback_of(self.load())(*arguments)

        return forward


def _qos_override_options(topic: str) -> dict[str, Any]:
    """Let parameters override the QoS, except on shared topics such as /diagnostics."""
    if topic.startswith('/'):
        return {}
    return {'qos_overriding_options': QoSOverridingOptions.with_default_policies()}
