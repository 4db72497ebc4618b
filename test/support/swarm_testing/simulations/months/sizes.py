"""Measures each table and file of a robot, whatever its feature, and finds those that grow."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from enum import Enum
from functools import cache
from pathlib import Path
import re
import shutil
import sqlite3
from tempfile import TemporaryDirectory

_CONTAINERS = (dict, list, set, frozenset, tuple, deque)
_SCALARS = frozenset({int, float, str, bool, type(None)})
# Numbers and hashes in a name distinguish the parts of one table, such as a stream's segments.
_SERIAL = re.compile('[0-9a-f]{16,}|[0-9]+')
# Counters and names get more digits, a database keeps its peak size, and small tables fluctuate.
BYTES_TOLERANCE = 1.1
SLACK = {'bytes': 256, 'items': 6, 'files': 2, 'pages': 3}
# A ring of up to so many items may fill on any day, and cannot leak.
SMALL_RING_ITEMS = 64


def table_sizes(roots: Iterable[object]) -> Counter[str]:
    """Return the items and bytes that each attribute holds, in all objects that the roots reach."""
    sizes: Counter[str] = Counter()
    seen: set[int] = set()
    waiting = [('', root) for root in roots]
    while waiting:
        name, item = waiting.pop()
        if type(item) in _SCALARS or id(item) in seen:
            continue
        seen.add(id(item))
        if isinstance(item, deque) and 0 < (item.maxlen or 0) <= SMALL_RING_ITEMS:
            continue
        if isinstance(item, bytes | bytearray):
            sizes[f'{name} bytes'] += len(item)
        elif isinstance(item, _CONTAINERS):
            sizes[f'{name} items'] += len(item)
            waiting += [(name, x) for x in (item.values() if isinstance(item, dict) else item)]
        elif (slots := _slots(type(item))) is not None:
            for key in (*slots, *getattr(item, '__dict__', ())):
                waiting.append((f'{type(item).__name__}.{key}', getattr(item, key, None)))
    return sizes


@cache
def _slots(kind: type) -> tuple[str, ...] | None:
    """Return the slots of a class that is part of a robot, or None for any other."""
    module = kind.__module__
    if not module.startswith('swarm_consensus.') or '.simulation.' in module:
        return None
    if issubclass(kind, Enum):
        return None
    slots = (key for base in kind.__mro__ for key in vars(base).get('__slots__', ()))
    return tuple(key for key in slots if not key.startswith('__'))


def file_sizes(folder: Path) -> Counter[str]:
    """Return the bytes and the number of each kind of file, and the rows of each database."""
    sizes: Counter[str] = Counter()
    for path in folder.rglob('*'):
        name = _SERIAL.sub('N', str(path.relative_to(folder)))
        sizes[f'{name} files'] += 1
        if path.suffix in ('.sqlite', '.db'):
            for part, size in _database_sizes(path):
                sizes[f'{name} {part}'] += size
        elif path.is_file():
            sizes[f'{name} bytes'] += path.stat().st_size
    return sizes


def _database_sizes(path: Path) -> Iterator[tuple[str, int]]:
    """Yield the pages after a checkpoint, and the rows of each table and kind of record."""
    with TemporaryDirectory(dir=path.parents[2]) as copies:
        # Opening the original would recover it from the power cut, which is the robot's job.
        for part in (path, *path.parent.glob(f'{path.name}-wal')):
            shutil.copy(part, copies)
        with closing(sqlite3.connect(Path(copies, path.name))) as database:
            query = database.execute
            query('PRAGMA synchronous = OFF')
            yield 'pages', query('PRAGMA page_count').fetchone()[0]
            for (table,) in query("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall():
                if table == 'record':
                    for (key,) in query('SELECT CAST(key AS TEXT) FROM record'):
                        yield f'record {key.partition("/")[0]} items', 1
                else:
                    yield f'{table} items', query(f'SELECT count(*) FROM "{table}"').fetchone()[0]


def growing(days: Sequence[Mapping[str, int]]) -> dict[str, list[int]]:
    """
    Return the daily sizes of whatever is not level in the second half of the days.

    A table grows if it is larger on each day of the last quarter than on any day of the first half.
    """
    half, quarter = len(days) // 2, len(days) // 4
    found = {}
    for name in sorted(days[-1]):
        sizes = [day.get(name, 0) for day in days]
        unit = name.rpartition(' ')[2]
        tolerance = BYTES_TOLERANCE if unit == 'bytes' else 1
        if min(sizes[-quarter:]) > tolerance * max(sizes[:half]) + SLACK[unit]:
            found[name] = sizes
    return found
