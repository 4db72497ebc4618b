"""Runs a recorded robot again, and says whether it does the same."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

from swarm_consensus.decision.types import Decision
from swarm_consensus.protocols.agreement.records import Record
from swarm_consensus.protocols.raft import Persist, Restored
from swarm_consensus.protocols.values import value
from swarm_consensus.recording.journal import JournalDamaged, JournalError, read_journal
from swarm_consensus.recording.recorder import FORMAT, VALUES, Call, Make
from swarm_consensus.recording.tape import Sent, sent
from swarm_consensus.recording.told import decision_in
from swarm_consensus.recording.values import ValueFormError
from swarm_consensus.runtime.events import Input, Output
from swarm_consensus.runtime.former_names import FORMER_NAMES, FORMER_TEXTS
from swarm_consensus.runtime.object_events import ObjectPageNotification, ObjectPagesUpdate
from swarm_consensus.runtime.subject_events import DecisionMade
from swarm_consensus.storage import StorageFull
from swarm_consensus.storage.port import Recovered
from swarm_consensus.transport.frame import Frame

SECOND = 1_000_000_000


@value
class Begun:
    """How a recording begins: what a runtime is made of."""

    robot: str
    settings: dict[str, Any]
    incarnation: int
    restored: Restored
    records: tuple[Record, ...]
    records_lost: bool
    seed: int
    before: int | None


@value
class Divergence:
    """
    Where the replay does something else than the recording.

    :param call: number of the call in the recording, from 0.
    :param seconds: since the recording began.
    """

    call: int
    seconds: float
    what: str
    recorded: str
    replayed: str


@value
class ObjectPage:
    """
    What a robot has told of the objects that it sees, as this one had it.

    :param incarnation: boot of the robot.
    """

    robot: str
    incarnation: int
    number: int
    page: bytes


@value
class Replayed:
    """
    What came of a replay.

    :param calls: of the runtime that were repeated.
    :param seconds: that the recording is long.
    :param frames: that were sent.
    :param decisions: that were made; up to the divergence.
    :param whole: whether the robot ended in order; else the recording was cut off.
    :param divergence: None: everything is the same.
    :param damage: what is wrong with the file, which was replayed up to there; '': nothing.
    :param object_pages: of the map of objects, in the order in which they were there.
    :param other_release: another one recorded it, so it was read and not run again.
    """

    robot: str
    incarnation: int
    calls: int
    seconds: float
    frames: int
    decisions: tuple[Decision, ...]
    whole: bool
    divergence: Divergence | None
    damage: str = ''
    object_pages: tuple[ObjectPage, ...] = ()
    other_release: bool = False


class OtherRelease(ValueError):
    """Another release made a recording; this one would send other frames."""


class _Other(Exception):
    """The runtime does something that it did not do."""

    def __init__(self, what: str, recorded: object, replayed: object) -> None:
        super().__init__(what)
        self.what = what
        self.recorded = str(recorded)
        self.replayed = str(replayed)


class _World:
    """Clock, transport and storage of the replay, which give what the recording says."""

    def __init__(self) -> None:
        self._times: Iterator[int] = iter(())
        self._full: frozenset[int] = frozenset()
        self._slow: Sequence[int] = ()
        self._writes = 0
        self.sent: list[Sent] = []
        self.stand_in: Callable[[], None] = lambda: None

    def begin(self, times: Sequence[int], full: Sequence[int], slow: Sequence[int] = ()) -> None:
        """Begin a call."""
        self._times = iter(times)
        self._full = frozenset(full)
        self._slow = slow
        self._writes = 0
        self.sent = []

    def end(self) -> None:
        """Hold that the call has asked for all that it had asked for."""
        left = sum(1 for _ in self._times)
        if left:
            raise _Other('looks at the clock', f'{left} times more', 'no more')

    def now_ns(self) -> int:
        try:
            return next(self._times)
        except StopIteration:
            raise _Other('looks at the clock', 'no more', 'once more') from None

    def send(self, frames: Sequence[Frame]) -> None:
        self.sent += [sent(frame) for frame in frames]

    @property
    def last_boot(self) -> int:
        raise AssertionError('a replay begins after the boot')

    def boot(self, now_ms: int) -> int:
        raise AssertionError('a replay begins after the boot')

    def load(self) -> Recovered:
        raise AssertionError('a replay begins after the storage was read')

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        self._writes += 1
        for _ in range(self._slow.count(self._writes - 1)):
            self.stand_in()
        if self._writes - 1 in self._full:
            raise StorageFull(Path('recording'), 'it was full')

    def note_committed(self, index: int) -> None:
        pass

    def write_records(self, records: Sequence[Record]) -> None:
        self.write(Persist(), records)

    def close(self) -> None:
        pass


class _Calls:
    """
    The calls of a recording, up to its end or to where it is damaged.

    :ivar first: the call that begins it, which is not among them.
    :ivar number: of the call that was given last.
    :ivar seconds: from the beginning to that call.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._journal = read_journal(path)
        self.first: Any = next(self._journal, None)
        if self.first is None:
            raise JournalError(f'{path}: nothing is recorded in it')
        self.begun = _begun(path, self.first)
        self.number = 0
        self.seconds = 0.0
        self._last = Call.BEGIN
        self._damage = ''

    def __iter__(self) -> Iterator[tuple[Call, Any]]:
        start_ns = self.first[1][0] if self.first[1] else 0
        try:
            for recorded in self._journal:
                self.number += 1
                with self.naming():
                    call, times, *_ = recorded
                    self._last = Call(call)
                    if times:
                        self.seconds = (times[-1] - start_ns) / SECOND
                yield self._last, recorded
        except JournalDamaged as error:
            self._damage = str(error)

    @contextmanager
    def naming(self) -> Iterator[None]:
        """Say which call cannot be read."""
        try:
            yield
        except (ValueError, TypeError, IndexError) as error:
            raise JournalError(f'{self._path}: call {self.number} is none: {error}') from None

    def result(self, frames: int, decisions: Sequence[Decision]) -> Replayed:
        """Return what came of the calls so far."""
        return Replayed(
            self.begun.robot,
            self.begun.incarnation,
            self.number,
            self.seconds,
            frames,
            tuple(decisions),
            whole=self._last is Call.FAREWELL,
            divergence=None,
            damage=self._damage,
        )


