"""Panel for right of way: routes, held floor and closed areas, and the operator's changes."""

from __future__ import annotations

from typing import Any

from aiohttp import web

from swarm_consensus.views.console.operation_adapter import OperationAdapter
from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.console.web_requests import refusal
from swarm_consensus.views.http.resources.robots import set_manual
from swarm_consensus.views.right_of_way import route_words
from swarm_consensus.views.values import SwarmView

_MANUAL = OperationAdapter('/api/robot/manual', set_manual, ('robot=name', 'manual'))


class RoutesPanel(Panel):
    """Serves the listing, and changes the floor for users who have the token and the right."""

    def collections(self, view: SwarmView) -> Collections:
        if (found := view.right_of_way) is None:
            return {}
        ways = {
            each.robot: {
                'state': each.state,
                'points': list(zip(each.x, each.y, strict=True)),
                'held': each.held,
                'width': each.clearance,
                'waits_for': each.waits_for,
                'text': route_words(each),
                'place': each.place,
                'seconds': round(each.seconds),
            }
            for each in found.routes
        }
        summary = {
            'old': bool(found.problem),
            'warnings': found.warnings,
            'denied': found.denied,
            'manual': found.manual,
        }
        areas = {each.name: each for each in found.areas}
        return {'ways': ways, 'areas': areas, 'right_of_way': {'': summary}}

    def routes(self) -> list[web.RouteDef]:
        return [
            web.post('/api/area/close', self._close_area),
            web.post('/api/area/reopen', self._reopen_area),
            web.post('/api/robot/clear', self._clear_robot),
            _MANUAL.route(self.context),
        ]

    async def _fields(
        self, request: web.Request, right: str, name: str, **kinds: type
    ) -> dict[str, Any]:
        await self.context.authorize(request)
        found = (await self.context.look()).right_of_way
        if found is not None and right in found.denied:
            raise refusal(web.HTTPForbidden, f"the station's key lacks the right `{right}`")
        return await self.context.change_fields(request, [name], **{name: str}, **kinds)

    async def _close_area(self, request: web.Request) -> web.StreamResponse:
        fields = await self._fields(request, 'close_area', 'area', corners=list, why=str)
        corners = fields.pop('corners', ())
        if len(corners) != 4 or not all(type(x) in (int, float) and abs(x) < 1e9 for x in corners):
            raise refusal(web.HTTPBadRequest, "'corners' must be four numbers: x, y, x, y in m")
        fields['place'] = tuple(corners)
        return await self.context.change(lambda client: client.routes.close(**fields))

    async def _reopen_area(self, request: web.Request) -> web.StreamResponse:
        fields = await self._fields(request, 'close_area', 'area')
        return await self.context.change(lambda client: client.routes.reopen(**fields))

    async def _clear_robot(self, request: web.Request) -> web.StreamResponse:
        fields = await self._fields(request, 'clear_robot', 'robot', removed=bool)
        if not fields.pop('removed', False):
            raise refusal(web.HTTPBadRequest, "confirm with 'removed' that the robot is gone")
        return await self.context.change(lambda client: client.routes.clear(**fields))
