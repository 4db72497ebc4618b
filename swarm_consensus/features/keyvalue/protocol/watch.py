"""
Watches: delivery of key changes to one robot's subscribers.

Watches are not replicated. Each robot buffers the newest changes, bounded in count and bytes, and
each watch is a cursor into that buffer, so a backlog costs no extra memory. A watch whose position
is evicted ends and reports where it can resume.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from enum import Enum
import itertools

from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureOutput
from swarm_consensus.features.keyvalue.protocol.operations import Event

EVENTS_MAX = 10_000
EVENT_BYTES_MAX = 16 << 20
EVENT_OVERHEAD_BYTES = 200
WATCHES_MAX = 256
# Maximum number of delivered but unconsumed events per watch.
UNTAKEN_MAX = 1_000


class WatchEnd(Enum):
    """Reason why a watch ended."""

    COMPACTED = 'compacted'  # the requested changes are no longer buffered
    TOO_SLOW = 'too_slow'  # undelivered events had to be dropped
    TOO_MANY = 'too_many'  # this robot has reached its watch limit


@value
class WatchEnded(FeatureOutput):
    """
    Notification that a watch has ended.

    :param from_index: oldest index from which a watch can resume. Undelivered changes before it are
        lost: read the range, then watch from after the read's index.
    """

    key: int
    end: WatchEnd
    from_index: int


class _Watch:
    """
    State of one watch.

    :ivar place: number of the next event to examine.
    :ivar untaken: number of events delivered but not yet consumed.
    """

    __slots__ = ('first', 'from_index', 'last', 'place', 'untaken')

    def __init__(self, first: str, last: str, from_index: int, place: int) -> None:
        self.first = first
        self.last = last
        self.from_index = from_index
        self.place = place
        self.untaken = 0

    def wants(self, event: Event) -> bool:
        return (
            event.index >= self.from_index
            and event.key >= self.first
            and (not self.last or event.key < self.last)
        )

    def wants_all_from(self, event: Event) -> bool:
        """Return whether the watch matches this event and all later ones (the common case)."""
        return not self.first and not self.last and event.index >= self.from_index


class Watches:
    """
    Buffer of the newest changes, and the watches on it.

    :param from_index: log index of the first change that the buffer will receive.
    :ivar from_index: the oldest log index from which all changes are kept.
    :ivar _sizes: accounted size of each event in bytes.
    :ivar _dropped: number of evicted events, which is also the number of the first buffered one.
    """

    def __init__(self, from_index: int = 1) -> None:
        self.from_index = from_index
        self._events: deque[Event] = deque()
        self._sizes: deque[int] = deque()
        self._bytes = 0
        self._dropped = 0
        self._watches: dict[int, _Watch] = {}
        self._news = False

    @property
    def news(self) -> bool:
        """Return whether `take` may have events to deliver."""
        return self._news and bool(self._watches)

    def add(self, key: int, first: str, last: str, from_index: int) -> WatchEnded | None:
        """
        Start watching the keys k with `first` <= k < `last`.

        :param key: local ID of the watch; an existing watch with this ID is cancelled.
        :param last: exclusive upper bound; '' for no bound.
        :param from_index: log index of the first change to deliver.
        :returns: the reason if the watch was refused; otherwise None.
        """
        self._watches.pop(key, None)
        if len(self._watches) >= WATCHES_MAX:
            return WatchEnded(key, WatchEnd.TOO_MANY, self.from_index)
        if from_index < self.from_index:
            return WatchEnded(key, WatchEnd.COMPACTED, self.from_index)
        self._watches[key] = _Watch(first, last, from_index, self._dropped)
        self._news = True
        return None

    def cancel(self, key: int) -> None:
        """Cancel the watch with this key, if any, without a notification."""
        self._watches.pop(key, None)

    def taken(self, key: int, count: int) -> None:
        """Record that the subscriber has consumed `count` more events."""
        watch = self._watches.get(key)
        if watch is not None:
            watch.untaken = max(0, watch.untaken - max(0, count))
            # The watch can now receive events that were held back.
            self._news = True

    def happened(self, events: Collection[Event]) -> list[WatchEnded]:
        """Buffer changes in log order; return the watches that end as a result."""
        sizes = [len(event.key) + len(event.value) + EVENT_OVERHEAD_BYTES for event in events]
        self._events.extend(events)
        self._sizes.extend(sizes)
        self._bytes += sum(sizes)
        self._news = True
        dropped = self._drop_oldest()
        if not dropped:
            return []
        first = self._dropped
        self._dropped += len(dropped)
        slow = [
            key
            for key, watch in self._watches.items()
            if watch.place < self._dropped
            and any(map(watch.wants, dropped[max(0, watch.place - first) :]))
        ]
        # A watch cannot start at an index that is partly evicted.
        self.from_index = dropped[-1].index + 1
        return [self._end(key, WatchEnd.TOO_SLOW) for key in sorted(slow)] if slow else []

    def _drop_oldest(self) -> list[Event]:
        """Evict and return the oldest changes that exceed the limits."""
        events, sizes = self._events, self._sizes
        dropped = []
        while len(events) > EVENTS_MAX or self._bytes > EVENT_BYTES_MAX:
            dropped.append(events.popleft())
            self._bytes -= sizes.popleft()
        return dropped

    def _end(self, key: int, end: WatchEnd) -> WatchEnded:
        del self._watches[key]
        return WatchEnded(key, end, self.from_index)

    def jumped(self, index: int) -> list[WatchEnded]:
        """
        Record that a snapshot moved the store to `index`, skipping earlier changes.

        :returns: the watches that end as a result.
        """
        self._dropped += len(self._events)
        self._events.clear()
        self._sizes.clear()
        self._bytes = 0
        self.from_index = index + 1
        lost = [key for key, watch in self._watches.items() if watch.from_index <= index]
        for watch in self._watches.values():
            watch.place = self._dropped
        return [self._end(key, WatchEnd.COMPACTED) for key in lost]

    def take(self) -> list[tuple[int, tuple[Event, ...]]]:
        """
        Return each watch's key with the ordered events to deliver now.

        Each event is delivered once per watch, up to the watch's limit of unconsumed events.
        """
        self._news = False
        end = self._dropped + len(self._events)
        told = []
        for key, watch in self._watches.items():
            if watch.place < end and watch.untaken < UNTAKEN_MAX:
                events = self._next(watch, end)
                if events:
                    told.append((key, events))
        return told

    def _next(self, watch: _Watch, end: int) -> tuple[Event, ...]:
        start = max(watch.place, self._dropped)
        # Iterate from the end, because most watches are near the end of thousands of events.
        fresh = list(itertools.islice(reversed(self._events), end - start))
        fresh.reverse()
        watch.place = end
        room = UNTAKEN_MAX - watch.untaken
        if 0 < len(fresh) <= room and watch.wants_all_from(fresh[0]):
            watch.untaken += len(fresh)
            watch.from_index = fresh[-1].index
            return tuple(fresh)
        chosen: list[Event] = []
        for number, event in enumerate(fresh, start=start):
            if watch.wants(event):
                if len(chosen) == room:
                    watch.place = number
                    break
                chosen.append(event)
        watch.untaken += len(chosen)
        watch.from_index = max(watch.from_index, chosen[-1].index if chosen else 0)
        return tuple(chosen)
