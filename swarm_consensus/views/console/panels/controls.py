"""Panel for the orders to robots, "park all", locations, and what waits for a person."""

from __future__ import annotations

from collections.abc import Mapping
import math
from typing import Any

from aiohttp import web

from swarm_consensus.core.cli.arguments import place_or_name
from swarm_consensus.features.charging.finding_kinds import CHARGER_HELD
from swarm_consensus.features.charging.protocol.board import HOLDERS
from swarm_consensus.features.controls.listing import TaskOutlook
from swarm_consensus.features.controls.locations_yaml import locations_yaml
from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.console.web_requests import refusal
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.values import SwarmView

# The fields of each order, besides the robot.
_ORDERS: dict[str, dict[str, type]] = {
    'out_of_service': {'hand_back': bool, 'why': str},
    'in_service': {},
    'charge': {'hand_back': bool},
    'go_to': {'at': str, 'hand_back': bool, 'why': str},
}
# Expected times are rounded to this, so that they are not sent again with each listing.
ROUNDED_S = 5


class ControlsPanel(Panel):
    """Serves the collections `fleet`, `orders`, `outlooks` and `signals`, and the changes."""

    def collections(self, view: SwarmView) -> Collections:
        fleet = view.work.fleet
        if (listing := fleet.listing) is None:
            return {}
        summary = {
            'parked': listing.parked,
            'why': listing.parked_why,
            'problem': fleet.problem,
            'mission_names': listing.mission_names,
        }
        return {
            'fleet': {'': summary},
            'orders': {each.robot: each for each in listing.robots if each.progress},
            'outlooks': {each.task: _outlook(each, fleet) for each in listing.tasks},
            'signals': {each.mission: each for each in listing.missions},
        }

    def routes(self) -> list[web.RouteDef]:
        return [
            web.post(f'/api/robot/{{order:{"|".join(_ORDERS)}}}', self._order),
            web.post('/api/park', self._park),
            web.post('/api/park/release', self._release),
            web.post('/api/location/add', self._add_location),
            web.post('/api/location/move', self._move_location),
            web.post('/api/location/remove', self._remove_location),
            web.get('/api/locations.yaml', self._locations),
            web.post('/api/charger/free', self._free_charger),
        ]

    async def _order(self, request: web.Request) -> web.StreamResponse:
        order = request.match_info['order']
        fields = await self.context.change_fields(request, ['robot'], robot=str, **_ORDERS[order])
        if order == 'go_to':
            fields['at'] = place_or_name(fields.get('at', ''))
        return await self.context.change(lambda client: getattr(client.controls, order)(**fields))

    async def _park(self, request: web.Request) -> web.StreamResponse:
        fields = await self.context.change_fields(request, [], why=str)
        return await self.context.change(lambda client: client.controls.park_all(**fields))

    async def _release(self, request: web.Request) -> web.StreamResponse:
        fields = await self.context.change_fields(request, [])
        return await self.context.change(lambda client: client.controls.release(**fields))

    async def _placed(self, request: web.Request, **kinds: type) -> dict[str, Any]:
        fields = await self.context.change_fields(
            request, ['name', 'x', 'y'], name=str, x=float, y=float, heading=float, **kinds
        )
        fields['at'] = fields.pop('x'), fields.pop('y')
        return fields

    async def _add_location(self, request: web.Request) -> web.StreamResponse:
        fields = await self._placed(request)
        return await self.context.change(lambda client: client.controls.add_location(**fields))

    async def _move_location(self, request: web.Request) -> web.StreamResponse:
        fields = await self._placed(request, force=bool)
        return await self.context.change(lambda client: client.controls.move_location(**fields))

    async def _remove_location(self, request: web.Request) -> web.StreamResponse:
        fields = await self.context.change_fields(request, ['name'], name=str, force=bool)
        return await self.context.change(lambda client: client.controls.remove_location(**fields))

    async def _locations(self, request: web.Request) -> web.StreamResponse:
        work = (await self.context.look()).work
        if work.fleet.listing is None or work.fleet.problem:
            reason = work.fleet.problem or 'no robot has answered yet'
            raise refusal(web.HTTPServiceUnavailable, reason)
        return web.Response(
            text=locations_yaml(work.locations, work.fleet.listing.parking_locations)
        )

    async def _free_charger(self, request: web.Request) -> web.StreamResponse:
        fields = await self.context.change_fields(request, ['charger'], charger=str)
        charger = fields.pop('charger')
        findings = (await self.context.look()).findings
        if not any(each.code == CHARGER_HELD.code and each.about == charger for each in findings):
            raise refusal(web.HTTPConflict, 'no silent robot holds this charger')
        return await self.context.change(lambda client: client.delete(HOLDERS + charger, **fields))


def _outlook(task: TaskOutlook, fleet: FleetView) -> Mapping[str, object]:
    done_s = None
    if task.done_in >= 0 and not fleet.problem:
        done_s = ROUNDED_S * math.ceil((fleet.asked_s + task.done_in) / ROUNDED_S)
    return {'done_s': done_s, 'confirm': task.confirm, 'unresolved': task.unresolved}
