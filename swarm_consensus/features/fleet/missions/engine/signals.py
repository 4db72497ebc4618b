"""Delivery of a mission's signals to their waiters and handlers."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any

from swarm_consensus.features.fleet.missions.engine.commands import Engine
from swarm_consensus.features.fleet.missions.engine.course import Course
from swarm_consensus.features.fleet.missions.engine.errors import Cancelled, Halted
from swarm_consensus.features.fleet.missions.engine.loop import Future
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.protocol.events import SignalReceived

Handler = Callable[[Any], object]


class Signals:
    """
    The signals of one run.

    A signal goes to the oldest waiter for its name, or else to its handler. If there is neither, it
    is buffered.
    """

    def __init__(self, engine: Engine, course: Course) -> None:
        self._engine = engine
        self._course = course
        self._receivers: dict[str, deque[Future[object]]] = {}
        self._handlers: dict[str, Handler] = {}

    @property
    def awaited(self) -> list[str]:
        """The names for which the mission waits."""
        return [name for name, each in self._receivers.items() if not all(x.done for x in each)]

    @property
    def handled(self) -> list[str]:
        """The names that have a handler."""
        return list(self._handlers)

    def arrived(self, event: SignalReceived) -> None:
        """Deliver or buffer an incoming signal."""
        if self._course.continued is not None:
            # This run's receivers are being cancelled, so keep the signal for the next run.
            self._engine.unread.append(event)
            self._course.signalled()
            return
        receivers = self._receivers.get(event.name)
        while receivers:
            receiver = receivers.popleft()
            if not receiver.done:
                receiver.resolve(_payload(event))
                return
        handler = self._handlers.get(event.name)
        if handler is not None:
            self._handle(handler, event)
        else:
            self._engine.unread.append(event)

    def receive(self, name: str) -> Future[object]:
        """Return a future for the next signal with this name."""
        future: Future[object] = Future()
        for place, event in enumerate(self._engine.unread):
            if event.name == name:
                del self._engine.unread[place]
                future.resolve(_payload(event))
                return future
        self._receivers.setdefault(name, deque()).append(future)
        return future

    def handle(self, name: str, handler: Handler) -> None:
        """Register a signal handler and call it for any buffered signals."""
        self._handlers[name] = handler
        waiting = [event for event in self._engine.unread if event.name == name]
        self._engine.unread = [event for event in self._engine.unread if event.name != name]
        for event in waiting:
            self._handle(handler, event)

    def _handle(self, handler: Handler, event: SignalReceived) -> None:
        async def handled() -> None:
            given = handler(_payload(event))
            if isinstance(given, Coroutine):
                await given

        engine = self._engine
        # The handler is a top-level task and does not inherit the caller's shield.
        current = engine.loop.current
        engine.loop.current = None
        task = engine.loop.spawn(handled())
        engine.loop.current = current
        task.cancelled = engine.cancel_requested

        def done() -> None:
            error = task.error
            if error is not None and not isinstance(error, Cancelled | Halted):
                self._course.fail(error)

        task.when_done(done)


def _payload(event: SignalReceived) -> object:
    return unpack(event.payload, f"signal '{event.name}'")
