"""Panel for schedules: their next occurrences, pause and trigger."""

from __future__ import annotations

import uuid

from aiohttp import web

from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.web_requests import json_response, request_fields


class SchedulesPanel(Panel):
    """Asks a robot only while the page is open."""

    def routes(self) -> list[web.RouteDef]:
        change = web.post('/api/schedule/{action:pause|resume|trigger}', self._change)
        return [web.get('/api/schedules', self._list), change]

    async def _list(self, request: web.Request) -> web.StreamResponse:
        if scene := self.context.scene:
            return json_response({'reason': scene.schedules[0], 'schedules': scene.schedules[1]})
        _, found = await self.context.ask('', lambda client: client.schedules.list(timeout=5.0))
        return json_response({'reason': found.reason, 'schedules': found.schedules})

    async def _change(self, request: web.Request) -> web.StreamResponse:
        await self.context.authorize(request)
        name = (await request_fields(request, name=str)).get('name', '')
        action = request.match_info['action']
        # The same id goes to each robot that is tried.
        once = uuid.uuid4().hex
        found = await self.context.ask_any(
            lambda client: getattr(client.schedules, action)(name, timeout=10.0, request_id=once)
        )
        return json_response({'status': found.status.name, 'reason': found.reason})
