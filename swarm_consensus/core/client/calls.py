"""
Pending requests: sent once the robot is found, retried if unanswered, always terminated.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
import logging
import threading
import time
from typing import Any, Generic, TypeVar

from action_msgs.msg import GoalStatus
from rclpy.action import ActionClient
from rclpy.action.client import ClientGoalHandle
from rclpy.task import Future

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

T = TypeVar('T')

TICK_S = 0.02
# DDS retransmits lost discovery data every 3 s, and finding a robot may take several rounds.
DISCOVERY_TIMEOUT_S = 10.0
# Time allowed for a response to arrive after the robot's own deadline.
GRACE_S = 0.5
# A request may be lost during endpoint matching, which is one-sided at first.
RESEND_S = 1.0
# Interval for resending an accepted goal, in case the robot has restarted.
RENEW_S = 5.0
# Maximum backoff between result requests for a long-running goal. The robot answers all of these
# requests when the goal ends.
RENEW_LASTING_S = 30.0


def poll_timeout(timeout: float, left: float) -> float:
    """
    Return the timeout of one attempt of a call for which the robot polls its peers.

    Without time for their responses, a retry at the deadline could finish before the first
    attempt, and report reachable robots as silent.
    """
    return max(left, min(timeout, GRACE_S / 2))


class Call(ABC, Generic[T]):
    """
    One request.

    :param timeout: time to wait for the response once the robot is found, s.
    :param discovery_timeout: time to wait for the robot to be found, s.
    :param not_found_error: returns the error for a robot that was not found.
    :ivar idle_until: time.monotonic() before which `advance` has nothing to do, if that is known.
    """

    idle_until = 0.0

    def __init__(
        self,
        timeout: float,
        discovery_timeout: float,
        not_found_error: Callable[[], RobotNotFoundError],
    ) -> None:
        if not timeout > 0.0:
            raise ValueError(f'timeout is {timeout} s, must be greater than 0')
        self.future: PollingFuture[T] = PollingFuture()
        self._timeout = timeout
        self._not_found_error = not_found_error
        self._deadline: float | None = None
        self._discovery_deadline = time.monotonic() + discovery_timeout
        self._resend_at = 0.0
        self._is_overdue = False
        # Protects the call against callers outside the executor's thread.
        self._lock = threading.RLock()

    @abstractmethod
    def is_ready(self) -> bool:
        """Return whether the robot is available for requests."""

    @abstractmethod
    def send(self, left: float) -> None:
        """
        Send or resend the request.

        :param left: time remaining until the deadline, s.
        """

    @abstractmethod
    def timeout_result(self) -> T:
        """Return the result for a request that got no response, or raise."""

    @abstractmethod
    def discard_pending(self) -> None:
        """Discard pending requests after the call has ended."""

    @property
    def has_ended(self) -> bool:
        """Whether the future is done or was cancelled by the caller."""
        return bool(self.future.done() or self.future.cancelled())

    def advance(self, now: float) -> None:
        """
        Send, resend or time out the request, if due.

        :param now: current value of time.monotonic().
        """
        with self._lock:
            if self.has_ended:
                return
            if self._deadline is None:
                if self.is_ready():
                    self._deadline = now + self._timeout + GRACE_S
                elif now >= self._discovery_deadline:
                    self.fail(self._not_found_error())
                    return
                else:
                    return
            if now >= self._deadline:
                # Wait one more tick: if this process stalled, the response may be queued.
                if self._is_overdue:
                    self.finish(self.timeout_result)
                self._is_overdue = True
            elif now >= self._resend_at:
                self._resend_at = now + RESEND_S
                self.send(self._time_left(now))

    def _time_left(self, now: float) -> float:
        """Return the remaining timeout; never 0, which some services read as their default."""
        assert self._deadline is not None
        return max(0.001, self._deadline - GRACE_S - now)

    def finish(self, make: Callable[[], T]) -> None:
        """Complete the call with the result or exception of `make`, unless it has ended."""
        with self._lock:
            if self.has_ended:
                return
            try:
                result = make()
            except Exception as error:  # noqa: BLE001 -- handed to whoever awaits the call
                self.future.set_exception(error)
            else:
                self.future.set_result(result)
            self.discard_pending()

    def fail(self, error: Exception) -> None:
        """Fail the call with an error."""

        def make() -> T:
            raise error

        self.finish(make)

    def run_guarded(self, step: Callable[..., object], *arguments: Any) -> None:
        """Run a step of this call. An error fails the call, and does not reach the executor."""
        try:
            step(*arguments)
        except Exception as error:
            if self.has_ended:
                logging.getLogger(__name__).exception('error after the end of a call')
            else:
                # Failing discards the pending requests, which may also raise.
                self.run_guarded(self.fail, error)

    def shorten_deadline(self, left_s: float) -> None:
        """Let a call that was sent time out in `left_s` seconds at the latest."""
        with self._lock:
            assert self._deadline is not None
            self._deadline = min(self._deadline, time.monotonic() + left_s)
            self.idle_until = 0.0

    def schedule_resend(self, delay_s: float) -> None:
        """Postpone the next resend until `delay_s` seconds from now."""
        with self._lock:
            self._resend_at = time.monotonic() + delay_s


class DiscoveryCall(Call[T]):
    """
    Call that completes as soon as the robot is found, without sending a request.

    :param is_found: returns whether the robot is found.
    :param result: returns the result.
    """

    def __init__(
        self,
        is_found: Callable[[], bool],
        result: Callable[[], T],
        discovery_timeout: float,
        not_found_error: Callable[[], RobotNotFoundError],
    ) -> None:
        super().__init__(1.0, discovery_timeout, not_found_error)
        self._is_found = is_found
        self._result = result

    def is_ready(self) -> bool:
        return self._is_found()

    def send(self, _left: float) -> None:
        self.finish(self._result)

    def timeout_result(self) -> T:
        return self._result()

    def discard_pending(self) -> None:
        """Do nothing; no request is pending."""


class GoalCall(Call[T]):
    """
    An action goal.

    :param goal: builds the goal from the remaining time in seconds.
    :param convert: converts the action's result to the result of the call.
    :param otherwise: returns the result if no response arrives.
    :param feedback: callback for each feedback message, or None.
    :param rejected: returns the result if the robot rejects the goal.
    :param choose: returns the client to use now; None always uses the same one.
    """

    def __init__(
        self,
        client: ActionClient,
        *,
        goal: Callable[[float], Any],
        convert: Callable[[Any], T],
        otherwise: Callable[[], T],
        rejected: Callable[[], T],
        feedback: Callable[[Any], None] | None,
        timeout: float,
        discovery_timeout: float,
        not_found_error: Callable[[], RobotNotFoundError],
        choose: Callable[[], ActionClient] | None = None,
    ) -> None:
        super().__init__(timeout, discovery_timeout, not_found_error)
        self._client = client
        self._choose = choose
        self._goal = goal
        self._convert = convert
        self._otherwise = otherwise
        self._rejected = rejected
        self._feedback = feedback
        self._handle: ClientGoalHandle | None = None

    def advance(self, now: float) -> None:
        client = self._client if self._choose is None else self._choose()
        if client is not self._client and not self.has_ended:
            # Resend the goal after a failover; the previous robot may be gone.
            self._client = client
            self._handle = None
            self.schedule_resend(0.0)
        super().advance(now)

    def is_ready(self) -> bool:
        return bool(self._client.server_is_ready())

    def send(self, left: float) -> None:
        # Cancel the previous goal; the robot may have restarted or never received it.
        self._cancel_goal()
        on_feedback = None if self._feedback is None else self._on_feedback
        sent = self._client.send_goal_async(self._goal(left), on_feedback)
        sent.add_done_callback(lambda done: self.run_guarded(self._on_goal_response, done))

    def _on_feedback(self, message: Any) -> None:
        if not self.has_ended and self._feedback is not None:
            self.run_guarded(self._feedback, message.feedback)

    def _on_goal_response(self, sent: Future) -> None:
        handle = sent.result()
        if self.has_ended:
            # The call has already ended, so cancel the goal on the robot.
            if handle.accepted:
                handle.cancel_goal_async()
        elif not handle.accepted:
            self.finish(self._rejected)
        else:
            self.schedule_resend(RENEW_S)
            self._handle = handle
            handle.get_result_async().add_done_callback(
                lambda result: self._on_result(handle, result)
            )

    def _on_result(self, handle: ClientGoalHandle, result: Future) -> None:
        # Ignore the result of a goal that has been replaced.
        if handle is self._handle:
            self._handle = None
            self.finish(lambda: self._convert(result.result().result))

    def _cancel_goal(self) -> None:
        handle = self._handle
        self._handle = None
        if handle is not None:
            handle.cancel_goal_async()

    def timeout_result(self) -> T:
        return self._otherwise()

    def discard_pending(self) -> None:
        self._cancel_goal()


class ShortcutGoalCall(GoalCall[T]):
    """
    A goal that is sent only if a cheaper request does not give its result.

    :param shortcut: starts that request, given the remaining time; its result may be None.
    """

    def __init__(
        self,
        shortcut: Callable[[float], PollingFuture[T | None]],
        client: ActionClient,
        **more: Any,
    ) -> None:
        super().__init__(client, **more)
        self._shortcut: Callable[[float], PollingFuture[T | None]] | None = shortcut

    def send(self, left: float) -> None:
        shortcut = self._shortcut
        self._shortcut = None
        if shortcut is None:
            super().send(left)
        else:
            shortcut(left).add_done_callback(lambda done: self.run_guarded(self._on_shortcut, done))

    def _on_shortcut(self, done: PollingFuture[T | None]) -> None:
        if self.has_ended:
            return
        result = done.result()
        if result is not None:
            self.finish(lambda: result)
        elif self._handle is None:
            self.schedule_resend(0.0)
            self.advance(time.monotonic())


class LastingGoalCall(GoalCall[T]):
    """
    A goal that may run for days, and whose cancellation also ends the underlying work.

    It is therefore cancelled only by the caller, never on a timeout or resend. A restarted robot
    reports the goal as unknown at the next result request, and the goal is resent. The call fails
    if the robot stays unreachable.
    """

    def __init__(self, client: ActionClient, *, discovery_timeout: float, **more: Any) -> None:
        super().__init__(client, discovery_timeout=discovery_timeout, **more)
        self._unreachable_s_max = discovery_timeout
        self._unreachable_since: float | None = None
        self._check_at = 0.0
        self._renewal_s = Backoff(RENEW_S, RENEW_LASTING_S)

    def advance(self, now: float) -> None:
        super().advance(now)
        if self._deadline is None or self.has_ended or now < self._check_at:
            return
        self._check_at = now + RESEND_S
        if not self.is_ready():
            if self._unreachable_since is None:
                self._unreachable_since = now
            elif now - self._unreachable_since >= self._unreachable_s_max:
                self.fail(self._not_found_error())
        elif self._unreachable_since is not None:
            self._unreachable_since = None
            self.schedule_resend(0.0)

    def send(self, left: float) -> None:
        handle = self._handle
        if handle is None:
            on_feedback = None if self._feedback is None else self._on_feedback
            sent = self._client.send_goal_async(self._goal(left), on_feedback)
            sent.add_done_callback(lambda done: self.run_guarded(self._on_goal_response, done))
        else:
            self._renewal_s.double()
            self._await_result(handle)

    def _on_goal_response(self, sent: Future) -> None:
        handle = sent.result()
        if self.has_ended:
            if handle.accepted and self.future.cancelled():
                handle.cancel_goal_async()
        elif self._handle is not None:
            # Duplicate of a goal that is already accepted; leave it running.
            pass
        elif not handle.accepted:
            self.finish(self._rejected)
        else:
            self._handle = handle
            self._renewal_s.reset()
            self._await_result(handle)

    def _await_result(self, handle: ClientGoalHandle) -> None:
        self.schedule_resend(self._renewal_s.delay)
        handle.get_result_async().add_done_callback(lambda result: self._on_result(handle, result))

    def _on_result(self, handle: ClientGoalHandle, result: Future) -> None:
        if handle is self._handle and result.result().status == GoalStatus.STATUS_UNKNOWN:
            self._handle = None
            self.schedule_resend(0.0)
        else:
            super()._on_result(handle, result)

    def discard_pending(self) -> None:
        if self.future.cancelled():
            self._cancel_goal()
        self._handle = None


class FirstMessageCall(Call[T]):
    """
    Call that waits for the latest message on a latched topic.

    :param subscribe: subscribes with the given callback and returns an unsubscribe function.
    :param found: returns whether the robot is found, which starts the timeout.
    :param otherwise: returns the result, or raises, if no message arrives.
    """

    def __init__(
        self,
        subscribe: Callable[[Callable[[Any], None]], Callable[[], None]],
        *,
        convert: Callable[[Any], T],
        found: Callable[[], bool],
        otherwise: Callable[[], T],
        timeout: float,
        discovery_timeout: float,
        not_found_error: Callable[[], RobotNotFoundError],
    ) -> None:
        super().__init__(timeout, discovery_timeout, not_found_error)
        self._subscribe = subscribe
        self._convert = convert
        self._found = found
        self._otherwise = otherwise
        self._unsubscribe: Callable[[], None] | None = None

    def is_ready(self) -> bool:
        return self._found()

    def send(self, _left: float) -> None:
        if self._unsubscribe is None:
            self._unsubscribe = self._subscribe(self._on_message)

    def _on_message(self, message: Any) -> None:
        self.finish(lambda: self._convert(message))

    def timeout_result(self) -> T:
        return self._otherwise()

    def discard_pending(self) -> None:
        unsubscribe = self._unsubscribe
        self._unsubscribe = None
        if unsubscribe is not None:
            unsubscribe()
