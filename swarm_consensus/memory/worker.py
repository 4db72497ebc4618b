"""
The memories of a robot in a thread of their own: a language model takes longer than a step may.

What is told to be remembered is written together, so that many events cost one sync of the disk.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from pathlib import Path
import time
from typing import TYPE_CHECKING, TypeVar

from swarm_consensus.memory.errors import LanguageModelError, MemoryStoreDamaged, MemoryStoreError
from swarm_consensus.memory.sharing import KindRules
from swarm_consensus.memory.sketcher import SketchChange, Sketcher
from swarm_consensus.memory.store import MemoryStore
from swarm_consensus.protocols.recall import Memory
from swarm_consensus.protocols.values import value
from swarm_consensus.storage.folder import unused
from swarm_consensus.storage.turns import Turns, emptied, started

if TYPE_CHECKING:
    from swarm_consensus.memory.embedding import Embedder

ResultT = TypeVar('ResultT')

FILE = 'memories.db'
# What nobody waits for is written with the rest, or after so long.
PATIENCE_S = 1.0
# Memories that are too old are looked for so often.
FORGET_S = 60.0
# Sketches that were withdrawn are looked at so often.
SKETCH_S = 5.0
# What nobody waits for is dropped from so many on.
WAITING_MAX = 10_000


@value
class MemorySettings:
    """
    Settings of the memories of a robot.

    :param model: folder of the language model, or its name on a hub; '': there is none.
    :param rules: by kind.
    :param count_max: most memories; the oldest are forgotten.
    :param peers: the other robots.
    """

    model: str
    rules: Mapping[str, KindRules]
    count_max: int
    peers: tuple[str, ...] = ()


class MemoryWorker:
    """
    Writes and reads the memories of one robot; its methods are for any thread.

    What is `done` is told in the thread of the worker.

    :param folder: of the robot.
    :param warn: told what people should know.
    :param publish: told of each sketch that is to be replaced, before a new memory is `done`.
    :param failed: told of an error that ends the thread.
    """

    def __init__(
        self,
        folder: Path,
        settings: MemorySettings,
        warn: Callable[[str], object],
        publish: Callable[[SketchChange], object],
        failed: Callable[[Exception], object],
    ) -> None:
        self._path = folder / FILE
        self._settings = settings
        self._warn = warn
        self._warned = ''
        self._store: MemoryStore | None = None
        self._publish = publish
        self._sketcher: Sketcher | None = None
        self._turns = Turns(time.monotonic())
        self._added: deque[tuple[Memory, Callable[[int | str], object] | None]] = deque()
        self._jobs: deque[Callable[[MemoryStore | None], None]] = deque()
        self._thread = started('memories', self._run, failed)

    # -- for any thread ---------------------------------------------------------------------------

    def add(self, memory: Memory, done: Callable[[int | str], object] | None = None) -> None:
        """
        Remember something.

        :param done: told its number once it is on the disk, or why it is not remembered. None:
            nobody waits; where it fails, it is a warning.
        """
        if done is None and len(self._added) >= WAITING_MAX:
            self._complain('events are not remembered: there are more than the disk can take')
            return
        self._turns.put(self._added, (memory, done), 0.0 if done else PATIENCE_S)

    def read(
        self, look: Callable[[MemoryStore], ResultT], done: Callable[[ResultT | None], object]
    ) -> None:
        """
        Look something up, once all that was added before is written.

        :param done: told what `look` returns; None: the memories cannot be read.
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
        """Write what waits, and end."""
        self._turns.close()
        self._thread.join()

    def _complain(self, reason: str) -> None:
        """Warn of something, once until it is another thing."""
        if self._warned != reason:
            self._warned = reason
            self._warn(f'memories: {reason}')

    # -- in the thread ----------------------------------------------------------------------------

    def _run(self) -> None:
        # The others may still have a sketch of the last boot.
        self._publish((self._settings.peers, None))
        self._open()
        self._forget()
        forget_s = time.monotonic() + FORGET_S
        closing = False
        while not closing:
            with self._turns.next(time.monotonic() + SKETCH_S) as closing:
                added, jobs = emptied(self._added), emptied(self._jobs)
            # First what is new: whoever remembers something and then asks finds it.
            if added:
                self._write(added)
            for job in jobs:
                job(self._store)
            if time.monotonic() >= forget_s:
                forget_s = time.monotonic() + FORGET_S
                self._forget()
            if not closing:
                self._sketch()
        if self._store is not None:
            self._store.close()

    def _open(self) -> None:
        embedder = self._load_model()
        settings = self._settings

        def opened() -> MemoryStore:
            return MemoryStore(
                *(self._path, settings.rules, embedder, settings.model, settings.count_max),
                settings.peers,
            )

        try:
            try:
                self._store = opened()
            except MemoryStoreDamaged as error:
                aside = _set_aside(self._path)
                self._warn(f'memories begin anew: {error}; the file is {aside} now')
                self._store = opened()
        except (MemoryStoreError, OSError) as error:
            self._complain(f'nothing is remembered: {error}')

    def _load_model(self) -> Embedder | None:
        if not self._settings.model:
            return None
        # Only here: a robot without a language model has no need of what it imports.
        from swarm_consensus.memory.embedding import Embedder, model_folder

        try:
            return Embedder(model_folder(self._settings.model))
        except LanguageModelError as error:
            self._warn(f'memories are found by their words alone: {error}')
            return None

    def _write(self, added: list[tuple[Memory, Callable[[int | str], object] | None]]) -> None:
        results: list[int | str]
        try:
            if self._store is None:
                raise MemoryStoreError(self._warned or 'the memories are closed')
            results = list(self._store.add([memory for memory, _ in added]))
            self._warned = ''
        except MemoryStoreError as error:
            results = [str(error)] * len(added)
        self._sketch()
        for (_, done), result in zip(added, results, strict=True):
            if done is not None:
                done(result)
            elif isinstance(result, str):
                self._complain(result)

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

    def _forget(self) -> None:
        if self._store is not None:
            try:
                self._store.forget(time.time_ns())
            except MemoryStoreError as error:
                self._complain(str(error))


def _set_aside(path: Path) -> Path:
    """Give a damaged file another name, with what belongs to it; returns that name."""
    aside = unused(path, '.damaged-')
    for ending in ('', '-wal', '-shm'):
        part = path.with_name(path.name + ending)
        if part.exists():
            part.rename(aside.with_name(aside.name + ending))
    return aside
