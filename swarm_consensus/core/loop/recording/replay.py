"""Replays a robot's recording and checks that the behaviour is identical."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from random import Random
import traceback
from typing import Any

import msgspec

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.recording.comparer import (
    Diverged,
    Divergence,
    compare_frames,
    compare_outputs,
)
from swarm_consensus.core.loop.recording.content import RecordedDecision, RecordedStep
from swarm_consensus.core.loop.recording.journal import JournalDamaged, JournalError, read_journal
from swarm_consensus.core.loop.recording.origin import RecordingOrigin, this_origin
from swarm_consensus.core.loop.recording.recorder import FORMAT, VALUES, Make, RecordedCall
from swarm_consensus.core.loop.recording.rounded import RoundingFilter, RoundingSummary
from swarm_consensus.core.loop.recording.tape import Sent, sent
from swarm_consensus.core.loop.recording.values import serialize_output
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Input, Output
from swarm_consensus.core.radio.wire.codec import tapped_encoding
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import RecordsCopy, Recovered

_INVALID = (ValueError, TypeError, LookupError, RecursionError, msgspec.MsgspecError)
# The start of each call: its method, clock readings, rejected writes and sent frames.
_Taped = tuple[RecordedCall, list[int], list[int], list[Sent]]
# The rest of a step: inputs, outputs, slow writes and messages with floats. Earlier releases lack
# the last one or two.
_STEP_PARTS = (list[Any], list[Any], list[int], list[bytes])


@value
class RecordingHeader:
    """Header of a recording: the data needed to create the runtime."""

    robot: str
    settings: dict[str, Any]
    incarnation: int
    restored: Restored
    records: tuple[Record, ...]
    records_lost: bool
    seed: int
    before: int


@value
class ReplayResult:
    """
    Result of a replay.

    :param calls: number of runtime calls replayed.
    :param seconds: duration of the recording.
    :param frames: number of frames sent.
    :param decisions: decisions made before any divergence.
    :param whole: whether the robot shut down cleanly; otherwise the recording is truncated.
    :param divergence: the difference at which the replay stopped; None if there is none.
    :param damage: description of the file corruption at which the replay stopped; '' if there is
        none.
    :param extracted: the values that `extract` returned, in order.
    :param other_origin: the code that wrote the recording, if it is not this code. The recording
        was then read, but not run.
    :param rounding: the differences that were accepted as rounding; None if there were none.
    :param platform: the recorded robot's processor and numpy; '' before release 0.6.0.
    """

    robot: str
    incarnation: int
    calls: int
    seconds: float
    frames: int
    decisions: tuple[RecordedDecision, ...]
    whole: bool
    divergence: Divergence | None
    damage: str = ''
    extracted: tuple[Any, ...] = ()
    other_origin: RecordingOrigin | None = None
    rounding: RoundingSummary | None = None
    platform: str = ''


Extract = Callable[[RecordedStep], Iterable[object]]


@value
class _Identity:
    """The part of the header that is read from a recording of any release."""

    robot: str
    incarnation: int
    version: str = ''
    source: str = ''
    platform: str = ''


@value
class _Call:
    """One recorded call; the last four fields are empty unless it is a step."""

    method: RecordedCall
    times: list[int]
    full: list[int]
    frames: list[Sent]
    inputs: Sequence[Any] = ()
    outputs: Sequence[Any] = ()
    slow: Sequence[int] = ()
    messages: Sequence[bytes] = ()


class _RecordedPorts:
    """Fake clock, transport and storage that return the recorded values."""

    def __init__(self) -> None:
        self._times: Iterator[int] = iter(())
        self._full: frozenset[int] = frozenset()
        self._slow: Sequence[int] = ()
        self._writes = 0
        self.sent: list[Sent] = []
        self.send_keepalive: Callable[[], None] = lambda: None

    def begin_call(self, call: _Call) -> None:
        """Prepare for the next call."""
        self._times = iter(call.times)
        self._full = frozenset(call.full)
        self._slow = call.slow
        self._writes = 0
        self.sent = []

    def end_call(self) -> None:
        """Verify that the call consumed all recorded clock readings."""
        left = sum(1 for _ in self._times)
        if left:
            raise Diverged('reads the clock', f'{left} times more', 'no more')

    def now_ns(self) -> int:
        try:
            return next(self._times)
        except StopIteration:
            raise Diverged('reads the clock', 'no more', 'once more') from None

    def send(self, frames: Sequence[Frame]) -> None:
        self.sent += [sent(frame) for frame in frames]

    @property
    def last_boot(self) -> int:
        raise AssertionError('a replay must not access the boot number')

    def boot(self, now_ms: int) -> int:
        raise AssertionError('a replay must not access the boot number')

    def load(self) -> Recovered:
        raise AssertionError('a replay must not load the storage')

    def copy_records(self) -> RecordsCopy:
        # Only backups read them, and a recording leaves out their data.
        return tuple

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        self._writes += 1
        for _ in range(self._slow.count(self._writes - 1)):
            self.send_keepalive()
        if self._writes - 1 in self._full:
            raise StorageFull(Path('recording'), 'the disk was full')

    def note_committed(self, index: int, term: int) -> None:
        pass

    def write_records(self, records: Sequence[Record]) -> None:
        self.write(Persist(), records)

    def close(self) -> None:
        pass


class _Recording:
    """
    Iterator over the calls of a recording, up to its end or the first corruption.

    :param extract: see `replay`.
    :ivar first: the initial call, which the iteration skips.
    :ivar number: index of the last call yielded.
    :ivar seconds: time from the start of the recording to the last call yielded.
    """

    def __init__(self, path: Path, extract: Extract) -> None:
        self._path = path
        self._extract = extract
        self._journal = read_journal(path)
        first: Any = next(self._journal, None)
        if first is None:
            raise JournalError(f'{path}: the recording is empty')
        with self._locating_errors('its header'):
            self.first = _Call(*msgspec.convert(first[:4], _Taped))
            (self._header,) = first[4:]
            if self.first.method is not RecordedCall.BEGIN or self._header['format'] != FORMAT:
                raise JournalError(f'{path}: recorded in another format than {FORMAT}')
            self._identity = msgspec.convert(self._header, _Identity)
        self.origin = RecordingOrigin(self._identity.version, self._identity.source)
        self.number = 0
        self.seconds = 0.0
        self._last = RecordedCall.BEGIN
        self._damage = ''
        self._frames = len(self.first.frames)
        self._decisions: list[RecordedDecision] = []
        self._extracted: list[object] = []

    def header(self) -> RecordingHeader:
        """Parse the whole header, which has the types of the code that wrote it."""
        data = self._header
        with self._locating_errors('its header'):
            return RecordingHeader(
                robot=self._identity.robot,
                settings=msgspec.convert(data['settings'], dict[str, Any]),
                incarnation=self._identity.incarnation,
                restored=VALUES.deserialize(data['restored']),
                records=VALUES.deserialize(data['records']),
                records_lost=data['records_lost'],
                seed=int.from_bytes(data['seed'], 'big'),
                before=data['before'],
            )

    def __iter__(self) -> Iterator[_Call]:
        start_ns = self.first.times[0] if self.first.times else 0
        try:
            for recorded in self._journal:
                self.number += 1
                with self._locating_errors(f'call {self.number}'):
                    call = _parse_call(recorded)
                self._last = call.method
                if call.times:
                    self.seconds = (call.times[-1] - start_ns) / SECOND
                yield call
        except JournalDamaged as error:
            self._damage = str(error)

    def inputs(self, call: _Call) -> list[Input]:
        """Return the inputs of the last call as values of this code."""
        with self._locating_errors(f'call {self.number}'):
            return [VALUES.deserialize(item) for item in call.inputs]

    def messages_to(self, rounding: RoundingFilter, call: _Call) -> None:
        """Pass the encoded messages of the last call to a filter."""
        with self._locating_errors(f'call {self.number}'):
            rounding.begin(call.messages)

    def collect(self, call: _Call) -> None:
        """Add the content of the last call to the result."""
        step = RecordedStep(
            self._identity.robot, self._identity.incarnation, call.inputs, call.outputs
        )
        with self._locating_errors(f'call {self.number}'):
            self._decisions += step.decisions()
            self._extracted += self._extract(step)
        self._frames += len(call.frames)

    def result(self) -> ReplayResult:
        """Return the result of the calls so far."""
        return ReplayResult(
            robot=self._identity.robot,
            incarnation=self._identity.incarnation,
            calls=self.number,
            seconds=self.seconds,
            frames=self._frames,
            decisions=tuple(self._decisions),
            whole=self._last is RecordedCall.FAREWELL,
            divergence=None,
            damage=self._damage,
            extracted=tuple(self._extracted),
            platform=self._identity.platform,
        )

    @contextmanager
    def _locating_errors(self, place: str) -> Iterator[None]:
        """Convert parse errors into a `JournalError` that names the place."""
        try:
            yield
        except JournalError:
            raise
        except _INVALID as error:
            raise JournalError(f'{self._path}: {place} is invalid: {error}') from None


def _parse_call(recorded: Any) -> _Call:
    taped = msgspec.convert(recorded[:4], _Taped)
    if taped[0] is not RecordedCall.STEP:
        return _Call(*taped)
    kinds = _STEP_PARTS[: max(2, len(recorded) - 4)]
    parts = [msgspec.convert(part, kind) for part, kind in zip(recorded[4:], kinds, strict=True)]
    return _Call(*taped, *parts)


def replay(
    path: Path,
    make: Callable[[RecordingHeader], Make],
    extract: Extract = lambda _: (),
    *,
    rounding: RoundingFilter | None = None,
) -> ReplayResult:
    """
    Replay a recording up to its end, the first corruption or the first divergence.

    A recording that other code wrote is only read.

    :param make: returns the runtime factory for the recording's header.
    :param extract: returns the values to keep from one step.
    :param rounding: a new filter, to accept the rounding of another processor; None compares every
        bit.
    :raises JournalError: if the file is not a recording, its content is invalid, or the runtime
        raises an exception; the message then has the traceback.
    :raises OSError: if the file cannot be read.
    """
    recording = _Recording(path, extract)
    if recording.origin != this_origin():
        for call in recording:
            recording.collect(call)
        return replace(recording.result(), other_origin=recording.origin)
    header = recording.header()
    make_runtime = make(header)
    divergence = None
    try:
        _run(recording, make_runtime, header.seed, rounding)
    except Diverged as diverged:
        divergence = diverged.at(recording.number, recording.seconds)
    except JournalError:
        raise
    # The inputs are not validated again, so that a replay also repeats a crash of the robot.
    except Exception as error:
        raise JournalError(
            f'{path}: the robot crashes in call {recording.number}; it did so when it was '
            f'recorded, or the file was edited\n{traceback.format_exc().rstrip()}'
        ) from error
    summary = rounding.summary if rounding else None
    return replace(recording.result(), divergence=divergence, rounding=summary)


def _run(
    recording: _Recording, make_runtime: Make, seed: int, rounding: RoundingFilter | None
) -> None:
    """Run the calls on a new runtime; raise `Diverged` at the first difference."""
    ports = _RecordedPorts()
    previous = recording.first
    ports.begin_call(previous)
    runtime = make_runtime(ports, ports, ports, Random(seed))
    ports.send_keepalive = runtime.send_keepalive
    compare_frames(previous.frames, ports.sent)
    ports.end_call()
    for call in recording:
        inputs = recording.inputs(call)
        if rounding is not None:
            recording.messages_to(rounding, call)
        ports.begin_call(call)
        with tapped_encoding(rounding.message) if rounding else nullcontext():
            outputs = _run_call(runtime, call.method, previous.method, inputs)
        compare_outputs(call.outputs, serialize_output(outputs), rounding)
        compare_frames(call.frames, ports.sent)
        ports.end_call()
        recording.collect(call)
        previous = call


def _run_call(
    runtime: RobotRuntime, call: RecordedCall, previous: RecordedCall, inputs: Sequence[Input]
) -> list[Output]:
    """Repeat one call, and return its outputs."""
    if call is RecordedCall.STEP:
        return runtime.step(inputs)
    if call is RecordedCall.FLUSH:
        runtime.flush()
    elif call is RecordedCall.SLEEP:
        if previous is RecordedCall.STEP:
            # A flush always came between the two. It is not recorded if it sent no frame, but it
            # may have queued one.
            runtime.flush()
        runtime.sleep_ns()
    elif call is RecordedCall.FAREWELL:
        runtime.announce_shutdown()
    return []
