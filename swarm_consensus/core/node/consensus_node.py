"""
consensus_node: reaches consensus with the other robots over DDS topics (docs/interfaces.md).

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
from rclpy.qos import DurabilityPolicy, HistoryPolicy, QoSProfile, ReliabilityPolicy
from rclpy.subscription import Subscription

from swarm_consensus.core.base.garbage import unmap_large_buffers
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.comparison.installed import INSTALLED, installed
from swarm_consensus.core.health.disk_writes import DiskWrites
from swarm_consensus.core.link.inbox_topics import expected_receivers
from swarm_consensus.core.loop.driver import Driver, Steppable
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.node.belief_topics import BeliefTopics
from swarm_consensus.core.node.consensus_settings import folder_from, on_damage_from, tuned_from
from swarm_consensus.core.node.consensus_validation import enabled_parts, validate_consensus
from swarm_consensus.core.node.frame_topics import FrameTopics
from swarm_consensus.core.node.independence_log import IndependenceLog
from swarm_consensus.core.node.local_channel import LocalChannel
from swarm_consensus.core.node.membership_services import MembershipServices
from swarm_consensus.core.node.name_conflicts import NameConflicts, is_own
from swarm_consensus.core.node.node_part import NodePart, PartContext
from swarm_consensus.core.node.recording import record_folder_from, recorded, settings_of
from swarm_consensus.core.node.runtime_requests import RuntimeRequests
from swarm_consensus.core.node.simulation_link import SimulationLink
from swarm_consensus.core.node.status_topics import StatusTopics
from swarm_consensus.core.node.subject_services import SubjectServices
from swarm_consensus.core.node.topic_taps import TopicTaps
from swarm_consensus.core.processes.host_names import HostNames
from swarm_consensus.core.processes.named_peers import static_peers
from swarm_consensus.core.ros.executor import program
from swarm_consensus.core.ros.managed import SUCCESS, ManagedNode, Polled, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.runtime.ports import Clock, Transport
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import (
    NameTaken,
    Notice,
    Outdated,
    Output,
    RestartRequired,
)
from swarm_consensus.core.settings.consensus_parameters import (
    CONSENSUS_PARAMETERS,
    named_parameters,
)
from swarm_consensus.core.settings.network_parameters import network_from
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
    from swarm_consensus.core.link.port import FrameLink
    from swarm_consensus.core.link.search import LinkSearch
    from swarm_consensus.core.transport.keyring import Keyring
    from swarm_consensus.core.transport.keys import Keys

# Permanent storage errors. A lock conflict or a full disk may be temporary.
LASTING = (StorageDamaged, StorageForeign, StorageVersionError)
# Polling period while the parts finish their pending work for other robots.
LEAVE_PERIOD_S = 0.005
_URGENT = {x.name for each in manifests() for x in each.names if x.stations and x.stations.urgent}
CORE_PARTS = (SubjectServices, StatusTopics, BeliefTopics, MembershipServices)


class ConsensusNode(ManagedNode):
    """Lifecycle node that connects one robot to the swarm."""

    def __init__(self) -> None:
        self._name_conflicts: NameConflicts | None = None
        unmap_large_buffers()
        super().__init__('consensus_node')
        self._settings = NodeParameters(
            self, changed=self._tuned, frozen=lambda: self._config is not None
        )
        self._config: RuntimeConfig | None = None
        self._swarm_keys: Keys | None = None
        self._keyring: Keyring | None = None
        self._record: Path | None = None
        self._configured: dict[str, Any] = {}
        self._driver: Driver | None = None
        self._runtime: RobotRuntime | None = None
        self._requests = RuntimeRequests(self)
        self._again = RestartRequired(0, '')
        # Whether the runtime has stopped, so that there is nothing to wait for.
        self._runtime_ended = False
        self._simulation: SimulationLink | None = None
        self._taps = TopicTaps()
        self._disk_writes = DiskWrites()
        self._frames: FrameLink | None = None
        self._search: LinkSearch | None = None
        self._peer_names = HostNames(())
        self._others: frozenset[str] = frozenset()
        self._parts: list[NodePart] = []
        self._channel: LocalChannel | None = None
        # Cache of the part that handles each type of runtime output.
        self._part_of: dict[type, NodePart | None] = {}
        values = self._settings.declare(p for p in CONSENSUS_PARAMETERS if p.name == 'autostart')
        self.autostart = bool(values['autostart'])

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        """Read the parameters and create the entities."""
        values = self._settings.declare(p for p in CONSENSUS_PARAMETERS if p.name != 'autostart')
        self._settings.declare(named_parameters(values))
        self._settings.warn_of_unknown()
        found = {INSTALLED: installed(values)}
        try:
            config, self._swarm_keys = validate_consensus(
                {**self._settings.values, **found}, self.resolve_topic_name
            )
        except ValueError as error:
            raise StartError(str(error)) from None
        self._keyring = None if self._swarm_keys is None else self._swarm_keys.keyring()
        self._record = record_folder_from(values)
        self._create_entities(config)
        self._config = config
        self._configured = settings_of(self._settings.values) | found

    def _create_entities(self, config: RuntimeConfig) -> None:
        values = self._settings.values
        self._name_conflicts = NameConflicts(self, config.swarm, config.robot)
        self._simulation = SimulationLink(self, str(values['radio']), config.robot)
        self._frames = self._open_link(config, self._simulation.reaches)
        independence = IndependenceLog(config, self._settings.is_given, self.get_logger().warning)
        context = PartContext(
            node=self,
            config=config,
            values=values,
            requests=self._requests,
            name_conflicts=self._name_conflicts,
            group=ReentrantCallbackGroup(),
            failed=self._failed,
            taps=self._taps,
            format_in_force=self._format_in_force,
            correlations=self._correlations,
            on_model=independence.on_model,
            link_problems=self._link_problems,
            keyring=self._keyring,
            watch=self._frames.watch if isinstance(self._frames, FrameTopics) else None,
        )
        self._disk_writes = context.disk_writes
        enabled = list(enabled_parts(values))
        for make in (
            *[manifest.load(part.factory) for manifest, part in enabled if part.taps],
            *CORE_PARTS,
            *[manifest.load(part.factory) for manifest, part in enabled if not part.taps],
        ):
            if (created := make(context)) is not None:
                self._parts.append(created)
        # DDS announces endpoints in order, so a client that has found `read` knows all the others.
        next(part for part in self._parts if isinstance(part, SubjectServices)).serve_read()
        self._channel = LocalChannel(context)

    def _open_link(self, config: RuntimeConfig, reaches: Callable[[str], bool] | None) -> FrameLink:
        values = self._settings.values
        self._peer_names = HostNames(network_from(values).static_peers or static_peers())
        self._others = frozenset(config.robots) - {config.robot}
        if values['network.link'] != 'shared':
            from swarm_consensus.core.link.port import link_settings, open_link
            from swarm_consensus.core.link.search import LinkSearch

            # With a simulated radio, missing robots are expected.
            if reaches is None:
                self._search = LinkSearch(link_settings(values, 'robot'))
            try:
                return open_link(values, 'robot', reaches)
            except ValueError as error:
                raise StartError(str(error)) from None
        frames_qos = QoSProfile(
            history=HistoryPolicy.KEEP_LAST,
            depth=int(values['frames_depth']),  # type: ignore[arg-type]
            reliability=ReliabilityPolicy.RELIABLE
            if values['frames_reliability'] == 'reliable'
            else ReliabilityPolicy.BEST_EFFORT,
            durability=DurabilityPolicy.VOLATILE,
        )
        receivers = expected_receivers(config.robot, config.robots, config.voters_max)
        return FrameTopics(self, frames_qos, config.robot, config.robots, receivers, reaches)

    def _link_problems(self, heard: Sequence[str]) -> tuple[str, ...]:
        assert self._frames is not None
        problems = self._frames.problems()
        # A name may be that of a laptop, whose absence is no problem.
        if self._others.difference(heard):
            problems += self._peer_names.problems()
        return problems if self._search is None else problems + self._search.problems(heard)

    # -- entities, muted while a robot of another swarm uses the same names ------------------------

    def create_lifecycle_publisher(
        self, kind: Any, topic: str, qos: QoSProfile, **options: Any
    ) -> Any:
        """Create a publisher."""
        name = self.resolve_topic_name(topic)
        options = self._taps.options(name, options)
        publisher = super().create_lifecycle_publisher(kind, topic, qos, **options)
        if self._name_conflicts is not None and is_own(topic):
            publisher = self._name_conflicts.guard_publisher(publisher, qos)
        return self._taps.tap(kind, name, publisher)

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
            callback = self._name_conflicts.guard_service(callback, name in _URGENT)
        return super().create_service(kind, name, callback, **options)

    async def refusal(self) -> str:
        """Return why this robot currently rejects goals, or '' if it accepts them."""
        return '' if self._name_conflicts is None else await self._name_conflicts.refusal()

    # -- lifecycle, while configured --------------------------------------------------------------

    def activate(self) -> None:
        """Open the storage and join the swarm."""
        config = self._config
        frames = self._frames
        simulation = self._simulation
        assert config is not None and frames is not None
        assert simulation is not None and self._name_conflicts is not None
        try:
            folder = folder_from(self._settings.values)
            on_damage = on_damage_from(self._settings.values)
        except (ValueError, StorageError) as error:
            raise StartError(str(error), lasting=True) from None
        clock, inbox = simulation.begin(frames)
        self._name_conflicts.begin(config.name_probe_ns * 1e-9)
        frames.forget()
        self._runtime_ended = False
        heartbeat_s = config.heartbeat_ticks * config.tick_ns / SECOND
        driver = Driver(
            lambda: self._open_runtime(config, clock, frames, folder, on_damage),
            inbox,
            self._deliver,
            self._failed,
            heartbeat_s,
        )
        try:
            self._taps.begin()
            # Start the parts first: the runtime may produce outputs immediately.
            for part in self._parts:
                part.begin(driver)
            driver.start()
        except Exception as error:
            self._end_parts()
            if isinstance(error, (StorageError, TimeoutError, OSError)):
                raise StartError(str(error), lasting=isinstance(error, LASTING)) from None
            raise
        self._driver = driver
        self._requests.begin(driver)
        assert self._channel is not None
        self._channel.begin()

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
            self.storage_place(folder),
            robot=config.robot,
            # The clock may be wrong, so stay above the last incarnation that peers have seen.
            now_ms=max(time.time_ns() // 1_000_000, self._again.above + 1),
            on_damage=on_damage,
            forgot=self._again.forgot,
        )
        self._again = RestartRequired(0, '')
        if opened.notice:
            self.get_logger().error(opened.notice)

        def make(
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
            self._name_conflicts.fenced = self._runtime.fenced
            return self._runtime

        try:
            if self._record is None:
                return make(clock, transport, opened.storage, SystemRandom())
            settings = dict(self._configured)
            for part in self._parts:
                settings |= part.recorded_settings()
            return recorded(self._record, settings, opened, clock, transport, make)
        except BaseException:
            opened.storage.close()
            raise

    def _format_in_force(self) -> int:
        runtime = self._runtime
        return 1 if runtime is None else runtime.format_in_force

    def _correlations(self) -> dict[str, float]:
        runtime = self._runtime
        return {} if runtime is None else runtime.correlations

    def storage_place(self, folder: Path) -> StorageLocation:
        """Return the location of this robot's log; called in the runtime thread."""
        assert self._config is not None
        return SqlitePlace(folder, self._config.swarm, self._config.robot)

    def leave(self) -> Callable[[], bool]:
        """Let the parts finish their pending work while the user's nodes can still report."""
        return self._leave(heard=True, keeps_vote=self.anew or self.is_restarted)

    def _leave(self, *, heard: bool, keeps_vote: bool = True) -> Callable[[], bool]:
        if self._driver is None or self._runtime_ended:
            return lambda: True
        left = [part.leave(heard=heard) for part in self._parts]
        if not keeps_vote:
            left += [x.hand_over_vote() for x in self._parts if isinstance(x, MembershipServices)]
        return lambda: self._runtime_ended or all(each() for each in left)

    def deactivate(self) -> None:
        """Leave the swarm; pending requests end without a response."""
        left = self._leave(heard=False)
        while not left():
            time.sleep(LEAVE_PERIOD_S)
        driver = self._driver
        self._driver = None
        if driver is not None:
            driver.stop()
        self._end_parts()
        self._runtime = None

    def _end_parts(self) -> None:
        if self._channel is not None:
            self._channel.end()
        if self._simulation is not None:
            self._simulation.end()
        for part in self._parts:
            part.end()
        self._requests.end()

    def release(self) -> None:
        """Destroy the entities."""
        while self._parts:
            self._parts.pop().destroy()
        self._part_of.clear()
        if self._channel is not None:
            self._channel.destroy()
            self._channel = None
        self._taps.clear()
        if self._name_conflicts is not None:
            self._name_conflicts.destroy()
            self._name_conflicts = None
        if self._search is not None:
            self._search.close()
            self._search = None
        if self._frames is not None:
            self._frames.destroy()
            self._frames = None
        if self._simulation is not None:
            self._simulation.destroy()
            self._simulation = None
        self._config = None

    @property
    def subscriptions(self) -> Iterator[Subscription]:
        """Return the executor's subscriptions: all except frames and polled ones."""
        own = self._frames.subscriptions if isinstance(self._frames, FrameTopics) else ()
        return (
            each
            for each in super().subscriptions
            if each not in own and not isinstance(each.callback_group, Polled)
        )

    def _tuned(self, _changed: object) -> None:
        if self._driver is not None:
            self._driver.put(tuned_from(self._settings.values))

    # -- runtime callbacks, in the runtime thread --------------------------------------------------

    def _deliver(self, outputs: list[Output]) -> None:
        channel = self._channel
        assert channel is not None
        with self._requests.delivering:
            notices = self._route(outputs)
        channel.flush()
        # Logging can block, so it must not delay a stop or a decision.
        for notice in notices:
            self._log(notice)

    def _route(self, outputs: list[Output]) -> list[Notice]:
        """Pass each output to its part or its caller, and return the notices."""
        notices = []
        for output in outputs:
            kind = type(output)
            if kind not in self._part_of:
                self._part_of[kind] = next((x for x in self._parts if x.handles(kind)), None)
            part = self._part_of[kind]
            if part is not None:
                part.deliver(output)
            elif isinstance(output, Notice):
                notices.append(output)
            elif isinstance(output, (NameTaken, Outdated)):
                self._failed(StartError(output.reason))
            elif isinstance(output, RestartRequired):
                self._again = output
                self._runtime_ended = True
                if self.executor is not None:
                    self.executor.create_task(self._begin_again)
            else:
                self._requests.respond(output)
        return notices

    def _log(self, notice: Notice) -> None:
        # Use separate calls: rclpy permanently binds each call site to one severity.
        if notice.error:
            self.get_logger().error(notice.text)
        elif notice.warning:
            self.get_logger().warning(notice.text)
        else:
            self.get_logger().info(notice.text)

    def _failed(self, error: Exception) -> None:
        """Abort after a name conflict, storage damage or a broken invariant."""
        self._runtime_ended = True
        if not isinstance(error, (StartError, StorageError)):
            self.get_logger().fatal(''.join(traceback.format_exception(error)))
        if self.executor is not None:
            self.executor.create_task(self.give_up, str(error))

    # -- executor callbacks ------------------------------------------------------------------------

    def _begin_again(self) -> None:
        """Restart the runtime, because its disk is outdated or the swarm was recovered."""
        if self.trigger_deactivate() != SUCCESS or self.trigger_activate() != SUCCESS:
            self.give_up(self.failure)


def main(arguments: Sequence[str] | None = None) -> int:
    """Run consensus_node; returns the exit code."""
    return program(ConsensusNode, 'consensus_node', __doc__, CONSENSUS_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
