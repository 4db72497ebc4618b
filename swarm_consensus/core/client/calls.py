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

from swarm_consensus.core.client.errors import RobotNotFoundError
from swarm_consensus.core.client.polling_future import PollingFuture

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
    :param missing: returns the error for a robot that was not found.
    :ivar idle_until: time.monotonic() before which `advance` has nothing to do, if that is known.
    """

    idle_until = 0.0

    def __init__(
        self, timeout: float, discovery_timeout: float, missing: Callable[[], RobotNotFoundError]
    ) -> None:
        if not timeout > 0.0:
            raise ValueError(f'timeout is {timeout} s, must be greater than 0')
        self.future: PollingFuture[T] = PollingFuture()
        self._timeout = timeout
        self._missing = missing
        self._deadline: float | None = None
        self._discovery_deadline = time.monotonic() + discovery_timeout
        self._resend_at = 0.0
        self._overdue = False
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
    def unanswered(self) -> T:
        """Return the result for a request that got no response, or raise."""

    @abstractmethod
    def drop(self) -> None:
        """Discard pending requests after the call has ended."""

    @property
    def ended(self) -> bool:
        """Whether the future is done or was cancelled by the caller."""
        return bool(self.future.done() or self.future.cancelled())

    def advance(self, now: float) -> None:
        """
        Send, resend or time out the request, if due.

        :param now: current value of time.monotonic().
        """
        with self._lock:
            if self.ended:
                return
            if self._deadline is None:
                if self.is_ready():
                    self._deadline = now + self._timeout + GRACE_S
                elif now >= self._discovery_deadline:
                    self.fail(self._missing())
                    return
                else:
                    return
            if now >= self._deadline:
                # Wait one more tick: if this process stalled, the response may be queued.
                if self._overdue:
                    self.finish(self.unanswered)
                self._overdue = True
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
            if self.ended:
                return
            try:
                result = make()
            except Exception as error:  # noqa: BLE001 -- handed to whoever awaits the call
                self.future.set_exception(error)
            else:
                self.future.set_result(result)
            self.drop()

    def fail(self, error: Exception) -> None:
        """Fail the call with an error."""

        def make() -> T:
            raise error

        self.finish(make)

    def attempt(self, step: Callable[..., object], *arguments: Any) -> None:
        """Run a step of this call. An error fails the call, and does not reach the executor."""
        try:
            step(*arguments)
        except Exception as error:
            if self.ended:
                logging.getLogger(__name__).exception('error after the end of a call')
            else:
                # Failing discards the pending requests, which may also raise.
                self.attempt(self.fail, error)

    def heard(self, again_in: float) -> None:
        """Postpone the next resend until `again_in` seconds from now."""
        with self._lock:
            self._resend_at = time.monotonic() + again_in


class FoundCall(Call[T]):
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
        missing: Callable[[], RobotNotFoundError],
    ) -> None:
        super().__init__(1.0, discovery_timeout, missing)
        self._is_found = is_found
        self._result = result

    def is_ready(self) -> bool:
        return self._is_found()

    def send(self, _left: float) -> None:
        self.finish(self._result)

    def unanswered(self) -> T:
        return self._result()

    def drop(self) -> None:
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
        missing: Callable[[], RobotNotFoundError],
        choose: Callable[[], ActionClient] | None = None,
    ) -> None:
        super().__init__(timeout, discovery_timeout, missing)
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
        if client is not self._client and not self.ended:
            # Resend the goal after a failover; the previous robot may be gone.
            self._client = client
            self._handle = None
            self.heard(0.0)
        super().advance(now)

    def is_ready(self) -> bool:
        return bool(self._client.server_is_ready())

    def send(self, left: float) -> None:
        # Cancel the previous goal; the robot may have restarted or never received it.
        self._cancel()
        on_feedback = None if self._feedback is None else self._on_feedback
        sent = self._client.send_goal_async(self._goal(left), on_feedback)
        sent.add_done_callback(lambda done: self.attempt(self._accepted, done))

    def _on_feedback(self, message: Any) -> None:
        if not self.ended and self._feedback is not None:
            self.attempt(self._feedback, message.feedback)

    def _accepted(self, sent: Future) -> None:
        handle = sent.result()
        if self.ended:
            # The call has already ended, so cancel the goal on the robot.
            if handle.accepted:
                handle.cancel_goal_async()
        elif not handle.accepted:
            self.finish(self._rejected)
        else:
            self.heard(RENEW_S)
            self._handle = handle
            handle.get_result_async().add_done_callback(
                lambda result: self._answered(handle, result)
            )

    def _answered(self, handle: ClientGoalHandle, result: Future) -> None:
        # Ignore the result of a goal that has been replaced.
        if handle is self._handle:
            self._handle = None
            self.finish(lambda: self._convert(result.result().result))

    def _cancel(self) -> None:
        handle = self._handle
        self._handle = None
        if handle is not None:
            handle.cancel_goal_async()

    def unanswered(self) -> T:
        return self._otherwise()

    def drop(self) -> None:
        self._cancel()


class LastingGoalCall(GoalCall[T]):
    """
    A goal that may run for days, and whose cancellation also ends the underlying work.

    It is therefore cancelled only by the caller, never on a timeout or resend. A restarted robot
    reports the goal as unknown at the next result request, and the goal is resent. The call fails
    if the robot stays unreachable.
    """

    def __init__(self, client: ActionClient, *, discovery_timeout: float, **more: Any) -> None:
        super().__init__(client, discovery_timeout=discovery_timeout, **more)
        self._away_max = discovery_timeout
        self._away_since: float | None = None
        self._look_at = 0.0
        self._renew = RENEW_S

    def advance(self, now: float) -> None:
        super().advance(now)
        if self._deadline is None or self.ended or now < self._look_at:
            return
        self._look_at = now + RESEND_S
        if not self.is_ready():
            if self._away_since is None:
                self._away_since = now
            elif now - self._away_since >= self._away_max:
                self.fail(self._missing())
        elif self._away_since is not None:
            self._away_since = None
            self.heard(0.0)

    def send(self, left: float) -> None:
        handle = self._handle
        if handle is None:
            on_feedback = None if self._feedback is None else self._on_feedback
            sent = self._client.send_goal_async(self._goal(left), on_feedback)
            sent.add_done_callback(lambda done: self.attempt(self._accepted, done))
        else:
            self._renew = min(2 * self._renew, RENEW_LASTING_S)
            self._await_result(handle)

    def _accepted(self, sent: Future) -> None:
        handle = sent.result()
        if self.ended:
            if handle.accepted and self.future.cancelled():
                handle.cancel_goal_async()
        elif self._handle is not None:
            # Duplicate of a goal that is already accepted; leave it running.
            pass
        elif not handle.accepted:
            self.finish(self._rejected)
        else:
            self._handle = handle
            self._renew = RENEW_S
            self._await_result(handle)

    def _await_result(self, handle: ClientGoalHandle) -> None:
        self.heard(self._renew)
        handle.get_result_async().add_done_callback(lambda result: self._answered(handle, result))

    def _answered(self, handle: ClientGoalHandle, result: Future) -> None:
        if handle is self._handle and result.result().status == GoalStatus.STATUS_UNKNOWN:
            self._handle = None
            self.heard(0.0)
        else:
            super()._answered(handle, result)

    def drop(self) -> None:
        if self.future.cancelled():
            self._cancel()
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
        missing: Callable[[], RobotNotFoundError],
    ) -> None:
        super().__init__(timeout, discovery_timeout, missing)
        self._subscribe = subscribe
        self._convert = convert
        self._found = found
        self._otherwise = otherwise
        self._unsubscribe: Callable[[], None] | None = None

    def is_ready(self) -> bool:
        return self._found()

    def send(self, _left: float) -> None:
        if self._unsubscribe is None:
            self._unsubscribe = self._subscribe(self._came)

    def _came(self, message: Any) -> None:
        self.finish(lambda: self._convert(message))

    def unanswered(self) -> T:
        return self._otherwise()

    def drop(self) -> None:
        unsubscribe = self._unsubscribe
        self._unsubscribe = None
        if unsubscribe is not None:
            unsubscribe()
