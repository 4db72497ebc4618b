"""
The longest step of a robot's loop during a snapshot, and the size of the state with `keep`.

One runtime runs on a virtual clock and a real disk, and is filled through its requests. Its steps
are timed on the wall clock, from the entry at which a snapshot is due until that is stored.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from itertools import islice
from pathlib import Path
from random import Random
import tempfile
import time
from typing import Any

from bench.rows import percentile, row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import ProposeRequest
from swarm_consensus.core.decide.values.ledger import SUBJECTS_MAX
from swarm_consensus.core.decide.values.types import ANY_REVISION
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.state.snapshots import encode_state
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.storage.sqlite import SqliteStorage
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.keyvalue.protocol.store import KEYS_MAX
from swarm_consensus.simulation.robot_settings import settings_of

HEARTBEAT_MS = 100.0
SNAPSHOT_ENTRIES = 10_000
BATCH = 500
# With this value, the subjects and the keys reach their limits of count and bytes about together.
VALUE = bytes(90)


class _Disk(SqliteStorage):
    snapshot_index = 0

    def write(self, persist: Persist, records: Sequence[Any] = ()) -> None:
        super().write(persist, records)
        if persist.snapshot is not None:
            self.snapshot_index = persist.snapshot.mark.index


class _Robot:
    """A swarm of one robot; also its clock and its transport."""

    def __init__(self, disk: _Disk, keep_s: int) -> None:
        text = (
            f'swarm: bench\nrobots: 1\nconsensus: {{snapshot_entries: {SNAPSHOT_ENTRIES}}}\n'
            f'subjects:\n  sign: {{labels: [go, stop], revise: never, keep: {keep_s}}}\n'
        )
        config = settings_of(parse_swarm(text, 'swarm.yaml'))[0].config
        self._now_ns = 0
        self._tick_ns = config.tick_ns
        self.disk = disk
        self.runtime = RobotRuntime(
            config,
            clock=self,
            transport=self,
            storage=disk,
            incarnation=disk.boot(1),
            restored=disk.load().restored,
            random=Random(1),
        )
        self.idle(5)

    def now_ns(self) -> int:
        return self._now_ns

    def send(self, frames: Sequence[Any]) -> None:
        pass

    def step(self, inputs: Sequence[Input] = ()) -> float:
        """Run one tick, and return its duration in ms."""
        self._now_ns += self._tick_ns
        began = time.perf_counter()
        self.runtime.step(inputs)
        return (time.perf_counter() - began) * 1e3

    def idle(self, seconds: float) -> list[float]:
        return [self.step() for _ in range(round(seconds * SECOND / self._tick_ns))]

    def feed(self, requests: Iterable[Input], pause_s: float = 0.0) -> None:
        remaining = iter(requests)
        while batch := list(islice(remaining, BATCH)):
            self.step(batch)
            self.idle(pause_s)


@contextmanager
def _robot(keep_s: int = 0) -> Iterator[_Robot]:
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(_Disk(Path(folder), swarm='bench', robot='robot_1')) as disk,
        tamed_garbage_collector(),
    ):
        yield _Robot(disk, keep_s)


def _proposal(number: int, value: bytes = b'') -> ProposeRequest:
    return ProposeRequest(number, f'sign/object_{number}', 'stop', value, ANY_REVISION, '', SECOND)


def _put(number: int) -> KeyValueRequest:
    return KeyValueRequest(number, Put(f'key/{number:06}', VALUE), f'put {number}', SECOND)


def _longest_step_ms(robot: _Robot) -> float:
    state = robot.runtime.state
    robot.feed([_proposal(0)] * (-(state.index + 1) % SNAPSHOT_ENTRIES))
    robot.idle(20)
    durations_ms = [robot.step([_proposal(0)]), *robot.idle(20)]
    if robot.disk.snapshot_index != state.index:
        raise RuntimeError('the snapshot was not stored within the timed steps')
    return max(durations_ms)


def _stall_row() -> dict[str, Any]:
    with _robot() as robot:
        robot.feed(_proposal(number, VALUE) for number in range(SUBJECTS_MAX))
        robot.feed(map(_put, range(KEYS_MAX)))
        state = robot.runtime.state
        if (len(state.ledger.in_force), len(state.keyvalue)) != (SUBJECTS_MAX, KEYS_MAX):
            raise RuntimeError('the state is not at its limits')
        samples = [round(_longest_step_ms(robot), 1) for _ in range(3)]
    name = f'longest step during a snapshot of {SUBJECTS_MAX:,} subjects and {KEYS_MAX:,} keys'
    return row(name, percentile(samples, 50), 'ms', goal=HEARTBEAT_MS) | {'samples': samples}


def _growth_row() -> dict[str, Any]:
    sizes = []
    with _robot(keep_s=20) as robot:
        for numbers in (range(50_000), range(50_000, 500_000)):
            robot.feed(map(_proposal, numbers), pause_s=0.48)
            if robot.runtime.state.ledger.current(_proposal(numbers[-1]).subject) is None:
                raise RuntimeError('the last object was not decided')
            sizes.append(len(encode_state(robot.runtime.state)))
    name = 'state after 500,000 objects with keep, over that after 50,000'
    return row(name, sizes[1] / sizes[0], 'times', goal=1.2)


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return [_stall_row(), _growth_row()]


if __name__ == '__main__':
    for each in rows():
        print(f'{each["name"]}: {each["value"]:.2f} {each["unit"]}', *each.get('samples', ()))
