"""Replays a robot's recording and checks that the behaviour is identical."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from pathlib import Path
from random import Random
import re
import traceback
from typing import Any

import msgspec

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import Decision, Level, Status
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.raft.effects import Persist
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.recording.comparer import (
    STRING,
    CallEffects,
    Diverged,
    Divergence,
    compare_frames,
    compare_outputs,
    type_of,
)
from swarm_consensus.core.recording.corrections import (
    Correction,
    CorrectionComparer,
    UncorrectedRobot,
)
from swarm_consensus.core.recording.journal import JournalDamaged, JournalError, read_journal
from swarm_consensus.core.recording.recorder import FORMAT, VALUES, Make, RecordedCall
from swarm_consensus.core.recording.rounded import RoundingFilter, RoundingSummary
from swarm_consensus.core.recording.tape import Sent, sent
from swarm_consensus.core.runtime_types.events import Input, Output
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.core.storage.port import RecordsCopy, Recovered
from swarm_consensus.core.subjects.messages import DecisionMade
from swarm_consensus.core.transport.codec import tapped_encoding
from swarm_consensus.core.transport.frame import Frame

# Matches a string literal, which is left unchanged, or an Enum member with its number.
_STRING_OR_MEMBER = re.compile(rf'{STRING}|<\w+\.\w+: (\d+)>')


def decision_in(output: str) -> Decision | None:
    """
    Parse the decision from an output's text; return None for other outputs.

    :raises ValueError: if this release cannot parse the decision.
    """
    if type_of(output) != DecisionMade.__name__:
        return None
    decision = output.partition('(decision=')[2].removesuffix(')')
    text = _STRING_OR_MEMBER.sub(lambda found: found[1] or found[0], decision)
    try:
        call = ast.parse(text, mode='eval').body
        if not isinstance(call, ast.Call):
            raise TypeError(text)
        fields = {str(keyword.arg): ast.literal_eval(keyword.value) for keyword in call.keywords}
        fields.update(level=Level(fields['level']), status=Status(fields['status']))
        return Decision(**fields)
    except (SyntaxError, TypeError, KeyError) as error:
        raise ValueError(f'a decision cannot be read: {error}') from None


_INVALID = (ValueError, TypeError, LookupError, RecursionError, msgspec.MsgspecError)
# The start of each call: its method, clock readings, rejected writes and sent frames.
_Taped = tuple[RecordedCall, list[int], list[int], list[Sent]]
# The rest of a step: inputs, outputs, slow writes and messages with floats. Earlier releases lack
# the last one or two.
_STEP_PARTS = (list[Any], list[str], list[int], list[bytes])
# A recorded step that is at most this late counts as the planned wake-up.
_WAKE_DELAY_NS_MAX = 10 * MILLISECOND
# The rest of a longer gap between two steps is replayed as a stall.
_EXTRA_STEPS_MAX = 50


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
    before: int | None
    platform: str = ''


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
    :param other_release: whether the recording is from another release, and was therefore read but
        not run.
    :param correction: the differences since a result that this release corrects; None if there is
        no such result.
    :param rounding: the differences that were accepted as rounding; None if there were none.
    :param platform: the recorded robot's processor and numpy; '' before release 0.6.0.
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
    extracted: tuple[Any, ...] = ()
    other_release: bool = False
    correction: Correction | None = None
    rounding: RoundingSummary | None = None
    platform: str = ''


Extract = Callable[[RecordingHeader, Iterable[Input | Output]], Iterable[object]]


class OtherRelease(ValueError):
    """The recording is from another release; this one would send different frames."""


class _RecordedPorts:
    """Fake clock, transport and storage that return the recorded values."""

    def __init__(self) -> None:
        self._times: Iterator[int] = iter(())
        self._full: frozenset[int] = frozenset()
        self._slow: Sequence[int] = ()
        self._writes = 0
        self.sent: list[Sent] = []
        self.frames = 0
        self.last_reading_ns = 0
        self.send_keepalive: Callable[[], None] = lambda: None

    def begin_call(
        self, times: Sequence[int], full: Sequence[int], slow: Sequence[int] = ()
    ) -> None:
        """Prepare for the next call."""
        self._times = iter(times)
        self._full = frozenset(full)
        self._slow = slow
        self._writes = 0
        self.sent = []

    def end_call(self) -> None:
        """Verify that the call consumed all recorded clock readings."""
        left = sum(1 for _ in self._times)
        if left:
            raise Diverged('reads the clock', f'{left} times more', 'no more')

    def now_ns(self) -> int:
        try:
            self.last_reading_ns = next(self._times)
        except StopIteration:
            raise Diverged('reads the clock', 'no more', 'once more') from None
        return self.last_reading_ns

    def send(self, frames: Sequence[Frame]) -> None:
        self.sent += [sent(frame) for frame in frames]
        self.frames += len(frames)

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


class _Calls:
    """
    Iterator over the calls of a recording, up to its end or the first corruption.

    :ivar first: the initial call, which the iteration skips.
    :ivar number: index of the last call yielded.
    :ivar seconds: time from the start of the recording to the last call yielded.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._journal = read_journal(path)
        self.first: Any = next(self._journal, None)
        if self.first is None:
            raise JournalError(f'{path}: the recording is empty')
        self.header = _parse_header(path, self.first)
        self.number = 0
        self.seconds = 0.0
        self._last = RecordedCall.BEGIN
        self._damage = ''

    def __iter__(self) -> Iterator[tuple[RecordedCall, Any]]:
        start_ns = self.first[1][0] if self.first[1] else 0
        try:
            for recorded in self._journal:
                self.number += 1
                with self.locating_errors():
                    self._last, times, _, _ = msgspec.convert(recorded[:4], _Taped)
                    if self._last is RecordedCall.STEP:
                        parts = _STEP_PARTS[: max(2, len(recorded) - 4)]
                        for part, kind in zip(recorded[4:], parts, strict=True):
                            msgspec.convert(part, kind)
                    if times:
                        self.seconds = (times[-1] - start_ns) / SECOND
                yield self._last, recorded
        except JournalDamaged as error:
            self._damage = str(error)

    @contextmanager
    def locating_errors(self) -> Iterator[None]:
        """Convert parse errors into a `JournalError` that names the call."""
        try:
            yield
        except _INVALID as error:
            raise JournalError(f'{self._path}: call {self.number} is invalid: {error}') from None

    def result(self, frames: int, decisions: Sequence[Decision]) -> ReplayResult:
        """Return the result of the calls so far."""
        return ReplayResult(
            robot=self.header.robot,
            incarnation=self.header.incarnation,
            calls=self.number,
            seconds=self.seconds,
            frames=frames,
            decisions=tuple(decisions),
            whole=self._last is RecordedCall.FAREWELL,
            divergence=None,
            damage=self._damage,
            platform=self.header.platform,
        )


