"""The stops that are active at one robot. A stop that the log has released never returns."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from swarm_consensus.features.stop.protocol.messages import STOPS_MAX, Order, Stop

# Sorts before every stop.
_NONE: Order = (-1, -1)


class ActiveStops:
    """The newest stop of each robot, and the releases. `saved` are the stops on the disk."""

    def __init__(self, saved: Iterable[Stop]) -> None:
        # Each stop is newer than its robot's entry in `_released`.
        self.by_robot = {stop.robot: stop for stop in saved}
        # Whether `by_robot` differs from the disk.
        self.has_unsaved_changes = False
        # Whether the log has released an active stop during this boot.
        self.has_seen_release = False
        # Stops that an operator released at this robot only; None without a local release.
        self.local_release: dict[str, Order] | None = None
        self._released: Mapping[str, Order] = {}

    @property
    def is_stopped(self) -> bool:
        """Whether an active stop has not been released locally."""
        released = self.local_release
        if released is None:
            return bool(self.by_robot)
        return any(released.get(stop.robot, _NONE) < stop.order for stop in self.by_robot.values())

    def holds(self, stop: Stop) -> bool:
        """Return whether a stop is active."""
        return self.by_robot.get(stop.robot) == stop

    def next_stop(self, robot: str, incarnation: int) -> Stop:
        """Return a stop that supersedes all known stops of a robot."""
        earlier = [(incarnation, 0), self._released.get(robot, _NONE)]
        if known := self.by_robot.get(robot):
            earlier.append(known.order)
        incarnation, number = max(earlier)
        return Stop(robot, incarnation, number + 1)

    def add(self, stop: Stop) -> bool:
        """Activate a stop unless it is superseded or released, and return whether it was added."""
        known = self.by_robot.get(stop.robot)
        if known is None and len(self.by_robot) >= STOPS_MAX:
            return False
        if known is not None and stop.order <= known.order:
            return False
        if stop.order <= self._released.get(stop.robot, _NONE):
            return False
        self.by_robot[stop.robot] = stop
        self.has_unsaved_changes = True
        return True

    def remove_released(self, released: Mapping[str, Order]) -> tuple[Stop, ...]:
        """Remove and return the stops up to each robot's last released one."""
        self._released = released
        removed = tuple(
            stop
            for robot, stop in sorted(self.by_robot.items())
            if stop.order <= released.get(robot, _NONE)
        )
        for stop in removed:
            del self.by_robot[stop.robot]
            self.has_unsaved_changes = True
            self.has_seen_release = True
        return removed

    def release_locally(self, stops: Iterable[Stop]) -> None:
        """Exempt this robot from some stops. They stay active, and are still relayed."""
        released = self.local_release or {}
        for stop in stops:
            released[stop.robot] = max(stop.order, released.get(stop.robot, _NONE))
        self.local_release = released

    def end_local_release(self) -> None:
        """Apply all active stops to this robot again."""
        self.local_release = None

    def mark_saved(self) -> None:
        """Record that the active stops are on the disk."""
        self.has_unsaved_changes = False
