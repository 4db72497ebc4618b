"""
Lifecycle of a mission from start to finish.

However the code ends, its outstanding work is cancelled and awaited. Unless it completed, the
compensations then run in reverse order. Only then is the end recorded in the history.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any

from swarm_consensus.features.fleet.missions.engine.commands import Engine
from swarm_consensus.features.fleet.missions.engine.errors import (
    Cancelled,
    Continued,
    Halted,
    MissionError,
)
from swarm_consensus.features.fleet.missions.engine.handles import ActivityHandle, ChildHandle
from swarm_consensus.features.fleet.missions.engine.loop import Future, MissionTask
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.engine.places import (
    SourceLine,
    begin_of,
    place_text,
    raised_at,
)
from swarm_consensus.features.fleet.missions.engine.texts import short
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    MESSAGE_CHARACTERS_MAX,
    NAME_CHARACTERS_MAX,
    SIGNALS_KEPT_MAX,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    MissionCancelled,
    MissionCommandEvent,
    MissionCompleted,
    MissionContinued,
    MissionFailed,
)


class Course:
    """
    Lifecycle of one run.

    :ivar ending: whether the code has returned or raised, so that only clean-up remains.
    :ivar continued: set if the mission continues as a new run, which receives all later signals.
    :ivar closed: whether the closing command has been emitted.
    """

    def __init__(self, engine: Engine) -> None:
        self.ending = False
        self.continued: Continued | None = None
        self.closed = False
        self.root: MissionTask[None] | None = None
        self._engine = engine
        self._compensations: list[tuple[Callable[[], object], SourceLine]] = []
        self._unseen: list[MissionTask[Any]] = []
        self._failure: BaseException | None = None

    def begin(self, mission: object, data: bytes) -> None:
        """Start the mission's code with `mission` and the input."""
        self.root = self._engine.loop.spawn(self._main(mission, data))

    def spawn(self, coroutine: Coroutine[Any, Any, Any]) -> MissionTask[Any]:
        """Start a task; if its error is never retrieved, the mission fails with it."""
        task = self._engine.loop.spawn(coroutine)

        def done() -> None:
            if task.failed:
                self._unseen.append(task)

        task.when_done(done)
        return task

    def compensate(self, action: Callable[[], object], place: SourceLine) -> None:
        """Register an action to run if the mission does not complete."""
        self._compensations.append((action, place))

    def fail(self, error: BaseException) -> None:
        """Fail the mission with an error that no code awaits."""
        if self._failure is None and self.root is not None and not self.root.done:
            self._failure = error
            self.root.cancel()

    async def _main(self, mission: object, data: bytes) -> None:
        engine = self._engine
        error: BaseException | None = None
        result = b'null'
        try:
            argument = unpack(data, 'the input')
            result = pack(await engine.function(mission, argument), 'the result')
        # An exception from the code becomes the mission's recorded outcome.
        except BaseException as raised:  # noqa: BLE001
            if isinstance(raised, Halted | GeneratorExit):
                raise
            error = raised
        root = self.root
        assert root is not None
        root.shield += 1
        self.ending = True
        if isinstance(error, Continued):
            self.continued = error
        await self._end_the_rest(root)
        for task in self._unseen:
            if self._failure is None and not task.retrieved:
                self._failure = task.error
        if self._failure is not None and (error is None or isinstance(error, Cancelled)):
            error = self._failure
        number = engine.number
        if error is None:
            self._close(MissionCompleted(number(), result), None)
        elif isinstance(error, Continued):
            self._close(self._new_run(number(), error), None)
        else:
            failed = await self._undo()
            place = raised_at(error, engine.function)
            self._close(self._end_of(error, place, failed), place)

    def signalled(self) -> None:
        """Carry a signal over to the new run; the closing command may already be pending."""
        pending = self._engine.pending
        end = pending[-1] if pending else None
        # There may now be too many signals, which makes the mission fail.
        if self.continued is not None and isinstance(end, MissionContinued | MissionFailed):
            self._engine.replace_last(self._new_run(end.number, self.continued))

    def _new_run(self, number: int, error: Continued) -> MissionContinued | MissionFailed:
        """Return the closing command that continues as a new run with the unread signals."""
        kept = tuple(self._engine.unread)
        if len(kept) > SIGNALS_KEPT_MAX:
            message = f'{len(kept)} signals are unread, {SIGNALS_KEPT_MAX} can be handed on'
            return MissionFailed(number, 'TooManySignals', message)
        return MissionContinued(number, error.input, kept)

    async def _end_the_rest(self, root: MissionTask[None]) -> None:
        """Cancel all running tasks and steps, and wait until they have ended."""
        engine = self._engine
        while True:
            tasks = [task for task in engine.loop.tasks.values() if task is not root]
            steps = [
                handle
                for handle in engine.waiting.values()
                if isinstance(handle, ActivityHandle | ChildHandle)
            ]
            if not tasks and not steps:
                return
            self._engine.place = begin_of(engine.function)
            for each in [*tasks, *steps]:
                each.cancel()
            self._engine.place = None
            for each in [*tasks, *steps]:
                ended: Future[None] = Future()
                each.when_done(lambda ended=ended: ended.resolve(None))  # type: ignore[misc]
                await ended

    async def _undo(self) -> list[str]:
        """Run the compensations in reverse order and return their errors."""
        failed = []
        while self._compensations:
            action, self._engine.place = self._compensations.pop()
            place = place_text(self._engine.place)
            try:
                given = action()
                self._engine.place = None
                if isinstance(given, Future | Coroutine):
                    await given
            except (Halted, GeneratorExit):
                raise
            # Continue with the other compensations; the closing event reports this error.
            except BaseException as error:  # noqa: BLE001
                failed.append(f'{place}: {type(error).__name__}: {error}')
            finally:
                self._engine.place = None
        return failed

    def _end_of(
        self, error: BaseException, place: SourceLine | None, failed: list[str]
    ) -> MissionCommandEvent:
        engine = self._engine
        undone = f'; not compensated: {"; ".join(failed)}' if failed else ''
        if isinstance(error, Cancelled):
            message = short(f'{engine.cancel_reason or error}{undone}', MESSAGE_CHARACTERS_MAX)
            return MissionCancelled(engine.number(), message)
        kind = error.kind if isinstance(error, MissionError) else type(error).__name__
        where = f' ({place_text(place)})' if place is not None else ''
        message = short(f'{error}{where}{undone}', MESSAGE_CHARACTERS_MAX)
        return MissionFailed(engine.number(), short(kind, NAME_CHARACTERS_MAX), message)

    def _close(self, command: MissionCommandEvent, place: SourceLine | None) -> None:
        self._engine.place = place or begin_of(self._engine.function)
        self._engine.emit(command)
        self._engine.place = None
        self.closed = True
