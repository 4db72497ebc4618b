"""
Base classes of all answers from the swarm: a status, and a reason on failure.

An answer is true if the request has succeeded. The content of a read that was not served raises an
error, so that it cannot be taken for a missing key or an empty list.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Self, TypeVar

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import NoAnswerError

ClassT = TypeVar('ClassT', bound=type)


class Answer:
    """Answer to a request; each subclass defines when its status is DECIDED."""

    __slots__ = ()
    # Name of the request's target, used in error messages.
    _asked = 'the swarm'

    status: Status
    reason: str

    def __bool__(self) -> bool:
        return self.status is Status.DECIDED

    def raise_for_status(self) -> Self:
        """
        Return self if the status is DECIDED.

        :raises NoAnswerError: the status is not DECIDED; includes the status and reason.
        """
        if self.status is not Status.DECIDED:
            raise NoAnswerError(self._asked, self.status, self.reason)
        return self

    def _require_content(self) -> None:
        self.raise_for_status()


class LocalAnswer(Answer):
    """Answer that a robot also gives without a quorum, when it may be out of date."""

    __slots__ = ()

    @property
    def has_content(self) -> bool:
        """Whether the robot has served the read: the status is DECIDED or NO_QUORUM."""
        return self.status in (Status.DECIDED, Status.NO_QUORUM)

    def _require_content(self) -> None:
        if not self.has_content:
            self.raise_for_status()


def local_status(has_quorum: bool) -> tuple[Status, str]:
    """Return the status and reason of a `LocalAnswer` that a robot serves."""
    if has_quorum:
        return Status.DECIDED, ''
    return Status.NO_QUORUM, 'this robot has no quorum; it may be out of date'


class Outcome(Answer):
    """Result of a change request."""

    __slots__ = ()

    @property
    def done(self) -> bool:
        """Whether the change was applied."""
        return self.status is Status.DECIDED


def content(*names: str) -> Callable[[ClassT], ClassT]:
    """Return a decorator of a `value` whose named fields call `_require_content` when read."""

    def guarded(kind: ClassT) -> ClassT:
        for name in names:
            setattr(kind, name, _ContentField(vars(kind)[name]))
        return kind

    return guarded


class _ContentField:
    """Wraps the slot of a field. Comparison, `repr` and msgspec's encoders bypass it."""

    def __init__(self, slot: Any) -> None:
        self._slot = slot

    def __get__(self, answer: Any, owner: type | None = None) -> Any:
        if answer is None:
            return self
        answer._require_content()
        return self._slot.__get__(answer, owner)
