"""Refuses requests for other hosts and from other sites, and reads of a private page."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
import re
from urllib.parse import urlsplit

from aiohttp import web
from aiohttp.typedefs import Handler

from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.console.responses import refusal
from swarm_consensus.views.http.public_address import PublicAddress
from swarm_consensus.views.live.access import new_token

# A further login ends the oldest session. Its tabs that have the token log in again.
SESSIONS_MAX = 1024
_PROXY_HINT = 'behind a proxy, give the public URL'


class Gatekeeper:
    """
    The checks before each handler.

    A browser sends no token with a WebSocket or an image. So the page of a private dashboard gets
    a session for its token: a cookie that allows only the reads that are public otherwise.

    :param hosts: allowed host names besides the public one; empty allows any.
    """

    def __init__(
        self,
        context: PanelContext,
        hosts: Collection[str],
        public: PublicAddress | None,
        *,
        is_private: bool,
    ) -> None:
        self._context = context
        self._hosts = hosts
        self._public = public
        self._is_private = is_private
        # The connections of each session's open reads, by cookie. The oldest session is first.
        self._sessions: dict[str, set[asyncio.Transport]] = {}

    def check_site(self, request: web.Request) -> None:
        """Refuse DNS rebinding and cross-origin requests."""
        host = request.host
        name = host.rpartition(':')[0] if ':' in host.rpartition(']')[2] else host
        public = self._public
        is_direct = not self._hosts or name in self._hosts
        if not (is_direct or (public is not None and name.lower() == public.host)):
            raise refusal(web.HTTPForbidden, f'unknown host name {name}; {_PROXY_HINT}')
        origin = request.headers.get('Origin')
        if origin is None or (public is not None and origin == public.origin):
            return
        if not (is_direct and urlsplit(origin).netloc == host):
            reason = f'cross-origin requests are not allowed; {_PROXY_HINT}'
            raise refusal(web.HTTPForbidden, reason)

    async def guard(self, handler: Handler, request: web.Request) -> web.StreamResponse:
        """Run the handler of a read. A private dashboard first requires a session or the token."""
        reads = self._sessions.get(_session_of(request))
        if reads is None and self._is_private:
            await self._context.authorize(request)
        transport = request.transport
        if reads is None or transport is None:
            return await handler(request)
        reads.add(transport)
        try:
            return await handler(request)
        finally:
            reads.discard(transport)

    async def accept_token(self, request: web.Request) -> web.StreamResponse:
        """Check a token, and give a private page a session, which all tabs of a browser share."""
        await self._context.authorize(request)
        response = web.json_response({})
        if self._is_private and _session_of(request) not in self._sessions:
            if len(self._sessions) >= SESSIONS_MAX:
                self._end_session(next(iter(self._sessions)))
            session = new_token()
            self._sessions[session] = set()
            _set_cookie(request, response, session)
        return response

    async def forget_token(self, request: web.Request) -> web.StreamResponse:
        """End the session with its WebSockets, and remove the cookie."""
        # A form of another site cannot send this type.
        if request.content_type != 'application/json':
            raise refusal(web.HTTPUnsupportedMediaType, 'the content type must be application/json')
        self._end_session(_session_of(request))
        response = web.json_response({})
        _set_cookie(request, response, '')
        return response

    def _end_session(self, session: str) -> None:
        for transport in self._sessions.pop(session, ()):
            transport.abort()


def _cookie_name(request: web.Request) -> str:
    # Browsers share cookies between the ports of a host, so the name has the port.
    return re.sub(r'[^A-Za-z0-9]', '_', f'swarm_read_{request.host}')


def _session_of(request: web.Request) -> str:
    return request.cookies.get(_cookie_name(request), '')


def _set_cookie(request: web.Request, response: web.StreamResponse, session: str) -> None:
    uses_tls = request.secure or request.headers.get('Origin', '').startswith('https:')
    # Without a path, the cookie is for the directory /api, also below the path of a proxy.
    attributes = ['HttpOnly', 'SameSite=Strict']
    if uses_tls:
        attributes.append('Secure')
    if not session:
        attributes.append('Max-Age=0')
    response.headers['Set-Cookie'] = '; '.join((f'{_cookie_name(request)}={session}', *attributes))
