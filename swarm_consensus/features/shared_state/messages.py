"""Runtime inputs and outputs of the shared state."""

from __future__ import annotations

from swarm_consensus.core.base.bounds import Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.features.shared_state.protocol.kinds import ITEM_BYTES_MAX, KEY_CHARACTERS_MAX
from swarm_consensus.features.shared_state.protocol.operations import (
    Action,
    SharedItem,
    SharedOperation,
)


@value
class SharedRequest(FeatureInput):
    """
    Local request to change the shared state.

    :param request_id: idempotency key; '' disables deduplication.
    """

    key: int
    operation: SharedOperation
    timeout_ns: int
    request_id: str = ''

    def validate(self) -> None:
        """Raise ValueError if an element is too large."""
        is_value = self.operation.action in (Action.PUT, Action.ASSIGN)
        if not is_value and len(self.operation.content) > ITEM_BYTES_MAX:
            raise ValueError(f'the element has more than {ITEM_BYTES_MAX} bytes')


@value
class SharedReadRequest(FeatureInput):
    """
    Local request to read the shared state.

    :param name: key to read; '' reads the keys that start with `prefix` and sort after `after`.
    """

    key: int
    name: str
    prefix: str = ''
    after: str = ''
    count_max: Uint32 = 1

    def validate(self) -> None:
        """Raise ValueError if the key or the prefix is longer than any key."""
        what, text = ('the key', self.name) if self.name else ('the prefix', self.prefix)
        if len(text) > KEY_CHARACTERS_MAX:
            raise ValueError(SizeLimit(KEY_CHARACTERS_MAX, 'characters').exceeded(what, len(text)))


@value
class SharedWatchRequest(FeatureInput):
    """Local request to watch future changes of the shared keys that start with `prefix`."""

    key: int
    prefix: str


@value
class SharedWatchAck(FeatureInput):
    """Acknowledgement of `count` watch events, which frees capacity for as many more."""

    key: int
    count: int


@value
class SharedWatchCancelled(FeatureInput):
    """Cancellation of a watch; it has no response."""

    key: int


SharedInput = (
    SharedRequest | SharedReadRequest | SharedWatchRequest | SharedWatchAck | SharedWatchCancelled
)


@value
class SharedResponse(FeatureOutput):
    """
    Response to a SharedRequest; always sent.

    :param status: DECIDED if the change is applied and persisted locally; REFUSED if it is not
        applied; UNKNOWN if it was not persisted in time but still may be.
    :param found: False if there was nothing to remove.
    """

    key: int
    status: Status
    reason: str
    found: bool = True


@value
class SharedReadResponse(FeatureOutput):
    """
    Response to a SharedReadRequest; always sent.

    :param more: whether more keys follow the last item.
    """

    key: int
    items: tuple[SharedItem, ...]
    more: bool = False


@value
class SharedKeyChange:
    """Current value of a changed shared key; no items means that it was removed."""

    key: str
    items: tuple[SharedItem, ...]


@value
class SharedNotification(FeatureOutput):
    """
    Current values of the changed keys of a watch; must be acknowledged with SharedWatchAck.

    Several changes to one key are merged into one event.
    """

    key: int
    events: tuple[SharedKeyChange, ...]