def replay(
    path: Path,
    make: Callable[[RecordingHeader], Make],
    extract: Extract = lambda *_: (),
    *,
    rounding: RoundingFilter | None = None,
) -> ReplayResult:
    """
    Replay a recording up to its end, the first corruption or the first divergence.

    A corrected result of an earlier release does not stop it; see corrections.py.

    :param make: returns the runtime factory for the recording's header. If it raises
        `OtherRelease`, the recording is only read.
    :param extract: returns the values to keep from the inputs and outputs of one step.
    :param rounding: a new filter, to accept the rounding of another processor; None compares every
        bit.
    :raises JournalError: if the file is not a recording, its content is invalid, or the runtime
        raises an exception; the message then has the traceback.
    :raises OSError: if the file cannot be read.
    """
    calls = _Calls(path)
    try:
        make_runtime = make(calls.header)
    except OtherRelease:
        return _summarize(calls)
    player = _Player(calls, make_runtime, rounding)
    corrections = player.corrections
    decisions: list[Decision] = []
    extracted: list[object] = []
    divergence = None
    try:
        for inputs, outputs in player.run_calls():
            extracted += extract(calls.header, (*inputs, *outputs))
            decisions += [output.decision for output in outputs if isinstance(output, DecisionMade)]
    except Diverged as diverged:
        divergence = diverged.at(calls.number, calls.seconds)
    except JournalError:
        raise
    # The inputs are not validated again, so that a replay also repeats a crash of the robot.
    except Exception as error:
        if corrections is None or corrections.first is None:
            raise JournalError(
                f'{path}: the robot crashes in call {calls.number}; it did so when it was '
                f'recorded, or the file was edited\n{traceback.format_exc().rstrip()}'
            ) from error
        # The recorded peers answer frames that the corrected robot has never sent.
        divergence = Divergence(calls.number, calls.seconds, 'crashes', 'unknown', repr(error))
    result = replace(
        calls.result(player.ports.frames, decisions),
        divergence=divergence,
        extracted=tuple(extracted),
        rounding=rounding.summary if rounding else None,
    )
    if corrections is None or corrections.first is None:
        return result
    original = _summarize(_Calls(path))
    return replace(
        result, correction=corrections.result(original.decisions), damage=original.damage
    )


