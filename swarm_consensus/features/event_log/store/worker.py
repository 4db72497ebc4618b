"""
Worker thread for a robot's streams, so that slow disk writes do not block callers.

All pending records are written together. The thread starts on the first request, so a robot that
does not use its event log has no thread.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import partial
import math
from pathlib import Path
import random
import threading
import time
from typing import Any

from swarm_consensus.core.base.reasons import UNKNOWN_STREAM
from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.budget import DataKind, RobotDisk
from swarm_consensus.core.storage.turns import Turns, drain_queue, start_thread
from swarm_consensus.features.event_log.protocol.messages import Letter
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    PackedRecords,
    RecordAppend,
    StreamPage,
    refusal_reason,
    sizes_and_keys,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.age_clock import AgeClock
from swarm_consensus.features.event_log.store.book import Folders, Key, StreamBook, key_of, name_of
from swarm_consensus.features.event_log.store.copies import Copies
from swarm_consensus.features.event_log.store.errors import (
    NoSuchOffsetError,
    RollbackError,
    StreamError,
)
from swarm_consensus.features.event_log.store.journal import StreamJournal
from swarm_consensus.features.event_log.store.stream import Defer, Stream

# Fire-and-forget records are written with the next batch, or after this delay at most.
PATIENCE_S = 1.0
# Interval between checks for expired records.
RETAIN_S = 60.0
# Maximum data size of one write.
WRITE_BYTES_MAX = 4 << 20
# Queue limit for fire-and-forget records; further ones are dropped.
KEPT_MAX = 10_000
# The thread releases the GIL at this interval. Otherwise the runtime waits 5 ms for it, several
# times per decision.
BUSY_S = 0.0005
# How long a read waits for earlier records whose replicated stream is not open yet.
OPEN_WAIT_S = 4.0


@value
class StreamRefusal:
    """
    Reason why a request failed.

    :param certain: False if the records may have been written anyway.
    """

    reason: str
    certain: bool = True


@value
class StreamReport:
    """Current state of a stream or a copy, named as in `book.key_of`."""

    name: str
    start: int
    end: int
    size_bytes: int


Done = Callable[[Appended | StreamRefusal], object]
# Factory for `Copies`; takes the streams, an error callback and the time in ns.
MakeCopies = Callable[[StreamBook, Callable[[str, str], object], int], Copies]
_NOT_OPEN = "this robot is still checking the stream's replicas on other robots; try again"
_ALL = Key('', '')


class _Append:
    __slots__ = ('copies', 'done', 'make', 'stream', 'until_s')

    def __init__(
        self,
        stream: str,
        make: Callable[[], RecordAppend],
        done: Done | None,
        copies: int = 1,
        until_s: float = 0.0,
    ) -> None:
        self.stream = stream
        self.make = make
        self.done = done
        self.copies = copies
        self.until_s = until_s


class _Question:
    __slots__ = ('ask', 'asked_s', 'done', 'key', 'until_s')

    def __init__(
        self, key: Key, ask: Callable[[Stream], Any], done: Callable[[Any], object], until_s: float
    ) -> None:
        self.key = key
        self.ask = ask
        self.done = done
        self.until_s = until_s
        self.asked_s = time.monotonic()

    def must_include(self, append: _Append, robot: str) -> bool:
        """Return whether an earlier append counts as acknowledged, and affects the answer."""
        return append.done is None and self.key in (_ALL, Key(robot, append.stream))


class _Copying:
    """An append that is persisted locally and waits for replication."""

    __slots__ = ('copies', 'done', 'end', 'result', 'stream', 'until_s')

    def __init__(self, append: _Append, result: Appended, end: int) -> None:
        # The append itself is not kept, because it holds the records.
        assert append.done is not None
        self.stream = append.stream
        self.done = append.done
        self.copies = append.copies
        self.until_s = append.until_s
        self.result = result
        self.end = end


class StreamWorker:
    """
    Thread-safe reader and writer for the streams of one robot.

    The `done` callbacks run in the worker thread.

    :param folder: root directory of all streams; created on demand.
    :param robot: the robot that owns the streams.
    :param settings: settings by stream name.
    :param profile: MCAP profile by stream name, for streams that have one.
    :param warn: callback for warnings.
    :param failed: callback for an error that stops the thread.
    :param copying: factory for stream replication; None disables it.
    :param send: sends replication messages to other robots.
    :param disk: gives the streams their budget.
    """

    def __init__(
        self,
        folder: Path,
        robot: str,
        settings: Mapping[str, StreamSettings],
        profile: Mapping[str, str],
        warn: Callable[[str], object],
        failed: Callable[[Exception], object],
        copying: MakeCopies | None = None,
        send: Callable[[tuple[Letter, ...]], object] = lambda letters: None,
        disk: RobotDisk | None = None,
    ) -> None:
        self.settings = settings
        self._folder = folder
        self._robot = robot
        self._warn = warn
        self._journal = StreamJournal(folder, warn)
        shelf = Folders(folder, robot, self._journal.recover)
        # The journal has a fixed size, and would take most of a small budget.
        budget = (disk or RobotDisk()).budget(DataKind.STREAMS, folder, '[!.]*')
        self._book = StreamBook(shelf, robot, settings, profile, warn, budget)
        self._copying = copying
        self._copies: Copies | None = None
        self._send = send
        self._copied: list[_Copying] = []
        # Appends waiting for their stream to open.
        self._early: deque[_Append] = deque()
        # Pending peer messages and membership updates.
        self._news: deque[Callable[[Copies, int], object]] = deque()
        self._warned: dict[str, str] = {}
        # All robots learn of a decision at the same time; jitter spreads out their writes and
        # copies.
        self._patience_s = random.uniform(0.9 * PATIENCE_S, PATIENCE_S)
        self._age_clock = AgeClock(time.time_ns(), time.monotonic_ns())
        self._turns = Turns(time.monotonic() + RETAIN_S)
        # One queue, because a read depends on its position among the appends.
        self._requests: deque[_Append | _Question] = deque()
        # Streams whose new records have not been offered to other robots yet.
        self._grown: dict[str, None] = {}
        # Callbacks of the retries of each large append in progress.
        self._retries: dict[tuple[str, str, int, int], list[Done]] = {}
        self._retries_lock = threading.Lock()
        self._thread = start_thread('event log', self._run, failed)

    # -- thread-safe methods -----------------------------------------------------------------------

    def append(
        self, stream: str, append: RecordAppend, done: Done, copies: int = 1, wait_s: float = 0.0
    ) -> None:
        """
        Write records and pass their offset, or a refusal, to `done`.

        :param copies: number of disks that must have the records; 0 means fire-and-forget.
        :param wait_s: how long to wait for other robots.
        """
        settings = self.settings.get(stream)
        reason = self._unknown(stream) if settings is None else refusal_reason(append, settings)
        if reason:
            done(StreamRefusal(reason))
        elif copies:
            until_s = time.monotonic() + wait_s
            if (tell := self._joined(stream, append, done)) is not None:
                queued = _Append(stream, lambda: append, tell, copies, until_s)
                self._turns.put(self._requests, queued)
        else:
            self._turns.put(self._requests, _Append(stream, lambda: append, None))
            done(Appended(-1))

    def _joined(self, stream: str, append: RecordAppend, done: Done) -> Done | None:
        """
        Let the retry of a large append share the result of the first, so that it is not queued.

        :returns: the callback with which to queue the append; None for such a retry.
        """
        if not (append.producer and isinstance(append.records, PackedRecords)):
            return done
        count = len(append.records)
        key = (stream, append.producer, append.number, count)
        with self._retries_lock:
            if key in self._retries:
                self._retries[key].append(done)
                return None
            self._retries[key] = []

        def tell(result: Appended | StreamRefusal) -> None:
            with self._retries_lock:
                retries = self._retries.pop(key)
            done(result)
            for retry in retries:
                retry(Appended(result.offset, count) if isinstance(result, Appended) else result)

        return tell

    def hear(self, news: Callable[[Copies, int], object]) -> None:
        """Queue a callback that receives `Copies` and the time in ns."""
        self._turns.put(self._news, news)

    def keep(self, stream: str, make: Callable[[], RecordAppend]) -> None:
        """
        Write records soon; a failure only causes a warning.

        :param make: builds the records, if any, in the worker thread; may raise ValueError.
        """
        if len(self._requests) < KEPT_MAX:
            self._turns.put(self._requests, _Append(stream, make, None), self._patience_s)
        else:
            self._complain(stream, 'records are dropped: the disk is too slow for them')

    def read(
        self,
        stream: str,
        begin: Callable[[Stream], int],
        count_max: int,
        done: Callable[[StreamPage | StreamRefusal], object],
        wait_s: float = 0.0,
    ) -> None:
        """
        Read a page, which includes the records of every earlier `keep` and answered `append`.

        :param stream: name of a stream or a copy, as in `book.key_of`.
        :param begin: returns the offset from which to read.
        :param wait_s: how long to wait if there is no record yet.
        """
        key = key_of(stream, self._robot)
        if key.writer == self._robot and key.stream not in self.settings:
            done(StreamRefusal(self._unknown(stream)))
            return
        offset = -1

        def ask(opened: Stream) -> StreamPage:
            nonlocal offset
            # Resolve the offset only once, so that retries do not skip new records.
            offset = begin(opened) if offset < 0 else offset
            return opened.read(offset, count_max)

        until_s = time.monotonic() + wait_s
        self._turns.put(self._requests, _Question(key, ask, done, until_s))

    def reports(self, done: Callable[[list[StreamReport] | StreamRefusal], object]) -> None:
        """Report the state of all streams, with the same records as `read`."""

        def report(key: Key) -> StreamReport:
            name = name_of(key, self._robot)
            try:
                stream = self._book.opened(key, self._age_time_ns(), make=False)
            except StreamError as error:
                self._complain(key.stream, str(error))
                stream = None
            if stream is None:
                return StreamReport(name, 0, 0, 0)
            return StreamReport(name, stream.start, stream.end, stream.size_bytes)

        def answer(refusal: StreamRefusal | None) -> None:
            own = [Key(self._robot, name) for name in self.settings]
            done(refusal or list(map(report, [*own, *self._book.shelf.copies()])))

        self._turns.put(self._requests, _Question(_ALL, lambda _: None, answer, 0))

    def close(self) -> None:
        """Write all pending records and stop the thread."""
        self._turns.close()
        self._thread.join()

    def _unknown(self, stream: str) -> str:
        return UNKNOWN_STREAM.format(stream=stream, known=', '.join(self.settings) or 'none')

    def _complain(self, stream: str, reason: str) -> None:
        """Log a warning unless it repeats the stream's last one."""
        if self._warned.get(stream) != reason:
            self._warned[stream] = reason
            self._warn(f'stream {stream}: {reason.removeprefix(f"stream {stream}: ")}')

    # -- worker thread -----------------------------------------------------------------------------

    def _age_time_ns(self) -> int:
        return self._age_clock.time_ns(time.time_ns(), time.monotonic_ns())

    def _run(self) -> None:
        retain_s = time.monotonic() + RETAIN_S
        waiting: list[_Question] = []
        closing = False
        if self._copying is not None:
            self._copies = self._copying(self._book, self._complain, time.monotonic_ns())
        while not closing:
            with self._turns.wait_for_turn(retain_s) as closing:
                requests = deque([*drain_queue(self._early), *drain_queue(self._requests)])
                news = drain_queue(self._news)
            waiting += self._serve(requests)
            copies_due_s = self._copy(news, closing)
            now_s = time.monotonic()
            waiting = [each for each in waiting if not self._answered(each, now_s, closing)]
            if now_s >= retain_s:
                retain_s = now_s + RETAIN_S
                self._book.retain(self._age_time_ns(), self._complain)
            due_s = [self._due_s(each) for each in waiting]
            self._turns.wake_by(min([retain_s, copies_due_s, *due_s]))
        self._journal.close()
        self._book.close(self._complain)

    def _serve(self, requests: deque[_Append | _Question]) -> list[_Question]:
        """Drain the requests of one turn, and return the questions that must wait."""
        appends: list[_Append] = []
        waiting = []
        while requests:
            each = requests.popleft()
            if isinstance(each, _Append):
                appends.append(each)
                continue
            # A read precedes all later appends, so that a read for new records gets them. Earlier
            # appends that still await their response stay in the batch.
            if any(each.must_include(append, self._robot) for append in appends):
                self._write(appends)
                appends = []
            if not self._answered(each, time.monotonic(), False):
                waiting.append(each)
        self._write(appends)
        return waiting

    def _copy(self, news: list[Callable[[Copies, int], object]], closing: bool) -> float:
        """Run pending replication work and return when it is next due."""
        copies = self._copies
        if copies is None:
            return math.inf
        grown, self._grown = self._grown, {}
        for name in grown:
            copies.wrote(name, time.monotonic_ns())
        for tell in news:
            tell(copies, time.monotonic_ns())
        now_ns = time.monotonic_ns()
        if now_ns >= copies.due_ns:
            copies.tick(now_ns)
        if copies.sent:
            letters, copies.sent = tuple(copies.sent), []
            self._send(letters)
        copied, self._copied = self._copied, []
        for each in copied:
            count = copies.count(each.stream, each.end)
            if count >= each.copies:
                each.done(each.result)
            elif closing or each.until_s * 1e9 <= now_ns:
                reason = f'the records are on {count} of {each.copies} robots so far'
                each.done(StreamRefusal(reason, certain=False))
            else:
                self._copied.append(each)
        if any(copies.is_open(each.stream) for each in self._early):
            return 0.0
        due_s = copies.due_ns * 1e-9
        return min([due_s, *[each.until_s for each in self._copied]])

    def _write(self, appends: list[_Append]) -> None:
        """Write the pending appends in one batch per stream."""
        batches: dict[str, list[tuple[_Append, RecordAppend]]] = {}
        sizes: dict[str, int] = {}
        pause_s = time.monotonic() + BUSY_S
        for each in appends:
            if time.monotonic() >= pause_s:
                time.sleep(0)
                pause_s = time.monotonic() + BUSY_S
            if not self._is_open(each):
                continue
            append = self._made(each)
            if append is None:
                continue
            stream, size = each.stream, sum(size for size, _ in sizes_and_keys(append.records))
            if stream in batches and sizes[stream] + size > WRITE_BYTES_MAX:
                self._write_batch(stream, batches.pop(stream))
            sizes[stream] = size + (sizes[stream] if stream in batches else 0)
            batches.setdefault(stream, []).append((each, append))
        for stream, batch in batches.items():
            self._write_batch(stream, batch, self._defer(stream, batch))
        self._journal.flush()

    def _defer(self, stream: str, batch: list[tuple[_Append, RecordAppend]]) -> Defer | None:
        """Let the journal sync a batch, unless a caller waits for it or its chunk may move."""
        settings = self.settings[stream]
        if settings.compacted or settings.copies > 1 or any(each.done for each, _ in batch):
            return None
        return partial(self._journal.take, stream)

    def _is_open(self, each: _Append) -> bool:
        """Return whether an append can be written now; otherwise queue or refuse it."""
        if self._copies is None or self._copies.is_open(each.stream):
            return True
        is_late = self._turns.closing or len(self._early) >= KEPT_MAX
        if each.done is not None and (is_late or each.until_s <= time.monotonic()):
            # Another attempt with these numbers may be on a disk, or still wait here.
            certain = not each.make().producer
            each.done(StreamRefusal(f'stream {each.stream}: {_NOT_OPEN}', certain))
        elif is_late:
            self._complain(each.stream, f'records are dropped: {_NOT_OPEN}')
        else:
            self._early.append(each)
        return False

    def _made(self, each: _Append) -> RecordAppend | None:
        """Build the records of an append; return None if they are empty or invalid."""
        try:
            append = each.make()
        except ValueError as error:
            reason = str(error)
        else:
            if not append.records:
                return None
            # Appends with a callback were already validated in `append`.
            reason = refusal_reason(append, self.settings[each.stream]) if not each.done else ''
        if reason:
            self._complain(each.stream, reason)
        return None if reason else append

    def _write_batch(
        self, name: str, batch: list[tuple[_Append, RecordAppend]], defer: Defer | None = None
    ) -> None:
        results = self._written(name, [append for _, append in batch], defer)
        for (each, append), result in zip(batch, results, strict=True):
            if each.done is None:
                if isinstance(result, StreamRefusal):
                    self._complain(name, result.reason)
            elif each.copies < 2 or isinstance(result, StreamRefusal):
                each.done(result)
            else:
                end = result.end(len(append.records)) or self._end(name)
                self._copied.append(_Copying(each, result, end))

    def _end(self, name: str) -> int:
        stream = self._book.opened(Key(self._robot, name), self._age_time_ns())
        assert stream is not None
        return stream.end

    def _written(
        self, name: str, appends: list[RecordAppend], defer: Defer | None
    ) -> Sequence[Appended | StreamRefusal]:
        key = Key(self._robot, name)
        try:
            stream = self._book.opened(key, self._age_time_ns())
        except StreamError as error:
            # The files may hold an earlier attempt of an append with a producer.
            is_new = not self._folder.joinpath(name).is_dir()
            return [StreamRefusal(str(error), is_new or not each.producer) for each in appends]
        assert stream is not None
        try:
            results = stream.append(appends, time.time_ns(), defer)
        except StreamError as error:
            if not self._book.is_usable(key) or isinstance(error, RollbackError):
                return [StreamRefusal(str(error), certain=False)] * len(appends)
            # Duplicates are in the stream although this batch failed.
            return [StreamRefusal(str(error), not stream.repeated(each)) for each in appends]
        self._warned.pop(name, None)
        if self._copies is not None:
            self._grown[name] = None
        return results

    def _is_behind(self, question: _Question) -> bool:
        """Return whether records that the answer must include wait for their stream to open."""
        return any(question.must_include(each, self._robot) for each in self._early)

    def _due_s(self, question: _Question) -> float:
        """Return when a waiting question is answered at the latest."""
        if self._is_behind(question):
            return max(question.until_s, question.asked_s + OPEN_WAIT_S)
        return question.until_s

    def _answered(self, question: _Question, now_s: float, closing: bool) -> bool:
        """Answer a query unless it must wait for records; return whether it was answered."""
        answer: object = None
        if must_wait := self._is_behind(question):
            reason = f'records wait for a replicated stream to open: {_NOT_OPEN}'
            answer = StreamRefusal(reason, certain=False)
        elif question.key.stream:
            try:
                answer = self._answer_to(question)
            except StreamError as error:
                answer = StreamRefusal(str(error))
            must_wait = isinstance(answer, StreamPage) and not (answer.records or answer.missing)
        if must_wait and now_s < self._due_s(question) and not closing:
            return False
        question.done(answer)
        return True

    def _answer_to(self, question: _Question) -> object:
        key = question.key
        own = key.writer == self._robot
        stream = self._book.opened(key, self._age_time_ns(), make=own)
        if stream is None:
            holders = () if self._copies is None else self._copies.holders(key)
            there = f'; ask {" or ".join(holders)}' if holders else ''
            return StreamRefusal(f"this robot has no copy of '{key.stream}' of {key.writer}{there}")
        try:
            return question.ask(stream)
        except NoSuchOffsetError as error:
            if own:
                raise
            reason = f'{name_of(key, self._robot)} ends at {error.end} so far'
            return StreamRefusal(reason, certain=False)
