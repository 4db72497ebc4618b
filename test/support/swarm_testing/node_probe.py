"""A ROS node in the test process that communicates with the nodes under test."""

from __future__ import annotations

from collections.abc import Callable
import time
from types import TracebackType
from typing import Any

from lifecycle_msgs.msg import Transition
from lifecycle_msgs.srv import ChangeState, GetState
from rcl_interfaces.srv import GetParameters, SetParameters
import rclpy
from rclpy.action import ActionClient, ActionServer
from rclpy.context import Context
from rclpy.parameter import Parameter

from swarm_consensus.core.ros.context import make_executor
from swarm_consensus.core.ros.patches.dds_writes import retry_writes
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import spin_until

# Seconds without a response after which a request is retried.
AGAIN_S = 3.0


class NodeProbe:
    """
    A node whose executor spins only while the test waits.

    :param namespace: absolute namespace for relative topic and service names.
    """

    def __init__(self, namespace: str, name: str = 'probe') -> None:
        retry_writes()
        self.context = Context()
        rclpy.init(context=self.context)
        self.node = rclpy.create_node(
            name, namespace=namespace, context=self.context, start_parameter_services=False
        )
        self._executor = make_executor(self.context)
        self._executor.add_node(self.node)

    def __enter__(self) -> NodeProbe:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._executor.shutdown()
        # A node leaves its actions to the garbage collector, so the next test would discover them.
        for each in tuple(self.node.waitables):
            if isinstance(each, ActionServer | ActionClient):
                each.destroy()
        destroy_last_node(self.node)
        self.context.try_shutdown()

    def add(self, node: Any) -> None:
        """Add another node of this process to the executor."""
        self._executor.add_node(node)

    def remove(self, node: Any) -> None:
        """Remove a node from the executor."""
        self._executor.remove_node(node)

    def collect(self, kind: type, topic: str, qos: Any = 10) -> list[Any]:
        """Subscribe to a topic and return the list that collects its messages."""
        received: list[Any] = []
        self.node.create_subscription(kind, topic, received.append, qos)
        return received

    def publisher(self, kind: type, topic: str, qos: Any = 10) -> Any:
        """Create a publisher."""
        return self.node.create_publisher(kind, topic, qos)

    def wait_for(self, condition: Callable[[], Any], timeout: float = WAIT_S) -> Any:
        """
        Spin until the condition is true, and return its value.

        :param timeout: timeout in seconds.
        :raises AssertionError: the timeout expired.
        """
        return spin_until(self._executor, condition, timeout_s=timeout)

    def turn(self, seconds: float) -> None:
        """Spin for the given duration."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            self._executor.spin_once(timeout_sec=min(left, 0.02))

    def wait_for_subscriber(self, publisher: Any) -> None:
        """Wait until a publisher has been matched."""
        self.wait_for(lambda: publisher.get_subscription_count() > 0)

    def call(self, kind: type, name: str, request: Any, again: bool = False, node: str = '') -> Any:
        """
        Call a service and return its response.

        :param again: retry until there is a response; only for idempotent requests.
        :param node: for other requests, the lifecycle node that must first match this client. DDS
            announces readers in order, so its response to a newer client confirms that.
        """
        client = self.node.create_client(kind, name)
        try:
            self.wait_for(client.service_is_ready)
            if again:
                return self.insist(lambda: client.call_async(request))
            if node:
                self.state(node)
            future = client.call_async(request)
            self.wait_for(future.done)
            return future.result()
        finally:
            self.node.destroy_client(client)

    def insist(self, ask: Callable[[], Any]) -> Any:
        """
        Retry a request until it is answered, and return the response.

        A node that has just started may not have discovered the client at the first request.

        :param ask: callable that sends the request and returns its future.
        """
        asked = ask()
        due = time.monotonic() + AGAIN_S

        def answered() -> bool:
            nonlocal asked, due
            if not asked.done() and time.monotonic() >= due:
                asked = ask()
                due = time.monotonic() + AGAIN_S
            return bool(asked.done())

        self.wait_for(answered)
        return asked.result()

    def change_state(self, node: str, transition: int) -> bool:
        """Ask a lifecycle node for a transition (lifecycle_msgs Transition.TRANSITION_...)."""
        request = ChangeState.Request(transition=Transition(id=transition))
        return bool(self.call(ChangeState, f'{node}/change_state', request, node=node).success)

    def state(self, node: str) -> str:
        """Return the name of a lifecycle node's current state."""
        answer = self.call(GetState, f'{node}/get_state', GetState.Request(), again=True)
        return str(answer.current_state.label)

    def set_parameter(self, node: str, name: str, value: Any) -> Any:
        """Set a parameter and return the result, with `successful` and `reason`."""
        parameter = Parameter(name, value=value).to_parameter_msg()
        request = SetParameters.Request(parameters=[parameter])
        return self.call(SetParameters, f'{node}/set_parameters', request, again=True).results[0]

    def get_parameter(self, node: str, name: str) -> Any:
        """Return the value of a parameter."""
        request = GetParameters.Request(names=[name])
        answer = self.call(GetParameters, f'{node}/get_parameters', request, again=True)
        return rclpy.parameter.parameter_value_to_python(answer.values[0])
