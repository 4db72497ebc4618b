"""Panel for searches, and for the questions that wait for a person."""

from __future__ import annotations

import asyncio
import math
import time
import uuid

from aiohttp import web

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.views.console.panel import Panel, PanelContext
from swarm_consensus.views.console.web_requests import json_response, refusal, request_fields

# Timeout of a listing.
LIST_S = 5.0
# Timeout of an operator's answer, and of a listing with images.
ANSWER_S = 10.0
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
        return [
            web.get('/api/searches', self._list),
            web.get('/api/search/images', self._images),
            web.post('/api/search/answer', self._answer),
        ]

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
            '', lambda client: client.search.list(name, images=True, timeout=ANSWER_S)
        )
        images = found.images if found.has_content else ()
        return json_response({'reason': found.reason, 'images': images})

    async def _answer(self, request: web.Request) -> web.StreamResponse:
        await self.context.authorize(request)
        given = await request_fields(request, question=str, label=str, operator=str, request_id=str)
        # The client's default for the operator would be the account that runs the dashboard.
        if not (given.get('question') and 'label' in given and given.get('operator', '').strip()):
            raise refusal(web.HTTPBadRequest, "give 'question', 'label' and 'operator'")
        # The same id goes to each robot that is tried.
        given['request_id'] = given.get('request_id') or uuid.uuid4().hex
        found = await self.context.ask_any(lambda x: x.search.answer(**given, timeout=ANSWER_S))
        self._due_s = -math.inf
        return json_response({'status': found.status.name, 'reason': found.reason})
