"""
Activities backed by ROS actions. The input becomes the goal, the action result is the activity
result, and feedback counts as a heartbeat. Stopping the activity cancels the goal and waits for it
to finish.

Each activity runs in its own thread, which also polls for cancellation. Only the action server
knows the outcome of an accepted goal. If the server disappears or forgets the goal, the outcome is
logged as unknown and the goal is still cancelled as an orphan (`OrphanGoals`).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
import threading
import time
from typing import Any
import uuid

from action_msgs.msg import GoalStatus
from rclpy.action.client import ClientGoalHandle
from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.message_fields import fill, plain
from swarm_consensus.core.ros.patches.action_client import ActionClient, goal_id
from swarm_consensus.core.storage.files import Folder
from swarm_consensus.features.fleet.missions.engine.errors import MissionError
from swarm_consensus.features.fleet.missions.engine.payload import pack
from swarm_consensus.features.fleet.missions.node.action_types import action_of
from swarm_consensus.features.fleet.missions.node.activities import ActivityContext, OutcomeUnknown
from swarm_consensus.features.fleet.missions.node.goal_poses import with_poses
from swarm_consensus.features.fleet.missions.runtime.goal_journal import GoalJournal
from swarm_consensus.features.fleet.site.locations import Location

# A server that is not discovered within this time is considered down.
DISCOVERY_S = 10.0
RETRY_S = 0.5
RETRY_LONGEST_S = 8.0

# Timeout for a server to accept or reject a goal.
ANSWER_S = 10.0
# How long a server may be unreachable before it is considered gone.
AWAY_S = 5.0
# The result request is repeated with backoff, so that a restarted server reports the goal as
# unknown.
RENEW_S = 5.0
RENEW_LONGEST_S = 30.0
_POLL_S = 0.05
_LOOK_S = 1.0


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
        now = time.monotonic()
        orphans = self.journal.orphans()
        absent = {}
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


class RosActions:
    """Action clients used by activities."""

    def __init__(
        self, node: ManagedNode, group: CallbackGroup, locations: Sequence[Location] = ()
    ) -> None:
        self._node = node
        self._locations = locations
        self._group = group
        self._clients: list[tuple[str, ActionClient]] = []
        self._orphans: OrphanCanceller | None = None
        self._timer: Any = None
        self._closed = threading.Event()

    def activity(
        self, entry: str, name: str, found: str
    ) -> Callable[[ActivityContext, Any], object] | None:
        """
        Return the activity for an entry that names a ROS action, otherwise None.

        :raises RegistryError: the action type is not found, or the activity has no name.
        """
        if not found.startswith('action:'):
            return None
        topic, kind, field = action_of(entry, name, found)
        client = ActionClient(self._node, kind, topic, callback_group=self._group)
        self._clients.append((topic, client))
        if self._timer is None:
            steady = Clock(clock_type=ClockType.STEADY_TIME)
            self._timer = self._node.create_timer(RETRY_S, self._sweep, clock=steady)

        def call(context: ActivityContext, given: Any) -> object:
            goal = kind.Goal()
            if field:
                setattr(goal, field, context.token)
            assert self._orphans is not None
            sent = _Goal(self._node, client, topic, context, self._closed, self._orphans)
            return sent.run(goal, given, self._locations)

        return call

    def open(self, directory: Path, put: Callable[[Input], object]) -> None:
        """
        Load the goals left over from an earlier run, before any activity starts.

        :raises OSError: the directory cannot be used.
        """
        if self._clients or directory.exists():
            directory.mkdir(exist_ok=True)
            journal = GoalJournal(Folder(directory), put)
            self._orphans = OrphanCanceller(self._node, dict(self._clients), journal)
        if not self._clients:
            self._sweep()  # no timer exists to call it

    def cancel_all(self) -> None:
        """Cancel every goal, because the node deactivates or shuts down."""
        if self._orphans is not None:
            self._orphans.journal.abandon()
        self._sweep()

    def unconfirmed(self) -> set[str]:
        """Return the actions whose servers have not yet reported the end of a cancelled goal."""
        return set() if self._orphans is None else set(self._orphans.journal.orphans().values())

    def _sweep(self) -> None:
        if self._orphans is not None:
            self._orphans.sweep()

    def destroy(self) -> None:
        """Destroy the clients and abort all waits on them."""
        self._closed.set()
        if self._timer is not None:
            self._node.destroy_timer(self._timer)
        for action in sorted(self.unconfirmed()):
            self._node.get_logger().warning(
                f"a goal of '{action}' may still be running; the next start cancels it again"
            )
        while self._clients:
            self._clients.pop()[1].destroy()


class _Goal:
    """
    One goal from sending to completion; runs in the activity thread unless noted.

    :param closed: set when the client is destroyed.
    """

    def __init__(
        self,
        node: ManagedNode,
        client: ActionClient,
        topic: str,
        context: ActivityContext,
        closed: threading.Event,
        orphans: OrphanCanceller,
    ) -> None:
        self._node = node
        self._client = client
        self._topic = topic
        self._context = context
        self._closed = closed
        self._orphans = orphans
        self._id = uuid.uuid4().bytes
        self._given_up = False

    def run(self, goal: Any, given: object, locations: Sequence[Location]) -> object:
        """Send the goal and return its result."""
        if given is not None:
            if not isinstance(given, Mapping):
                raise MissionError('the input must be the fields of the goal, by name', 'BadGoal')
            try:
                fill(goal, with_poses(goal, given, locations))
            except ValueError as error:
                raise MissionError(f'the goal: {error}', 'BadGoal') from None
        self._find()
        self._orphans.journal.open(self._id, self._topic)
        try:
            handle = self._send(goal)
            response = self._ended(handle) if handle and handle.accepted else None
            self._orphans.close(self._id)
        finally:
            self._given_up = True
            self._orphans.journal.abandon(self._id)
        if handle is None:
            self._context.wait(0)
        if response is None:
            raise MissionError(f"the goal was rejected by '{self._topic}'", 'Rejected')
        if response.status == GoalStatus.STATUS_SUCCEEDED:
            return plain(response.result)
        if response.status == GoalStatus.STATUS_CANCELED:
            # Raises if this activity itself was asked to stop.
            self._context.wait(0)
            raise MissionError(f"the goal of '{self._topic}' was cancelled", 'Cancelled')
        if response.status == GoalStatus.STATUS_ABORTED:
            if self._context.stopped:
                # Some servers answer a cancel request with an abort.
                self._context.wait(0)
            told = plain(response.result)
            raise MissionError(f"the goal of '{self._topic}' ended Aborted: {told}", 'Aborted')
        raise self._unknown('does not know the goal any more')

    def _find(self) -> None:
        self._context.wait(0)
        until = time.monotonic() + DISCOVERY_S
        while not self._client.server_is_ready():
            if time.monotonic() > until:
                raise MissionError(f"there is no server of the action '{self._topic}'", 'NoServer')
            self._context.wait(_POLL_S)
        # Wait for the previous goal, so that a server does not run both in parallel.
        while self._topic in self._orphans.journal.orphans().values():
            if time.monotonic() > until:
                raise MissionError(f"'{self._topic}' has not ended a cancelled goal", 'Busy')
            self._context.wait(_POLL_S)

    def _send(self, goal: Any) -> Any:
        """
        Send the goal and return its handle, or None if the activity was cancelled first.

        Once the goal is sent, always wait for the response: a cancel request could overtake the
        goal.
        """
        sent: list[Any] = []
        done = threading.Event()

        def answered(future: Any) -> None:
            if self._given_up and (handle := future.result()) and handle.accepted:
                self._orphans.accepted_late(self._id, self._topic, handle)
            done.set()

        def send() -> None:
            if self._context.cancelled or self._given_up:
                done.set()
                return
            # Runs in the executor thread: rclpy drops a response that arrives while another thread
            # is still sending. Errors are re-raised in the waiting thread.
            try:
                future = self._client.send_goal_async(goal, self._told, goal_id(self._id))
            except Exception as error:  # noqa: BLE001
                sent.append(error)
                done.set()
            else:
                sent.append(future)
                future.add_done_callback(answered)

        executor = self._node.executor
        if executor is None:
            raise MissionError('the robot shuts down', 'ShutDown')
        executor.create_task(send)
        until = time.monotonic() + ANSWER_S
        while not done.wait(_POLL_S):
            if self._closed.is_set() or time.monotonic() > until:
                raise self._unknown('has not said whether it takes the goal')
        if not sent:
            return None
        if isinstance(sent[0], Exception):
            raise MissionError(f"the goal of '{self._topic}': {sent[0]}", 'NotSent')
        return sent[0].result()

    def _ended(self, handle: Any) -> Any:
        """Wait for the result response, cancelling the goal if requested."""
        done = threading.Event()
        responses: list[Any] = []

        def respond(future: Any) -> None:
            responses.append(future.result())
            done.set()

        def ask() -> None:
            handle.get_result_async().add_done_callback(respond)

        cancelled = False
        now = time.monotonic()
        there = now
        look = now + _LOOK_S
        again = now + RENEW_S
        renewal_s = Backoff(RENEW_S, RENEW_LONGEST_S)
        ask()
        while not done.wait(_POLL_S):
            if self._closed.is_set():
                raise self._unknown('is not listened to any more')
            if self._context.cancelled and not cancelled:
                cancelled = True
                handle.cancel_goal_async()
            now = time.monotonic()
            if now < look:
                continue
            look = now + _LOOK_S
            if self._client.server_is_ready():
                there = now
            elif now - there > AWAY_S:
                raise self._unknown('is gone')
            if now >= again:
                renewal_s.double()
                again = now + renewal_s.delay
                if cancelled:
                    handle.cancel_goal_async()
                ask()
        return responses[0]

    def _told(self, message: Any) -> None:
        """Handle feedback; runs in the executor thread and must not raise."""
        details = plain(message.feedback)
        try:
            pack(details, 'the feedback')
        except ValueError:
            # The feedback is too large to store, but still counts as a heartbeat.
            details = None
        self._context.beat(details)

    def _unknown(self, why: str) -> OutcomeUnknown:
        text = f"the server of the action '{self._topic}' {why}"
        self._node.get_logger().warning(
            f"mission '{self._context.mission}', attempt {self._context.attempt}: {text}; the "
            'outcome of the goal is unknown'
        )
        return OutcomeUnknown(text)
