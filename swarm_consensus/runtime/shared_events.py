"""What goes into a robot's runtime and comes out of it for the shared state."""

from __future__ import annotations

from swarm_consensus.decision.types import Status
from swarm_consensus.protocols import crdt
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput


@value
class SharedRequest(FeatureInput):
    """
    Somebody at this robot wants the shared state changed.

    :param request_id: it is done once for each; '': each time.
    """

    key: int
    operation: crdt.Operation
    timeout_ns: int
    request_id: str = ''


@value
class SharedReadRequest(FeatureInput):
    """
    Somebody at this robot reads the shared state.

    :param name: this key alone; '': those that begin with `prefix`, above `after`.
    """

    key: int
    name: str
    prefix: str = ''
    after: str = ''
    count_max: int = 1


@value
class SharedWatchRequest(FeatureInput):
    """Somebody at this robot watches the keys of the shared state that begin so, from now on."""

    key: int
    prefix: str


@value
class SharedWatchAck(FeatureInput):
    """Somebody has taken this many of the events of a watch, and has room for as many."""

    key: int
    count: int


@value
class SharedWatchCancelled(FeatureInput):
    """The one that watched no longer does; nothing follows."""

    key: int


SharedInput = (
    SharedRequest | SharedReadRequest | SharedWatchRequest | SharedWatchAck | SharedWatchCancelled
)


@value
class SharedResponse(FeatureOutput):
    """
    The outcome of a SharedRequest; always follows.

    :param status: DECIDED where it is done and durable here; REFUSED where it is not; UNKNOWN where
        the disk did not take it in time, but may yet.
    :param found: False where there was nothing to take away.
    """

    key: int
    status: Status
    reason: str
    found: bool = True


@value
class SharedReadResponse(FeatureOutput):
    """
    The outcome of a SharedReadRequest; always follows.

    :param more: there are more keys, behind the last of these.
    """

    key: int
    items: tuple[crdt.Item, ...]
    more: bool = False


@value
class SharedEvent:
    """How a key of the shared state stands after changes; no items: it is gone."""

    key: str
    items: tuple[crdt.Item, ...]


@value
class SharedNotification(FeatureOutput):
    """
    What a watch asked for: how keys that changed stand now; SharedWatchAck is to follow.

    Each key is told once for all that happened to it meanwhile.
    """

    key: int
    events: tuple[SharedEvent, ...]
