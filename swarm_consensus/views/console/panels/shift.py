"""Panel for the summary of the shift."""

from __future__ import annotations

from aiohttp import web

from swarm_consensus.features.shift.protocol.figures import HOURS_DEFAULT, HOURS_KEPT
from swarm_consensus.features.shift.summary import summarize_shift
from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.web_requests import json_response, refusal
from swarm_consensus.views.live.shift_reader import read_shift


class ShiftPanel(Panel):
    """Asks a robot only while the page is open."""

    def routes(self) -> list[web.RouteDef]:
        return [web.get('/api/shift', self._summary)]

    async def _summary(self, request: web.Request) -> web.StreamResponse:
        given = request.query.get('hours', str(HOURS_DEFAULT))
        if given not in map(str, range(1, HOURS_KEPT + 1)):
            raise refusal(web.HTTPBadRequest, f"'hours' must be 1 to {HOURS_KEPT}")
        hours = int(given)
        context = self.context
        view = await context.look()
        if scene := context.scene:
            robots = [each.robot for each in view.robots]
            summary = summarize_shift(scene.shift, scene.wall_s, robots, view.work.locations, hours)
            return json_response(summary)
        _, found = await context.ask('', lambda client: read_shift(client, view, hours))
        return json_response(found)
