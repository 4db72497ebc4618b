"""An action client that outlives two servers of one name."""

from __future__ import annotations

from typing import Any

from action_msgs.msg import GoalInfo
import rclpy.action


def goal_id(data: bytes) -> Any:
    """Return 16 bytes as the id message of a goal."""
    message = GoalInfo().goal_id
    message.uuid = list(data)
    return message


class ActionClient(rclpy.action.ActionClient):
    """
    The first server that accepts a goal counts.

    rclpy warns of a second one that comes later, but raises RuntimeError if EventsExecutor has
    taken both answers at once. That would end the spin.
    """

    async def execute(self, taken_data: dict[str, Any]) -> None:
        """Handle what the executor has taken."""
        if 'goal' in taken_data:
            try:
                await super().execute({'goal': taken_data.pop('goal')})
            except RuntimeError as error:
                self._logger.warning(
                    f"more than one action server answers for '{self._action_name}': {error}"
                )
        await super().execute(taken_data)
