"""Runtime inputs and outputs of the key-value store."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.keyvalue.protocol.operations import (
    KEY_CHARACTERS_MAX,
    Delete,
    Event,
    Grant,
    Item,
    KeepAlive,
    Operation,
    Put,
    Result,
    Revoke,
    Transaction,
)
from swarm_consensus.features.keyvalue.protocol.validation import (
    check_operation,
    check_size,
    check_transaction,
)

_OPERATIONS = Kinds(((1, Put), (2, Delete), (3, Grant), (4, KeepAlive), (5, Revoke)))
# The smallest key greater than a given key is that key followed by a NUL.
_Bound = Annotated[str, Bounds(length_max=KEY_CHARACTERS_MAX + 1, allow_nul=True)]


@value
class KeyValueRequest(FeatureInput):
    """Local request for an operation on the key-value store."""

    key: int
    operation: Annotated[Operation, _OPERATIONS]
    request_id: str
    timeout_ns: int

    def validate(self) -> None:
        """Raise ValueError if the operation is invalid."""
        check_operation(self.operation)
        if type(self.operation) is Put:
            check_size((self.operation,))


@value
class TransactionRequest(FeatureInput):
    """Local request to change several keys atomically; answered by a KeyValueResponse."""

    key: int
    operation: Transaction
    request_id: str
    timeout_ns: int

    def validate(self) -> None:
        """Raise ValueError if the transaction is invalid."""
        check_transaction(self.operation)
        check_size(self.operation.operations)


@value
class RangeRequest(FeatureInput):
    """
    Local request to read the keys k with `first` <= k < `last`.

    :param last: exclusive upper bound; '' for no bound.
    """

    key: int
    first: _Bound
    last: _Bound
    count_max: Annotated[int, Bounds(maximum=2**32 - 1)]
    linearizable: bool
    timeout_ns: int

    def refused_without_log(self, reason: str) -> RangeResponse | None:
        """Refuse a linearizable read; any other is served from the local state."""
        return RangeResponse(self.key, Status.REFUSED, reason, 0) if self.linearizable else None


@value
class WatchRequest(FeatureInput):
    """
    Local request to watch the keys k with `first` <= k < `last`.

    :param last: exclusive upper bound; '' for no bound.
    :param from_index: first log index whose changes are reported; 0 starts from now.
    """

    key: int
    first: str
    last: str
    from_index: int


@value
class WatchAck(FeatureInput):
    """Acknowledgement of `count` watch events, which frees capacity for as many more."""

    key: int
    count: int


@value
class WatchCancelled(FeatureInput):
    """Cancellation of a watch; it has no response."""

    key: int


KeyValueInput = (
    KeyValueRequest | TransactionRequest | RangeRequest | WatchRequest | WatchAck | WatchCancelled
)


@value
class KeyValueResponse(FeatureOutput):
    """
    Response to a KeyValueRequest; always sent.

    :param status: DECIDED if the operation succeeded.
    :param result: the store's result, if the request reached it; with REFUSED it gives the key's
        current state.
    """

    key: int
    status: Status
    reason: str
    result: Result | None = None


@value
class RangeResponse(FeatureOutput):
    """
    Response to a RangeRequest; always sent.

    :param applied_index: log index at which the items were read; a watch can resume after it.
    :param more: whether the range has more keys after the last item.
    """

    key: int
    status: Status
    reason: str
    applied_index: int
    items: tuple[Item, ...] = ()
    more: bool = False


@value
class WatchBegun(FeatureOutput):
    """Confirmation that a watch is active; its events follow."""

    key: int
    from_index: int


@value
class WatchNotification(FeatureOutput):
    """Watched changes, in log order and each once; must be acknowledged with WatchAck."""

    key: int
    events: tuple[Event, ...]
