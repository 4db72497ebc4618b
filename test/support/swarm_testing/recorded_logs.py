"""Event logs in memory, which the views read as they read a robot's."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client.values import LogPage
from swarm_consensus.views.history.reader import EventLogReader

# The time of writing and the value of each record, by robot and stream.
Logs = dict[tuple[str, str], list[tuple[float, Any]]]


def reader_of(logs: Logs) -> EventLogReader:
    async def read(
        robot, stream, *, offset=0, since=None, new=False, crossing=None, key='', count_max, timeout
    ):
        if (robot, stream) not in logs:
            return LogPage(Status.REFUSED, f"there is no stream '{stream}'")
        records = [
            SimpleNamespace(offset=n, published_ns=round(time_s * 1e9), data=b'', value=value)
            for n, (time_s, value) in enumerate(logs[robot, stream])
        ]
        if new or crossing is not None:
            offset = len(records)
        elif key:
            keyed = (
                x.offset
                for x in records
                if isinstance(x.value, dict) and x.value.get('subject') == key
            )
            offset = max(keyed, default=len(records))
        elif since is not None:
            offset = sum(x.published_ns < since * 1e9 for x in records)
        page = records[offset : offset + count_max]
        return LogPage(Status.DECIDED, '', tuple(page), offset + len(page), len(records))

    return EventLogReader(read)
