"""Panel for the summary of the shift."""

from __future__ import annotations

from aiohttp import web

from swarm_consensus.features.fleet.tasks.shift.protocol.figures import HOURS_DEFAULT, HOURS_KEPT
from swarm_consensus.views.console.panel import Panel
from swarm_consensus.views.console.responses import json_response, refusal
from swarm_consensus.views.live.shift_reader import StoredShift, read_figures, shift_summary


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
            stored = StoredShift(scene.shift, scene.wall_s, robots, view.work.locations)
        else:
            _, stored = await context.ask('', lambda client: read_figures(client, view))
        return json_response(await shift_summary(stored, hours, context.work_record.history))
