"""Which stops have been released: what the log says of them, and the only thing that ends one."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum
from typing import Annotated, ClassVar, Self

from swarm_consensus.decision.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)
from swarm_consensus.protocols.bounds import Bounds
from swarm_consensus.protocols.stop.messages import STOPS_MAX, Order, Stop
from swarm_consensus.protocols.values import value

# Robots whose last release is remembered. An older stop would hold again, until it is released.
ENDED_MAX = 1024


class ReleaseStatus(IntEnum):
    """What became of a release."""

    DONE = 0
    SESSION_EXPIRED = 1


@value
class ReleaseStops(OperationCommand):
    """End these stops, and earlier ones of the same robots; a later stop holds."""

    format: ClassVar[int] = 7

    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)]


@value
class ReleaseOutcome(OperationOutcome):
    """What came of a release: the stops that it named."""

    status: ReleaseStatus
    stops: Annotated[tuple[Stop, ...], Bounds(length_max=STOPS_MAX)] = ()


@value
class ReleasesImage:
    """The whole state: the last stop of each robot that was released, the latest release last."""

    ended: tuple[Stop, ...]


class StopReleases(ReplicatedType):
    """
    The stops that have ended.

    :ivar changes: how many releases this object has taken in.
    """

    number = 16
    command = ReleaseStops
    outcome = ReleaseOutcome
    image = ReleasesImage

    def __init__(self) -> None:
        self._ended: dict[str, Order] = {}
        self.changes = 0

    @property
    def ended(self) -> Mapping[str, Order]:
        """Return the order of the last stop of each robot that was released."""
        return self._ended

    def apply(self, index: int, time_ms: int, command: ReleaseStops) -> tuple[ReleaseOutcome, bool]:
        """Release the stops that are named."""
        changed = False
        for stop in command.stops:
            if stop.order > self._ended.get(stop.robot, (-1, -1)):
                # The latest goes to the end.
                self._ended.pop(stop.robot, None)
                self._ended[stop.robot] = stop.order
                changed = True
        while len(self._ended) > ENDED_MAX:
            del self._ended[next(iter(self._ended))]
        self.changes += changed
        return ReleaseOutcome(ReleaseStatus.DONE, command.stops), changed

    def expired(self, index: int) -> ReleaseOutcome:
        """Say that it may have been done before."""
        return ReleaseOutcome(ReleaseStatus.SESSION_EXPIRED)

    def to_image(self) -> ReleasesImage | None:
        """Return the whole state."""
        if not self._ended:
            return None
        return ReleasesImage(tuple(Stop(robot, *last) for robot, last in self._ended.items()))

    @classmethod
    def restored(cls, image: ReleasesImage, index: int) -> Self:
        """Return the state of an image."""
        state = cls()
        state._ended = {stop.robot: stop.order for stop in image.ended}
        state.changes = 1
        return state
