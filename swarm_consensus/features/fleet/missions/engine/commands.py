"""
Requests of running mission code: numbered commands, conditions and query handlers.

`Mission`, its handles and its signals call the engine; `Interpreter` adds the history.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Coroutine
from random import Random
from typing import Any

from swarm_consensus.features.fleet.missions.engine.errors import (
    Cancelled,
    Halted,
    NonDeterminismError,
)
from swarm_consensus.features.fleet.missions.engine.loop import Future, MissionLoop
from swarm_consensus.features.fleet.missions.engine.payload import pack
from swarm_consensus.features.fleet.missions.engine.places import SourceLine, caller, place_text
from swarm_consensus.features.fleet.missions.engine.texts import short
from swarm_consensus.features.fleet.missions.protocol.bounds import MESSAGE_CHARACTERS_MAX
from swarm_consensus.features.fleet.missions.protocol.events import (
    MissionCommandEvent,
    SignalReceived,
    VersionMarked,
)

# Limit for code that catches Cancelled and keeps requesting steps, which would loop forever.
REFUSED_MAX = 1_000


class Engine:
    """
    State of one mission run, as driven by its code.

    :param function: the mission function.
    :param mission_id: ID of the mission.
    :ivar now_ms: committed time of the last fact delivered to the code.
    :ivar problem: why the run was halted; None if it was not.
    :ivar position: number of events processed.
    :ivar loop: event loop that runs the code.
    :ivar waiting: futures that wait for a fact, by command number.
    :ivar unread: unread signals, in order.
    :ivar place: source location for commands issued on behalf of user code; None uses the caller's.
    """

    def __init__(
        self, function: Callable[[Any, Any], Coroutine[Any, Any, object]], mission_id: str
    ) -> None:
        self.function = function
        self.mission_id = mission_id
        self.loop = MissionLoop()
        self.now_ms = 0
        self.run_number = 0
        self.position = 0
        self.problem: NonDeterminismError | None = None
        self.random = Random()
        self.cancel_reason = ''
        self.cancel_requested = False
        self.continue_advised = False
        self.waiting: dict[int, Future[Any]] = {}
        self.unread: list[SignalReceived] = []
        self.place: SourceLine | None = None
        self._pending: deque[tuple[MissionCommandEvent, SourceLine]] = deque()
        self._emitted = 0
        self._commands_known = 0
        self._markers: dict[str, int] = {}
        self._versions: dict[str, int] = {}
        self._queries: dict[str, Callable[[Any], object]] = {}
        self._conditions: list[tuple[Callable[[], object], Future[None]]] = []
        self._querying = False
        # Number of steps refused since the last fact.
        self._refused = 0
        self._halted = False

    @property
    def pending(self) -> tuple[MissionCommandEvent, ...]:
        """Return the commands that are not in the history yet, or () once halted."""
        if self.problem is not None:
            return ()
        return tuple([command for command, _ in self._pending])

    def may_ask(self) -> None:
        """
        Check that the code may make a request now.

        :raises Halted: the run has been halted.
        :raises Cancelled: the task was cancelled and is not shielded.
        :raises RuntimeError: the code is answering a query.
        """
        if self._halted:
            raise Halted
        if self._querying:
            raise RuntimeError('a query must not change anything: no step, timer or signal in it')
        current = self.loop.current
        if current is not None and current.must_end:
            self._refused += 1
            if self._refused > REFUSED_MAX:
                self.fatal(
                    f'the code was refused {REFUSED_MAX} steps after it was asked to end, and goes '
                    'on asking; let Cancelled through, or put clean-up into a shield'
                )
            raise Cancelled(self.cancel_reason or 'cancelled')

    def number(self) -> int:
        """Return the number of the next command."""
        return self._emitted + 1

    def emit(self, command: MissionCommandEvent) -> None:
        """Queue a command; a numbered one must use the value from `number`."""
        if type(command) is not VersionMarked:
            self._emitted += 1
        self._pending.append((command, self.place or caller()))

    def replace_last(self, command: MissionCommandEvent) -> None:
        """Replace the last command, which is not in the history yet."""
        self._pending[-1] = (command, self._pending[-1][1])

    def wait_for(self, number: int, future: Future[Any]) -> None:
        """Register a future to complete when a command finishes."""
        self.waiting[number] = future

    def forget(self, number: int) -> None:
        """Stop waiting for a command to finish."""
        self.waiting.pop(number, None)

    def side_effect(self, function: Callable[[], object]) -> bytes:
        """Run a side effect and return its encoded result, unless the history already has it."""
        if self.number() <= self._commands_known:
            return b''
        try:
            return pack({'value': function()}, 'the side effect')
        # Exceptions are recorded too, so that they are raised again on replay.
        except Exception as error:  # noqa: BLE001
            message = short(str(error), MESSAGE_CHARACTERS_MAX)
            return pack({'error': [type(error).__name__, message]}, 'the error of a side effect')

    def version(self, change: str, minimum: int, maximum: int) -> int:
        """Return the version of a change in this run; see Mission.version."""
        version = self._versions.get(change)
        if version is None:
            version = self._markers.get(change)
            if version is None:
                if self._emitted < self._commands_known:
                    # Code from before this change already passed this point.
                    version = 0
                else:
                    version = maximum
                    self.emit(VersionMarked(change, version))
            self._versions[change] = version
        if not minimum <= version <= maximum:
            self.fatal(
                f"'{change}' stands at version {version} in this run, the code knows {minimum} to "
                f'{maximum}'
            )
        return version

    def fatal(self, message: str) -> None:
        """
        Halt the run from within the mission code.

        :raises Halted: always.
        """
        self.problem = NonDeterminismError(place_text(caller()), self.position, message)
        self._halted = True
        raise Halted

    def handle_query(self, name: str, asked: Callable[[Any], object]) -> None:
        """Register the handler of a query."""
        self._queries[name] = asked

    def condition(self, condition: Callable[[], object]) -> Future[None]:
        """Return a future that resolves once a condition is met."""
        future: Future[None] = Future()
        self._conditions.append((condition, future))
        return future
