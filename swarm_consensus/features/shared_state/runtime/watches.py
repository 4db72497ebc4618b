"""
Local watches of the shared state, which report changed keys to subscribers.

A watch tracks keys rather than changes, and reports a key's current value when it has capacity. A
slow subscriber therefore misses intermediate values but never the latest one, and a watch uses no
more memory than the state itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from swarm_consensus.features.shared_state.messages import SharedKeyChange, SharedNotification
from swarm_consensus.features.shared_state.protocol.operations import SharedItem

WATCHES_MAX = 256
# Maximum number of unacknowledged events per watch.
UNTAKEN_MAX = 1_000


class _Watch:
    """One watch and its unreported keys, without duplicates and oldest first."""

    __slots__ = ('keys', 'prefix', 'untaken')

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.keys: dict[str, None] = {}
        self.untaken = 0


class SharedWatches:
    """Registry of the shared state watches."""

    def __init__(self) -> None:
        self._watches: dict[int, _Watch] = {}
        self._news = False

    def add(self, key: int, prefix: str) -> bool:
        """Add a watch; return False if there are too many."""
        if len(self._watches) >= WATCHES_MAX and key not in self._watches:
            return False
        self._watches[key] = _Watch(prefix)
        return True

    def cancel(self, key: int) -> None:
        """Remove the watch with this key, if any."""
        self._watches.pop(key, None)

    def taken(self, key: int, count: int) -> None:
        """Record the acknowledgement of `count` events."""
        watch = self._watches.get(key)
        if watch is not None:
            watch.untaken = max(0, watch.untaken - max(0, count))
            self._news = True

    def changed(self, keys: Iterable[str]) -> None:
        """Record changed keys."""
        for watch in self._watches.values():
            for key in keys:
                if key.startswith(watch.prefix):
                    # A key that is already queued keeps its position.
                    watch.keys[key] = None
            self._news = True

    def take(self, read: Callable[[str], tuple[SharedItem, ...]]) -> list[SharedNotification]:
        """Return the notifications to send now."""
        if not self._news:
            return []
        self._news = False
        told = []
        for key, watch in self._watches.items():
            room = UNTAKEN_MAX - watch.untaken
            names = list(watch.keys)[:room]
            if names:
                for name in names:
                    del watch.keys[name]
                watch.untaken += len(names)
                told.append(
                    SharedNotification(key, tuple(SharedKeyChange(n, read(n)) for n in names))
                )
        return told
