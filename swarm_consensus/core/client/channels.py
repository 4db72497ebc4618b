"""
A client's local channels, one for each robot that offers one on this host.

When a channel opens or breaks, the open calls of that robot are sent again on the other path, in
order and before any new call. So a new call cannot overtake them.

The program's event loop reads the sockets; for a client in an rclpy node, a loop in a thread does.
The client's timer also reads them, so a blocked loop delays a response by one tick at most.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial
import itertools
import math
import threading
import time
from typing import Protocol

from rclpy.callback_groups import CallbackGroup
from rclpy.node import Node
from rclpy.subscription import Subscription
from std_msgs.msg import String

from swarm_consensus.core.client.channel.wire import OFFER_TOPIC, ChannelOffer
from swarm_consensus.core.client.channel_socket import ChannelSocket
from swarm_consensus.core.client.robot_topics import RobotTopics
from swarm_consensus.core.radio.wire.chunks import UnitKind
from swarm_consensus.core.radio.wire.errors import MalformedError

RECONNECT_S = 1.0
# Reads of one socket in one tick; the robot holds the rest.
_READS_PER_TICK = 256

Step = Callable[[], object]


class RoutedCall(Protocol):
    """A call that can take either path."""

    in_loop: bool

    def resend(self, robot: RobotChannel) -> Step | None:
        """Send it again, under the lock; return a step to run after the lock is released."""

    def on_channel_response(self, robot: RobotChannel, item: bytes) -> None:
        """Handle the response; the lock is not held."""

    def on_channel_failure(self, robot: RobotChannel, end: bytes) -> None:
        """Handle the end of a call without a response; the lock is not held."""


class RobotChannel:
    """
    The channel to one robot.

    :ivar index: index of the robot in the client's list.
    :ivar calls: the open calls that were sent to the robot on either path, oldest first.
    :ivar services: the services of the offer while the channel is open, or else none.
    """

    def __init__(self, index: int) -> None:
        self.index = index
        self.calls: dict[int, RoutedCall] = {}
        self.services: dict[str, str] = {}
        self.offer: ChannelOffer | None = None
        self.socket: ChannelSocket | None = None
        self.reconnect_s = math.inf


class Channels:
    """
    The channels of one client.

    :param count: number of robots.
    :param group: the client's own callback group.
    :ivar lock: guards the channels and the routes of calls. No callback of a user runs under it.
    :ivar loop_thread: identifier of the thread of the program's event loop; 0 if it has none.
    """

    def __init__(self, node: Node, count: int, topics: RobotTopics, group: CallbackGroup) -> None:
        self.robots = [RobotChannel(index) for index in range(count)]
        self.lock = threading.RLock()
        self.numbers = itertools.count(1)
        self.loop_thread = 0
        self._node = node
        self._subscribe = partial(topics.subscribe_at, group=group, depth=1, past=True)
        self._subscriptions: list[Subscription] = []
        self._loop: asyncio.AbstractEventLoop | None = None
        self._own_thread: threading.Thread | None = None
        self._for_executor: deque[Step] = deque()
        self._closed = False

    def use_loop(self, loop: asyncio.AbstractEventLoop, thread: int) -> None:
        """Let the program's event loop, which runs in this thread, watch the sockets."""
        self._loop = loop
        self.loop_thread = thread

    def subscribe_to_offers(self) -> None:
        """Subscribe to the offers; idempotent."""
        with self.lock:
            if not self._subscriptions:
                self._subscriptions = [
                    self._subscribe(
                        robot.index, String, OFFER_TOPIC, partial(self._on_offer, robot)
                    )
                    for robot in self.robots
                ]

    def tick(self) -> None:
        """Reconnect, read the sockets in case the loop is blocked, and run the queued steps."""
        for robot in self.robots:
            if time.monotonic() >= robot.reconnect_s:
                self._connect(robot)
            for _ in range(_READS_PER_TICK):
                if not self._flush_and_receive(robot, in_loop=False):
                    break
        self._run_steps()

    def close(self) -> None:
        """Close the sockets, and destroy the subscriptions."""
        with self.lock:
            self._closed = True
            for robot in self.robots:
                self._disconnect(robot)
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())
        if self._own_thread is not None and self._loop is not None:
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._own_thread.join()
            self._loop.close()

    def _on_offer(self, robot: RobotChannel, message: String) -> None:
        try:
            robot.offer = ChannelOffer.from_text(message.data)
        except MalformedError as error:
            self._node.get_logger().warning(f'ignoring an offer of a local channel: {error}')
        else:
            self._connect(robot)

    def _connect(self, robot: RobotChannel) -> None:
        with self.lock:
            robot.reconnect_s = math.inf
            if self._closed or robot.socket is not None or robot.offer is None:
                return
            ready = partial(self._flush_and_receive, robot, in_loop=True)
            try:
                robot.socket = ChannelSocket(robot.offer, self._watching_loop, ready)
            except ConnectionRefusedError:
                # The robot is on another host, or this activation has ended.
                robot.offer = None
            except OSError:
                robot.reconnect_s = time.monotonic() + RECONNECT_S

    def _watching_loop(self) -> asyncio.AbstractEventLoop:
        if self._loop is None:
            self._loop = asyncio.new_event_loop()
            self._own_thread = threading.Thread(
                target=self._loop.run_forever, name='swarm_channel', daemon=True
            )
            self._own_thread.start()
        return self._loop

    def _disconnect(self, robot: RobotChannel) -> None:
        if robot.socket is not None:
            robot.socket.close()
        robot.socket = None
        robot.services = {}

    def _flush_and_receive(self, robot: RobotChannel, in_loop: bool) -> bool:
        """Write and read once; return whether anything arrived."""
        steps: Sequence[Step] = ()
        responses = None
        with self.lock:
            connection = robot.socket
            if connection is None:
                return False
            was_open = connection.reader.trusted
            try:
                connection.flush()
                responses = connection.receive()
            except (OSError, MalformedError):
                self._disconnect(robot)
                # A new offer may have come before the end of the old connection.
                is_stale = robot.offer is connection.offer
                robot.reconnect_s = time.monotonic() + (RECONNECT_S if is_stale else 0.0)
                if was_open:
                    steps = _resend_all(robot)
            else:
                if connection.reader.trusted and not was_open:
                    robot.services = connection.offer.services
                    steps = _resend_all(robot)
        self._for_executor += steps
        for number, kind, unit in responses or ():
            call = robot.calls.get(number)
            if call is None:
                continue
            handle = call.on_channel_response if kind is UnitKind.ITEM else call.on_channel_failure
            if in_loop and call.in_loop:
                handle(robot, unit)
            else:
                self._for_executor.append(partial(handle, robot, unit))
        if in_loop and self._for_executor and (executor := self._node.executor) is not None:
            executor.create_task(self._run_steps)
        return responses is not None

    def _run_steps(self) -> None:
        while True:
            try:
                step = self._for_executor.popleft()
            except IndexError:
                return
            step()


def _resend_all(robot: RobotChannel) -> list[Step]:
    return [step for call in tuple(robot.calls.values()) if (step := call.resend(robot))]
