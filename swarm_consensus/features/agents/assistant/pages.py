"""
Pagination and truncation that keep answers to assistants below a size limit.

A list is split between entries, with a cursor for the rest. Only a value that exceeds the limit by
itself is truncated.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable
from itertools import islice
import json
from typing import Any, TypeVar

from mcp.server.mcpserver.exceptions import ToolError

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.features.agents.assistant.answers import Result

# Assistants refuse answers above about 25,000 tokens, and JSON has 2 to 4 bytes per token.
ANSWER_BYTES_MAX = 40_000
# Leaves room for the cursor and the other fields of an answer.
PAGE_BYTES_MAX = 36_000
SHORTENED = 'parts were too large for one answer and are shortened, each marked "[... left out]"'

Position = TypeVar('Position', int, str)


def page(name: str, entries: Iterable[tuple[Position, Any]], more: bool = False) -> Result:
    """
    Return the first entries that fit into an answer.

    :param name: name of the list in the answer; cursors are valid only for this list.
    :param entries: plain data entries, each with the position at which to resume after it.
    :param more: whether more entries follow.
    """
    taken: list[tuple[Position, Any]] = []
    left_out = []
    room = PAGE_BYTES_MAX
    for position, entry in entries:
        room -= _size(entry) + 1
        if room < 0 and taken:
            more = True
            break
        if room < 0:
            entry = _shortened(entry, PAGE_BYTES_MAX)  # noqa: PLW2901
            left_out.append(SHORTENED)
        taken.append((position, entry))
    result: Result = {name: [entry for _, entry in taken], 'more': more}
    if more and taken:
        result['cursor'] = cursor_at(name, taken[-1][0])
        left_out.append(f'there are more {name}; repeat the call with this cursor')
    return noted(result, *left_out)


def cursor_at(name: str, position: Position) -> str:
    """Return the cursor for a position in a list."""
    return base64.urlsafe_b64encode(json.dumps([name, position]).encode()).decode()


def position_of(name: str, cursor: str, start: Position) -> Position:
    """
    Return the position encoded in a cursor, or `start` for an empty cursor.

    :raises ToolError: the cursor is invalid for this list.
    """
    if not cursor:
        return start
    try:
        found, position = json.loads(base64.urlsafe_b64decode(cursor))
    except (ValueError, TypeError, RecursionError):
        found = position = None
    valid = isinstance(position, str) or (isinstance(position, int) and 0 <= position < 2**63)
    if found == name and valid and isinstance(position, type(start)):
        return position
    raise ToolError(
        'WRONG ARGUMENTS, and nothing has changed: the cursor is invalid; copy it from the last '
        'answer of this tool, or leave it out'
    )


def noted(result: Result, *left_out: str) -> Result:
    """Return an answer with additional notes about omitted content."""
    notes = list(dict.fromkeys((*result.get('left_out', ()), *left_out)))
    return result | {'left_out': notes} if notes else result


def bounded(result: Result) -> Result:
    """Return an answer of at most `ANSWER_BYTES_MAX`, with its largest fields shortened."""
    while _size(result) > ANSWER_BYTES_MAX:
        sizes = {name: _size(each) for name, each in result.items()}
        largest = max(sizes, key=sizes.__getitem__)
        shorter = _shortened(result[largest], min(sizes[largest] // 2, PAGE_BYTES_MAX))
        result = noted(result | {largest: shorter}, SHORTENED)
    return result


def bounded_text(text: str) -> str:
    """Return a text, such as an error, of at most `ANSWER_BYTES_MAX`."""
    return str(_shortened(text, ANSWER_BYTES_MAX))


def _size(value: Any) -> int:
    return len(json_text(value).encode())


def _shortened(value: Any, size_max: int) -> Any:
    """Truncate all long strings and lists in a value to a common length until it fits."""
    shorter, length = value, size_max
    while _size(shorter) > size_max and length:
        length //= 2
        shorter = _cut(value, length)
    return shorter


def _cut(value: Any, length: int) -> Any:
    if not isinstance(value, str | list | dict):
        return value
    rest = len(value) - length
    if isinstance(value, str):
        return f'{value[:length]}[... {rest} characters left out]' if rest > 0 else value
    if isinstance(value, list):
        kept = [_cut(each, length) for each in value[:length]]
        return [*kept, f'[... {rest} items left out]'] if rest > 0 else kept
    fields = {_cut(key, length): _cut(each, length) for key, each in islice(value.items(), length)}
    return fields | {f'[... {rest} fields left out]': None} if rest > 0 else fields
