"""
Tool results and errors for a model, formatted so that no text can impersonate the server.

A failed request becomes an error that cannot be mistaken for a result. Names, labels, notes and
reasons are untrusted. They are quoted or kept in their own fields, with invisible characters
escaped.
"""

from __future__ import annotations

from collections.abc import Awaitable
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import partial
import math
from typing import Any

from mcp.server.mcpserver.exceptions import ToolError

from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.agents.texts import quoted
from swarm_consensus.features.event_log.client.values import LogRecord

MEANINGS = {
    Status.DECIDED: 'decided',
    Status.LOW_CONFIDENCE: 'decided, but the robots are not sure',
    Status.UNDECIDED: 'NOT DECIDED: there is too little evidence',
    Status.NO_QUORUM: (
        'NO ANSWER: too few robots reach each other to decide. Nothing has changed as far as is '
        'known'
    ),
    Status.REFUSED: 'REFUSED: nothing has changed',
    Status.UNKNOWN: (
        'UNKNOWN: no answer came in time. It may have been done, or may yet be; look before you '
        'try again'
    ),
    Status.NOT_ROBUST: 'NOT CERTAIN: too few robots hear each other to outvote one that lies',
}
EMPTY = ('', b'', (), None)
# The MCP SDK cannot serialize deeply nested data.
DEPTH_MAX = 50
# Rounding must not turn these fields into 1.0, which a model would report as certain.
CONFIDENCE_FIELDS = {'confidence', 'probability', 'probabilities'}
CONFIDENCE_MAX = 0.9999

Result = dict[str, Any]
# Keep line breaks and tabs, and the two joiners that some languages require.
KEPT = '\n\t\u200c\u200d'


def plain(value: Any, *, digits: int | None = 4, depth: int = 0) -> Any:
    """
    Convert a client value or a ROS message to plain data.

    Empty fields of the client's values are omitted.

    :param digits: decimal places for floats; None disables rounding.
    :param depth: current nesting depth.
    """
    if isinstance(value, str):
        return escaped(value, KEPT)
    if isinstance(value, Status):
        return MEANINGS[value]
    if isinstance(value, Enum):
        return value.name.lower()
    if isinstance(value, bytes):
        return plain(value.decode(errors='backslashreplace'))
    if isinstance(value, float):
        if not math.isfinite(value):
            # JSON has no NaN or infinity, and null would not distinguish them.
            return str(value)
        return value if digits is None else round(value, digits)
    if isinstance(value, int | None):
        return value
    if depth > DEPTH_MAX:
        return '[... deeper levels left out]'
    inner = partial(plain, digits=digits, depth=depth + 1)
    if isinstance(value, dict):
        return {plain(str(key)): inner(each) for key, each in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [inner(each) for each in value]
    if hasattr(value, 'tolist'):
        return inner(value.tolist())
    if hasattr(value, 'get_fields_and_field_types'):
        return {name: inner(getattr(value, name)) for name in value.get_fields_and_field_types()}
    if is_dataclass(value) and not isinstance(value, type):
        named = {field.name: getattr(value, field.name) for field in fields(value)}
        for name in named.keys() & CONFIDENCE_FIELDS:
            named[name] = _below_certainty(named[name])
        return {name: inner(each) for name, each in named.items() if each not in EMPTY}
    return value


def _below_certainty(confidence: float | tuple[float, ...]) -> float | tuple[float, ...]:
    if isinstance(confidence, tuple):
        return tuple(min(each, CONFIDENCE_MAX) for each in confidence)
    return min(confidence, CONFIDENCE_MAX)


async def received(asked: Awaitable[Any]) -> Any:
    """
    Await a response and return it regardless of its status.

    :raises ToolError: the robot is unreachable or the request is invalid; worded for the model.
    """
    try:
        return await asked
    except ValueError as error:
        raise ToolError(f'WRONG ARGUMENTS, and nothing has changed: {quoted(str(error))}') from None
    except SwarmClientError as error:
        raise ToolError(f'NO ANSWER: {quoted(str(error))}') from None


async def answered(asked: Awaitable[Any]) -> Any:
    """
    Await a response and return it if its status counts as answered.

    :raises ToolError: there is no answer or the request is invalid; worded for the model.
    """
    answer = await received(asked)
    status = getattr(answer, 'status', None)
    if isinstance(status, Status) and not status.answered:
        reason = f'; the reason is {quoted(answer.reason)}' if answer.reason else ''
        raise ToolError(f'{MEANINGS[status]}{reason}')
    return answer


async def done(asked: Awaitable[Any]) -> Result:
    """Return the result of a change as plain data; see `answered`."""
    result: Result = plain(await answered(asked))
    return result


def event(record: LogRecord) -> Result:
    """Convert an event log record to plain data."""
    result: Result = {'time': record.time_ns * 1e-9}
    if record.key:
        result['key'] = plain(record.key)
    try:
        value = record.value
    except (ValueError, RecursionError) as error:
        value, result['not_decoded'] = record.data, plain(str(error))
    return result | {'event': plain(value, digits=None)}
