"""
Cancels the action goals that no mission step waits for any more
(features/missions/runtime/goal_journal.py).
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
import time
from typing import Any

from rclpy.action.client import ClientGoalHandle
from rclpy.node import Node

from swarm_consensus.core.ros.action_client import ActionClient, goal_id
from swarm_consensus.features.missions.runtime.goal_journal import GoalJournal

# A server that is not discovered within this time is considered down.
DISCOVERY_S = 10.0
RETRY_S, RETRY_LONGEST_S = 0.5, 8.0


class OrphanCanceller:
    """
    Cancels the orphaned goals of one journal; `sweep` runs in the executor.

    :param clients: action clients by action name.
    """

    def __init__(
        self, node: Node, clients: Mapping[str, ActionClient], journal: GoalJournal
    ) -> None:
        self.journal = journal
        self._logger = node.get_logger()
        self._clients = clients
        self._absent_since: dict[str, float] = {}
        # For each goal, the time of the next attempt and the interval after that.
        self._retries: dict[bytes, tuple[float, float]] = {}

    def sweep(self) -> None:
        """Cancel each orphan and request its result, which confirms that it finished."""
        now, orphans, absent = time.monotonic(), self.journal.orphans(), {}
        self._retries = {goal: due for goal, due in self._retries.items() if goal in orphans}
        for goal, action in orphans.items():
            client = self._clients.get(action)
            due, interval = self._retries.get(goal, (now, RETRY_S))
            if client is None:
                self._logger.error(
                    f"cannot cancel the goal {goal.hex()} of an earlier run: '{action}' is no "
                    'longer among `activities`. Check that its server is idle'
                )
                self.close(goal)
            elif not client.server_is_ready():
                absent[action] = self._absent_since.get(action, now)
            elif now >= due:
                if goal not in self._retries:
                    self._logger.info(f"cancelling a goal of '{action}' whose step has ended")
                self._retries[goal] = now + interval, min(2 * interval, RETRY_LONGEST_S)
                handle = ClientGoalHandle(client, goal_id(goal), None)
                handle.cancel_goal_async()
                handle.get_result_async().add_done_callback(partial(self.close, goal))
        self._absent_since = absent
        self.journal.set_unserved({name for name, at in absent.items() if now - at > DISCOVERY_S})

    def close(self, goal: bytes, _result: Any = None) -> None:
        """Remove a finished goal. A leftover file only causes one redundant cancel."""
        try:
            self.journal.close(goal)
        except OSError as error:
            self._logger.warning(f'cannot remove the record of a goal: {error}')

    def accepted_late(self, goal: bytes, action: str, handle: Any) -> None:
        """Cancel a goal that was accepted after its step had ended."""
        # A sweep's cancel request may have overtaken the goal, and failed as unknown.
        handle.cancel_goal_async()
        try:
            self.journal.open(goal, action)
        except OSError as error:
            self._logger.warning(f'cannot record a goal: {error}')
        self.journal.abandon(goal)
