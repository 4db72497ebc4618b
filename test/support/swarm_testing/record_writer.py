"""
Writes records until killed, with and without log entries, as a robot does in agreements.

Each write is determined by its number, so the test can compute the expected state.
"""

from __future__ import annotations

import os
from pathlib import Path
import random
import sys

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState
from swarm_consensus.core.storage.port import Recovered, Storage
from swarm_consensus.core.storage.sqlite import SqliteStorage

_NUMBER = 'number'
_LOG_ENTRIES_MAX = 200


def last_number(state: Recovered) -> int:
    """Return the number of the last write in a state; 0 before the first."""
    for record in state.records:
        if record.key == _NUMBER and record.data is not None:
            return int(record.data)
    return 0


def write_next(storage: Storage, number: int) -> None:
    """Perform write `number`: records only, or records together with a log batch."""
    rng = random.Random(number)
    records = [Record(_NUMBER, b'%d' % number)]
    for key in rng.sample(range(200), rng.choice([1, 1, 7, 31])):
        data = b'%d:%d ' % (key, number) * rng.choice([0, 30, 60, 900])
        records.append(Record(f'r{key}', None if rng.random() < 0.3 else data))
    if number % 3:
        storage.write_records(records)
        return
    # The index periodically restarts at 1, which truncates the log.
    index = (number // 3 - 1) % _LOG_ENTRIES_MAX + 1
    entry = Entry(index, number, EntryKind.COMMAND, b'%d ' % number * rng.randrange(40))
    storage.write(Persist(HardState(number, 'r2'), (entry,)), records)


def main() -> None:
    """Write in a loop, and print the number of each completed write."""
    storage = SqliteStorage(Path(sys.argv[1]), swarm='team', robot='r1')
    os.write(1, b'boot %d\n' % storage.boot(0))
    number = last_number(storage.load())
    while True:
        number += 1
        write_next(storage, number)
        os.write(1, b'wrote %d\n' % number)


if __name__ == '__main__':
    main()
