"""
Calls to navigation and work servers: action goals and service requests.

Each call reports its end exactly once. An abandoned call is still tracked, because a goal that is
accepted late would otherwise run unnoticed.
"""

from __future__ import annotations

from collections.abc import Callable
import time
from typing import Any
import uuid

from action_msgs.msg import GoalStatus
from rclpy.client import Client

from swarm_consensus.features.driving.node.goal_client import GoalClient
from swarm_consensus.features.driving.protocol.calls import CallEnd, EndCallback, error_text

# A server counts as gone after this long; discovery may lose it briefly.
AWAY_S = 2.0
# Timeout for the server to accept or reject a goal.
ANSWER_S = 10.0
# Interval for repeating the result request, which reveals a restarted server that lost the goal.
RENEW_S = 3.0
# Result requests stay open until the goal ends, so the interval grows to this fraction of the
# goal's age.
RENEW_SHARE = 0.25

_ENDS = {
    GoalStatus.STATUS_SUCCEEDED: CallEnd.SUCCEEDED,
    GoalStatus.STATUS_ABORTED: CallEnd.ABORTED,
    GoalStatus.STATUS_CANCELED: CallEnd.CANCELLED,
}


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


class WorkCall:
    """A call in progress; `told` is called with the outcome and the server's reason."""

    # The result of an action.
    result: Any = None

    def __init__(self, presence: ServerPresence, told: EndCallback) -> None:
        self.over = False
        self._presence = presence
        self._told = told

    def cancel(self) -> None:
        """Request cancellation, if the call supports it; safe to call repeatedly."""

    def look(self) -> None:
        """Check whether the call is still in progress; call this periodically."""
        if not self._presence.there:
            self._end(CallEnd.LOST, '')

    def _end(self, end: CallEnd, reason: str) -> None:
        if not self.over:
            self.over = True
            self._told(end, reason)


class ActionCall(WorkCall):
    """
    An action goal from sending to result; create it in the executor thread.

    :ivar goal_id: id of the goal.
    :ivar error: `error_code` and `error_msg` of the result; 0 and '' if it has none.
    """

    def __init__(
        self, client: GoalClient, presence: ServerPresence, goal: Any, told: EndCallback
    ) -> None:
        super().__init__(presence, told)
        self.error = 0, ''
        self._client = client
        self._cancelled = self._accepted = False
        self._sent_s = self._asked_s = time.monotonic()
        self.goal_id = uuid.uuid4().bytes
        client.send(self.goal_id, goal).add_done_callback(self._answered)

    def cancel(self) -> None:
        self._cancelled = True
        # The goal may have been accepted although the response has not arrived.
        self._client.cancel(self.goal_id)

    def look(self) -> None:
        super().look()
        if self.over:
            return
        now_s = time.monotonic()
        if not self._accepted:
            if now_s - self._sent_s > ANSWER_S:
                self._end(CallEnd.LOST, 'it has neither accepted nor rejected the goal')
        elif now_s - self._asked_s > max(RENEW_S, RENEW_SHARE * (now_s - self._sent_s)):
            self._ask()

    def _answered(self, future: Any) -> None:
        self._accepted = future.result().accepted
        if self._client.destroyed:
            return
        if not self._accepted:
            self._end(CallEnd.REJECTED, '')
            return
        if self._cancelled or self.over:
            self.cancel()
        if not self.over:
            self._ask()

    def _ask(self) -> None:
        self._asked_s = time.monotonic()
        self._client.result(self.goal_id).add_done_callback(self._ended)

    def _ended(self, future: Any) -> None:
        response = future.result()
        # NavigateToPose has these fields in Jazzy and Kilted; other actions may too.
        result = self.result = response.result
        self.error = getattr(result, 'error_code', 0), getattr(result, 'error_msg', '')
        self._end(_ENDS.get(response.status, CallEnd.LOST), error_text(*self.error))


class WorkServiceCall(WorkCall):
    """
    A service request. It cannot be cancelled, and ends with its response.

    A response with `success: false`, as in std_srvs/Trigger, is a failure.
    """

    def __init__(
        self, client: Client, presence: ServerPresence, request: Any, told: EndCallback
    ) -> None:
        super().__init__(presence, told)
        client.call_async(request).add_done_callback(self._answered)

    def _answered(self, future: Any) -> None:
        response = future.result()
        well = getattr(response, 'success', True)
        reason = str(getattr(response, 'message', ''))
        self._end(CallEnd.SUCCEEDED if well else CallEnd.ABORTED, '' if well else reason)
