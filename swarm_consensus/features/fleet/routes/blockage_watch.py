"""Derives from the route table which floor is blocked, for bids and viewpoints."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.findings import first_seen
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.fleet.routes.standstills import Standstills
from swarm_consensus.features.fleet.site.blockages import Blockage, BlockageKind, BlockedFloor

# A robot blocks its floor once it has been lost or in conflict for this long. Roaming is shorter.
STOPPED_NS = 10 * SECOND


class BlockageWatch:
    """Observes the table for one robot."""

    def __init__(self, robot: str, standstills: Standstills) -> None:
        self._robot = robot
        self._standstills = standstills
        # Since when each of the other robots has been unable to drive.
        self._stopped_ns: dict[str, int] = {}

    def observe(self, view: RouteView, now_ns: int) -> BlockedFloor | None:
        """Return the floor that is blocked for this robot; None if there is none."""
        blockages = []
        for name, closure in sorted(view.closures.items()):
            kind = BlockageKind.AREA if closure.area else BlockageKind.EDGE
            blockages.append(Blockage(kind, name, (closure.a, closure.b)))
        others = [route for name, route in sorted(view.routes.items()) if name != self._robot]
        # The place of an unconfirmed robot is unknown, and all robots wait for it.
        stopped = [x.robot for x in others if (x.lost or x.conflicts) and not x.unconfirmed]
        self._stopped_ns = first_seen(self._stopped_ns, stopped, now_ns)
        for route in others:
            if now_ns - self._stopped_ns.get(route.robot, now_ns) >= STOPPED_NS:
                blockages.append(_held_floor(BlockageKind.ROBOT, route))
            elif self._standstills.takes_place(route):
                blockages.append(_held_floor(BlockageKind.STANDING_ROBOT, route))
        if not blockages:
            return None
        own = view.routes.get(self._robot)
        return BlockedFloor(tuple(blockages), own.clearance if own else 0)

    def with_own_floor(self, view: RouteView, blocked: BlockedFloor | None) -> BlockedFloor | None:
        """Return the floor that is blocked for other robots; None if this robot adds nothing."""
        own = view.routes.get(self._robot)
        if own is None or not self._standstills.takes_place(own):
            return None
        others = blocked.blockages if blocked else ()
        return BlockedFloor((*others, _held_floor(BlockageKind.STANDING_ROBOT, own)))


def _held_floor(kind: BlockageKind, route: RobotRoute) -> Blockage:
    return Blockage(kind, route.robot, route.held_points, route.clearance)
