"""
Requests to a service, which take the local channel if the robot offers the service there.

The channel carries only valid requests. Any other goes to the service, so errors and refusals are
the same on both paths.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from threading import get_ident
import time
from typing import Any, TypeVar

from rclpy.client import Client
from rclpy.task import Future

from swarm_consensus.core.base.calls import CallStatus, duration_ns
from swarm_consensus.core.base.reasons import INTERRUPTED
from swarm_consensus.core.client.attempts import Attempts, Resend, UnknownIds
from swarm_consensus.core.client.calls import GRACE_S, Call
from swarm_consensus.core.client.channel.endpoint import ChannelEndpoint
from swarm_consensus.core.client.channels import Channels, RobotChannel, Step
from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.given import message_builder
from swarm_consensus.core.client.limits import Measure, size_refusal
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.radio.wire.errors import EncodeError, MalformedError

T = TypeVar('T')

# A request is not resent to a robot before it could have processed it at this rate.
PROCESSED_BYTES_PER_S = 64 << 10

_NOT_EXECUTED = (bytes([CallStatus.REFUSED]), bytes([CallStatus.UNAVAILABLE]))


class ServiceRoutes:
    """
    The paths to one service, for each robot.

    :param endpoint: None if the local channel does not carry the service.
    :param clients: the service's client for each robot.
    :param names: their full ROS names. A channel is used only if it offers that same name, so a
        remapping of the service applies to both paths.
    :param timeout_reason: returns the reason for a call without a response, given its timeout.
    :ivar unknown_ids: the request ids of calls that may have an effect, but ended without it.
    """

    def __init__(
        self,
        endpoint: ChannelEndpoint | None,
        clients: Sequence[Client],
        names: Sequence[str],
        channels: Channels,
        robots: RobotFailover,
        timeout_reason: Callable[[float], str],
    ) -> None:
        self.endpoint = endpoint
        self.urgent = endpoint is not None and endpoint.urgent
        self.clients = clients
        self.channels = channels
        self.timeout_reason = timeout_reason
        self.unknown_ids = UnknownIds()
        self._names = names
        self._robots = robots

    def has_channel(self, robot: RobotChannel) -> bool:
        """Return whether an open channel to a robot carries the service."""
        if self.endpoint is None:
            return False
        return robot.services.get(self.endpoint.service) == self._names[robot.index]

    def is_ready(self, robot: RobotChannel) -> bool:
        """Return whether a robot can be reached on either path."""
        return self.has_channel(robot) or self.clients[robot.index].service_is_ready()

    def choose_robot(self, attempts: int) -> RobotChannel:
        """Return the robot for a call, given the number of its attempts so far."""
        robots = self.channels.robots
        current = robots[self._robots.current]
        if len(robots) == 1 or (not attempts and self.has_channel(current)):
            return current
        return self._robots.choose_endpoint(robots, self.is_ready, attempts)


class ServiceCall(Call[T]):
    """
    One request on either path; see `RobotConnection.ask` for the parameters.

    :ivar in_loop: whether it was started in the program's event loop, where it then also ends.
    :ivar send_name: sends the requester's name for a request id to a robot, and returns whether
        it could; None if the service needs no name.
    """

    def __init__(
        self,
        routes: ServiceRoutes,
        message: Any,
        convert: Callable[[Any], T],
        value: Callable[[int], Any] | None,
        result: Callable[[Any], T],
        otherwise: Callable[[str], T],
        retry: Resend,
        may_fail_over: Callable[[Callable[[], None]], bool] | None,
        timeout: float,
        attempt_timeout: Callable[[float], float],
        discovery_timeout: float,
        not_found_error: Callable[[], RobotNotFoundError],
        merge: Callable[[T, T], T] | None = None,
    ) -> None:
        self._message = message
        if type(timeout) not in (float, int):
            # This raises the usual error, unless the type is another kind of number.
            message_builder(self._build_message(), timeout)
        super().__init__(timeout, discovery_timeout, not_found_error)
        self._routes = routes
        self._convert = convert
        # Builds the request for the channel; if None, only the ROS service is used.
        self._value = value
        self._runtime_request = value
        self._result = result
        self._otherwise = otherwise
        self._retry = retry
        self._may_fail_over = may_fail_over
        self._attempt_timeout = attempt_timeout
        self._merge = merge
        self._number = next(routes.channels.numbers)
        self.in_loop = get_ident() == routes.channels.loop_thread
        self.send_name: Callable[[RobotChannel, str], bool] | None = None
        self._build_request: Callable[[float], Any] | None = None
        self._first_payload: bytes | None = None
        self._measure: Callable[[Any], Iterable[Measure]] | None = None
        self._measures: list[Measure] = []
        # The lock of the channels guards the rest.
        self._attempts = Attempts(otherwise)
        self._concluded = False
        # The result so far, while the call waits for further responses to merge.
        self._merged: T | None = None
        self._on_channel: dict[RobotChannel, int] = {}
        self._busy_until: dict[RobotChannel, float] = {}
        self._robots: list[RobotChannel] = []
        self._pending: list[tuple[Client, Future]] = []
        self._unnamed: set[RobotChannel] = set()

    def prepare(self, kind: Any, measure: Callable[[Any], Iterable[Measure]] | None) -> Any:
        """
        Validate the request; return the service's response if it is past a limit, or else None.

        :raises ValueError: a field of the request has an invalid value.
        """
        self._measure = measure
        if self._routes.has_channel(self._routes.choose_robot(0)):
            self._first_payload = self._encode_for_channel(self._timeout)
            if self._first_payload is not None:
                return None
        message = self._build_message()
        self._build_request = message_builder(message, self._timeout)
        return size_refusal(kind, message, self._measure_once(message))

    def _measure_once(self, message: Any) -> list[Measure]:
        if self._measure is not None:
            self._measures = list(self._measure(message))
            self._measure = None
        return self._measures

    def _build_message(self) -> Any:
        return self._message() if callable(self._message) else self._message

    def is_ready(self) -> bool:
        routes = self._routes
        return self._first_payload is not None or routes.is_ready(routes.choose_robot(0))

    def send(self, left: float) -> None:
        assert self._deadline is not None
        self.idle_until = min(self._resend_at, self._deadline)
        routes = self._routes
        with routes.channels.lock:
            robot = None if self.has_ended or self._concluded else self._next_robot()
            if robot is None:
                return
            robot.calls[self._number] = self
            step = self._send_to(robot, left)
        if step is not None:
            step()

    def _next_robot(self) -> RobotChannel | None:
        """Return the robot for the next attempt, or None if none is to be made now."""
        routes = self._routes
        robots = self._robots
        if not robots:
            robots.append(routes.choose_robot(0))
            return robots[0]
        if self._retry is Resend.NEVER or self._merged is not None:
            return None
        fails_over = self._retry is not Resend.SAME_ROBOT and len(routes.clients) > 1
        if fails_over and self._may_fail_over is not None:
            fails_over = self._may_fail_over(self._resend_now)
        robot = routes.choose_robot(len(robots)) if fails_over else robots[0]
        if fails_over:
            robots.append(robot)
        is_on_channel = self._number in robot.calls and self._value and routes.has_channel(robot)
        if is_on_channel and not routes.urgent:
            # The channel loses nothing.
            return None
        return None if time.monotonic() < self._busy_until.get(robot, 0.0) else robot

    def _resend_now(self) -> None:
        self.schedule_resend(0.0)
        self.idle_until = 0.0

    def resend(self, robot: RobotChannel) -> Step | None:
        """Send the request again, after the path to a robot has changed."""
        if self._concluded:
            return None
        for _ in range(self._on_channel.pop(robot, 0)):
            self._attempts.on_lost()
        endpoint = self._routes.endpoint
        if self._pending and not (self._value and endpoint and endpoint.idempotent):
            # The request is pending at the ROS service; do not send a duplicate.
            self._value = None
            return None
        if self._retry is Resend.NEVER and self._attempts.is_in_doubt:
            return partial(self.finish, partial(self._otherwise, INTERRUPTED))
        try:
            return self._send_to(robot, self._time_left(time.monotonic()))
        except Exception as error:  # noqa: BLE001 -- handed to the caller of this request
            return partial(self.fail, error)

    def _send_to(self, robot: RobotChannel, left: float) -> Step | None:
        """Send under the lock of the channels; return the step that must run without it."""
        step = self._send_request(robot, left)
        self._name_requester(robot)
        return step

    def _name_requester(self, robot: RobotChannel) -> None:
        if self.send_name is not None and (request_id := self._request_id()):
            if self.send_name(robot, request_id):
                self._unnamed.discard(robot)
            else:
                self._unnamed.add(robot)

    def _send_request(self, robot: RobotChannel, left: float) -> Step | None:
        routes = self._routes
        endpoint = self._routes.endpoint
        payload = self._first_payload
        self._first_payload = None
        if endpoint is None or not routes.has_channel(robot):
            return self._send_to_service(robot, left)
        assert robot.socket is not None
        if (
            routes.urgent
            and robot.socket.open_calls
            and routes.clients[robot.index].service_is_ready()
        ):
            # The robot may have paused reading the channel, and a stop must not wait for that.
            self._value = None
        elif payload := payload or self._encode_for_channel(left):
            gather = len(robot.calls) > 1 and get_ident() == routes.channels.loop_thread
            robot.socket.send(self._number, endpoint.number, payload, gather=gather)
            self._attempts.on_sent()
            self._on_channel[robot] = self._on_channel.get(robot, 0) + 1
            return None
        return self._send_to_service(robot, left)

    def _send_to_service(self, robot: RobotChannel, left: float) -> Step | None:
        if self._build_request is None:
            self._build_request = message_builder(self._build_message(), self._timeout)
        client = self._routes.clients[robot.index]
        request = self._build_request(self._attempt_timeout(left))
        pending = client.call_async(request)
        self._attempts.on_sent()
        size = max([size for _, size, _ in self._measure_once(request)], default=0)
        self._busy_until[robot] = time.monotonic() + size // PROCESSED_BYTES_PER_S
        self._pending.append((client, pending))
        return partial(pending.add_done_callback, self._on_service_response)

    def _encode_for_channel(self, left: float) -> bytes | None:
        endpoint = self._routes.endpoint
        if self._value is None or endpoint is None:
            return None
        try:
            return endpoint.encode_request(self._value(duration_ns(self._attempt_timeout(left))))
        except (EncodeError, ValueError, TypeError, AttributeError):
            # The service gives the error or the refusal.
            self._value = None
            return None

    def on_channel_response(self, robot: RobotChannel, item: bytes) -> None:
        """Handle a response of the channel."""
        assert self._routes.endpoint is not None
        try:
            response = self._routes.endpoint.responses.decode(item)
        except MalformedError:
            # The robot is of a release with other values.
            self._fall_back_to_service(robot, self._attempts.on_lost)
        else:
            self.run_guarded(self._finish_with_response, self._result, response, robot)

    def on_channel_failure(self, robot: RobotChannel, end: bytes) -> None:
        """Turn to the service, after the channel has ended the call without a response."""
        executed = end[:1] not in _NOT_EXECUTED
        self._fall_back_to_service(
            robot, self._attempts.on_lost if executed else self._attempts.on_not_executed
        )

    def _fall_back_to_service(self, robot: RobotChannel, end_attempt: Callable[[], None]) -> None:
        with self._routes.channels.lock:
            self._end_channel_attempt(robot)
            end_attempt()
            self._value = None
            step = self.resend(robot) if self._number in robot.calls else None
        if step is not None:
            step()

    def _end_channel_attempt(self, robot: RobotChannel) -> None:
        if self._on_channel.get(robot):
            self._on_channel[robot] -= 1
        else:
            # The channel broke while this response was queued, which has ended the attempt.
            self._attempts.on_sent()

    def _on_service_response(self, pending: Future) -> None:
        if not self.has_ended:
            self.run_guarded(self._finish_with_response, self._convert, pending.result(), None)

    def _finish_with_response(
        self, convert: Callable[[Any], T], response: Any, channel: RobotChannel | None
    ) -> None:
        """End the call with a response, unless it has to wait for other attempts."""
        result = convert(response)
        if self._retry is not Resend.READ:
            with self._routes.channels.lock:
                if self._concluded:
                    return
                if channel is not None:
                    self._end_channel_attempt(channel)
                final = self._attempts.on_response(result, self._is_invalid, self._was_unknown)
                if final is None:
                    return
                result = final
                if self._merge is not None:
                    result = final if self._merged is None else self._merge(self._merged, final)
                    self._merged = result
                awaits_others = self._awaits_other_robots()
                # No further attempt may start between here and the end of the call.
                self._concluded = not awaits_others
            if awaits_others:
                self.shorten_deadline(GRACE_S)
                return
        self.finish(lambda: result)

    def _awaits_other_robots(self) -> bool:
        """Return whether another robot may still add to a merged result."""
        asked_several = len(set(self._robots)) > 1
        return self._merged is not None and asked_several and self._attempts.awaits_response

    def _is_invalid(self) -> bool:
        try:
            if self._runtime_request is not None:
                self._runtime_request(duration_ns(self._timeout)).validate()
        except (ValueError, TypeError, AttributeError):
            return True
        return False

    def _was_unknown(self) -> bool:
        unknown_ids = self._routes.unknown_ids
        return bool(unknown_ids) and self._request_id() in unknown_ids

    def _request_id(self) -> str:
        return str(getattr(self._build_message(), 'request_id', ''))

    def timeout_result(self) -> T:
        if self._merged is not None:
            return self._merged
        return self._attempts.timeout_result(self._routes.timeout_reason(self._timeout))

    def discard_pending(self) -> None:
        with self._routes.channels.lock:
            self._concluded = True
            if self._retry is not Resend.READ and self._attempts.is_in_doubt:
                self._routes.unknown_ids.add(self._request_id())
            # The service for names may have been discovered later than that of the request.
            for robot in tuple(self._unnamed):
                self._name_requester(robot)
            while self._robots:
                self._robots.pop().calls.pop(self._number, None)
            while self._pending:
                client, pending = self._pending.pop()
                # Skip answered requests: rclpy has removed them and would scan all the others.
                if not pending.done():
                    client.remove_pending_request(pending)
