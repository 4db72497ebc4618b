"""Panel for right of way: routes, held floor and closed areas."""

from __future__ import annotations

from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.right_of_way import route_words
from swarm_consensus.views.values import SwarmView


class RoutesPanel(Panel):
    """Serves the collections `ways`, `areas` and `right_of_way`."""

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
