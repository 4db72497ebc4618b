"""
Follows tasks and missions: delivers the current states, then each change once.

Changes arrive on a topic that the robot publishes as it applies the log. Changes missed during a
restart or failover are recovered by rereading the current states.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
import threading
from typing import Any, Generic, TypeVar

from rclpy.callback_groups import CallbackGroup

from swarm_consensus.core.client.connection import RobotConnection
from swarm_consensus.core.client.loops import Deadline, Job, Loop
from swarm_consensus.core.client.watches import Watch, WatchIterator
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.msg import SwarmStatus

T = TypeVar('T')

DEPTH = 1000
# Delay before a second read, since a newly started robot may still be catching up.
SETTLE_S = 3.0
# Periodic rereading recovers messages that DDS dropped for a slow subscriber.
READ_AGAIN_S = 60.0
RETRY_S = 1.0
CHECK_PERIOD_S = 0.5


# Reads the states after a given name; returns them and whether more follow, or None.
Read = Callable[[str], Awaitable[tuple[Sequence[T], bool] | None]]


class StateFollower(Generic[T]):
    """
    Forwards new states and drops duplicate or stale ones.

    :param push: callback for each new state.
    :param name: returns the name of the task or mission that a state belongs to.
    :param ended: returns whether a state is final.
    :param follows: returns whether a state is newer than another with the same name.
    :param past: also deliver states that were already final at the start.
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
        # With a multi-threaded executor, changes and read results arrive in different threads.
        self._lock = threading.Lock()
        self._reads_left = 0
        self._due = Deadline(0.0)
        self._incarnation = 0

    def schedule_reread(self) -> None:
        """Schedule a read of all states now, and another shortly afterwards."""
        self._reads_left = 2
        self._due.reset(0.0)

    def on_status(self, status: Any) -> None:
        """Reread all states if the status shows that the robot has restarted."""
        before = self._incarnation
        self._incarnation = status.incarnation
        if before not in (0, status.incarnation):
            self.schedule_reread()

    def on_state(self, state: T, quiet: bool = False) -> None:
        """
        Process a state and forward it if it is new.

        :param quiet: record the state without forwarding it.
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
        """Reread all states whenever a change may have been missed."""
        first = True
        self.schedule_reread()
        while True:
            while self._due.remaining_s:
                await loop.sleep(min(self._due.remaining_s, CHECK_PERIOD_S))
            self._due.reset(READ_AGAIN_S)
            try:
                names = await self._read_all(read, first)
            except RobotNotFoundError:
                names = None
            if names is None:
                self._due.reset(RETRY_S)
                continue
            first = False
            self._drop_unlisted(names)
            self._reads_left -= 1
            if self._reads_left > 0:
                self._due.reset(SETTLE_S)

    async def _read_all(self, read: Read[T], first: bool) -> set[str] | None:
        names: set[str] = set()
        last = ''
        more = True
        while more:
            page = await read(last)
            if page is None:
                return None
            states, more = page
            for state in states:
                last = self._name(state)
                names.add(last)
                self.on_state(state, quiet=first and self._ended(state) and not self._past)
            more = more and bool(states)
        return names

    def _drop_unlisted(self, names: set[str]) -> None:
        """Drop final states that the swarm no longer lists."""
        with self._lock:
            for name in [n for n, state in self._known.items() if self._ended(state)]:
                if name not in names:
                    del self._known[name]


def follow_states(
    connection: RobotConnection,
    kind: Any,
    topic: str,
    convert: Callable[[Any], T],
    read: Read[T],
    wanted: Callable[[T], bool],
    **rules: Any,
) -> WatchIterator[T]:
    """
    Return an iterator over the current states and each later change.

    :param kind: message type of the topic that publishes the changes.
    :param convert: converts a message to a state.
    :param read: reads the current states.
    :param wanted: returns whether to forward a state.
    :param rules: keyword arguments for `StateFollower`.
    """
    reading: Job[None]

    def begin(push: Callable[[T], None], group: CallbackGroup) -> Watch:
        nonlocal reading
        follower: StateFollower[T] = StateFollower(push, **rules)
        known = connection.topics.skip_unknown(convert, f'a message on {topic}')

        def receive(message: Any) -> None:
            state = known(message)
            if state is not None and wanted(state):
                follower.on_state(state)

        ends = [
            connection.topics.subscribe(
                kind,
                topic,
                receive,
                group,
                depth=DEPTH,
                latched=False,
                moved=follower.schedule_reread,
            ),
            connection.topics.subscribe(
                SwarmStatus, 'swarm_status', follower.on_status, group, depth=1
            ),
        ]
        reading = connection.loop.spawn(follower.run(connection.loop, read))

        def stop() -> None:
            reading.cancel()
            for end in ends:
                end()

        return connection.add_watch(stop)

    def ended(job: Job[None]) -> None:
        error = job.exception()
        if isinstance(error, Exception) and not stream.closed:
            stream.fail(error)

    connection.check_open()
    stream = connection.open_stream(begin)
    reading.add_done_callback(ended)
    return stream
