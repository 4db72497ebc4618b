"""Tests of stream copies: the format that enables them, and offsets after a disk change."""

from __future__ import annotations

import pytest
from swarm_testing.simulations.event_log.robots import BOOT_RECORDS, RobotLogs

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.event_log.protocol.holders import holders
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    Channel,
    NewRecord,
    RecordAppend,
)
from swarm_consensus.features.event_log.settings import EventLogSettings, StreamSettings
from swarm_consensus.features.event_log.store.book import Key

ROBOTS = ('r1', 'r2', 'r3')
OTHER = holders('r1', 'notes', 2, ROBOTS)[1]


def swarm() -> RobotLogs:
    configs = [
        RuntimeConfig(swarm='zoo', robot=robot, robots=ROBOTS, policies=(), name_probe_ns=0).having(
            EventLogSettings(copies=True)
        )
        for robot in ROBOTS
    ]
    logs = RobotLogs(1, configs, {'notes': 2}, StreamSettings())
    run(logs, 10)
    return logs


def run(logs: RobotLogs, seconds: float) -> None:
    logs.world.run(logs.world.now_ns + int(seconds * SECOND))


def append(logs: RobotLogs, text: str, copies: int) -> list[Appended]:
    """Append a record at r1; return a list with its acknowledgement, if any."""
    told: list[Appended] = []
    record = NewRecord(text.encode(), Channel('/notes'))
    logs.append('r1', 'notes', RecordAppend((record,)), copies, told.append)
    run(logs, 1)
    return told


def copy(logs: RobotLogs, robot: str) -> dict[int, bytes]:
    """Return a robot's records of r1's stream, by offset."""
    stream = logs.logs[robot].book.opened(Key('r1', 'notes'), 0, make=False)
    records = () if stream is None else stream.read(stream.start).records
    return {record.offset: record.data for record in records}


@pytest.mark.slow
def test_robot_with_new_disk_restores_records_and_continues_offsets() -> None:
    logs = swarm()
    assert append(logs, 'a', 2) == [Appended(0)]
    logs.world.crash('r1')
    logs.shelves['r1'].folders.clear()
    logs.world.start('r1')
    run(logs, 10)
    assert append(logs, 'b', 2) == [Appended(1)]
    assert copy(logs, 'r1') == copy(logs, OTHER) == {0: b'a', 1: b'b'}


@pytest.mark.slow
def test_offsets_are_not_reused_while_copy_holder_is_offline() -> None:
    logs = swarm()
    assert append(logs, 'a', 2) == [Appended(0)]
    logs.world.crash('r1')
    logs.world.crash(OTHER)
    logs.shelves['r1'].folders.clear()
    logs.world.start('r1')
    run(logs, 15)
    (result,) = append(logs, 'b', 1)
    assert result.offset == 2 * BOOT_RECORDS
    logs.world.start(OTHER)
    run(logs, 10)
    assert copy(logs, OTHER) == {0: b'a', result.offset: b'b'}


@pytest.mark.slow
def test_copy_that_diverges_from_writer_is_set_aside() -> None:
    """The writer's disk was restored from an old backup while the holder of the copy was down."""
    logs = swarm()
    assert append(logs, 'a', 2) == [Appended(0)]
    older = dict(logs.shelves['r1'].folders[Key('r1', 'notes')].files)
    assert append(logs, 'b', 2) == [Appended(1)]
    logs.world.crash('r1')
    logs.world.crash(OTHER)
    logs.shelves['r1'].folders[Key('r1', 'notes')].files = older
    logs.world.start('r1')
    run(logs, 15)
    assert append(logs, 'other', 1) == [Appended(1)]
    logs.world.start(OTHER)
    run(logs, 10)
    assert copy(logs, OTHER) == {0: b'a', 1: b'other'}
    assert len(logs.shelves[OTHER].aside) == 1
    assert any('differ from the local copy' in warning for warning in logs.warnings)
