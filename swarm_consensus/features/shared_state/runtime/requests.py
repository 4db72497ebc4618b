"""
Deduplication of retried changes to the shared state.

A client that gets no response retries, possibly after the robot has rebooted. The change is still
applied only once, because the request id is persisted together with its effect. The most recent ids
are kept in a ring buffer of records.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime.wire import record_codec
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.features.shared_state.manifest import MANIFEST

PREFIX = 'shared_request/'
REMEMBERED_MAX = 1024


@value
class DoneRequest:
    """
    A completed request.

    :param number: sequence number on this robot, across all boots.
    :param found: the `found` value of the response.
    """

    number: int
    request_id: str
    found: bool


_REQUESTS: Codec[DoneRequest] = record_codec(MANIFEST, PREFIX)


class RecentRequests:
    """
    Cache of the most recently completed requests.

    :param records: records of the ring buffer, as restored from the store.
    :raises MalformedError: if a record is malformed.
    """

    def __init__(self, records: Iterable[Record]) -> None:
        done = [_REQUESTS.decode(record.data) for record in records if record.data is not None]
        done.sort(key=lambda each: each.number)
        self._number = done[-1].number if done else 0
        self._found = OrderedDict((each.request_id, each.found) for each in done)
        self._unkept: list[Record] = []

    def outcome(self, request_id: str) -> bool | None:
        """Return the result of a completed request, or None if the id is unknown."""
        return self._found.get(request_id)

    def done(self, request_id: str, found: bool) -> None:
        """Record a request that has just completed."""
        self._number += 1
        self._found[request_id] = found
        if len(self._found) > REMEMBERED_MAX:
            self._found.popitem(last=False)
        self._unkept.append(
            Record(
                f'{PREFIX}{self._number % REMEMBERED_MAX}',
                _REQUESTS.encode(DoneRequest(self._number, request_id, found)),
            )
        )

    @property
    def unkept(self) -> tuple[Record, ...]:
        """Return the records that are not durable yet."""
        return tuple(self._unkept)

    def kept(self) -> None:
        """Mark the pending records as persisted."""
        self._unkept.clear()
