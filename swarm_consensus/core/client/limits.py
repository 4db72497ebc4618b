"""
Size limits that the client checks before it sends a request.

The client refuses only what every robot would refuse. Where a limit is a setting, it checks the
largest value that the setting can have, and the robot checks the configured one. Each method
passes the measures of its request to `RobotConnection.ask`. The local channel needs none: it
carries only requests within their bounds.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.srv import Propose

# Longer than any name that a robot, stream or model can have.
NAME_CHARACTERS_MAX = 1024

# The user's term for a part of a request, its size, and its limit.
Measure = tuple[str, int, SizeLimit]


def size_refusal(kind: Any, request: Any, measures: Iterable[Measure]) -> Any:
    """Return the response that refuses a request past a limit, or None if it can be sent."""
    for what, size, limit in measures:
        if size > limit.maximum:
            return _refusal_response(kind, request, limit.exceeded(what, size))
    return None


def _refusal_response(kind: Any, request: Any, reason: str) -> Any:
    response = kind.Response()
    answer = response
    if kind is Propose:
        answer = response.decision
        answer.subject = request.subject
        answer.level = int(Level.COMMITTED)
    if hasattr(answer, 'status'):
        answer.status = int(Status.REFUSED)
    answer.reason = reason
    return response


def measure_text(what: str, text: str, maximum: int) -> Measure:
    """Return the measure of a text of at most `maximum` characters."""
    return what, len(text), SizeLimit(maximum, 'characters')


def watched_prefix(prefix: str, maximum: int) -> str:
    """Return the prefix of a watch; raise ValueError if it is longer than any key."""
    what, size, limit = measure_text('the prefix', prefix, maximum)
    if size > maximum:
        raise ValueError(limit.exceeded(what, size))
    return prefix


def measure_request_id(request: Any) -> Measure:
    """Return the measure of the id of a request."""
    return measure_text('the request id', request.request_id, TEXT_CHARACTERS_MAX)
