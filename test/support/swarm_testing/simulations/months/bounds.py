"""The figures of the table in docs/limits.md, as they follow from the limits that are in force."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
import re

from swarm_consensus.core.log import raft_settings
from swarm_consensus.features.event_log.settings import EVENT_STREAMS, StreamSettings
from swarm_consensus.features.models.node.worker import CHUNKS_BYTES_MAX
from swarm_consensus.features.rollout import store
from swarm_testing.simulations.months.limits import RECORDING_BYTES

JOURNALS_BYTES = 13 << 20
# The write that fills a stream's file or a recording; the soak makes none that is larger.
_WRITE_BYTES = 12_000
# The files of the table's rows. A file that matches none is missing from the manual.
_ROWS = {
    'journals': r'.*(-wal|-shm|-tail|-committed|-pending|\.journal)|(.*/)?\.?lock|objects\.json',
    'database': r'log\.sqlite',
    'memories': r'memories\.db',
    'model': r'rollout/.*',
    'shared models': r'models/.*',
    'recordings': r'recordings/.*\.mcap',
    'backup': r'\.backup/.*',
}


def stream_bound(stream: StreamSettings) -> int:
    """Return the bytes of a stream's closed files and of its open one."""
    return stream.bytes_max + stream.segment_bytes


def disk_bounds(values: Mapping[str, object], streams: Mapping[str, StreamSettings]) -> dict:
    """Return the bytes of each row, given the parameters of a node and its streams."""
    return {
        'replicated state': 2 * raft_settings.SNAPSHOT_BYTES_MAX,
        'Raft log': values['snapshot_log_bytes'],
        'shared state': 2 * values['shared_bytes_max'],
        'built-in streams': sum(stream_bound(streams[name]) for name in EVENT_STREAMS),
        'memories': values['memory_bytes_max'],
        'pushed model': store.CHUNK_BYTES_PER_MODEL,
        'journals': JOURNALS_BYTES,
    }


def excesses(folder: Path, values, streams: Mapping[str, StreamSettings]) -> Iterator[str]:
    """Yield each file that no row covers, and each row or stream that exceeds its bound."""
    bounds = disk_bounds(values, streams)
    bytes_max = {
        'journals': bounds['journals'],
        'database': bounds['replicated state'] + bounds['Raft log'] + bounds['shared state'],
        'memories': bounds['memories'],
        'model': bounds['pushed model'],
        'shared models': CHUNKS_BYTES_MAX,
        'recordings': RECORDING_BYTES + _WRITE_BYTES,
    }
    # A backup stages at most one more copy of the data.
    bytes_max['backup'] = sum(bytes_max.values()) + sum(map(stream_bound, streams.values()))
    used = dict.fromkeys(bytes_max, 0)
    for path in filter(Path.is_file, folder.rglob('*')):
        name = str(path.relative_to(folder))
        row = next((row for row, files in _ROWS.items() if re.fullmatch(files, name)), '')
        if not row and path.parent.name in streams:
            row = str(path.parent.relative_to(folder))
            bytes_max[row] = stream_bound(streams[path.parent.name]) + _WRITE_BYTES
        if row:
            used[row] = used.get(row, 0) + path.stat().st_size
        else:
            yield f'the table lacks {name}'
    for row, size in used.items():
        if size > bytes_max[row]:
            yield f'{row} has {size} bytes, and the table allows {bytes_max[row]}'
