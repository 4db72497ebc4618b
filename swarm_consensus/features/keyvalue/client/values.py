"""Result types of the key-value client, and the event filter for watches."""

from __future__ import annotations

from enum import IntEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Item, ResultStatus
from swarm_consensus.msg import KeyEvent as KeyEventMessage
from swarm_consensus.srv import KeyValue, Range, Transaction


@value
class KeyChange(Outcome):
    """
    The result of a change to the key-value store.

    :param status: DECIDED if the change was applied; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param result: the store's result; None if the store was not reached or did not respond.
    :param index: log index of the entry that holds the change.
    :param version: version of the key after the change; 0 if the key does not exist.
    :param modified_index: log index of the key's last change; 0 if the key does not exist.
    :param lease: the lease that was granted, kept alive or revoked.
    :param ttl: time to live of the lease, s.
    """

    _asked = 'the key-value store'

    status: Status
    reason: str
    result: ResultStatus | None = None
    index: int = 0
    version: int = 0
    modified_index: int = 0
    lease: int = 0
    ttl: float = 0.0


def key_change_from(response: KeyValue.Response | Transaction.Response) -> KeyChange:
    """
    Convert a `KeyValue` or `Transaction` response to a `KeyChange`.

    :raises ValueError: a status or result that this version does not know.
    """
    no_result = response.result == KeyValue.Response.NOT_ASKED
    result = None if no_result else ResultStatus(response.result)
    return from_message(KeyChange, response, result=result)


def key_change_of(response: KeyValueResponse) -> KeyChange:
    """Convert a response of the local channel to a `KeyChange`."""
    result = response.result
    if result is None:
        return KeyChange(response.status, response.reason)
    return KeyChange(
        *(response.status, response.reason, result.status, result.index, result.version),
        *(result.modified_index, result.lease, result.ttl_ms * 1e-3),
    )


@content('items')
@value
class KeyRange(Answer):
    """
    The result of a read of the key-value store.

    :param status: DECIDED if the read was served; otherwise NO_QUORUM, REFUSED or UNKNOWN.
    :param items: the items, in key order.
    :param more: whether more keys follow the last item.
    :param applied_index: log index of this state; `key_events` can continue from the next one.
    """

    _asked = 'the key-value store'

    status: Status
    reason: str
    items: tuple[Item, ...] = ()
    more: bool = False
    applied_index: int = 0

    @property
    def item(self) -> Item | None:
        """The first item, or None if there is none; raises `NoAnswerError` if not served."""
        return self.items[0] if self.items else None

    @property
    def value(self) -> bytes | None:
        """The value of `item`, or None if there is none; raises `NoAnswerError` if not served."""
        return self.items[0].value if self.items else None


def key_range_from(response: Range.Response) -> KeyRange:
    """
    Convert a `Range` response to a `KeyRange`.

    :raises ValueError: a status that this version does not know.
    """
    return from_message(KeyRange, response)


def key_range_of(response: RangeResponse) -> KeyRange:
    """Convert a response of the local channel to a `KeyRange`."""
    return KeyRange(
        response.status, response.reason, response.items, response.more, response.applied_index
    )


class KeyEventKind(IntEnum):
    """Type of a key event."""

    PUT = KeyEventMessage.PUT
    DELETED = KeyEventMessage.DELETED
    EXPIRED = KeyEventMessage.EXPIRED  # its lease expired
    COMPACTED = KeyEventMessage.COMPACTED  # changes before `index` are missing: read the range


@value
class KeyEvent:
    """
    A change to a key, or a notification that changes were missed.

    :param value: value after a PUT; otherwise empty.
    :param version: version of the key after the change; 0 if it was deleted.
    :param index: log index of the change; for COMPACTED, the index from which no changes are
        missing.
    """

    kind: KeyEventKind
    key: str
    value: bytes
    version: int
    index: int


def key_event_from(message: KeyEventMessage) -> KeyEvent:
    """
    Return the event in a message.

    :raises ValueError: the kind is unknown to this version.
    """
    return from_message(KeyEvent, message)


class KeyEventFilter:
    """
    Forwards the changes that match a watch, once each and in log order.

    A restarted robot republishes its log; these duplicates are detected by log index. Messages that
    DDS dropped for a slow subscriber are detected by sequence number and reported as COMPACTED.

    :param prefix: prefix of the keys; empty for all keys.
    :param from_index: log index of the first change to forward.
    """

    def __init__(self, prefix: str, from_index: int = 1) -> None:
        self._prefix = prefix
        self._sequence = 0
        self._index = from_index - 1
        # Keys already forwarded at this index; an ending lease deletes all its keys at one index.
        # None means all.
        self._keys: set[str] | None = None

    def moved(self) -> None:
        """Reset the sequence number after a failover, since each robot has its own."""
        self._sequence = -1

    def take(self, message: KeyEventMessage) -> KeyEvent | None:
        """
        Return the event to forward for the next message, or None.

        :raises ValueError: the kind is unknown to this version.
        """
        gap = message.sequence not in (1, self._sequence + 1)
        self._sequence = message.sequence
        event = key_event_from(message)
        if event.kind is KeyEventKind.COMPACTED:
            return self._missing_before(event.index) if event.index > self._index + 1 else None
        if self._knows(event):
            return None
        if gap:
            return self._missing_before(event.index + 1)
        if event.index > self._index or self._keys is None:
            self._index, self._keys = event.index, set()
        self._keys.add(event.key)
        return event if event.key.startswith(self._prefix) else None

    def _knows(self, event: KeyEvent) -> bool:
        if event.index == self._index:
            return self._keys is None or event.key in self._keys
        return event.index < self._index

    def _missing_before(self, index: int) -> KeyEvent:
        self._index, self._keys = index - 1, None
        return KeyEvent(KeyEventKind.COMPACTED, '', b'', 0, index)
