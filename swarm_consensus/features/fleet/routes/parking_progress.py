"""How far right of way has brought a robot that an operator has told to park."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.types import point_to_mm
from swarm_consensus.features.fleet.routes.messages import HeldPath
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.tasks.protocol.control_values import OrderState
from swarm_consensus.features.fleet.tasks.protocol.directive import DirectiveProgress

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner

_HINDRANCES = {
    RoutePhase.NO_POSE: 'its position is unknown',
    RoutePhase.CUT_OFF: 'it is cut off from the log',
    RoutePhase.MANUAL: 'it is driven by hand',
    RoutePhase.CONFLICT: 'it holds the same floor as another robot',
}


def parking_progress(held: HeldPath, planner: RoutePlanner) -> DirectiveProgress:
    """Return the progress that a held path shows."""
    if held.phase in _HINDRANCES:
        return DirectiveProgress(OrderState.FAILED, _HINDRANCES[held.phase])
    if held.phase is not RoutePhase.PARKED or not held.floor:
        doing = held.waiting if held.waits_for and not held.points else 'drives to a parking spot'
        return DirectiveProgress(OrderState.UNDER_WAY, f'it {doing}')
    point = point_to_mm(held.floor[-1])
    if planner.is_clear_spot(point):
        return DirectiveProgress(OrderState.ARRIVED, 'it is at a parking spot')
    if planner.is_parking_spot(point):
        return DirectiveProgress(OrderState.ARRIVED, 'it is parked in an aisle or on open floor')
    return DirectiveProgress(OrderState.FAILED, 'it has found no way to a parking spot')
