"""
Decides which response ends a call that was sent more than once.

A client resends an unanswered request, also to other robots. REFUSED and NO_QUORUM promise that
the request has no effect, but a robot knows that only of the attempt that it received. So they end
a call only once every attempt is rejected. Until then, only the outcome or UNKNOWN is true.

Every changing call of every path takes its result from here. The module has no ROS and no clock,
so the simulation uses it too.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import Any, Generic, TypeVar

from swarm_consensus.core.base.reasons import EXPIRED, OTHER_REVISION, RETRY_REJECTED, match_reason
from swarm_consensus.core.decide.values.types import Level, Status

T = TypeVar('T')

UNKNOWN_IDS_MAX = 10_000


class Resend(Enum):
    """Where a client may resend a request that has no response."""

    # It changes nothing, so any robot may serve it, and the first response counts.
    READ = 'read'
    # All robots together apply it once.
    ANY_ROBOT = 'any robot'
    # Only the robot that received it recognizes a duplicate.
    SAME_ROBOT = 'same robot'
    # A duplicate would be applied again.
    NEVER = 'never'


class Attempts(Generic[T]):
    """
    The attempts of one changing call.

    Call `on_sent` for each attempt, and later `on_response`, `on_not_executed` or `on_lost`. If the
    call has not ended by its deadline, its result is `timeout_result`.

    :param unknown: builds the result with the status UNKNOWN from a reason.
    """

    __slots__ = ('_lost', '_open', '_rejection', '_settled', '_unknown')

    def __init__(self, unknown: Callable[[str], T]) -> None:
        self._unknown = unknown
        self._open = 0
        self._lost = False
        self._settled = False
        self._rejection: dict[str, str] = {}

    @property
    def is_in_doubt(self) -> bool:
        """Whether an attempt may have an effect that no response has reported."""
        return not self._settled and (self._lost or self._open > 0)

    @property
    def awaits_response(self) -> bool:
        """Whether the response to an attempt may still arrive."""
        return self._open > 0

    def on_sent(self) -> None:
        """Count an attempt."""
        self._open += 1

    def on_not_executed(self) -> None:
        """End an attempt that had no effect and no response."""
        self._open -= 1

    def on_lost(self) -> None:
        """End an attempt that may have been executed, but whose response will never come."""
        self._open -= 1
        self._lost = True

    def on_response(
        self, result: T, invalid: Callable[[], bool] = bool, was_unknown: Callable[[], bool] = bool
    ) -> T | None:
        """
        End an attempt with its response.

        :param result: has `status` and `reason`, or a `decision` with them. Without a status, it
            ends the call.
        :param invalid: returns whether the request is invalid, so that every robot refuses it.
        :param was_unknown: returns whether an earlier call with this request id ended UNKNOWN.
        :returns: the result of the call, or None if it must wait for the other attempts.
        """
        self._open -= 1
        answer: Any = getattr(result, 'decision', result)
        status = getattr(answer, 'status', None)
        if status is Status.UNKNOWN:
            self._lost = True
            return result
        if status not in _REJECTIONS or _is_outcome(answer):
            self._settled = True
            return result
        if not self.is_in_doubt and (_is_expired(answer) or not was_unknown()):
            return result
        if invalid():
            self._settled = True
            return result
        self._rejection = {'status': status.name, 'reason': answer.reason}
        if self._open:
            return None
        return self.timeout_result('an earlier attempt may have been accepted')

    def timeout_result(self, why: str) -> T:
        """Return the result of a call whose deadline has passed, given why it has no response."""
        if self._rejection:
            why = RETRY_REJECTED.format(why=why, **self._rejection)
        return self._unknown(why)


class UnknownIds(dict[str, None]):
    """The newest request ids of calls that ended UNKNOWN, which the program may send again."""

    def add(self, request_id: str) -> None:
        """Add an id, unless it is empty."""
        if request_id:
            self[request_id] = None
            if len(self) > UNKNOWN_IDS_MAX:
                del self[next(iter(self))]


# At the level AGREED, UNDECIDED also says that a proposal has no effect.
_REJECTIONS = (Status.REFUSED, Status.NO_QUORUM, Status.UNDECIDED)


def _is_outcome(answer: Any) -> bool:
    """Return whether the log has stored this refusal, which then holds for every attempt."""
    if getattr(answer, 'level', None) is Level.COMMITTED:
        return bool(match_reason(OTHER_REVISION, answer.reason))
    return getattr(answer, 'result', None) is not None and not _is_expired(answer)


def _is_expired(answer: Any) -> bool:
    """Return whether the log no longer knows the request id; the reason then says so."""
    result = getattr(answer, 'result', None)
    return bool(answer.reason == EXPIRED or getattr(result, 'name', '') == 'SESSION_EXPIRED')
