"""
A client's connection to a robot's services, actions and topics. With several robots, it fails over
to another when the current one is gone (`failover.py`).

Each entity is created on first use. Closing the connection destroys all entities and ends all
pending calls.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
import itertools
from typing import Any, TypeVar
import uuid

from rclpy.callback_groups import CallbackGroup, MutuallyExclusiveCallbackGroup
from rclpy.client import Client
from rclpy.node import Node

from swarm_consensus.core.base.requester import REQUESTER, as_requester, checked_requester
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import DiscoveryCall, FirstMessageCall, GoalCall
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.client.discovery import not_found_error, vendor_mismatch
from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.given import message_builder, namespace_of
from swarm_consensus.core.client.limits import Measure
from swarm_consensus.core.client.loops import NodeLoop
from swarm_consensus.core.client.open_calls import OpenCalls
from swarm_consensus.core.client.robot_topics import RobotTopics, errors_to
from swarm_consensus.core.client.service_calls import ServiceCall, ServiceRoutes
from swarm_consensus.core.client.watches import Perishable, Watch, WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.manifest import requester_services
from swarm_consensus.core.ros.patches.action_client import ActionClient
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.qos import REQUESTS
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.srv import Read

T = TypeVar('T')


class RobotConnection:
    """
    The connection to a robot; the parameters are those of `SwarmClient`.

    :raises ValueError: both robot and namespace are given, or a name is invalid.
    :ivar node: the node that owns the entities.
    :ivar robots: the robots that can be queried.
    :ivar topics: topics of the current robot.
    :ivar channels: the local channels to the robots.
    :ivar group: callback group for the client's internal callbacks. User callbacks run in the
        node's default group.
    :ivar loop: runs coroutines.
    """

    def __init__(
        self,
        node: Node,
        *,
        robot: str | Sequence[str],
        namespace: str,
        discovery_timeout: float,
        requester: str = '',
    ) -> None:
        self._requester = checked_requester(requester or as_requester(node.get_name()))
        if robot and namespace:
            raise ValueError(f"robot is '{robot}' and namespace is '{namespace}'; give one of them")
        names = (robot,) if isinstance(robot, str) else tuple(dict.fromkeys(robot))
        if not all(names) and names != ('',):
            raise ValueError(f'the name of a robot is empty in {list(names)}')
        found = [namespace_of(namespace or name) for name in names if namespace or name]
        self.node = node
        self.robots = RobotFailover(found or [node.get_namespace()])
        self.group = MutuallyExclusiveCallbackGroup()
        # Names in the node's own namespace stay relative, so that they can be remapped.
        self._prefixes = [f'{each.rstrip("/")}/' for each in found] or ['']
        self.topics = RobotTopics(node, self.robots, self._prefixes, self.group)
        self._discovery_timeout = discovery_timeout
        self.channels = Channels(node, len(self._prefixes), self.topics, self.group)
        self._routes: dict[str, ServiceRoutes] = {}
        self._name_sender: Any = None
        self._calls = OpenCalls(node, self.group, self.channels.tick)
        self.loop = NodeLoop(node, self._calls)
        # Service clients by name, one per robot.
        self._clients: dict[str, list[Client]] = {}
        # Each action client has five endpoints.
        self._actions: dict[str, list[ActionClient]] = {}
        self._watches: set[Watch] = set()
        # Seed once: a system call per request would release the GIL to other threads.
        self._request_ids = itertools.count(uuid.uuid4().int)
        self._closed = False
        if self.robots.can_fail_over:
            self.add_watch(self.topics.watch_robots(self.group))

    @property
    def namespace(self) -> str:
        """Return the namespace of the current robot."""
        return self.robots.namespaces[self.robots.current]

    @property
    def _prefix(self) -> str:
        return self._prefixes[self.robots.current]

    # -- requests ----------------------------------------------------------------------------------

    def request_id(self, given: str = '') -> str:
        """Return the given id, or a new unique one if it is empty."""
        # The mark keeps these ids from evicting those of programs (core/log/state/seen_ids.py).
        return given or f'~{next(self._request_ids):032x}'

    def ask(
        self,
        kind: Any,
        name: str,
        message: Any,
        *,
        convert: Callable[[Any], T],
        otherwise: Callable[[str], T],
        timeout: float,
        retry: Resend,
        value: Callable[[int], Any] | None = None,
        result: Callable[[Any], T] | None = None,
        measure: Callable[[Any], Iterable[Measure]] | None = None,
        may_fail_over: Callable[[Callable[[], None]], bool] | None = None,
        attempt_timeout: Callable[[float], float] = float,
        merge: Callable[[T, T], T] | None = None,
    ) -> PollingFuture[T]:
        """
        Ask a service, on the local channel if possible. A request past a size limit is refused.

        :param kind: service type.
        :param message: the ROS request, or a function that builds it if it is needed. Its field
            `timeout`, if present, is set to the remaining time.
        :param convert: converts the ROS response to the result.
        :param otherwise: builds the result from the reason if no response arrives.
        :param timeout: time to wait for the response once the robot is found, s.
        :param retry: where the request is resent if it has no response.
        :param value: returns the runtime's request for the channel, given the remaining time in ns.
            If that is invalid, the service is used.
        :param result: builds the result from the runtime's response; by default, `convert` does.
        :param measure: returns the sizes and limits of the parts of the ROS request.
        :param may_fail_over: returns whether a retry may go to another robot. If it learns that
            only later, it calls its argument.
        :param attempt_timeout: returns the timeout of each attempt, given the remaining time, s.
        :param merge: adds a later result to the first, if each robot that gets the request has an
            effect of its own. The call then waits up to GRACE_S for the other robots that it asked.
        :raises ValueError: a field of the request has an invalid value.
        :raises ClientClosedError: the client was closed.
        """
        self.check_open()
        call = ServiceCall(
            self._routes.get(name) or self.routes(kind, name),
            message,
            convert=convert,
            value=value,
            result=result or convert,
            otherwise=otherwise,
            retry=retry,
            may_fail_over=may_fail_over,
            timeout=timeout,
            attempt_timeout=attempt_timeout,
            discovery_timeout=self._discovery_timeout,
            not_found_error=self._not_found_error,
            merge=merge,
        )
        if (refused := call.prepare(kind, measure)) is not None:
            return self._completed_future(convert(refused))
        if name in requester_services()[1].services:
            call.send_name = partial(self._name_sender.send, REQUESTER.get() or self._requester)
        return self._calls.start(call)

    def read(
        self, kind: Any, name: str, request: Any, answer: Callable[..., T], timeout: float
    ) -> PollingFuture[T]:
        """Ask a service that changes nothing; `answer` has the fields of its response."""
        return self.ask(
            kind,
            name,
            request,
            convert=partial(from_message, answer),
            otherwise=partial(answer, Status.UNKNOWN),
            timeout=timeout,
            retry=Resend.READ,
        )

    def change(
        self,
        kind: Any,
        name: str,
        request: Any,
        outcome: Callable[..., T],
        timeout: float,
        *,
        retry: Resend = Resend.ANY_ROBOT,
        measure: Callable[[Any], Iterable[Measure]] | None = None,
    ) -> PollingFuture[T]:
        """Ask a service for a change; `outcome` has the fields of its response."""
        return self.ask(
            kind,
            name,
            request,
            measure=measure,
            convert=partial(from_message, outcome),
            otherwise=lambda why: outcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=retry,
        )

    def has_channel(self, kind: Any, name: str) -> bool:
        """Return whether a service is on an open local channel; the first call looks for one."""
        self.check_open()
        routes = self._routes.get(name) or self.routes(kind, name)
        return routes.has_channel(routes.choose_robot(0))

    def routes(self, kind: Any, name: str) -> ServiceRoutes:
        """Create the paths to a service."""
        manifest, declared = requester_services()
        if name in declared.services and self._name_sender is None:
            # A program may end once its change is answered, so DDS must match this client first.
            self._name_sender = manifest.load(declared.sender)(self)
        endpoint = channel_endpoints().get(name)
        if endpoint is not None:
            self.channels.subscribe_to_offers()
        names = [self.node.resolve_service_name(prefix + name) for prefix in self._prefixes]
        routes = ServiceRoutes(
            endpoint,
            clients=self.service_clients(kind, name),
            names=names,
            channels=self.channels,
            robots=self.robots,
            timeout_reason=self._timeout_reason,
        )
        self._routes[name] = routes
        return routes

    def send_goal(
        self,
        kind: Any,
        name: str,
        goal: Any,
        *,
        convert: Callable[[Any], T],
        otherwise: Callable[[str], T],
        rejected: Callable[[str], T],
        feedback: Callable[[Any], None] | None,
        timeout: float,
        call: Callable[..., GoalCall[T]] = GoalCall,
    ) -> PollingFuture[T]:
        """
        Send an action goal; see `ask` for the other parameters.

        :param goal: the goal, or a function that builds it from the remaining time in seconds.
        :param rejected: builds the result from the reason if the robot rejects the goal.
        :param feedback: callback for each feedback message, or None.
        :param call: the `GoalCall` class to use.
        """
        self.check_open()
        make = message_builder(goal, timeout)
        if name not in self._actions:
            self._actions[name] = [
                ActionClient(
                    self.node,
                    kind,
                    prefix + name,
                    callback_group=self.group,
                    goal_service_qos_profile=REQUESTS,
                    result_service_qos_profile=REQUESTS,
                )
                for prefix in self._prefixes
            ]
        clients = self._actions[name]
        return self._calls.start(
            call(
                clients[self.robots.current],
                choose=lambda: clients[self.robots.current],
                goal=make,
                convert=convert,
                otherwise=lambda: otherwise(self._timeout_reason(timeout)),
                rejected=lambda: rejected(f'consensus_node of {self.namespace} is not active'),
                feedback=feedback,
                timeout=timeout,
                discovery_timeout=self._discovery_timeout,
                not_found_error=self._not_found_error,
            )
        )

    def service_clients(self, kind: Any, name: str) -> list[Client]:
        """Return the clients of a service, one per robot; creating them starts discovery."""
        if name not in self._clients:
            self._clients[name] = [
                self.node.create_client(
                    kind, prefix + name, qos_profile=REQUESTS, callback_group=self.group
                )
                for prefix in self._prefixes
            ]
        return self._clients[name]

    def wait_for_robot(self, found: T, timeout: float | None) -> PollingFuture[T]:
        """
        Wait until one of the robots is found.

        :param found: result to return on success.
        :param timeout: timeout in seconds; None uses the discovery timeout.
        """
        self.check_open()
        clients = self.service_clients(Read, 'read')

        def is_found() -> bool:
            return bool(
                self.robots.choose_endpoint(clients, Client.service_is_ready, 0).service_is_ready()
            )

        def settled() -> T:
            self.robots.switch_to_first_ready(lambda index: clients[index].service_is_ready())
            return found

        return self._calls.start(
            DiscoveryCall(
                is_found,
                settled,
                self._discovery_timeout if timeout is None else timeout,
                self._not_found_error,
            )
        )

    def publish(self, name: str, message: Any) -> PollingFuture[None]:
        """
        Publish on a topic that the robot subscribes to.

        :raises ValueError: a field of the message has an invalid value, or the client has several
            robots.
        :raises ClientClosedError: the client was closed.
        """
        self.check_open()
        self.topics.publisher_for(name, message, depth=1).publish(message)
        return self._completed_future(None)

    def deliver(self, name: str, message: Any, depth: int, hint: str) -> PollingFuture[None]:
        """Publish as soon as the topic has a subscriber; `hint` says why it may have none."""
        self.check_open()
        publisher = self.topics.publisher_for(name, message, depth)
        return self._calls.start(
            DiscoveryCall(
                lambda: publisher.get_subscription_count() > 0,
                lambda: publisher.publish(message),
                self._discovery_timeout,
                lambda: RobotNotFoundError(f'{publisher.topic_name} has no subscriber: {hint}'),
            )
        )

    def _completed_future(self, result: T) -> PollingFuture[T]:
        future: PollingFuture[T] = PollingFuture(self.node)
        future.set_result(result)
        return future

    # -- watching -----------------------------------------------------------------------------

    def read_latched(
        self,
        kind: Any,
        name: str,
        convert: Callable[[Any], T],
        timeout: float,
        *,
        otherwise: Callable[[str], T] | None = None,
    ) -> PollingFuture[T]:
        """
        Return a future for the latest message on a latched topic.

        :param otherwise: builds the result from the namespace if the robot is found but lacks the
            topic; None if all robots have the topic.
        """
        self.check_open()
        robots = self.service_clients(Read, 'read')

        def unanswered() -> T:
            if otherwise is None:
                raise self._not_found_error()
            return otherwise(self.namespace)

        def subscribe(callback: Callable[[Any], None]) -> Callable[[], None]:
            with errors_to(call.fail):
                return self.topics.subscribe(kind, name, callback, self.group, depth=1)

        call: FirstMessageCall[T] = FirstMessageCall(
            subscribe,
            convert=convert,
            # The fallback result describes the robot, so the robot must be found first.
            found=lambda: otherwise is None or robots[self.robots.current].service_is_ready(),
            otherwise=unanswered,
            timeout=timeout,
            discovery_timeout=self._discovery_timeout,
            not_found_error=self._not_found_error,
        )
        return self._calls.start(call)

    def subscribe(
        self,
        kind: Any,
        name: str,
        callback: Callable[[Any], object],
        group: CallbackGroup,
        *,
        depth: int,
        past: bool = True,
        latched: bool = True,
        moved: Callable[[], object] | None = None,
    ) -> Watch:
        """Return a watch that calls a function for each message; see `RobotTopics`."""
        self.check_open()
        return self.add_watch(
            self.topics.subscribe(
                kind, name, callback, group, depth=depth, past=past, latched=latched, moved=moved
            )
        )

    def add_watch(self, stop: Callable[[], object]) -> Watch:
        """Return a watch that is closed with the client."""

        def end() -> None:
            self._watches.discard(watch)
            stop()

        watch = Watch(end)
        self._watches.add(watch)
        return watch

    def open_stream(
        self,
        begin: Callable[[Callable[[T | Perishable[T]], None], CallbackGroup], Watch],
        *,
        newest_only: bool = False,
    ) -> WatchIterator[T]:
        """
        Return a watch as an iterator that is closed with the client.

        :param begin: starts the watch, given a callback for the values and its callback group.
        """

        def end() -> None:
            self._watches.discard(stream)
            watch.close()

        stream: WatchIterator[T] = WatchIterator(end, newest_only=newest_only, node=self.node)
        with errors_to(stream.fail):
            watch = begin(stream.push, self.group)
        self._watches.add(stream)
        return stream

    # -- shutdown ----------------------------------------------------------------------------------

    def check_open(self) -> None:
        """Raise ClientClosedError if the client is closed."""
        self._calls.check_open()

    def close(self) -> None:
        """Abort pending calls and destroy the entities; idempotent."""
        # A forked child shares the parent's sockets, and must not close its connection.
        if self._closed or self._calls.is_inherited:
            return
        self._closed = True
        for watch in tuple(self._watches):
            watch.close()
        self._calls.close()
        self.channels.close()
        self.topics.close()
        while self._clients:
            for client in self._clients.popitem()[1]:
                self.node.destroy_client(client)
        while self._actions:
            for action in self._actions.popitem()[1]:
                action.destroy()

    # -- diagnosing missing responses --------------------------------------------------------------

    def vendor_mismatch(self) -> str:
        """Return why requests cannot reach the robot, or '' if no cause is known."""
        return vendor_mismatch(self.node, f'{self._prefix}swarm_status')

    def _timeout_reason(self, timeout: float) -> str:
        why = self.vendor_mismatch() or 'it may have been restarted, or is cut off'
        return f'consensus_node of {self.namespace} gave no answer within {timeout:g} s: {why}'

    def _not_found_error(self) -> RobotNotFoundError:
        if why := self.vendor_mismatch():
            return RobotNotFoundError(f'consensus_node of {self.namespace} gives no answer: {why}')
        return not_found_error(self.node, self.robots.namespaces)
