"""
The event logs of simulated robots, with their files in memory.

They replace the thread of `features/event_log/store/worker.py`: each log responds immediately, and
its messages are sent after a short disk delay.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.storage.files import Files
from swarm_consensus.core.storage.memory import SimulatedCrash
from swarm_consensus.features.event_log.messages import (
    StreamLetters,
    StreamMessageReceived,
    SwarmSeen,
)
from swarm_consensus.features.event_log.protocol.messages import Letter
from swarm_consensus.features.event_log.protocol.records import Appended, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.book import Key, StreamBook
from swarm_consensus.features.event_log.store.copies import Copies
from swarm_consensus.features.event_log.store.errors import StreamError
from swarm_consensus.features.event_log.store.transfers import OutgoingBatch
from swarm_consensus.simulation.observer import Observer
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder
from swarm_testing.virtual_swarm import VirtualSwarm

DISK_NS = 2 * MILLISECOND
# Offset that keeps all timestamps after 1970.
EPOCH_NS = 1_000_000 * SECOND
# More records than a robot writes in one boot.
BOOT_RECORDS = 1_000_000


class MemoryShelf:
    """The in-memory stream files of one robot."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self.folders: dict[Key, FragileFolder] = {}
        self.aside: list[FragileFolder] = []

    def files(self, key: Key, make: bool) -> Files | None:
        """Return the files of a stream."""
        if key not in self.folders and make:
            self.folders[key] = FragileFolder({})
        return self.folders.get(key)

    def copies(self) -> list[Key]:
        """Return the keys of the stored copies of other robots' streams."""
        return [key for key in self.folders if key.writer != self._robot]

    def remove(self, key: Key) -> None:
        """Remove the files of a stream."""
        del self.folders[key]

    def set_aside(self, key: Key) -> str:
        """Move a stream's files aside so that it restarts empty."""
        self.aside.append(self.folders.pop(key))
        return 'aside'

    def close(self) -> None:
        """Do nothing: the files are not shared."""

    def crash(self, random: Random | None) -> None:
        """
        Reset the files to their state at the next boot.

        :param random: decides which data survives a power failure; None simulates only a process
            crash.
        """
        for key, folder in self.folders.items():
            files = folder.files if random is None else folder.after_power_failure(random)
            self.folders[key] = FragileFolder(files)


class RobotLog:
    """The event log of one boot of a robot."""

    def __init__(self, book: StreamBook, copies: Copies) -> None:
        self.book = book
        self.copies = copies
        self.planned_ns = -1
        # Appends waiting for replication: stream, end offset, required copies, callback.
        self.waiting: list[tuple[str, int, int, Callable[[], None]]] = []


