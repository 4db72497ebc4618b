"""The service `list_locations` of consensus_node."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.site.locations import NO_SITE, Location, find_location
from swarm_consensus.features.fleet.site.settings import RECORDED, SiteSettings
from swarm_consensus.msg import SiteLocation
from swarm_consensus.srv import ListLocations


class SiteServices(NodePart):
    """Answers without the runtime, from the locations that it has last reported."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._site = context.config.of(SiteSettings).site
        self._locations = context.locations
        self._locations[:] = context.config.of(SiteSettings).named()
        self._serve(ListLocations, 'list_locations', self._on_list)

    def recorded_settings(self) -> dict[str, Any]:
        """Return the content of the site's files."""
        if self._site is None:
            return {}
        from swarm_consensus.features.fleet.site.loading import content_of

        return {RECORDED: content_of(self._site)}

    async def _on_list(
        self, request: ListLocations.Request, response: ListLocations.Response
    ) -> ListLocations.Response:
        site = self._site
        if site is None:
            return refuse(response, NO_SITE)
        response.digest = site.digest
        known = tuple(self._locations)
        try:
            found = (find_location(known, request.name),) if request.name else known
        except ValueError as error:
            return refuse(response, str(error))
        response.status = int(Status.DECIDED)
        response.locations = [_location_message(location) for location in found]
        return response


def _location_message(location: Location) -> SiteLocation:
    has_heading = location.heading is not None
    return to_message(
        SiteLocation(), location, has_heading=has_heading, heading=location.heading or 0.0
    )
