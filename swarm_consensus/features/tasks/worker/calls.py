"""
Calls to navigation and work servers: action goals and service requests.

Each call reports its end exactly once. An abandoned call is still tracked, because a goal that is
accepted late would otherwise run unnoticed.
"""

from __future__ import annotations

from collections.abc import Callable
import time
from typing import Any, Protocol
import uuid

from action_msgs.msg import GoalStatus
from rclpy.action import ActionClient
from rclpy.action.client import ClientGoalHandle
from rclpy.client import Client

from swarm_consensus.core.ros.action_client import goal_id
from swarm_consensus.features.tasks.protocol.execution.execution import CallEnd

# A server counts as gone after this long; discovery may lose it briefly.
AWAY_S = 2.0
# Timeout for the server to accept or reject a goal.
ANSWER_S = 10.0
# Interval for repeating the result request, which reveals a restarted server that lost the goal.
RENEW_S = 3.0
# Result requests stay open until the goal ends, so the interval grows to this fraction of the
# goal's age.
RENEW_SHARE = 0.25

Told = Callable[[CallEnd, str], object]

_ENDS = {
    GoalStatus.STATUS_SUCCEEDED: CallEnd.SUCCEEDED,
    GoalStatus.STATUS_ABORTED: CallEnd.ABORTED,
    GoalStatus.STATUS_CANCELED: CallEnd.CANCELLED,
}


class WorkCall(Protocol):
    """A call in progress."""

    @property
    def over(self) -> bool:
        """Whether the call has ended."""

    @property
    def served(self) -> bool:
        """Whether the server is available."""

    def cancel(self) -> None:
        """Request cancellation; safe to call repeatedly."""

    def look(self) -> None:
        """Check whether the call is still in progress; call this periodically."""


class ServerPresence:
    """
    The availability of a server according to discovery.

    :param is_ready: the client's readiness check.
    """

    def __init__(self, is_ready: Callable[[], bool]) -> None:
        self._is_ready = is_ready
        self._seen_s = -AWAY_S

    @property
    def there(self) -> bool:
        """Return whether the server was available recently."""
        now_s = time.monotonic()
        if self._is_ready():
            self._seen_s = now_s
        return now_s - self._seen_s < AWAY_S


class ActionCall:
    """
    An action goal from sending to result; create it in the executor thread.

    :param told: called with the outcome and the server's reason.
    :param feedback: called with each feedback message.
    :ivar goal_id: id of the goal.
    :ivar error_code: error code of the result; 0 if there is none.
    """

    def __init__(
        self,
        client: ActionClient,
        presence: ServerPresence,
        goal: Any,
        told: Told,
        feedback: Callable[[Any], None] | None = None,
    ) -> None:
        self.error_code = 0
        self.over = False
        self._client = client
        self._presence = presence
        self._told = told
        self._cancelled = False
        self._sent_s = self._asked_s = time.monotonic()
        self.goal_id = uuid.uuid4().bytes
        self._id = goal_id(self.goal_id)
        self._handle: Any = None
        client.send_goal_async(goal, feedback, goal_uuid=self._id).add_done_callback(self._answered)

    @property
    def served(self) -> bool:
        return self._presence.there

    def cancel(self) -> None:
        self._cancelled = True
        # Cancel by id, since the goal may be accepted before the response arrives.
        handle = self._handle or ClientGoalHandle(self._client, self._id, None)
        handle.cancel_goal_async()

    def look(self) -> None:
        if self.over:
            return
        now_s = time.monotonic()
        if not self.served:
            self._end(CallEnd.LOST, '')
        elif self._handle is None:
            if now_s - self._sent_s > ANSWER_S:
                self._end(CallEnd.LOST, 'it has neither accepted nor rejected the goal')
        elif now_s - self._asked_s > max(RENEW_S, RENEW_SHARE * (now_s - self._sent_s)):
            self._ask()

    def _answered(self, future: Any) -> None:
        handle = future.result()
        if not handle.accepted:
            self._end(CallEnd.REJECTED, '')
            return
        self._handle = handle
        if self._cancelled or self.over:
            handle.cancel_goal_async()
        if not self.over:
            self._ask()

    def _ask(self) -> None:
        self._asked_s = time.monotonic()
        self._handle.get_result_async().add_done_callback(self._ended)

    def _ended(self, future: Any) -> None:
        response = future.result()
        # NavigateToPose has this field in Jazzy and Kilted; other actions may too.
        reason = getattr(response.result, 'error_msg', '')
        code = self.error_code = getattr(response.result, 'error_code', 0)
        if code:
            reason = f'{reason} (error_code {code})'.strip()
        self._end(_ENDS.get(response.status, CallEnd.LOST), reason)

    def _end(self, end: CallEnd, reason: str) -> None:
        if not self.over:
            self.over = True
            self._told(end, reason)


class WorkServiceCall:
    """
    A service request. It cannot be cancelled, and ends with its response.

    A response with `success: false`, as in std_srvs/Trigger, is a failure.
    """

    def __init__(self, client: Client, presence: ServerPresence, request: Any, told: Told) -> None:
        self.over = False
        self._presence = presence
        self._told = told
        client.call_async(request).add_done_callback(self._answered)

    @property
    def served(self) -> bool:
        return self._presence.there

    def cancel(self) -> None:
        pass

    def look(self) -> None:
        if not self.served:
            self._end(CallEnd.LOST, '')

    def _answered(self, future: Any) -> None:
        response = future.result()
        well = getattr(response, 'success', True)
        reason = str(getattr(response, 'message', ''))
        self._end(CallEnd.SUCCEEDED if well else CallEnd.ABORTED, '' if well else reason)

    def _end(self, end: CallEnd, reason: str) -> None:
        if not self.over:
            self.over = True
            self._told(end, reason)