class RobotLogs(Observer):
    """
    The event logs of all robots of a world.

    :param seed: seed of the world.
    :param configs: robot configurations, each with `copies` enabled.
    :param copies: number of copies of each stream, by stream name.
    :param random: decides which data survives power failures; None disables them.
    :param cut: factory for the object that batches a robot's outgoing records.
    """

    def __init__(
        self,
        seed: int,
        configs: Iterable[RuntimeConfig],
        copies: Mapping[str, int],
        settings: StreamSettings,
        random: Random | None = None,
        cut: Callable[[], OutgoingBatch] = lambda: OutgoingBatch(1_000, 8_000),
    ) -> None:
        self._copies = copies
        self._settings = dict.fromkeys(copies, settings)
        self._random = random
        self._cut = cut
        self.shelves: dict[str, MemoryShelf] = {}
        self.logs: dict[str, RobotLog] = {}
        self.warnings: list[str] = []
        swarm = VirtualSwarm((), seed, observer=self, record=False)
        swarm.listen(self.hear)
        self.world = swarm.world
        for config in configs:
            self.world.add(config)

    # -- from the world ---------------------------------------------------------------------------

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Open the robot's event log at boot."""
        shelf = self.shelves.setdefault(robot, MemoryShelf(robot))
        book = StreamBook(shelf, robot, self._settings, {}, self.warnings.append)
        boots = self.world.boots(robot)
        copies = Copies(
            book,
            self._copies,
            boots * BOOT_RECORDS,
            self._cut(),
            self._wall_ns,
            lambda stream, reason: self.warnings.append(f'{robot}: {stream}: {reason}'),
            now_ns,
        )
        self.logs[robot] = RobotLog(book, copies)

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Discard all data that is not on disk."""
        self._lose(robot)

    def _lose(self, robot: str) -> None:
        if self.logs.pop(robot, None) is not None:
            random = self._random
            self.shelves[robot].crash(random if random and random.random() < 0.5 else None)

    def hear(self, now_ns: int, robot: str, output: Output) -> None:
        """Handle an output of a robot's runtime."""
        log = self.logs.get(robot)
        if log is None:
            return
        copies = log.copies
        if isinstance(output, SwarmSeen):
            view = output.view
            self._do(robot, lambda: copies.see(view, now_ns))
        elif isinstance(output, StreamMessageReceived):
            sender, message = output.sender, output.message
            self._do(robot, lambda: copies.receive(sender, message, now_ns))

    # -- the event log of one robot ----------------------------------------------------------------

    def _wall_ns(self) -> int:
        return EPOCH_NS + self.world.now_ns

    def append(
        self,
        robot: str,
        stream: str,
        append: RecordAppend,
        copies: int,
        done: Callable[[Appended], None],
    ) -> None:
        """Append records and call `done` once `copies` robots have them, but not on failure."""
        log = self.logs.get(robot)
        if log is None or not log.copies.is_open(stream):
            return

        def write() -> None:
            opened = log.book.opened(Key(robot, stream), self._wall_ns())
            assert opened is not None
            try:
                (result,) = opened.append([append], self._wall_ns())
            except StreamError:
                log.book.is_usable(Key(robot, stream))
                return
            end = result.end(len(append.records)) or opened.end
            log.waiting.append((stream, end, copies, lambda: done(result)))
            log.copies.wrote(stream, self.world.now_ns)

        self._do(robot, write)

    def _do(self, robot: str, action: Callable[[], None]) -> None:
        """Run an action on a robot's event log and process its effects."""
        log, world = self.logs[robot], self.world
        try:
            action()
            if world.now_ns >= log.copies.due_ns:
                log.copies.tick(world.now_ns)
        except SimulatedCrash:
            self._lose(robot)
            boot = world.boots(robot)
            world.at(world.now_ns, lambda: self._crash(robot, boot))
            return
        waiting, log.waiting = log.waiting, []
        for each in waiting:
            stream, end, copies, done = each
            if log.copies.count(stream, end) >= copies:
                done()
            else:
                log.waiting.append(each)
        letters, log.copies.sent = tuple(log.copies.sent), []
        if letters:
            world.at(world.now_ns + DISK_NS, lambda: self._send(robot, log, letters))
        self._plan(robot, log)

    def _crash(self, robot: str, boot: int) -> None:
        if self.world.up(robot) and self.world.boots(robot) == boot:
            self.world.crash(robot, 'while the event log writes')

    def _send(self, robot: str, log: RobotLog, letters: tuple[Letter, ...]) -> None:
        if self.logs.get(robot) is log:
            self.world.put(robot, StreamLetters(letters))

    def _plan(self, robot: str, log: RobotLog) -> None:
        due_ns = max(log.copies.due_ns, self.world.now_ns + MILLISECOND)
        if self.world.now_ns < log.planned_ns <= due_ns:
            return
        log.planned_ns = due_ns

        def wake() -> None:
            if self.logs.get(robot) is log and log.planned_ns == due_ns:
                log.planned_ns = -1
                self._do(robot, lambda: None)

        self.world.at(due_ns, wake)
