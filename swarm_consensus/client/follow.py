"""
Following tasks and missions: how each stands, and then each change, told once.

Changes come by a topic, which a robot fills as it applies the log. What was told while nobody
listened, as the robot was restarted or another one had to take its place, is found by reading how
things stand.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
import threading
from typing import Any, Generic, TypeVar

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.client.connection import RobotConnection
from swarm_consensus.client.errors import RobotNotFoundError
from swarm_consensus.client.loops import Deadline, Job, Loop
from swarm_consensus.client.watches import Stream, Watch
from swarm_consensus.msg import SwarmStatus

T = TypeVar('T')

DEPTH = 1000
# A robot that has just started may still have to catch up with the log: it is read once more.
SETTLE_S = 3.0
# What DDS dropped for a slow subscriber is found by then.
READ_AGAIN_S = 60.0
RETRY_S = 1.0
LOOK_PERIOD_S = 0.5


# Reads the states whose names are above one; returns them and whether there are more, or None.
Read = Callable[[str], Awaitable[tuple[Sequence[T], bool] | None]]


class Follower(Generic[T]):
    """
    Passes on what is news.

    :param push: takes it.
    :param name: names what a state is of.
    :param ended: whether nothing comes after a state.
    :param follows: whether a state comes after another one of the same thing.
    :param past: begin also with what had ended before.
    """

    def __init__(
        self,
        push: Callable[[T], object],
        *,
        name: Callable[[T], str],
        ended: Callable[[T], bool],
        follows: Callable[[T, T], bool],
        past: bool,
    ) -> None:
        self._push = push
        self._name = name
        self._ended = ended
        self._follows = follows
        self._past = past
        self._known: dict[str, T] = {}
        # Changes and what was read come in different threads of an executor that has several.
        self._lock = threading.Lock()
        self._reads_left = 0
        self._due = Deadline(0.0)
        self._incarnation = 0

    def read_again(self) -> None:
        """Read how things stand, now and once more a little later."""
        self._reads_left = 2
        self._due.put_off(0.0)

    def see_status(self, status: Any) -> None:
        """Notice that the robot was restarted."""
        before, self._incarnation = self._incarnation, status.incarnation
        if before not in (0, status.incarnation):
            self.read_again()

    def take(self, state: T, quiet: bool = False) -> None:
        """
        Take in how something stands.

        :param quiet: it is no news.
        """
        name = self._name(state)
        with self._lock:
            known = self._known.get(name)
            if known is not None and not self._follows(state, known):
                return
            self._known[name] = state
            if not quiet:
                self._push(state)

    async def run(self, loop: Loop, read: Read[T]) -> None:
        """Read how things stand whenever something may have been missed."""
        first = True
        self.read_again()
        while True:
            while self._due.left:
                await loop.sleep(min(self._due.left, LOOK_PERIOD_S))
            self._due.put_off(READ_AGAIN_S)
            try:
                names = await self._read_all(read, first)
            except RobotNotFoundError:
                names = None
            if names is None:
                self._due.put_off(RETRY_S)
                continue
            first = False
            self._forget(names)
            self._reads_left -= 1
            if self._reads_left > 0:
                self._due.put_off(SETTLE_S)

    async def _read_all(self, read: Read[T], first: bool) -> set[str] | None:
        names: set[str] = set()
        last, more = '', True
        while more:
            page = await read(last)
            if page is None:
                return None
            states, more = page
            for state in states:
                last = self._name(state)
                names.add(last)
                self.take(state, quiet=first and self._ended(state) and not self._past)
            more = more and bool(states)
        return names

    def _forget(self, names: set[str]) -> None:
        """Forget what the swarm has forgotten."""
        with self._lock:
            for name in [n for n, state in self._known.items() if self._ended(state)]:
                if name not in names:
                    del self._known[name]


def followed(
    connection: RobotConnection,
    kind: Any,
    topic: str,
    convert: Callable[[Any], T],
    read: Read[T],
    wanted: Callable[[T], bool],
    **rules: Any,
) -> Stream[T]:
    """
    Return an iterator over how things stand, and each change.

    :param kind: type of the topic that tells the changes.
    :param convert: makes a state of its message.
    :param read: reads how things stand.
    :param wanted: whether to pass a state on.
    :param rules: of the `Follower`.
    """
    reading: Job[None]

    def begin(push: Callable[[T], None], group: CallbackGroup) -> Watch:
        nonlocal reading
        follower: Follower[T] = Follower(push, **rules)
        known = connection.known(convert, f'a message on {topic}')

        def receive(message: Any) -> None:
            state = known(message)
            if state is not None and wanted(state):
                follower.take(state)

        ends = [
            connection.topics.subscribe(
                kind, topic, receive, group, depth=DEPTH, latched=False, moved=follower.read_again
            ),
            connection.topics.subscribe(
                SwarmStatus, 'swarm_status', follower.see_status, group, depth=1
            ),
        ]
        reading = connection.loop.spawn(follower.run(connection.loop, read))

        def stop() -> None:
            reading.cancel()
            for end in ends:
                end()

        return connection.watch(stop)

    def ended(job: Job[None]) -> None:
        error = job.exception()
        if isinstance(error, Exception) and not stream.closed:
            stream.fail(error)

    connection.check_open()
    stream = connection.stream(begin)
    reading.add_done_callback(ended)
    return stream
