"""Source locations where user code makes a request, waits or raises."""

from __future__ import annotations

import sys
from typing import Any

# Files in this directory are framework code rather than user code.
_OWN_FOLDER = __file__.rpartition('/')[0]

# file and line
SourceLine = tuple[str, int]


def caller() -> SourceLine:
    """Return the location of the calling user code."""
    frame = sys._getframe(1)
    while frame.f_code.co_filename.startswith(_OWN_FOLDER):
        if frame.f_back is None:
            return ('', 0)
        frame = frame.f_back
    return (frame.f_code.co_filename, frame.f_lineno)


def begin_of(function: Any) -> SourceLine:
    """Return the location of a function's definition."""
    code = function.__code__
    return (code.co_filename, code.co_firstlineno)


def waits_at(coroutine: Any) -> SourceLine | None:
    """Return the location in user code where a coroutine waits, or None."""
    found = None
    while coroutine is not None:
        frame = getattr(coroutine, 'cr_frame', None)
        if frame is not None and not frame.f_code.co_filename.startswith(_OWN_FOLDER):
            found = (frame.f_code.co_filename, frame.f_lineno)
        coroutine = getattr(coroutine, 'cr_await', None)
    return found


def raised_at(error: BaseException, function: Any) -> SourceLine | None:
    """Return where an exception was raised, preferably in the function's own file."""
    mine = begin_of(function)[0]
    found = None
    trace = error.__traceback__
    while trace is not None:
        name = trace.tb_frame.f_code.co_filename
        if not name.startswith(_OWN_FOLDER) and (found is None or name == mine or found[0] != mine):
            found = (name, trace.tb_lineno)
        trace = trace.tb_next
    return found


def place_text(place: SourceLine) -> str:
    """Format a location as `file:line`."""
    return f'{place[0].rpartition("/")[2]}:{place[1]}'
