"""
Recordings: `swarm replay` describes a file or raises one of its errors, and so does the repair.

An input is the list of calls, which gets right checksums here, or else the bytes of the file.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from mcap.writer import CompressionType, Writer
import msgspec

from fuzz import robot
from fuzz.sandbox import FOLDER
from fuzz.trees import mutate as mutate
from swarm_consensus.cli.replay import describe
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.recording.journal import JournalWriter, read_journal
from swarm_consensus.core.loop.recording.mending import mend
from swarm_consensus.core.loop.recording.origin import this_origin
from swarm_consensus.core.loop.recording.recorder import RecordedRuntime
from swarm_consensus.core.loop.recording.replay import RecordingHeader, replay
from swarm_consensus.core.loop.recording.rounded import RoundingFilter
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.ros.node.recording import runtime_factory, settings_of
from swarm_consensus.core.storage.memory import MemoryDisk
from swarm_consensus.core.storage.recovery import open_recovering
from swarm_consensus.features.mapping.objects.cli.replay import pages_in

_FILE = FOLDER / 'recording.mcap'
_TOPIC = '/r1/recording'


def _new_file() -> Path:
    for path in FOLDER.glob(f'{_FILE.name}*'):
        path.unlink()
    return _FILE


def _record(frames: int) -> list[Any]:
    disk = MemoryDisk()
    disk.restore(robot.scene().disk)
    opened = open_recovering(disk, robot=robot.ROBOT, now_ms=0)
    settings = settings_of(robot.settings(robot.ROBOT))
    begun = RecordingHeader(
        robot.ROBOT, settings, opened.incarnation, opened.restored, (), False, 1, opened.before
    )
    times = iter(range(0, 10 * SECOND, SECOND // 50))
    world: Any = SimpleNamespace(now_ns=lambda: next(times), send=lambda frames: None)
    runtime = RecordedRuntime(
        _new_file(),
        robot=robot.ROBOT,
        settings=settings,
        opened=opened,
        clock=world,
        transport=world,
        make=runtime_factory(begun),
        seed=1,
        wall_ns=lambda: 0,
    )
    runtime.step(robot.local_inputs(robot.ROBOT)[-2:] if frames else [])
    runtime.step([FrameArrived(*frame) for frame in robot.scene().frames[:frames]])
    runtime.sleep_ns()
    runtime.announce_shutdown()
    runtime.close()
    return list(read_journal(_FILE))


def seeds() -> Iterator[bytes]:
    """Yield recordings as calls and as files, one of them in compressed chunks."""
    for frames in (6, 0):
        calls = _record(frames)
        yield msgspec.msgpack.encode(calls)
    # A recording of other code is only read.
    calls[0][4]['source'] = ''
    decision = (
        "Decision(subject='a', choice='b', level=<Level.FUSED: 1>, status=<Status.DECIDED: 1>, "
        'index=0)'
    )
    calls[1][5] = [f'DecisionMade(decision={decision})']
    yield msgspec.msgpack.encode(calls)
    _write(calls)
    whole = _FILE.read_bytes()
    yield from (whole, whole[:-200])
    with _new_file().open('wb') as file:
        writer = Writer(file, compression=CompressionType.ZSTD, enable_crcs=False)
        writer.start()
        writer.add_message(writer.register_channel(_TOPIC, 'cdr', 0), 0, bytes(100), 0, 1)
        writer.finish()  # type: ignore[no-untyped-call]
    yield _FILE.read_bytes()[:-10]


def _write(calls: list[Any]) -> None:
    with JournalWriter(_new_file(), _TOPIC) as journal:
        for call in calls:
            journal.write(0, call)


def _as_of_this_code(calls: list[Any]) -> list[Any]:
    """Keep the corpus replayable after the source changes; an empty hash stands for other code."""
    match calls:
        case [[_, _, _, _, dict() as header], *_] if header.get('source') != '':
            header.update(version=this_origin().version, source=this_origin().source)
    return calls


def run(data: bytes) -> None:
    """Replay a recording, and repair it."""
    try:
        _write(_as_of_this_code(msgspec.msgpack.decode(data, type=list)))
    except (msgspec.MsgspecError, ValueError, RecursionError):
        _new_file().write_bytes(data)
    try:
        found = replay(_FILE, runtime_factory, pages_in, rounding=RoundingFilter())
    except (ValueError, KeysError):
        pass
    else:
        describe(found)
    with suppress(ValueError):
        if mend(_FILE):
            assert mend(_FILE) is None
