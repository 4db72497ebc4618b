"""
consensus_node: reaches consensus with the other robots over DDS or Zenoh (docs/interfaces.md).

The node opens the storage and starts the runtime in its own thread. Each of its parts provides the
ROS interface of one feature (node_part.py). Their callbacks convert and enqueue; the runtime
thread runs the logic, publishes, and passes responses back to the executor.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from random import Random, SystemRandom
import sys
import time
import traceback
from typing import TYPE_CHECKING, Any

from rclpy.callback_groups import ReentrantCallbackGroup
from rclpy.qos import QoSProfile
from rclpy.subscription import Subscription

from swarm_consensus.core.base.garbage import unmap_large_buffers
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.driver import Driver, Steppable
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import (
    NameTaken,
    Notice,
    Outdated,
    Output,
    RestartRequired,
)
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.members.comparison.installed import INSTALLED, installed
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import SUCCESS, ManagedNode, StartError
from swarm_consensus.core.ros.node.answer_topic import AnswerTopic
from swarm_consensus.core.ros.node.belief_topics import BeliefTopics
from swarm_consensus.core.ros.node.consensus_settings import (
    folder_from,
    live_settings_from,
    on_damage_from,
)
from swarm_consensus.core.ros.node.consensus_validation import enabled_parts, validate_consensus
from swarm_consensus.core.ros.node.local_channel import LocalChannel
from swarm_consensus.core.ros.node.membership_services import MembershipServices
from swarm_consensus.core.ros.node.name_conflicts import NameConflicts, is_own
from swarm_consensus.core.ros.node.node_link import NodeLink
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.node.recording import record_folder_from, recorded, settings_of
from swarm_consensus.core.ros.node.runtime_requests import RuntimeRequests
from swarm_consensus.core.ros.node.simulation_link import SimulationLink, uses_sim_time
from swarm_consensus.core.ros.node.status_topics import StatusTopics
from swarm_consensus.core.ros.node.subject_services import SubjectServices
from swarm_consensus.core.ros.node.topic_taps import TopicTaps
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.settings.consensus_parameters import (
    CONSENSUS_PARAMETERS,
    named_parameters,
)
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.core.storage.disk_writes import DiskWrites
from swarm_consensus.core.storage.errors import (
    StorageDamaged,
    StorageError,
    StorageForeign,
    StorageVersionError,
)
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.recovery import (
    OnDamage,
    SqlitePlace,
    StorageLocation,
    open_recovering,
)

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring
    from swarm_consensus.core.radio.keys.keys import Keys

# Permanent storage errors. A lock conflict or a full disk may be temporary.
PERMANENT_STORAGE_ERRORS = (StorageDamaged, StorageForeign, StorageVersionError)
# Polling period while the parts finish their pending work for other robots.
LEAVE_PERIOD_S = 0.005
_URGENT_SERVICES = {
    ros_name.name
    for manifest in manifests()
    for ros_name in manifest.names
    if ros_name.stations and ros_name.stations.urgent
}
CORE_PARTS = (SubjectServices, AnswerTopic, StatusTopics, BeliefTopics, MembershipServices)


class ConsensusNode(ManagedNode):
    """Lifecycle node that connects one robot to the swarm."""

    def __init__(self) -> None:
        self._name_conflicts: NameConflicts | None = None
        unmap_large_buffers()
        super().__init__('consensus_node')
        self._settings = NodeParameters(
            self, changed=self._on_parameters_changed, frozen=lambda: self._config is not None
        )
        self._config: RuntimeConfig | None = None
        self._swarm_keys: Keys | None = None
        self._keyring: Keyring | None = None
        self._record_folder: Path | None = None
        self._recorded_settings: dict[str, Any] = {}
        self._driver: Driver | None = None
        self._runtime: RobotRuntime | None = None
        self._requests = RuntimeRequests(self)
        self._restart_request = RestartRequired(0, '')
        # Whether the runtime has stopped, so that there is nothing to wait for.
        self._has_runtime_ended = False
        self._simulation: SimulationLink | None = None
        self._taps = TopicTaps()
        self._disk = RobotDisk()
        self._disk_writes = DiskWrites()
        self._link: NodeLink | None = None
        self._parts: list[NodePart] = []
        self._channel: LocalChannel | None = None
        # Cache of the part that handles each type of runtime output.
        self._part_by_output_type: dict[type, NodePart | None] = {}
        values = self._settings.declare(
            parameter for parameter in CONSENSUS_PARAMETERS if parameter.name == 'autostart'
        )
        self.autostart = bool(values['autostart'])

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        """Read the parameters and create the entities."""
        values = self._settings.declare(
            parameter for parameter in CONSENSUS_PARAMETERS if parameter.name != 'autostart'
        )
        # The given keys of a subject determine the defaults of its others.
        given = self._settings.declare(
            each for each in named_parameters(values) if self._settings.is_given(each.name)
        )
        self._settings.declare(named_parameters(values | given))
        self._settings.warn_of_unknown()
        installation = {INSTALLED: installed(values)}
        try:
            config, self._swarm_keys = validate_consensus(
                {**self._settings.values, **installation}, self.resolve_topic_name
            )
        except ValueError as error:
            raise StartError(str(error)) from None
        self._keyring = None if self._swarm_keys is None else self._swarm_keys.keyring()
        self._record_folder = record_folder_from(values)
        self._create_entities(config)
        self._config = config
        self._recorded_settings = settings_of(self._settings.values) | installation

    def _create_entities(self, config: RuntimeConfig) -> None:
        values = self._settings.values
        self._name_conflicts = NameConflicts(self, config.swarm, config.robot)
        self._simulation = SimulationLink(self, str(values['radio']), config.robot)
        self._link = NodeLink(self, config, values, self._simulation.reaches)
        context = PartContext(
            node=self,
            config=config,
            values=values,
            requests=self._requests,
            name_conflicts=self._name_conflicts,
            group=ReentrantCallbackGroup(),
            failed=self._on_fatal_error,
            taps=self._taps,
            correlations=self._correlation_by_policy,
            link=self._link,
            keyring=self._keyring,
        )
        self._disk = context.disk
        self._disk_writes = context.disk_writes
        enabled = list(enabled_parts(values))
        for create_part in (
            *[manifest.load(part.factory) for manifest, part in enabled if part.taps],
            *CORE_PARTS,
            *[manifest.load(part.factory) for manifest, part in enabled if not part.taps],
        ):
            if (created := create_part(context)) is not None:
                self._parts.append(created)
        # DDS announces endpoints in order, so a client that has found `read` knows all the others.
        next(
            part for part in self._parts if isinstance(part, SubjectServices)
        ).create_read_service()
        self._channel = LocalChannel(context)

    # -- entities, muted while a robot of another swarm uses the same names ------------------------

    def create_lifecycle_publisher(
        self, kind: Any, topic: str, qos: QoSProfile, **options: Any
    ) -> Any:
        """Create a publisher."""
        name = self.resolve_topic_name(topic)
        options = self._taps.publisher_options(name, options)
        publisher = super().create_lifecycle_publisher(kind, topic, qos, **options)
        if self._name_conflicts is not None and is_own(topic):
            publisher = self._name_conflicts.guard_publisher(publisher, qos)
        return self._taps.attach(kind, name, publisher)

    def create_subscription(
        self, msg_type: Any, topic: str, callback: Any, *arguments: Any, **options: Any
    ) -> Any:
        """Create a subscription."""
        if self._name_conflicts is not None and is_own(topic):
            callback = self._name_conflicts.guard_subscription(callback)
        return super().create_subscription(msg_type, topic, callback, *arguments, **options)

    def create_service(self, kind: Any, name: str, callback: Any, **options: Any) -> Any:
        """Create a service."""
        if self._name_conflicts is not None:
            callback = self._name_conflicts.guard_service(callback, name in _URGENT_SERVICES)
        return super().create_service(kind, name, callback, **options)

    async def goal_rejection_reason(self) -> str:
        """Return why this robot currently rejects goals, or '' if it accepts them."""
        return '' if self._name_conflicts is None else await self._name_conflicts.refusal_reason()

    # -- lifecycle, while configured --------------------------------------------------------------

    def activate(self) -> None:
        """Open the storage and join the swarm."""
        config = self._config
        simulation = self._simulation
        assert config is not None and self._link is not None
        assert simulation is not None and self._name_conflicts is not None
        try:
            folder = folder_from(self._settings.values, is_simulated=uses_sim_time(self))
            on_damage = on_damage_from(self._settings.values)
        except (ValueError, StorageError) as error:
            raise StartError(str(error), lasting=True) from None
        frames = self._link.frames
        clock, inbox = simulation.create_clock_and_inbox(frames)
        self._name_conflicts.start_watching(config.name_probe_ns * 1e-9)
        frames.discard_received()
        self._has_runtime_ended = False
        heartbeat_s = config.heartbeat_ticks * config.tick_ns / SECOND
        driver = Driver(
            lambda: self._open_runtime(config, clock, frames, folder, on_damage),
            inbox,
            deliver=self._deliver,
            failed=self._on_fatal_error,
            patience_s=heartbeat_s,
            clock=clock,
        )
        try:
            self._taps.notify_publishers()
            # Start the parts first: the runtime may produce outputs immediately.
            for part in self._parts:
                part.begin(driver)
            driver.start()
        except Exception as error:
            self._deactivate_parts()
            if isinstance(error, (StorageError, TimeoutError, OSError)):
                raise StartError(
                    str(error), lasting=isinstance(error, PERMANENT_STORAGE_ERRORS)
                ) from None
            raise
        self._driver = driver
        self._requests.begin(driver)
        assert self._channel is not None
        self._channel.open()

    def _open_runtime(
        self,
        config: RuntimeConfig,
        clock: Clock,
        transport: Transport,
        folder: Path,
        on_damage: OnDamage,
    ) -> Steppable:
        """Create this boot's runtime, with recording if requested; runs in the runtime thread."""
        opened = open_recovering(
            self.storage_location(folder),
            robot=config.robot,
            # The clock may be wrong, so stay above the last incarnation that peers have seen.
            now_ms=max(time.time_ns() // 1_000_000, self._restart_request.above + 1),
            on_damage=on_damage,
            forgot=self._restart_request.forgot,
        )
        self._restart_request = RestartRequired(0, '')
        if opened.notice:
            self.get_logger().error(opened.notice)

        def create_runtime(
            clock: Clock, transport: Transport, storage: Storage, random: Random
        ) -> RobotRuntime:
            arguments: dict[str, Any] = {}
            for part in self._parts:
                arguments |= part.runtime_arguments(folder, opened.incarnation)
            self._runtime = RobotRuntime(
                config,
                clock=clock,
                transport=transport,
                storage=self._disk_writes.wrap_storage(storage),
                incarnation=opened.incarnation,
                restored=opened.restored,
                random=random,
                records=opened.records,
                records_lost=opened.records_lost,
                before=opened.before,
                keys=self._swarm_keys,
                keyring=self._keyring,
                **arguments,
            )
            assert self._name_conflicts is not None
            self._name_conflicts.fenced = self._runtime.fence_reason
            return self._runtime

        try:
            for part in self._parts:
                opened = opened.with_records(part.missing_records(opened.records))
            if self._record_folder is None:
                return create_runtime(clock, transport, opened.storage, SystemRandom())
            settings = dict(self._recorded_settings)
            for part in self._parts:
                settings |= part.recorded_settings()
            return recorded(
                self._record_folder,
                settings,
                opened,
                clock=clock,
                transport=transport,
                make=create_runtime,
                disk=self._disk,
            )
        except BaseException:
            opened.storage.close()
            raise

    def _correlation_by_policy(self) -> dict[str, float]:
        runtime = self._runtime
        return {} if runtime is None else runtime.correlations

    def storage_location(self, folder: Path) -> StorageLocation:
        """Return the location of this robot's log; called in the runtime thread."""
        assert self._config is not None
        return SqlitePlace(folder, self._config.swarm, self._config.robot)

    def leave(self) -> Callable[[], bool]:
        """Let the parts finish their pending work while the user's nodes can still report."""
        return self._drain_parts(
            callbacks_run=True, keeps_vote=self.restart_requested or self.is_restarted
        )

    def _drain_parts(self, *, callbacks_run: bool, keeps_vote: bool = True) -> Callable[[], bool]:
        if self._driver is None or self._has_runtime_ended:
            return lambda: True
        done_checks = [part.leave(callbacks_run=callbacks_run) for part in self._parts]
        if not keeps_vote:
            done_checks += [
                part.hand_over_vote()
                for part in self._parts
                if isinstance(part, MembershipServices)
            ]
        return lambda: self._has_runtime_ended or all(is_done() for is_done in done_checks)

    def deactivate(self) -> None:
        """Leave the swarm; pending requests end without a response."""
        has_left = self._drain_parts(callbacks_run=False)
        while not has_left():
            time.sleep(LEAVE_PERIOD_S)
        driver = self._driver
        self._driver = None
        if driver is not None:
            driver.stop()
        self._deactivate_parts()
        self._runtime = None

    def _deactivate_parts(self) -> None:
        if self._channel is not None:
            self._channel.close()
        if self._simulation is not None:
            self._simulation.stop_clock()
        for part in self._parts:
            part.end()
        self._requests.end()

    def release(self) -> None:
        """Destroy the entities."""
        while self._parts:
            self._parts.pop().destroy()
        self._part_by_output_type.clear()
        if self._channel is not None:
            self._channel.destroy()
            self._channel = None
        self._taps.clear()
        if self._name_conflicts is not None:
            self._name_conflicts.destroy()
            self._name_conflicts = None
        if self._link is not None:
            self._link.destroy()
            self._link = None
        if self._simulation is not None:
            self._simulation.destroy()
            self._simulation = None
        self._config = None

    @property
    def subscriptions(self) -> Iterator[Subscription]:
        """Return the executor's subscriptions: all except frames and polled ones."""
        topics = None if self._link is None else self._link.topics
        for_frames = () if topics is None else topics.subscriptions
        return (each for each in super().subscriptions if each not in for_frames)

    def _on_parameters_changed(self, _changed: object) -> None:
        if self._driver is not None:
            self._driver.put(live_settings_from(self._settings.values))

    # -- runtime callbacks, in the runtime thread --------------------------------------------------

    def _deliver(self, outputs: list[Output]) -> None:
        channel = self._channel
        assert channel is not None
        with self._requests.delivering:
            notices = self._route_outputs(outputs)
        channel.flush()
        # Logging can block, so it must not delay a stop or a decision.
        for notice in notices:
            self._log_notice(notice)

    def _route_outputs(self, outputs: list[Output]) -> list[Notice]:
        """Pass each output to its part or its caller, and return the notices."""
        notices = []
        for output in outputs:
            kind = type(output)
            if kind not in self._part_by_output_type:
                self._part_by_output_type[kind] = next(
                    (part for part in self._parts if part.handles(kind)), None
                )
            part = self._part_by_output_type[kind]
            if part is not None:
                part.deliver(output)
            elif isinstance(output, Notice):
                notices.append(output)
            elif isinstance(output, (NameTaken, Outdated)):
                self._on_fatal_error(StartError(output.reason))
            elif isinstance(output, RestartRequired):
                self._restart_request = output
                self._has_runtime_ended = True
                if self.executor is not None:
                    self.executor.create_task(self._restart_runtime)
            else:
                self._requests.respond(output)
        return notices

    def _log_notice(self, notice: Notice) -> None:
        # Use separate calls: rclpy permanently binds each call site to one severity.
        if notice.error:
            self.get_logger().error(notice.text)
        elif notice.warning:
            self.get_logger().warning(notice.text)
        else:
            self.get_logger().info(notice.text)

    def _on_fatal_error(self, error: Exception) -> None:
        """Abort after a name conflict, storage damage or a broken invariant."""
        self._has_runtime_ended = True
        if not isinstance(error, (StartError, StorageError)):
            self.get_logger().fatal(''.join(traceback.format_exception(error)))
        if self.executor is not None:
            self.executor.create_task(self.exit_with_error, str(error))

    # -- executor callbacks ------------------------------------------------------------------------

    def _restart_runtime(self) -> None:
        """Restart the runtime, because its disk is outdated or the swarm was recovered."""
        if self.trigger_deactivate() != SUCCESS or self.trigger_activate() != SUCCESS:
            self.exit_with_error(self.failure)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run consensus_node; returns the exit code."""
    return node_main(ConsensusNode, 'consensus_node', __doc__, CONSENSUS_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
