"""Panel for the orders to robots, "park all", locations, and what waits for a person."""

from __future__ import annotations

from collections.abc import Mapping
import math

from aiohttp import web

from swarm_consensus.features.fleet.charging.finding_kinds import CHARGER_HELD
from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS
from swarm_consensus.features.fleet.controls.listing import TaskOutlook
from swarm_consensus.features.fleet.controls.locations_yaml import locations_yaml
from swarm_consensus.views.console.operation_adapter import OperationAdapter
from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.console.web_requests import refusal
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.http.resources import locations, robots
from swarm_consensus.views.http.resources.fleet import park_all, release_parked
from swarm_consensus.views.values import SwarmView

_LOCATION = ('name', 'x', 'y', 'heading')
_ADAPTERS = (
    # The orders share the route /api/robot/{order}.
    OperationAdapter(
        '/api/robot/{order:out_of_service}',
        robots.take_out_of_service,
        ('robot=name', 'hand_back', 'why=reason'),
    ),
    OperationAdapter('/api/robot/{order:in_service}', robots.put_in_service, ('robot=name',)),
    OperationAdapter(
        '/api/robot/{order:charge}', robots.send_to_charge, ('robot=name', 'hand_back')
    ),
    OperationAdapter(
        '/api/robot/{order:go_to}',
        robots.send_to_place,
        ('robot=name', 'at', 'hand_back', 'why=reason'),
        {'at': ''},
    ),
    OperationAdapter('/api/park', park_all, ('why=reason',)),
    OperationAdapter('/api/park/release', release_parked),
    OperationAdapter('/api/location/add', locations.add_location, _LOCATION),
    OperationAdapter('/api/location/move', locations.move_location, (*_LOCATION, 'force')),
    OperationAdapter('/api/location/remove', locations.remove_location, ('name', 'force')),
)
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
            *(adapter.route(self.context) for adapter in _ADAPTERS),
            web.get('/api/locations.yaml', self._locations),
            web.post('/api/charger/free', self._free_charger),
        ]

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