def replay(path: Path, make: Callable[[Begun], Make]) -> Replayed:
    """
    Run a recording again until its end or to where it is damaged, or something is not the same.

    :param make: gives, for the beginning of the recording, what makes the runtime. Where it raises
        `OtherRelease`, the recording is only read.
    :raises JournalError: the file is no recording, or damaged at its beginning.
    :raises OSError: it cannot be read.
    """
    calls = _Calls(path)
    try:
        make_runtime = make(calls.begun)
    except OtherRelease:
        return _read(calls)
    world = _World()
    frames = 0
    decisions: list[Decision] = []
    pages: list[ObjectPage] = []
    divergence = None
    try:
        world.begin(calls.first[1], calls.first[2])
        runtime = make_runtime(world, world, world, Random(calls.begun.seed))
        world.stand_in = runtime.stand_in
        _compare(world, calls.first)
        for call, recorded in calls:
            with calls.naming():
                _, times, full, _, *more = recorded
                inputs = [VALUES.value(item) for item in more[0]] if call is Call.STEP else []
            # Recordings of earlier releases do not have the last one.
            world.begin(times, full, more[2] if len(more) > 2 else ())
            outputs: list[Output] = []
            if call is Call.STEP:
                outputs = runtime.step(inputs)
            elif call is Call.FLUSH:
                runtime.flush()
            elif call is Call.SLEEP:
                runtime.sleep_ns()
            elif call is Call.FAREWELL:
                runtime.farewell()
            frames += len(world.sent)
            if call is Call.STEP:
                _compare_outputs(more[1], outputs)
            _compare(world, recorded)
            pages += _object_pages(calls.begun, (*inputs, *outputs))
            decisions += [each.decision for each in outputs if isinstance(each, DecisionMade)]
    except _Other as other:
        divergence = Divergence(
            calls.number, calls.seconds, other.what, other.recorded, other.replayed
        )
    return replace(calls.result(frames, decisions), divergence=divergence, object_pages=(*pages,))


def _read(calls: _Calls) -> Replayed:
    """Return what a robot did by its recording alone."""
    frames = 0
    decisions: list[Decision] = []
    for call, recorded in calls:
        with calls.naming():
            _, _, _, sent_frames, *more = recorded
            frames += len(sent_frames)
            if call is Call.STEP:
                decisions += filter(None, map(decision_in, map(_named_as_now, more[1])))
    return replace(calls.result(frames, decisions), other_release=True)


def _object_pages(begun: Begun, values: Iterable[Input | Output]) -> Iterator[ObjectPage]:
    for each in values:
        if isinstance(each, ObjectPagesUpdate):
            for number, page in each.pages:
                yield ObjectPage(begun.robot, begun.incarnation, number, page)
        elif isinstance(each, ObjectPageNotification):
            yield ObjectPage(each.robot, each.incarnation, each.number, each.page)


def _begun(path: Path, first: Any) -> Begun:
    try:
        call, _, _, _, data = first
        if call != Call.BEGIN or data['format'] != FORMAT:
            raise JournalError(f'{path}: recorded in another format than {FORMAT}')
        return Begun(
            data['robot'],
            data['settings'],
            data['incarnation'],
            VALUES.value(data['restored']),
            VALUES.value(data['records']),
            data['records_lost'],
            int.from_bytes(data['seed'], 'big'),
            # The first release recorded none, and did not look at it.
            data.get('before'),
        )
    except (KeyError, TypeError, ValueFormError) as error:
        raise JournalError(f'{path}: its beginning is none: {error}') from None
    except ValueError as error:
        if isinstance(error, JournalError):
            raise
        raise JournalError(f'{path}: its beginning is none: {error}') from None


def _compare_outputs(recorded: Sequence[str], outputs: Sequence[Output]) -> None:
    replayed = [repr(output) for output in outputs]
    for old, new in zip(recorded, replayed, strict=False):
        if old != new and _named_as_now(old) != new:
            raise _Other('tells', old, new)
    if len(recorded) > len(replayed):
        raise _Other('tells', recorded[len(replayed)], 'nothing more')
    if len(replayed) > len(recorded):
        raise _Other('tells', 'nothing more', replayed[len(recorded)])


def _named_as_now(output: str) -> str:
    """Return an output of a recording with the name that its type has now, in today's words."""
    for former, now in FORMER_TEXTS.items():
        output = output.replace(former, now)
    name, bracket, content = output.partition('(')
    return FORMER_NAMES.get(name, name) + bracket + content


def _compare(world: _World, recorded: Any) -> None:
    old = [tuple(each) for each in recorded[3]]
    if old != world.sent:
        raise _Other('sends frames', _frames(old), _frames(world.sent))
    world.end()


def _frames(found: Sequence[Sent]) -> str:
    return (
        ', '.join(
            f'#{number} of class {kind} to {to or "all"} ({digest.hex()})'
            for kind, to, number, digest in found
        )
        or 'none'
    )
