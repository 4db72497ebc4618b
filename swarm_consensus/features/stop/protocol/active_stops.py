"""The stops that are active at one robot. A stop that the log has released never returns."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from swarm_consensus.features.stop.protocol.messages import PERSON, STOPS_MAX, Order, Series, Stop

# With this many active stops, a new series joins the persons' one, so that STOPS_MAX drops no stop.
OWNED_STOPS_MAX = 64
# Sorts before every stop.
_NONE: Order = (-1, -1)


class ActiveStops:
    """The newest stop of each series, and the releases. `saved` are the stops on the disk."""

    def __init__(self, saved: Iterable[Stop]) -> None:
        # Each stop is newer than its series' entry in `_released`.
        self.by_series = {stop.series: stop for stop in saved}
        # Whether `by_series` differs from the disk.
        self.has_unsaved_changes = False
        # Whether the log has released an active stop during this boot.
        self.has_seen_release = False
        # Stops that an operator released at this robot only; None without a local release.
        self.local_release: dict[Series, Order] | None = None
        self._released: Mapping[Series, Order] = {}

    @property
    def in_order(self) -> tuple[Stop, ...]:
        """The active stops, sorted by robot and order."""
        return tuple(sorted(self.by_series.values(), key=lambda stop: (stop.robot, stop.order)))

    @property
    def is_stopped(self) -> bool:
        """Whether an active stop has not been released locally."""
        released = self.local_release
        if released is None:
            return bool(self.by_series)
        stops = self.by_series.values()
        return any(released.get(stop.series, _NONE) < stop.order for stop in stops)

    def holds(self, stop: Stop) -> bool:
        """Return whether a stop is active."""
        return self.by_series.get(stop.series) == stop

    def next_stop(self, robot: str, incarnation: int, owner: str) -> Stop:
        """Return a stop that follows all known stops of a robot."""
        active = [stop.order for stop in self.by_series.values() if stop.robot == robot]
        released = [order for (origin, _, _), order in self._released.items() if origin == robot]
        incarnation, number = max([(incarnation, 0), *active, *released])
        stop = Stop(robot, incarnation, number + 1, owner)
        if stop.series in self.by_series or len(self.by_series) < OWNED_STOPS_MAX:
            return stop
        return Stop(robot, incarnation, number + 1, PERSON)

    def add(self, stop: Stop) -> bool:
        """Activate a stop unless it is superseded or released, and return whether it was added."""
        known = self.by_series.get(stop.series)
        if known is None and len(self.by_series) >= STOPS_MAX:
            return False
        if known is not None and stop.order <= known.order:
            return False
        if stop.order <= self._released.get(stop.series, _NONE):
            return False
        self.by_series[stop.series] = stop
        self.has_unsaved_changes = True
        return True

    def remove_released(self, released: Mapping[Series, Order]) -> tuple[Stop, ...]:
        """Remove and return the stops up to the last released one of each series."""
        self._released = released
        removed = tuple(
            stop for stop in self.in_order if stop.order <= released.get(stop.series, _NONE)
        )
        for stop in removed:
            del self.by_series[stop.series]
            self.has_unsaved_changes = True
            self.has_seen_release = True
        return removed

    def release_locally(self, stops: Iterable[Stop]) -> None:
        """Exempt this robot from some stops. They stay active, and are still relayed."""
        released = self.local_release or {}
        for stop in stops:
            released[stop.series] = max(stop.order, released.get(stop.series, _NONE))
        self.local_release = released

    def end_local_release(self) -> None:
        """Apply all active stops to this robot again."""
        self.local_release = None

    def mark_saved(self) -> None:
        """Record that the active stops are on the disk."""
        self.has_unsaved_changes = False
