"""Immutable result types of the shared state client."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.features.shared_state.messages import SharedResponse
from swarm_consensus.features.shared_state.node.convert import item_from_message
from swarm_consensus.features.shared_state.protocol.kinds import SharedKind
from swarm_consensus.features.shared_state.protocol.operations import SharedItem
from swarm_consensus.msg import SharedEvent as SharedEventMessage
from swarm_consensus.srv import SharedChange, SharedRead


@value
class SharedOutcome(Outcome):
    """
    The result of a change to the shared state.

    :param status: DECIDED if the change is durable on the queried robot.
    :param found: False if there was nothing to remove.
    """

    _asked = 'the shared state'

    status: Status
    reason: str
    found: bool = True


def outcome_from(response: SharedChange.Response | SharedResponse) -> SharedOutcome:
    """
    Convert a `SharedChange` response to a `SharedOutcome`.

    :raises ValueError: a status that this version does not know.
    """
    return SharedOutcome(Status(response.status), response.reason, response.found)


class _Items:
    """Mixin with accessors for the items of each type."""

    __slots__ = ()

    items: tuple[SharedItem, ...]

    def _of(self, kind: SharedKind) -> SharedItem | None:
        return next((item for item in self.items if item.kind is kind), None)

    @property
    def value(self) -> bytes | None:
        """Return the value of the last-writer-wins register, or None if there is none."""
        item = self._of(SharedKind.REGISTER)
        return None if item is None else item.values[0]

    @property
    def values(self) -> tuple[bytes, ...]:
        """Return the concurrent values of the multi-value register, sorted."""
        item = self._of(SharedKind.MULTI)
        return () if item is None else item.values

    @property
    def elements(self) -> frozenset[bytes]:
        """Return the elements of the add-wins set and of the grow-only set."""
        return frozenset(
            value
            for item in self.items
            if item.kind in (SharedKind.ADD_SET, SharedKind.GROW_SET)
            for value in item.values
        )

    @property
    def count(self) -> int:
        """Return the value of the counter, or 0 if there is none."""
        item = self._of(SharedKind.COUNTER)
        return 0 if item is None else item.count


@content('items')
@value
class SharedReading(_Items, Answer):
    """
    The result of a read of the shared state; the properties give the values of the first key.

    :param status: DECIDED if the read was served.
    :param items: the items, ordered by key and type.
    :param more: whether more keys follow the last item.
    """

    _asked = 'the shared state'

    status: Status
    reason: str
    items: tuple[SharedItem, ...] = ()
    more: bool = False


def reading_from(response: SharedRead.Response) -> SharedReading:
    """
    Convert a `SharedRead` response to a `SharedReading`.

    :raises ValueError: a status or kind that this version does not know.
    """
    return SharedReading(
        Status(response.status), response.reason, _items(response.items), response.more
    )


@value
class SharedEvent(_Items):
    """
    The content of a key after a change.

    :param items: one item per type; () if the key was removed.
    :param missed: whether earlier events were missed; if so, `key` is empty and the keys must be
        reread.
    """

    key: str
    items: tuple[SharedItem, ...] = ()
    missed: bool = False


def _items(messages: Iterable[object]) -> tuple[SharedItem, ...]:
    return tuple(map(item_from_message, messages))


class SharedEventFilter:
    """
    Forwards the changes that match a watch, and reports gaps where DDS dropped some.

    :param prefix: prefix of the keys; empty for all keys.
    """

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self._sequence = 0

    def moved(self) -> SharedEvent:
        """Return the `missed` event to forward after a failover."""
        self._sequence = 0
        return SharedEvent('', missed=True)

    def take(self, message: SharedEventMessage) -> list[SharedEvent]:
        """
        Return the events to forward for the next message.

        :raises ValueError: the kind is unknown to this version.
        """
        expected, self._sequence = self._sequence + 1, message.sequence
        events = []
        # A reset to 1 is also a gap: the robot restarted and may have missed events.
        if self._sequence != expected and expected > 1:
            events.append(SharedEvent('', missed=True))
        if message.key.startswith(self._prefix):
            events.append(SharedEvent(message.key, _items(message.items)))
        return events
