"""
Calls of what drives and works: a goal of an action, a request to a service.

Each call tells once how it has ended. One that is given up is still followed: a goal that is
accepted late would else be carried out with nobody knowing.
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

from swarm_consensus.nodes.action_client import goal_id
from swarm_consensus.protocols.task_execution import CallEnd

# A server that is away for so long is gone; discovery may lose it for a moment.
AWAY_S = 2.0
# How long it may take to say whether it takes a goal.
ANSWER_S = 10.0
# A server that was restarted says that it does not know the goal when it is asked for the result.
RENEW_S = 3.0
# Each question stays open until the goal ends, so they become rarer: by this share of its age.
RENEW_SHARE = 0.25

Told = Callable[[CallEnd, str], object]

_ENDS = {
    GoalStatus.STATUS_SUCCEEDED: CallEnd.SUCCEEDED,
    GoalStatus.STATUS_ABORTED: CallEnd.ABORTED,
    GoalStatus.STATUS_CANCELED: CallEnd.CANCELLED,
}


class Call(Protocol):
    """Something that was called and has not ended."""

    @property
    def over(self) -> bool:
        """Whether it has ended."""

    @property
    def served(self) -> bool:
        """Whether its server is there."""

    def cancel(self) -> None:
        """Ask it to end; may be repeated."""

    def look(self) -> None:
        """Find out whether it is still under way; to be called now and then."""


class Presence:
    """
    Whether a server is there, as far as discovery knows.

    :param is_ready: of its client.
    """

    def __init__(self, is_ready: Callable[[], bool]) -> None:
        self._is_ready = is_ready
        self._seen_s = -AWAY_S

    @property
    def there(self) -> bool:
        """Return whether it was there a moment ago."""
        now_s = time.monotonic()
        if self._is_ready():
            self._seen_s = now_s
        return now_s - self._seen_s < AWAY_S


class ActionCall:
    """
    A goal from its sending to its end; made in the thread of the executor.

    :param told: gets its end and the reason that the server gives.
    :param feedback: gets each feedback message.
    :ivar goal_id: the number of the goal.
    :ivar error_code: of its result; 0: none.
    """

    def __init__(
        self,
        client: ActionClient,
        presence: Presence,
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
        # By its id, as it may have been accepted without our knowing yet.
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
                self._end(CallEnd.LOST, 'it has not said whether it takes the goal')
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
        # Jazzy and Kilted have it in NavigateToPose; other actions may, too.
        reason = getattr(response.result, 'error_msg', '')
        code = self.error_code = getattr(response.result, 'error_code', 0)
        if code:
            reason = f'{reason} (error_code {code})'.strip()
        self._end(_ENDS.get(response.status, CallEnd.LOST), reason)

    def _end(self, end: CallEnd, reason: str) -> None:
        if not self.over:
            self.over = True
            self._told(end, reason)


class ServiceCall:
    """
    A request to a service. It cannot be cancelled; it ends with its answer.

    An answer with `success: false`, as of std_srvs/Trigger, is a failure.
    """

    def __init__(self, client: Client, presence: Presence, request: Any, told: Told) -> None:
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
