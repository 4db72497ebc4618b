"""Refuses requests for other hosts and from other sites, and reads of a private page."""

from __future__ import annotations

from collections.abc import Collection
from urllib.parse import urlsplit

from aiohttp import web

from swarm_consensus.views.console.panel import PanelContext
from swarm_consensus.views.console.web_requests import refusal, request_fields
from swarm_consensus.views.http.public_address import PublicAddress

READ_COOKIE = 'swarm_read'
_PROXY_HINT = 'behind a proxy, give the public URL'


class Gatekeeper:
    """
    The checks before each handler.

    A browser sends no token with a WebSocket or an image. So the page of a private dashboard gets
    a cookie for its token, which allows only the reads that are public otherwise.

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

    async def check_read(self, request: web.Request) -> None:
        """Refuse a read of a private dashboard that has neither a token nor its cookie."""
        cookie = request.cookies.get(READ_COOKIE, '')
        if self._is_private and not self._context.access.allows_reading(cookie):
            await self._context.authorize(request)

    async def accept_token(self, request: web.Request) -> web.StreamResponse:
        """Check a token, and give a private page its cookie."""
        await self._context.authorize(request)
        response = web.json_response({})
        if self._is_private:
            key = self._context.access.read_key(request.headers['Authorization'])
            self._set_cookie(request, response, key)
        return response

    async def forget_token(self, request: web.Request) -> web.StreamResponse:
        """Remove the cookie."""
        await request_fields(request)
        response = web.json_response({})
        self._set_cookie(request, response, '')
        return response

    def _set_cookie(self, request: web.Request, response: web.StreamResponse, key: str) -> None:
        uses_tls = request.secure or request.headers.get('Origin', '').startswith('https:')
        # Without a path, the cookie is for the directory /api, also below the path of a proxy.
        attributes = ['HttpOnly', 'SameSite=Strict']
        if uses_tls:
            attributes.append('Secure')
        if not key:
            attributes.append('Max-Age=0')
        response.headers['Set-Cookie'] = '; '.join((f'{READ_COOKIE}={key}', *attributes))
