"""
One service of a robot on the station's graph. Each request becomes a call.

A request whose outcome is unknown gets no response, as when a robot on a shared graph is cut off.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial
import time
from typing import Any

from action_msgs.msg import GoalStatus
from rclpy.impl.implementation_singleton import rclpy_implementation
from rclpy.node import Node
from rclpy.serialization import deserialize_message, serialize_message
from rclpy.service import Service

from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.qos import REQUESTS
from swarm_consensus.features.admin.stations.endpoints import ActionPart, Endpoint
from swarm_consensus.features.admin.stations.messages import CallEnded, CallStatus
from swarm_consensus.features.admin.stations.node.attempts import RequestAttempts
from swarm_consensus.features.admin.stations.node.calls import StationCalls

# How long a service outlives its last client, since commands come in quick succession.
LINGER_S = 10.0
REFUSED_GOALS_MAX = 1000
# Open calls for one request, which a client repeats every second. Further retries join them.
ATTEMPTS_MAX = 3


@dataclass(frozen=True)
class ServiceContext:
    """
    What the services of one robot share.

    :param node: the node that stands for the robot.
    :param before_request: called before each request is sent.
    :param warn: logs a problem.
    :param refused_goals: the reason for each refused goal, by its id.
    """

    node: Node
    robot: str
    calls: StationCalls
    attempts: RequestAttempts
    before_request: Callable[[], None]
    warn: Callable[[str], None]
    refused_goals: dict[bytes, str]


class MirroredService:
    """
    The server of a service, which exists only while it is needed.

    :param listed: whether it is needed without a client, so that tools can list it.
    """

    def __init__(self, context: ServiceContext, endpoint: Endpoint, listed: bool) -> None:
        self._context, self._endpoint, self._listed = context, endpoint, listed
        self._type = endpoint.load_type()
        self._service: Service | None = None
        self._called_at: float | None = None
        # The open calls of each request id, oldest first; each with the requests that wait for it.
        self._attempts: dict[str, list[list[Any]]] = {}
        # By goal id: the call for the result, and the requests that wait for it.
        self._results: dict[bytes, tuple[int, list[Any]]] = {}

    @property
    def in_use(self) -> bool:
        """Whether the service has had a client lately."""
        return self._called_at is not None

    def update(self, called: bool) -> None:
        """Create or destroy the server, while the robot is heard."""
        now = time.monotonic()
        if called:
            self._called_at = now
        elif self._called_at is not None and now - self._called_at >= LINGER_S:
            self._called_at = None
            self._forget_results()
        if not self._listed and not self.in_use:
            self.withdraw()
        elif self._service is None:
            self._service = self._context.node.create_service(
                self._type, self._endpoint.name, lambda request, _: request, qos_profile=REQUESTS
            )
            # Executors pass the callback's result and the request's header to this method.
            self._service.send_response = self._on_request

    def withdraw(self) -> None:
        """Destroy the server; pending requests get no response."""
        self._forget_results()
        if self._service is not None:
            self._context.node.destroy_service(self._service)
        self._service = self._called_at = None

    def _forget_results(self) -> None:
        while self._results:
            self._context.calls.cancel(self._results.popitem()[1][0])

    def _on_request(self, request: Any, header: Any) -> None:
        if self._service is None:
            return  # an executor may still hold a request of a destroyed service
        context = self._context
        context.before_request()
        if self._endpoint.part is ActionPart.GET_RESULT:
            self._get_result(request, header)
            return
        request_id = getattr(request, 'request_id', '')
        key = self._endpoint.number, request_id or (context.robot,)
        calls = self._attempts.setdefault(request_id, []) if request_id else []
        if len(calls) >= ATTEMPTS_MAX:
            # A retry without a response would leave the client in doubt.
            calls[-1].append(header)
            return
        headers = [header]
        calls.append(headers)
        context.attempts.begin(key)
        self._open(request, partial(self._on_end, self._service, key, request, headers))

    def _open(self, request: Any, ended: Callable[[Any, CallEnded], None]) -> int:
        """Open a call; `ended` gets its response, or None, and its end."""
        items: list[bytes] = []
        return self._context.calls.open(
            self._context.robot,
            self._endpoint,
            serialize_message(request),
            items.append,
            lambda end: ended(self._response(items, end), end),
        )

    def _response(self, items: list[bytes], end: CallEnded) -> Any:
        if not items and self._endpoint.offer.optional:
            return None
        if not items:
            word = 'refused' if end.status is CallStatus.REFUSED else 'no response'
            self._context.warn(f'{self._endpoint.name}: {word}: {end.reason}')
            return None
        try:
            return deserialize_message(items[0], self._type.Response)
        except (RuntimeError, ValueError, MemoryError, rclpy_implementation.RMWError) as error:
            self._context.warn(f'{self._endpoint.name}: the response is invalid: {error}')
            return None

    def _on_end(
        self,
        service: Service,
        key: Hashable,
        request: Any,
        headers: list[Any],
        response: Any,
        end: CallEnded,
    ) -> None:
        if request_id := getattr(request, 'request_id', ''):
            self._attempts[request_id].remove(headers)
            if not self._attempts[request_id]:
                del self._attempts[request_id]
        attempts = self._context.attempts
        if response is not None:
            attempts.answered(key)
            self._respond(service, response, *headers)
        elif end.status is CallStatus.REFUSED:
            attempts.not_executed(
                key, lambda: self._respond(service, self._refusal(request, end.reason), *headers)
            )
        elif end.status is CallStatus.UNAVAILABLE:
            attempts.not_executed(key)
        else:
            attempts.interrupted(key)

    def _respond(self, service: Service | None, response: Any, *headers: Any) -> None:
        if service is not None and service is self._service:
            for header in headers:
                Service.send_response(service, response, header)

    def _refusal(self, request: Any, reason: str) -> Any:
        response = self._type.Response()
        if self._endpoint.part is ActionPart.CANCEL_GOAL:
            response.return_code = response.ERROR_REJECTED
        elif self._endpoint.part is ActionPart.SEND_GOAL:
            # A rejection cannot carry a reason, so the goal is accepted and then aborted.
            response.accepted = True
            goals = self._context.refused_goals
            goals[bytes(request.goal_id.uuid)] = reason
            if len(goals) > REFUSED_GOALS_MAX:
                del goals[next(iter(goals))]
        else:
            refuse(response, reason)
        return response

    def _get_result(self, request: Any, header: Any) -> None:
        goal = bytes(request.goal_id.uuid)
        if goal in self._context.refused_goals:
            response = self._type.Response(status=GoalStatus.STATUS_ABORTED)
            refuse(response.result, self._context.refused_goals[goal])
            self._respond(self._service, response, header)
            return
        # Clients repeat this request for as long as a goal runs, and open calls are limited.
        if goal not in self._results:
            self._results[goal] = self._open(request, partial(self._on_result, goal)), []
        self._results[goal][1].append(header)

    def _on_result(self, goal: bytes, response: Any, _end: CallEnded) -> None:
        _, headers = self._results.pop(goal)
        # Even a refusal says nothing about a goal that the robot has accepted.
        if response is not None:
            self._respond(self._service, response, *headers)
