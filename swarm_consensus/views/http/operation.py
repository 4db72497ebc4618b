"""Declares an operation of the API, and parses its arguments by their annotations."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import cached_property
import inspect
from typing import Any, get_type_hints

from aiohttp import web
import msgspec

from swarm_consensus.views.http.lenient_json import decode_body
from swarm_consensus.views.http.limits import BODY_BYTES_MAX, TRANSFER_S
from swarm_consensus.views.http.problems import ProblemCode, ProblemError

PREFIX = '/v1'
JSON_TYPE = 'application/json'
# Stands in a path for a name that the query has. Browsers remove a name such as `..` from a path.
IN_QUERY = '-'

# Takes an `ApiCall`, and then keyword arguments: `body`, and those of the path and the query.
_Handler = Callable[..., Awaitable[Any]]


@dataclass(frozen=True)
class ApiOperation:
    """
    One method at one path.

    :param rights: as a role lists them. The name after a colon is formatted with the arguments.
    :param takes_key: whether the header Idempotency-Key makes a retry safe.
    """

    method: str
    path: str
    rights: tuple[str, ...]
    handler: _Handler
    takes_key: bool

    @cached_property
    def types(self) -> dict[str, Any]:
        """The types of the arguments, and that of `return`."""
        return get_type_hints(self.handler, include_extras=True)

    @cached_property
    def parameters(self) -> dict[str, inspect.Parameter]:
        """The arguments in the path and in the query."""
        found = inspect.signature(self.handler).parameters
        return {name: each for name, each in found.items() if name not in ('call', 'body')}

    async def arguments(self, request: web.Request) -> dict[str, Any]:
        """Return the arguments of a request; raise ProblemError if they are invalid."""
        texts = dict(request.match_info)
        given = {name for name, text in texts.items() if text != IN_QUERY}
        for name, text in request.query.items():
            if name in given or name not in self.parameters:
                known = ', '.join(x for x in self.parameters if x not in request.match_info)
                detail = f"unknown or duplicate parameter '{name}'; there are: {known or 'none'}"
                raise ProblemError(ProblemCode.INVALID_REQUEST, detail)
            given.add(name)
            texts[name] = text
        found = {name: parsed(name, text, self.types[name]) for name, text in texts.items()}
        if 'body' in self.types:
            found['body'] = await _body(request, self.types['body'])
        return found


def operation(
    method: str, path: str, *rights: str, takes_key: bool = False
) -> Callable[[_Handler], ApiOperation]:
    """Declare a coroutine function as an operation."""
    return lambda handler: ApiOperation(method, PREFIX + path, rights, handler, takes_key)


def parsed(name: str, text: str, kind: Any) -> Any:
    """Convert a parameter or header to its type; raise ProblemError if it is invalid."""
    try:
        return msgspec.convert(text, kind, strict=False)
    except (msgspec.ValidationError, UnicodeError) as error:
        raise ProblemError(ProblemCode.INVALID_REQUEST, f'{name}: {error}') from None


async def _body(request: web.Request, kind: Any) -> Any:
    too_large = f'a body has at most {BODY_BYTES_MAX} bytes'
    if (request.content_length or 0) > BODY_BYTES_MAX:
        raise ProblemError(ProblemCode.TOO_LARGE, too_large)
    if request.body_exists and request.content_type != JSON_TYPE:
        raise ProblemError(ProblemCode.NOT_JSON, f'the content type is {request.content_type}')
    try:
        async with asyncio.timeout(TRANSFER_S):
            content = await request.read()
        return decode_body(content, kind)
    except web.HTTPRequestEntityTooLarge:
        raise ProblemError(ProblemCode.TOO_LARGE, too_large) from None
    except (TimeoutError, ConnectionError):
        detail = f'send the body within {TRANSFER_S:g} s'
        raise ProblemError(ProblemCode.REQUEST_TIMEOUT, detail) from None
    except (msgspec.DecodeError, ValueError, RecursionError, web.RequestPayloadError) as error:
        raise ProblemError(ProblemCode.INVALID_REQUEST, f'the body: {error}') from None
