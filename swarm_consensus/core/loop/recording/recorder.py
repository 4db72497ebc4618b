"""Wrapper that records a running runtime."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum
from pathlib import Path
from random import Random, SystemRandom
import time
from typing import Any

from swarm_consensus.core.base.private_files import make_private_folder
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.builder import input_types
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.recording.journal import JournalWriter
from swarm_consensus.core.loop.recording.origin import this_origin
from swarm_consensus.core.loop.recording.rounded import this_platform
from swarm_consensus.core.loop.recording.tape import Tape, TapedClock, TapedStorage, TapedTransport
from swarm_consensus.core.loop.recording.values import ValueFormError, Values, serialize_output
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Input, Notice, Output
from swarm_consensus.core.loop.values.ports import Clock, Transport
from swarm_consensus.core.radio.wire.codec import tapped_encoding
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.storage.budget import DataKind, RobotDisk
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.recovery import Opened

# Version of the recording format; other versions are rejected.
FORMAT = 1
SEED_BITS = 256

VALUES = Values(*input_types(), Restored, Record, TrafficClass)


class RecordedCall(IntEnum):
    """The runtime method that was called; the numbers are stored in recordings."""

    BEGIN = 0
    STEP = 1
    FLUSH = 2
    SLEEP = 3
    FAREWELL = 4


# Factory that creates a runtime from a clock, transport, storage and random generator.
Make = Callable[[Clock, Transport, Storage, Random], RobotRuntime]


def file_of(folder: Path, robot: str, incarnation: int) -> Path:
    """Return the path of the recording for one boot of a robot."""
    return folder / f'{robot}-{incarnation}.mcap'


class RecordedRuntime:
    """
    Runtime wrapper that records all inputs, and enough to verify the outputs.

    If recording fails, for example at its budget, it stops with a notice and the robot keeps
    running.

    :param settings: plain data from which a replay rebuilds the settings.
    :param seed: random seed; None takes one from the operating system.
    :param wall_ns: returns the wall clock time for message timestamps.
    :param disk: gives the recordings of this robot their budget.
    :raises OSError: if the file cannot be created.
    """

    def __init__(
        self,
        path: Path,
        *,
        robot: str,
        settings: Mapping[str, Any],
        opened: Opened,
        clock: Clock,
        transport: Transport,
        make: Make,
        seed: int | None = None,
        wall_ns: Callable[[], int] = time.time_ns,
        disk: RobotDisk | None = None,
    ) -> None:
        if seed is None:
            seed = SystemRandom().getrandbits(SEED_BITS)
        origin = this_origin()
        self._wall_ns = wall_ns
        self._remainder = f'the data recorded so far is in {path}'
        tape = Tape()
        self._tape = tape
        make_private_folder(path.parent)
        budget = (disk or RobotDisk()).budget(DataKind.RECORDINGS, path.parent, f'{robot}-*.mcap')
        self._journal: JournalWriter | None = JournalWriter(
            path, f'/{robot}/recording', budget.claim
        )
        self._problem = ''
        try:
            self._runtime = make(
                TapedClock(clock, tape),
                TapedTransport(transport, tape),
                TapedStorage(opened.storage, tape),
                Random(seed),
            )
        except BaseException:
            self._journal.close()
            raise
        begun = {
            'format': FORMAT,
            'version': origin.version,
            'source': origin.source,
            'robot': robot,
            'settings': dict(settings),
            'incarnation': opened.incarnation,
            'restored': VALUES.serialize(opened.restored),
            'records': VALUES.serialize(tuple(opened.records)),
            'records_lost': opened.records_lost,
            'before': opened.before,
            'platform': this_platform(),
            # The seed is too large for a msgpack integer.
            'seed': seed.to_bytes(SEED_BITS // 8, 'big'),
        }
        self._record_call(RecordedCall.BEGIN, lambda: begun)
        if self._journal is None:
            # Otherwise each boot would add a file without content, beyond the budget.
            path.unlink()
            self._remainder = 'this boot is not recorded'

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """See RobotRuntime."""
        outputs: list[Output] = []
        try:
            with tapped_encoding(self._tape.note_message):
                outputs = self._runtime.step(inputs)
        finally:
            self._record_call(
                RecordedCall.STEP,
                lambda: [VALUES.serialize(item) for item in inputs],
                lambda: serialize_output(outputs),
                lambda: self._tape.slow,
                lambda: self._tape.messages,
            )
        return self._with_failure_notice(outputs)

    @property
    def disk(self) -> WatchedStorage:
        """See RobotRuntime."""
        return self._runtime.disk

    def send_keepalive(self) -> None:
        """See RobotRuntime."""
        self._tape.slow.append(self._tape.writes - 1)
        self._runtime.send_keepalive()

    def flush(self) -> None:
        """See RobotRuntime."""
        self._runtime.flush()
        # Most flushes send nothing. A replay infers them from the sleep that follows.
        if self._tape.sent or self._tape.times:
            self._record_call(RecordedCall.FLUSH)

    def sleep_ns(self) -> int:
        """See RobotRuntime."""
        sleep_ns = self._runtime.sleep_ns()
        self._record_call(RecordedCall.SLEEP)
        return sleep_ns

    def announce_shutdown(self) -> None:
        """See RobotRuntime."""
        self._runtime.announce_shutdown()
        self._record_call(RecordedCall.FAREWELL)

    def close(self) -> None:
        """See RobotRuntime."""
        try:
            self._runtime.close()
        finally:
            if self._journal is not None:
                self._close_journal()

    def _record_call(self, call: RecordedCall, *more: Callable[[], Any]) -> None:
        tape = self._tape
        if self._journal is not None:
            try:
                told = [part() for part in more]
                self._journal.write(
                    self._wall_ns(), [int(call), tape.times, tape.full, tape.sent, *told]
                )
            except (OSError, ValueFormError, OverflowError) as error:
                self._problem = str(error)
                self._close_journal()
        tape.clear()

    def _close_journal(self) -> None:
        journal = self._journal
        self._journal = None
        if journal is not None:
            try:
                journal.close()
            except OSError as error:
                # The recording can be replayed without its footer.
                self._problem = str(error)

    def _with_failure_notice(self, outputs: list[Output]) -> list[Output]:
        if not self._problem:
            return outputs
        problem = self._problem
        self._problem = ''
        text = f'recording stopped: {problem}; {self._remainder}'
        return [*outputs, Notice(text, warning=True)]
