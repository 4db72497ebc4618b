"""An action client without two defects of rclpy that stop the executor."""

from __future__ import annotations

import threading
from typing import Any

from action_msgs.msg import GoalInfo
import rclpy.action

from swarm_consensus.core.ros.patches.catalog import ACTION_CLIENT


def goal_id(data: bytes) -> Any:
    """Convert 16 bytes to a goal ID message."""
    message = GoalInfo().goal_id
    message.uuid = list(data)
    return message


class ActionClient(rclpy.action.ActionClient):
    """
    Action client that uses the first server to accept a goal.

    rclpy warns about a second, later response, but raises RuntimeError if EventsExecutor takes both
    responses together. That would stop the executor.
    """

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        # rclpy adds the client to the node before it creates this lock, so an executor in another
        # thread can find it missing. rclpy replaces the lock before any request can be sent.
        if ACTION_CLIENT.is_enabled:
            self._lock = threading.Lock()
        super().__init__(*args, **kwargs)

    async def execute(self, taken_data: dict[str, Any]) -> None:
        """Handle the data that the executor has taken."""
        if 'goal' in taken_data and ACTION_CLIENT.is_enabled:
            try:
                await super().execute({'goal': taken_data.pop('goal')})
            except RuntimeError as error:
                self._logger.warning(
                    f"more than one action server answers for '{self._action_name}': {error}"
                )
        await super().execute(taken_data)
