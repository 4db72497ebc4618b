"""A number that all robots agree on, and that users add to."""

from __future__ import annotations

from enum import IntEnum
from typing import ClassVar, Self

from swarm_consensus.core.base.values import value
from swarm_consensus.core.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)


class TallyStatus(IntEnum):
    """What became of an addition."""

    DONE = 0
    SESSION_EXPIRED = 1


@value
class AddToTally(OperationCommand):
    """Add to the number."""

    format: ClassVar[int] = 2

    count: int


@value
class TallyOutcome(OperationOutcome):
    """What came of an addition: the number behind it."""

    status: TallyStatus
    total: int


@value
class TallyImage:
    """The whole state."""

    total: int


class Tally(ReplicatedType):
    """The number."""

    number = 1000
    command = AddToTally
    outcome = TallyOutcome
    image = TallyImage

    def __init__(self) -> None:
        self.total = 0

    def apply(self, index: int, time_ms: int, command: AddToTally) -> tuple[TallyOutcome, bool]:
        """Add."""
        self.total += command.count
        return TallyOutcome(TallyStatus.DONE, self.total), True

    def expired(self, index: int) -> TallyOutcome:
        """Say that it may have been added before."""
        return TallyOutcome(TallyStatus.SESSION_EXPIRED, self.total)

    def to_image(self) -> TallyImage | None:
        """Return the whole state."""
        return TallyImage(self.total) if self.total else None

    @classmethod
    def restored(cls, image: TallyImage, index: int) -> Self:
        """Return the state of an image."""
        state = cls()
        state.total = image.total
        return state
