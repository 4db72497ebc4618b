"""The end of a call to a navigator or a work server."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum


class CallEnd(Enum):
    """Result of a call; the value completes a sentence that starts with the call's name."""

    SUCCEEDED = 'has succeeded'
    REJECTED = 'has rejected the goal'
    ABORTED = 'has given up'
    ROBOT_FAULT = 'cannot run on this robot'
    CANCELLED = 'was cancelled by another client'
    LOST = 'is gone, or does not know the goal any more'


# Receives the result of a call and the server's reason, once.
EndCallback = Callable[[CallEnd, str], object]


def error_text(code: int, text: str) -> str:
    """Return the `error_code` and `error_msg` of a result as one text."""
    return f'{text} (error_code {code})'.strip() if code else text
