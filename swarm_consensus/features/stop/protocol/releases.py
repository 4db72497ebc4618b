"""Replicated record of released stops. Only a release in the log ends a stop."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum
from typing import Annotated, Self

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.features.stop.protocol.messages import STOPS_MAX, Order, Series, Stop

# Maximum number of series whose last release is kept. If a robot returns with the stop of an
# evicted one, that stop applies again until it is released.
ENDED_MAX = 1024


class ReleaseStatus(IntEnum):
    """Status of a release."""

    DONE = 0
    SESSION_EXPIRED = 1


@value
class ReleaseStops(OperationCommand):
    """Command to release these stops and earlier ones of the same series, not later ones."""

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]


@value
class ReleaseOutcome(OperationOutcome):
    """Outcome of a release, with the stops that it named."""

    status: ReleaseStatus
    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)] = ()


@value
class ReleasesImage:
    """State image: the last released stop of each series, most recent release last."""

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
        self._ended: dict[Series, Order] = {}
        self.changes = 0

    @property
    def ended(self) -> Mapping[Series, Order]:
        """Return the order of the last released stop of each series."""
        return self._ended

    def apply(self, index: int, time_ms: int, command: ReleaseStops) -> tuple[ReleaseOutcome, bool]:
        """Release the given stops."""
        changed = False
        for stop in command.stops:
            if stop.order > self._ended.get(stop.series, (-1, -1)):
                # Move the latest release to the end.
                self._ended.pop(stop.series, None)
                self._ended[stop.series] = stop.order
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
        ended = self._ended.items()
        return ReleasesImage(tuple(Stop(robot, *last, owner) for (robot, owner, _), last in ended))

    @classmethod
    def restored(cls, image: ReleasesImage, index: int) -> Self:
        """Restore the state from an image."""
        state = cls()
        state._ended = {stop.series: stop.order for stop in image.ended}
        state.changes = 1
        return state