class _Player:
    """Runs the calls of a recording on a new runtime, and compares their effects."""

    def __init__(self, calls: _Calls, make_runtime: Make, rounding: RoundingFilter | None) -> None:
        self._calls = calls
        self._make_runtime = make_runtime
        self._rounding = rounding
        self.ports = _RecordedPorts()
        self.corrections: CorrectionComparer | None = None
        if isinstance(make_runtime, UncorrectedRobot):
            self.corrections = CorrectionComparer(make_runtime, rounding)

    def run_calls(self) -> Iterator[tuple[list[Input], list[Output]]]:
        """Yield the inputs and outputs of each call; raise `Diverged` at the first difference."""
        rounding = self._rounding
        runtime = self._boot_runtime()
        previous = RecordedCall.BEGIN
        for call, recorded in self._calls:
            with self._calls.locating_errors():
                _, times, full, _, *more = recorded
                serialized = more[0] if call is RecordedCall.STEP else ()
                inputs = [VALUES.deserialize(item) for item in serialized]
                if rounding is not None:
                    rounding.begin(more[3] if len(more) > 3 else ())
            outputs: list[Output] = []
            is_corrected = self.corrections and self.corrections.first
            if is_corrected and previous is RecordedCall.SLEEP and times:
                outputs += _run_timers(runtime, self.ports, until_ns=times[0])
            # Recordings from earlier releases lack the list of slow writes.
            self.ports.begin_call(times, full, more[2] if len(more) > 2 else ())
            with tapped_encoding(rounding.message) if rounding else nullcontext():
                outputs += _run_call(runtime, call, previous, inputs)
            self._compare_effects(_recorded_effects(recorded), inputs, outputs)
            self.ports.end_call()
            previous = call
            yield inputs, outputs

    def _boot_runtime(self) -> RobotRuntime:
        ports = self.ports
        _, times, full, *_ = self._calls.first
        ports.begin_call(times, full)
        runtime = self._make_runtime(ports, ports, ports, Random(self._calls.header.seed))
        ports.send_keepalive = runtime.send_keepalive
        compare_frames(_recorded_effects(self._calls.first).frames, ports.sent)
        ports.end_call()
        return runtime

    def _compare_effects(
        self, old: CallEffects, inputs: list[Input], outputs: list[Output]
    ) -> None:
        new = CallEffects([repr(output) for output in outputs], self.ports.sent)
        if self.corrections is None:
            compare_outputs(old.outputs, new.outputs, self._rounding)
            compare_frames(old.frames, new.frames)
        else:
            self.corrections.compare(self._calls.number, self._calls.seconds, inputs, old, new)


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


def _run_timers(runtime: RobotRuntime, ports: _RecordedPorts, until_ns: int) -> list[Output]:
    """Wake a corrected runtime while the recorded one slept, or it would assume a stall."""
    outputs: list[Output] = []
    now_ns = ports.last_reading_ns
    for _ in range(_EXTRA_STEPS_MAX):
        ports.begin_call([now_ns], full=())
        now_ns += runtime.sleep_ns()
        if now_ns + _WAKE_DELAY_NS_MAX >= until_ns:
            break
        ports.begin_call([now_ns], full=())
        outputs += runtime.step([])
        runtime.flush()
    return outputs


def _recorded_effects(recorded: Any) -> CallEffects:
    call, _, _, frames, *more = recorded
    outputs = more[1] if call == RecordedCall.STEP else []
    return CallEffects(outputs, [tuple(frame) for frame in frames])


def _summarize(calls: _Calls) -> ReplayResult:
    """Summarize a recording without running it."""
    frames = 0
    decisions: list[Decision] = []
    for _, recorded in calls:
        with calls.locating_errors():
            effects = _recorded_effects(recorded)
            frames += len(effects.frames)
            decisions += filter(None, map(decision_in, effects.outputs))
    return replace(calls.result(frames, decisions), other_release=True)


def _parse_header(path: Path, first: Any) -> RecordingHeader:
    try:
        call, _, _, _ = msgspec.convert(first[:4], _Taped)
        (data,) = first[4:]
        if call != RecordedCall.BEGIN or data['format'] != FORMAT:
            raise JournalError(f'{path}: recorded in another format than {FORMAT}')
        return RecordingHeader(
            robot=msgspec.convert(data['robot'], str),
            settings=msgspec.convert(data['settings'], dict[str, Any]),
            incarnation=msgspec.convert(data['incarnation'], int),
            restored=VALUES.deserialize(data['restored']),
            records=VALUES.deserialize(data['records']),
            records_lost=data['records_lost'],
            seed=int.from_bytes(data['seed'], 'big'),
            # The first release neither recorded nor used this field.
            before=data.get('before'),
            platform=msgspec.convert(data.get('platform', ''), str),
        )
    except JournalError:
        raise
    except _INVALID as error:
        raise JournalError(f'{path}: its header is invalid: {error}') from None
