"""
Lifecycle base class of all nodes in this package.

Nodes create entities in configure, destroy them in cleanup and publish nothing while inactive.
rclpy swallows exceptions raised in a transition; this class logs a StartError as one actionable
line, and any other exception with its traceback.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
import inspect
import traceback
from typing import Any, ClassVar

from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.lifecycle import LifecycleNode, LifecycleState, TransitionCallbackReturn
from rclpy.subscription import Subscription
from rosgraph_msgs.msg import Clock

from swarm_consensus.core.base.garbage import release_free_memory
from swarm_consensus.core.ros.host_addresses import (
    AddressWatch,
    host_addresses,
    reaches_other_hosts,
)
from swarm_consensus.core.ros.patches.dds_writes import retry_writes
from swarm_consensus.core.ros.patches.node_internals import filter_clock
from swarm_consensus.core.ros.patches.parking import park_service
from swarm_consensus.core.ros.processes.progress import PROGRESS
from swarm_consensus.core.ros.qos import REQUESTS
from swarm_consensus.core.ros.topic_mismatches import TopicMismatches

SUCCESS = TransitionCallbackReturn.SUCCESS
FAILURE = TransitionCallbackReturn.FAILURE
ERROR = TransitionCallbackReturn.ERROR

# Exit code for configuration errors, which a restart does not fix.
EXIT_CONFIGURATION = 2
_SWARM_STATUS = 'swarm_consensus/msg/SwarmStatus'


class Polled(MutuallyExclusiveCallbackGroup):
    """Marks subscriptions that their owner polls, and that the node hides from its executor."""


class StartError(Exception):
    """
    A startup error whose message explains the problem and how to fix it.

    :param lasting: whether activating again would fail too. Configure errors always last, because
        parameters do not change by themselves.
    """

    def __init__(self, text: str, *, lasting: bool = False) -> None:
        super().__init__(text)
        self.lasting = lasting


class ManagedNode(LifecycleNode):
    """
    Lifecycle node with four transition hooks that return nothing.

    A subclass overrides `configure`, `activate`, `deactivate` and `release`. `release` undoes
    `configure`. It runs on cleanup, on shutdown and after a failed configure, so it must tolerate
    partial or no initialization. Set `autostart` in the constructor. While active, the node reports
    peers whose type or QoS does not match.

    :cvar restartable: whether the process may restart after a stall or an address change.
    """

    restartable: ClassVar[bool] = True

    def __init__(self, name: str, **arguments: Any) -> None:
        retry_writes()
        # DDS reads the same addresses a moment later.
        self._addresses = host_addresses()
        super().__init__(name, **arguments)
        self.autostart = True
        self.failure = ''
        self._is_failure_permanent = False
        self._is_active = False
        self._topic_mismatches: TopicMismatches | None = None
        self._address_watch: AddressWatch | None = None
        self.exit_code = 0
        # Whether to restart the process after shutdown.
        self.restart_requested = False
        # Whether the launcher stops the node only to start it again.
        self.is_restarted = False
        self._before_release: Callable[[], object] = lambda: None
        self._after_shutdown: Callable[[], object] = lambda: None

    def create_service(self, *arguments: Any, **options: Any) -> Any:
        """
        Create a service that can handle bursts of requests.

        A coroutine callback is parked while it waits.
        """
        options.setdefault('qos_profile', REQUESTS)
        service = super().create_service(*arguments, **options)
        if inspect.iscoroutinefunction(service.callback):
            park_service(service, self)
        return service

    def create_subscription(
        self, msg_type: Any, topic: str, callback: Any, *arguments: Any, **options: Any
    ) -> Any:
        """Create a subscription. rclpy also calls this, for /clock with `use_sim_time`."""
        if msg_type is Clock and not options.get('raw'):
            callback = partial(filter_clock, self, topic, callback)
        return super().create_subscription(msg_type, topic, callback, *arguments, **options)

    @property
    def subscriptions(self) -> Iterator[Subscription]:
        """Return the executor's subscriptions: all except polled ones."""
        return (
            subscription
            for subscription in super().subscriptions
            if not isinstance(subscription.callback_group, Polled)
        )

    async def goal_rejection_reason(self) -> str:
        """Return why this node currently rejects goals, or '' if it accepts them."""
        return ''

    def configure(self) -> None:
        """Validate the configuration and create entities; raise StartError on failure."""

    def activate(self) -> None:
        """Start working; publishers are already enabled."""

    def leave(self) -> Callable[[], bool]:
        """
        Start finishing outstanding work before shutdown, while callbacks still run.

        :returns: a function to poll; it returns True once the work is done or abandoned.
        """
        return lambda: True

    def deactivate(self) -> None:
        """Stop working; publishers are disabled afterwards."""

    def release(self) -> None:
        """Destroy the entities that `configure` created, even if it failed partway."""

    def start(self) -> None:
        """Configure and activate the node for `autostart`; raise StartError on failure."""
        configured = self.trigger_configure()
        if configured != SUCCESS:
            self.exit_code = EXIT_CONFIGURATION if configured == FAILURE else 1
            raise StartError(self.failure)
        if self.trigger_activate() != SUCCESS:
            self.exit_code = EXIT_CONFIGURATION if self._is_failure_permanent else 1
            raise StartError(self.failure)
        # Loading a model or a log needs much more memory than holding it.
        release_free_memory()

    def exit_with_error(self, reason: str) -> None:
        """Shut down with exit code 2 after an error that a restart does not fix."""
        self.failure = reason
        self.exit_code = EXIT_CONFIGURATION
        self.get_logger().fatal(reason)
        self.end()

    def raise_in_executor(self, error: Exception) -> None:
        """Re-raise a thread's error in the executor, so the process exits with a traceback."""

        def fail() -> None:
            raise error

        assert self.executor is not None
        self.executor.create_task(fail)

    def restart_process(self, reason: str) -> None:
        """Shut down and restart the process with the same arguments."""
        self.restart_requested = True
        self.get_logger().warning(reason)
        self.end()

    def end(self) -> None:
        """Shut down from any state; do nothing if already finalized."""
        try:
            self.trigger_shutdown()
        except rclpy_implementation.RCLError:
            # rclpy raises this if the node is already finalized.
            self.get_logger().debug('already shut down')

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> AddressWatch | None:
        """
        Restart if the host gets addresses that DDS does not know (see `AddressWatch`).

        :returns: the watch, which the caller must close; None if DDS is limited to this host.
        """
        if not reaches_other_hosts():
            return None
        return AddressWatch(self, self._addresses, is_alone, missed)

    def on_stall(self, seconds: float) -> None:
        """Restart, or ask the operator to, after the process stalled (see `StallWatch`)."""
        self.restart_or_log_error(
            f'this process stalled for {seconds:.0f} s, and DDS may have lost other nodes'
        )

    @property
    def can_restart(self) -> bool:
        """Return whether the node would come back in the same state after a restart."""
        return self.restartable and self.autostart and self._is_active

    def restart_or_log_error(self, reason: str) -> None:
        """Restart the process if `can_restart`; else log an error."""
        if self.can_restart:
            self.restart_process(f'{reason}: this node restarts')
        else:
            self.get_logger().error(
                f'{reason}: restart this node if it cannot communicate with them'
            )

    def call_before_release(self, callback: Callable[[], object]) -> None:
        """Register a callback that runs during shutdown, before entities are destroyed."""
        self._before_release = callback

    def call_after_shutdown(self, callback: Callable[[], object]) -> None:
        """Register a callback that runs after a lifecycle service shuts the node down."""
        self._after_shutdown = callback

    def on_configure(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = self._run_transition(self.configure)
        if result == SUCCESS:
            return super().on_configure(state)
        if self._run_transition(self.release) == ERROR:
            return ERROR
        return result

    def on_activate(self, state: LifecycleState) -> TransitionCallbackReturn:
        # Enable the publishers first, so that messages from `activate` are not lost.
        result = super().on_activate(state)
        if result == SUCCESS:
            result = self._run_transition(self.activate)
            if result != SUCCESS:
                super().on_deactivate(state)
        self._set_active(result == SUCCESS)
        return result

    def on_deactivate(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = self._run_transition(self.deactivate)
        # rclpy keeps the node active after FAILURE, but not after ERROR.
        self._set_active(result == FAILURE)
        return result if result != SUCCESS else super().on_deactivate(state)

    def on_cleanup(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = super().on_cleanup(state)
        return result if result != SUCCESS else self._run_transition(self.release)

    def on_shutdown(self, state: LifecycleState) -> TransitionCallbackReturn:
        if state.label == 'active':
            self._run_transition(self.deactivate)
        self._set_active(False)
        super().on_shutdown(state)
        self._before_release()
        result = self._run_transition(self.release)
        self._after_shutdown()
        return result

    def on_error(self, state: LifecycleState) -> TransitionCallbackReturn:
        # The node becomes unconfigured if `release` succeeds, otherwise finalized.
        return self._run_transition(self.release)

    def _set_active(self, active: bool) -> None:
        self._is_active = active
        if active and self._topic_mismatches is None:
            self._topic_mismatches = TopicMismatches(self, self._topic_endpoints)
            self._address_watch = self.watch_addresses(
                self._has_lost_consensus_node, 'no consensus_node is heard'
            )
        elif not active and self._topic_mismatches is not None:
            self._topic_mismatches.destroy()
            self._topic_mismatches = None
            if self._address_watch is not None:
                self._address_watch.close()
                self._address_watch = None

    def _has_lost_consensus_node(self) -> bool:
        """Return whether an address is gone, and no consensus_node is left in this namespace."""
        if self._addresses <= host_addresses():
            return False
        prefix = self.get_namespace().rstrip('/') + '/'
        # Match by type, because nodes and topics can be renamed.
        return not any(
            f'{publisher.node_namespace}/'.startswith(prefix)
            for topic, types in self.get_topic_names_and_types()
            if _SWARM_STATUS in types
            for publisher in self.get_publishers_info_by_topic(topic)
        )

    def _topic_endpoints(self) -> list[Any]:
        # A subclass may override `subscriptions` to hide some from its executor.
        return [*super().subscriptions, *self.publishers]

    def _run_transition(self, step: Callable[[], None]) -> TransitionCallbackReturn:
        try:
            # A transition may load a model or replay a log.
            with PROGRESS.slow_work():
                step()
        except StartError as error:
            self.failure = str(error)
            self._is_failure_permanent = error.lasting
            self.get_logger().error(self.failure)
            return FAILURE
        except Exception as error:  # noqa: BLE001 -- rclpy would swallow it without a word
            self.failure = f'{type(error).__name__}: {error}'
            self._is_failure_permanent = False
            self.get_logger().error(traceback.format_exc())
            return ERROR
        return SUCCESS
