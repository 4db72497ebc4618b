"""Base classes of all answers from the swarm: a status, and a reason on failure."""

from __future__ import annotations

from typing import Self

from swarm_consensus.core.client.errors import NoAnswerError
from swarm_consensus.core.decisions.types import Status


class Answer:
    """Answer to a request; each subclass defines when its status is DECIDED."""

    __slots__ = ()
    # Name of the request's target, used in error messages.
    _asked = 'the swarm'

    status: Status
    reason: str

    def raise_for_status(self) -> Self:
        """
        Return self if the status is DECIDED.

        :raises NoAnswerError: the status is not DECIDED; includes the status and reason.
        """
        if self.status is not Status.DECIDED:
            raise NoAnswerError(self._asked, self.status, self.reason)
        return self


class Outcome(Answer):
    """Result of a change request."""

    __slots__ = ()

    @property
    def done(self) -> bool:
        """Whether the change was applied."""
        return self.status is Status.DECIDED
