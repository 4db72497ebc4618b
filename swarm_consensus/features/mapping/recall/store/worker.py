"""
Worker thread for a robot's memories, since embedding is too slow for a runtime step.

Pending memories are written in one batch, so many events need only one disk sync.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from pathlib import Path
import time
from typing import TYPE_CHECKING, TypeVar

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.budget import RobotDisk
from swarm_consensus.core.storage.folder import unused_path
from swarm_consensus.core.storage.turns import Turns, drain_queue, start_thread
from swarm_consensus.features.mapping.recall.protocol.messages import Memory
from swarm_consensus.features.mapping.recall.settings import BYTES_MAX, KindRules
from swarm_consensus.features.mapping.recall.store import journal
from swarm_consensus.features.mapping.recall.store.database import FORGET_MAX, MemoryStore
from swarm_consensus.features.mapping.recall.store.errors import (
    LanguageModelError,
    MemoryStoreDamaged,
    MemoryStoreError,
)
from swarm_consensus.features.mapping.recall.store.sketcher import SketchChange, Sketcher

if TYPE_CHECKING:
    from swarm_consensus.features.mapping.recall.store.embedding import Embedder

ResultT = TypeVar('ResultT')

FILE = 'memories.db'
# Fire-and-forget memories are written with the next batch, or after this delay at most.
PATIENCE_S = 1.0
# Interval between checks for expired memories.
FORGET_S = 60.0
# Interval between checks of withdrawn sketches.
SKETCH_S = 5.0
# Pause between the steps of a sketch, which leaves the CPU to the other threads.
SKETCH_STEP_S = 0.01
# Queue limit for fire-and-forget memories; further ones are dropped.
WAITING_MAX = 10_000
NOTES_EVICTED = (
    'the notes are full, and the oldest {} of the largest kind were deleted; raise '
    'memory_count_max and memory_bytes_max to keep more'
)


@value
class MemorySettings:
    """
    Settings of a robot's memory store.

    :param model: directory or hub name of the language model; '' disables it.
    :param rules: sharing and retention rules by kind.
    :param count_max: maximum number of notes, and of automatic memories.
    :param peers: the other robots.
    :param bytes_max: maximum size of the file.
    """

    model: str
    rules: Mapping[str, KindRules]
    count_max: int
    peers: tuple[str, ...] = ()
    bytes_max: int = BYTES_MAX


@value
class StoredNote:
    """
    A note that is on disk.

    :param warning: says that older notes were deleted to make room; '' if none was.
    """

    number: int
    warning: str = ''


_Done = Callable[[StoredNote | str], object]


class MemoryWorker:
    """
    Thread-safe reader and writer for the memories of one robot.

    The `done` callbacks run in the worker thread.

    :param folder: storage directory of the robot.
    :param warn: callback for warnings.
    :param publish: callback for each sketch change; it runs before a new memory's `done`.
    :param failed: callback for an error that stops the thread.
    :param disk: gives the memories their budget.
    """

    def __init__(
        self,
        folder: Path,
        settings: MemorySettings,
        warn: Callable[[str], object],
        publish: Callable[[SketchChange], object],
        failed: Callable[[Exception], object],
        disk: RobotDisk | None = None,
    ) -> None:
        self._disk = disk
        self._path = folder / FILE
        self._settings = settings
        self._warn = warn
        self._warned = ''
        self._store: MemoryStore | None = None
        self._publish = publish
        self._sketcher: Sketcher | None = None
        self._turns = Turns(time.monotonic())
        self._added: deque[tuple[Memory, _Done | None]] = deque()
        self._jobs: deque[Callable[[MemoryStore | None], None]] = deque()
        self._thread = start_thread('memories', self._run, failed)

    # -- thread-safe methods -----------------------------------------------------------------------

    def add(self, memory: Memory, done: _Done | None = None) -> None:
        """
        Store a memory.

        :param done: makes the memory a note, and receives the result or an error message. The
            failure of an automatic memory only causes a warning.
        """
        if done is None and len(self._added) >= WAITING_MAX:
            self._complain('events are not remembered: there are more than the disk can take')
            return
        self._turns.put(self._added, (memory, done), 0.0 if done else PATIENCE_S)

    def read(
        self, look: Callable[[MemoryStore], ResultT], done: Callable[[ResultT | None], object]
    ) -> None:
        """
        Run a lookup after all earlier additions are written, or between two steps of a deletion.

        :param done: receives the result of `look`, or None if the store cannot be read.
        """

        def job(store: MemoryStore | None) -> None:
            result = None
            try:
                if store is not None:
                    result = look(store)
            except MemoryStoreError as error:
                self._complain(str(error))
            done(result)

        self._turns.put(self._jobs, job)

    def close(self) -> None:
        """Write all pending memories and stop the thread."""
        self._turns.close()
        self._thread.join()

    def _complain(self, reason: str) -> None:
        """Log a warning unless it repeats the last one."""
        if self._warned != reason:
            self._warned = reason
            self._warn(f'memories: {reason}')

    # -- worker thread -----------------------------------------------------------------------------

    def _run(self) -> None:
        # Peers may still have a sketch from the previous boot.
        self._publish((self._settings.peers, None))
        self._open()
        forget_s = time.monotonic()
        closing = False
        while not closing:
            with self._turns.wait_for_turn(time.monotonic() + SKETCH_S) as closing:
                added, job_count = drain_queue(self._added), len(self._jobs)
            # Write before reading, so that a caller sees its own writes.
            if added:
                self._write(added)
            self._answer(job_count)
            if time.monotonic() >= forget_s:
                if self._delete(lambda store: store.forget(time.time_ns())) >= FORGET_MAX:
                    # Continue in the next turn, after the queries that have waited.
                    self._turns.wake_by(forget_s)
                else:
                    forget_s = time.monotonic() + FORGET_S
            if not closing:
                self._sketch()
        if self._store is not None:
            try:
                self._store.close()
            except MemoryStoreError as error:
                self._complain(str(error))

    def _answer(self, job_count: int) -> None:
        for _ in range(min(job_count, len(self._jobs))):
            self._jobs.popleft()(self._store)

    def _open(self) -> None:
        embedder = self._load_model()
        settings = self._settings

        def opened() -> MemoryStore:
            return MemoryStore(
                *(self._path, settings.rules, embedder, settings.model, settings.count_max),
                *(settings.peers, settings.bytes_max, self._disk),
            )

        try:
            try:
                self._store = opened()
            except MemoryStoreDamaged as error:
                aside = _set_aside(self._path)
                self._warn(f'starting with no memories: {error}; the file was moved to {aside}')
                self._store = opened()
            if self._store.damage:
                self._warn(f'memories from before the crash may be lost: {self._store.damage}')
        except (MemoryStoreError, OSError) as error:
            self._complain(f'nothing is remembered: {error}')

    def _load_model(self) -> Embedder | None:
        if not self._settings.model:
            return None
        # Imported late, so that a robot without a language model does not need its dependencies.
        from swarm_consensus.features.mapping.recall.store.embedding import Embedder, model_folder

        try:
            return Embedder(model_folder(self._settings.model))
        except LanguageModelError as error:
            self._warn(f'memories are searched by keyword only: {error}')
            return None

    def _write(self, added: list[tuple[Memory, _Done | None]]) -> None:
        results: list[StoredNote | str]
        try:
            if self._store is None:
                raise MemoryStoreError(self._warned or 'the memories are closed')
            requested = [place for place, (_, done) in enumerate(added) if done is not None]
            numbers = self._store.add([memory for memory, _ in added], True, requested)
            self._warned = ''
            warning = self._trim(self._store)
            results = [StoredNote(number, warning) for number in numbers]
        except MemoryStoreError as error:
            results = [str(error)] * len(added)
        self._sketch()
        for (_, done), result in zip(added, results, strict=True):
            if done is not None:
                done(result)
            elif isinstance(result, str):
                self._complain(result)

    def _trim(self, store: MemoryStore) -> str:
        """Restore the limits before more is written; return a warning if that cost notes."""
        before = store.notes_evicted
        while self._delete(MemoryStore.trim):
            # Queries that arrive meanwhile do not wait for the end of a long deletion.
            self._answer(len(self._jobs))
        if store.notes_evicted == before:
            return ''
        return NOTES_EVICTED.format(store.notes_evicted - before)

    def _sketch(self) -> None:
        if self._store is None:
            return
        self._sketcher = self._sketcher or Sketcher(self._store)
        try:
            changes = self._sketcher.changes(time.time_ns())
        except MemoryStoreError as error:
            self._complain(str(error))
            self._sketcher, changes = None, [(self._settings.peers, None)]
        for change in changes:
            self._publish(change)
        if self._sketcher is not None and self._sketcher.is_behind:
            self._turns.wake_by(time.monotonic() + SKETCH_STEP_S)

    def _delete(self, delete: Callable[[MemoryStore], int]) -> int:
        """Run one step of a deletion, and return the number of deleted memories."""
        if self._store is None:
            return 0
        before = self._store.notes_evicted
        try:
            count = delete(self._store)
        except MemoryStoreError as error:
            self._complain(str(error))
            return 0
        if evicted := self._store.notes_evicted - before:
            self._warn(f'memories: {NOTES_EVICTED.format(evicted)}')
        return count


def _set_aside(path: Path) -> Path:
    """Rename a damaged database and its companion files, and return the new path."""
    aside = unused_path(path, '.damaged-')
    for ending in ('', '-wal', '-shm', journal.SUFFIX):
        part = path.with_name(path.name + ending)
        if part.exists():
            part.rename(aside.with_name(aside.name + ending))
    return aside
