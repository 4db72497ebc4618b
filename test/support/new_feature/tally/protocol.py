"""The tally's peer message, log command and replicated state; no I/O."""

from __future__ import annotations

from enum import IntEnum
from typing import Self

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import (
    OperationCommand,
    OperationOutcome,
    ReplicatedType,
)


@value
class TallyAnnouncement:
    """Peer message: the sender is about to add. Like any message, it may be lost."""

    amount: int


@value
class AddToTally(OperationCommand):
    """Log command: add to the tally."""

    amount: int


class TallyStatus(IntEnum):
    """Result of an addition."""

    DONE = 0
    SESSION_EXPIRED = 1


@value
class TallyOutcome(OperationOutcome):
    """Result of an addition, and the total after it."""

    status: TallyStatus
    total: int


@value
class TallyImage:
    """The state in a snapshot."""

    total: int


class TallyState(ReplicatedType):
    """The total of all additions in the log. Every robot applies them."""

    command = AddToTally
    outcome = TallyOutcome
    image = TallyImage

    def __init__(self) -> None:
        self.total = 0

    def apply(self, index: int, time_ms: int, command: AddToTally) -> tuple[TallyOutcome, bool]:
        """Add the amount."""
        self.total += command.amount
        return TallyOutcome(TallyStatus.DONE, self.total), True

    def expired_outcome(self, index: int) -> TallyOutcome:
        """Report that the addition may have been applied before."""
        return TallyOutcome(TallyStatus.SESSION_EXPIRED, self.total)

    def to_image(self) -> TallyImage | None:
        """Return the state, or None before the first addition."""
        return TallyImage(self.total) if self.total else None

    @classmethod
    def restored(cls, image: TallyImage, index: int) -> Self:
        """Restore the state from a snapshot."""
        state = cls()
        state.total = image.total
        return state
