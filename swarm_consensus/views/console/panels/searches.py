"""Panel for searches, and for the questions that wait for a person."""

from __future__ import annotations

import asyncio
import math
import time

from aiohttp import web

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.views.console.panel import Panel, PanelContext
from swarm_consensus.views.console.responses import json_response

# Timeout of a listing.
LIST_S = 5.0
# Timeout of a listing with images.
IMAGES_S = 10.0
# All pages share one listing, which is kept at least this long.
KEEP_S = 1.0
# A large listing is kept longer, so that listings cost at most 50 kB/s.
KEEP_PER_BYTE_S = 2e-5
# Pause after a robot has refused the listing.
REFUSED_S = 10.0


class SearchesPanel(Panel):
    """Asks a robot only while a page shows searches."""

    def __init__(self, context: PanelContext) -> None:
        super().__init__(context)
        self._reading = asyncio.Lock()
        self._text = ''
        self._due_s = -math.inf

    def routes(self) -> list[web.RouteDef]:
        return [web.get('/api/searches', self._list), web.get('/api/search/images', self._images)]

    async def _list(self, request: web.Request) -> web.StreamResponse:
        if scene := self.context.scene:
            return json_response(scene.searches)
        async with self._reading:
            if time.monotonic() >= self._due_s:
                _, found = await self.context.ask('', lambda x: x.search.list(timeout=LIST_S))
                self._text = json_response(found).text or ''
                keep_s = REFUSED_S if found.status is Status.REFUSED else KEEP_S
                self._due_s = time.monotonic() + max(keep_s, KEEP_PER_BYTE_S * len(self._text))
        return web.json_response(text=self._text)

    async def _images(self, request: web.Request) -> web.StreamResponse:
        await self.context.authorize(request)
        name = request.query.get('question', '')
        _, found = await self.context.ask(
            '', lambda client: client.search.list(name, images=True, timeout=IMAGES_S)
        )
        images = found.images if found.has_content else ()
        return json_response({'reason': found.reason, 'images': images})
