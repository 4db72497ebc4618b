"""Panel for schedules: their next occurrences, and the changes of an operator."""

from __future__ import annotations

from aiohttp import web

from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.web_requests import json_response


class SchedulesPanel(Panel):
    """Asks a robot only while the page is open."""

    def routes(self) -> list[web.RouteDef]:
        change = web.post('/api/schedule/{action:pause|resume|trigger|delete}', self._change)
        return [
            web.get('/api/schedules', self._list),
            web.post('/api/schedule/create', self._create),
            change,
        ]

    async def _list(self, request: web.Request) -> web.StreamResponse:
        if scene := self.context.scene:
            return json_response({'reason': scene.schedules[0], 'schedules': scene.schedules[1]})
        _, found = await self.context.ask('', lambda client: client.schedules.list(timeout=5.0))
        schedules = found.schedules if found.has_content else ()
        return json_response({'reason': found.reason, 'schedules': schedules})

    async def _change(self, request: web.Request) -> web.StreamResponse:
        fields = {'name': ''} | await self.context.change_fields(request, [], name=str)
        action = request.match_info['action']
        return await self.context.change(lambda client: getattr(client.schedules, action)(**fields))

    async def _create(self, request: web.Request) -> web.StreamResponse:
        fields = await self.context.change_fields(
            request, ['name', 'definition'], name=str, definition=dict
        )
        return await self.context.change(lambda client: client.schedules.create(**fields))
