"""The floor of the site: closed areas, and the places that lost robots hold."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from swarm_consensus.features.fleet.charging.finding_kinds import CHARGER_HELD
from swarm_consensus.features.fleet.charging.protocol.board import HOLDERS
from swarm_consensus.features.fleet.dispatch.documents import (
    Coordinate,
    InputDocument,
    WorkName,
    about,
)
from swarm_consensus.views.http.call import ApiCall, AppliedChange, ReasonInput
from swarm_consensus.views.http.operation import operation
from swarm_consensus.views.http.problems import ProblemCode, ProblemError


class AreaInput(ReasonInput, kw_only=True):
    """A rectangle."""

    corners: Annotated[
        list[Coordinate],
        Meta(min_length=4, max_length=4),
        about('x, y, x, y of two opposite corners, in m.'),
    ]


class ClearanceInput(InputDocument):
    """Other robots will drive there, so a person must have seen that the robot is gone."""

    removed: bool


@operation('POST', '/areas/{name}', 'close_area', takes_key=True)
async def close_area(call: ApiCall, name: WorkName, body: AreaInput) -> AppliedChange:
    """Close an area to new routes. Robots may still drive on floor that they hold."""
    corners = tuple(body.corners)
    return await call.apply(lambda client: client.routes.close, name, corners, why=body.reason)


@operation('DELETE', '/areas/{name}', 'close_area', takes_key=True)
async def reopen_area(call: ApiCall, name: WorkName) -> AppliedChange:
    """Reopen a closed area."""
    return await call.apply(lambda client: client.routes.reopen, name)


@operation('POST', '/robots/{name}/clear', 'clear_robot', takes_key=True)
async def clear_robot(call: ApiCall, name: WorkName, body: ClearanceInput) -> AppliedChange:
    """Free the floor that a lost robot holds."""
    if not body.removed:
        raise ProblemError(ProblemCode.REFUSED, 'confirm with `removed` that the robot is gone')
    return await call.apply(lambda client: client.routes.clear, name)


@operation('POST', '/chargers/{name}/free', 'manage_chargers', takes_key=True)
async def free_charger(call: ApiCall, name: WorkName) -> AppliedChange:
    """Free a charger that a silent robot holds, once a person has seen that it is empty."""
    findings = (await call.swarm.view()).findings
    if not any(each.code == CHARGER_HELD.code and each.about == name for each in findings):
        raise ProblemError(ProblemCode.WRONG_STATE, 'no silent robot holds this charger')
    return await call.apply(lambda client: client.delete, HOLDERS + name)
