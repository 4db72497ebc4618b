"""
The lifecycle node that every node here is made from.

Rules: create in configure, destroy in cleanup, silent when inactive. rclpy swallows what a
transition raises; here a StartError becomes one log line that says what to change, and anything
else is logged with its traceback.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import inspect
import traceback
from typing import Any, ClassVar

from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.lifecycle import LifecycleNode, LifecycleState, TransitionCallbackReturn
from rosgraph_msgs.msg import Clock

from swarm_consensus.nodes.dds_writes import retry_writes
from swarm_consensus.nodes.host_addresses import AddressWatch, host_addresses, reaches_out
from swarm_consensus.nodes.parking import park_service
from swarm_consensus.nodes.request_qos import REQUESTS
from swarm_consensus.nodes.topic_mismatches import TopicMismatches

SUCCESS = TransitionCallbackReturn.SUCCESS
FAILURE = TransitionCallbackReturn.FAILURE
ERROR = TransitionCallbackReturn.ERROR

# Exit code of a process that a restart would not help: something must be changed first.
EXIT_CONFIGURATION = 2
_SWARM_STATUS = 'swarm_consensus/msg/SwarmStatus'
# The seconds of a stamp have 32 bits. A day is left for the stamps that lie ahead of the clock.
CLOCK_S_MAX = 2**31 - 86_400


class StartError(Exception):
    """
    What keeps a node from starting, in words for people: what is wrong, what to change.

    :param lasting: whether activating once more would meet it again. What is wrong at configure
        always does: parameters do not change by themselves.
    """

    def __init__(self, text: str, *, lasting: bool = False) -> None:
        super().__init__(text)
        self.lasting = lasting


class ManagedNode(LifecycleNode):
    """
    Lifecycle node whose work is in four methods without return values.

    A subclass overrides `configure`, `activate`, `deactivate` and `release`. `release` undoes
    `configure`; it is called on cleanup, on shutdown and after a configure that failed half-way,
    so it must stand being called with only a part, or nothing, there. Set `autostart` in the
    constructor. While the node is active, it reports peers whose type or QoS does not match.

    :cvar restartable: its process may begin anew after a stall or a change of address.
    """

    restartable: ClassVar[bool] = True

    def __init__(self, name: str, **arguments: Any) -> None:
        retry_writes()
        # As DDS finds them a moment later.
        self._addresses = host_addresses()
        super().__init__(name, **arguments)
        self.autostart = True
        self.failure = ''
        self._lasting = False
        self._is_active = False
        self._topic_mismatches: TopicMismatches | None = None
        self._address_watch: AddressWatch | None = None
        self.exit_code = 0
        # Whether its process is to begin anew when it has ended.
        self.anew = False
        self._finished: Callable[[], object] = lambda: None
        self._finalized: Callable[[], object] = lambda: None

    def create_service(self, *arguments: Any, **options: Any) -> Any:
        """
        Create a service that takes bursts of requests.

        A callback that is a coroutine function is parked while it waits.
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
            callback = partial(self._take_clock, topic, callback)
        return super().create_subscription(msg_type, topic, callback, *arguments, **options)

    def _take_clock(self, topic: str, take: Callable[[Clock], object], message: Clock) -> None:
        """Drop a time that rclpy cannot represent; it would raise an exception."""
        seconds = message.clock.sec
        if 0 <= seconds <= CLOCK_S_MAX:
            take(message)
        else:
            self.get_logger().warning(
                f'ignoring the invalid time {seconds} s on {topic}', throttle_duration_sec=10.0
            )

    async def refusal(self) -> str:
        """Return why this node takes no goals now; '' where it does."""
        return ''

    def configure(self) -> None:
        """Check everything and create entities; raise StartError if it cannot be."""

    def activate(self) -> None:
        """Begin to work; publishers are enabled already."""

    def leave(self) -> Callable[[], bool]:
        """
        Begin to finish what this node owes to others, before it ends; its callbacks still run.

        :returns: whether that is done, or will not be any more; to be asked again and again.
        """
        return lambda: True

    def deactivate(self) -> None:
        """Fall silent; publishers are disabled afterwards."""

    def release(self) -> None:
        """Destroy what configure made, however much of it there is."""

    def start(self) -> None:
        """Go to active, as `autostart` asks; raise StartError with the reason if that fails."""
        configured = self.trigger_configure()
        if configured != SUCCESS:
            self.exit_code = EXIT_CONFIGURATION if configured == FAILURE else 1
            raise StartError(self.failure)
        if self.trigger_activate() != SUCCESS:
            self.exit_code = EXIT_CONFIGURATION if self._lasting else 1
            raise StartError(self.failure)

    def give_up(self, reason: str) -> None:
        """End for a reason that a restart does not cure; the process leaves with code 2."""
        self.failure = reason
        self.exit_code = EXIT_CONFIGURATION
        self.get_logger().fatal(reason)
        self.end()

    def start_anew(self, reason: str) -> None:
        """End, and have the process begin anew, as it was called."""
        self.anew = True
        self.get_logger().warning(reason)
        self.end()

    def end(self) -> None:
        """Go to finalized from wherever the node is; harmless if it is there already."""
        try:
            self.trigger_shutdown()
        except rclpy_implementation.RCLError:
            # rclpy's way to say that it is finalized already.
            self.get_logger().debug('already shut down')

    def watch_addresses(self, is_alone: Callable[[], bool], missed: str) -> AddressWatch | None:
        """
        Begin anew where this host comes to addresses that DDS does not know (see `AddressWatch`).

        :returns: to be closed; None where DDS is to stay on this host.
        """
        if not reaches_out():
            return None
        return AddressWatch(self, self._addresses, is_alone, missed)

    def stalled(self, seconds: float) -> None:
        """Begin anew, or ask for it, after this process has stood still (see `StallWatch`)."""
        self.restart_or_ask(
            f'this process stood still for {seconds:.0f} s, and DDS may have lost other nodes'
        )

    def restart_or_ask(self, reason: str) -> None:
        """Restart the process if the node comes back in the same state; else log an error."""
        if self.restartable and self.autostart and self._is_active:
            self.start_anew(f'{reason}: this node begins anew')
        else:
            self.get_logger().error(f'{reason}: restart this node if they do not hear each other')

    def when_finished(self, callback: Callable[[], object]) -> None:
        """Have `callback` called in a shutdown, once only entities are left to destroy."""
        self._finished = callback

    def when_finalized(self, callback: Callable[[], object]) -> None:
        """Have `callback` called when the node has been shut down by a lifecycle service."""
        self._finalized = callback

    def on_configure(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = self._attempt(self.configure)
        if result == SUCCESS:
            return super().on_configure(state)
        if self._attempt(self.release) == ERROR:
            return ERROR
        return result

    def on_activate(self, state: LifecycleState) -> TransitionCallbackReturn:
        # The publishers first, so that what `activate` publishes is not lost.
        result = super().on_activate(state)
        if result == SUCCESS:
            result = self._attempt(self.activate)
            if result != SUCCESS:
                super().on_deactivate(state)
        self._set_active(result == SUCCESS)
        return result

    def on_deactivate(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = self._attempt(self.deactivate)
        # After a failure rclpy stays active, after an error it does not.
        self._set_active(result == FAILURE)
        return result if result != SUCCESS else super().on_deactivate(state)

    def on_cleanup(self, state: LifecycleState) -> TransitionCallbackReturn:
        result = super().on_cleanup(state)
        return result if result != SUCCESS else self._attempt(self.release)

    def on_shutdown(self, state: LifecycleState) -> TransitionCallbackReturn:
        if state.label == 'active':
            self._attempt(self.deactivate)
        self._set_active(False)
        super().on_shutdown(state)
        self._finished()
        result = self._attempt(self.release)
        self._finalized()
        return result

    def on_error(self, state: LifecycleState) -> TransitionCallbackReturn:
        # Back to unconfigured if all could be released, else finalized.
        return self._attempt(self.release)

    def _set_active(self, active: bool) -> None:
        self._is_active = active
        if active and self._topic_mismatches is None:
            self._topic_mismatches = TopicMismatches(self, self._topic_endpoints)
            self._address_watch = self.watch_addresses(
                self._is_left_behind, 'no consensus_node is heard'
            )
        elif not active and self._topic_mismatches is not None:
            self._topic_mismatches.destroy()
            self._topic_mismatches = None
            if self._address_watch is not None:
                self._address_watch.close()
                self._address_watch = None

    def _is_left_behind(self) -> bool:
        """Return whether an address is gone, and no consensus_node is left in this namespace."""
        if self._addresses <= host_addresses():
            return False
        prefix = self.get_namespace().rstrip('/') + '/'
        # By type, because nodes and topics can be renamed.
        return not any(
            f'{publisher.node_namespace}/'.startswith(prefix)
            for topic, types in self.get_topic_names_and_types()
            if _SWARM_STATUS in types
            for publisher in self.get_publishers_info_by_topic(topic)
        )

    def _topic_endpoints(self) -> list[Any]:
        # A subclass may override `subscriptions` to hide some from its executor.
        return [*super().subscriptions, *self.publishers]

    def _attempt(self, step: Callable[[], None]) -> TransitionCallbackReturn:
        try:
            step()
        except StartError as error:
            self.failure = str(error)
            self._lasting = error.lasting
            self.get_logger().error(self.failure)
            return FAILURE
        except Exception as error:  # noqa: BLE001 -- rclpy would swallow it without a word
            self.failure = f'{type(error).__name__}: {error}'
            self._lasting = False
            self.get_logger().error(traceback.format_exc())
            return ERROR
        return SUCCESS
