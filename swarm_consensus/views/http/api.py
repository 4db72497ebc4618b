"""Serves the operations: checks the limits, the token, the arguments and then the rights."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from functools import cached_property, partial
import hashlib
from typing import Any
from urllib.parse import quote, urlencode

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware
import msgspec

from swarm_consensus.core.base.requester import requested_by
from swarm_consensus.core.radio.keys.rights import (
    BUILT_IN_ROLES,
    OBSERVER,
    OPERATOR,
    STOP_ROBOTS,
    covers,
    format_right,
    missing_right,
)
from swarm_consensus.views.console.panel import WRONG_TOKEN_S, PanelContext
from swarm_consensus.views.console.responses import refusal_reason
from swarm_consensus.views.http.backend import SwarmBackend
from swarm_consensus.views.http.call import KEY_HEADER, ApiCall, WaitSeconds
from swarm_consensus.views.http.limits import TokenLimits
from swarm_consensus.views.http.openapi import openapi_document
from swarm_consensus.views.http.operation import JSON_TYPE, PREFIX, ApiOperation, parsed
from swarm_consensus.views.http.polling import EventPolls
from swarm_consensus.views.http.problems import ProblemCode, ProblemError
from swarm_consensus.views.http.public_address import public_address
from swarm_consensus.views.http.resources import (
    answers,
    decisions,
    events,
    fleet,
    floor,
    history,
    locations,
    questions,
    robots,
    schedules,
    work,
)
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live.access import RoleToken

_FLEET_MODULES = (work, events, history, robots, fleet, locations, floor, schedules)
OPERATIONS = tuple(
    each
    for module in (*_FLEET_MODULES, decisions, answers, questions)
    for each in vars(module).values()
    if isinstance(each, ApiOperation)
)
_STREAMS = (events.stream_events, answers.stream_answers)
DOCUMENT_PATH = f'{PREFIX}/openapi.json'
# Marks the requests of the dashboard's page. It grants no right.
PAGE_HEADER = 'Swarm-Page'


class HttpApi:
    """
    The routes below /v1/.

    :param public: whether every caller has the rights of an observer, as the page gives them.
    :param log: takes a line about each change that may have taken effect.
    """

    def __init__(
        self,
        context: PanelContext,
        settings: HttpSettings,
        *,
        public: bool,
        log: Callable[[str], object],
    ) -> None:
        self._access = context.access
        self._public = public
        self._log = log
        self._address = public_address(settings.public_url)
        self._swarm = SwarmBackend(context, settings.robot)
        self._events = EventPolls(self._swarm)
        self._closing = asyncio.Event()
        # By token, and by whether they are those of stops, which a flood of orders must not block.
        self._limits: dict[tuple[RoleToken | None, bool], TokenLimits] = defaultdict(
            lambda: TokenLimits(settings)
        )
        # The page's own. A script that shares its token must not block a person's buttons.
        self._page_limits = {is_stop: TokenLimits(HttpSettings()) for is_stop in (False, True)}

    def routes(self) -> list[web.RouteDef]:
        """Return the routes."""
        # By default, aiohttp does not match a name with braces.
        return [
            *(
                web.route(
                    each.method, each.path.replace('}', ':[^/]+}'), partial(self._serve, each)
                )
                for each in OPERATIONS
            ),
            web.get(DOCUMENT_PATH, self._serve_document),
        ]

    def close(self) -> None:
        """End the streams and waits."""
        self._closing.set()

    @cached_property
    def _document(self) -> bytes:
        document = openapi_document(OPERATIONS, public=self._public)
        if self._address is not None:
            document['servers'] = [{'url': self._address.url}]
        return msgspec.json.encode(document)

    async def _serve_document(self, request: web.Request) -> web.StreamResponse:
        return web.Response(body=self._document, content_type=JSON_TYPE)

    async def _serve(self, operation: ApiOperation, request: web.Request) -> web.StreamResponse:
        try:
            return await self._serve_within_limits(operation, request)
        except ProblemError as error:
            if operation in _STREAMS and events.must_retry_in_stream(request, error):
                return events.retry_response(error)
            raise

    async def _serve_within_limits(
        self, operation: ApiOperation, request: web.Request
    ) -> web.StreamResponse:
        token = self._access.token_in(request.headers.get('Authorization', ''))
        from_page = token is not None and token.role == OPERATOR and PAGE_HEADER in request.headers
        is_stop = token is not None and operation is fleet.stop_robots
        limits = self._page_limits[is_stop] if from_page else self._limits[token, is_stop]
        limits.count_request()
        stays_open = operation in _STREAMS or _waits(request)
        with limits.streams if stays_open else limits.requests:
            rights = await self._rights(token, operation, request)
            arguments = await operation.arguments(request)
            _authorize(rights, operation, arguments, from_page)
            request_id = _request_id(request, operation, arguments)
            call = ApiCall(
                request, self._swarm, self._events, self._closing, rights, request_id, from_page
            )
            try:
                with requested_by('anonymous' if token is None else token.role):
                    result = await operation.handler(call, **arguments)
            except ProblemError as error:
                if error.code is ProblemCode.OUTCOME_UNKNOWN:
                    self._log_change(token, operation, request, error.code.status)
                raise
        self._log_change(token, operation, request, call.status)
        if isinstance(result, web.StreamResponse):
            return result
        return web.Response(
            status=call.status, body=msgspec.json.encode(result), content_type=JSON_TYPE
        )

    async def _rights(
        self, token: RoleToken | None, operation: ApiOperation, request: web.Request
    ) -> tuple[str, ...]:
        public = BUILT_IN_ROLES[OBSERVER] if self._public else ()
        if token is not None:
            return (*token.rights, *public, STOP_ROBOTS)
        if 'Authorization' in request.headers:
            await asyncio.sleep(WRONG_TOKEN_S)
            raise ProblemError(ProblemCode.UNAUTHORIZED, 'this server does not have that token')
        if not public or operation.method != 'GET':
            raise ProblemError(ProblemCode.UNAUTHORIZED, 'send `Authorization: Bearer TOKEN`')
        return public

    def _log_change(
        self, token: RoleToken | None, operation: ApiOperation, request: web.Request, status: int
    ) -> None:
        if token is not None and operation.method != 'GET':
            path = quote(request.path, errors='replace')
            if request.query:
                path += f'?{urlencode(request.query, errors="replace")}'
            self._log(f'{token.role} at {request.remote}: {request.method} {path}: {status:d}')


def problem_responses(prefixes: Collection[str]) -> Middleware:
    """Return a middleware for the errors of /v1/, which is served below each of some paths."""
    api_paths = tuple(f'{each}{PREFIX}/' for each in prefixes)

    @web.middleware
    async def convert(request: web.Request, handler: Handler) -> web.StreamResponse:
        if f'{request.path}/'.startswith(api_paths):
            return await _with_problems(request, handler)
        return await handler(request)

    return convert


async def _with_problems(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Give every error the form of RFC 9457, also those of the router."""
    try:
        return await handler(request)
    except ProblemError as error:
        return error.response()
    except web.HTTPForbidden as error:
        return ProblemError(ProblemCode.FORBIDDEN, refusal_reason(error)).response()
    except web.HTTPNotFound:
        detail = f'unknown path; see {DOCUMENT_PATH}, and write a slash in a name as %2F'
        return ProblemError(ProblemCode.UNKNOWN_PATH, detail).response()
    except web.HTTPMethodNotAllowed as error:
        allowed = error.headers['Allow']
        response = ProblemError(ProblemCode.METHOD_NOT_ALLOWED, f'use {allowed}').response()
        response.headers['Allow'] = allowed
        return response


def _waits(request: web.Request) -> bool:
    return bool(parsed('wait', request.query.get('wait', '0'), WaitSeconds))


def _authorize(
    rights: Collection[str], operation: ApiOperation, arguments: Mapping[str, Any], from_page: bool
) -> None:
    for rule in operation.rights:
        right, _, scope = rule.format(**arguments).partition(':')
        if from_page and missing_right((), right, scope):
            detail = f"the swarm uses '{scope}' internally; choose another name"
            raise ProblemError(ProblemCode.FORBIDDEN, detail)
        has_right = covers(rights, right, scope)
        if (
            missing := missing_right(rights, right, scope)
            if has_right
            else format_right(right, scope)
        ):
            raise ProblemError(ProblemCode.FORBIDDEN, f'the token lacks the right `{missing}`')


def _request_id(request: web.Request, operation: ApiOperation, arguments: Mapping[str, Any]) -> str:
    """Return an id for the key and the content, since the log compares only ids; '' if none."""
    key = request.headers.get(KEY_HEADER)
    if not (key and operation.takes_key):
        return ''
    content = [ascii(key), operation.method, operation.path, arguments]
    return hashlib.blake2b(msgspec.json.encode(content, order='sorted'), digest_size=16).hexdigest()
