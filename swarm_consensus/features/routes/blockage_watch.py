"""Derives from the route table which floor is blocked, for bids and viewpoints."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.findings import first_seen
from swarm_consensus.features.routes.protocol.view import RouteView
from swarm_consensus.features.site.blockages import Blockage, BlockageKind, BlockedFloor

# A robot blocks its floor once it has been lost or in conflict for this long. Roaming is shorter.
STOPPED_NS = 10 * SECOND


class BlockageWatch:
    """Observes the table for one robot."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        # Since when each of the other robots has been unable to drive.
        self._stopped_ns: dict[str, int] = {}

    def observe(self, view: RouteView, now_ns: int) -> BlockedFloor | None:
        """Return the blocked floor; None if there is none."""
        blockages = []
        for name, closure in sorted(view.closures.items()):
            kind = BlockageKind.AREA if closure.area else BlockageKind.EDGE
            blockages.append(Blockage(kind, name, (closure.a, closure.b)))
        # The place of an unconfirmed robot is unknown, and all robots wait for it.
        stopped = [
            name
            for name, route in view.routes.items()
            if (route.lost or route.conflicts) and not route.unconfirmed and name != self._robot
        ]
        self._stopped_ns = first_seen(self._stopped_ns, sorted(stopped), now_ns)
        for name, since_ns in self._stopped_ns.items():
            if now_ns - since_ns >= STOPPED_NS:
                route = view.routes[name]
                points = route.held_points
                blockages.append(Blockage(BlockageKind.ROBOT, name, points, route.clearance))
        if not blockages:
            return None
        own = view.routes.get(self._robot)
        return BlockedFloor(tuple(blockages), own.clearance if own else 0)
