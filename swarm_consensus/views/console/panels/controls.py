"""Panel for the orders to robots, "park all", locations, and what waits for a person."""

from __future__ import annotations

from collections.abc import Mapping
import math

from aiohttp import web

from swarm_consensus.features.fleet.controls.listing import TaskOutlook
from swarm_consensus.features.fleet.controls.locations_yaml import locations_yaml
from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.console.responses import refusal
from swarm_consensus.views.fleet import FleetView
from swarm_consensus.views.values import SwarmView

# Expected times are rounded to this, so that they are not sent again with each listing.
ROUNDED_S = 5


class ControlsPanel(Panel):
    """Serves the collections `fleet`, `orders`, `outlooks` and `signals`."""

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
        return [web.get('/api/locations.yaml', self._locations)]

    async def _locations(self, request: web.Request) -> web.StreamResponse:
        work = (await self.context.look()).work
        if work.fleet.listing is None or work.fleet.problem:
            reason = work.fleet.problem or 'no robot has answered yet'
            raise refusal(web.HTTPServiceUnavailable, reason)
        return web.Response(
            text=locations_yaml(work.locations, work.fleet.listing.parking_locations)
        )


def _outlook(task: TaskOutlook, fleet: FleetView) -> Mapping[str, object]:
    done_s = None
    if task.done_in >= 0 and not fleet.problem:
        done_s = ROUNDED_S * math.ceil((fleet.asked_s + task.done_in) / ROUNDED_S)
    return {'done_s': done_s, 'confirm': task.confirm, 'unresolved': task.unresolved}
