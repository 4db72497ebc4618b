"""Replicated record of released stops. Only a release in the log ends a stop."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum
from typing import Annotated, Self

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.features.stop.protocol.messages import STOPS_MAX, Order, Stop

# Maximum number of robots whose last release is kept. The stop of an evicted robot would apply
# again until it is released.
ENDED_MAX = 1024


class ReleaseStatus(IntEnum):
    """Status of a release."""

    DONE = 0
    SESSION_EXPIRED = 1


@value
class ReleaseStops(OperationCommand):
    """Command to release these stops and earlier ones of the same robots, not later ones."""

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]


@value
class ReleaseOutcome(OperationOutcome):
    """Outcome of a release, with the stops that it named."""

    status: ReleaseStatus
    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)] = ()


@value
class ReleasesImage:
    """State image: the last released stop of each robot, most recent release last."""

    ended: tuple[Stop, ...]


class StopReleases(ReplicatedType):
    """
    The released stops.

    :ivar changes: number of releases that this object has applied.
    """

    command = ReleaseStops
    outcome = ReleaseOutcome
    image = ReleasesImage

    def __init__(self) -> None:
        self._ended: dict[str, Order] = {}
        self.changes = 0

    @property
    def ended(self) -> Mapping[str, Order]:
        """Return the order of each robot's last released stop."""
        return self._ended

    def apply(self, index: int, time_ms: int, command: ReleaseStops) -> tuple[ReleaseOutcome, bool]:
        """Release the given stops."""
        changed = False
        for stop in command.stops:
            if stop.order > self._ended.get(stop.robot, (-1, -1)):
                # Move the latest release to the end.
                self._ended.pop(stop.robot, None)
                self._ended[stop.robot] = stop.order
                changed = True
        while len(self._ended) > ENDED_MAX:
            del self._ended[next(iter(self._ended))]
        self.changes += changed
        return ReleaseOutcome(ReleaseStatus.DONE, command.stops), changed

    def is_addition(self, command: ReleaseStops) -> bool:
        """Return False: the table is small, and a stop must be releasable."""
        return False

    def expired_outcome(self, index: int) -> ReleaseOutcome:
        """Report that the session expired, so the release may already have been applied."""
        return ReleaseOutcome(ReleaseStatus.SESSION_EXPIRED)

    def to_image(self) -> ReleasesImage | None:
        """Return the state image."""
        if not self._ended:
            return None
        return ReleasesImage(tuple(Stop(robot, *last) for robot, last in self._ended.items()))

    @classmethod
    def restored(cls, image: ReleasesImage, index: int) -> Self:
        """Restore the state from an image."""
        state = cls()
        state._ended = {stop.robot: stop.order for stop in image.ended}
        state.changes = 1
        return state
