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

from swarm_consensus.features.fleet.driving.node.goal_client import GoalClient
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback, error_text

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
    """A call in progress; `on_end` is called with the outcome and the server's reason."""

    # The result of an action.
    result: Any = None

    def __init__(self, presence: ServerPresence, on_end: EndCallback) -> None:
        self.over = False
        self._presence = presence
        self._on_end = on_end

    def cancel(self) -> None:
        """Request cancellation, if the call supports it; safe to call repeatedly."""

    def look(self) -> None:
        """Check whether the call is still in progress; call this periodically."""
        if not self._presence.there:
            self._end(CallEnd.LOST, '')

    def _end(self, end: CallEnd, reason: str) -> None:
        if not self.over:
            self.over = True
            self._on_end(end, reason)


class ActionCall(WorkCall):
    """
    An action goal from sending to result; create it in the executor thread.

    :ivar goal_id: id of the goal.
    :ivar error_code: of the result; 0 if it has none.
    :ivar error_msg: of the result; '' if it has none.
    """

    def __init__(
        self, client: GoalClient, presence: ServerPresence, goal: Any, on_end: EndCallback
    ) -> None:
        super().__init__(presence, on_end)
        self.error_code = 0
        self.error_msg = ''
        self._client = client
        self._cancelled = False
        self._accepted = False
        self._sent_s = time.monotonic()
        self._result_requested_s = self._sent_s
        self.goal_id = uuid.uuid4().bytes
        client.send(self.goal_id, goal).add_done_callback(self._on_response)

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
            return
        interval_s = max(RENEW_S, RENEW_SHARE * (now_s - self._sent_s))
        if now_s - self._result_requested_s > interval_s:
            self._request_result()

    def _on_response(self, future: Any) -> None:
        self._accepted = future.result().accepted
        if self._client.destroyed:
            return
        if not self._accepted:
            self._end(CallEnd.REJECTED, '')
            return
        if self._cancelled or self.over:
            self.cancel()
        if not self.over:
            self._request_result()

    def _request_result(self) -> None:
        self._result_requested_s = time.monotonic()
        self._client.result(self.goal_id).add_done_callback(self._on_result)

    def _on_result(self, future: Any) -> None:
        response = future.result()
        self.result = response.result
        # NavigateToPose has these fields in Jazzy and Kilted; other actions may too.
        self.error_code = getattr(self.result, 'error_code', 0)
        self.error_msg = getattr(self.result, 'error_msg', '')
        end = _ENDS.get(response.status, CallEnd.LOST)
        self._end(end, error_text(self.error_code, self.error_msg))


class WorkServiceCall(WorkCall):
    """
    A service request. It cannot be cancelled, and ends with its response.

    A response with `success: false`, as in std_srvs/Trigger, is a failure.
    """

    def __init__(
        self, client: Client, presence: ServerPresence, request: Any, on_end: EndCallback
    ) -> None:
        super().__init__(presence, on_end)
        client.call_async(request).add_done_callback(self._on_response)

    def _on_response(self, future: Any) -> None:
        response = future.result()
        if getattr(response, 'success', True):
            self._end(CallEnd.SUCCEEDED, '')
        else:
            self._end(CallEnd.ABORTED, str(getattr(response, 'message', '')))
