"""Panel for schedules and their next occurrences."""

from __future__ import annotations

from aiohttp import web

from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.responses import json_response


class SchedulesPanel(Panel):
    """Asks a robot only while the page is open."""

    def routes(self) -> list[web.RouteDef]:
        return [web.get('/api/schedules', self._list)]

    async def _list(self, request: web.Request) -> web.StreamResponse:
        if scene := self.context.scene:
            return json_response({'reason': scene.schedules[0], 'schedules': scene.schedules[1]})
        _, found = await self.context.ask('', lambda client: client.schedules.list(timeout=5.0))
        schedules = found.schedules if found.has_content else ()
        return json_response({'reason': found.reason, 'schedules': schedules})
