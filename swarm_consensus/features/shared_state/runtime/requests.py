"""
Deduplication of retried changes to the shared state.

A client that gets no response retries, possibly after the robot has rebooted. The change is still
applied only once, because the request id is persisted together with its effect. The most recent ids
are kept with their results in a ring buffer of records. Older ids are kept in `SeenIds`, whose
changed buckets are written once for each turn of the ring.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.seen_ids import IdPosition, SeenIds, position_of
from swarm_consensus.core.radio.runtime.message_kinds import record_codec
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.shared_state.manifest import MANIFEST

PREFIX = 'shared_request/'
SEEN_PREFIX = 'shared_seen/'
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


@value
class SeenBucket:
    """One bucket of `SeenIds`."""

    id_class: int
    number: int
    groups: bytes


_REQUESTS: Codec[DoneRequest] = record_codec(MANIFEST, PREFIX)
_BUCKETS: Codec[SeenBucket] = record_codec(MANIFEST, SEEN_PREFIX)


class RecentRequests:
    """
    Cache of the most recently completed requests.

    :param records: records of the ring buffer and the buckets, as restored from the store.
    :raises MalformedError: if a record is malformed.
    """

    def __init__(self, records: Iterable[Record]) -> None:
        stored = [(each.key, each.data) for each in records if each.data is not None]
        done = [_REQUESTS.decode(data) for key, data in stored if key.startswith(PREFIX)]
        buckets = [_BUCKETS.decode(data) for key, data in stored if key.startswith(SEEN_PREFIX)]
        try:
            self._seen = SeenIds((each.id_class, each.number, each.groups) for each in buckets)
        except ImageError as error:
            raise MalformedError(str(error)) from error
        done.sort(key=lambda each: each.number)
        self._number = done[-1].number if done else 0
        self._found = OrderedDict((each.request_id, each.found) for each in done)
        self._unkept: list[Record] = []
        # The ids that may be stored only in the ring buffer.
        self._only_in_ring: list[IdPosition] = []
        for each in done:
            self._see(each.request_id)

    def has_expired(self, request_id: str) -> bool:
        """Return whether a request has completed, but its result is no longer cached."""
        if not request_id or request_id in self._found:
            return False
        return position_of(request_id) in self._seen

    def _see(self, request_id: str) -> None:
        position = position_of(request_id)
        self._seen.add(position)
        self._only_in_ring.append(position)

    def outcome(self, request_id: str) -> bool | None:
        """Return the result of a completed request, or None if the id is unknown."""
        return self._found.get(request_id)

    def done(self, request_id: str, found: bool) -> None:
        """Record a request that has just completed."""
        if len(self._only_in_ring) >= REMEMBERED_MAX:
            # This request overwrites the oldest of them.
            self._unkept += [
                Record(f'{SEEN_PREFIX}{row[0]}/{row[1]}', _BUCKETS.encode(SeenBucket(*row)))
                for row in self._seen.rows(self._only_in_ring)
            ]
            self._only_in_ring.clear()
        self._see(request_id)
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
