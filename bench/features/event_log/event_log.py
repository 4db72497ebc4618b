"""
Event log streams on one disk, compared with plain SQLite appends and MCAP writes.

All three write the same records with the same syncs, in turn, in this process. Replica catch-up is
simulated with a byte budget. appends.py and capture.py measure real robots.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
import os
from pathlib import Path
import sqlite3
import statistics
import tempfile
import time
from typing import Any

from mcap.writer import CompressionType, Writer
from swarm_testing.simulations.event_log.catching_up import CatchingUp

from bench.features.event_log.capture import capture_row
from bench.rows import percentile, row
from swarm_consensus.core.storage.files import Folder
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.stream import Stream

ROUNDS = 5
# Record size in bytes, records per batch, and number of batches.
SINGLE, SMALL, LARGE = (100, 1, 200), (100, 500, 100), (10_000, 10, 100)
GOAL_RATE, GOAL_MS, GOAL_SHARE = 20_000, 3.0, 0.8
# Send budget per robot in bytes per second, and seconds needed to copy the backlog: one hour of
# five 1 kB records per second.
BUDGET, COPYING_S = 100_000, 180
ELECTIONS = 15

# Writes `count` records of `size` bytes with one sync.
Write = Callable[[int, int], object]


def ours(folder: Path) -> Write:
    """Return a function that writes to a stream."""
    stream = Stream(Folder(folder), 'bench', StreamSettings(bytes_max=1 << 30))
    channel = Channel('/bench')
    number = 0

    def write(size: int, count: int) -> None:
        nonlocal number
        records = tuple([NewRecord(bytes(size), channel) for _ in range(count)])
        stream.append([RecordAppend(records, 'bench', number + 1)], time.time_ns())
        number += count

    return write


def sqlite(folder: Path) -> Write:
    """Return a function that writes to an SQLite table."""
    database = sqlite3.connect(folder / 'bench.sqlite', isolation_level=None)
    database.execute('PRAGMA journal_mode = WAL')
    database.execute('PRAGMA synchronous = FULL')
    database.execute('CREATE TABLE records (offset INTEGER PRIMARY KEY, time INTEGER, data BLOB)')

    def write(size: int, count: int) -> None:
        now_ns = time.time_ns()
        database.execute('BEGIN')
        rows = [(now_ns, bytes(size)) for _ in range(count)]
        database.executemany('INSERT INTO records (time, data) VALUES (?, ?)', rows)
        database.execute('COMMIT')

    return write


def plain_mcap(folder: Path) -> Write:
    """Return a function that writes to an MCAP file, one chunk per sync."""
    file = open(folder / 'bench.mcap', 'wb')
    writer = Writer(file, compression=CompressionType.NONE)
    writer.start()
    channel = writer.register_channel('/bench', '', 0)

    def write(size: int, count: int) -> None:
        now_ns = time.time_ns()
        for _ in range(count):
            writer.add_message(channel, now_ns, bytes(size), now_ns)
        writer.flush()  # type: ignore[no-untyped-call]
        os.fdatasync(file.fileno())

    return write


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    ways = {'ours': ours, 'SQLite': sqlite, 'mcap': plain_mcap}
    # Duration of each write in seconds, by backend and load.
    times: dict[tuple[str, tuple[int, int, int]], list[float]] = defaultdict(list)
    for _ in range(ROUNDS):
        for name, way in ways.items():
            with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder:
                write = way(Path(folder))
                for load in (SINGLE, SMALL, LARGE):
                    size, count, writes = load
                    for _ in range(writes):
                        begun_s = time.perf_counter()
                        write(size, count)
                        times[name, load].append(time.perf_counter() - begun_s)

    def rate(name: str, load: tuple[int, int, int]) -> float:
        return load[1] / statistics.mean(times[name, load])

    def middle(name: str) -> float:
        return 1e3 * percentile(times[name, SINGLE], 50)

    copying = CatchingUp(1, BUDGET, COPYING_S).run()
    idle_ms, busy_ms = CatchingUp(1, BUDGET, COPYING_S).run_elections(ELECTIONS)
    return [
        row(
            *('100 B records on one robot, one at a time, p50', middle('ours'), 'ms'),
            goal=GOAL_MS, peer='SQLite', peer_value=middle('SQLite'),
        ),
        row(
            *('100 B records on one robot, 500 together', rate('ours', SMALL), '1/s', 'higher'),
            goal=GOAL_RATE, peer='SQLite', peer_value=rate('SQLite', SMALL),
        ),
        row(
            *('10 kB records on one robot, 10 together', rate('ours', LARGE), '1/s', 'higher'),
            goal=GOAL_SHARE * rate('mcap', LARGE), peer='mcap', peer_value=rate('mcap', LARGE),
        ),
        row(
            *('budget of 100 kB/s used to catch up an hour', 100 * copying.share, '%'),
            better='higher', goal=100 * GOAL_SHARE,
        ),
        row(
            *('slowest commit meanwhile, simulated', copying.busy_ms[1], 'ms'),
            goal=2 * copying.idle_ms[1],
        ),
        row('election meanwhile, simulated, p50', busy_ms, 'ms', goal=2 * idle_ms),
        capture_row(),
    ]  # fmt: skip
